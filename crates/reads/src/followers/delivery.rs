//! The followers that a change concerns, but does not reach.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::Delta;
use bailiwick_policy::report::fleet::{self, FollowerRow};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{FollowersReply, UndeliveredRequest};

pub use super::hide_names;
use super::{leftovers, list};
use crate::{Context, Read};

/// The start of a [`warning`]. Warnings have no codes, so clients recognise it by this text.
pub const UNREACHABLE: &str = "this change cannot reach";

impl Read for UndeliveredRequest {
    async fn serve(self, cx: Context) -> Result<FollowersReply, Error> {
        let snapshot = cx.snapshot(&At::Linearizable).await?;
        let org = snapshot.caller.resolve_org(self.org)?;

        let mut reply = list(&cx, snapshot.whole_state(), &org).await?;
        for rows in [&mut reply.followers, &mut reply.revoked] {
            rows.retain(|row| !row.has_received(self.last));
            if let Some(first) = self.first {
                *rows = concerned(&cx, org.clone(), rows.clone(), [first, self.last], true).await?;
            }
            hide_names(&cx, &org, rows)?;
        }
        Ok(reply)
    }
}

/// Warns of the followers that planned changes could not reach. A follower that is not deciding
/// matters only if the changes take access away.
pub(crate) async fn preview_warning(
    cx: &Context,
    before: State,
    changes: Vec<Delta>,
    takes_access: bool,
) -> Result<Option<String>, Error> {
    let Some(org) = changes.iter().find_map(Delta::org).cloned() else { return Ok(None) };
    if !before.orgs.contains_key(&org) {
        return Ok(None);
    }

    let mut rows = Vec::from_iter(list(cx, &before, &org).await?.all().cloned());
    rows.retain(|row| !row.is_reachable() && (takes_access || row.decides_until.is_some()));
    if rows.is_empty() {
        return Ok(None);
    }

    let apply = move || {
        let mut after = before.clone();
        changes.iter().for_each(|change| after.apply(change));
        Ok([before, after])
    };
    let states = cx.run_blocking(apply).await?;
    let mut rows = affected(cx, states, org.clone(), rows, takes_access).await?;
    hide_names(cx, &org, &mut rows)?;
    Ok(warning(&rows))
}

/// Keeps the followers whose copies the changes from `first` to `last` alter, whether or not the
/// caller sees them.
pub async fn concerned(
    cx: &Context,
    org: OrgCode,
    rows: Vec<FollowerRow>,
    [first, last]: [Revision; 2],
    takes_access: bool,
) -> Result<Vec<FollowerRow>, Error> {
    if rows.is_empty() {
        return Ok(rows);
    }

    let before = cx.state_at(Revision(first.0.saturating_sub(1))).await?;
    let after = cx.state_at(last).await?;
    affected(cx, [before, after], org, rows, takes_access).await
}

/// Names some followers that lack a change, and says how long they can decide without it.
pub fn warning(rows: &[FollowerRow]) -> Option<String> {
    if rows.is_empty() {
        return None;
    }

    let count = counted(rows.len() as u64, "follower");
    let warning = format!("{UNREACHABLE} {count} now: {}", describe(rows));
    Some(match rows.iter().filter_map(|row| row.decides_until).max() {
        Some(end) => format!("{warning}; the old policy can apply there until {}", moment(end)),
        None => warning,
    })
}

/// Names the first followers with their places, and counts those that the caller does not see.
pub fn describe<'a>(rows: impl IntoIterator<Item = &'a FollowerRow>) -> String {
    let (hidden, seen): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| row.is_hidden);

    let named = seen.iter().take(EXAMPLES_MAX);
    let mut names = Vec::from_iter(named.map(|it| format!("`{}` ({})", it.id, it.settings.place)));
    if seen.len() > EXAMPLES_MAX {
        names.push(format!("{} more", seen.len() - EXAMPLES_MAX));
    }
    if !hidden.is_empty() {
        names.push(format!("{} that you cannot see", counted(hidden.len() as u64, "shop")));
    }
    names.join(", ")
}

/// `states` are those before and after the changes.
async fn affected(
    cx: &Context,
    states: [State; 2],
    org: OrgCode,
    rows: Vec<FollowerRow>,
    takes_access: bool,
) -> Result<Vec<FollowerRow>, Error> {
    let [before, after] = states.clone();
    let code = org.clone();
    let compare = move || {
        let affected = fleet::affected(&before, &after, &code, &rows);
        let ids = BTreeSet::from_iter(affected.into_iter().map(|row| row.id.clone()));
        Ok(rows.into_iter().partition(|row| ids.contains(&row.id)))
    };
    let (mut affected, mut others): (Vec<FollowerRow>, Vec<FollowerRow>) =
        cx.run_blocking(compare).await?;

    // Only a loss of access is worth the search through the audit log.
    others.retain(|row| row.decides_until.is_some());
    if takes_access && !others.is_empty() {
        let search = cx
            .read_audit(move |audit| leftovers::concerned(audit, states.each_ref(), &org, others));
        affected.extend(search.await?);
    }
    Ok(affected)
}
