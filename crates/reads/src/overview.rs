//! An organisation's key figures, latest changes, denials and traffic.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::overview::{ChangeSummary, LISTED, overview, summarize_change};
use bailiwick_policy::report::zone_groups::zone_groups;
use bailiwick_policy::sign_in::is_sign_in_entry;
use bailiwick_rpc::api::AUDIT_PAGE_MAX;
use bailiwick_rpc::api::{At, OverviewPart, OverviewReply, OverviewRequest};
use bailiwick_rpc::call::{SummariesRequest, ZoneGroupsReply, ZoneGroupsRequest};

use crate::audit::{AuditLog, AuditPage, Order, restrict_to_org, subjects_of, weight};
use crate::{Callers, Context, Cost, Read, Snapshot, denials};

/// The weight of the audit log entries that are searched for the latest changes.
const SEARCHED_WEIGHT: usize = 500;
/// How many entries are read at most, including those of sign-ins, which are skipped.
const SEARCHED_ENTRIES: usize = 5_000;

impl Read for OverviewRequest {
    fn callers(&self) -> Callers {
        match self.part {
            OverviewPart::Summary | OverviewPart::Traffic => Callers::Users,
            OverviewPart::ClusterTraffic => {
                Callers::Operators("see the traffic of all organisations")
            }
        }
    }

    fn cost(&self) -> Cost {
        match self.part {
            OverviewPart::Summary => Cost::Query,
            OverviewPart::Traffic | OverviewPart::ClusterTraffic => Cost::Remote,
        }
    }

    async fn serve(self, cx: Context) -> Result<OverviewReply, Error> {
        let org = match self.part {
            OverviewPart::Summary => return summary(cx, self.org, self.at).await,
            OverviewPart::Traffic => Some(cx.caller().resolve_whole_org(self.org)?),
            OverviewPart::ClusterTraffic => None,
        };
        let (traffic, silent) = cx.traffic(org).await?;
        let revision = cx.latest().revision;
        Ok(OverviewReply { revision, traffic: Some(traffic), silent, ..OverviewReply::default() })
    }
}

async fn summary(cx: Context, org: Option<OrgCode>, at: At) -> Result<OverviewReply, Error> {
    if matches!(at, At::AtExactly(_)) {
        return Err(Error::BadRequest(
            "the overview shows the present only: omit the revision".to_owned(),
        ));
    }

    let Snapshot { read, caller, now, .. } = cx.snapshot(&at).await?;
    let org = caller.resolve_org(org)?;
    let view = read.view;
    let viewer = caller.viewer;

    let summary = {
        let view = view.clone();
        let viewer = viewer.clone();
        let org = org.clone();
        cx.run_blocking(move || {
            overview(&view.state, &viewer, &org, now).ok_or_else(|| Error::org_not_found(&org))
        })
        .await?
    };

    let revision = view.revision;
    let (most_denied, silent) = denials::most_denied(&cx, &org).await?;
    let changes = cx.read_audit(move |audit| latest_changes(audit, &view, &viewer, &org)).await?;

    Ok(OverviewReply {
        revision,
        summary: Some(summary),
        changes,
        most_denied,
        traffic: None,
        silent,
    })
}

impl Read for SummariesRequest {
    async fn serve(self, cx: Context) -> Result<Vec<ChangeSummary>, Error> {
        cx.evaluate_with_audit(At::Local, self, summaries).await
    }
}

fn summaries(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    request: SummariesRequest,
) -> Result<Vec<ChangeSummary>, Error> {
    let org = snapshot.caller.resolve_org(request.org)?;
    let viewer = snapshot.viewer()?;
    if request.revisions.len() > AUDIT_PAGE_MAX {
        return Err(Error::BadRequest(format!(
            "too many revisions: request at most {AUDIT_PAGE_MAX}"
        )));
    }
    let mut summaries = Vec::new();
    for revision in request.revisions {
        let row = audit.first_from(revision)?.filter(|row| row.revision == revision);
        let row = row.and_then(|row| restrict_to_org(row, &org));
        summaries
            .extend(row.and_then(|row| summarize_change(snapshot.state(), &viewer, &org, row)));
    }
    Ok(summaries)
}

impl Read for ZoneGroupsRequest {
    async fn serve(self, cx: Context) -> Result<ZoneGroupsReply, Error> {
        cx.evaluate(self.at, self.org, |snapshot, org| {
            let org = snapshot.caller.resolve_org(org)?;
            Ok(ZoneGroupsReply::new(
                zone_groups(snapshot.state(), &snapshot.viewer()?, &org),
                snapshot.revision(),
            ))
        })
        .await
    }
}

fn latest_changes(
    audit: &dyn AuditLog,
    view: &PolicyView,
    viewer: &Viewer,
    org: &OrgCode,
) -> Result<Vec<ChangeSummary>, Error> {
    let page = AuditPage { from: view.revision, order: Order::Down, max: SEARCHED_ENTRIES };
    let mut changes = Vec::new();
    let mut searched = 0;
    for row in audit.about(&subjects_of(Some(org)), page)? {
        let row = row?;
        if is_sign_in_entry(&row) {
            continue;
        }
        searched += weight(&row);
        if let Some(row) = restrict_to_org(row, org) {
            changes.extend(summarize_change(&view.state, viewer, org, row));
        }
        if changes.len() >= LISTED || searched >= SEARCHED_WEIGHT {
            break;
        }
    }
    Ok(changes)
}
