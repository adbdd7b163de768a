//! Changes of the cluster's members: confirmed, made once, and reported.

use bailiwick_rpc::api::{ApiError, MemberChange};

use super::{Exit, Seen, bailiwick, bailiwick_typing};
use crate::api::CallError;
use crate::testing::Fake;

fn asked(fake: &Fake) -> Vec<(MemberChange, bool)> {
    fake.members.borrow().iter().map(|request| (request.change.clone(), request.dry_run)).collect()
}

#[test]
fn without_a_terminal_it_wants_yes_and_asks_nobody() {
    let fake = Fake::empty();
    for line in [
        "cluster add 4 --peer h4:7400 --client h4:7410",
        "cluster promote 4",
        "cluster remove 3",
        "cluster transfer",
    ] {
        let seen = bailiwick(&fake, line);
        assert!(seen.exit == Exit::Usage && seen.stderr.contains("--yes"), "{line}: {seen:?}");
        let refused = bailiwick(&fake, &format!("--read-only {line} --yes"));
        assert!(
            refused.exit == Exit::Failed && refused.stderr.contains("read-only"),
            "{line}: {refused:?}"
        );
    }
    assert_eq!(asked(&fake), []);
}

#[test]
fn yes_makes_it_and_says_who_is_a_member() {
    let fake = Fake::empty();
    let seen =
        bailiwick(&fake, "cluster add 4 --peer h4:7400 --client h4:7410 --yes --reason more_room");
    assert_eq!(
        (seen.exit, seen.stdout.as_str()),
        (Exit::Done, "3 voters → 3 voters\nmembers: voters 1, 2, 3; learners 4\n")
    );
    let add = MemberChange::Add { id: 4, peer: "h4:7400".into(), client: "h4:7410".into() };
    assert_eq!(asked(&fake), [(add, false)]);
    assert_eq!(
        fake.members.borrow().first().and_then(|request| request.reason.clone()).as_deref(),
        Some("more room")
    );
    assert_eq!(bailiwick(&fake, "cluster promote 4 --yes --json").field("outcome"), "done");
    assert_eq!(bailiwick(&fake, "cluster promote 4 --yes --json").field("outcome"), "unchanged");
}

#[test]
fn a_dry_run_and_a_preview_change_nothing() {
    let fake = Fake::empty();
    for line in [
        "cluster remove 3 --dry-run",
        "--dry-run cluster remove 3",
        "--read-only cluster remove 3 --dry-run",
    ] {
        let seen = bailiwick(&fake, line);
        assert_eq!(seen.exit, Exit::Done, "{line}: {seen:?}");
        assert!(
            seen.stdout.ends_with("members after the change: voters 1, 2\nnothing was changed\n"),
            "{line}: {seen:?}"
        );
    }
    assert!(asked(&fake).iter().all(|(_, dry_run)| *dry_run));
    assert_eq!(bailiwick(&fake, "cluster remove 3 --dry-run --json").field("outcome"), "dry_run");
    assert_eq!(bailiwick(&fake, "--dry-run cluster status").exit, Exit::Usage);
}

#[test]
fn on_a_terminal_the_nodes_id_is_typed_after_the_effect_was_shown() {
    let fake = Fake::empty();
    let wrong: Seen = bailiwick_typing(&fake, "cluster transfer", || Ok("3\n".to_owned()));
    assert_eq!(
        (wrong.exit, asked(&fake)),
        (Exit::Failed, vec![(MemberChange::Transfer { to: None }, true)])
    );
    assert!(
        wrong.stderr.contains("Type the node ID") && wrong.stderr.contains("nothing was changed"),
        "{wrong:?}"
    );

    let right = bailiwick_typing(&fake, "cluster transfer", || Ok("2\n".to_owned()));
    assert_eq!(right.exit, Exit::Done, "{right:?}");
    // The node that was shown is the one that is named.
    assert_eq!(asked(&fake).last(), Some(&(MemberChange::Transfer { to: Some(2) }, false)));
}

#[test]
fn a_refusal_has_its_code_and_what_is_not_known_its_own_exit() {
    let fake = Fake::empty();
    let fail =
        |code: &str| fake.faults.borrow_mut().push_back(CallError::Api(ApiError::new(code, "why")));
    fail(ApiError::QUORUM_AT_RISK);
    let refused = bailiwick(&fake, "cluster remove 2 --yes --json");
    assert_eq!((refused.exit, refused.field("code").as_str()), (Exit::Failed, "quorum_at_risk"));
    fail(ApiError::OUTCOME_UNKNOWN);
    let unknown = bailiwick(&fake, "cluster remove 2 --yes");
    assert_eq!((unknown.exit, unknown.stderr.as_str()), (Exit::Unknown, "outcome unknown: why\n"));
}

