//! List filters equal single checks, with rules beside rows and standard actions, opening hours and
//! placed memberships.

use std::collections::BTreeMap;

use bailiwick_fixtures::chain::{
    dated_hours, days, loan, set_rule, staff_group, terms, weekly_hours,
};
use bailiwick_fixtures::people::places;
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::place::Bounds;
use itertools::iproduct;

use super::*;

const GROUPS: [&str; 2] = ["staff", "guests"];
/// The first has rows, the second is a standard action, and the third has only rules.
const ACTIONS: [&str; 3] = ["pay/issue", "refund/read", "refund/issue"];

/// The properties of a request or of an instance.
type Values = BTreeMap<&'static str, &'static str>;

fn period() -> impl Strategy<Value = Bounds> {
    select(vec![Bounds::ALWAYS, Bounds::ALWAYS, days(0, 7), days(1, 7)])
}

fn any_rule(action: &'static str) -> impl Strategy<Value = Command> {
    let tests = vec![
        "resource.amount in 0..50",
        "resource.amount <= resource.paid",
        "resource.amount < context.float",
        "resource.seller = subject",
        "resource.seller != subject",
        "context.cashier != subject",
        "creator != subject",
        "store is open",
        "store is open",
        "time in Mon 08:00-20:00",
    ];
    let somewhere = || prop_oneof![Just(Vec::new()), subsequence(&PLACES[1..], 1..=2)];
    let parts =
        (0..9, select(&GROUPS), subsequence(tests, 0..=3), somewhere(), somewhere(), period());

    parts.prop_map(move |(number, group, tests, at, except, bounds)| {
        let is_limited = tests.iter().any(|test| test.contains('<'));
        let lower = is_limited.then_some("resource.amount >= -1");
        let terms = terms(group, action, &[&tests[..], lower.as_slice()].concat());
        let terms = RuleTerms { at: places(&at), except: places(&except), bounds, ..terms };
        set_rule(&format!("r{number}"), terms)
    })
}

fn any_change(action: &'static str) -> impl Strategy<Value = Command> {
    let place = || select(&["org", "zone:east", "store:s0"]);
    let weekly = (place(), subsequence(&["Mon-Sat 08:00-15:00", "Sun 22:00-07:00"], 1..=2));
    let dated =
        (place(), select(&["2027-03-21", "2027-03-22"]), subsequence(&["14:30-10:00"], 0..=1));
    let loans = (select(&USERS[1..]), select(&GROUPS), select(&PLACES[1..]), period());

    prop_oneof![
        4 => any_rule(action),
        2 => weekly.prop_map(|(place, windows)| weekly_hours(place, &windows)),
        1 => dated.prop_map(|(place, date, windows)| dated_hours(place, date, &windows)),
        3 => loans.prop_map(|(user, group, place, bounds)| loan(user, group, place, bounds)),
    ]
}

/// The properties that a request for a filter already has.
fn given() -> impl Strategy<Value = Values> {
    let of_resource = &[
        ("resource.amount", "50"),
        ("resource.paid", "50"),
        ("resource.paid", "all"),
        ("resource.seller", "u1"),
        ("resource.seller", "U1"),
    ];
    let of_context = &[("context.float", "51"), ("context.cashier", "u0")];
    (subsequence(of_resource, 0..=1), subsequence(of_context, 1..=2))
        .prop_map(|(resource, context)| resource.into_iter().chain(context).collect())
}

fn instances(user: &'static str, given: &Values) -> BTreeSet<Values> {
    let amounts = [("", "50"), ("-1", ""), ("50", "49"), ("50", "50"), ("51", "52")];
    let all = iproduct!(amounts, ["", user, "leaver"], [user, "leaver"]);

    all.map(|((amount, paid), seller, creator)| {
        let mut values = Values::from([
            ("resource.amount", amount),
            ("resource.paid", paid),
            ("resource.seller", seller),
            ("resource.created_by", creator),
        ]);
        values.retain(|_, value| !value.is_empty());
        values.extend(given);
        values
    })
    .collect()
}

fn asked(action: &str, values: &Values) -> Asked<'static> {
    let (entity, action) = action.split_once('/').expect("an action");
    let mut resource = ActionResource::new(entity, action);
    for (name, value) in values {
        resource.insert(name, Value::parse(value)).expect("a property");
    }
    Asked::Action(Box::new(resource))
}

/// Applies a test as an application's query would. `None` if the instance lacks a property.
fn apply_test(test: &FilterTest, instance: &Values, user: &str) -> Option<bool> {
    let name = format!("resource.{}", test.property.as_deref().unwrap_or("created_by"));
    let left = *instance.get(name.as_str())?;
    let number = |text: &str| text.parse::<i64>().expect("a number");

    let order = match (&test.property, test.operand.as_deref()) {
        (None, _) | (_, Some("subject")) => left.cmp(user),
        (_, Some(other)) => number(left).cmp(&number(instance.get(other)?)),
        (_, None) => number(left).cmp(&number(&test.values[0])),
    };
    Some(match test.operator.as_str() {
        "<" => order.is_lt(),
        "<=" => order.is_le(),
        ">" => order.is_gt(),
        ">=" => order.is_ge(),
        "!=" => order.is_ne(),
        _in => order.is_eq(),
    })
}

fn lists(clause: &FilterClause, store: &str, instance: &Values, user: &str) -> bool {
    let holds = |test| apply_test(test, instance, user) == Some(true);
    clause.stores.iter().flatten().any(|listed| listed.as_str() == store)
        && (!clause.own_only || instance["resource.created_by"] == user)
        && clause.tests.iter().all(|test| holds(test) != test.is_negated)
}

proptest! {
    #[test]
    fn the_filter_of_rules_equals_the_single_checks(
        file in shop(),
        (action, changes) in select(&ACTIONS).prop_flat_map(|it| (Just(it), vec(any_change(it), 6..14))),
        given in given(),
        user in select(&USERS),
        time in select(&TIMES),
    ) {
        let (mut world, _) = build(file);
        world.ok(staff_group("Guests"));
        for change in changes {
            // Some rules contradict themselves, and are rejected.
            world.try_as(operator(), change);
        }
        prop_assume!(!world.acme_state().rules.is_empty());

        let view = PolicyView::new(world.state);
        let now = parse_time(time).unwrap();
        let list = asked(action, &given);
        let list = list.target(&view.state, "acme", Context::default(), || Some(now));

        let mut clauses = filter::clauses(&view, "acme", Subject::User(user), &list, now);
        filter::expand(&view.state.orgs["acme"], &mut clauses, "", STORES.len());

        for (instance, store) in iproduct!(&instances(user, &given), STORES) {
            let place = format!("store:{store}");
            let context = Context { place: Some(&place), ..Context::default() };
            let single = asked(action, instance);
            let target = single.target(&view.state, "acme", context, || Some(now));
            let selected = target.check(&view.index, "acme", Subject::User(user));

            let is_permitted = decide(&view.index, &selected.request).verdict() == Verdict::Permit;
            let is_listed = clauses.iter().any(|clause| lists(clause, store, instance, user));
            prop_assert_eq!(is_listed, is_permitted, "{} {} {:?} {:?}", user, store, instance, clauses);
        }
    }
}
