//! List filters, `who-can` and previews equal single checks at every boundary value.

mod denials;
mod local_rules;
mod opening_hours;
mod previews;
mod properties;
mod rule_decisions;
mod rule_filters;
mod rule_grammar;

use std::collections::BTreeSet;

use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::{ActionResource, parse_time};
use bailiwick_policy::command::Command;
use bailiwick_policy::condition::{Value, parse_all};
use bailiwick_policy::decide::request::{Context, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::document::Document;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::holders::filter::{FilterClause, FilterTest};
use bailiwick_policy::report::holders::{RequestedAccess, filter};
use bailiwick_policy::report::who_can::{PageOf, SubjectKind};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::{Value as Json, json};

use crate::followers::copy_of;

const USERS: [&str; 3] = ["ann", "u0", "u1"];
/// Each place has a store that lies in no other. `s3` is suspended.
const STORES: [&str; 7] = ["s0", "s1", "s2", "s3", "s4", "s5", "s6"];
const PLACES: [&str; 6] =
    ["org", "zone:east", "zone:west", "concept:outlet", "store:s0", "store:s3"];
const SCOPES: [&str; 4] = ["pay.small", "pay.large", "pay.pay_manageOwn", "pay.pay_manage"];
/// In each store's time zone, one lies in each window alone, one in both, and one in neither.
const TIMES: [&str; 4] = [
    "2027-03-22T06:00:00Z",
    "2027-03-22T09:00:00Z",
    "2027-03-22T14:00:00Z",
    "2027-03-22T20:00:00Z",
];

/// The command that applies a policy file to `acme`.
pub fn apply(world: &World, file: Json) -> Command {
    let org = world.acme_state();
    let document = Document::from_file(serde_json::from_value(file).expect("a file"), org, false)
        .expect("a document");
    let changes = document.changes(&world.state, org, false).expect("changes");
    Mutation::Apply { org: id("acme"), changes }.into_command()
}

fn table() -> impl Strategy<Value = Json> {
    let amounts = select(vec![
        vec![],
        vec![],
        vec!["resource.amount > -1", "resource.amount <= 50"],
        vec!["resource.amount > -1", "resource.amount < 50"],
        vec!["resource.amount > 50"],
        vec!["resource.amount != 50"],
    ]);
    let hours = ["time in Mon 08:00-20:00", "time in Sun 22:00-12:00 overnight"];
    let one = |tests: &[&'static str]| subsequence(tests.to_vec(), 0..=1);
    let tests = (amounts, one(&["creator = subject", "creator != subject"]), one(&hours))
        .prop_map(|(amounts, creator, hours)| [amounts, creator, hours]);
    let scopes = || subsequence(&SCOPES, 1..=2);
    let row = (tests, scopes()).prop_map(
        |(tests, scopes)| json!({"action": "issue", "require": tests.concat(), "scopes": scopes}),
    );
    let additive = vec(row, 1..4)
        .prop_map(|rows| json!({"properties": {"resource.amount": "number"}, "rows": rows}));
    let first_match = (scopes(), scopes(), any::<bool>()).prop_map(|(exact, other, optional)| {
        let when = json!({"of": "resource", "property": "amount", "equals": 50, "optional": optional});
        json!({"rows": [{"action": "issue", "when": when, "scopes": exact}, {"action": "issue", "scopes": other}]})
    });
    prop_oneof![2 => additive, 1 => first_match]
}

fn group() -> impl Strategy<Value = Json> {
    (subsequence(&[0, 1, 2, 3], 1..=3), vec(select(&PLACES), 3)).prop_map(|(scopes, places)| {
        let control = |(scope, place)| json!({"id": format!("c{scope}"), "at": [place]});
        json!({"name": "Staff", "controls": Vec::from_iter(scopes.iter().zip(places).map(control))})
    })
}

fn shop() -> impl Strategy<Value = Json> {
    (table(), group(), select(&PLACES)).prop_map(|(table, group, place)| {
        let store = |name: &str, zone: Option<&str>, concept: Option<&str>, time_zone: &str| {
            json!({"name": name, "zone": zone, "concept": concept, "suspended": name == "D", "details": {"time_zone": time_zone}})
        };
        let control = |(at, scope)| (format!("c{at}"), json!({"name": scope, "scopes": [scope]}));
        let user = |place| json!({"name": "User", "type": "standard", "places": [place], "groups": [{"id": "staff"}]});
        json!({
            "zones": {"east": {"name": "East"}, "west": {"name": "West"}},
            "concepts": {"outlet": {"name": "Outlet"}},
            "stores": {
                "s0": store("A", Some("east"), Some("outlet"), "Europe/London"),
                "s1": store("B", Some("east"), None, "Europe/Paris"),
                "s2": store("C", Some("west"), Some("outlet"), "Europe/Paris"),
                "s3": store("D", Some("east"), Some("outlet"), "Europe/London"),
                "s4": store("E", None, None, "Europe/London"),
                "s5": store("F", Some("west"), None, "Europe/London"),
                "s6": store("G", None, Some("outlet"), "Europe/London"),
            },
            "entities": {"pay": "Pay"},
            "scopes": {"pay.small": {}, "pay.large": {}},
            "action-tables": {"pay": table},
            "access-controls": Json::from_iter(SCOPES.iter().enumerate().map(control)),
            "user-groups": {"staff": group},
            "users": {"u0": user("org"), "u1": user(place)},
        })
    })
}

fn build(file: Json) -> (World, PolicyView) {
    let mut world = World::orgs();
    world.ok(apply(&world, file));
    let view = PolicyView::new(world.state.clone());
    (world, view)
}

/// An instance, and the time of a request.
#[derive(Clone, Copy, Debug)]
struct Case {
    store: &'static str,
    amount: Option<i64>,
    creator: Option<&'static str>,
    assignee: Option<&'static str>,
    time: &'static str,
}

fn cases(user: &'static str) -> Vec<Case> {
    let mut all = Vec::new();
    for (store, time) in STORES.into_iter().flat_map(|store| TIMES.map(|time| (store, time))) {
        for amount in [None, Some(49), Some(50), Some(51)] {
            for creator in [None, Some(user), Some("leaver")] {
                all.extend([None, Some(user)].map(|assignee| Case {
                    store,
                    amount,
                    creator,
                    assignee,
                    time,
                }));
            }
        }
    }
    all
}

impl Case {
    fn asked(self) -> Asked<'static> {
        let mut resource = ActionResource {
            time: parse_time(self.time).ok(),
            ..ActionResource::new("pay", "issue")
        };
        for (name, value) in [
            ("resource.place", Some(Value::parse(&format!("store:{}", self.store)))),
            ("resource.amount", self.amount.map(|amount| Value::Number(amount.into()))),
            ("resource.created_by", self.creator.map(Value::parse)),
            ("resource.assigned_to", Some(Value::parse(self.assignee.unwrap_or("leaver")))),
        ] {
            value.into_iter().for_each(|value| resource.insert(name, value).expect("a property"));
        }
        Asked::Action(Box::new(resource))
    }

    fn is_permitted(self, view: &PolicyView, user: &str) -> bool {
        let asked = self.asked();
        let target = asked.target(&view.state, "acme", Context::default(), || None);
        let selected = target.check(&view.index, "acme", Subject::User(user));
        decide(&view.index, &selected.request).verdict() == Verdict::Permit
    }

    fn is_own(self, user: &str) -> bool {
        self.creator == Some(user) || self.assignee == Some(user)
    }

    fn is_within(self, view: &PolicyView, place: &Place) -> bool {
        self.store != "s3" && place.covers(&view.state.orgs["acme"], &Place::Store(id(self.store)))
    }

    /// Applies a clause as an application's query would.
    fn meets(self, clause: &FilterClause, user: &str) -> bool {
        let holds = |test: &FilterTest| {
            let order = match test.property {
                Some(_) => self.amount.map(|it| it.cmp(&test.values[0].parse().expect("a number"))),
                None => self.creator.map(|it| it.cmp(user)),
            };
            order.is_some_and(|order| match test.operator.as_str() {
                "<" => order.is_lt(),
                "<=" => order.is_le(),
                ">" => order.is_gt(),
                "!=" => order.is_ne(),
                _in => order.is_eq(),
            })
        };
        clause.stores.iter().flatten().any(|store| store.as_str() == self.store)
            && (!clause.own_only || self.is_own(user))
            && clause.tests.iter().all(|test| holds(test) != test.is_negated)
    }

    /// Applies an obligation of `who-can` as its reader would.
    fn fulfils(self, view: &PolicyView, obligation: &str, user: &str) -> bool {
        let Some(tests) = obligation.strip_prefix("if ") else { return self.is_own(user) };
        let asked = self.asked();
        let target = asked.target(&view.state, "acme", Context::default(), || None);
        let holds = |tests| {
            parse_all(tests)
                .expect("tests")
                .iter()
                .all(|it| it.holds(&target.facts(Subject::User(user))))
        };
        tests.strip_prefix("not ").map_or_else(|| holds(tests), |test| !holds(test))
    }
}

fn any_request() -> Asked<'static> {
    Asked::parse("", "action:pay/issue").expect("an action")
}

