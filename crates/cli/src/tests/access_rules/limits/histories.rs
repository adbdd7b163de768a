//! Random histories of limits, amendments, schedules, requests, moves, undos and files. After each
//! step, these invariants hold:
//!
//! 1. Everything that decides agrees with the oracle.
//! 2. Derived rules have their general rule's other conditions, and never outlive it.
//! 3. A limit changes nothing outside its place and period.
//! 4. A deferred command equals the same command at that moment.
//! 5. Expanding again changes nothing, and conversion changes no store's amount.

use std::collections::{BTreeMap, VecDeque};

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::chain::{DAY_MS, RULE, acting, chain, copy, day, except, printed};
use super::oracle::{Ask, Asked, Day, Oracle};
use super::probes::{self, AMOUNTS, Checked, STORES, permitted_amount};
use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{Seen, file};

const AREAS: [&str; 5] =
    ["zone:north", "zone:dales", "zone:south", "concept:outlet", "concept:kiosk"];
/// The last day on which a limit of a history can start or end.
const LAST_DAY: Day = 8;

#[derive(Clone, Debug)]
enum Step {
    Ask(Ask),
    /// Schedules a command for some days later.
    Schedule(Ask, Day),
    /// An owner proposes a command, or an admin requests it.
    Propose(Ask, &'static str),
    /// Approves the oldest proposal.
    Approve,
    MoveToZone(&'static str, &'static str),
    MoveToConcept(&'static str, &'static str),
    /// Undoes the previous step, if that was a command, a move or a file.
    Undo,
    /// Applies the rule with another amount, from a file without limits.
    Deploy(u32),
    /// Applies a file with the limits of some places, and prunes the others or not.
    ListLimits(Vec<Asked>, bool),
    Wait(Day),
}

/// A cluster, with what its history has asked for.
struct History {
    fake: Option<Fake>,
    oracle: Oracle,
    today: Day,
    schedules: BTreeMap<u64, Ask>,
    proposals: VecDeque<(String, Ask)>,
    /// The revision of the previous step, and the oracle before it.
    undoable: Option<(u64, Oracle)>,
}

fn place() -> impl Strategy<Value = &'static str> {
    select([&STORES[..4], &AREAS].concat())
}

fn asked() -> impl Strategy<Value = Asked> {
    let period = (option::weighted(0.4, 0..LAST_DAY), option::weighted(0.5, 1..=LAST_DAY));
    (place(), select(&AMOUNTS), period).prop_map(|(place, amount, (from, until))| {
        let from = from.filter(|from| until.is_none_or(|until| *from < until));
        Asked { place, amount, from, until }
    })
}

