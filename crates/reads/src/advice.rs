//! Advice on a policy: likely mistakes, and an access group derived from a log of calls.

use std::collections::BTreeMap;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::lint::{self, Finding};
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::LintRequest;

use crate::{Context, Read, Snapshot};

impl Read for LintRequest {
    async fn serve(self, cx: Context) -> Result<LintReply, Error> {
        lint(cx, self, |_, _| Ok(UnusedBuiltIns::default())).await
    }
}

impl Read for SuggestRequest {
    async fn serve(self, cx: Context) -> Result<SuggestReply, Error> {
        cx.evaluate(At::Local, self, suggest).await
    }
}

fn whole_org(snapshot: &Snapshot, org: Option<OrgCode>) -> Result<&OrgState, Error> {
    let org = snapshot.caller.resolve_whole_org(org)?;
    Ok(snapshot.state().orgs.get(&org).ok_or_else(|| Error::org_not_found(&org))?)
}

/// The node's findings and those about the policy. `skipped` finds the objects to leave out.
pub(crate) async fn lint(
    cx: Context,
    request: LintRequest,
    skipped: fn(&Snapshot, Option<OrgCode>) -> Result<UnusedBuiltIns, Error>,
) -> Result<LintReply, Error> {
    let snapshot = cx.snapshot(&At::Local).await?;
    let host = cx.clone();
    cx.run_blocking(move || {
        let org = whole_org(&snapshot, request.org.clone())?;
        let mut findings = host.key_set_findings(snapshot.state(), org);
        findings.extend(lint::all_without(
            snapshot.state(),
            org,
            &skipped(&snapshot, request.org)?,
        ));
        Ok(lint_reply(&snapshot, findings))
    })
    .await
}

fn lint_reply(snapshot: &Snapshot, mut findings: Vec<Finding>) -> LintReply {
    let mut counts = BTreeMap::new();
    for finding in &findings {
        *counts.entry(finding.code.to_string()).or_default() += 1;
    }
    findings.truncate(LINT_MAX);
    LintReply { findings, counts, revision: snapshot.revision() }
}

fn suggest(snapshot: &Snapshot, request: SuggestRequest) -> Result<SuggestReply, Error> {
    let SuggestRequest { org, calls, narrow } = request;
    if calls.len() > SUGGEST_CALLS_MAX {
        return Err(Error::BadRequest(format!(
            "too many distinct calls in one request ({}, the limit is {SUGGEST_CALLS_MAX})",
            calls.len()
        )));
    }

    let org = whole_org(snapshot, org)?;
    let endpoints = calls.iter().map(|(method, path, _)| (method.as_str(), path.as_str()));
    let index = &snapshot.read.view.index;
    let suggestion = bailiwick_policy::suggest::suggest(index, org, endpoints, narrow);

    let mut reply = SuggestReply {
        grants: suggestion.grants,
        revision: snapshot.revision(),
        ..SuggestReply::default()
    };
    for ((method, path, count), reason) in calls.into_iter().zip(suggestion.left) {
        match reason {
            None => reply.covered = reply.covered.saturating_add(count),
            Some(reason) => reply.left.push((method, path, reason.as_str().to_owned(), count)),
        }
    }

    reply.left_total = reply.left.len() as u64;
    reply.left.sort_by(|a, b| call_count(b).cmp(&call_count(a)).then_with(|| a.cmp(b)));
    reply.left.truncate(SUGGEST_LEFT_MAX);

    Ok(reply)
}

/// The count of a call, given as its method, path, reason and count.
fn call_count((.., count): &(String, String, String, u64)) -> u64 {
    *count
}
