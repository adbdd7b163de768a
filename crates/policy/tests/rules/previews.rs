//! A preview's impact is exact for every command: it says that nobody's access changes if and only
//! if no answer differs, now or later.

use bailiwick_fixtures::ac::*;
use bailiwick_fixtures::app::{DAY, HOUR, break_glass, create_role, register, rotate};
use bailiwick_fixtures::proposals::{approve, propose};
use bailiwick_fixtures::sequences;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::*;
use bailiwick_policy::document::Document;
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::{AuditRow, Outcome};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_testkit::answers::check_impact;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use crate::documents::document::difference;

const SCOPES: [&str; 5] = [
    "order.order_read",
    "order.order_manage",
    "order.order_readOwn",
    "order.export",
    "crate.crate_manageOwn",
];
const STORES: [&str; 3] = ["north-1", "north-2", "south-1"];
const GROUPS: [&str; 4] = ["POS", "Admin", "Kiosk", "Old"];
const MODULES: [&str; 4] = [
    "Member Care/Customer Profile",
    "Member Care/Customer PII",
    "Administration/Stores",
    "Campaign/Workflow",
];

/// A step of a random history. Some steps depend on earlier ones.
#[derive(Clone, Debug)]
enum Wish {
    Does(Command),
    /// The command is proposed by one person and approved by another.
    Proposes(Command),
    /// Undoes an earlier entry.
    Undoes(usize),
    /// Applies the file of an earlier state.
    Applies(usize, bool),
    Waits(u64),
}

fn moment() -> impl Strategy<Value = Option<Tick>> {
    option::weighted(0.3, (0u64..40).prop_map(|hours| Tick(START + hours * HOUR)))
}

fn bounds() -> impl Strategy<Value = Bounds> {
    (moment(), moment()).prop_map(|(not_before, not_after)| Bounds { not_before, not_after })
}

fn places() -> impl Strategy<Value = Vec<Place>> {
    vec(
        select(
            &["org", "zone:north", "zone:south", "concept:cafe", "store:north-1", "store:south-1"]
                [..],
        )
        .prop_map(|place| place.parse().expect("a place")),
        0..3,
    )
}

fn assigned(names: &'static [&'static str]) -> impl Strategy<Value = Vec<Assign>> {
    let one = (select(names), places(), bounds())
        .prop_map(|(name, places, bounds)| Assign { bounds, ..Assign::new(name).at(places) });
    vec(one, 0..3)
}

fn verb() -> impl Strategy<Value = Verb> {
    select(&[Verb::Add, Verb::Add, Verb::Set, Verb::Remove][..])
}

fn users() -> impl Strategy<Value = Vec<UserId>> {
    vec(select(&["eve", "sam", "bob"][..]).prop_map(id), 1..3)
}

fn endpoint() -> impl Strategy<Value = Command> {
    let path = select(
        &[
            "/v2/customers",
            "/v2/customers/{id}",
            "/v2/customers/export",
            "/v2/{any}",
            "/ccadmin/v1/sites/{id}",
            "/v2/customers/{id}/{part}",
        ][..],
    );
    let module = select(&MODULES[..]);
    let routes = (
        option::weighted(0.2, any::<bool>()),
        option::weighted(0.4, vec(select(&SCOPES[..]), 0..3)),
        option::weighted(0.2, module),
        any::<bool>(),
    );
    let row = (
        select(&["GET", "POST", "HEAD"][..]),
        path,
        option::of(select(&["Customer", "Points", ""][..])),
        option::of(any::<bool>()),
        routes,
    );
    row.prop_map(|(method, path, resource, reads, (open, scopes, module, all))| {
        let field = |resource: &str| {
            if resource.is_empty() { Field::Clear } else { Field::To(id(resource)) }
        };
        let level = reads.map(|reads| {
            if reads {
                bailiwick_policy::access::Level::Read
            } else {
                bailiwick_policy::access::Level::Write
            }
        });
        let scopes = scopes.map_or(Field::Keep, |scopes| Field::To(scope_ids(&scopes)));
        let permissions = module.map_or(Field::Keep, |module| {
            Field::To(vec![format!("{module}:view").parse().expect("a permission")])
        });
        let resource = resource.map_or(Field::Keep, field);
        import(vec![EndpointRow {
            resource,
            level,
            open,
            scopes,
            permissions,
            all_scopes: Some(all),
            ..EndpointRow::new(method, path)
        }])
    })
}

