//! Questions about the past: the revision that was current at a time, and the changes that led to
//! a past decision on a request and to the current one.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::{Parsed, build_reply, normalize_action};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::evaluate::people::store_or_till;
use bailiwick_policy::decide::request::{Request, Subject, Verdict};
use bailiwick_policy::decide::{decide, evaluate};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, Tick};
use bailiwick_policy::limits::REQUEST_AHEAD_MS;
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::history::{Outcome, Rewind, advances_clock, audit_part, in_effect};
use bailiwick_policy::report::overview::summarize_change;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::*;

use crate::audit::{
    AuditLog, AuditPage, AuditSubject, Order, find_first_not_before, history_start,
    restrict_to_org, weight,
};
use crate::{Context, Read, Snapshot, redact};

/// The audit log entries, by weight, that are searched for the change of a decision.
const SEARCHED_ENTRIES: usize = 4_096;
/// The changes that a reply lists of the entry that changed a decision.
const LISTED_CHANGES: usize = 3;

impl Read for RevisionAtRequest {
    async fn serve(self, cx: Context) -> Result<RevisionAtReply, Error> {
        revision_at(cx, self).await
    }
}

impl Read for DecisionHistoryRequest {
    fn size(&self) -> usize {
        self.subject.len() + self.action.len() + self.resource.len()
    }

    async fn serve(self, cx: Context) -> Result<DecisionHistoryReply, Error> {
        let org = cx.caller().resolve_org(self.org.clone())?;
        // A malformed request fails before a past view is rebuilt for it.
        parse(&org, &self, &normalize_action(&self.action))?;
        let past = cx.snapshot(&At::AtExactly(self.since)).await?;
        cx.evaluate_with_audit(self.at.clone(), (self, org, past), decision_history).await
    }
}

async fn revision_at(cx: Context, request: RevisionAtRequest) -> Result<RevisionAtReply, Error> {
    cx.caller().ensure_own_org(request.org.as_ref())?;
    let org = request.org.or_else(|| cx.viewer().org().cloned());
    let time = request.time;

    let now = cx.cluster_time().await;
    // The caller may have taken the time from a node whose clock is slightly ahead.
    if time.0 > now.0.saturating_add(REQUEST_AHEAD_MS) {
        return Err(Error::BadRequest(format!(
            "{} is in the future: the cluster's time is {}",
            moment(time),
            moment(now)
        )));
    }

    let mut view = cx.latest();
    if view.state.tick <= time {
        // This node may lack changes that were made by then.
        view = cx.read(&At::Linearizable).await?.view;
    }

    let head = view.revision;
    let (last, next) = cx.read_audit(move |audit| last_by(audit, head, time)).await?;
    let state = cx.state_at(last).await?;

    if let Some(org) = &org
        && !state.orgs.contains_key(org)
    {
        return Err(Error::NotFound(format!(
            "organisation `{org}` did not exist at {}: specify a later time",
            moment(time)
        )));
    }

    let found = in_effect(&state, next.as_ref(), org.as_ref(), time);
    Ok(RevisionAtReply { revision: found.revision, has_overdue_limits: !found.is_exact })
}

/// The last revision that was committed by `time`, and the entry after it.
pub(crate) fn last_by(
    audit: &dyn AuditLog,
    head: Revision,
    time: Tick,
) -> Result<(Revision, Option<AuditRow>), Error> {
    let floor = audit.floor()?.max(Revision(1));
    let after = find_first_not_before(audit, floor, head, Tick(time.0.saturating_add(1)))?;
    let next = audit.first_from(after)?;
    if after > floor {
        return Ok((Revision(after.0 - 1), next));
    }

    let describe = |start: Option<Tick>| start.map_or_else(|| "the next change".to_owned(), moment);
    match history_start(audit)? {
        Some(start) if start <= time => Ok((Revision(floor.0 - 1), next)),
        Some(start) => Err(Error::Other(ApiError::new(
            ApiError::COMPACTED,
            format!(
                "{} is before the retained history, which starts at {}: specify a later time, or \
                 restore a backup to a separate cluster",
                moment(time),
                describe(next.map(|row| row.at.min(start)))
            ),
        ))),
        None => Err(Error::NotFound(format!(
            "{} is before the cluster was created, at {}",
            moment(time),
            describe(next.map(|row| row.at))
        ))),
    }
}

