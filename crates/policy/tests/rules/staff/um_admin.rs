//! Admins, delegation, and what people can't do to themselves (UM-3, UM-4).

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::rights::{AdminModule, AdminRights};
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::{Code, RejectionCode};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::{Bounds, Place};

const ADMIN: &str = "acme-adm";
const NORTH: &str = "acme-nor";

fn no(world: &mut World, actor: &str, command: Command) -> Code {
    world.rejection_as(by(actor), command).code
}

#[test]
fn um_3_an_admin_makes_views_and_deletes_standard_users_within_their_places() {
    let mut world = people();
    world.ok_as(
        by(NORTH),
        put_users(PutMode::Create, vec![user_row("new", &["zone:North-a", "store:north-1"])]),
    );
    world.ok_as(by(NORTH), give("new", "Care", "store:north-1"));
    assert_eq!(
        may(&world, "new", "Member Care/Customer Profile:edit", "store:north-1").reason,
        Reason::PermitSet
    );
    world.ok_as(by(NORTH), invite("new", "code", 70, 60_000));
    world.ok_as(by(NORTH), remove(user_id("new")));
    // Other places and other types of users are beyond an admin's rights, and so is every other
    // change of a user.
    assert_eq!(
        no(&mut world, NORTH, put_users(PutMode::Create, vec![user_row("x", &["org"])])),
        RejectionCode::DelegationExceedsOwn
    );
    assert_eq!(
        no(&mut world, NORTH, put_users(PutMode::Create, vec![customer_row("x")])),
        RejectionCode::DelegationExceedsOwn
    );
    for user_type in [UserType::Admin, UserType::Owner] {
        let row = typed(user_type, user_row("x", &["zone:North"]));
        assert_eq!(
            no(&mut world, NORTH, put_users(PutMode::Create, vec![row])),
            RejectionCode::OwnerOnly
        );
    }
    let renamed = UserRow { name: Some(id("Samuel")), ..UserRow::new(id("sam")) };
    for command in [
        put_users(PutMode::Edit, vec![renamed]),
        resume(user_id("sam")),
        retyped("sam", UserType::Admin),
    ] {
        assert_eq!(no(&mut world, NORTH, command), RejectionCode::OwnerOnly);
    }
}

#[test]
fn um_3_a_preview_tells_who_becomes_an_admin_and_where() {
    let world = people();
    let told = |command: Command| -> Vec<String> {
        let preview = bailiwick_policy::preview::preview(
            &world.state,
            &operator(),
            &[command],
            Tick(world.now),
            true,
        );
        assert!(preview.rejected.is_none(), "{:?}", preview.rejected);
        preview.impact.lines()
    };
    let rights = "admin rights over standard users";
    assert_eq!(
        told(retyped("sid", UserType::Admin)),
        ["user:sid: 1 gained, 0 lost".to_owned(), format!("  gains {rights} at zone:South")]
    );
    assert_eq!(
        told(retyped("adm", UserType::Standard)),
        ["user:adm: 0 gained, 1 lost".to_owned(), format!("  loses {rights}")]
    );
    let wider = UserRow {
        places: Field::To(places(&["zone:South", "zone:North"])),
        ..typed(UserType::Admin, UserRow::new(id("sid")))
    };
    assert_eq!(told(put_users(PutMode::Edit, vec![wider])).len(), 3, "once for each place");
    assert_eq!(
        told(put_users(
            PutMode::Edit,
            vec![UserRow { name: Some(id("Adam")), ..UserRow::new(id("adm")) }]
        )),
        ["no change in access"]
    );
}

