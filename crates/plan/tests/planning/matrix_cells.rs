//! Edits of matrix cells (AG-42, AG-43).

mod random;

use bailiwick_fixtures::matrix_cells::{change, edit_column, put, resource};
use bailiwick_fixtures::people::{create_set, give, people};
use bailiwick_fixtures::proposals::{approve, propose, two_owners, two_owners_with_approval};
use bailiwick_fixtures::schedules::{self, HOUR};
use bailiwick_fixtures::world::*;
use bailiwick_model::access::{Class, Grant, Levels, Narrow};
use bailiwick_model::command::Command;
use bailiwick_model::limits::CELL_EDITS_MAX;
use bailiwick_model::matrix_cells::{
    BundleKind, CellEdit, Column, ColumnEdit, Creation, EditCells, Row, Value,
};
use bailiwick_model::mutation::{Mutation, Urgency};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::permission::Actions;
use bailiwick_model::version::ClusterVersion;

const NONE: Levels = Levels::empty();
const GET: &str = "GET /v2/customers";
const POST: &str = "POST /v2/customers";
const PROFILE: &str = "Member Care/Customer Profile";
const SITES: &str = "endpoint.ccadmin.getSites";

fn edit_old(cells: Vec<CellEdit>) -> Command {
    edit_column(Column::Group(id("old")), cells)
}

fn grant_read() -> Command {
    edit_old(vec![change(resource("Customer"), NONE, Levels::R)])
}

fn endpoint(name: &str) -> Row {
    Row::Endpoint(id(name))
}

fn care_of(user: &str, is_held: bool) -> Command {
    edit_column(Column::User(id(user)), vec![change(Row::Set(id("care"), None), !is_held, is_held)])
}

fn value(world: &World, column: &Column, row: &Row) -> Value {
    column.find(&world.state.platform, world.acme_state()).expect("the column exists").value(row)
}

fn customer_grant(world: &World) -> Option<(Levels, Option<Narrow>)> {
    let grant = world.group("Old").cell(&id("Customer"), Class::Data)?;
    Some((grant.levels, grant.narrow.clone()))
}

#[test]
fn ag_42_cells_of_every_kind_are_one_change_that_repeats_as_none_and_can_be_undone() {
    let mut world = people();
    let before = live_content(&world.state);
    let new = |kind, name| Column::New(kind, id(name));
    let edits = [
        (Column::Group(id("old")), change(resource("Points"), NONE, Levels::W)),
        (Column::Set(id("care")), put(Row::Module(id(PROFILE)), Actions::V)),
        (Column::Control(id("stock")), change(Row::Scope(id("acme.stock")), true, false)),
        (Column::Control(id("stock")), put(Row::Scope(id("suppliers.export")), true)),
        (Column::User(id("sid")), put(Row::Set(id("care"), None), true)),
        (Column::UserGroup(id("nobody")), put(Row::Control(id("orders")), true)),
        (Column::Application(id("erp")), put(Row::Role(id(SITES)), false)),
        (new(BundleKind::Group, "Kiosk"), put(endpoint(GET), true)),
        (new(BundleKind::Set, "Viewers"), put(Row::Module(id(PROFILE)), Actions::V)),
        (new(BundleKind::Control, "Buyers"), put(Row::Scope(id("suppliers.export")), true)),
        (new(BundleKind::Role, "Sites & more"), put(Row::Privilege(id(SITES)), true)),
        (new(BundleKind::Role, "Sites, more"), put(Row::Privilege(id(SITES)), true)),
    ];
    let request =
        EditCells { scopes: vec![id("suppliers.export")], ..EditCells::from_iter(edits.clone()) };
    let command = request.into_command(&id("acme"));

    let entry = world.ok_row(command.clone());
    for (column, cell) in &edits {
        assert_eq!(value(&world, column, &cell.row), cell.value, "{column:?} {}", cell.row);
    }
    assert_eq!(&*entry.command, "matrix edit");
    assert!(!world.ok(command).changed);

    world.ok(undo(&entry));
    assert_eq!(live_content(&world.state), before);
}

#[test]
fn ag_42_only_a_change_of_the_same_cell_is_a_conflict() {
    let mut world = people();
    world.ok(edit_group("Old", &[("Customer", "W"), ("Points", "R")]));

    let conflict = world.rejection(grant_read());
    assert_eq!(conflict.code, RejectionCode::CellConflict);
    assert_eq!(conflict.examples, ["Old × Customer (Data): was none, is now Write".into()]);

    world.ok(edit_old(vec![change(resource("Customer"), Levels::W, Levels::R)]));
    assert_eq!(*world.group("Old").grants, data(&[("Customer", "R"), ("Points", "R")]));
}

