//! Who may manage followers, and what their copies hold.

use bailiwick_fixtures::proposals::{approve, two_owners, two_owners_with_approval};
use bailiwick_fixtures::temporary_places::{hours, promote};
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::follower;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{
    AttachmentEdit, AttachmentKind, AttachmentValue, CredentialKind, Delta,
};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::permission::Action;
use bailiwick_policy::plan::plan;
use bailiwick_policy::report::fleet;
use bailiwick_policy::report::fleet::{Contact, Contacts, FollowerStatus, OldCopy, Standing};
use bailiwick_policy::report::projection::{Part, Projector, assemble};
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use serde_json::json;

use crate::conditions::apply;
use crate::staff::temporary_places::advance;

pub fn parts(state: &State, follower: &Follower) -> [Part; 2] {
    let projector = Projector::new(state, &state.orgs["acme"]);
    [projector.common(|_, _| Vec::new()), projector.local(follower)].map(|it| it.redact())
}

pub fn copy_of(state: &State, follower: &Follower) -> State {
    assemble(parts(state, follower).each_ref(), state.revision, state.clock)
}

fn at(place: &str) -> Follower {
    Follower::new(id(place))
}

fn create(name: &str, byte: u8, settings: Follower) -> Command {
    follower::create(&id("acme"), [(id(name), secret(byte), settings)]).into_command()
}

fn edit(name: &str, settings: Follower) -> Command {
    settings.into_edit(id(name)).into_command(id("acme"))
}

/// Has the follower `shop` at the store `dover`. Whatever it must not get contains `zz`.
fn shops() -> World {
    let mut world = two_owners();
    let both = json!(["store:dover", "store:zzstore"]);
    world.ok(apply(&world, json!({
        "zones": {"kent": {"name": "zz Kent"}, "zzzone": {"name": "zz"}},
        "stores": {
            "dover": {"name": "zz Dover", "zone": "kent", "labels": {"zzkey": "zzvalue"}, "details": {"external_ids": ["zzid"]}},
            "zzstore": {"name": "zz", "zone": "zzzone"},
        },
        "modules": {"Till/Refunds": "V"},
        "permission-sets": {"till": {"name": "zz Till", "description": "zz", "grants": {"Till/Refunds": "V"}}},
        "entities": {"pay": "zz Pay"},
        "scopes": {"pay.small": {"description": "zz"}},
        "action-tables": {"pay": {"rows": [{"action": "issue", "require": ["creator != subject"], "scopes": ["pay.small"]}]}},
        "access-controls": {"pay": {"name": "zz Pay", "scopes": ["pay.small"]}},
        "user-groups": {
            "staff": {"name": "zz Staff", "controls": [{"id": "pay", "at": both}], "permission-sets": [{"id": "till", "at": both}]},
            "zzgroup": {"name": "zz"},
        },
        "users": {
            "kit": {"name": "zz Kit", "type": "standard", "email": "zzkit@shop.example", "external-id": "E7", "places": both,
                "groups": [{"id": "staff"}], "permission-sets": [{"id": "till", "at": ["store:zzstore"]}]},
            "zzuser": {"name": "zz", "type": "standard", "places": ["zone:zzzone"], "groups": [{"id": "staff"}, {"id": "zzgroup"}]},
            "zzowner": {"name": "zz", "type": "owner"},
            "zzoffice": {"name": "zz", "type": "standard", "places": ["org"]},
        },
    })));
    world.ok(create("shop", 90, at("store:dover")));
    world
}

#[track_caller]
fn assert_invalid(world: &mut World, command: Command) {
    let rejection = world.rejection(command);
    assert!(rejection.code == RejectionCode::FollowerInvalid, "{rejection}");
}

