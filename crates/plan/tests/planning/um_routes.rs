//! Ways round the rules for giving rights (UM-4). Each of them worked once. Now a plan is checked
//! by the state that it leaves, whatever command it comes from.

use bailiwick_decide::evaluate;
use bailiwick_fixtures::app::break_glass;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::world::*;
use bailiwick_model::access::Level;
use bailiwick_model::command::*;
use bailiwick_model::ids::*;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Code, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::request::{Ask, Context, Reason, Request, Subject};

const ADMIN: &str = "acme-adm";
const NORTH: &str = "acme-nor";
const DESK_NORTH: &str = "acme-sam";
const EXCEEDS: RejectionCode = RejectionCode::DelegationExceedsOwn;

/// Lets the admin manage the user groups and access controls of the whole org, without holding a
/// scope.
fn keeper(world: &mut World) {
    world.ok(create_set(
        "Groups",
        &[("Administration/User groups", "VCED"), ("Administration/Access controls", "VCED")],
    ));
    world.ok(give("adm", "Groups", "org"));
}

fn controls(group: &str, verb: Verb, all: Vec<Assign>) -> Command {
    Command::AssignControls {
        org: id("acme"),
        group: group.into(),
        verb,
        controls: all,
        users: Vec::new(),
    }
}

fn no(world: &mut World, actor: &str, command: Command) -> Code {
    world.rejection_as(by(actor), command).code
}

fn scope(world: &World, user: &str, scope: &str, place: &str) -> Reason {
    let context = Context { place: Some(place), ..Context::default() };
    evaluate::decide(
        &world.state,
        &Request { org: "acme", subject: Subject::User(user), ask: Ask::Scope { scope }, context },
    )
    .reason
}

/// Outside their own places a user can't use a permission set. They can as soon as somebody moves
/// the store.
#[test]
fn um_4_a_set_at_a_place_that_the_user_may_get_later_is_given_by_its_holders() {
    let mut world = people();
    for place in ["store:north-1", "zone:North"] {
        assert_eq!(no(&mut world, ADMIN, give("sid", "Care", place)), EXCEEDS);
    }
    world.ok(create_set("Orders", &[("Campaign/Workflow", "V")]));
    world.ok_as(by("acme-ann"), give("sid", "Care", "store:north-1"));
    // What was given until then isn't prolonged.
    let friday = |until| Command::AssignSets {
        org: id("acme"),
        user: id("sid"),
        verb: Verb::Add,
        sets: vec![Assign { bounds: until, ..Assign::new("Care").at(places(&["store:north-1"])) }],
        permissions: Vec::new(),
    };
    let bounds = Bounds { not_before: None, not_after: Some(Tick(world.now + 600_000)) };
    world.ok_as(by("acme-ann"), friday(bounds));
    assert_eq!(no(&mut world, ADMIN, friday(Bounds::ALWAYS)), EXCEEDS);
    let past = Bounds { not_before: None, not_after: Some(Tick(world.now - 600_000)) };
    assert_eq!(
        no(&mut world, "acme-ann", friday(past)),
        RejectionCode::BoundsInvalid,
        "it would only take away"
    );
    // Whoever only takes away gives nobody anything.
    world.ok(create_set("Remover", &[("Administration/Stores", "VED")]));
    world.ok(give("nor", "Remover", "zone:North"));
    world.ok(put_users(PutMode::Create, vec![user_row("clerk", &["store:north-2"])]));
    world.ok(give("clerk", "Orders", "zone:North"));
    world.ok_as(by(NORTH), forced(ObjectId::Store(id("acme"), id("north-2"))));
}

#[test]
fn um_4_undoing_a_forced_removal_gives_no_scopes() {
    let mut world = people();
    keeper(&mut world);
    join(&mut world, "adm", "keepers");
    assert_eq!(scope(&world, "adm", "acme.stock", "org"), Reason::PermitScope);
    let removed = world.ok_row(forced(ObjectId::Control(id("acme"), id("stock"))));
    // The undo would restore the control with its scopes, and assign it to the group again.
    assert_eq!(no(&mut world, ADMIN, undo(&removed)), EXCEEDS);
    assert_eq!(scope(&world, "adm", "acme.stock", "org"), Reason::ScopeMissing);
    world.ok(undo(&removed));
    assert_eq!(scope(&world, "adm", "acme.stock", "org"), Reason::PermitScope);
}