fn made(fake: &Fake) -> Vec<MemberChange> {
    asked(fake).into_iter().filter(|(_, dry_run)| !dry_run).map(|(change, _)| change).collect()
}

fn without_node_2() -> Fake {
    let fake = Fake::empty();
    fake.dead.borrow_mut().extend([2]);
    fake
}

#[test]
fn a_replacement_makes_the_same_changes_wherever_it_was_interrupted() {
    let steps = ["cluster remove pod-2 --yes", "cluster add pod-2 --yes"];
    for interrupted_after in 0..=steps.len() {
        let fake = without_node_2();
        for step in &steps[..interrupted_after] {
            assert_eq!(bailiwick(&fake, step).exit, Exit::Done, "{step}");
        }
        let seen = bailiwick(&fake, "cluster replace pod-2 --yes");
        assert_eq!(
            (seen.exit, seen.stdout.as_str()),
            (Exit::Done, "`pod-2` is now a voter with node ID 4\nmembers: voters 1, 3, 4\n")
        );
        let again = bailiwick(&fake, "cluster replace pod-2 --yes --json");
        assert_eq!((again.exit, again.field("code").as_str()), (Exit::Failed, "node_running"));
        let add = MemberChange::Add { id: 4, peer: "h2:7400".into(), client: "h2:7410".into() };
        assert_eq!(
            made(&fake),
            [MemberChange::Remove { id: 2 }, add, MemberChange::Promote { id: 4 }]
        );
    }
}

#[test]
fn a_replacement_is_previewed_and_confirmed() {
    let fake = without_node_2();
    for line in ["cluster replace pod-2 --dry-run", "--dry-run cluster replace 2"] {
        let seen = bailiwick(&fake, line);
        assert!(seen.stdout.contains("if its data is intact, start it instead"), "{seen:?}");
        assert!(seen.stdout.ends_with("voters 1, 3, 4\nnothing was changed\n"), "{seen:?}");
    }
    assert_eq!(bailiwick(&fake, "cluster replace pod-2").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "--read-only cluster replace pod-2 --yes").exit, Exit::Failed);
    let wrong = bailiwick_typing(&fake, "cluster replace pod-2", || Ok("pod-1\n".to_owned()));
    assert_eq!((wrong.exit, made(&fake)), (Exit::Failed, Vec::new()));
    let right = bailiwick_typing(&fake, "cluster replace pod-2", || Ok("pod-2\n".to_owned()));
    assert_eq!((right.exit, made(&fake).len()), (Exit::Done, 3), "{right:?}");
}

#[test]
fn a_member_that_returns_during_the_prompt_is_not_replaced() {
    thread_local!(static FAKE: Fake = without_node_2());
    let start_and_confirm = || {
        FAKE.with(|fake| fake.dead.borrow_mut().clear());
        Ok("pod-2\n".to_owned())
    };
    FAKE.with(|fake| {
        let seen = bailiwick_typing(fake, "cluster replace pod-2", start_and_confirm);
        assert_eq!((seen.exit, made(fake)), (Exit::Failed, Vec::new()));
        assert!(seen.stderr.contains("is running as a voter"), "{seen:?}");
    });
}

#[test]
fn an_addition_needs_consistent_addresses() {
    let fake = Fake::empty();
    for arguments in ["4", "4 --peer h4:7400", "pod-4 --client h4:7410"] {
        let seen = bailiwick(&fake, &format!("cluster add {arguments} --yes"));
        assert!(seen.exit == Exit::Usage && seen.stderr.contains("--peer"), "{seen:?}");
    }
    let taken = bailiwick(&fake, "cluster add pod-4 --peer h2:7400 --client h4:7410 --yes");
    assert!(taken.stderr.contains("lists `pod-2` at h2:7400"), "{taken:?}");
    let voter = bailiwick(&fake, "cluster add pod-1 --yes");
    assert!(voter.stderr.contains("cluster replace pod-1"), "{voter:?}");
    assert_eq!(asked(&fake), []);
}