#[test]
fn um_3_acting_on_an_admin_or_an_owner_is_refused() {
    let mut world = people();
    for target in ["ann", "nor"] {
        // An admin gets the same answer for a user whom they can't see as for one who doesn't
        // exist.
        assert_eq!(
            no(&mut world, ADMIN, give(target, "Care", "org")),
            RejectionCode::UserUnknown,
            "{target}"
        );
        assert_eq!(
            no(&mut world, ADMIN, remove(user_id(target))),
            RejectionCode::UserUnknown,
            "{target}"
        );
    }
    // Users whom an admin can see only because of a permission set can still be changed by owners
    // only.
    world.ok(create_set("Staff", &[("Administration/Users", "V")]));
    world.ok(give("adm", "Staff", "org"));
    assert_eq!(no(&mut world, ADMIN, give("nor", "Care", "org")), RejectionCode::OwnerOnly);
    // Users elsewhere can't be reached either. The rejection is the same as for a user who doesn't
    // exist.
    let refusals =
        ["sid", "who"].map(|user| world.rejection_as(by(NORTH), give(user, "Care", "zone:North")));
    assert_eq!(refusals[0].message.replace("sid", "who"), *refusals[1].message);
}

#[test]
fn um_4_an_admin_hands_on_only_what_they_hold_and_only_there() {
    let mut world = people();
    world.ok_as(by(NORTH), give("sam", "Care", "zone:North-a"));
    world.ok_as(by(NORTH), give("sam", "Desk", "store:north-1"));
    world.ok_as(by(NORTH), put_users(PutMode::Create, vec![user_row("new", &["zone:North"])]));
    let rejection = world.rejection_as(by(NORTH), give("new", "Desk", "store:north-1"));
    assert_eq!(rejection.code, RejectionCode::DelegationExceedsOwn);
    assert!(
        rejection
            .examples
            .iter()
            .any(|example| example.contains("Administration/Stores:edit at store:north-1")),
        "{rejection}"
    );
    assert_eq!(
        no(&mut world, NORTH, give("sam", "Care", "org")),
        RejectionCode::DelegationExceedsOwn,
        "the entities too"
    );
    assert_eq!(
        no(&mut world, ADMIN, give("sam", "Care", "zone:North")),
        RejectionCode::DelegationExceedsOwn,
        "an admin holds nothing by that"
    );
    // Removing an assignment gives nobody anything.
    world.ok_as(by(NORTH), assign("sam", Verb::Remove, &[("Desk", &[])]));
}

/// Lists of thousands of places are never compared pair by pair, right by right: every node would
/// be busy for hours.
#[test]
fn um_4_rights_at_thousands_of_places_are_handed_on() {
    let mut world = people();
    let codes: Vec<String> = (0..1_000).map(|n| format!("of-{n}")).collect();
    let rows: Vec<(&str, &str)> = codes.iter().map(|code| (code.as_str(), "")).collect();
    world.ok(zones(&rows));
    world.ok(concepts(&rows));
    let (zones, concepts): (Vec<String>, Vec<String>) =
        codes.iter().map(|code| (format!("zone:{code}"), format!("concept:{code}"))).unzip();
    let (zones, concepts): (Vec<&str>, Vec<&str>) =
        (zones.iter().map(String::as_str).collect(), concepts.iter().map(String::as_str).collect());
    world.ok(put_users(
        PutMode::Edit,
        vec![UserRow {
            places: Field::To(places(&[&zones[..], &concepts].concat())),
            ..UserRow::new(id("adm"))
        }],
    ));
    world.ok(assign("adm", Verb::Set, &[("Care", &concepts[1..])]));
    world.ok_as(by(ADMIN), put_users(PutMode::Create, vec![user_row("new", &zones)]));
    world.ok_as(by(ADMIN), assign("new", Verb::Add, &[("Care", &concepts[1..])]));
    let rejection = world.rejection_as(by(ADMIN), assign("new", Verb::Add, &[("Care", &concepts)]));
    assert_eq!(rejection.code, RejectionCode::DelegationExceedsOwn);
    assert!(
        rejection.examples.iter().all(|example| example.ends_with(" at concept:of-0")),
        "{rejection}"
    );
}

