//! An explanation contains all that its decision rests on, and the changes that it offers work.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::empty_state;
use bailiwick_policy::access::{Class, Level, Levels};
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::decide::evaluate::{self, codes, nearness};
use bailiwick_policy::decide::request::{Decision, Obligations, Reason, Request, Subject, Verdict};
use bailiwick_policy::explain::{Explanation, Step, Way, explain};
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::object::{Cluster, Credential, CredentialKind, Meta, Object, Secret};
use bailiwick_policy::plan::plan;
use bailiwick_policy::state::Via;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

/// Returns `$value` for the first of the steps that matches `$pattern`.
macro_rules! find_step {
    ($steps:expr, $pattern:pat => $value:expr) => {
        $steps.iter().find_map(|step| if let $pattern = step { Some($value) } else { None })
    };
}

/// Decides again from the steps alone. This proves that the steps are complete.
pub fn replay(explanation: &Explanation) -> Decision {
    try_replay(explanation).unwrap_or_else(Decision::from)
}

fn try_replay(explanation: &Explanation) -> Result<Decision, Reason> {
    let steps = &explanation.steps;
    let is_call = !explanation.method.is_empty();
    let subject = Subject::parse(&explanation.subject).unwrap();

    check_org(steps)?;
    if !matches!(subject, Subject::Store(_) | Subject::Till(_)) {
        check_user_or_application(steps)?;
    }
    if is_call && check_endpoint(steps)? {
        // No step says whether an application gets card data.
        let obligations = explanation.obligations & Obligations::OMIT_PCI;
        return Ok(Decision { obligations, ..Reason::PermitOpen.into() });
    }
    if steps.contains(&Step::Forbidden {}) {
        return Err(Reason::ForbiddenToApplications);
    }
    if let Some(closed) = find_step!(steps, Step::Place { closed: Some(reason), .. } => *reason) {
        return Err(closed);
    }

    // Users and applications are decided by their grants.
    let grants =
        find_step!(steps, Step::Ways { ways, otherwise, always } => (ways, *otherwise, *always));
    if let Some((ways, otherwise, always)) = grants {
        return replay_grants(ways, otherwise, always);
    }

    // Stores and tills are decided by their access group, which permits only calls.
    if !is_call && explanation.reason == Reason::ModuleUnknown {
        return Err(Reason::ModuleUnknown);
    }
    check_store_and_till(steps, subject)?;
    if !is_call {
        return Err(Reason::PermissionMissing);
    }
    replay_access_group(steps)
}

fn check_org(steps: &[Step]) -> Result<(), Reason> {
    match find_step!(steps, Step::Org { active, .. } => *active) {
        None => Err(Reason::OrgUnknown),
        Some(false) => Err(Reason::OrgSuspended),
        Some(true) => Ok(()),
    }
}

fn check_user_or_application(steps: &[Step]) -> Result<(), Reason> {
    match find_step!(steps, Step::Subject { active, keyed_out, .. } => (*active, *keyed_out)) {
        None => Err(Reason::SubjectUnknown),
        Some((false, _)) => Err(Reason::SubjectInactive),
        Some((true, true)) => Err(Reason::KeyExpired),
        Some((true, false)) => Ok(()),
    }
}

/// Checks that the path leads to an endpoint, and returns whether that is open to every subject.
fn check_endpoint(steps: &[Step]) -> Result<bool, Reason> {
    if !steps.iter().any(|step| matches!(step, Step::Path { .. })) {
        return Err(Reason::PathMalformed);
    }

    match find_step!(steps, Step::Endpoint { open, routed, .. } => (*open, *routed)) {
        None => Err(Reason::EndpointUnknown),
        Some((false, false)) => Err(Reason::EndpointUnmapped),
        Some((open, _)) => Ok(open),
    }
}

fn check_store_and_till(steps: &[Step], subject: Subject<'_>) -> Result<(), Reason> {
    let (_, till) = codes(subject).ok_or(Reason::TillUnknown)?;
    let store_is_active = find_step!(steps, Step::Store { active, .. } => *active);
    if !store_is_active.ok_or(Reason::StoreUnknown)? {
        return Err(Reason::StoreInactive);
    }

    let till_is_active = find_step!(steps, Step::Till { active, .. } => *active);
    match (till, till_is_active) {
        (None, _) | (Some(_), Some(true)) => Ok(()),
        (Some(_), None) => Err(Reason::TillUnknown),
        (Some(_), Some(false)) => Err(Reason::TillSuspended),
    }
}

/// The first grant that permits gives the reason. If none does, the nearest miss gives it.
fn replay_grants(ways: &[Way], otherwise: Reason, always: Obligations) -> Result<Decision, Reason> {
    let permit = ways
        .iter()
        .filter(|way| way.reason.verdict() == Verdict::Permit)
        .map(|way| (way.reason, way.obligations))
        .reduce(|(first, all), (_, one)| (first, all.either(one)));
    if let Some((reason, obligations)) = permit {
        return Ok(Decision { reason, would_deny: None, obligations: obligations | always });
    }

    let nearest = ways
        .iter()
        .map(|way| way.reason)
        .reduce(|first, next| if nearness(next) > nearness(first) { next } else { first });
    Err(nearest.unwrap_or(otherwise))
}

