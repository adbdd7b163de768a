//! Commands and their encoded effects lead to the same state, outcomes and audit log.

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::effects::{EntryId, Position};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::limits::{REQUEST_KEPT_MS, STAMP_BACK_MS};
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_storage::codec::{EncodedStep, encode_effects};
use bailiwick_testkit::random::SeededRng;
use bailiwick_testkit::year::Year;
use bailiwick_testkit::year::retailer::Size;
use bailiwick_tests::harness::restored::Original;

const START: u64 = 1_750_000_000_000;
const SIZE: Size = Size { stores: 60, tills: 200, users: 80, applications: 14, bundles: 24 };
const CHANGES: usize = 400;

/// The requests of a simulated year, with rejections, retries, expiring outcomes and a clock that
/// goes back.
fn requests(seed: u64) -> Vec<Envelope> {
    let mut year = Year::new("year", seed, START, (60_000, 600_000));
    let init = Envelope {
        request_id: RequestId(u128::from(START) << 80),
        actor: Actor::System,
        proposed_at: Tick(START),
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Command::InitCluster {
            cluster: "year".into(),
            operator: Secret::TokenHash([1; 32]),
        },
    };
    year.mirror.journal = Some(vec![init]);
    year.build(SIZE, &[]);
    let mut rng = SeededRng::new(seed);
    for _ in 0..CHANGES {
        let now = year.mirror.now;
        match rng.below(50) {
            0 => {
                // The first request after the clock goes back is refused as expired.
                year.mirror.now -= 2 * STAMP_BACK_MS;
                year.mirror.operate(Command::RetireNode { node: 9 });
                year.mirror.now += 1_000;
            }
            1 => drop(year.mirror.at(now + REQUEST_KEPT_MS)),
            _ => drop(year.mirror.at(now + 1_000)),
        }
        year.go_on();
        if let Some(journal) = &mut year.mirror.journal
            && rng.one_in(10)
        {
            journal.push(journal[journal.len() - 1 - rng.below(5)].clone());
        }
    }
    year.mirror.journal.expect("the journal was set")
}

#[tokio::test]
async fn a_year_of_effects_equals_a_year_of_commands_in_any_batches() {
    for seed in 1..=3 {
        let requests = requests(seed);
        let (mut by_commands, mut by_effects) = (Original::default(), Original::default());
        // The leader plans under the rules of version 1, so that both logs have the same rules.
        let (mut leader, mut follows) = (State::default(), None);
        let (mut rng, mut rest) = (SeededRng::new(seed), requests.as_slice());
        while !rest.is_empty() {
            let batch;
            (batch, rest) = rest.split_at(rest.len().min(1 + rng.below(20)));
            let mut steps = Vec::new();
            for envelope in batch {
                by_commands.commit(envelope).await;
                let step = execute(&mut leader, envelope).step(&leader);
                steps.push(EncodedStep::new(step).expect("the step fits"));
            }
            let id = EntryId(rest.len() as u128);
            let position =
                Position { id, follows: follows.replace(id), version: ClusterVersion::V2 };
            by_effects.commit_payload(encode_effects(position, steps)).await;

            let (expected, actual) = (&by_commands.view().state, &by_effects.view().state);
            // The history hash covers the bytes of every audit entry.
            let marks = |s: &State| (s.revision, s.history, s.tick, s.requests_floor);
            assert_eq!(marks(actual), marks(expected), "seed {seed}");
            assert!(actual.requests == expected.requests, "seed {seed}: the outcomes differ");
        }
        let restored = by_effects.restored().await;
        assert!(restored.state.objects().eq(by_commands.view().state.objects()), "seed {seed}");
        assert_eq!(restored.state.last_entry, follows);
        assert!(restored.revision.0 > CHANGES as u64 / 2, "few changes: {}", restored.revision);
        assert!(restored.state.requests.len() < requests.len() / 2, "few outcomes have expired");
    }
}
