//! Decides the checks of policy tests: as if a change had been made, which is planned only once,
//! and each at its own time.

use std::time::Instant;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Decision, Reason, Subject};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::{Tick, UserId};
use bailiwick_policy::report::assumed::{
    any_owner, is_resource_unknown, period_limits, property_faults, state_after, state_at,
};
use bailiwick_policy::report::names::{NameKind, Resolver, describe_ambiguity};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{
    AssumedAnswer, AssumedCheck, AssumedChecksReply, AssumedChecksRequest, CHECKS_MAX,
    PREVIEW_COMMANDS_MAX, RejectionBody, TestChecksReply, TestChecksRequest, TestFindings,
    decode_command,
};
use bailiwick_rpc::identity::CallerIdentity;

use super::record::hidden_reason;
use super::{
    Parsed, authorize_explanation, build_reply, context_size, normalize_action, receipt_size,
    resolve_org,
};
use crate::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use crate::authn::Authenticated;
use crate::consistency::{ReadError, ReadView};
use crate::{Error, Pdp};

/// The later starts and ends of a subject's periods at which a test is decided again.
const PERIOD_LIMITS_TRIED: usize = 16;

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
        let memory = self.admission().admit_request(tenant, assumed_size(&request))?;
        authorize_explanation(&authenticated)?;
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
    Ok(decide_all(viewer, request, &[], read, now)?.assumed)
}

/// Like [`assume_at`], with a time for each check, and with what could make its test pass by
/// accident.
pub fn test_at(
    viewer: &Viewer,
    request: &TestChecksRequest,
    read: &ReadView,
    now: Tick,
) -> Result<TestChecksReply, Error> {
    authorize_explanation(viewer)?;
    let mut reply = decide_all(viewer, &request.assumed, &request.times, read, now)?;
    // No test reads the places, and they could exceed the size of a message.
    for answer in &mut reply.assumed.answers {
        answer.reply.places.clear();
    }
    Ok(reply)
}

fn decide_all(
    viewer: &Viewer,
    request: &AssumedChecksRequest,
    times: &[Option<Tick>],
    read: &ReadView,
    now: Tick,
) -> Result<TestChecksReply, Error> {
    if request.given.len() > PREVIEW_COMMANDS_MAX || request.checks.len() > CHECKS_MAX {
        return Err(Error::BadRequest(format!(
            "the request has more than {PREVIEW_COMMANDS_MAX} commands or {CHECKS_MAX} checks"
        )));
    }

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
            return Ok(AssumedChecksReply { rejected, answers: Vec::new() }.into());
        }
    };

    let owner = any_owner(&state, org).filter(|_| viewer.reads_all(&read.view.state, org));
    let assumed = Assumed { viewer, read, state: &state, owner, now };
    let resolver = state.orgs.get(org).map(|org| Resolver::new(&state, org, viewer));

    let mut reply = TestChecksReply::default();
    for (index, check) in request.checks.iter().enumerate() {
        let (check, ambiguity) = with_resolved_names(resolver.as_ref(), check);
        let action = normalize_action(&check.action);
        let parsed = Parsed::new(org, &check.subject, &action, &check.resource, &check.context)?;
        let time = parsed.time().or(times.get(index).copied().flatten());

        let (answer, mut findings) = assumed.decide(&parsed, time);
        findings.ambiguity = ambiguity;
        reply.assumed.answers.push(answer);
        reply.findings.push(findings);
    }
    Ok(reply)
}

/// Replaces a check's people and place with the IDs that they stand for. Also returns the error
/// for one that is ambiguous. A bare subject without one meaning is taken as a user's ID.
fn with_resolved_names(
    resolver: Option<&Resolver<'_>>,
    typed: &AssumedCheck,
) -> (AssumedCheck, Option<String>) {
    let mut ambiguity = None;
    let mut resolve = |kind, name: &mut String| match resolver
        .map(|it| it.meanings(kind, name))
        .unwrap_or_default()
        .as_slice()
    {
        [] => {}
        [only] => name.clone_from(only),
        several => ambiguity = Some(describe_ambiguity(name, several)),
    };

    let mut check = typed.clone();
    resolve(NameKind::Subject, &mut check.subject);
    if let Some(place) = check.context.place.as_mut().filter(|place| *place != "org") {
        resolve(NameKind::Place, place);
        if place.contains('/') && !place.contains(':') {
            place.insert_str(0, "till:");
        }
    }

    let people = [&mut check.context.created_by, &mut check.context.assigned_to];
    for person in people.into_iter().flatten() {
        resolve(NameKind::User, person);
        *person = person.trim_start_matches("user:").to_owned();
    }

    if Subject::parse(&check.subject).is_err() {
        let kind = if check.subject.contains('/') { "till" } else { "user" };
        check.subject = format!("{kind}:{}", check.subject);
    }
    (check, ambiguity)
}