fn replay_access_group(steps: &[Step]) -> Result<Decision, Reason> {
    let group = find_step!(steps, Step::Group { via, observe, .. } => (*via, *observe));
    let (via, observes) = group.ok_or(Reason::NoAccessGroup)?;
    let permit =
        if via == Via::Explicit { Reason::PermitGroup } else { Reason::PermitDefaultGroup };

    let trial = steps.iter().position(|step| matches!(step, Step::Trial { .. }));
    let (in_force, on_trial) = steps.split_at(trial.unwrap_or(steps.len()));
    let reason = replay_cell(in_force, permit);
    if !observes && reason.verdict() == Verdict::Deny {
        return Ok(reason.into());
    }

    let observed = if on_trial.is_empty() { reason } else { replay_cell(on_trial, permit) };
    let would_deny = (observed.verdict() == Verdict::Deny).then_some(observed);
    Ok(Decision { would_deny, ..permit.into() })
}

fn replay_cell(steps: &[Step], permit: Reason) -> Reason {
    let cell =
        find_step!(steps, Step::Cell { held, needed, left_out, .. } => (*held, *needed, *left_out));
    match cell {
        // An endpoint without a resource can only be reached by other routes than access groups,
        // and a till has none.
        None => Reason::ResourceNone,
        Some((held, needed, true)) if held.intersects(needed) => Reason::EndpointExcluded,
        Some((held, needed, false)) if held.intersects(needed) => permit,
        Some((held, ..)) if held.is_empty() => Reason::ResourceNone,
        Some((_, needed, _)) if needed == Levels::R => Reason::NeedsRead,
        Some(_) => Reason::NeedsWrite,
    }
}

proptest! {
    #[test]
    fn an_explanation_reproduces_the_decision(state in state(), questions in vec(question(), 1..20)) {
        for question in &questions {
            let explanation = explain(&state, &question.request());
            prop_assert_eq!(explanation.decision(), evaluate::decide(&state, &question.request()));
            prop_assert_eq!(replay(&explanation), explanation.decision(), "{:#?}", explanation);
            prop_assert!(!explanation.sentence.is_empty());
            // A permit that is due to observing only is explained as the denial that it stands for.
            let denied = explanation.decision().verdict() == Verdict::Deny || explanation.would_deny.is_some();
            prop_assert_eq!(explanation.miss.is_some(), denied);
            prop_assert!(denied || explanation.remedies.is_empty());
        }
    }

    /// Like the test above, for any question about any subject.
    #[test]
    fn an_explanation_of_any_inquiry_reproduces_the_decision(state in state(), inquiries in vec(inquiry(), 1..20)) {
        for inquiry in &inquiries {
            let request = inquiry.request();
            let explanation = explain(&state, &request);
            prop_assert_eq!(explanation.decision(), evaluate::decide(&state, &request));
            prop_assert_eq!(replay(&explanation), explanation.decision(), "{:#?}", explanation);
            prop_assert!(!explanation.sentence.is_empty(), "{:#?}", explanation);
            let limited = explanation.obligations.contains(Obligations::PLACES);
            prop_assert!(limited || explanation.places.is_empty());
        }
    }

    #[test]
    fn an_explanation_survives_the_wire(state in state(), question in question(), inquiry in inquiry()) {
        for request in [question.request(), inquiry.request()] {
            let explanation = explain(&state, &request);
            let bytes = rmp_serde::to_vec_named(&explanation).unwrap();
            prop_assert_eq!(rmp_serde::from_slice::<Explanation>(&bytes).unwrap(), explanation);
        }
    }
}

/// The changes that are offered for users and applications are valid commands, and permit what was
/// asked.
#[test]
fn what_is_offered_to_people_can_be_commanded_and_permits() {
    let mut runner = TestRunner::deterministic();
    let (mut followed, mut kinds) = (0, BTreeSet::new());
    let states = prop_oneof![1 => state(), 3 => state_with_rules()];
    for _ in 0..600 {
        let mut state = states.new_tree(&mut runner).expect("a state").current();
        state.put(&cluster());
        state.put(&operator());
        for _ in 0..40 {
            let inquiry = inquiry().new_tree(&mut runner).expect("an inquiry").current();
            let request = inquiry.request();
            for remedy in explain(&state, &request).remedies {
                let mut after = state.clone();
                for command in &remedy.commands {
                    kinds.insert(command.name());
                    let plan = plan(
                        &after,
                        &Envelope { proposed_at: after.tick, ..envelope(command.clone()) },
                        after.tick,
                    );
                    let plan = plan.unwrap_or_else(|refused| {
                        panic!("{}: {command:?}: {refused:?}", remedy.text)
                    });
                    plan.changes.iter().for_each(|change| after.apply(change));
                }
                assert_eq!(
                    evaluate::decide(&after, &request).verdict(),
                    Verdict::Permit,
                    "{}",
                    remedy.text
                );
                followed += 1;
            }
        }
    }
    assert!(followed > 100, "only {followed} remedies were offered");
    for wanted in
        ["resume", "user sets", "user-group members", "application roles", "application edit"]
    {
        assert!(kinds.contains(wanted), "no `{wanted}` among {kinds:?}");
    }
}