#[test]
fn ag_42_cells_that_cannot_be_edited_are_refused_by_name() {
    use RejectionCode::*;
    let read = || put(resource("Customer"), Levels::R);
    let module = |name| put(Row::Module(id(name)), Actions::V);
    let mut world = people();

    for (command, code, name) in [
        (edit_column(Column::Group(id("POS")), vec![read()]), BuiltinImmutable, "POS"),
        (edit_column(Column::Group(id("gone")), vec![read()]), GroupUnknown, "gone"),
        (edit_column(Column::New(BundleKind::Group, id("old")), vec![read()]), NameTaken, "old"),
        (edit_column(Column::Set(id("care")), vec![module("No")]), PermissionUnavailable, "No"),
        (edit_old(vec![module(PROFILE)]), CellInvalid, PROFILE),
        (edit_old(vec![put(endpoint(GET), Value(2))]), CellInvalid, GET),
        (edit_old(vec![put(resource("Nope"), Levels::R)]), ResourceUnknown, "Nope"),
        (edit_old(vec![put(endpoint("GET /nope"), true)]), EndpointUnknown, "GET /nope"),
        (edit_old(vec![read(), put(endpoint(POST), true)]), CellInvalid, POST),
        (edit_old(vec![read(), put(resource("Customer"), NONE)]), CellInvalid, "Customer"),
        (edit_old(vec![read(); CELL_EDITS_MAX + 1]), TooMany, "cells"),
    ] {
        let rejection = world.rejection(command);
        assert_eq!(rejection.code, code, "{rejection}");
        assert!(rejection.to_string().contains(name), "{rejection}");
    }
}

#[test]
fn ag_43_endpoint_edits_narrow_and_widen_a_grant() {
    let mut world = people();
    let only = |names: &[&str]| Some(Narrow::Only(names.iter().map(|it| id(it)).collect()));
    let except = |name| Some(Narrow::Except(vec![id(name)]));
    let future = || Row::FutureEndpoints(id("Customer"), Class::Data);

    for (cell, expected) in [
        (put(endpoint(GET), true), Some((Levels::R, only(&[GET])))),
        (put(endpoint(GET), false), None),
        (put(resource("Customer"), Levels::all()), Some((Levels::all(), None))),
        (put(endpoint(POST), false), Some((Levels::all(), except(POST)))),
        (put(future(), false), Some((Levels::all(), only(&[GET])))),
        (put(future(), true), Some((Levels::all(), except(POST)))),
        (put(resource("Customer"), Levels::W), Some((Levels::W, except(POST)))),
        (put(endpoint(POST), true), Some((Levels::W, None))),
        (put(endpoint(GET), true), Some((Levels::all(), only(&[GET, POST])))),
        (put(Row::AllEndpoints(id("Customer"), Class::Data), true), Some((Levels::all(), None))),
    ] {
        world.ok(edit_old(vec![cell.clone()]));
        assert_eq!(customer_grant(&world), expected, "{cell:?}");
    }
}

fn copy(kind: BundleKind, like: &str, cells: Vec<CellEdit>) -> Command {
    let creation =
        Creation { kind, name: id("Copy"), description: "Mine".into(), like: Some(like.into()) };
    let columns = vec![ColumnEdit { column: creation.column(), cells }];
    EditCells { columns, creations: vec![creation], scopes: Vec::new() }.into_command(&id("acme"))
}

#[test]
fn a_new_column_can_start_as_a_copy() {
    let mut world = people();
    let narrow = Narrow::Except(vec![id(GET)]);
    world.ok(narrowed("Old", "Customer", "RW", narrow.clone()));

    let group = copy(BundleKind::Group, "old", vec![put(resource("Points"), Levels::R)]);
    world.ok(group.clone());
    let customer = Grant { narrow: Some(narrow), ..grant("Customer", Class::Data, "RW") };
    assert_eq!(*world.group("Copy").grants, [customer, grant("Points", Class::Data, "R")]);
    assert_eq!(&*world.group("Copy").description, "Mine");
    assert_eq!(world.no(group), RejectionCode::NameTaken);

    world.ok(copy(BundleKind::Control, "stock", vec![put(Row::Scope(id("wish.wish_read")), true)]));
    assert_eq!(
        *world.acme_state().controls["copy"].scopes,
        [id("acme.stock"), id("wish.wish_read")]
    );
}