fn command() -> impl Strategy<Value = Command> {
    let org = || id::<OrgCode>("acme");
    let application = || select(&["crm", "erp"][..]);
    let scopes = || vec(select(&SCOPES[..]), 1..3);
    let roles = || {
        assigned(&["ora.extensionsPrivilege", "ora.advancedApplicationPlusExtensionsRole", "sites"])
    };
    let store = || select(&STORES[..]);
    let sited = (store(), select(&["north", "south"][..]), option::of(Just("cafe"))).prop_map(
        |(code, zone, concept)| {
            let concept = concept.map_or(Field::Clear, |code| Field::To(id(code)));
            put_stores(
                PutMode::Edit,
                vec![StoreRow { zone: Field::To(id(zone)), concept, ..StoreRow::new(id(code)) }],
            )
        },
    );
    let acting = (users(), places()).prop_map(move |(users, places)| Command::PutUsers {
        org: org(),
        mode: PutMode::Edit,
        rows: users
            .into_iter()
            .map(|user| UserRow { places: Field::To(places.clone()), ..UserRow::new(user) })
            .collect(),
    });
    let places = prop_oneof![
        2 => sited,
        1 => acting,
        2 => (store(), select(&GROUPS[..]), 1u64..30).prop_map(|(store, group, hours)| break_glass(&[store], group, hours * HOUR)),
        2 => (store(), option::of(select(&GROUPS[..])), any::<bool>()).prop_map(|(store, group, observe)| match allocate(&[store], group) {
            Command::Allocate { org, stores, tills, group, .. } => Command::Allocate { org, stores, tills, observe: observe && group.is_some(), group },
            other => other,
        }),
        2 => (select(&["Kiosk", "Old"][..]), select(&["Customer", "Points"][..]), select(&["R", "W", "RW", "-"][..])).prop_map(|(group, resource, levels)| edit_group(group, &[(resource, levels)])),
        1 => (store(), any::<bool>()).prop_map(|(store, on)| if on { resume(store_id(store)) } else { suspend(store_id(store)) }),
    ];
    let people = prop_oneof![
        1 => scopes().prop_map(|scopes| edit_control("Clerks", Verb::Set, &scopes)),
        3 => (select(&["Sellers", "Night"][..]), verb(), assigned(&["Clerks", "ORDERS_VIEWER"])).prop_map(|(group, verb, given)| controls(group, verb, given)),
        3 => (select(&["Sellers", "Night"][..]), verb(), users(), bounds()).prop_map(|(group, verb, users, bounds)| {
            members_until(group, verb, &users.iter().map(UserId::as_str).collect::<Vec<_>>(), bounds)
        }),
        3 => (select(&["eve", "sam"][..]), verb(), assigned(&["desk", "membercare-activate"])).prop_map(move |(user, verb, sets)| Command::AssignSets {
            org: org(), user: id(user), verb, sets, permissions: Vec::new(),
        }),
        1 => Just(create_scope("order.other")),
        1 => Just(create_entity("boat")),
    ];
    let applications = prop_oneof![
        2 => (application(), option::of(vec(Just("sites"), 0..2))).prop_map(|(name, roles)| register(name, roles.as_deref())),
        2 => (application(), verb(), roles()).prop_map(move |(application, verb, roles)| Command::AssignRoles { org: org(), application: id(application), verb, roles }),
        2 => (application(), 100u8..110, option::of(Just(2 * DAY)), option::of(Just(HOUR))).prop_map(|(name, byte, lasts, overlap)| rotate(name, byte, lasts, overlap)),
        2 => (100u8..110).prop_map(|byte| revoke(&format!("key-{byte}"))),
        1 => application().prop_map(|name| suspend(ObjectId::Application(id("acme"), id(name)))),
        1 => application().prop_map(|name| resume(ObjectId::Application(id("acme"), id(name)))),
    ];
    prop_oneof![2 => sequences::command(), 3 => endpoint(), 3 => places, 4 => people, 3 => applications]
}

fn wish() -> impl Strategy<Value = Wish> {
    prop_oneof![
        12 => command().prop_map(Wish::Does),
        1 => command().prop_map(Wish::Proposes),
        3 => (0usize..20).prop_map(Wish::Undoes),
        1 => (0usize..20, any::<bool>()).prop_map(|(which, prune)| Wish::Applies(which, prune)),
        2 => (1u64..12).prop_map(|hours| Wish::Waits(hours * HOUR)),
    ]
}