proptest! {
    #[test]
    fn a_follower_applies_conditions_as_the_cluster_does(file in shop(), place in select(&PLACES)) {
        let (world, view) = build(file);
        let mut follower = Follower::new(id(place));
        follower.org_wide_users = true;
        let copy = PolicyView::new(copy_of(&world.state, &follower));
        for (user, case) in USERS.into_iter().flat_map(|user| cases(user).into_iter().map(move |it| (user, it))) {
            let expected = case.is_within(&view, &follower.place) && case.is_permitted(&view, user);
            prop_assert_eq!(case.is_permitted(&copy, user), expected, "{} {:?}", user, case);
        }
    }

    #[test]
    fn the_filter_equals_the_single_checks(file in shop(), user in select(&USERS), time in select(&TIMES)) {
        let ((_, view), asked) = (build(file), any_request());
        let target = asked.target(&view.state, "acme", Context::default(), || None);
        let now = parse_time(time).unwrap();
        let mut page = filter::clauses(&view, "acme", Subject::User(user), &target, now);
        let (mut clauses, mut after) = (Vec::new(), Some(""));
        while let Some(last) = after {
            let (stores, has_more) = filter::expand(&view.state.orgs["acme"], &mut page, last, 2);
            clauses.extend(page.clone());
            after = stores.last().filter(|_| has_more).map(|store| store.as_str());
        }
        for case in cases(user).into_iter().filter(|case| case.time == time) {
            let is_listed = clauses.iter().any(|clause| case.meets(clause, user));
            prop_assert_eq!(is_listed, case.is_permitted(&view, user), "{:?} {:?}", case, clauses);
        }
    }

    #[test]
    fn who_can_equals_the_single_checks(file in shop(), user in select(&USERS)) {
        let (world, view) = build(file);
        let holder = |asked| {
            let requested = RequestedAccess { org: "acme", asked, context: Context::default() };
            let page = PageOf { kind: None, after: None, rows: 10 };
            let rows = requested.holders(&view, &world.viewer("acme-ann"), &page).unwrap().rows;
            rows.into_iter().find(|row| row.subject == format!("user:{user}"))
        };
        let grants = holder(any_request()).unwrap_or_default().grants;
        for case in cases(user) {
            let is_listed = grants.iter().any(|grant| {
                grant.places.iter().any(|place| case.is_within(&view, &id(&place.id)))
                    && grant.obligations.iter().all(|it| case.fulfils(&view, it, user))
            });
            prop_assert_eq!(is_listed, case.is_permitted(&view, user), "{:?} {:?}", case, grants);
            if case.amount.and(case.creator).is_some() && case.assignee.is_none() {
                let obligations = holder(case.asked()).map(|row| row.obligations);
                prop_assert_eq!(obligations, is_listed.then(Vec::new), "{:?}", case);
            }
        }
    }

    #[test]
    fn who_can_counts_and_pages_the_holders_of_an_action(file in shop(), store in select(&STORES)) {
        let (world, view) = build(file);
        let viewer = world.viewer("acme-ann");
        let case = Case { store, amount: Some(50), creator: Some("u0"), assignee: None, time: TIMES[1] };
        let requested = RequestedAccess { org: "acme", asked: case.asked(), context: Context::default() };
        let permitted = USERS.into_iter().filter(|user| case.is_permitted(&view, user));
        let expected: Vec<String> = permitted.map(|user| format!("user:{user}")).collect();

        let mut page = PageOf { kind: Some(SubjectKind::User), after: None, rows: 1 };
        let totals = requested.holders(&view, &viewer, &page).unwrap().totals;
        prop_assert_eq!(totals, vec![(SubjectKind::User, expected.len() as u64)]);

        let mut listed = Vec::new();
        loop {
            let found = requested.holders(&view, &viewer, &page).unwrap();
            prop_assert!(page.after.is_none() || found.rows.len() == 1);
            listed.extend(found.rows.into_iter().map(|row| row.subject));
            page.after = found.next;
            if page.after.is_none() {
                break;
            }
        }
        prop_assert_eq!(listed, expected);
    }

    #[test]
    fn a_preview_names_exactly_those_whose_checks_change(file in shop(), table in table()) {
        let (mut world, before) = build(file.clone());
        prop_assume!(file["action-tables"]["pay"] != table);
        let change = [apply(&world, json!({"action-tables": {"pay": table}}))];
        let impact = preview(&world.state, &operator(), &change, world.state.tick, true).impact;
        world.ok(change[0].clone());
        let (after, rows) = (PolicyView::new(world.state), impact.people);
        for user in USERS {
            let answers = |case: &Case| [&before, &after].map(|it| case.is_permitted(it, user));
            let answers = BTreeSet::from_iter(cases(user).iter().map(answers));
            let actual = [[false, true], [true, false]].map(|change| answers.contains(&change));
            let row = rows.iter().find(|row| row.examples.contains(&format!("user:{user}").into()));
            let shown = row.map_or([false; 2], |row| [row.gained > 0, row.lost > 0]);
            prop_assert_eq!(shown, actual, "{} {:?}", user, row.map(|row| row.lines()));
        }
    }
}
