//! Runs the demo's script against the policy, without a cluster.

use std::collections::BTreeSet;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_policy::decide::evaluate::decide;
use bailiwick_policy::decide::request::{Ask, Request, Subject, Verdict};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use bailiwick_policy::report::lint;
use bailiwick_policy::report::matrix::Viewpoint;
use bailiwick_policy::state::State;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::api::CheckRequest;

use super::traffic::Samples;
use super::*;

const NOW: Tick = Tick(1_000_000_000_000);

fn run(state: &mut State, actor: Actor, command: Command) -> Outcome {
    let now = Tick(state.tick.max(NOW).0 + 1);
    let envelope = Envelope {
        request_id: RequestId((u128::from(now.0) << 80) + 1),
        actor,
        proposed_at: now,
        reads: Vec::new(),
        reason: None,
        job: None,
        command,
    };
    execute(state, &envelope).outcome
}

fn new_cluster() -> State {
    let mut state = State { cluster_version: VersionRange::SUPPORTED.max, ..State::default() };
    let init = Command::InitCluster { cluster: "t".into(), operator: Secret::TokenHash([1; 32]) };
    run(&mut state, Actor::System, init);
    state
}

fn operator() -> Actor {
    Actor::Credential("operator-1".parse().unwrap())
}

/// Loads the demo, and asserts that every step changes something.
fn load_into(state: &mut State, org: &str) {
    let script = script(&org.parse().unwrap(), NOW).unwrap();
    let mut failures = Vec::new();
    for step in &script.steps {
        let actor = match step.actor {
            OPERATOR => operator(),
            user => Actor::Credential(script.credential_id(user).unwrap()),
        };
        let outcome = run(state, actor, step.command.clone());
        if !matches!(outcome, Outcome::Committed { changed: true, .. }) {
            failures.push(format!("{} by `{}`: {outcome:?}", step.command.name(), step.actor));
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

fn demo() -> State {
    let mut state = new_cluster();
    load_into(&mut state, ORG);
    state
}

#[test]
fn the_demo_has_the_size_that_its_readme_states() {
    let state = demo();
    let org = &state.orgs[ORG];
    assert_eq!((org.stores.len(), org.tills.len(), org.users.len()), (215, 674, 215));
    assert_eq!((org.applications.len(), org.proposals.len()), (5, 3));
    assert_eq!((org.rules.len(), org.hours.len()), (5, 2));
    assert_eq!(org.attachments.all_placed_memberships().count(), 1);
    assert!(!org.approval_required());
    assert!(state.revision.0 > 300, "{}", state.revision);
    let script = script(&ORG.parse().unwrap(), NOW).unwrap();
    let actors: BTreeSet<&str> = script.steps.iter().map(|step| step.actor).collect();
    assert_eq!(actors.len(), 9);

    let request = Request::call(ORG, Subject::Till("north-7/t1"), "POST", "/v2/customers/42");
    assert_eq!(decide(&state, &request).reason.as_str(), "permit_default_group");
}

#[test]
fn lint_finds_only_the_mistakes_that_the_readme_states() {
    let state = demo();
    let viewer = Viewer::of_actor(&state, &operator()).unwrap();
    let viewpoint = Viewpoint { state: &state, viewer: &viewer };
    let unused = UnusedBuiltIns::new(&ORG.parse().unwrap(), viewpoint, None);

    let findings = lint::all_without(&state, &state.orgs[ORG], &unused);
    let codes: Vec<&str> = findings.iter().map(|finding| &*finding.code).collect();
    let unmapped = "endpoint_unmapped";
    assert_eq!(codes, [unmapped, unmapped, unmapped, "role_inert"], "{findings:#?}");
}

#[test]
fn one_cluster_can_hold_several_demos() {
    load_into(&mut demo(), "second");
}

#[test]
fn the_operator_can_complete_an_interrupted_load() {
    let code: OrgCode = ORG.parse().unwrap();
    let commands = || script(&code, NOW).unwrap().steps.into_iter().map(|step| step.command);
    let mut state = new_cluster();
    for command in commands().take(100).chain(commands()) {
        run(&mut state, operator(), command);
    }
    let summary = |state: &State| {
        let org = &state.orgs[ORG];
        let users: Vec<_> = org.users.values().map(|user| user.more().clone()).collect();
        (org.org.name.clone(), users, org.applications.len(), state.credentials.len())
    };
    assert_eq!(summary(&state), summary(&demo()));
}

#[test]
fn only_the_sample_checks_that_are_meant_to_fail_are_denied() {
    let state = demo();
    let result = |check: &CheckRequest| {
        let request = Request {
            org: ORG,
            subject: Subject::parse(&check.subject).unwrap(),
            ask: Ask::parse(&check.action, &check.resource).unwrap(),
            context: check.context.read(),
        };
        let decision = decide(&state, &request);
        (decision.verdict(), decision.would_deny.is_some())
    };
    let samples = Samples::new().unwrap();
    for check in [&samples.tills, &samples.users, &samples.applications].into_iter().flatten() {
        assert_eq!(result(check), (Verdict::Permit, false), "{check:?}");
    }
    for check in &samples.omitted {
        assert_eq!(result(check), (Verdict::Permit, true), "{check:?}");
    }
    for check in &samples.denied {
        assert_eq!(result(check), (Verdict::Deny, false), "{check:?}");
    }
}