#[test]
fn um_4_filling_a_control_and_giving_it_in_one_plan_gives_no_scopes() {
    let mut world = people();
    keeper(&mut world);
    let state = world.acme_state();
    let filled = Control { id: id("new"), name: id("New"), ..(*state.controls["stock"]).clone() };
    let grant = ControlGrant { control: id("new"), places: Vec::new(), bounds: Bounds::ALWAYS };
    let group =
        UserGroup { controls: vec![grant].into(), ..(*state.user_groups["nobody"]).clone() };
    let objects = [Object::Control(filled.into()), Object::UserGroup(group.into())];
    let changes = objects
        .map(|after| bailiwick_model::object::Delta {
            before: world.state.get(&after.id()),
            after: Some(after),
        })
        .to_vec();
    assert_eq!(no(&mut world, ADMIN, Command::Revert { of: Revision(1), changes }), EXCEEDS);
}

#[test]
fn um_4_a_time_limit_is_lifted_only_by_those_who_hold_the_scopes() {
    let mut world = people();
    keeper(&mut world);
    let now = world.now;
    let until = |until: u64| Bounds { not_before: None, not_after: Some(Tick(until)) };
    let stock = |bounds: Bounds| Assign { bounds, ..Assign::new("stock") };
    world.ok(controls("nobody", Verb::Set, vec![stock(until(now + 60_000))]));
    assert_eq!(
        no(&mut world, ADMIN, controls("nobody", Verb::Add, vec![stock(Bounds::ALWAYS)])),
        EXCEEDS
    );
    assert_eq!(
        no(&mut world, ADMIN, controls("nobody", Verb::Add, vec![stock(until(now + 120_000))])),
        EXCEEDS
    );
    // A shorter assignment only takes something away.
    world.ok_as(by(ADMIN), controls("nobody", Verb::Add, vec![stock(until(now + 50_000))]));
    // An assignment that begins later can't be made to begin earlier. A person who holds something
    // until Friday can give it until Friday.
    let later = Bounds { not_before: Some(Tick(now + 90_000)), not_after: None };
    world.ok(controls("nobody", Verb::Set, vec![stock(later)]));
    assert_eq!(
        no(&mut world, ADMIN, controls("nobody", Verb::Add, vec![stock(Bounds::ALWAYS)])),
        EXCEEDS
    );
    world.ok(assign("nor", Verb::Set, &[]));
    let care =
        Assign { bounds: until(now + 600_000), ..Assign::new("Care").at(places(&["zone:North"])) };
    world.ok(Command::AssignSets {
        org: id("acme"),
        user: id("nor"),
        verb: Verb::Set,
        sets: vec![care.clone()],
        permissions: Vec::new(),
    });
    assert_eq!(no(&mut world, NORTH, give("sam", "Care", "zone:North")), EXCEEDS);
    world.ok_as(
        by(NORTH),
        Command::AssignSets {
            org: id("acme"),
            user: id("sam"),
            verb: Verb::Add,
            sets: vec![care],
            permissions: Vec::new(),
        },
    );
}

#[test]
fn um_4_who_keeps_the_groups_of_a_zone_takes_nothing_from_people_elsewhere() {
    let mut world = people();
    world.ok(create_set("Groups", &[("Administration/User groups", "VE")]));
    world.ok(give("nor", "Groups", "zone:North"));
    world.ok(controls("pickers", Verb::Set, vec![Assign::new("orders")]));
    // The control would reach the North only.
    let north =
        || controls("pickers", Verb::Set, vec![Assign::new("orders").at(places(&["zone:North"]))]);
    assert_eq!(no(&mut world, NORTH, north()), RejectionCode::Forbidden);
    for command in [
        controls("pickers", Verb::Remove, vec![Assign::new("orders")]),
        controls("pickers", Verb::Set, Vec::new()),
    ] {
        assert_eq!(no(&mut world, NORTH, command), RejectionCode::Forbidden);
    }
    world.ok(controls(
        "pickers",
        Verb::Set,
        vec![Assign::new("orders").at(places(&["zone:North"]))],
    ));
    world.ok_as(
        by(NORTH),
        controls("pickers", Verb::Add, vec![Assign::new("orders").at(places(&["zone:North-a"]))]),
    );
    world.ok_as(by(NORTH), controls("pickers", Verb::Remove, vec![Assign::new("orders")]));
}

