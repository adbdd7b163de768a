//! Reading only the rules of a request's place gives the answers of reading all rules.

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::places;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, Verb};
use bailiwick_policy::decide::request::{Context, Decision, Request, Subject};
use bailiwick_policy::decide::selection::{Asked, Target};
use bailiwick_policy::decide::{PolicyView, decide, evaluate};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::RuleTerms;
use itertools::iproduct;
use proptest::collection::vec;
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
    let names = (0..30, select(GROUPS), select(&ACTIONS[..]));
    let extent = (subsequence(PLACES, 0..3), subsequence(PLACES, 0..2), 0..4_u64);

    (names, extent, 0..100).prop_map(|((number, group, action), (at, except, start), most)| {
        let plain = terms(group, action, &[&format!("resource.amount in 0..{most}")]);
        let bounds = if start == 3 { days(start, 9) } else { plain.bounds };

        let terms = RuleTerms { at: places(&at), except: places(&except), bounds, ..plain };
        set_rule(&format!("r{number}"), terms)
    })
}

fn change() -> impl Strategy<Value = Command> {
    let member = (select(&USERS[..3]), select(GROUPS), select(PLACES));

    prop_oneof![
        12 => rule(),
        2 => (0..30).prop_map(|number| remove_rule(&format!("r{number}"))),
        1 => member.prop_map(|(user, group, place)| loan(user, group, place, days(0, 9))),
        1 => Just(staff("cashiers", Verb::Remove, &["kim"])),
        1 => select(&["south", "kent"][..]).prop_map(|zone| move_store("york", zone)),
        1 => select(&["deal", "york"][..]).prop_map(|store| suspend(store_id(store))),
    ]
}

/// The reason, the detail and the label of a decision.
fn answer(
    target: &Target<'_>,
    user: &str,
    decide: impl Fn(&Request<'_>) -> Decision,
) -> (&'static str, Option<String>, Option<String>) {
    let selected = target.select("acme", Subject::User(user), &decide);
    let decision = decide(&selected.request);

    (selected.reason(decision).as_str(), selected.detail(decision), selected.label(decision))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn the_rules_of_other_places_change_no_answer(changes in vec(change(), 0..40), amount in 0..110) {
        let mut world = nested_chain();
        for change in changes {
            world.try_as(operator(), change);
        }
        let PolicyView { state, index, .. } = &PolicyView::new(world.state);

        let places = PLACES.iter().copied().chain(OTHER_PLACES).map(Some).chain([None]);
        for (action, place) in iproduct!(ACTIONS, places) {
            let resource = format!("action:{action}?resource.amount={amount}");
            let asked = Asked::parse("", &resource).unwrap();
            let context = Context { place, ..Context::default() };
            let target = || asked.target(state, "acme", context, || Some(Tick(START)));

            for user in USERS {
                let local = answer(&target(), user, |it| decide(index, it));
                let all = answer(&target().with_all_rules(), user, |it| evaluate::decide(state, it));
                prop_assert_eq!(local, all, "{} {} at {:?}", user, resource, place);
            }
        }
    }
}