#[test]
fn excluded_data_appears_in_no_byte_of_a_copy() {
    let mut world = shops();
    world.ok(bailiwick_fixtures::people::invite("kit", "zzcode", 91, 86_400_000));
    world.proposed("acme-ann", stores(&["zzproposed"]));
    let sent = serde_json::to_string(&parts(&world.state, &at("store:dover"))).expect("JSON");
    for marker in ["zz", "beta", "acme-gate", "acme-ann", "north-1", "\"sam\""] {
        assert!(!sent.contains(marker), "{:?}", sent.split(',').find(|it| it.contains(marker)));
    }
    assert!(["\"kit\"", "E7", "dover", "erp-key"].iter().all(|it| sent.contains(it)));
}

#[test]
fn a_name_that_a_copy_lacks_does_not_pass_for_someone_else() {
    let may_refund = |state: &State, creator| {
        let asked = Asked::Action(Box::new(ActionResource::new("pay", "issue")));
        let context =
            Context { place: Some("store:dover"), created_by: Some(creator), ..Context::default() };
        let target = asked.target(state, "acme", context, || None);
        let selected =
            target.select("acme", Subject::User("kit"), |it| evaluate::decide(state, it));
        evaluate::decide(state, &selected.request).verdict() == Verdict::Permit
    };
    let (mut world, mut follower) = (shops(), at("store:dover"));
    let creators = ["zzuser", "other@shop.example", "zzkit@shop.example", "E7"];
    let answers = |state: &State| creators.map(|creator| may_refund(state, creator));
    assert_eq!(answers(&copy_of(&world.state, &follower)), [true, false, false, false]);
    follower.emails = true;
    assert_eq!(answers(&copy_of(&world.state, &follower)), answers(&world.state));

    world.ok(apply(&world, json!({"users": {"kit": {"external-id": "Twin@shop.example"}}})));
    world.ok(apply(&world, json!({"users": {"zzuser": {"email": "twin@shop.example"}}})));
    let copy = copy_of(&world.state, &follower);
    assert_eq!(
        bailiwick_policy::decide::names::users(&copy.orgs["acme"], "Twin@shop.example"),
        [None; 3]
    );
    assert!(!may_refund(&copy, "user:Twin@shop.example"));
}

#[test]
fn a_future_place_starts_and_ends_in_an_old_copy() {
    let mut world = shops();
    world.ok(promote("sid", "till", &["store:dover"], hours(1, 3)));
    let mut copy = copy_of(&world.state, &at("store:dover"));
    let check = Request {
        org: "acme",
        subject: Subject::User("sid"),
        ask: Ask::Module { module: "Till/Refunds", action: Action::View },
        context: Context { place: Some("store:dover"), ..Context::default() },
    };
    assert_eq!(evaluate::decide(&copy, &check).verdict(), Verdict::Deny);
    for (hour, verdict) in [(2, Verdict::Permit), (4, Verdict::Deny)] {
        advance(&mut world, hour);
        let tick = envelope(
            request(world.now, 0),
            Actor::System,
            world.now,
            Command::Tick { to: Tick(world.now) },
        );
        copy = plan(&copy, &tick, Tick(world.now)).expect("a tick").after.expect("a change");
        assert_eq!(
            [&copy, &world.state].map(|it| evaluate::decide(it, &check).verdict()),
            [verdict; 2]
        );
    }
}

#[test]
fn a_followers_key_can_do_nothing_and_never_becomes_another_kind() {
    let mut world = shops();
    assert!(!world.viewer("shop").may_check(&world.state, "acme", Subject::User("kit"), None));
    world.rejection_as(by("shop"), stores(&["new"]));
    let (target, kind) = (ObjectId::Credential(id("shop")), AttachmentKind::Follower);
    let removal = Delta { before: world.state.get(&kind.id(&id("acme"), &target)), after: None };
    world.rejection(
        Mutation::Apply { org: id("acme"), changes: vec![removal.clone()] }.into_command(),
    );
    let of = world.state.revision;
    assert_invalid(&mut world, Mutation::Revert { of, changes: vec![removal] }.into_command());
    assert_invalid(
        &mut world,
        AttachmentEdit::Clear { target: target.clone(), kind }.into_command(id("acme")),
    );
    world.rejection(
        AttachmentEdit::Set { target, value: AttachmentValue::SearchRight }
            .into_command(id("acme")),
    );
    assert_invalid(&mut world, edit("acme-gate", at("org")));
}