#[test]
fn ac_5_a_control_that_is_added_again_keeps_its_places() {
    let mut world = people();
    let at = |verb: Verb, place: &str, until: Option<u64>| {
        let bounds = Bounds { not_before: None, not_after: until.map(Tick) };
        controls(
            "pickers",
            verb,
            vec![Assign { bounds, ..Assign::new("orders").at(places(&[place])) }],
        )
    };
    let places_of = |world: &World| {
        world.acme_state().user_groups["pickers"]
            .controls
            .iter()
            .flat_map(|grant| grant.places.clone())
            .collect::<Vec<_>>()
    };
    world.ok(at(Verb::Set, "zone:North", None));
    world.ok(at(Verb::Add, "zone:South", None));
    assert_eq!(places_of(&world), places(&["zone:North", "zone:South"]));
    // For a while, and at one of the places only: the group can't have it twice.
    let soon = world.now + 60_000;
    assert_eq!(world.no(at(Verb::Add, "zone:South", Some(soon))), RejectionCode::KeyRepeated);
    // Nor in the whole org for a while: the places would be lost after it.
    assert_eq!(world.no(at(Verb::Add, "org", Some(soon))), RejectionCode::KeyRepeated);
    assert_eq!(places_of(&world), places(&["zone:North", "zone:South"]));
    world.ok(at(Verb::Add, "org", None));
    assert_eq!(places_of(&world), []);
}

#[test]
fn ag_37_moving_a_store_needs_the_right_where_it_leaves_and_where_it_enters() {
    let mut world = people();
    world.ok(concepts(&[("Fair", "")]));
    let edit = |zone: Field<ZoneCode>, concept: Field<ConceptCode>| {
        put_stores(PutMode::Edit, vec![StoreRow { zone, concept, ..StoreRow::new(id("north-1")) }])
    };
    let north = || Field::To(id("North"));
    // Naming the store's present zone doesn't lift the restriction.
    assert_eq!(
        no(&mut world, DESK_NORTH, edit(Field::Keep, Field::To(id("Outlet")))),
        RejectionCode::ConceptUnknown
    );
    assert_eq!(
        no(&mut world, DESK_NORTH, edit(north(), Field::To(id("Outlet")))),
        RejectionCode::ConceptUnknown
    );
    world.ok_as(by(DESK_NORTH), edit(Field::To(id("North-a")), Field::Keep));
    assert_eq!(
        no(&mut world, DESK_NORTH, edit(Field::To(id("South")), Field::Keep)),
        RejectionCode::ZoneUnknown
    );
    // Undoing a move that another person made is no way round it either.
    let moved = world.ok_row(put_stores(
        PutMode::Edit,
        vec![StoreRow { zone: north(), ..StoreRow::new(id("south-1")) }],
    ));
    assert_eq!(no(&mut world, DESK_NORTH, undo(&moved)), RejectionCode::ZoneUnknown);
}

#[test]
fn um_4_a_group_that_reaches_elsewhere_gives_its_new_member_nothing() {
    let mut world = people();
    world.ok(controls("nobody", Verb::Set, vec![Assign::new("stock").at(places(&["zone:South"]))]));
    let members = Command::AssignMembers {
        org: id("acme"),
        group: "nobody".into(),
        verb: Verb::Add,
        users: vec![id("sam")],
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    };
    world.ok_as(by(NORTH), members);
    assert_eq!(scope(&world, "sam", "acme.stock", "zone:South"), Reason::OutOfScope);
}