/// Every way to give rights is checked: a permission set, a membership, a role, an application's
/// key, an access group.
#[test]
fn um_4_no_route_gives_more_than_is_held() {
    let mut world = people();
    let wide = [
        ("Administration/Applications", "VCE"),
        ("Administration/Roles", "VCE"),
        ("Administration/User groups", "VCE"),
        ("Administration/Access controls", "VCE"),
    ];
    world.ok(create_set("Wide", &wide));
    world.ok(give("adm", "Wide", "org"));
    let held_by = |name: &str| Command::RegisterApplication {
        org: id("acme"),
        id: id(name),
        name: id(name),
        kind: ApplicationType::Application,
        roles: Some(vec![Assign::new("ora.advancedApplicationPlusExtensionsRole")]),
        scopes: Vec::new(),
        group: None,
        source: None,
        external: false,
        key: None,
    };
    let exceeds = RejectionCode::DelegationExceedsOwn;
    assert_eq!(no(&mut world, ADMIN, held_by("crm")), exceeds, "a role");
    let scoped = Command::EditApplication {
        org: id("acme"),
        application: id("erp"),
        name: None,
        group: Field::Keep,
        scopes: Some(vec![id("acme.stock")]),
        source: Field::Keep,
        external: None,
    };
    assert_eq!(no(&mut world, ADMIN, scoped), exceeds, "a scope");
    let grouped = Command::EditApplication {
        org: id("acme"),
        application: id("erp"),
        name: None,
        group: Field::To("Admin".into()),
        scopes: None,
        source: Field::Keep,
        external: None,
    };
    assert_eq!(no(&mut world, ADMIN, grouped), exceeds, "an access group");
    world.ok(held_by("crm"));
    let key = Command::RotateKey {
        org: id("acme"),
        application: id("crm"),
        key: NewKey { id: id("crm-key"), secret: secret(80), lasts_ms: None },
        overlap_ms: None,
    };
    assert_eq!(no(&mut world, ADMIN, key), exceeds, "a key");
    let role = Command::AssignUserRoles {
        org: id("acme"),
        user: id("sam"),
        verb: Verb::Add,
        roles: vec![Assign::new("csAgent")],
    };
    assert_eq!(no(&mut world, ADMIN, role), exceeds, "an internal role");
    // An invitation gives all that its user has.
    assert_eq!(no(&mut world, ADMIN, invite("sam", "code", 81, 60_000)), exceeds, "an invitation");
    world.ok_as(by(ADMIN), invite("sid", "code", 81, 60_000));
}

/// An undo gives rights too: what an owner took away can be restored only by owners.
#[test]
fn um_4_undo_gives_no_more_than_is_held() {
    let mut world = people();
    world.ok(give("sam", "Care", "zone:North"));
    let taken = world.ok_row(assign("sam", Verb::Remove, &[("Care", &[])]));
    let desk = world.ok_row(assign("sam", Verb::Remove, &[("Desk", &[])]));
    assert_eq!(no(&mut world, NORTH, undo(&desk)), RejectionCode::DelegationExceedsOwn);
    world.ok(undo(&desk));
    world.ok_as(by(NORTH), undo(&taken));
    let renamed = world.ok_row(put_users(
        PutMode::Edit,
        vec![UserRow { name: Some(id("S")), ..UserRow::new(id("sam")) }],
    ));
    assert_eq!(no(&mut world, NORTH, undo(&renamed)), RejectionCode::OwnerOnly);
}

/// Puts an object by the most general command, which undoes an entry.
fn put(world: &World, after: Object) -> Command {
    let before = world.state.get(&after.id());
    Command::Revert { of: Revision(1), changes: vec![Delta { before, after: Some(after) }] }
}