#[test]
fn only_owners_manage_followers_and_only_a_revocation_needs_no_approval() {
    let mut world = shops();
    for command in [create("other", 91, at("org")), edit("shop", at("org")), revoke("shop")] {
        world.rejection_as(by("acme-adm"), command.clone());
        world.rejection_as(by("beta-ann"), command);
    }
    let mut world = two_owners_with_approval();
    let many = (100..140).map(|byte| (id(&format!("f{byte}")), secret(byte), at("org")));
    for command in
        [follower::create(&id("acme"), many).into_command(), edit("f100", at("zone:North"))]
    {
        world.rejection_as(by("acme-ann"), command.clone());
        let proposal = world.proposed("acme-ann", command);
        world.ok_as(by("acme-bob"), approve(proposal));
    }
    world.ok_as(by("acme-ann"), revoke("f100"));
    assert_eq!(world.state.followers(world.acme_state()).count(), 39);
}

#[test]
fn settings_are_validated_and_an_edit_can_be_undone() {
    let mut world = shops();
    for point in ["beta-gate", "acme-ann", "shop", "unknown"] {
        let mut settings = at("org");
        settings.enforcement_points.insert(id(point));
        assert_invalid(&mut world, edit("shop", settings));
    }
    for seconds in [59, 30 * 86_400 + 1, u64::MAX] {
        let mut settings = at("org");
        settings.offline_seconds = seconds;
        assert_invalid(&mut world, edit("shop", settings));
    }
    world.rejection(edit("shop", at("store:empty")));
    world.ok(stores(&["empty"]));
    let moved = world.ok_row(edit("shop", at("store:empty")));
    assert_invalid(&mut world, remove(store_id("empty")));
    world.ok(undo(&moved));
    world.ok(remove(store_id("empty")));
}

pub fn gateway(name: &str, byte: u8, place: Option<&str>) -> Command {
    let kind = CredentialKind::EnforcementPoint { org: id("acme"), place: place.map(id) };
    Command::CreateCredential { id: id(name), label: id(name), kind, secret: secret(byte) }
}

fn accepting(place: &str, point: &str) -> Follower {
    let mut settings = at(place);
    settings.enforcement_points.insert(id(point));
    settings
}

#[test]
fn a_follower_accepts_only_keys_whose_stated_place_covers_its_own() {
    let mut world = shops();
    world.rejection(gateway("lost", 91, Some("store:nowhere")));
    world.ok(gateway("dover", 92, Some("store:dover")));
    world.ok(gateway("central", 93, Some("org")));

    assert_invalid(&mut world, edit("shop", accepting("store:dover", "acme-gate")));
    assert_invalid(&mut world, edit("shop", accepting("zone:kent", "dover")));
    world.ok(edit("shop", accepting("store:dover", "central")));
    world.ok(edit("shop", accepting("store:dover", "dover")));
    assert_invalid(&mut world, edit("shop", accepting("store:zzstore", "dover")));
}

#[test]
fn version_5_stores_no_place_and_its_followers_keep_their_keys() {
    let mut world = shops();
    world.state.cluster_version = ClusterVersion::V5;
    let rejection = world.rejection(gateway("dover", 91, Some("store:dover")));
    assert!(rejection.code == RejectionCode::VersionRequired, "{rejection}");
    world.ok(edit("shop", accepting("store:dover", "acme-gate")));

    world.state.cluster_version = ClusterVersion::V6;
    let mut settings = accepting("store:dover", "acme-gate");
    settings.emails = true;
    world.ok(edit("shop", settings));
    world.ok(create("second", 92, accepting("store:zzstore", "acme-gate")));
}