fn decision_history(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    (request, org, past): (DecisionHistoryRequest, OrgCode, Snapshot),
) -> Result<DecisionHistoryReply, Error> {
    let action = normalize_action(&request.action);
    let parsed = parse(&org, &request, &action)?;
    let read = &snapshot.read;
    let state = snapshot.whole_state();
    let viewer = snapshot.viewer()?;

    let target = parsed.target(state, || snapshot.now);
    let selected = target.select(parsed.org, parsed.subject(), |it| decide(&read.view.index, it));

    // The caller must be able to ask about the subject at both ends of the period.
    let may_check = |viewer: &Viewer, state: &State| {
        viewer.may_check(state, org.as_str(), parsed.subject(), selected.request.context.place)
    };
    if !may_check(&past.viewer()?, past.state()) || !may_check(&viewer, state) {
        return Err(Error::NotFound(format!("`{}` not found", request.subject)));
    }

    let decision = decide(&read.view.index, &selected.request);
    let mut reply = DecisionHistoryReply {
        current: build_reply(&viewer, decision, read, state, &selected),
        ..DecisionHistoryReply::default()
    };

    let visible_part = |row| {
        let mut row = audit_part(&viewer, state, restrict_to_org(row, &org)?)?;
        row.changes.sort_by_cached_key(|change| relevance(change, &selected.request));
        Some(row)
    };

    match find_change(audit, snapshot, &org, &parsed, request.since)? {
        Search::Found(row) => {
            reply.changed_at = Some(row.revision);
            reply.is_time_limit = advances_clock(&row).is_some();
            reply.entry = visible_part(row).map(|row| abridged_entry(&row, state));
        }
        Search::Truncated => reply.is_truncated = true,
        Search::Unchanged => {}
    }

    let decision = past_decision(&past, &parsed)?;
    let mut origin = DecisionOrigin { decision, ..DecisionOrigin::default() };
    if let Search::Found(row) = find_change(audit, &past, &org, &parsed, Revision(0))? {
        origin.changed_at = Some(row.revision);
        origin.is_time_limit = advances_clock(&row).is_some();
        origin.change = visible_part(row).and_then(|mut row| {
            row.changes.retain(|change| relevance(change, &selected.request) != Relevance::Other);
            summarize_change(state, &viewer, &org, row)
        });
    }
    reply.origin = Some(origin);
    Ok(reply)
}

fn past_decision(past: &Snapshot, parsed: &Parsed<'_>) -> Result<CheckReply, Error> {
    let state = past.whole_state();
    let decide = |request: &Request<'_>| decide(&past.read.view.index, request);

    let target = parsed.target(state, || past.now);
    let selected = target.select(parsed.org, parsed.subject(), decide);
    Ok(build_reply(&past.viewer()?, decide(&selected.request), &past.read, state, &selected))
}

/// What a change has to do with a request, the closest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// It changes the subject, the subject's store or the store of the request.
    Own,
    /// It changes something that subjects share, such as an access group.
    Shared,
    /// It changes another store, till, user or application.
    Other,
}

fn relevance(change: &Delta, request: &Request<'_>) -> Relevance {
    let place = request.context.place.and_then(store_or_till);
    let mut sites = place.into_iter().chain([request.subject]).filter_map(evaluate::codes);

    let is_own = match change.id().map(ObjectId::subject) {
        Some(ObjectId::Store(_, code) | ObjectId::Override(_, code)) => {
            sites.any(|(store, _)| store == code.as_str())
        }
        Some(ObjectId::Till(_, store, till)) => {
            sites.any(|site| site == (store.as_str(), Some(till.as_str())))
        }
        Some(ObjectId::User(_, id)) => request.subject == Subject::User(id.as_str()),
        Some(ObjectId::Application(_, id)) => request.subject == Subject::Application(id.as_str()),
        _shared => return Relevance::Shared,
    };
    if is_own { Relevance::Own } else { Relevance::Other }
}

fn parse<'a>(
    org: &'a OrgCode,
    request: &'a DecisionHistoryRequest,
    action: &'a str,
) -> Result<Parsed<'a>, Error> {
    Parsed::new(org.as_str(), &request.subject, action, &request.resource, &request.context)
}

/// The index keys of the entries that can change an organisation's decisions.
pub(crate) fn deciding_subjects(org: &OrgCode) -> [AuditSubject; 3] {
    [
        AuditSubject::Org(org.clone()),
        AuditSubject::Object(ObjectId::Clock),
        AuditSubject::Object(ObjectId::Platform),
    ]
}

enum Search {
    Found(AuditRow),
    Unchanged,
    Truncated,
}

/// Finds the last entry after `since`, and up to a snapshot, that changed the outcome of a request.
fn find_change(
    audit: &dyn AuditLog,
    snapshot: &Snapshot,
    org: &OrgCode,
    parsed: &Parsed<'_>,
    since: Revision,
) -> Result<Search, Error> {
    let outcome_in = |state: &State| -> Outcome {
        let decide = |request: &Request<'_>| evaluate::decide(state, request);
        let target = parsed.target(state, || snapshot.now);
        let selected = target.select(parsed.org, parsed.subject(), decide);
        let decision = decide(&selected.request);
        (selected.denial(decision), decision.verdict() == Verdict::Permit)
    };

    let state = snapshot.whole_state();
    let subjects = deciding_subjects(org);
    let page = AuditPage { from: state.revision, order: Order::Down, max: SEARCHED_ENTRIES + 1 };
    let mut rewind = Rewind::new(state, &outcome_in);

    let mut read = 0;
    for row in audit.about(&subjects, page)? {
        let row = row?;
        if row.revision <= since {
            return Ok(Search::Unchanged);
        }
        if read >= SEARCHED_ENTRIES {
            return Ok(Search::Truncated);
        }
        read += weight(&row);
        if rewind.undo(&row) {
            return Ok(Search::Found(row));
        }
    }

    let is_compacted = audit.floor()?.0 > since.0.saturating_add(1);
    Ok(if is_compacted { Search::Truncated } else { Search::Unchanged })
}

fn abridged_entry(row: &AuditRow, state: &State) -> AuditEntry {
    let changes = row.changes.iter().take(LISTED_CHANGES).cloned().map(redact::secrets).collect();
    AuditEntry { changes, ..AuditEntry::from_row(row, state) }
}