#[test]
fn um_4_membership_gives_what_the_groups_controls_hold() {
    let mut world = people();
    let with_group = |world: &World, user: &str, group: &str| {
        let user = &world.acme_state().users[user];
        let mut more = user.more().clone();
        more.groups = vec![Membership { group: id(group), bounds: Bounds::ALWAYS }];
        put(world, Object::User(user.with_more(more).into()))
    };
    let (pickers, keepers, nobody) = (
        with_group(&world, "sam", "pickers"),
        with_group(&world, "sam", "keepers"),
        with_group(&world, "sam", "nobody"),
    );
    let rejection = world.rejection_as(by(NORTH), keepers);
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (RejectionCode::DelegationExceedsOwn.into(), "acme.stock at zone:North")
    );
    assert_eq!(
        no(&mut world, ADMIN, pickers.clone()),
        RejectionCode::DelegationExceedsOwn,
        "who isn't in it can't hand it on"
    );
    world.clone().ok_as(by(ADMIN), nobody);
    world.ok_as(by(NORTH), pickers);
}

#[test]
fn um_4_controls_give_their_scopes_to_those_who_have_them() {
    let mut world = people();
    world.ok(create_set(
        "Groups",
        &[("Administration/User groups", "VCE"), ("Administration/Access controls", "VCE")],
    ));
    world.ok(give("nor", "Groups", "org"));
    world.ok(put_users(
        PutMode::Edit,
        vec![UserRow { places: Field::To(places(&["org"])), ..UserRow::new(id("nor")) }],
    ));
    let granting = |world: &World, control: &str, at: &[&str]| {
        let grant =
            ControlGrant { control: id(control), places: places(at), bounds: Bounds::ALWAYS };
        let group = UserGroup {
            controls: vec![grant].into(),
            ..(*world.acme_state().user_groups["nobody"]).clone()
        };
        put(world, Object::UserGroup(group.into()))
    };
    for (control, at) in
        [("stock", &["zone:North"][..]), ("orders", &["zone:South"]), ("orders", &[])]
    {
        let command = granting(&world, control, at);
        assert_eq!(
            no(&mut world, NORTH, command),
            RejectionCode::DelegationExceedsOwn,
            "{control} {at:?}"
        );
    }
    let command = granting(&world, "orders", &["store:north-1"]);
    world.ok_as(by(NORTH), command);
    // Adding scopes to a control gives them to the groups that have it. The editor must hold them
    // where the groups do.
    let control = &world.acme_state().controls["orders"];
    let grown = Control {
        scopes: vec![id("acme.stock"), id("order.order_read")].into(),
        ..(**control).clone()
    };
    let command = put(&world, Object::Control(grown.into()));
    assert_eq!(no(&mut world, NORTH, command), RejectionCode::DelegationExceedsOwn);
}

/// People choose the labels of their credentials. The lint names who gave something, and nobody who
/// has the same label.
#[test]
fn um_4_the_lint_names_who_gave_what_whatever_their_label() {
    let mut world = people();
    let of = |user: &str| CredentialKind::User { org: id("acme"), user: id(user) };
    let labelled = |name: &str, user: &str, byte| Command::CreateCredential {
        id: id(name),
        label: id("laptop"),
        kind: of(user),
        secret: secret(byte),
    };
    world.ok(labelled("laptop-ann", "ann", 60));
    world.ok_as(by("laptop-ann"), give("sid", "Care", "zone:South"));
    let blamed = |world: &World, place: &str| {
        let found = bailiwick_policy::lint::people(&world.state, world.acme_state());
        found.iter().any(|finding| {
            &*finding.code == "grant_unmakeable"
                && &*finding.place == place
                && finding.text.contains("`user:nor`")
        })
    };
    world.ok(labelled("laptop-nor", "nor", 61));
    assert!(!blamed(&world, "user:sid"), "an owner gave it, and `nor` has a laptop too");
    // The user has a set that the admin of the North doesn't hold.
    world.ok_as(by("laptop-nor"), give("sam", "Care", "zone:North"));
    assert!(blamed(&world, "user:sam"));
}