#[test]
fn um_4_nobody_gets_by_a_moved_store_what_its_giver_does_not_hold() {
    let mut world = people();
    let north_1 = || places(&["store:north-1"]);
    // The member acts in the South, and the store is in the North until somebody moves it.
    world.ok(controls("nobody", Verb::Set, vec![Assign::new("stock").at(north_1())]));
    let members = Command::AssignMembers {
        org: id("acme"),
        group: "nobody".into(),
        verb: Verb::Add,
        users: vec![id("sid")],
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    };
    assert_eq!(no(&mut world, ADMIN, members), EXCEEDS);
    // Nor by an undo that moves the store and gives something there in one entry.
    world.ok(give("adm", "Desk", "org"));
    let state = world.acme_state();
    let (store, sid) =
        (state.stores.get("north-1").expect("a store"), state.users.get("sid").expect("a user"));
    let south = Store { zone: Some(id("South")), ..(**store).clone() };
    let care = SetGrant { set: id("care"), places: north_1(), bounds: Bounds::ALWAYS };
    let with_care = sid.with_more(UserMore { sets: vec![care], ..sid.more().clone() });
    let changes = vec![
        Delta {
            before: Some(Object::Store(store.clone())),
            after: Some(Object::Store(south.into())),
        },
        Delta {
            before: Some(Object::User(sid.clone())),
            after: Some(Object::User(with_care.into())),
        },
    ];
    assert_eq!(no(&mut world, ADMIN, Command::Revert { of: Revision(3), changes }), EXCEEDS);
}

#[test]
fn um_4_what_was_closed_is_opened_again_by_those_who_hold_it() {
    let mut world = people();
    world.ok(create_set(
        "Keeper",
        &[("Administration/Applications", "VE"), ("Administration/Catalogue", "VED")],
    ));
    world.ok(give("adm", "Keeper", "org"));
    let crm = ObjectId::Application(id("acme"), id("crm"));
    world.ok(Command::RegisterApplication {
        org: id("acme"),
        id: id("crm"),
        name: id("CRM"),
        kind: ApplicationType::Application,
        roles: Some(Vec::new()),
        scopes: vec![id("acme.stock")],
        group: None,
        source: None,
        external: false,
        key: None,
    });
    // Its key has leaked.
    world.ok_as(by(ADMIN), suspend(crm.clone()));
    assert_eq!(no(&mut world, ADMIN, resume(crm.clone())), EXCEEDS);
    world.ok(resume(crm));
    // The org's own endpoint shuts the platform's.
    world.ok(put_endpoints(
        PutMode::Create,
        vec![endpoint_row("POST", "/ccadmin/v1/exportProcess", "")],
    ));
    let shut = ObjectId::Endpoint(id("acme"), id("POST /ccadmin/v1/exportProcess"));
    assert_eq!(no(&mut world, ADMIN, remove(shut.clone())), EXCEEDS);
    world.ok(forced(shut));
}