/// The state after a change, and who asks about it.
struct Assumed<'a> {
    viewer: &'a Viewer,
    read: &'a ReadView,
    state: &'a State,
    /// An owner, if the viewer may learn which scopes and entities exist.
    owner: Option<&'a UserId>,
    now: Tick,
}

impl Assumed<'_> {
    fn decide(&self, parsed: &Parsed<'_>, time: Option<Tick>) -> (AssumedAnswer, TestFindings) {
        let projected = time.map(|time| state_at(self.state, parsed.org, parsed.subject(), time));
        let state = projected.as_ref().unwrap_or(self.state);
        let target = parsed.target(state, || time.unwrap_or(self.now));
        // A state that is only assumed has no index.
        let selected =
            target.select(parsed.org, parsed.subject(), |it| evaluate::decide(state, it));
        let check = selected.request;

        // The caller's own rights are those of the present.
        if let Some(reason) = hidden_reason(self.viewer, self.state, &check) {
            let reply = build_reply(self.viewer, reason.into(), self.read, state, &selected);
            return (AssumedAnswer { reply, is_resource_unknown: false }, TestFindings::default());
        }

        let decision = evaluate::decide(state, &check);
        let reply = build_reply(self.viewer, decision, self.read, state, &selected);
        let is_resource_unknown = selected.reason(decision) == Reason::ScopeMissing.into()
            && !target.has_rules()
            && self.owner.is_some_and(|owner| is_resource_unknown(state, &check, owner));

        let mut findings = TestFindings::default();
        findings.property_faults = self.property_faults(parsed);
        if time.is_none() {
            let mut tests = target.alternatives().into_iter().flat_map(|(_, clause)| clause.tests);
            findings.reads_hours = tests.any(|test| test.reads_time());
            findings.changes_at = self.next_change(parsed, decision);
        }
        (AssumedAnswer { reply, is_resource_unknown }, findings)
    }

    fn property_faults(&self, parsed: &Parsed<'_>) -> Vec<(String, String)> {
        let Asked::Action(action) = &parsed.asked else { return Vec::new() };
        let org = self.state.orgs.get(parsed.org).map(|org| &**org);
        let faults = property_faults(org, action, &parsed.context);
        faults.into_iter().map(|(property, fault)| (property.to_string(), fault)).collect()
    }

    /// When the start or the end of a period next changes a decision. Opening hours stay as they
    /// are now.
    fn next_change(&self, parsed: &Parsed<'_>, present: Decision) -> Option<Tick> {
        let limits = period_limits(self.state, parsed.org, parsed.subject()).into_iter();
        let mut later = limits.filter(|time| *time > self.state.clock).take(PERIOD_LIMITS_TRIED);
        later.find(|time| self.decision_at(parsed, *time) != present)
    }

    fn decision_at(&self, parsed: &Parsed<'_>, time: Tick) -> Decision {
        let state = state_at(self.state, parsed.org, parsed.subject(), time);
        let target = parsed.target(&state, || self.now);
        let selected =
            target.select(parsed.org, parsed.subject(), |it| evaluate::decide(&state, it));
        evaluate::decide(&state, &selected.request)
    }
}

impl Parsed<'_> {
    /// The time that the request names instead of the cluster's.
    pub(super) fn time(&self) -> Option<Tick> {
        match &self.asked {
            Asked::Action(action) => action.time,
            Asked::Plain(_) => None,
        }
    }
}

/// The bytes of memory for which the sender of a request is charged.
pub fn assumed_size(request: &AssumedChecksRequest) -> usize {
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