#[test]
fn um_4_grants_stay_when_their_giver_loses_rights_and_the_lint_lists_them() {
    let mut world = people();
    world.ok_as(by(NORTH), give("sam", "Care", "zone:North"));
    let unmakeable = |world: &World| {
        let found = bailiwick_policy::lint::people(&world.state, world.acme_state());
        found
            .iter()
            .filter(|finding| &*finding.code == "grant_unmakeable")
            .map(|finding| finding.place.clone())
            .collect::<Vec<_>>()
    };
    // The permission set `Desk` was given by another person. The admin of the North, who changed
    // the user last, could not give it.
    world.ok_as(by(NORTH), assign("sam", Verb::Remove, &[("Desk", &[])]));
    assert!(unmakeable(&world).is_empty());
    world.ok(assign("nor", Verb::Set, &[]));
    assert_eq!(
        may(&world, "sam", "Member Care/Customer Profile:edit", "store:north-1").reason,
        Reason::PermitSet
    );
    assert_eq!(unmakeable(&world), ["user:sam"]);
}

#[test]
fn editing_what_manages_people_is_for_admins_and_owners() {
    let mut world = people();
    for sub in ["Users", "Permission sets", "Roles"] {
        let set = format!("Reserved {sub}");
        world.ok(create_set(&set, &[(&format!("Administration/{sub}"), "VE")]));
        assert_eq!(
            world.no(give("sam", &set, "zone:North")),
            RejectionCode::PermissionUnavailable,
            "{sub}"
        );
        world.ok(give("nor", &set, "zone:North"));
    }
    let demoted = retyped("nor", UserType::Standard);
    assert_eq!(world.no(demoted), RejectionCode::PermissionUnavailable, "as long as they hold it");
    assert_eq!(
        world.no(edit_set("desk", &[("Administration/Users", "VE")])),
        RejectionCode::PermissionUnavailable
    );
}

#[test]
fn a_desk_at_a_zone_allocates_there_and_nowhere_else() {
    let mut world = people();
    world.ok_as(by("acme-sam"), allocate(&["north-1", "north-2"], Some("Admin")));
    // The rejection for a store that the user can't see is the same as for one that doesn't exist.
    let refusals = ["south-1", "nowhere"]
        .map(|store| world.rejection_as(by("acme-sam"), allocate(&[store], Some("Admin"))));
    assert_eq!(
        (refusals[0].code.clone(), refusals[1].code.clone()),
        (RejectionCode::StoreUnknown.into(), RejectionCode::StoreUnknown.into())
    );
    assert_eq!(refusals[0].message.replace("south-1", "nowhere"), *refusals[1].message);
    let two = world
        .rejection_as(by("acme-sam"), allocate(&["north-1", "south-1", "nowhere"], Some("Admin")));
    assert_eq!((two.code, two.count), (RejectionCode::StoreUnknown.into(), 2));
    assert_eq!(
        no(&mut world, "acme-sam", default(Some("Admin"))),
        RejectionCode::Forbidden,
        "the default is the org's"
    );
    assert_eq!(
        no(&mut world, "acme-sam", put_stores(PutMode::Create, vec![store_row("x")])),
        RejectionCode::Forbidden,
        "Edit makes none"
    );
    // A user who holds nothing learns nothing about stores.
    for store in ["north-1", "nowhere"] {
        assert_eq!(
            no(&mut world, "acme-sid", allocate(&[store], Some("Admin"))),
            RejectionCode::Forbidden
        );
    }
    // To move a store out of the zone, one must be allowed to edit stores at its new place.
    let leave = put_stores(
        PutMode::Edit,
        vec![StoreRow { zone: Field::To(id("South")), ..StoreRow::new(id("north-1")) }],
    );
    assert_eq!(no(&mut world, "acme-sam", leave), RejectionCode::ZoneUnknown);
}

