//! Decides many checks as if a change had been made, which is planned only once.

use std::time::Instant;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Decision, Reason};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::assumed::{any_owner, is_resource_unknown, state_after};
use bailiwick_rpc::api::{
    AssumedAnswer, AssumedCheck, AssumedChecksReply, AssumedChecksRequest, CHECKS_MAX,
    PREVIEW_COMMANDS_MAX, RejectionBody, decode_command,
};
use bailiwick_rpc::identity::CallerIdentity;

use super::record::hidden_reason;
use super::{
    Parsed, authorize_check, build_reply, context_size, normalize_action, receipt_size, resolve_org,
};
use crate::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use crate::authn::Authenticated;
use crate::consistency::{ReadError, ReadView};
use crate::{Error, Pdp};

impl Pdp {
    /// Decides checks on the state that the caller's commands would leave. The checks count
    /// neither as uses nor as denials.
    pub async fn check_assuming(
        &self,
        caller: &CallerIdentity,
        request: AssumedChecksRequest,
        deadline: Instant,
    ) -> Result<AssumedChecksReply, Error> {
        let authenticated = self.authenticate(caller)?;
        let tenant = Tenant::from_viewer(&authenticated);
        let memory = self.admission().admit_request(tenant, request_size(&request))?;
        authorize_check(&authenticated)?;
        if request.given.len() > PREVIEW_COMMANDS_MAX || request.checks.len() > CHECKS_MAX {
            return Err(Error::BadRequest(format!(
                "the request has more than {PREVIEW_COMMANDS_MAX} commands or {CHECKS_MAX} checks"
            )));
        }
        let permit = memory.and(self.acquire(tenant, Work::Query, QUEUE_WAIT_MAX).await?);
        permit.run(self.clone().assume_admitted(authenticated, request, deadline)).await
    }

    async fn assume_admitted(
        self,
        authenticated: Authenticated,
        request: AssumedChecksRequest,
        deadline: Instant,
    ) -> Result<AssumedChecksReply, Error> {
        let read = match self.read_as(&authenticated, &request.at, Some(deadline)).await {
            Ok(read) => read,
            Err(ReadError::Failed(error)) => return Err(error),
            Err(ReadError::Indeterminate(reason)) => {
                let reply = self.indeterminate_reply(reason);
                let answer = AssumedAnswer { reply, is_resource_unknown: false };
                let answers = vec![answer; request.checks.len()];
                return Ok(AssumedChecksReply { rejected: None, answers });
            }
        };
        let viewer = self.viewer_at(&authenticated, &request.at, &read.view)?.into_owned();
        let pool = self.admission().pool().clone();
        pool.run_blocking(move || assume_at(&viewer, &request, &read, self.reader().now())).await?
    }
}

/// Decides the checks on the state that the commands would make of a view.
pub fn assume_at(
    viewer: &Viewer,
    request: &AssumedChecksRequest,
    read: &ReadView,
    now: Tick,
) -> Result<AssumedChecksReply, Error> {
    let org = resolve_org(viewer, request.org.as_deref())?;
    let commands = request.given.iter().map(|bytes| decode_command(bytes));
    let commands = commands.collect::<Result<Vec<_>, _>>()?;
    let actor = Actor::Credential(viewer.credential.clone());
    let state = match state_after(&read.view.state, &actor, &commands, now) {
        Ok(state) => state,
        Err(rejection) => {
            // The examples may name objects that the caller may not see.
            let rejected = Some(RejectionBody {
                code: rejection.code_name().to_owned(),
                message: rejection.message.to_string(),
                ..RejectionBody::default()
            });
            return Ok(AssumedChecksReply { rejected, answers: Vec::new() });
        }
    };
    let owner = any_owner(&state, org).filter(|_| viewer.sees_all(&read.view.state, org));
    let mut answers = Vec::new();
    for AssumedCheck { subject, action, resource, context } in &request.checks {
        let action = normalize_action(action);
        let parsed = Parsed::new(org, subject, &action, resource, context)?;
        let target = parsed.target(&state, || now);
        // A state that is only assumed has no index.
        let selected = target.select(org, parsed.subject, |it| evaluate::decide(&state, it));
        let check = selected.request;
        let decision: Decision = match hidden_reason(viewer, &state, &check) {
            Some(reason) => reason.into(),
            None => evaluate::decide(&state, &check),
        };
        let reply = build_reply(decision, read, &state, &selected);
        let is_resource_unknown = selected.reason(decision) == Reason::ScopeMissing.into()
            && owner.is_some_and(|owner| is_resource_unknown(&state, &check, owner));
        answers.push(AssumedAnswer { reply, is_resource_unknown });
    }
    Ok(AssumedChecksReply { rejected: None, answers })
}

fn request_size(request: &AssumedChecksRequest) -> usize {
    let AssumedChecksRequest { org, given, checks, at } = request;
    let commands: usize = given.iter().map(|command| command.len()).sum();
    let checks = checks.iter().map(|AssumedCheck { subject, action, resource, context }| {
        size_of::<AssumedCheck>()
            + subject.len()
            + action.len()
            + resource.len()
            + context_size(context)
    });
    org.as_ref().map_or(0, String::len) + commands + checks.sum::<usize>() + receipt_size(at)
}
