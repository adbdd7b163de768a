//! The report about an organisation's directories. Their last changes come from the audit log, and
//! their last requests from the memory of every node.

use bailiwick_pdp::Error;
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, Tick};
use bailiwick_policy::report::directories::directories;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{At, DirectoriesReply, DirectoriesRequest, DirectoryRow};
use bailiwick_rpc::call::{SkippedReply, SkippedRequest};

use crate::audit::{AuditLog, AuditPage, AuditSubject, Order};
use crate::{Context, Read, Snapshot};

impl Read for DirectoriesRequest {
    async fn serve(self, cx: Context) -> Result<DirectoriesReply, Error> {
        let org = cx.caller().resolve_whole_org(self.org)?;
        let mut reply = cx.evaluate_with_audit(self.at.clone(), org.clone(), report).await?;
        if !reply.directories.is_empty() && !matches!(self.at, At::AtExactly(_)) {
            reply.silent = cx.add_last_requests(org, &mut reply.directories).await?;
        }
        let public_url = cx.node().public_url;
        reply.scim_url = public_url.map(|url| format!("{}/scim/v2", url.trim_end_matches('/')));
        Ok(reply)
    }
}

impl Read for SkippedRequest {
    async fn serve(self, cx: Context) -> Result<SkippedReply, Error> {
        let mut all = cx.skipped(cx.caller().resolve_whole_org(self.org)?).await?;
        all.sort_by_key(|skipped| std::cmp::Reverse(skipped.at));
        Ok(all)
    }
}

fn report(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    org: OrgCode,
) -> Result<DirectoriesReply, Error> {
    let state = snapshot.state();
    if !snapshot.viewer()?.reads_all(state, org.as_str()) {
        return Err(Error::org_not_found(org));
    }

    let summaries = state.orgs.get(&org).map(|org| directories(state, org)).unwrap_or_default();
    let mut rows = Vec::new();
    for summary in summaries {
        let directory = ObjectId::Application(org.clone(), summary.id.clone());
        let last_change = last_change(audit, state, directory)?;
        rows.push(DirectoryRow { summary, last_change, last_request: None });
    }

    Ok(DirectoriesReply {
        directories: rows,
        revision: snapshot.revision(),
        staleness_ms: snapshot.staleness_ms(),
        ..DirectoriesReply::default()
    })
}

/// The latest entry by any key that the directory has or had.
fn last_change(
    audit: &dyn AuditLog,
    state: &State,
    directory: ObjectId,
) -> Result<Option<(Revision, Tick)>, Error> {
    let latest = || AuditPage { from: state.revision, order: Order::Down, max: 1 };
    let mut last = None;
    for key in state.credentials_of(directory) {
        let actor = AuditSubject::Actor(Actor::Credential(key.id.clone()));
        let row = audit.about(&[actor], latest())?.next().transpose()?;
        last = last.max(row.map(|row| (row.revision, row.at)));
    }
    Ok(last)
}
