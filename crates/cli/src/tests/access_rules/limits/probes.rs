//! Compares everything that decides or reports an amount with the oracle.

use std::collections::BTreeSet;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::request::{Context, Request, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide, evaluate};
use bailiwick_policy::follower::Follower;
use bailiwick_policy::model::ceiling::Ceiling;
use bailiwick_policy::model::local_limits::expand;
use bailiwick_policy::object::Meta;
use bailiwick_policy::report::holders::filter;
use bailiwick_policy::report::projection::{Projector, assemble};
use bailiwick_policy::state::State;
use proptest::prelude::*;

use super::chain::tick;
use super::oracle::{Day, Oracle};
use crate::testing::Fake;
use crate::tests::in_acme::done;

pub const STORES: [&str; 5] =
    ["store:york", "store:hawes", "store:reeth", "store:rye", "store:web"];

/// The amounts that histories ask for.
pub const AMOUNTS: [u32; 6] = [10, 20, 30, 50, 80, 100];

pub type Checked = Result<(), TestCaseError>;

/// Invariant 1, for the index, the reference evaluator and filters, on each boundary and its eve.
pub fn check_decisions(state: &State, oracle: &Oracle, today: Day) -> Checked {
    for day in with_eves(oracle, today) {
        let view = PolicyView::new(on_day(state, day));
        for store in STORES {
            let most = oracle.amount(store, day);
            check_store(&view, oracle, store, day)?;
            prop_assert_eq!(
                filtered_amount(&view, store, day),
                Some(most),
                "filter: {} on day {}",
                store,
                day
            );
        }
    }
    Ok(())
}

/// Invariant 1, for followers, reapplied exports and `who-can`, which are slower to ask.
pub fn check_copies(fake: &Fake, oracle: &Oracle, today: Day) -> Checked {
    let state = fake.state.borrow().clone();
    let export = done(fake, "export org").stdout;
    let reapplied = Standalone::new(export.as_bytes(), None, tick(today)).unwrap().state;
    check_decisions(&reapplied, oracle, today)?;

    let projector = Projector::new(&state, &state.orgs["acme"]);
    for store in STORES {
        let mut follower = Follower::new(store.parse().unwrap());
        follower.org_wide_users = true;
        let parts = [projector.common(|_, _| Vec::new()), projector.local(&follower)];
        let parts = parts.map(|selection| selection.redact());
        let copy = assemble(parts.each_ref(), state.revision, state.clock);
        prop_assert_eq!(copy.orgs["acme"].all_local_limits().count(), 0);
        for day in with_eves(oracle, today) {
            check_store(&PolicyView::new(on_day(&copy, day)), oracle, store, day)?;
        }

        let most = oracle.amount(store, today);
        for amount in [most, most + 1] {
            let question = format!("who-can refund/issue amount={amount} --place {store}");
            let holders = done(fake, &question).stdout;
            prop_assert_eq!(holders.contains("kim"), amount == most, "{}: {}", question, holders);
        }
    }
    Ok(())
}

/// Invariants 2 and 5: every rule is the general one or has its other conditions and its period,
/// and expanding again changes nothing.
pub fn check_derived(state: &State) -> Checked {
    let org = &state.orgs["acme"];
    let general = org.rules.get("till").unwrap();
    let limits = org.local_limits(&general.id).cloned().unwrap_or_default();

    let ceiling = Ceiling::of(&general.terms.tests).unwrap();
    for rule in org.rules.iter().filter(|rule| rule.id != general.id) {
        prop_assert!(limits.derived.contains(&rule.id), "{:?}", rule);
        prop_assert!(Ceiling::of(&rule.terms.tests).unwrap().is_variant_of(&ceiling), "{:?}", rule);
    }

    let again = expand(org, &general.id, limits, state.clock, &Meta::default());
    prop_assert_eq!(again, Ok(Default::default()));
    Ok(())
}

/// The highest of the amounts that Kim may refund at a store.
pub fn permitted_amount(state: &State, store: &str, day: Day) -> Option<u32> {
    let view = PolicyView::new(on_day(state, day));
    AMOUNTS.into_iter().rfind(|amount| decisions(&view, store, *amount, true) == [true; 2])
}

fn check_store(view: &PolicyView, oracle: &Oracle, store: &'static str, day: Day) -> Checked {
    let most = oracle.amount(store, day);
    let probes = [(0, true, true), (most, true, true), (most + 1, true, false)];
    for (amount, has_mfa, is_permitted) in
        probes.into_iter().chain([(0, false, !oracle.requires_mfa)])
    {
        let decisions = decisions(view, store, amount, has_mfa);
        prop_assert_eq!(
            decisions,
            [is_permitted; 2],
            "{} at {} on day {}, mfa {}",
            amount,
            store,
            day,
            has_mfa
        );
    }
    Ok(())
}

/// Whether the index and the reference evaluator permit a refund.
fn decisions(view: &PolicyView, store: &str, amount: u32, has_mfa: bool) -> [bool; 2] {
    let asked =
        refund(&[("resource.amount", &amount.to_string()), ("context.mfa", &has_mfa.to_string())]);
    let context = Context { place: Some(store), ..Context::default() };
    let target = asked.target(&view.state, "acme", context, || None);

    let by_index = |request: &Request<'_>| decide(&view.index, request);
    let by_reference = |request: &Request<'_>| evaluate::decide(&view.state, request);
    [&by_index as &dyn Fn(&Request<'_>) -> _, &by_reference].map(|decide| {
        let selected = target.select("acme", Subject::User("kim"), decide);
        decide(&selected.request).verdict() == Verdict::Permit
    })
}

/// The highest upper bound in the clauses of Kim's list filter that have a store.
fn filtered_amount(view: &PolicyView, store: &str, day: Day) -> Option<u32> {
    let asked = refund(&[("context.mfa", "true")]);
    let target = asked.target(&view.state, "acme", Context::default(), || None);
    let mut clauses = filter::clauses(view, "acme", Subject::User("kim"), &target, tick(day));
    filter::expand(&view.state.orgs["acme"], &mut clauses, "", STORES.len());

    clauses.retain(|it| it.stores.iter().flatten().any(|code| format!("store:{code}") == store));
    let bounds = clauses.iter().flat_map(|it| &it.tests).filter(|test| test.operator == "<=");
    bounds.map(|test| test.values[0].parse().unwrap()).max()
}

fn refund(properties: &[(&str, &str)]) -> Asked<'static> {
    let mut resource = ActionResource::new("refund", "issue");
    for (name, value) in properties {
        resource.insert(name, Value::parse(value)).unwrap();
    }
    Asked::Action(Box::new(resource))
}

/// The state if only time passed, as it does for a follower that is offline.
fn on_day(state: &State, day: Day) -> State {
    let mut state = state.clone();
    state.clock = state.clock.max(tick(day));
    state
}

fn with_eves(oracle: &Oracle, today: Day) -> BTreeSet<Day> {
    let boundaries = oracle.boundaries(today).into_iter();
    boundaries.flat_map(|day| [day, day.saturating_sub(1).max(today)]).collect()
}