/// The changes that are offered for a call are valid commands of an operator, and permit the call.
#[test]
fn what_an_explanation_offers_can_be_commanded_and_permits() {
    let mut runner = TestRunner::deterministic();
    let (mut followed, mut kinds) = (0, BTreeSet::new());
    for _ in 0..400 {
        let mut state = state().new_tree(&mut runner).expect("a state").current();
        state.put(&cluster());
        state.put(&operator());
        for _ in 0..40 {
            let question = question().new_tree(&mut runner).expect("a question").current();
            let request = question.request();
            for remedy in explain(&state, &request).remedies {
                let mut after = state.clone();
                for command in &remedy.commands {
                    kinds.insert(command.name());
                    let plan = plan(&after, &envelope(command.clone()), Tick(0));
                    let plan = plan.unwrap_or_else(|refused| {
                        panic!("{}: {command:?}: {refused:?}", remedy.text)
                    });
                    plan.changes.iter().for_each(|change| after.apply(change));
                }
                assert_eq!(
                    evaluate::decide(&after, &request).verdict(),
                    Verdict::Permit,
                    "{}",
                    remedy.text
                );
                followed += 1;
            }
        }
    }
    assert!(followed > 100, "only {followed} remedies were offered");
    let all = ["access-group create", "access-group edit", "allocate", "default", "resume"];
    assert!(kinds.iter().copied().eq(all), "{kinds:?}");
}

fn cluster() -> Object {
    Object::Cluster(Arc::new(Cluster {
        id: "test".into(),
        incarnation: 1,
        catalogue: 1,
        meta: Meta::default(),
        retired_nodes: Vec::new(),
    }))
}

fn operator() -> Object {
    Object::Credential(Arc::new(Credential {
        id: "op".parse().unwrap(),
        label: "operator".parse().unwrap(),
        kind: CredentialKind::Operator,
        secret: Secret::TokenHash([0; 32]),
        revoked: false,
        meta: Meta::default(),
        bounds: bailiwick_policy::place::Bounds::ALWAYS,
    }))
}

fn envelope(command: Command) -> Envelope {
    Envelope {
        request_id: RequestId(1),
        actor: Actor::Credential("op".parse().unwrap()),
        proposed_at: Tick(0),
        reads: Vec::new(),
        reason: None,
        job: None,
        command,
    }
}

#[test]
fn an_explanation_reads_as_lines() {
    let mut state = empty_state();
    for object in [
        org("acme", true, Some("custom")),
        resource("acme", "Points"),
        endpoint("acme", "POST", "/v2/points/{id}", Some("Points"), Class::Data, Level::Write),
        group("acme", "custom", true, false, &[("Points", Class::Data, Levels::R)]),
        group("acme", "POS", true, false, &[("Points", Class::Data, Levels::all())]),
        store("acme", "north-7", true, None),
        till("acme", "north-7", "t1", false),
    ] {
        state.put(&object);
    }
    let lines = |subject, method, path| {
        explain(&state, &Request::call("acme", subject, method, path)).lines().join("\n")
    };
    assert_eq!(
        lines(Subject::Till("north-7/t1"), "POST", "/v2/points/1"),
        "deny: till:north-7/t1 POST /v2/points/1 (till_suspended)\n  \
           till `north-7/t1` is suspended\n  \
           org       acme (acme), active\n  \
           endpoint  POST /v2/points/{id}: Points, Data, requires Write\n  \
           store     north-7 (north-7), root zone, active\n  \
           till      t1, suspended\n  \
           suggested fixes:\n    \
             resume till `north-7/t1`, then set Points Data to Read+Write in group `custom` (affects 1 store)"
    );
    assert_eq!(
        lines(Subject::Store("north-7"), "POST", "/v2/points/1"),
        "deny: store:north-7 POST /v2/points/1 (needs_write)\n  \
           group `custom` grants Read on Points (Data), but Write is required\n  \
           org       acme (acme), active\n  \
           endpoint  POST /v2/points/{id}: Points, Data, requires Write\n  \
           store     north-7 (north-7), root zone, active\n  \
           group     custom (custom), inherited from the organisation's default\n  \
           cell      Points (Data): Read\n  \
           suggested fixes:\n    \
             set Points Data to Read+Write in group `custom` (affects 1 store)\n    \
             allocate group `POS` to store `north-7` instead of `custom`\n    \
             create group `custom with Points` as a copy of `custom` with Write on Points Data, \
             and allocate it to store `north-7`"
    );
    assert_eq!(
        lines(Subject::Store("north-7"), "PUT", "/v2/points/1").lines().nth(1),
        Some("  no endpoint matches PUT /v2/points/1; the path exists with POST")
    );
    assert_eq!(
        lines(Subject::Store("north-7"), "POST", "/v2/points/1/2").lines().nth(1),
        Some("  no endpoint matches POST /v2/points/1/2; the closest is `POST /v2/points/{}`")
    );
}
