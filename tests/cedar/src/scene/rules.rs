//! Rules for the action of the table, opening hours, and placed memberships.

use bailiwick_policy::model::access_rule::{RuleCommand, RuleTerms};
use bailiwick_policy::model::bundles::grants_of_set;
use bailiwick_policy::model::hours::{HoursCommand, Opening};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::permission::ADMINISTRATION;
use bailiwick_policy::place::Place;
use bailiwick_testkit::corpus::ORG;

use super::staff::{USER_GROUPS, USERS, bounds, places};
use super::table::{Fact, TESTS, draw_tests};
use super::{Making, id};

/// The number of rules in most scenes, and in the others.
const FEW_RULES: usize = 4;
const MANY_RULES: usize = 24;

/// The hours that [`hours`] sets. Every request lies in the week of Monday, 7 January 2030.
const IS_OPEN: &str = r#"if context.day == 2 then false
    else if context.store == "s1" then context.day == 5 && context.minute >= 1200 || context.day == 6 && context.minute < 480
    else context.day <= 5 && context.minute >= 480 && context.minute < 1200"#;

/// The tests that only rules have, by a fact that they need.
const RULE_TESTS: [Fact; 3] = [
    (
        "amount",
        &[
            (
                "resource.amount in 0..50",
                r#"context.amount.greaterThanOrEqual(decimal("0.0")) && context.amount.lessThanOrEqual(decimal("50.0"))"#,
            ),
            (
                "resource.amount <= resource.paid",
                "context has paid && context.amount.lessThanOrEqual(context.paid)",
            ),
        ],
    ),
    (
        "cashier",
        &[
            ("context.cashier = subject", "context.cashier == context.subject"),
            ("context.cashier != subject", "context.cashier != context.subject"),
        ],
    ),
    ("day", &[("store is open", IS_OPEN)]),
];

/// Adds rules for `payback/issue`. Returns each with its tests as a Cedar expression.
pub(super) fn make(making: &mut Making) -> Result<Vec<(String, String)>, String> {
    let count = if making.chance.one_in(4) { MANY_RULES } else { FEW_RULES };

    let mut translated = Vec::new();
    for rule in (0..count).map(|number| format!("limit-{number}")) {
        let facts: &[Fact] = if making.chance.one_in(4) { &TESTS } else { &RULE_TESTS };
        let (tests, condition) = draw_tests(making, facts);
        let at = limits(making);
        let terms = RuleTerms {
            group: making.chance.word(&USER_GROUPS[..3]).into(),
            allow: id("payback/issue"),
            tests: tests.into_iter().map(id).collect(),
            except: if at.is_empty() { limits(making) } else { Vec::new() },
            at,
            bounds: bounds(making),
        };

        let request = RuleCommand::Set(terms);
        making
            .cluster
            .run(Mutation::Rule { org: id(ORG), id: id(&rule), request }.into_command())?;
        translated.push((format!("rule:{rule}"), condition));
    }
    Ok(translated)
}

/// Sets weekly hours and a holiday for the organisation, and overnight hours for one store.
pub(super) fn hours(making: &mut Making) -> Result<(), String> {
    for (place, opening) in [
        ("org", Opening::Weekly(vec![id("Mon-Sat 08:00-20:00")])),
        ("org", Opening::Dated { date: id("2030-01-09"), windows: Vec::new() }),
        ("store:s1", Opening::Weekly(vec![id("Wed 08:00-20:00"), id("Sat 20:00-08:00")])),
    ] {
        let request = HoursCommand::Set(opening);
        making
            .cluster
            .run(Mutation::Hours { org: id(ORG), place: id(place), request }.into_command())?;
    }
    Ok(())
}

/// Makes some employees members of a group at one place.
pub(super) fn placed_memberships(making: &mut Making) -> Result<(), String> {
    for user in making.chance.some(&USERS[..6], 3, 6) {
        let group = making.chance.word(&USER_GROUPS[..3]);
        let places = limits(making);
        if places.is_empty() || administers(making, group) {
            continue;
        }

        let change = Placement::Add(bounds(making));
        let request = PlaceMembers { group: group.into(), users: vec![id(user)], places, change };
        making.cluster.run(Mutation::PlaceMembers { org: id(ORG), request }.into_command())?;
    }
    Ok(())
}

/// At most one place, which is not the whole organisation.
fn limits(making: &mut Making) -> Vec<Place> {
    places(making, 0).into_iter().filter(|place| *place != Place::Org).collect()
}

/// A group with Administration permissions cannot have placed members.
fn administers(making: &Making, group: &str) -> bool {
    let state = &making.cluster.state;
    state.orgs.get(ORG).is_some_and(|org| {
        let sets = org.attachments.group_sets(&id(&group.to_lowercase())).iter();
        let mut grants = sets.flat_map(|grant| grants_of_set(state, org, &grant.set));
        grants.any(|grant| grant.module.as_str().starts_with(ADMINISTRATION))
    })
}