#[test]
fn um_4_an_endpoint_is_opened_to_people_by_those_who_reach_it() {
    let mut world = people();
    world.ok(create_set("Catalogue", &[("Administration/Catalogue", "VCE")]));
    world.ok(give("adm", "Catalogue", "org"));
    let row = || endpoint_row("GET", "/v2/webhooks", "");
    let edit = |row: EndpointRow| put_endpoints(PutMode::Edit, vec![row]);
    assert_eq!(no(&mut world, ADMIN, edit(EndpointRow { open: Some(true), ..row() })), EXCEEDS);
    assert_eq!(
        no(
            &mut world,
            ADMIN,
            edit(EndpointRow { scopes: Field::To(vec![id("acme.stock")]), ..row() })
        ),
        EXCEEDS
    );
    assert_eq!(
        no(
            &mut world,
            ADMIN,
            edit(EndpointRow {
                permissions: Field::To(vec![id("Member Care/Customer Profile:view")]),
                ..row()
            })
        ),
        EXCEEDS
    );
    world.ok_as(by(ADMIN), edit(EndpointRow { name: Field::To(id("Webhooks")), ..row() }));
    // A new endpoint may not take over calls from this one, and this one may not be removed if
    // another would then answer its calls.
    let beside = EndpointRow { open: Some(true), ..endpoint_row("DELETE", "/v2/webhooks/all", "") };
    assert_eq!(no(&mut world, ADMIN, put_endpoints(PutMode::Create, vec![beside])), EXCEEDS);
    world.ok(put_endpoints(
        PutMode::Import,
        vec![EndpointRow { open: Some(true), ..endpoint_row("GET", "/v2/{any}", "") }],
    ));
    world.ok(create_set("Remover", &[("Administration/Catalogue", "D")]));
    world.ok(give("adm", "Remover", "org"));
    assert_eq!(
        no(&mut world, ADMIN, remove(ObjectId::Endpoint(id("acme"), id("GET /v2/webhooks")))),
        EXCEEDS
    );
    // A person who may call the endpoint may open it to others.
    world.ok(edit(EndpointRow { scopes: Field::To(vec![id("acme.stock")]), ..row() }));
    join(&mut world, "adm", "keepers");
    world.ok_as(
        by(ADMIN),
        edit(EndpointRow {
            scopes: Field::To(vec![id("acme.stock"), id("order.order_read")]),
            ..row()
        }),
    );
    // An endpoint that requires all of several scopes admits fewer people. Requiring fewer of them
    // admits more.
    let all = |scopes: &[&str]| EndpointRow {
        scopes: Field::To(scopes.iter().map(|scope| id(scope)).collect()),
        all_scopes: Some(true),
        ..row()
    };
    world.ok_as(by(ADMIN), edit(all(&["acme.stock", "order.order_read"])));
    let loose = EndpointRow { all_scopes: Some(false), ..row() };
    assert_eq!(no(&mut world, ADMIN, edit(loose)), EXCEEDS);
}

/// Lets the admin manage the catalogue of endpoints, without holding a scope.
fn cataloguer() -> World {
    let mut world = people();
    world.ok(create_set("Catalogue", &[("Administration/Catalogue", "VCED")]));
    world.ok(give("adm", "Catalogue", "org"));
    world
}

#[test]
fn um_4_no_other_endpoint_hides_what_an_endpoint_opens() {
    let mut world = cataloguer();
    let (edit, create) = (
        |row| put_endpoints(PutMode::Edit, vec![row]),
        |row| put_endpoints(PutMode::Create, vec![row]),
    );
    let open = |path: &str| EndpointRow { open: Some(true), ..endpoint_row("GET", path, "") };
    // Closed ones beside it, whose templates match the same examples.
    for path in ["/v2/coupons/{id}", "/v2/coupons/_", "/v2/files/{rest+}", "/v2/files/{id}"] {
        world.ok_as(by(ADMIN), create(endpoint_row("GET", path, "")));
    }
    assert_eq!(no(&mut world, ADMIN, edit(open("/v2/coupons/{id}"))), EXCEEDS);
    assert_eq!(no(&mut world, ADMIN, edit(open("/v2/files/{rest+}"))), EXCEEDS);
    // What is open already is opened again by anybody, but not where it takes calls from one that
    // isn't open.
    world.ok(create(open("/{tenant}/{x}")));
    world.ok(create(EndpointRow {
        scopes: Field::To(vec![id("acme.stock")]),
        ..endpoint_row("GET", "/{tenant}/reports", "")
    }));
    world.ok_as(by(ADMIN), create(open("/acme/offers")));
    assert_eq!(no(&mut world, ADMIN, create(open("/acme/{x}"))), EXCEEDS);
    // Calls with more segments than an endpoint takes are nobody's yet.
    world.ok_as(by(ADMIN), create(endpoint_row("GET", "/v2/notes/{id}", "")));
    assert_eq!(no(&mut world, ADMIN, create(open("/v2/notes/{rest+}"))), EXCEEDS);
}

