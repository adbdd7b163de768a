use bailiwick_policy::command::{EndpointRow, Field, GroupRef, PutMode};
use futures::executor::block_on;

use super::*;
use crate::testing::{Event, TestBackend, acme, base_id, create_org, create_store};

fn submission<'a>(commands: &'a [Command], precondition: Precondition<'a>) -> Submission<'a> {
    Submission {
        commands,
        base_id: base_id(1),
        fingerprint: None,
        reason: None,
        precondition,
        reads: &[],
    }
}

fn run(backend: &TestBackend, submission: Submission<'_>) -> Submitted {
    // A server runs submissions on a multi-threaded runtime.
    fn sendable<F: Send>(future: F) -> F {
        future
    }
    block_on(sendable(submit(backend, submission))).unwrap()
}

fn rejection_code(submitted: &Submitted) -> Option<&str> {
    match &submitted.outcome {
        SubmitOutcome::Rejected(body) => Some(&body.code),
        _ => None,
    }
}

fn set_default(group: &str) -> Command {
    Command::SetDefault { org: acme(), group: Some(GroupRef::from(group)), observe: false }
}

fn allocate(store: &str) -> Command {
    Command::Allocate {
        org: acme(),
        stores: vec![store.parse().unwrap()],
        tills: Vec::new(),
        group: Some(GroupRef::from("Admin")),
        observe: false,
    }
}

/// Organisation `acme` with the default group POS, the store `a`, and an endpoint that only Admin
/// grants.
fn backend() -> TestBackend {
    let backend = TestBackend::new();
    backend.given(set_default("POS"));
    backend.given(create_store("a"));
    let id = "Ledger".parse().unwrap();
    backend.given(Command::CreateResource { org: acme(), id, description: "".into() });
    let resource = Field::To("Ledger".parse().unwrap());
    let rows = vec![EndpointRow { resource, ..EndpointRow::new("GET", "/ledger") }];
    backend.given(Command::PutEndpoints { org: acme(), mode: PutMode::Create, rows });
    backend
}

/// Previews the commands, and submits them with that digest while the events happen.
fn run_expecting(
    commands: &[Command],
    events: impl IntoIterator<Item = Event>,
) -> (Submitted, TestBackend) {
    let backend = backend();
    let digest = block_on(backend.preview(commands, true)).unwrap().digest;
    backend.cluster().events.extend(events);
    (run(&backend, submission(commands, Precondition::Digest(&digest))), backend)
}

#[test]
fn nothing_is_sent_if_a_later_batch_is_invalid() {
    let backend = backend();
    let commands = [allocate("a"), allocate("missing")];
    let submitted = run(&backend, submission(&commands, Precondition::None));
    assert_eq!(rejection_code(&submitted), Some("store_unknown"));
    assert_eq!((submitted.invalid_batch, submitted.applied), (Some(1), 0));
    assert_eq!(backend.cluster().requests.len(), 0);
}

#[test]
fn a_retry_continues_after_batches_that_are_invalid_once_applied() {
    let backend = backend();
    let commands = [create_store("b"), create_store("c"), allocate("c")];
    backend.cluster().events.extend([Event::Nothing, Event::Nothing, Event::Lost]);
    let first = run(&backend, submission(&commands, Precondition::None));
    assert!(matches!(first.outcome, SubmitOutcome::Unknown(_)), "{first:?}");
    assert_eq!((first.applied, first.batches), (2, 3));

    let retry =
        Submission { base_id: first.request_id, ..submission(&commands, Precondition::None) };
    let second = run(&backend, retry);
    assert!(matches!(second.outcome, SubmitOutcome::Committed { changed: true, .. }), "{second:?}");
    assert_eq!((second.applied, second.request_id), (3, first.request_id));
}

#[test]
fn only_the_last_batch_gets_its_id_from_the_fingerprint() {
    let backend = backend();
    let commands = [create_store("b"), create_store("c")];
    let fingerprint = Some(&b"request"[..]);
    run(&backend, Submission { fingerprint, ..submission(&commands, Precondition::None) });
    let ids: Vec<_> = backend.cluster().requests.iter().map(|sent| sent.request_id).collect();
    let first = request_id::for_command(base_id(1), &commands[0]).unwrap();
    assert_eq!(ids, [first, request_id::derive(base_id(1), b"request")]);
}