/// Acme with some of everything, a small catalogue, and no other org.
fn begin() -> World {
    let mut world = acme_people();
    world.ok(zones(&[("north", ""), ("south", "")]));
    world.ok(concepts(&[("cafe", "")]));
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(create_group("Old", &[("Points", "W")]));
    world.ok(create_scope("order.export"));
    world.ok(create_entity("crate"));
    world.ok(create_control("Clerks", &["order.export"]));
    world.ok(create_user_group("Sellers"));
    world.ok(create_user_group("Night"));
    world.ok(create_role("sites", &["endpoint.ccadmin.getSite", "ora.extensionsPrivilege"]));
    let grants = [(MODULES[0], "VE"), (MODULES[1], "V")]
        .map(|(module, actions)| ModuleGrant { module: id(module), actions: id(actions) });
    world.ok(Command::CreateSet {
        org: id("acme"),
        name: id("Desk"),
        description: "".into(),
        grants: grants.to_vec(),
        clone_of: None,
    });
    world.state.remove(&ObjectId::Org(id("beta")));
    let mut platform = (*world.state.platform).clone();
    platform.endpoints.retain(|endpoint| {
        ["/sites", "/applicationIds/"].iter().any(|part| endpoint.id.as_str().contains(part))
    });
    platform.modules.retain(|module| MODULES.contains(&module.id.as_str()));
    platform.scopes.retain(|scope| ["order", "site"].contains(&scope.domain.as_str()));
    platform.domains.retain(|domain| ["order", "site"].contains(&domain.id.as_str()));
    world.state.put(&Object::Platform(platform.into()));
    world
}

/// The state after a tick has moved time to a later moment.
fn ticked(state: &State, moment: Tick) -> State {
    let mut state = state.clone();
    execute(
        &mut state,
        &envelope(request(moment.0, 77_777), Actor::System, moment.0, Command::Tick { to: moment }),
    );
    state
}

/// Plays the steps, and compares each preview with the effect of its command. Returns how many
/// previews said that nobody's access changes, and how many said that it does.
fn play(wishes: &[Wish], first: usize) -> Result<(u64, u64), TestCaseError> {
    let mut world = begin();
    let (mut rows, mut states): (Vec<AuditRow>, Vec<State>) =
        (Vec::new(), vec![world.state.clone()]);
    let (mut none, mut some) = (0, 0);
    for (number, wish) in wishes.iter().enumerate() {
        let mut command = match wish {
            Wish::Does(command) | Wish::Proposes(command) => command.clone(),
            Wish::Undoes(which) if !rows.is_empty() => undo(&rows[which % rows.len()]),
            Wish::Applies(which, prune) => difference(
                &world.state,
                &Document::from_org(&states[which % states.len()].orgs["acme"]),
                *prune,
            ),
            Wish::Waits(ms) => {
                world.now += ms;
                world.ok_as(Actor::System, Command::Tick { to: Tick(world.now + 1_000) });
                continue;
            }
            Wish::Undoes(_) => continue,
        };
        if let Wish::Proposes(_) = wish {
            world.try_as(by("acme-ann"), propose(command.clone()));
            let Some((proposal, _)) = world.acme_state().proposals.get_max() else { continue };
            command = approve(*proposal);
        }
        world.now += 1_000;
        let shown = preview(
            &world.state,
            &operator(),
            std::slice::from_ref(&command),
            Tick(world.now),
            true,
        );
        let before = world.state.clone();
        let mut envelope =
            envelope(request(world.now, 50_000 + number as u64), operator(), world.now, command);
        envelope.reason = Some("a test".into());
        let executed = world.execute(&envelope);
        prop_assert_eq!(
            shown.rejected.is_none(),
            matches!(executed.outcome, Outcome::Committed { .. })
        );
        let of_acme = executed
            .changes
            .iter()
            .all(|change| change.org().is_none_or(|org| org.as_str() == "acme"));
        if !executed.changes.is_empty() && of_acme {
            let result =
                check_impact((&before, &world.state), "acme", &shown.impact, &ticked, (97, first));
            result
                .map_err(|why| TestCaseError::fail(format!("{why}\nby {:?}", envelope.command)))?;
            *(if shown.impact.is_none() { &mut none } else { &mut some }) += 1;
        }
        rows.extend(executed.row);
        states.push(world.state.clone());
    }
    Ok((none, some))
}

proptest! {
    /// AG-21: this also holds for undos, files and approvals, and for what begins or ends later.
    #[test]
    fn a_preview_says_what_a_command_does(wishes in vec(wish(), 1..12), first in 0usize..97) {
        play(&wishes, first)?;
    }
}