#[test]
fn um_4_an_endpoint_is_compared_with_those_that_get_its_calls() {
    let mut world = cataloguer();
    let with = |path: &str, scope: &str| EndpointRow {
        scopes: Field::To(vec![id(scope)]),
        ..endpoint_row("GET", path, "")
    };
    let create = |row| put_endpoints(PutMode::Create, vec![row]);
    world.ok(create(endpoint_row("GET", "/v3/{rest+}", "")));
    world.ok(create(with("/v3/orders/{id}", "order.order_read")));
    // All its calls were those of `/v3/orders/{id}`, and none of them those of `/v3/{rest+}`.
    world.ok_as(by(ADMIN), create(with("/v3/orders/export", "order.order_read")));
    assert_eq!(
        no(&mut world, ADMIN, create(with("/v3/orders/{id}/lines", "order.order_read"))),
        EXCEEDS
    );
    world.ok(put_endpoints(
        PutMode::Edit,
        vec![EndpointRow { open: Some(true), ..endpoint_row("GET", "/v3/{rest+}", "") }],
    ));
    world.ok_as(by(ADMIN), remove(ObjectId::Endpoint(id("acme"), id("GET /v3/orders/export"))));
    assert_eq!(
        no(&mut world, ADMIN, remove(ObjectId::Endpoint(id("acme"), id("GET /v3/orders/{}")))),
        EXCEEDS
    );
}

#[test]
fn um_4_an_endpoint_is_opened_by_access_groups_only_by_those_who_edit_them() {
    let mut world = cataloguer();
    let to = |resource: &str| {
        put_endpoints(PutMode::Edit, vec![endpoint_row("DELETE", "/v2/webhooks/{id}", resource)])
    };
    let put = |path: &str, resource: &str| {
        put_endpoints(PutMode::Import, vec![endpoint_row("GET", path, resource)])
    };
    let gone = |path: &str| remove(ObjectId::Endpoint(id("acme"), id(&format!("GET {path}"))));
    // A new API gets a resource of its own, which no store has. Admin has all, also what is to
    // come.
    world.ok(allocate(&["north-2"], Some("Admin")));
    world.ok_as(by(ADMIN), put("/v2/gifts", "Gift"));
    world.ok_as(by(ADMIN), to("Gift"));
    // All stores but one have the group POS, which reads and writes points.
    let rejection = world.rejection_as(by(ADMIN), to("Points"));
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (
            EXCEEDS.into(),
            "endpoint DELETE /v2/webhooks/{} through access groups that you may not edit"
        )
    );
    assert_eq!(no(&mut world, ADMIN, put("/v2/badges", "Points")), EXCEEDS);
    // What POS could call before, it may call by another endpoint.
    world.ok_as(by(ADMIN), put("/v2/points/export", "Points"));
    world.ok_as(by(ADMIN), gone("/v2/points/export"));
    // The calls of an endpoint that is removed fall to the next one. Nor is there a way in two
    // steps.
    world.ok_as(by(ADMIN), put("/v2/points/secret", "Gift"));
    assert_eq!(no(&mut world, ADMIN, gone("/v2/points/secret")), EXCEEDS);
    world.ok_as(by(ADMIN), gone("/v2/gifts"));
    assert_eq!(no(&mut world, ADMIN, put("/v2/gifts", "Points")), EXCEEDS);
    // A group of the org counts as soon as somebody has it.
    world.ok(create_group("Kiosk", &[("Gift", "R")]));
    world.ok_as(by(ADMIN), put("/v2/gifts", "Gift"));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    assert_eq!(no(&mut world, ADMIN, put("/v2/gifts/{id}", "Gift")), EXCEEDS);
    // During break-glass too: the store gets it back.
    let mut broken = envelope(
        request(world.now, 700),
        operator(),
        world.now,
        break_glass(&["north-1"], "Admin", 3_600_000),
    );
    broken.reason = Some("the till burns".into());
    assert!(world.execute(&broken).row.is_some());
    assert_eq!(no(&mut world, ADMIN, put("/v2/gifts/{id}", "Gift")), EXCEEDS);
    world.ok(create_set("Allocator", &[("Administration/Access groups", "VE")]));
    world.ok(give("adm", "Allocator", "org"));
    world.ok_as(by(ADMIN), put("/v2/gifts/{id}", "Gift"));
    world.ok_as(by(ADMIN), to("Points"));
}

