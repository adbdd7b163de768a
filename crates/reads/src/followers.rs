//! The status of followers, and what it means for other reads.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_policy::report::fleet::{self, FollowerRow, FollowerStatus};
use bailiwick_policy::state::State;
use bailiwick_policy::stored::Delta;
use bailiwick_rpc::call::{FollowersReply, FollowersRequest};

use crate::{Context, Cost, Read};

impl Read for FollowersRequest {
    fn cost(&self) -> Cost {
        Cost::Remote
    }

    async fn serve(self, cx: Context) -> Result<FollowersReply, Error> {
        let snapshot = cx.snapshot(&self.at).await?;
        list_visible(&cx, snapshot.state(), &snapshot.caller.resolve_org(self.org)?).await
    }
}

/// The followers that the caller sees with their present rights.
async fn list_visible(
    cx: &Context,
    state: &State,
    code: &OrgCode,
) -> Result<FollowersReply, Error> {
    let mut reply = list(cx, state, code).await?;

    let latest = cx.latest();
    let org = latest.state.orgs.get(code).ok_or_else(|| Error::org_not_found(code))?;
    for rows in [&mut reply.followers, &mut reply.revoked] {
        fleet::retain_visible(rows, cx.viewer(), &latest.state, org);
    }
    Ok(reply)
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

/// Names the followers that some changes concern but cannot reach, at places that the viewer knows.
pub(crate) async fn warn_of_unreachable(
    cx: &Context,
    state: State,
    changes: Vec<Delta>,
) -> Result<Option<String>, Error> {
    let Some(org) = changes.iter().find_map(Delta::org).cloned() else { return Ok(None) };
    let mut rows = unreachable(cx, &state, &org).await?;
    rows.retain(|row| cx.viewer().knows_place(&state, &row.settings.place.to_string()));
    if rows.is_empty() {
        return Ok(None);
    }
    let viewer = cx.viewer().clone();
    cx.run_blocking(move || {
        let mut after = state.clone();
        changes.iter().for_each(|change| after.apply(change));
        Ok(warning(&viewer, &state, &org, &fleet::affected(&state, &after, &org, &rows)))
    })
    .await
}

fn warning(viewer: &Viewer, state: &State, org: &OrgCode, rows: &[&FollowerRow]) -> Option<String> {
    let name = |row: &&FollowerRow| match viewer.sees_all(state, org.as_str()) {
        true => format!("`{}`", row.id),
        false => format!("at `{}`", row.settings.place),
    };
    let more = (rows.len() > EXAMPLES_MAX).then(|| "and others".to_owned());
    let names = Vec::from_iter(rows.iter().take(EXAMPLES_MAX).map(name).chain(more)).join(", ");
    let count = counted(rows.len() as u64, "follower");
    (!rows.is_empty()).then(|| format!("this change cannot reach {count} now: {names}"))
}
