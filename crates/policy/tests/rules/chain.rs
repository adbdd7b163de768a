//! A chain of stores, and constructors for commands about rules, opening hours, placed memberships
//! and `may-assign`.

mod exclusions;
mod hours;
mod memberships;
mod restricted_groups;
mod rules;
mod sequences;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::command::{Actor, Command, Field, PutMode, Reference, StoreRow, Verb};
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Context, Subject, Verdict};
use bailiwick_policy::decide::target::Asked;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::model::access_rule::{RuleCommand, RuleEdit, RuleTerms};
use bailiwick_policy::model::hours::{HoursCommand, Opening};
use bailiwick_policy::model::memberships::{EditMayAssign, PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Audience, CredentialKind, UserType};
use bailiwick_policy::place::Bounds;

use crate::people::{places, put_users, typed, user_row};
use crate::world::*;

/// Acme at the newest cluster version, without rules or hours, on Sunday 2025-06-15 at about 16:07
/// in London.
///
/// - `deal` and `york` lie in `zone:north` and use London time. `nice` lies in `zone:south` and uses
///   Paris time.
/// - `kim` at `york` and `lee` at `nice` are in `cashiers`. `joe` at `york` is in no group.
/// - `max` at `york` and `nor` in `zone:north` are admins in `managers`.
/// - Only these admins and the owners `ann` and `bob` have credentials, such as `acme-max`.
pub fn chain() -> World {
    let mut world = World::orgs();
    world.state.cluster_version = NEWEST;

    world.ok(default(Some("POS")));
    world.ok(zones(&[("north", ""), ("south", "")]));
    let stores = vec![
        shop("deal", "north", "Europe/London"),
        shop("york", "north", "Europe/London"),
        shop("nice", "south", "Europe/Paris"),
    ];
    world.ok(put_stores(PutMode::Create, stores));

    let users = vec![
        user_row("kim", &["store:york"]),
        user_row("lee", &["store:nice"]),
        user_row("joe", &["store:york"]),
        typed(UserType::Admin, user_row("max", &["store:york"])),
        typed(UserType::Admin, user_row("nor", &["zone:north"])),
        typed(UserType::Owner, user_row("bob", &[])),
    ];
    world.ok(put_users(PutMode::Create, users));
    for (byte, user) in (40..).zip(["max", "nor", "bob"]) {
        let kind = CredentialKind::User { org: id("acme"), user: id(user) };
        world.ok(credential(&format!("acme-{user}"), kind, byte));
    }

    for (group, users) in [("Cashiers", ["kim", "lee"]), ("Managers", ["max", "nor"])] {
        world.ok(staff_group(group));
        world.ok(staff(group, Verb::Add, &users));
    }
    world
}

impl World {
    /// Whether the reference evaluator permits a request now, such as
    /// `kim refund/issue store:york resource.amount=20`. The place is optional.
    #[track_caller]
    pub fn allows(&self, line: &str) -> bool {
        let words: Vec<&str> = line.split(' ').collect();
        let (entity, action) = words[1].split_once('/').expect("TYPE/ACTION");
        let mut resource = ActionResource::new(entity, action);
        for word in &words[2..] {
            let (name, value) = word.split_once('=').unwrap_or(("resource.place", word));
            resource.insert(name, Value::parse(value)).expect("a property");
        }

        let state = &self.state;
        let asked = Asked::Action(Box::new(resource));
        let target = asked.target(state, "acme", Context::default(), || Some(Tick(self.now)));
        let selected =
            target.select("acme", Subject::User(words[0]), |it| evaluate::decide(state, it));
        evaluate::decide(state, &selected.request).verdict() == Verdict::Permit
    }

    /// Advances the cluster's clock to a number of days after [`START`].
    pub fn advance_to_day(&mut self, number: u64) {
        self.now = day(number).0;
        self.ok_as(Actor::System, Command::Tick { to: day(number) });
    }
}

/// Executes a command that must be accepted with a warning.
#[track_caller]
fn assert_warns(world: &mut World, command: Command, text: &str) {
    let warnings = world.ok(command).warnings;
    assert!(warnings.iter().any(|warning| warning.contains(text)), "{warnings:#?}");
}

#[track_caller]
fn assert_silent(world: &mut World, command: Command) {
    let warnings = world.ok(command).warnings;
    assert!(warnings.is_empty(), "{warnings:#?}");
}

#[track_caller]
fn assert_refused(world: &mut World, command: Command, code: &str) {
    let rejection = world.rejection(command);
    assert_eq!(rejection.code_name(), code, "{rejection}");
}