#[test]
fn nobody_takes_their_own_last_right_to_administer() {
    let mut world = people();
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("bob", &[]))]));
    let demote = |user_type| {
        let row = UserRow {
            places: Field::To(places(&["org"])),
            ..typed(user_type, UserRow::new(id("ann")))
        };
        put_users(PutMode::Edit, vec![row])
    };
    assert_eq!(no(&mut world, "acme-ann", demote(UserType::Standard)), RejectionCode::SelfLockout);
    // Bob can't sign in yet, and her invitation would end as she steps down. An operator may do it
    // all the same.
    world.ok_as(by("acme-ann"), invite("bob", "code", 70, 60_000));
    let rejection = world.rejection_as(by("acme-ann"), demote(UserType::Admin));
    assert!(
        rejection.code == RejectionCode::LastOwner
            && rejection.message.contains("have them sign in first"),
        "{rejection}"
    );
    world.clone().ok(demote(UserType::Admin));
    world.ok_as(by("code"), redeem("acme-bob", 71));
    world.ok_as(by("acme-ann"), demote(UserType::Admin));
    world.ok(demote(UserType::Standard));
}

/// The rights that administration derives from a permission set agree with decisions.
#[test]
fn powers_agree_with_decisions() {
    let mut world = people();
    world.ok(assign("sam", Verb::Add, &[("Care", &["org"]), ("Desk", &["store:south-1"])]));
    let org = world.acme_state();
    let mut texts = vec!["org".to_owned(), "concept:Outlet".to_owned()];
    texts.extend(org.zones.keys().map(|zone| format!("zone:{zone}")));
    texts.extend(org.stores.keys().map(|store| format!("store:{store}")));
    for user in ["ann", "adm", "nor", "sam", "sid", "cus"] {
        let rights = AdminRights::for_user(&world.state, "acme", user).expect("they are there");
        for (sub, action) in AdminModule::ALL
            .iter()
            .flat_map(|sub| Action::ALL.iter().map(move |action| (*sub, *action)))
        {
            for text in &texts {
                let place: Place = text.parse().expect("a place");
                let decided = may(&world, user, &format!("{}:{action}", sub.module()), text);
                let permitted =
                    decided.verdict() == bailiwick_policy::decide::request::Verdict::Permit;
                assert_eq!(
                    rights.holds(sub, action, &place),
                    permitted,
                    "{user} {sub:?} {action} {text}"
                );
            }
        }
    }
}

#[test]
fn an_expired_set_gives_no_power() {
    let mut world = people();
    let until = world.now + 60_000;
    let bounds = Bounds { not_before: None, not_after: Some(Tick(until)) };
    let sets = vec![Assign { bounds, ..Assign::new("Desk").at(places(&["zone:South"])) }];
    world.ok(Command::AssignSets {
        org: id("acme"),
        user: id("sid"),
        verb: Verb::Add,
        sets,
        permissions: Vec::new(),
    });
    world.ok_as(by("acme-sid"), allocate(&["south-1"], Some("Admin")));
    world.now += 120_000;
    let to = Tick(world.now);
    world.ok_as(Actor::System, Command::Tick { to });
    assert_eq!(no(&mut world, "acme-sid", allocate(&["south-1"], None)), RejectionCode::Forbidden);
}

#[test]
fn whoever_signs_in_uses_what_they_administer_by() {
    use bailiwick_policy::usage::{Used, of_credential};
    let world = people();
    let used = |credential: &str| of_credential(&world.state, &id(credential));
    let desk = used("acme-sam");
    let set = |grant: &Used| matches!(grant, Used::Set(user, set, _) if user.as_str() == "sam" && set.as_str() == "desk");
    assert!(desk.contains(&Used::User(id("sam"))) && desk.iter().any(set), "{desk:?}");
    assert!(!used("erp-key").iter().any(|grant| !matches!(grant, Used::Credential(_))));
}