#[test]
fn a_change_too_large_for_one_preview_has_its_start_validated_and_cant_expect_a_digest() {
    let backend = backend();
    let mut commands: Vec<_> =
        (0..=PREVIEW_COMMANDS_MAX).map(|n| create_store(&format!("s{n}"))).collect();
    let expecting = block_on(submit(&backend, submission(&commands, Precondition::Digest("x"))));
    assert_eq!(expecting, Err(SubmitError::TooLargeToPreview));
    assert_eq!(expecting.unwrap_err().code(), "too_large_to_preview");

    commands.insert(5, allocate("missing"));
    assert_eq!(run(&backend, submission(&commands, Precondition::None)).invalid_batch, Some(5));
    commands.remove(5);
    assert_eq!(run(&backend, submission(&commands, Precondition::None)).applied, commands.len());
}

#[test]
fn another_digest_rejects_one_batch_and_several() {
    for commands in [vec![allocate("a")], vec![create_store("b"), allocate("a")]] {
        let backend = backend();
        let before = backend.cluster().state.revision;
        let submitted = run(&backend, submission(&commands, Precondition::Digest("other")));
        assert_eq!(rejection_code(&submitted), Some("conflict"));
        assert_eq!(backend.cluster().state.revision, before);
    }
}

#[test]
fn the_leader_checks_the_digest_of_every_batch() {
    let commands = [create_store("b"), set_default("Admin")];
    let (submitted, backend) =
        run_expecting(&commands, [Event::Nothing, Event::Before(create_store("c"))]);
    assert_eq!((rejection_code(&submitted), submitted.applied), (Some("conflict"), 1));
    assert!(backend.cluster().requests.iter().all(|sent| sent.expect.is_some()));
}

#[test]
fn a_change_by_others_that_alters_a_later_impact_stops_the_batches() {
    let commands = [create_store("b"), set_default("Admin")];
    for event in [Event::Before(create_store("c")), Event::After(create_store("c"))] {
        let (submitted, backend) = run_expecting(&commands, [event]);
        assert_eq!((rejection_code(&submitted), submitted.applied), (Some("conflict"), 1));
        assert_eq!(backend.cluster().requests.len(), 1);
    }
}

#[test]
fn unrelated_changes_by_others_dont_stop_the_batches() {
    let dependent = [create_store("b"), allocate("b")];
    let (submitted, _) = run_expecting(&dependent, [Event::After(create_org("other"))]);
    assert_eq!(submitted.applied, 2, "{submitted:?}");

    let independent = [create_store("b"), allocate("a")];
    let (submitted, _) = run_expecting(&independent, [Event::After(create_store("c"))]);
    assert_eq!(submitted.applied, 2, "{submitted:?}");
}

#[test]
fn malformed_submissions_are_errors() {
    let (backend, commands) = (backend(), [allocate("a")]);
    let code = |submission| block_on(submit(&backend, submission)).unwrap_err().code().to_owned();
    assert_eq!(code(submission(&[], Precondition::None)), "change_empty");
    let reason = Some("\u{1b}[2J");
    let with_escape = Submission { reason, ..submission(&commands, Precondition::None) };
    assert_eq!(code(with_escape), "invalid_reason");
}

#[test]
fn a_change_since_a_local_preview_stops_the_batches_and_each_commit_is_reported() {
    let commands = [create_store("b"), create_store("c")];
    for (event, expected) in [(create_org("other"), vec![1, 2]), (create_store("foreign"), vec![1])]
    {
        let backend = backend();
        let precondition = Precondition::UnchangedSince(backend.cluster().state.revision);
        backend.cluster().events.push_back(Event::After(event));

        let mut reported = Vec::new();
        let on_commit = |number| reported.push(number);
        let submitting =
            submit_with_progress(&backend, submission(&commands, precondition), on_commit);
        let submitted = block_on(submitting).unwrap();

        assert_eq!(reported, expected);
        assert_eq!(submitted.applied, expected.len());
    }
}