#[test]
fn a_key_that_was_enrolled_at_version_5_is_limited_to_its_followers_place() {
    let mut world = shops();
    world.state.cluster_version = ClusterVersion::V5;
    let settings = accepting("store:dover", "pc-gateway");
    let mut enrolment = follower::create(&id("acme"), [(id("pc"), secret(91), settings)]);
    enrolment.commands.push(gateway("pc-gateway", 92, None));
    world.ok(enrolment.into_command());
    // Only its name suggests that this key belongs to the follower `shop`.
    world.ok(gateway("shop-gateway", 93, None));

    let sees = |world: &World, key| {
        let viewer = world.viewer(key);
        ["kit", "zzuser"].map(|it| viewer.may_check(&world.state, "acme", Subject::User(it), None))
    };
    assert_eq!(sees(&world, "pc-gateway"), [true, false]);
    assert_eq!(sees(&world, "shop-gateway"), [true, true]);

    world.ok(edit("pc", at("store:dover")));
    world.ok(revoke("pc"));
    assert_eq!(sees(&world, "pc-gateway"), [true, false]);
}

#[test]
fn a_copy_has_a_key_without_its_place_and_only_while_that_covers_the_copy() {
    let mut world = shops();
    world.ok(gateway("county", 91, Some("zone:kent")));
    let follower = accepting("store:dover", "county");
    world.ok(edit("shop", follower.clone()));

    let objects = parts(&world.state, &follower).map(|part| part.objects).concat();
    assert!(objects.iter().all(|object| object.min_version() <= ClusterVersion::V5));
    let accepts = |world: &World| {
        Viewer::of_credential(&copy_of(&world.state, &follower), &id("county")).is_some()
    };
    assert!(accepts(&world));

    world.ok(apply(&world, json!({"stores": {"dover": {"zone": "zzzone"}}})));
    assert!(!accepts(&world));
}

#[test]
fn the_status_follows_the_age_of_the_copy_and_an_erasure_awaits_the_next_one() {
    let mut world = shops();
    let mut contact = Contact::default();
    (contact.confirmed_at, contact.revision) = (Some(Tick(0)), Some(world.state.revision));
    let contacts = Contacts::from([(id("shop"), contact)]);
    let rows = |world: &World, seconds: u64| {
        fleet::rows(&world.state, world.acme_state(), &contacts, Tick(seconds * 1_000))
    };
    assert_eq!([60, 61, 72 * 3_600].map(|age| rows(&world, age)[0].status), FollowerStatus::ALL);
    let erase = Mutation::EraseUser { org: id("acme"), id: id("kit") }.into_command();
    for (command, affected) in [
        (suspend(user_id("zzuser")), 0),
        (suspend(user_id("kit")), 1),
        (default(None), 1),
        (erase, 1),
    ] {
        let (before, late) = (world.state.clone(), rows(&world, 61));
        assert!(!late[0].is_erasure_pending);
        world.ok(command);
        assert_eq!(fleet::affected(&before, &world.state, &id("acme"), &late).len(), affected);
    }
    assert!(rows(&world, 0)[0].is_erasure_pending);
}

#[test]
fn a_revoked_follower_is_listed_while_its_copy_can_be_in_use() {
    let mut world = shops();
    world.ok(Command::RevokeCredential { id: id("shop") });
    let is_listed = |world: &World, contact: &Contact, day: u64| {
        let contacts = Contacts::from([(id("shop"), contact.clone())]);
        let now = Tick(day * 86_400_000);
        !fleet::revoked_rows(&world.state, world.acme_state(), &contacts, now).is_empty()
    };

    let mut contact = Contact::default();
    assert_eq!([3, 4].map(|day| is_listed(&world, &contact, day)), [true, false]);

    // The shop has missed the edit that shortened its offline period.
    contact.offline_seconds = Some(7 * 86_400);
    assert_eq!([7, 8].map(|day| is_listed(&world, &contact, day)), [true, false]);

    world.ok(suspend(user_id("kit")));
    world.ok(Mutation::EraseUser { org: id("acme"), id: id("kit") }.into_command());
    assert_eq!([30, 31].map(|day| is_listed(&world, &contact, day)), [true, false]);

    contact.is_wiped = true;
    assert!(!is_listed(&world, &contact, 0));
}

