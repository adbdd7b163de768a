//! The calls of an endpoint never fall to a broader one that permits more, unless that is forced.

use bailiwick_fixtures::proposals::*;
use bailiwick_fixtures::world::*;
use bailiwick_model::access::Class;
use bailiwick_model::codec::Compound;
use bailiwick_model::command::{Command, EndpointRow, Field, PutMode};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::{AuditRow, RejectionCode};
use bailiwick_model::request::Reason;

const EXPORT: &str = "till:north-1/t1 GET /orders/export";

fn endpoint_id(text: &str) -> ObjectId {
    ObjectId::Endpoint(id("acme"), id(text))
}

fn export() -> ObjectId {
    endpoint_id("GET /orders/export")
}

fn create(method: &str, path: &str, resource: &str) -> Command {
    endpoints(&[(method, path, resource, Class::Data)])
}

fn compound(commands: Vec<Command>) -> Command {
    Compound { org: id("acme"), commands, attachments: Vec::new() }.into_command()
}

/// Lets tills read an order, but not export all. Returns the entry that creates the export.
fn add_orders(world: &mut World) -> AuditRow {
    world.ok(create("GET", "/orders/{id}", "Points"));
    world.ok_row(create("GET", "/orders/export", "Webhooks"))
}

/// Each way to remove the export.
fn removals(world: &World, created: &AuditRow, force: bool) -> [Command; 4] {
    let direct = Command::Remove { target: export(), force };
    let changes = vec![Delta { before: world.state.get(&export()), after: None }];

    [
        direct.clone(),
        compound(vec![create_group("Desk", &[]), direct]),
        Command::Apply { org: id("acme"), changes }.with_force(force),
        undo(created).with_force(force),
    ]
}

#[test]
fn ag_41_a_removal_that_permits_calls_needs_force_by_every_route() {
    let mut world = World::acme();
    let created = add_orders(&mut world);

    for command in removals(&world, &created, false) {
        let rejection = world.rejection(command);
        assert_eq!(rejection.code, RejectionCode::EndpointFallback);
        assert_eq!(&*rejection.examples[0], "GET /orders/export would fall to GET /orders/{}");
    }
    assert_eq!(world.check(EXPORT), Reason::ResourceNone);

    for command in removals(&world, &created, true) {
        let mut forced = world.clone();
        let changes = forced.ok_row(command).changes;
        assert_eq!(changes.iter().filter(|it| it.id() == Some(export())).count(), 1);
        assert_eq!(forced.check(EXPORT), Reason::PermitDefaultGroup);
    }

    let mut replayed = world.at_version_1();
    replayed.ok(remove(export()));
    assert_eq!(replayed.check(EXPORT), Reason::PermitDefaultGroup);
}

#[test]
fn ag_41_a_proposal_keeps_its_force() {
    let mut world = two_owners();
    let created = add_orders(&mut world);

    for command in removals(&world, &created, false) {
        let rejection = world.rejection_as(by("acme-ann"), propose(command));
        assert_eq!(rejection.code, RejectionCode::EndpointFallback);
    }

    for command in removals(&world, &created, true) {
        let mut world = world.clone();
        let proposal = world.proposed("acme-ann", command);

        world.ok_as(by("acme-bob"), approve(proposal));
        assert_eq!(world.check(EXPORT), Reason::PermitDefaultGroup);
    }
}

#[test]
fn ag_41_a_removal_that_permits_nothing_needs_no_force() {
    let mut world = World::acme();
    add_orders(&mut world);

    let mut both = world.clone();
    both.ok(compound(vec![remove(export()), remove(endpoint_id("GET /orders/{}"))]));
    assert_eq!(both.check(EXPORT), Reason::EndpointUnknown);

    world.ok(create("GET", "/orders/export", "Points"));
    world.ok(remove(export()));
    assert_eq!(world.check(EXPORT), Reason::PermitDefaultGroup);
}

#[test]
fn ag_41_every_kind_of_grant_and_head_count() {
    let row = |method: &str, path: &str| endpoint_row(method, path, "Webhooks");
    let scoped = Field::To(vec![id("order.order_read")]);

    for (narrow, broad) in [
        (row("GET", "/x/a"), EndpointRow { open: Some(true), ..row("GET", "/x/{id}") }),
        (row("GET", "/x/a"), EndpointRow { scopes: scoped, ..row("GET", "/x/{id}") }),
        (endpoint_row("GET", "/x/a", ""), row("GET", "/x/{id}")),
        (row("GET", "/x/a"), endpoint_row("HEAD", "/x/{rest+}", "Points")),
        (row("HEAD", "/x/a"), endpoint_row("GET", "/x/a", "Points")),
    ] {
        let mut world = World::acme();
        let target = endpoint_id(&format!("{} /x/a", narrow.method));
        world.ok(put_endpoints(PutMode::Import, vec![narrow, broad.clone()]));

        assert_eq!(world.no(remove(target)), RejectionCode::EndpointFallback, "{broad:?}");
    }
}

#[test]
fn ag_41_a_template_that_matches_nothing_is_refused_where_it_should_protect_calls() {
    let mut world = World::acme();
    world.ok(create("GET", "/files/{rest+}", "Points"));

    for path in ["/files/[id]/secret", "/files/{id/secret", "/files/**/secret"] {
        let rejection = world.rejection(create("GET", path, "Webhooks"));
        assert_eq!(rejection.code, RejectionCode::EndpointInvalid, "{path}");
    }
    world.ok(create("GET", "/other/[id]/secret", "Webhooks"));
}