fn ask() -> impl Strategy<Value = Ask> {
    prop_oneof![
        8 => asked().prop_map(Ask::Limit),
        2 => (place(), option::weighted(0.3, 1..=LAST_DAY)).prop_map(|(place, until)| Ask::Remove(place, until)),
        1 => select(&AMOUNTS).prop_map(Ask::UpTo),
        1 => any::<bool>().prop_map(Ask::RequireMfa),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    let stores = || select(&STORES);
    let listed = subsequence([&STORES[..4], &AREAS].concat(), 0..3).prop_flat_map(|places| {
        Vec::from_iter(
            places.into_iter().map(|place| asked().prop_map(move |it| Asked { place, ..it })),
        )
    });

    prop_oneof![
        8 => ask().prop_map(Step::Ask),
        3 => (ask(), 1..3_u64).prop_map(|(ask, days)| Step::Schedule(ask, days)),
        3 => (ask(), select(&["olga", "nora", "max"])).prop_map(|(ask, user)| Step::Propose(ask, user)),
        3 => Just(Step::Approve),
        1 => (stores(), select(&AREAS[..3])).prop_map(|(store, zone)| Step::MoveToZone(store, zone)),
        1 => select(&["zone:north", "zone:south"]).prop_map(|zone| Step::MoveToZone("zone:dales", zone)),
        1 => (stores(), select(&AREAS[3..])).prop_map(|(store, it)| Step::MoveToConcept(store, it)),
        2 => Just(Step::Undo),
        1 => select(&AMOUNTS).prop_map(Step::Deploy),
        1 => (listed, any::<bool>()).prop_map(|(limits, prunes)| Step::ListLimits(limits, prunes)),
        3 => (1..3_u64).prop_map(Step::Wait),
    ]
}

/// Lasting limits to store as unlinked copies: a zone's, and then those of different stores.
fn old_limits() -> impl Strategy<Value = Vec<Asked>> {
    let places = subsequence([&["zone:south"], &STORES[..4]].concat(), 0..4);
    (places, vec(select(&AMOUNTS), 4)).prop_map(|(places, amounts)| {
        let limits = places.into_iter().zip(amounts);
        limits.map(|(place, amount)| Asked { place, amount, from: None, until: None }).collect()
    })
}

proptest! {
    #[test]
    fn ac_30_every_history_decides_as_was_asked(old in old_limits(), steps in vec(step(), 10..30)) {
        let mut history = History::new();
        history.convert(&old)?;

        for step in steps {
            history.take(step)?;
            history.check()?;
        }
        probes::check_copies(history.fake(), &history.oracle, history.today)?;

        done(history.fake(), "rule remove till");
        prop_assert!(history.fake().org("acme").rules.is_empty());
    }
}

#[test]
fn the_oracle_finds_that_a_new_condition_misses_an_unlinked_copy() {
    let mut history = History::new();
    let limit = Asked { place: "store:york", amount: 20, from: None, until: None };
    history.add_copy(limit);
    probes::check_decisions(&history.state(), &history.oracle, 0).unwrap();

    let policy = "rules: {york-cashiers-refund: {}, till: {if: [resource.amount in 0..50, \
                  context.mfa = true]}}";
    let path = file(history.fake(), "mfa.yaml", policy);
    done(history.fake(), &format!("policy apply {path} --yes"));
    history.oracle.apply(Ask::RequireMfa(true), 0);

    let fault = probes::check_decisions(&history.state(), &history.oracle, 0).unwrap_err();
    assert!(fault.to_string().contains("0 at store:york on day 0, mfa false"), "{fault}");
}

impl History {
    fn new() -> Self {
        Self {
            fake: Some(chain()),
            oracle: Oracle::new(),
            today: 0,
            schedules: BTreeMap::new(),
            proposals: VecDeque::new(),
            undoable: None,
        }
    }

    fn fake(&self) -> &Fake {
        self.fake.as_ref().unwrap()
    }

    fn state(&self) -> bailiwick_policy::state::State {
        self.fake().state.borrow().clone()
    }

    fn replace_fake(&mut self, change: impl FnOnce(Fake) -> Fake) {
        self.fake = self.fake.take().map(change);
    }

    fn check(&self) -> Checked {
        probes::check_decisions(&self.state(), &self.oracle, self.today)?;
        probes::check_derived(&self.state())
    }

    /// Stores limits as unlinked copies, and converts them by repeating one.
    fn convert(&mut self, limits: &[Asked]) -> Checked {
        for limit in limits.iter().filter(|it| it.amount != Oracle::new().general) {
            // Version 4 made no copy with the amount that a store inherits.
            if !limit.place.starts_with("store:")
                || self.oracle.amount(limit.place, 0) != limit.amount
            {
                self.add_copy(*limit);
            }
        }
        probes::check_decisions(&self.state(), &self.oracle, 0)?;

        let ids =
            |fake: &Fake| Vec::from_iter(fake.org("acme").rules.iter().map(|it| it.id.clone()));
        let before = ids(self.fake());
        if let Some(limit) = self.oracle.limits.first() {
            done(self.fake(), &line(Ask::Limit(*limit)));
        }
        prop_assert_eq!(ids(self.fake()), before);
        self.check()
    }

    /// Stores a limit as a copy, and excepts its place from each rule that permits more there.
    fn add_copy(&mut self, limit: Asked) {
        let Asked { place, amount, .. } = limit;
        let south = self.oracle.limits.iter().find(|it| it.place == "zone:south");
        let south = south.filter(|_| place == "store:rye").map(|it| it.amount);
        let general = self.oracle.general;

        copy(self.fake(), place, amount, "");
        if amount < general && south.is_none_or(|south| general < south) {
            except(self.fake(), "till", place);
        }
        if south.is_some_and(|south| amount < south) {
            except(self.fake(), "south-cashiers-refund", place);
        }
        self.oracle.apply(Ask::Limit(limit), 0);
    }

    fn take(&mut self, step: Step) -> Checked {
        let undoable = self.undoable.take();
        match step {
            Step::Ask(ask) => self.ask(ask),
            Step::Schedule(ask, days) => self.schedule(ask, days),
            Step::Propose(ask, user) => self.propose(ask, user),
            Step::Approve => self.approve(),
            Step::MoveToZone(place, zone) => {
                let flag = if place.starts_with("zone:") { "--parent" } else { "--zone" };
                let command = format!("{} {flag} {}", place.replace(':', " edit "), code(zone));
                self.change(&command, |oracle| _ = oracle.zones.insert(place, zone))
            }
            Step::MoveToConcept(store, concept) => {
                let command = format!("store edit {} --concept {}", code(store), code(concept));
                self.change(&command, |oracle| _ = oracle.concepts.insert(store, concept))
            }
            Step::Undo => {
                if let Some((revision, earlier)) = undoable {
                    done(self.fake(), &format!("undo {revision}"));
                    self.oracle = earlier;
                }
                Ok(())
            }
            Step::Deploy(amount) => self.deploy(amount),
            Step::ListLimits(limits, prunes) => self.list_limits(&limits, prunes),
            Step::Wait(days) => (0..days).try_for_each(|_| self.next_day()),
        }
    }

    fn ask(&mut self, ask: Ask) -> Checked {
        let before = self.state();
        let revision = self.fake().revision();
        let earlier = self.oracle.clone();

        let seen = run(self.fake(), &line(ask));
        self.judge(ask, refusal(&seen), false)?;
        if self.fake().revision() != revision {
            self.undoable = Some((self.fake().revision().0, earlier));
        }

        let Ask::Limit(limit) = ask else { return Ok(()) };
        let after = self.state();
        for (store, day) in
            STORES.into_iter().flat_map(|it| (self.today..=LAST_DAY).map(move |day| (it, day)))
        {
            if !limit.holds(day) || !self.oracle.is_within(store, limit.place) {
                let [before, after] = [&before, &after].map(|it| permitted_amount(it, store, day));
                prop_assert_eq!(before, after, "{} on day {}", store, day);
            }
        }
        Ok(())
    }

    fn schedule(&mut self, ask: Ask, days: Day) -> Checked {
        let due = self.today + days;
        let seen = run(self.fake(), &format!("{} --when {}", line(ask), day(due)));
        match refusal(&seen) {
            // It is planned for its day, but with the limits that there are now.
            Some(text) => prop_assert!(
                self.is_refused(ask, due, true) || self.is_refused(ask, self.today, true),
                "{:?}: {}",
                ask,
                text
            ),
            None => _ = self.schedules.insert(self.fake().revision().0, ask),
        }
        Ok(())
    }

    fn propose(&mut self, ask: Ask, user: &'static str) -> Checked {
        self.replace_fake(|fake| acting(fake, user));
        let seen = run(self.fake(), &format!("--json {} --propose-for 30d", line(ask)));
        self.replace_fake(|fake| acting(fake, "ada"));

        let is_own = |place| match user {
            "nora" => self.oracle.is_within(place, "zone:north"),
            "max" => place == "store:hawes",
            _owner => true,
        };
        match (refusal(&seen), ask) {
            (None, _) if seen.json()["changed"] == true => {
                self.proposals.push_back((seen.field("request_id"), ask));
            }
            (None, _) => {}
            (Some(_), Ask::Limit(Asked { place, .. }) | Ask::Remove(place, _))
                if !is_own(place) => {}
            (Some(text), _) => {
                prop_assert!(self.is_refused(ask, self.today, false), "{:?}: {}", ask, text)
            }
        }
        Ok(())
    }

    fn approve(&mut self) -> Checked {
        let Some((id, ask)) = self.proposals.pop_front() else { return Ok(()) };
        let seen = run(self.fake(), &format!("proposal approve {id} --yes"));
        if seen.exit != Exit::Done {
            done(self.fake(), &format!("proposal decline {id} --reason refused"));
        }
        self.judge(ask, refusal(&seen), true)
    }

    fn next_day(&mut self) -> Checked {
        self.today += 1;
        self.replace_fake(|fake| fake.later(DAY_MS));
        self.fake().apply_time_limits();
        self.oracle.forget_past(self.today);

        while let Some((id, rejection)) = self.fake().run_due_schedule() {
            let ask = self.schedules[&id.0];
            self.judge(ask, rejection.map(|it| it.message.to_string()), true)?;
        }
        Ok(())
    }

    fn deploy(&mut self, amount: u32) -> Checked {
        let path = file(self.fake(), "rules.yaml", &RULE.replace("50", &amount.to_string()));
        self.change(&format!("policy apply {path} --prune --yes"), |oracle| {
            (oracle.general, oracle.requires_mfa) = (amount, false);
        })
    }

    fn list_limits(&mut self, limits: &[Asked], prunes: bool) -> Checked {
        let mut text = "limits:\n  till: {\n".to_owned();
        for Asked { place, amount, from, until } in limits {
            let from = from.map(|it| format!(", from: '{}'", day(it))).unwrap_or_default();
            let until = until.map(|it| format!(", until: '{}'", day(it))).unwrap_or_default();
            text += &format!("    '{place}': [{{ up-to: {amount}{from}{until} }}],\n");
        }
        let path = file(self.fake(), "limits.yaml", &(text + "    }\n"));

        let today = self.today;
        let flags = if prunes { "--prune --yes" } else { "" };
        self.change(&format!("policy apply {path} {flags}"), |oracle| {
            oracle.limits.retain(|old| !prunes && limits.iter().all(|new| new.place != old.place));
            oracle.limits.extend(limits);
            oracle.forget_past(today);
        })?;

        // A leader's next tick starts the limits that the file dates back.
        self.fake().apply_time_limits();
        self.undoable =
            self.undoable.take().filter(|(revision, _)| *revision == self.fake().revision().0);
        Ok(())
    }

    /// Runs a command that only an inexpressible result can make fail.
    fn change(&mut self, command: &str, expect: impl FnOnce(&mut Oracle)) -> Checked {
        let mut expected = self.oracle.clone();
        expect(&mut expected);

        let revision = self.fake().revision();
        let refusal = refusal(&run(self.fake(), command));
        prop_assert_eq!(
            refusal.is_some(),
            expected.is_inexpressible(self.today),
            "{}: {:?}",
            command,
            refusal
        );

        if refusal.is_none() {
            let earlier = std::mem::replace(&mut self.oracle, expected);
            let now = self.fake().revision();
            self.undoable = (now != revision).then_some((now.0, earlier));
        }
        Ok(())
    }

    /// Checks that a command is refused exactly if the oracle refuses it, and otherwise records it.
    fn judge(&mut self, ask: Ask, refusal: Option<String>, is_deferred: bool) -> Checked {
        let is_refused = self.is_refused(ask, self.today, is_deferred);
        prop_assert_eq!(refusal.is_some(), is_refused, "{:?}: {:?}", ask, refusal);

        if !is_refused {
            self.oracle.apply(ask, self.today);
        }
        Ok(())
    }

    /// A deferred command that changes nothing is not refused.
    fn is_refused(&self, ask: Ask, today: Day, is_deferred: bool) -> bool {
        let mut after = self.oracle.clone();
        after.apply(ask, today);
        let is_unchanged = after.limits.len() == self.oracle.limits.len()
            && after.limits.iter().all(|it| self.oracle.limits.contains(it));

        match ask {
            Ask::Limit(Asked { until: Some(until), .. }) if until <= today => true,
            Ask::Limit(_) | Ask::Remove(..) => {
                (is_unchanged && !is_deferred) || after.is_inexpressible(self.today)
            }
            Ask::RequireMfa(false) => !self.oracle.requires_mfa,
            Ask::RequireMfa(true) | Ask::UpTo(_) => false,
        }
    }
}

fn line(ask: Ask) -> String {
    let flag = |name: &str, time: Option<Day>| {
        time.map(|it| format!(" --{name} {}", day(it))).unwrap_or_default()
    };

    match ask {
        Ask::Limit(Asked { place, amount, from, until }) => {
            format!(
                "rule limit till --place {place} --up-to {amount}{}{}",
                flag("from", from),
                flag("until", until)
            )
        }
        Ask::Remove(place, until) => {
            format!("rule limit till --place {place} --remove{}", flag("until", until))
        }
        Ask::UpTo(amount) => format!("rule edit till --up-to {amount}"),
        Ask::RequireMfa(true) => "rule edit till --add-if 'context.mfa = true'".to_owned(),
        Ask::RequireMfa(false) => "rule edit till --remove-if 'context.mfa = true'".to_owned(),
    }
}

fn refusal(seen: &Seen) -> Option<String> {
    (seen.exit != Exit::Done).then(|| printed(seen))
}

fn code(place: &str) -> &str {
    place.split_once(':').unwrap().1
}