fn viewer(world: &World, user: &str) -> Viewer {
    let mut viewer = Viewer::of_credential(&world.state, &id("acme-ann")).expect("a credential");
    viewer.principal = Principal::User { org: id("acme"), user: id(user) };
    viewer
}

#[test]
fn an_admin_sees_the_followers_that_decide_for_their_shop() {
    let mut world = shops();
    world.ok(create("county", 91, at("zone:kent")));
    world.ok(create("elsewhere", 92, at("store:zzstore")));
    let manager = json!({"name": "Max", "type": "admin", "places": ["store:dover"]});
    world.ok(apply(&world, json!({"users": {"max": manager}})));

    let seen_by = |user| {
        let mut rows = fleet::rows(&world.state, world.acme_state(), &Contacts::new(), Tick(0));
        fleet::hide_names(&mut rows, &viewer(&world, user), &world.state, world.acme_state());
        Vec::from_iter(rows.iter().map(|row| row.id.to_string()))
    };
    assert_eq!(seen_by("zzowner"), ["county", "elsewhere", "shop"]);
    assert_eq!(seen_by("max"), ["county", "hidden", "shop"]);
    assert_eq!(seen_by("kit"), ["hidden"; 3]);
}

#[test]
fn an_old_copy_names_a_leaver_only_to_those_who_saw_them() {
    let mut world = shops();
    let person = |kind, place| json!({"name": "A", "type": kind, "places": [place]});
    let users =
        json!({"max": person("admin", "store:dover"), "lou": person("standard", "store:dover")});
    world.ok(apply(&world, json!({ "users": users })));
    let then = world.state.clone();

    let removal = world.ok_row(remove(user_id("lou")));
    let elsewhere = world.ok_row(suspend(user_id("zzuser")));
    let contacts = Contacts::from([(id("shop"), Contact::default())]);
    let rows = fleet::rows(&world.state, world.acme_state(), &contacts, Tick(0));
    let copy = OldCopy::new(&then, &world.state, &id("acme"), &rows[0]).expect("a copy");
    assert!(copy.misses(&removal) && !copy.misses(&elsewhere));

    let standing = |seen_by: &str, user: &str| {
        let (users, _) = copy.users(&viewer(&world, seen_by), Tick(0));
        users.iter().find(|it| it.id.as_str() == user).map(|it| it.standing)
    };
    assert_eq!(standing("max", "lou"), Some(Standing::Removed));
    assert_eq!(standing("zzowner", "kit"), Some(Standing::Unchanged));
    assert_eq!(standing("max", "kit"), None, "kit also works at another admin's store");

    let total = |seen_by| copy.users(&viewer(&world, seen_by), Tick(0)).1;
    assert_eq!(total("max"), total("zzowner"), "hidden users are counted");
}

#[test]
fn a_shorter_offline_period_counts_only_once_it_has_arrived() {
    let mut world = shops();
    let mut settings = at("store:dover");
    settings.offline_seconds = 60;
    world.ok(edit("shop", settings));

    let decides_next_day = |held_seconds| {
        let mut contact = Contact::default();
        contact.offline_seconds = held_seconds;
        let contacts = Contacts::from([(id("shop"), contact)]);
        let rows = fleet::rows(&world.state, world.acme_state(), &contacts, Tick(86_400_000));
        rows[0].decides_until.is_some()
    };
    assert_eq!([Some(60), Some(72 * 3_600), None].map(decides_next_day), [false, true, true]);
}
