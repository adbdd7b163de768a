//! The demo's refund rules, with opening hours and a cashier on loan.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::model::access_rule::{RuleCommand, RuleTerms};
use bailiwick_policy::model::hours::{HoursCommand, Opening};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Bounds, Place};

use super::script::{DAY_MS, OWNER, Script};
use super::staff::{Person, SHOP_FLOOR};
use crate::error::BoxError;

struct Rule {
    id: &'static str,
    group: &'static str,
    allow: &'static str,
    tests: &'static [&'static str],
}

const NOT_OWN_SALE: &str = "creator != subject";
const OPEN: &str = "store is open";

const TILL_REFUND: Rule = Rule {
    id: "till-refund",
    group: "cashiers",
    allow: "refund/issue",
    tests: &["resource.currency = GBP", "resource.amount in 0..50", NOT_OWN_SALE, OPEN],
};

const RULES: [Rule; 4] = [
    TILL_REFUND,
    Rule {
        id: "till-refund-eur",
        tests: &["resource.currency = EUR", "resource.amount in 0..60", NOT_OWN_SALE, OPEN],
        ..TILL_REFUND
    },
    Rule {
        id: "manager-refund",
        group: "store-managers",
        tests: &["resource.amount in 0..500", NOT_OWN_SALE],
        ..TILL_REFUND
    },
    Rule {
        id: "refund-override",
        group: "store-managers",
        allow: "refund/override",
        tests: &["context.cashier != subject"],
    },
];

const LOAN_DAYS: u64 = 120;

pub(super) fn add(script: &mut Script, staff: &[Person]) -> Result<(), BoxError> {
    let org = script.org.clone();
    let mut commands = hours(&org, script.now)?;
    for rule in &RULES {
        commands.push(rule.command(&org)?);
    }
    let limit = limit_in_ireland(&org)?;
    let rules = Compound { org, commands, attachments: Vec::new() }.into_command();
    script.push(OWNER, "refund rules and opening hours", rules);
    script.push(OWNER, "a lower refund limit in Ireland", limit);

    let loan = loan(script, staff)?;
    script.push(OWNER, "cover in Paris", loan);
    Ok(())
}

impl Rule {
    fn command(&self, org: &OrgCode) -> Result<Command, BoxError> {
        let terms = RuleTerms {
            group: self.group.into(),
            allow: self.allow.parse()?,
            tests: self.tests.iter().copied().map(str::parse).collect::<Result<_, _>>()?,
            at: Vec::new(),
            except: Vec::new(),
            bounds: Bounds::ALWAYS,
        };
        let request = RuleCommand::Set(terms);
        Ok(Mutation::Rule { org: org.clone(), id: self.id.parse()?, request }.into_command())
    }
}

fn limit_in_ireland(org: &OrgCode) -> Result<Command, BoxError> {
    let amount = "40".parse().map_err(|()| "invalid amount")?;
    let limit = LocalLimit { place: "zone:ireland".parse()?, bounds: Bounds::ALWAYS, amount };

    let request = RuleCommand::Limit(LimitCommand::Set(limit));
    Ok(Mutation::Rule { org: org.clone(), id: "till-refund-eur".parse()?, request }.into_command())
}

/// The weekly hours, and a holiday on the next Christmas Day.
fn hours(org: &OrgCode, now: Tick) -> Result<Vec<Command>, BoxError> {
    // From 26 December, a date six days ahead lies in the next year.
    let soon = moment(Tick(now.0 + 6 * DAY_MS));
    let (year, _) = soon.split_once('-').ok_or("the current time has no year")?;

    let openings = [
        Opening::Weekly(vec!["Mon-Sat 08:00-20:00".parse()?, "Sun 10:00-16:00".parse()?]),
        Opening::Dated { date: format!("{year}-12-25").parse()?, windows: Vec::new() },
    ];
    let commands = openings.map(HoursCommand::Set).map(|request| {
        Mutation::Hours { org: org.clone(), place: Place::Org, request }.into_command()
    });
    Ok(commands.into())
}

fn loan(script: &Script, staff: &[Person]) -> Result<Command, BoxError> {
    let cashier = staff.iter().rfind(|person| person.sets.contains(&SHOP_FLOOR));
    let request = PlaceMembers {
        group: "cashiers".into(),
        users: vec![cashier.ok_or("the demo has no cashier")?.id.clone()],
        places: vec!["store:france-1".parse()?],
        change: Placement::Add(script.for_days(LOAN_DAYS)),
    };
    Ok(Mutation::PlaceMembers { org: script.org.clone(), request }.into_command())
}
