//! The status of followers, and what it means for other reads.

mod copy;
pub mod delivery;
mod leftovers;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::fleet::{self, FollowerRow, FollowerStatus};
use bailiwick_policy::state::State;
use bailiwick_rpc::call::{FollowersReply, FollowersRequest};

use crate::{Context, Cost, Read};

impl Read for FollowersRequest {
    fn cost(&self) -> Cost {
        Cost::Remote
    }

    async fn serve(self, cx: Context) -> Result<FollowersReply, Error> {
        let snapshot = cx.snapshot(&self.at).await?;
        list_visible(&cx, snapshot.whole_state(), &snapshot.caller.resolve_org(self.org)?).await
    }
}

/// The followers that the caller sees with their present rights.
async fn list_visible(
    cx: &Context,
    state: &State,
    code: &OrgCode,
) -> Result<FollowersReply, Error> {
    let mut reply = list(cx, state, code).await?;
    for rows in [&mut reply.followers, &mut reply.revoked] {
        hide_names(cx, code, rows)?;
        rows.retain(|row| !row.is_hidden);
    }
    Ok(reply)
}

/// Removes what the caller does not see with their present rights.
pub fn hide_names(cx: &Context, code: &OrgCode, rows: &mut [FollowerRow]) -> Result<(), Error> {
    let latest = cx.latest();
    let org = latest.state.orgs.get(code).ok_or_else(|| Error::org_not_found(code))?;
    fleet::hide_names(rows, cx.viewer(), &latest.state, org);
    Ok(())
}

async fn list(cx: &Context, state: &State, code: &OrgCode) -> Result<FollowersReply, Error> {
    let mut reply = FollowersReply::new(Vec::new(), Vec::new(), state.revision);
    let org = state.orgs.get(code).filter(|org| !org.attachments.followers().is_empty());
    let Some(org) = org else { return Ok(reply) };

    let (contacts, silent) = cx.contacts(code).await?;
    reply.followers = fleet::rows(state, org, &contacts, cx.now());
    reply.revoked = fleet::revoked_rows(state, org, &contacts, cx.now());
    reply.silent = silent;
    Ok(reply)
}

/// The followers that are not current.
pub(crate) async fn unreachable(
    cx: &Context,
    state: &State,
    org: &OrgCode,
) -> Result<Vec<FollowerRow>, Error> {
    let mut all = list(cx, state, org).await?.followers;
    all.retain(|row| row.status != FollowerStatus::Current);
    Ok(all)
}