/// The moment a number of days after [`START`].
pub fn day(number: u64) -> Tick {
    Tick(START + number * 86_400_000)
}

/// The period between two [days](day). Day 0 means that it has no start.
pub fn days(from: u64, until: u64) -> Bounds {
    Bounds { not_before: (from > 0).then(|| day(from)), not_after: Some(day(until)) }
}

pub fn shop(code: &str, zone: &str, time_zone: &str) -> StoreRow {
    StoreRow {
        zone: Field::To(id(zone)),
        time_zone: Field::To(time_zone.into()),
        ..store_row(code)
    }
}

pub fn move_store(code: &str, zone: &str) -> Command {
    let row = StoreRow { zone: Field::To(id(zone)), ..StoreRow::new(id(code)) };
    put_stores(PutMode::Edit, vec![row])
}

pub fn staff_group(name: &str) -> Command {
    Command::CreateUserGroup {
        org: id("acme"),
        name: id(name),
        description: "".into(),
        audience: Audience::Employee,
    }
}

pub fn staff_group_id(group: &str) -> ObjectId {
    ObjectId::UserGroup(id("acme"), id(group))
}

/// Changes ordinary memberships.
pub fn staff(group: &str, verb: Verb, users: &[&str]) -> Command {
    Command::AssignMembers {
        org: id("acme"),
        group: group.into(),
        verb,
        users: parsed(users),
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    }
}

/// The terms of a rule without places, exceptions or a period.
pub fn terms(group: &str, allow: &str, tests: &[&str]) -> RuleTerms<Reference> {
    RuleTerms {
        group: group.into(),
        allow: id(allow),
        tests: parsed(tests),
        at: Vec::new(),
        except: Vec::new(),
        bounds: Bounds::ALWAYS,
    }
}

pub fn rule(name: &str, group: &str, allow: &str, tests: &[&str]) -> Command {
    set_rule(name, terms(group, allow, tests))
}

pub fn set_rule(name: &str, terms: RuleTerms<Reference>) -> Command {
    rule_command(name, RuleCommand::Set(terms))
}

pub fn edit_rule(name: &str, edit: RuleEdit) -> Command {
    rule_command(name, RuleCommand::Edit(edit))
}

pub fn rule_at(name: &str, at: &[&str]) -> Command {
    edit_rule(name, RuleEdit { at: Some(places(at)), ..RuleEdit::default() })
}

pub fn rule_except(name: &str, except: &[&str]) -> Command {
    edit_rule(name, RuleEdit { except: Some(places(except)), ..RuleEdit::default() })
}

pub fn remove_rule(name: &str) -> Command {
    rule_command(name, RuleCommand::Remove)
}

pub fn weekly_hours(place: &str, windows: &[&str]) -> Command {
    hours_command(place, HoursCommand::Set(Opening::Weekly(parsed(windows))))
}

pub fn dated_hours(place: &str, date: &str, windows: &[&str]) -> Command {
    let opening = Opening::Dated { date: id(date), windows: parsed(windows) };
    hours_command(place, HoursCommand::Set(opening))
}

pub fn remove_hours(place: &str, date: Option<&str>) -> Command {
    hours_command(place, HoursCommand::Remove { date: date.map(id) })
}

pub fn loan(user: &str, group: &str, place: &str, bounds: Bounds) -> Command {
    place_member(user, group, place, Placement::Add(bounds))
}

pub fn end_loan(user: &str, group: &str, place: &str) -> Command {
    place_member(user, group, place, Placement::Remove)
}

pub fn may_assign(group: &str, verb: Verb, targets: &[&str]) -> Command {
    let targets = targets.iter().copied().map(Reference::from).collect();
    let request = EditMayAssign { group: group.into(), verb, targets };
    Mutation::MayAssign { org: id("acme"), request }.into_command()
}

fn rule_command(name: &str, request: RuleCommand) -> Command {
    Mutation::Rule { org: id("acme"), id: id(name), request }.into_command()
}

fn hours_command(place: &str, request: HoursCommand) -> Command {
    Mutation::Hours { org: id("acme"), place: id(place), request }.into_command()
}

fn place_member(user: &str, group: &str, place: &str, change: Placement) -> Command {
    let request = PlaceMembers {
        group: group.into(),
        users: vec![id(user)],
        places: vec![id(place)],
        change,
    };
    Mutation::PlaceMembers { org: id("acme"), request }.into_command()
}

fn parsed<T: std::str::FromStr<Err: std::fmt::Debug>>(texts: &[&str]) -> Vec<T> {
    texts.iter().map(|text| id(text)).collect()
}