#[test]
fn um_4_own_scopes_are_not_widened_to_the_instances_of_others() {
    let mut world = cataloguer();
    world.ok(create_scope("acme.own", true));
    let row = || endpoint_row("POST", "/v2/orders/{id}/cancel", "");
    world.ok(put_endpoints(
        PutMode::Create,
        vec![EndpointRow { scopes: Field::To(vec![id("acme.own")]), ..row() }],
    ));
    let edit = |row: EndpointRow| put_endpoints(PutMode::Edit, vec![row]);
    assert_eq!(
        no(&mut world, ADMIN, edit(EndpointRow { instance: Some(false), ..row() })),
        EXCEEDS
    );
    world.ok(edit(EndpointRow { instance: Some(false), level: Some(Level::Read), ..row() }));
    assert_eq!(
        no(&mut world, ADMIN, edit(EndpointRow { level: Some(Level::Write), ..row() })),
        EXCEEDS
    );
    world.ok_as(by(ADMIN), edit(EndpointRow { instance: Some(true), ..row() }));
}

fn create_scope(name: &str, own: bool) -> Command {
    Command::CreateScope { org: id("acme"), id: id(name), description: "".into(), own }
}

#[test]
fn an_endpoint_keeps_the_method_of_its_id() {
    let mut world = people();
    let old = world.acme_state().endpoints["GET /v2/webhooks"].clone();
    let forged = Object::Endpoint(Endpoint { method: "POST".into(), ..(*old).clone() }.into());
    let change =
        bailiwick_model::object::Delta { before: Some(Object::Endpoint(old)), after: Some(forged) };
    assert_eq!(
        world.no(Command::Revert { of: Revision(1), changes: vec![change] }),
        RejectionCode::EndpointInvalid
    );
}

#[test]
fn app_4_no_endpoint_of_an_org_takes_calls_that_are_never_for_applications() {
    let mut world = people();
    let create =
        |method, path| put_endpoints(PutMode::Create, vec![endpoint_row(method, path, "")]);
    let taking = [
        ("PUT", "/ccadmin/v1/applicationIds/{id}"),
        ("PUT", "/ccadmin/v1/applicationIds/erp"),
        ("HEAD", "/ccadmin/v1/applicationIds"),
        ("HEAD", "/{rest+}"),
    ];
    for (method, path) in taking {
        assert_eq!(
            world.no(create(method, path)),
            RejectionCode::EndpointInvalid,
            "{method} {path}"
        );
    }
    // Those of the platform win over these.
    for path in ["/ccadmin/v1/applications/{id}", "/{a}/{b}/{c}/{d}", "/{rest+}"] {
        world.ok(create("PUT", path));
    }
}

#[test]
fn ag_37_a_store_that_leaves_its_zone_needs_the_right_in_the_org() {
    let mut world = people();
    world.ok(put_stores(
        PutMode::Edit,
        vec![StoreRow { concept: Field::To(id("Outlet")), ..StoreRow::new(id("north-1")) }],
    ));
    let out = || {
        put_stores(
            PutMode::Edit,
            vec![StoreRow { zone: Field::Clear, ..StoreRow::new(id("north-1")) }],
        )
    };
    world.ok(suspend(zone_id("North")));
    assert_eq!(no(&mut world, DESK_NORTH, out()), RejectionCode::Forbidden);
    world.ok(out());
}

/// Objects name each other by id: a name in the place of one would deny every call of the store.
#[test]
fn ag_16_a_store_that_is_put_names_its_group_by_id() {
    let mut world = people();
    let store = Store { group: Some(id("Old")), ..(**world.store("north-1")).clone() };
    let change = bailiwick_model::object::Delta {
        before: world.state.get(&store_id("north-1")),
        after: Some(Object::Store(store.into())),
    };
    for command in [
        Command::Revert { of: Revision(1), changes: vec![change.clone()] },
        Command::Apply { org: id("acme"), changes: vec![change] },
    ] {
        assert_eq!(world.no(command), RejectionCode::GroupUnknown);
    }
}
