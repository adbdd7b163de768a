//! What the copies of followers hold, rebuilt from the audit log.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::fleet::{Contact, FollowerRow, OldCopy, access_in_copy};
use bailiwick_policy::report::overview::{LISTED, summarize_change};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::call::{
    FollowerCopy, FollowerReply, FollowerRequest, FollowersReply, OfflineAccessRequest,
};

use super::leftovers::retain_by_copy;
use super::{hide_names, list, list_visible};
use crate::audit::{AuditLog, AuditPage, Order, restrict_to_org, subjects_of};
use crate::history::last_by;
use crate::{Context, Read, Snapshot};

impl Read for FollowerRequest {
    async fn serve(self, cx: Context) -> Result<FollowerReply, Error> {
        if matches!(self.at, At::AtExactly(_)) {
            let message = "a follower's copy is known only for the present: omit the revision";
            return Err(Error::BadRequest(message.to_owned()));
        }
        let snapshot = cx.snapshot(&self.at).await?;
        let org = snapshot.caller.resolve_org(self.org)?;

        let fleet = list_visible(&cx, snapshot.whole_state(), &org).await?;
        let Some(row) = fleet.all().find(|row| row.id == self.id).cloned() else {
            return Err(Error::NotFound(format!(
                "follower `{}` not found: see `bailiwick follower list`",
                self.id
            )));
        };

        let mut reply = FollowerReply::new(row.clone(), None, fleet.silent);
        let Some(contact) = &row.contact else { return Ok(reply) };
        let then = match copied_state(&cx, contact, snapshot.revision()).await {
            Err(error) if error.code() == ApiError::COMPACTED => return Ok(reply),
            result => result?,
        };

        reply.copy =
            cx.read_audit(move |audit| compare(&snapshot, audit, &then, &org, &row)).await?;
        Ok(reply)
    }
}

impl Read for OfflineAccessRequest {
    async fn serve(self, cx: Context) -> Result<FollowersReply, Error> {
        let snapshot = cx.snapshot(&At::Local).await?;
        let org = snapshot.caller.resolve_org(self.org)?;
        let id = ObjectId::User(org.clone(), self.user.clone());
        let state = snapshot.whole_state().clone();
        let viewer = snapshot.viewer()?;
        let user = state.orgs.get(&org).and_then(|org| org.users.get(&self.user));
        let Some(user) = user.filter(|_| visible(&viewer, &state, &id)) else {
            return Err(Error::NotFound(format!("user `{}` not found", self.user)));
        };

        let fleet = list(&cx, &state, &org).await?;
        let offline = fleet.all().filter(|row| !row.is_reachable() && row.decides_until.is_some());
        let knows_suspension =
            |row: &FollowerRow| !user.active && row.has_received(user.meta.revision);
        let offline = Vec::from_iter(offline.filter(|row| !knows_suspension(row)).cloned());

        let code = org.clone();
        let now = snapshot.now;
        let search = move |audit: &dyn AuditLog| {
            retain_by_copy(audit, &state, &code, offline, |then, row| {
                row.decides_until = access_in_copy(then, &code, row, &self.user, now);
                row.decides_until.is_some()
            })
        };
        let mut rows = cx.read_audit(search).await?;

        hide_names(&cx, &org, &mut rows)?;
        Ok(FollowersReply::new(rows, fleet.silent, fleet.revision))
    }
}

/// The state that a follower last confirmed. After a restart of all nodes, only its time is known.
async fn copied_state(cx: &Context, contact: &Contact, head: Revision) -> Result<State, Error> {
    let time = contact.confirmed_at.unwrap_or(contact.at);
    let revision = match contact.revision {
        Some(revision) => revision.min(head),
        None => cx.read_audit(move |audit| last_by(audit, head, time)).await?.0,
    };
    cx.state_at(revision).await
}

fn compare(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    then: &State,
    org: &OrgCode,
    row: &FollowerRow,
) -> Result<Option<FollowerCopy>, Error> {
    let state = snapshot.whole_state();
    let viewer = snapshot.viewer()?;
    let Some(copy) = OldCopy::new(then, state, org, row) else { return Ok(None) };

    let (mut users, users_total) = copy.users(&viewer, snapshot.now);
    users.truncate(PAGE_ROWS_MAX);
    let mut report = FollowerCopy::new(users, users_total, Vec::new(), 0);

    let max = state.revision.0.saturating_sub(then.revision.0) as usize;
    let page = AuditPage { from: state.revision, order: Order::Down, max };
    for entry in audit.about(&subjects_of(Some(org)), page)? {
        let entry = entry?;
        if entry.revision <= then.revision {
            break;
        }
        let Some(entry) = restrict_to_org(entry, org).filter(|it| copy.misses(it)) else {
            continue;
        };

        report.missed_total += 1;
        if report.missed.len() < LISTED {
            report.missed.extend(summarize_change(state, &viewer, org, entry));
        }
    }
    Ok(Some(report))
}
