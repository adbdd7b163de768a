//! The denied requests that the caller may see, merged from all nodes.

mod filter;

use bailiwick_pdp::Error;
use bailiwick_pdp::denials::{self, Part, Period, Query};
use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::report::history::sees_denial;
use bailiwick_rpc::api::{DenialsReply, DenialsRequest, DeniedSubject};

use crate::history::last_by;
use crate::{Context, Read};

/// The longest search text, in bytes. No recorded field is longer.
const TEXT_BYTES: usize = 1_024;

impl Read for DenialsRequest {
    fn size(&self) -> usize {
        let group = self.group.iter().flat_map(|key| [&key.method, &key.resource, &key.reason]);
        group.chain([&self.text, &self.filter]).map(String::len).sum()
    }

    async fn serve(self, cx: Context) -> Result<DenialsReply, Error> {
        let org = cx.caller().resolve_org(self.org.clone())?;
        let max = self.max;
        let query = resolve(&cx, &org, self).await?;
        let until = query.period.until;

        let (parts, silent) = collect(&cx, &org, query).await?;
        let mut reply = cx.run_blocking(move || Ok(denials::merge(&parts, max))).await?;
        reply.silent = silent;

        if let Some(revision) = revision_before(&cx, until).await {
            limit_revisions(&mut reply, revision);
        }

        let state = &cx.latest().state;
        for group in &mut reply.groups {
            let found = state.orgs.get(&org).zip(group.key.access_group.as_ref());
            let found = found.and_then(|(org, id)| org.groups.get(id));
            group.access_group_name = found.map(|it| it.name.to_string());
        }

        if !cx.viewer().reads_all(state, org.as_str()) {
            // The number is that of the whole organisation.
            reply.dropped = 0;
            reply.visible_only = true;
        }
        Ok(reply)
    }
}

/// The subjects that were denied most often in the last day, and the nodes that did not respond.
pub(crate) async fn most_denied(
    cx: &Context,
    org: &OrgCode,
) -> Result<(Vec<DeniedSubject>, Vec<u64>), Error> {
    let period = Period { since: Tick(cx.now().0.saturating_sub(DAY_MS)), ..Period::default() };
    let query = Query { observed: Some(false), period, ..Query::default() };

    let (parts, silent) = collect(cx, org, query).await?;
    Ok((cx.run_blocking(move || Ok(denials::most_denied(&parts))).await?, silent))
}

async fn resolve(cx: &Context, org: &OrgCode, request: DenialsRequest) -> Result<Query, Error> {
    let DenialsRequest { text, filter, group, observed, since, until, .. } = request;
    if text.len() > TEXT_BYTES {
        return Err(Error::BadRequest(format!(
            "the search text is too long ({} bytes, the limit is {TEXT_BYTES})",
            text.len()
        )));
    }

    let always = Period::default();
    let period =
        Period { since: since.unwrap_or(always.since), until: until.unwrap_or(always.until) };
    let mut query = Query { text, group, observed, period, ..Query::default() };

    let view = cx.latest();
    let viewer = cx.viewer().clone();
    let org = org.clone();
    let now = cx.now();
    cx.run_blocking(move || {
        if !filter.trim().is_empty() {
            let org = view.state.orgs.get(&org).ok_or_else(|| Error::org_not_found(&org))?;
            let scope = filter::Scope { state: &view.state, org, viewer: &viewer, now };
            scope.narrow(&mut query, &filter).map_err(Error::BadRequest)?;
        }
        Ok(query)
    })
    .await
}

/// Each responding node's visible denials, and the nodes that did not respond.
async fn collect(
    cx: &Context,
    org: &OrgCode,
    query: Query,
) -> Result<(Vec<Part>, Vec<u64>), Error> {
    let viewer = cx.viewer().clone();
    let is_limited = !viewer.reads_all(&cx.latest().state, org.as_str());
    let seen_by = is_limited.then(|| viewer.credential.clone());
    let query = Query { org: Some(org.clone()), seen_by, wants_groups: true, ..query };

    let (mut parts, mut silent) = cx.denials(query).await?;
    silent.sort_unstable();

    let view = cx.latest();
    if viewer.reads_all(&view.state, org.as_str()) {
        return Ok((parts, silent));
    }

    let org = org.clone();
    cx.run_blocking(move || {
        for part in &mut parts {
            part.retain_visible(|subject, place| {
                sees_denial(&viewer, &view.state, org.as_str(), subject, place)
            });
        }
        Ok((parts, silent))
    })
    .await
}

/// The last revision of a period that is over, if the audit log still has it.
async fn revision_before(cx: &Context, until: Tick) -> Option<Revision> {
    let end = Tick(until.0.checked_sub(1)?);
    if end >= cx.now() {
        return None;
    }

    let head = cx.latest().revision;
    let (revision, _) = cx.read_audit(move |audit| last_by(audit, head, end)).await.ok()?;
    Some(revision)
}

/// A node keeps one revision for each hour, which can be from after the end of the period.
fn limit_revisions(reply: &mut DenialsReply, last: Revision) {
    let latest = reply.groups.iter_mut().map(|group| &mut group.latest);
    for row in latest.chain(&mut reply.rows) {
        row.revision = row.revision.map(|revision| revision.min(last));
    }
}
