//! A check, which reads the rules and their facts from the index, gives the answers of the reference
//! evaluator. Neither overlooks a rule of another place.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::{places, put_users};
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::command::{Actor, Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::decide::index::Index;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_policy::decide::selection::{Asked, Selected};
use bailiwick_policy::decide::{decide, evaluate};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::{RuleCommand, RuleTerms};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::state::State;
use itertools::iproduct;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

const GROUPS: &[&str] = &["cashiers", "managers"];
const PLACES: &[&str] = &[
    "zone:north",
    "zone:south",
    "zone:kent",
    "concept:airport",
    "store:deal",
    "store:york",
    "store:nice",
];
const OTHER_PLACES: [&str; 5] = ["org", " Store:york", "till:york/t1", "store:gone", "nonsense"];
const USERS: [&str; 6] = ["kim", "lee", "joe", "nor", "bob", "gone"];
const ACTIONS: [&str; 2] = ["refund/issue", "refund/read"];
const TESTS: &[&str] = &[
    "creator != subject",
    "resource.approver = subject",
    "store is open",
    "time in Sun 01:00-03:00",
    "resource.currency = GBP",
];
const WINDOWS: &[&str] = &["Sun 00:00-02:00", "Sun 02:00-09:00", "Sat 22:00-01:30"];
const DATES: &[&str] = &["2026-03-28", "2026-03-29", "2026-10-25"];
/// Both sides of the changes to and from summer time in Europe.
const TIMES: &[&str] = &[
    "2026-03-29T00:30:00Z",
    "2026-03-29T01:30:00Z",
    "2026-10-25T00:30:00Z",
    "2026-10-25T01:30:00Z",
];
/// The names that users can have, and other spellings of them.
const NAMES: &[&str] = &["E1042", "0042", "kim@acme.example"];
const GIVEN_NAMES: &[&str] = &[
    "kim",
    "KIM",
    "user:lee",
    "bob",
    "e1042",
    "E1042",
    "42",
    "Kim@acme.example",
    "k%D1%96m",
    "gone",
];

/// The chain, in which `deal` lies in a zone within `north`, and in a concept.
fn nested_chain() -> World {
    let mut world = chain();
    world.ok(zones(&[("kent", "north")]));
    world.ok(concepts(&[("airport", "")]));
    world.ok(move_store("deal", "kent"));

    let deal = StoreRow { concept: Field::To(id("airport")), ..StoreRow::new(id("deal")) };
    world.ok(put_stores(PutMode::Edit, vec![deal]));
    world
}

fn rule() -> impl Strategy<Value = Command> {
    let names = (0..12, select(GROUPS), select(&ACTIONS[..]));
    let extent = (subsequence(PLACES, 0..3), subsequence(PLACES, 0..2), 0..4_u64);

    (names, extent, 0..100, subsequence(TESTS, 0..3)).prop_map(
        |((number, group, action), (at, except, start), most, tests)| {
            let amount = format!("resource.amount in 0..{most}");
            let plain = terms(group, action, &[&[amount.as_str()], tests.as_slice()].concat());
            let bounds = if start == 3 { days(start, 9) } else { plain.bounds };

            let terms = RuleTerms { at: places(&at), except: places(&except), bounds, ..plain };
            set_rule(&format!("r{number}"), terms)
        },
    )
}

fn limit() -> impl Strategy<Value = Command> {
    (0..12, select(PLACES), 0..100, any::<bool>()).prop_map(
        |(number, place, most, is_temporary)| {
            let bounds = if is_temporary { days(2, 5) } else { Bounds::ALWAYS };
            let limit = LocalLimit { place: id(place), bounds, amount: id(&format!("{most}")) };
            rule_command(&format!("r{number}"), RuleCommand::Limit(LimitCommand::Set(limit)))
        },
    )
}

fn hours() -> impl Strategy<Value = Command> {
    let place = || prop_oneof![1 => Just("org"), 3 => select(PLACES)];
    let dated = (place(), select(DATES), subsequence(&["00:00-02:00", "22:00-01:00"][..], 0..2));

    prop_oneof![
        3 => (place(), subsequence(WINDOWS, 0..3)).prop_map(|(place, all)| weekly_hours(place, &all)),
        2 => dated.prop_map(|(place, date, all)| dated_hours(place, date, &all)),
        2 => (place(), option::of(select(DATES))).prop_map(|(place, date)| remove_hours(place, date)),
    ]
}

fn store_change() -> impl Strategy<Value = Command> {
    let store = || select(&["deal", "york"][..]);
    let locale = select(&[("Europe/Paris", "EUR"), ("Europe/London", "GBP"), ("UTC", "GBP")][..]);

    prop_oneof![
        2 => (store(), select(&["south", "kent"][..])).prop_map(|(store, zone)| move_store(store, zone)),
        1 => store().prop_map(|store| suspend(store_id(store))),
        1 => store().prop_map(|store| Command::Remove { target: store_id(store), force: true }),
        1 => select(&["north", "south"][..]).prop_map(|parent| zones(&[("kent", parent)])),
        1 => store().prop_map(|store| {
            let row = StoreRow { time_zone: Field::Clear, ..StoreRow::new(id(store)) };
            put_stores(PutMode::Edit, vec![row])
        }),
        2 => (store(), locale).prop_map(|(store, (time_zone, currency))| {
            let row = StoreRow {
                time_zone: Field::To(time_zone.into()),
                currency: Field::To(currency.into()),
                ..StoreRow::new(id(store))
            };
            put_stores(PutMode::Edit, vec![row])
        }),
    ]
}

fn new_name() -> impl Strategy<Value = Command> {
    (select(&USERS[..2]), select(NAMES)).prop_map(|(user, name)| {
        if !name.contains('@') {
            return compound(Vec::new(), vec![external(user_id(user), name)]);
        }
        put_users(
            PutMode::Edit,
            vec![UserRow { email: Field::To(name.into()), ..UserRow::new(id(user)) }],
        )
    })
}

fn change() -> impl Strategy<Value = Command> {
    let member = (select(&USERS[..3]), select(GROUPS), select(PLACES));

    prop_oneof![
        12 => rule(),
        4 => limit(),
        6 => hours(),
        4 => store_change(),
        3 => new_name(),
        1 => select(&USERS[..2]).prop_map(|user| {
            put_users(PutMode::Edit, vec![UserRow { email: Field::Clear, ..UserRow::new(id(user)) }])
        }),
        1 => Just(remove(user_id("joe"))),
        2 => (0..12).prop_map(|number| remove_rule(&format!("r{number}"))),
        1 => member.prop_map(|(user, group, place)| loan(user, group, place, days(0, 9))),
        1 => Just(staff("cashiers", Verb::Remove, &["kim"])),
    ]
}

/// The properties and the time of a request.
fn query() -> impl Strategy<Value = (String, &'static str)> {
    let currency = select(&["", "&resource.currency=GBP", "&resource.currency=EUR"][..]);
    let values = (0..110, select(GIVEN_NAMES), select(GIVEN_NAMES), currency);

    let text = values.prop_map(|(amount, creator, approver, currency)| {
        format!(
            "resource.amount={amount}&resource.created_by={creator}\
             &resource.approver={approver}{currency}"
        )
    });
    (text, select(TIMES))
}

/// A decision with its reason, detail and label.
type Answer = (Decision, DecisionReason, Option<String>, Option<String>);

fn answer(selected: &Selected<'_>, decision: Decision) -> Answer {
    (decision, selected.reason(decision), selected.detail(decision), selected.label(decision))
}

/// Compares a selection with the alternatives of every place whose tests hold.
fn assert_overlooks_nothing(state: &State, selected: &Selected<'_>, decision: Decision) {
    let is_permitted = |it: &Request<'_>| evaluate::decide(state, it).verdict() == Verdict::Permit;
    assert_eq!(
        decision.verdict() == Verdict::Permit,
        selected.sufficient().iter().any(is_permitted)
    );

    if selected.reason(decision) != DecisionReason::ConditionFailed
        && let Some(nearest) = selected.lacking(state)
    {
        // A right that the subject holds elsewhere gives the reason, even if its tests fail.
        let lacking = evaluate::decide(state, &nearest);
        assert!(decision == lacking || lacking.reason == Reason::ScopeMissing, "{decision:?}");
    }
}

/// Retained views and the write quota are limited by what the index says it has written.
#[test]
fn a_rule_change_is_charged_for_the_whole_table_of_its_action() {
    let mut world = chain();
    let codes: Vec<String> = (0..200).map(|number| format!("s{number}")).collect();
    let rows = codes.iter().map(|code| shop(code, "north", "Europe/London")).collect();
    world.ok(put_stores(PutMode::Import, rows));

    let at = codes.iter().map(|code| id(&format!("store:{code}"))).collect();
    world.ok(set_rule("wide", RuleTerms { at, ..terms("cashiers", "gift/wrap", &[]) }));
    let mut index = Index::build(&world.state);
    let before = index.written();

    let small = set_rule("small", terms("managers", "gift/wrap", &[]));
    let executed = world.try_as(operator(), small);
    index.apply(&world.state, &executed.changes);
    assert!(index.written() - before > 20, "{}", index.written() - before);
}

proptest! {
    #[test]
    fn a_check_equals_the_reference(
        changes in vec((change(), prop::bool::weighted(0.1)), 0..60),
        days_later in 1..7_u64,
        queries in vec(query(), 4),
    ) {
        let mut world = nested_chain();
        let mut advanced = Index::build(&world.state);
        for (number, (change, is_undone)) in changes.into_iter().enumerate() {
            if number == 30 {
                world.now = day(days_later).0;
                let tick = world.try_as(Actor::System, Command::Tick { to: Tick(world.now) });
                advanced.apply(&world.state, &tick.changes);
            }

            let executed = world.try_as(operator(), change);
            advanced.apply(&world.state, &executed.changes);

            if let Some(row) = executed.row.filter(|_| is_undone) {
                let undone = world.try_as(operator(), undo(&row));
                advanced.apply(&world.state, &undone.changes);
            }
        }
        let state = &world.state;
        let built = Index::build(state);

        let places = PLACES.iter().copied().chain(OTHER_PLACES).map(Some).chain([None]);
        for (action, place, (query, time)) in iproduct!(ACTIONS, places, &queries) {
            let resource = format!("action:{action}?{query}");
            let asked = Asked::parse("", &resource).unwrap();
            let context = Context { place, ..Context::default() };
            let target = asked.target(state, "acme", context, || parse_time(time).ok());

            for user in USERS.map(Subject::User) {
                let reference = target.select("acme", user, |it| evaluate::decide(state, it));
                let expected = evaluate::decide(state, &reference.request);
                if target.has_rules() {
                    assert_overlooks_nothing(state, &reference, expected);
                }

                for index in [&advanced, &built] {
                    let checked = target.check(index, "acme", user);
                    prop_assert_eq!(checked.decide(index), decide(index, &checked.request));
                    prop_assert_eq!(
                        answer(&checked, checked.decide(index)),
                        answer(&reference, expected),
                        "{} {} at {:?} at {}", user, resource, place, time
                    );
                }
            }
        }
    }
}
