//! Changes that wait for a second person's approval.

use bailiwick_admin::results::change::{ChangeRecord, ImpactReport, LossUsageReport, RiskReport};
use bailiwick_admin::results::object::ProposalRecord;
use bailiwick_admin::results::schedules::BasisRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, RequestId, Tick};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::report::sentence::{Vocabulary, describe};
use bailiwick_rpc::api::{At, PreviewReply};
use bailiwick_rpc::call::DeferredPreviewRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::problem::ProblemDetails;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Org, Page, Paging, Path, Problem, Reply, Valid, Write,
    Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    let path = |rest: &str| format!("/v1/orgs/{{org}}/proposals{rest}");
    api.tag("Proposals", "Changes that wait for approval. `propose=true` makes one.");
    api.get(&path(""), "listProposals", "List pending proposals", list);
    api.get(&path("/{id}"), "getProposal", "Get a proposal and what it would do now", get);
    api.post(&path("/{id}/approve"), "approveProposal", "Approve and apply a proposal", approve)
        .description("Send the proposal's `digest` as `expect`, to apply what was reviewed.");
    api.post(&path("/{id}/decline"), "declineProposal", "Decline a proposal", decline)
        .description("This requires `reason`.");
    api.post(&path("/{id}/withdraw"), "withdrawProposal", "Withdraw your own proposal", withdraw);
}

#[derive(Deserialize, JsonSchema)]
struct ProposalPath {
    /// The proposal's ID.
    id: Valid<RequestId>,
}

/// A proposal, and what approving it would do now.
#[derive(Serialize, JsonSchema)]
struct ProposalDetails {
    #[serde(flatten)]
    proposal: ProposalRecord,
    /// The proposed change in words, with the IDs of its objects.
    change: String,
    /// Why the approval would be rejected, or null. The fields below are then empty.
    rejection: Option<ProblemDetails>,
    /// The first 200 changed objects.
    changes: Vec<ChangeRecord>,
    changes_total: u64,
    impact: ImpactReport,
    /// Null if the approval would be rejected, or if the caller may not see its effect.
    risk: Option<RiskReport>,
    /// Whether the losses are in use. Null if nobody loses access.
    usage: Option<LossUsageReport>,
    /// The `expect` of the approval. Null if the caller cannot approve the proposal.
    digest: Option<String>,
    /// What the proposal was planned for. Null for a request whose effect the caller may not see.
    planned: Option<BasisRecord>,
    warnings: Vec<String>,
}

/// Calls every object by its ID.
struct ById {
    now: Tick,
}

impl Vocabulary for ById {
    fn name(&self, _: &ObjectId) -> Option<String> {
        None
    }

    fn now(&self) -> Tick {
        self.now
    }
}

fn record(entry: &Entry) -> Option<ProposalRecord> {
    let Item::Proposal { proposal } = &entry.item else { return None };
    Some(proposal.as_ref().into())
}

async fn list(
    call: Call,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<ProposalRecord>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    paging.list(&call, &snapshot, List::Proposals, None, record).await
}

async fn get(
    call: Call,
    Org(org): Org,
    Path(path): Path<ProposalPath>,
) -> Result<Reply<ProposalDetails>, Problem> {
    let service = call.service();
    let caller = call.caller();
    let snapshot = call.snapshot(At::Linearizable).await?;
    let id = ObjectId::Proposal(org, path.id.0);
    let Some(Entry { item: Item::Proposal { proposal }, .. }) = snapshot.entry(&id) else {
        return Err(Problem::not_found(id));
    };

    let request = DeferredPreviewRequest::new(id, At::AtExactly(snapshot.revision()));
    let reply = service.read(caller, request).await?;
    let PreviewReply {
        revision,
        rejected,
        changes,
        changes_total,
        impact,
        digest,
        warnings,
        risk,
        usage,
        ..
    } = reply.preview;
    let details = ProposalDetails {
        proposal: proposal.as_ref().into(),
        change: describe(&proposal.command, &ById { now: proposal.meta.created_at }),
        rejection: rejected.map(|(_, rejection)| Problem::from(rejection).into_details()),
        changes: changes.iter().map(Into::into).collect(),
        changes_total,
        impact: (&impact).into(),
        risk: risk.as_ref().map(Into::into),
        usage: usage.as_deref().map(Into::into),
        digest: reply.refusal.is_none().then_some(digest),
        planned: reply.basis.map(Into::into),
        warnings,
    };
    Ok(Reply::new(&call, revision, None, details))
}

async fn approve(
    _: Call,
    Org(org): Org,
    Path(path): Path<ProposalPath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(Command::Approve { org, proposal: path.id.0 }).await?.result())
}

async fn decline(
    _: Call,
    Org(org): Org,
    Path(path): Path<ProposalPath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(Command::Decline { org, proposal: path.id.0 }).await?.result())
}

async fn withdraw(
    _: Call,
    Org(org): Org,
    Path(path): Path<ProposalPath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(Command::Withdraw { org, proposal: path.id.0 }).await?.result())
}
