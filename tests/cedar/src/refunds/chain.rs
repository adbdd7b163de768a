//! The chain in Bailiwick: stores in zones, their staff, and a refund rule for each zone.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, UserRow, Verb, ZoneRow};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::model::access_rule::{RuleCommand, RuleTerms};
use bailiwick_policy::model::hours::{HoursCommand, Opening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Audience;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::platform::Platform;
use bailiwick_testkit::corpus::{Cluster, ORG};

use super::{Fallible, STORES, USERS, is_cashier, limit_at};
use crate::scene::id;

/// The users of one command.
const BATCH: usize = 1_000;

pub fn build(catalogue: &Platform, limits: usize) -> Fallible<PolicyView> {
    let mut cluster = Cluster::new(catalogue)?;

    for command in places(limits).into_iter().chain(staff()) {
        cluster.run(command)?;
    }
    for zone in 0..limits {
        cluster.run(rule(zone, limit_at(zone, limits)))?;
    }
    Ok(PolicyView::new(cluster.state))
}

fn places(zones: usize) -> Vec<Command> {
    let zone = |number| {
        let code = format!("z{number}");
        ZoneRow { code: id(&code), name: Some(id(&code)), parent: Field::Keep }
    };
    let store = |number: usize| StoreRow {
        name: Some(id("Store")),
        zone: Field::To(id(&format!("z{}", number % zones))),
        time_zone: Field::To("Europe/London".into()),
        ..StoreRow::new(id(&format!("s{number}")))
    };
    let hours = HoursCommand::Set(Opening::Weekly(vec![id("Mon-Sat 08:00-20:00")]));

    let mode = PutMode::Create;
    vec![
        Command::SetDefault { org: id(ORG), group: Some("POS".into()), observe: false },
        Command::PutZones { org: id(ORG), mode, rows: (0..zones).map(zone).collect() },
        Command::PutStores { org: id(ORG), mode, rows: (0..STORES).map(store).collect() },
        Mutation::Hours { org: id(ORG), place: Place::Org, request: hours }.into_command(),
    ]
}

fn staff() -> Vec<Command> {
    let user = |number: usize| UserRow {
        name: Some(id("User")),
        places: Field::To(vec![id(&format!("store:s{}", number % STORES))]),
        ..UserRow::new(id(&format!("u{number}")))
    };
    let mut commands = vec![Command::CreateUserGroup {
        org: id(ORG),
        name: id("Cashiers"),
        description: "".into(),
        audience: Audience::Employee,
    }];

    for first in (0..USERS).step_by(BATCH) {
        let batch = first..first + BATCH;
        let rows = batch.clone().map(user).collect();
        commands.push(Command::PutUsers { org: id(ORG), mode: PutMode::Create, rows });

        commands.push(Command::AssignMembers {
            org: id(ORG),
            group: "cashiers".into(),
            verb: Verb::Add,
            users: batch.filter(|it| is_cashier(*it)).map(|it| user(it).id).collect(),
            bounds: Bounds::ALWAYS,
            applications: Vec::new(),
        });
    }
    commands
}

fn rule(zone: usize, limit: usize) -> Command {
    let range = format!("resource.amount in 0..{limit}");
    let request = RuleCommand::Create(RuleTerms {
        group: "cashiers".into(),
        allow: id("refund/issue"),
        tests: vec![id(&range), id("creator != subject"), id("store is open")],
        at: vec![id(&format!("zone:z{zone}"))],
        except: Vec::new(),
        bounds: Bounds::ALWAYS,
    });

    Mutation::Rule { org: id(ORG), id: id(&format!("refund-{zone}")), request }.into_command()
}