#[test]
fn a_refused_removal_names_no_hidden_place() {
    let mut world = people();
    world.ok(create_set("Groups", &[("Administration/User groups", "VE")]));
    world.ok(give("sid", "Groups", "zone:South"));

    let orders = vec![put(Row::Control(id("orders")), false)];
    let removal = edit_column(Column::UserGroup(id("pickers")), orders);
    let rejection = world.rejection_as(by("acme-sid"), removal);
    assert!(rejection.message.contains("outside your own"), "{rejection}");
    assert!(!rejection.to_string().contains("North"), "{rejection}");
}

#[test]
fn ag_42_cells_need_the_rights_of_the_equivalent_commands() {
    let mut world = people();
    world.ok(edit_group("Old", &[("Customer", "W")]));
    let nor = || by("acme-nor");

    assert!(world.ok_as(nor(), care_of("sam", true)).changed);
    assert!(world.ok_as(nor(), care_of("sam", false)).changed);

    world.ok(create_set("Mapper", &[("Administration/Places", "VE")]));
    let mapper = vec![put(Row::Set(id("mapper"), Some(id("store:north-1"))), true)];
    let beyond_own = world.rejection_as(nor(), edit_column(Column::User(id("sam")), mapper));
    assert_eq!(beyond_own.code, RejectionCode::DelegationExceedsOwn);
    assert_eq!(world.rejection_code("acme-nor", care_of("sid", true)), RejectionCode::UserUnknown);

    // The refusal must not reveal the conflicting value.
    assert_eq!(world.rejection_code("acme-sam", grant_read()), RejectionCode::Forbidden);
}

#[test]
fn an_approval_keeps_other_cells_and_fails_on_a_changed_one() {
    let mut world = two_owners_with_approval();
    assert_eq!(world.rejection_code("acme-ann", grant_read()), RejectionCode::ApprovalRequired);
    let proposals = [
        grant_read(),
        edit_old(vec![change(resource("Points"), NONE, Levels::R)]),
        edit_old(vec![change(resource("Customer"), NONE, Levels::W)]),
    ];
    let [first, other, same] = proposals.map(|command| world.proposed("acme-ann", command));

    world.ok_as(by("acme-bob"), approve(first));
    world.ok_as(by("acme-bob"), approve(other));
    assert_eq!(world.rejection_code("acme-bob", approve(same)), RejectionCode::CellConflict);
    assert_eq!(*world.group("Old").grants, data(&[("Customer", "R"), ("Points", "R")]));
}

#[test]
fn a_schedule_runs_unless_its_cell_has_changed() {
    let mut world = people();
    let schedule = schedules::schedule(&mut world, "acme-ann", grant_read());
    let mut overtaken = world.clone();
    overtaken.ok(edit_group("Old", &[("Customer", "W")]));

    schedules::run(&mut world, schedule);
    assert_eq!(customer_grant(&world), Some((Levels::R, None)));
    assert_eq!(schedules::rejection_of_run(&mut overtaken, schedule), "cell_conflict");
}

#[test]
fn a_scheduled_revocation_outlasts_its_author_and_is_urgent() {
    let mut world = people();
    world.ok(care_of("sam", true));
    assert_eq!(world.state.urgency(&Mutation::from(&care_of("sam", false))), Urgency::Urgent);
    assert_eq!(world.state.urgency(&Mutation::from(&care_of("sid", true))), Urgency::Growth);

    let schedule = schedules::schedule(&mut world, "acme-nor", care_of("sam", false));
    world.ok(suspend(user_id("nor")));
    schedules::run(&mut world, schedule);
    assert_eq!(value(&world, &Column::User(id("sam")), &Row::Set(id("care"), None)), Value::NONE);
}

#[test]
fn only_a_deferred_edit_needs_cluster_version_6() {
    let mut world = two_owners();
    world.state.cluster_version = ClusterVersion::V5;

    for (author, command) in [
        ("acme-ann", propose(grant_read())),
        ("acme-ann", schedules::at(world.now + HOUR, grant_read())),
        // Sam may not make this change, so it would become a request.
        ("acme-sam", propose(care_of("sam", true))),
    ] {
        assert_eq!(world.rejection_code(author, command), RejectionCode::VersionRequired);
    }
    assert!(world.ok(grant_read()).changed);
}
