//! Compares 100,000 decisions in one run. Random histories have valid and invalid commands, and
//! after each step every possible question is asked. `DECISIONS` sets another number and `SEED`
//! another history; both are printed.

use std::collections::BTreeSet;

use bailiwick_fixtures::sequences::{Step, play, steps, world_of_own_endpoints};
use bailiwick_fixtures::world::*;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Decision, Request, Subject, Verdict};
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::*;
use bailiwick_policy::impact::Impact;
use bailiwick_policy::index::{Index, decide};
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::path::example;
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

/// One in this many decisions is also explained. An explanation takes long, since it tries its
/// remedies on copies of the state.
const EXPLAINED: usize = 31;

/// A question, as text.
type Question = (String, String, String, String);

#[expect(
    clippy::disallowed_methods,
    reason = "how long this test runs is local; what it judges reads nothing"
)]
fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().map_or(default, |text| text.parse().expect("a number"))
}

/// Questions about every subject and every object in either state.
fn questions(states: [&State; 2]) -> BTreeSet<Question> {
    let mut all = BTreeSet::new();
    for org in states.iter().flat_map(|state| state.orgs.values()) {
        let code = org.org.org.to_string();
        let stores = org.stores.keys().map(|store| format!("store:{store}"));
        let tills = org.tills.keys().map(|(store, till)| format!("till:{store}/{till}"));
        let users = org.users.keys().map(|user| format!("user:{user}"));
        let applications =
            org.applications.keys().map(|application| format!("application:{application}"));
        let subjects: Vec<String> = stores.chain(tills).chain(users).chain(applications).collect();
        for endpoint in org.endpoints.values() {
            let template =
                endpoint.id.as_str().split_once(' ').map_or("", |(_, template)| template);
            for subject in &subjects {
                all.insert((
                    code.clone(),
                    subject.clone(),
                    endpoint.method.to_string(),
                    example(template, "~fresh~"),
                ));
            }
        }
    }
    all
}

fn request((org, subject, method, path): &Question) -> Request<'_> {
    Request::call(org, Subject::parse(subject).expect("a subject"), method, path)
}

/// A state with its incrementally updated index.
type Indexed<'a> = (&'a State, &'a Index);

/// The stores and tills whose verdict a step has changed for some question.
#[derive(Default)]
struct Affected {
    gained: BTreeSet<String>,
    lost: BTreeSet<String>,
}

/// The seed of a run, and how much it has compared.
#[derive(Default)]
struct Run {
    seed: u64,
    decisions: u64,
    permits: u64,
    observed: u64,
    explained: u64,
    undone: u64,
}

#[test]
fn many_decisions_agree() {
    let wanted = env_number("DECISIONS", 100_000);
    let seed = env_number("SEED", 1);
    println!("DECISIONS={wanted} SEED={seed}");

    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
    let mut runner = TestRunner::new_with_rng(Config::default(), rng);

    // Few histories have a call that is only observed, so the run may continue until one does.
    let mut run = Run { seed, ..Run::default() };
    while run.decisions < wanted || (run.observed == 0 && run.decisions < 5 * wanted) {
        let steps = steps(24).new_tree(&mut runner).expect("steps").current();
        run.check_history(&steps);
    }

    let Run { decisions, permits, observed, explained, undone, .. } = run;
    println!(
        "{decisions} decisions, {permits} permits, {observed} observed, {explained} explained, {undone} undone"
    );
    assert!(
        permits > decisions / 50 && observed > 0 && explained > decisions / 100 && undone > 100,
        "the run was too idle to say anything"
    );
}

impl Run {
    /// Plays the steps, and checks the decisions, the preview and the undo of each change.
    fn check_history(&mut self, steps: &[Step]) {
        let mut world = world_of_own_endpoints();
        let mut index = Index::build(&world.state);
        for step in steps {
            let before = world.state.clone();
            let index_before = index.clone();
            let commands = std::slice::from_ref(&step.command);
            let previewed = preview(&before, &step.actor, commands, Tick(world.now), true);

            let executed = play(&mut world, step);
            if executed.changes.is_empty() {
                continue;
            }
            index.apply(&world.state, &executed.changes);

            let affected = self.check_decisions((&before, &index_before), (&world.state, &index));

            // If a template takes calls from another, they show as gains of the new endpoint. So
            // the preview is only compared if the catalogue didn't change.
            if !executed.changes.iter().any(changes_catalogue) {
                self.check_preview(&previewed.impact, &affected, step);
            }

            if let Some(row) = &executed.row {
                let mut undone = world.clone();
                if let Outcome::Committed { .. } = undone.try_as(operator(), undo(row)).outcome {
                    let restored = live_content(&undone.state);
                    assert_eq!(
                        restored,
                        live_content(&before),
                        "SEED={}: {}",
                        self.seed,
                        row.command
                    );
                    self.undone += 1;
                }
            }
        }
    }

    /// Asks every question before and after a change.
    fn check_decisions(&mut self, before: Indexed<'_>, after: Indexed<'_>) -> Affected {
        let mut affected = Affected::default();
        for (number, question) in questions([before.0, after.0]).iter().enumerate() {
            let old = self.decide_both_ways(before, question);
            let new = self.decide_both_ways(after, question);
            self.decisions += 2;
            self.permits += u64::from(new.verdict() == Verdict::Permit);
            self.observed += u64::from(new.would_deny.is_some());

            let request = request(question);
            if matches!(request.subject, Subject::Store(_) | Subject::Till(_)) {
                match (old.verdict(), new.verdict()) {
                    (Verdict::Deny, Verdict::Permit) => affected.gained.insert(question.1.clone()),
                    (Verdict::Permit, Verdict::Deny) => affected.lost.insert(question.1.clone()),
                    _same => false,
                };
            }

            if number % EXPLAINED == 0 {
                let explanation = explain(after.0, &request);
                assert_eq!(explanation.decision(), new, "SEED={}: {question:?}", self.seed);
                self.explained += 1;
            }
        }
        affected
    }

    /// Returns the decision of the reference evaluator, which the index must share.
    fn decide_both_ways(&self, (state, index): Indexed<'_>, question: &Question) -> Decision {
        let request = request(question);
        let decision = evaluate::decide(state, &request);
        assert_eq!(
            decide(index, &request),
            decision,
            "index ≠ reference, SEED={}: {question:?}",
            self.seed
        );
        decision
    }

    /// Asserts that a preview counted exactly the stores and tills that gained or lost access.
    fn check_preview(&self, impact: &Impact, affected: &Affected, step: &Step) {
        let seed = self.seed;
        assert_eq!(
            (impact.gained > 0, impact.lost > 0),
            (!affected.gained.is_empty(), !affected.lost.is_empty()),
            "SEED={seed}: {:?}",
            step.command
        );

        let subjects = affected.gained.union(&affected.lost).count() as u64;
        assert_eq!(impact.stores + impact.tills, subjects, "SEED={seed}: {:?}", step.command);
    }
}

fn changes_catalogue(change: &Delta) -> bool {
    let object = change.after.as_ref().or(change.before.as_ref());
    matches!(object, Some(Object::Endpoint(_) | Object::Resource(_)))
}
