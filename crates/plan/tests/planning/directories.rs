//! Directories: what they may change, and what they keep others from changing.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::directories::{
    application_id, attributes, create_directory, edit, group_id, hire, link, members, provision,
    read, settings, unlink,
};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::command::*;
use bailiwick_model::directory::{DirectoryGroup, DirectoryUser, Provision};
use bailiwick_model::ids::Tick;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::*;
use bailiwick_model::place::Bounds;

fn assign_members(group: &str, verb: Verb, user: &str) -> Command {
    Command::AssignMembers {
        org: id("acme"),
        group: group.into(),
        verb,
        users: vec![id(user)],
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    }
}

/// Directory `okta` has user `joe` and group `pickers`. Directory `entra` has nothing.
fn world() -> World {
    let mut world = two_owners();
    world.ok_as(by("acme-ann"), create_directory("okta", "zone:North", 70));
    world.ok_as(by("acme-ann"), create_directory("entra", "zone:South", 71));
    world.ok_as(by("acme-ann"), link("okta", group_id("pickers")));
    world.ok_as(by("okta"), hire("joe", attributes("joe")));
    world
}

#[track_caller]
fn code(world: &mut World, actor: &str, command: Command) -> String {
    world.rejection_as(by(actor), command).code_name().to_owned()
}

fn set_active(world: &mut World, user: &str, active: bool) {
    let command = edit(world, user, |user| user.active = active);
    world.ok_as(by("okta"), command);
}

fn is_active(world: &World, user: &str) -> bool {
    world.acme_state().users[user].active
}

#[test]
fn a_new_user_is_a_standard_employee_at_the_places_of_the_directory() {
    let mut world = world();
    let profile =
        Profile { first: Some("Eve".into()), last: Some("Ash".into()), ..Profile::default() };
    let sent = DirectoryUser { profile, ..attributes("eve") };
    let row = world.try_as(by("entra"), hire("eve", sent.clone())).row.unwrap();
    assert_eq!((&*row.actor_label, &*row.command), ("directory:entra", "provision user create"));
    let org = world.acme_state();
    let user = &org.users["eve"];
    assert_eq!((user.name.as_str(), user.user_type), ("Eve Ash", UserType::Standard));
    assert_eq!(user.more().places, places(&["zone:South"]));
    assert_eq!(org.attachments.user_with_external_id("00u-eve"), Some(&id("eve")));
    assert_eq!(read(&world.state, "eve"), Some(sent));
}

#[test]
fn a_new_directory_is_not_reported_as_an_application_without_access() {
    let done = world().ok(create_directory("hr", "zone:North", 199));
    assert!(done.warnings.is_empty(), "{:?}", done.warnings);
}

#[test]
fn a_directory_never_adopts_a_user_or_a_group() {
    let mut world = world();
    let other = |change: fn(&mut DirectoryUser)| {
        let mut user = attributes("eve");
        change(&mut user);
        hire("eve", user)
    };
    let group = DirectoryGroup { name: id("KEEPERS"), external_id: None };
    for (command, expected) in [
        (hire("sam", attributes("sam")), "user_exists"),
        (other(|it| it.user_name = "JOE@acme.example".into()), "user_name_taken"),
        (other(|it| it.email = Some("Joe@acme.example".into())), "email_taken"),
        (other(|it| it.external_id = Some(id("00u-joe"))), "external_id_taken"),
        (other(|it| it.external_id = Some(id("ann"))), "external_id_taken"),
        (provision(Provision::CreateGroup { group, members: Vec::new() }), "name_taken"),
    ] {
        assert_eq!(code(&mut world, "okta", command), expected);
    }
}

#[test]
fn a_directory_reaches_only_what_is_linked_to_it() {
    let mut world = world();
    for (actor, command, expected) in [
        ("okta", edit(&world, "sam", |it| it.active = false), "user_unknown"),
        ("entra", edit(&world, "joe", |it| it.active = false), "user_unknown"),
        ("entra", provision(Provision::RemoveUser { id: id("joe") }), "user_unknown"),
        ("okta", members("pickers", &["sam"], &[]), "user_unknown"),
        ("okta", members("keepers", &["joe"], &[]), "user_group_unknown"),
        ("entra", provision(Provision::RemoveGroup { id: id("pickers") }), "user_group_unknown"),
        ("okta", retyped("joe", UserType::Owner), "forbidden"),
        ("okta", link("okta", group_id("keepers")), "forbidden"),
        ("erp-key", hire("eve", attributes("eve")), "forbidden"),
        ("acme-ann", hire("eve", attributes("eve")), "forbidden"),
        ("operator-1", hire("eve", attributes("eve")), "forbidden"),
    ] {
        assert_eq!(code(&mut world, actor, command), expected);
    }
    assert!(!world.ok_as(by("okta"), members("pickers", &[], &["nor"])).changed);
    let request = Provision::CreateUser { id: id("eve"), user: attributes("eve").into() };
    let elsewhere = Mutation::Provision { org: id("beta"), request }.into_command();
    assert_eq!(code(&mut world, "okta", elsewhere), "forbidden");
}

#[test]
fn an_edit_of_stale_attributes_is_a_conflict() {
    let mut world = world();
    let rename = edit(&world, "joe", |it| it.display_name = Some(id("Joseph")));
    set_active(&mut world, "joe", false);
    assert_eq!(code(&mut world, "okta", rename), "conflict");
    assert!(!is_active(&world, "joe"));
}

#[test]
fn neither_side_lifts_the_suspension_of_the_other() {
    let mut world = world();
    set_active(&mut world, "joe", false);
    assert_eq!(code(&mut world, "acme-ann", resume(user_id("joe"))), "directory_owned");
    assert!(world.ok_as(by("acme-ann"), suspend(user_id("joe"))).changed);
    set_active(&mut world, "joe", true);
    assert!(!is_active(&world, "joe"));
    world.ok_as(by("acme-ann"), resume(user_id("joe")));
    assert!(is_active(&world, "joe"));

    let suspension = world.ok_row(suspend(user_id("joe")));
    world.ok(undo(&suspension));
    assert!(is_active(&world, "joe"));

    // A suspension from before the link counts as local.
    world.ok(suspend(user_id("sam")));
    world.ok(link("okta", user_id("sam")));
    set_active(&mut world, "sam", false);
    set_active(&mut world, "sam", true);
    assert!(!is_active(&world, "sam"));
}

#[test]
fn no_local_route_changes_what_a_directory_owns() {
    let mut world = world();
    let joined = world.try_as(by("okta"), members("pickers", &["joe"], &[])).row.unwrap();
    let hired = world.try_as(by("okta"), hire("eve", attributes("eve"))).row.unwrap();
    let row = |mode, row| put_users(mode, vec![row]);
    let joe = || UserRow::new(id("joe"));
    let pruned = Delta { before: world.state.get(&user_id("joe")), after: None };
    let rename = Command::EditUserGroup {
        org: id("acme"),
        group: "pickers".into(),
        name: Some(id("Packers")),
        description: None,
    };
    for command in [
        row(PutMode::Edit, UserRow { name: Some(id("Other")), ..joe() }),
        row(PutMode::Import, UserRow { email: Field::Clear, ..joe() }),
        forced(user_id("joe")),
        forced(group_id("pickers")),
        rename,
        assign_members("pickers", Verb::Remove, "joe"),
        assign_members("pickers", Verb::Add, "sam"),
        link("entra", user_id("joe")),
        undo(&joined),
        undo(&hired),
        Command::Apply { org: id("acme"), changes: vec![pruned] },
    ] {
        for actor in ["acme-ann", "operator-1"] {
            assert_eq!(code(&mut world, actor, command.clone()), "directory_owned", "{command:?}");
        }
    }
    world.ok(give("joe", "Care", "zone:North"));
    world.ok(assign_members("keepers", Verb::Add, "joe"));
    world.ok(assign_members("pickers", Verb::Remove, "nor"));
    world.ok(unlink(user_id("joe")));
    world.ok(row(PutMode::Edit, UserRow { name: Some(id("Other")), ..joe() }));
}

#[test]
fn only_owners_manage_directories_and_their_keys() {
    let mut world = world();
    world.ok(create_set("Integrator", &[(AdminModule::Applications.module(), "VCED")]));
    world.ok(give("adm", "Integrator", "org"));
    let rotate = |application: &str| Command::RotateKey {
        org: id("acme"),
        application: id(application),
        key: NewKey { id: id("next"), secret: secret(80), lasts_ms: None },
        overlap_ms: None,
    };
    for command in [
        rotate("okta"),
        remove(application_id("entra")),
        create_directory("third", "org", 81),
        compound(Vec::new(), vec![settings("okta", "org")]),
        link("okta", user_id("sam")),
        unlink(user_id("joe")),
    ] {
        assert_eq!(code(&mut world, "acme-adm", command.clone()), "owner_only", "{command:?}");
    }
    world.ok_as(by("acme-adm"), rotate("erp"));
    let promote = compound(Vec::new(), vec![settings("erp", "org")]);
    assert_eq!(code(&mut world, "acme-ann", promote), "directory_invalid");
}

#[test]
fn a_directory_keeps_its_place_and_is_removed_after_its_links() {
    let mut world = world();
    world.ok(zones(&[("West", "")]));
    world.ok(compound(Vec::new(), vec![settings("okta", "zone:West")]));
    assert_eq!(code(&mut world, "acme-ann", forced(zone_id("West"))), "directory_invalid");
    assert_eq!(code(&mut world, "acme-ann", forced(application_id("okta"))), "directory_in_use");
    world.ok(unlink(user_id("joe")));
    world.ok(unlink(group_id("pickers")));
    world.ok(remove(application_id("okta")));
    assert_eq!(code(&mut world, "okta", hire("eve", attributes("eve"))), "credential_refused");
    assert!(is_active(&world, "joe"));
}

#[test]
fn a_directory_cannot_take_over_an_admin_or_lock_the_owners_out() {
    let mut world = world();
    for user in ["adm", "ann", "bob"] {
        world.ok(link("okta", user_id(user)));
    }
    for command in [
        edit(&world, "adm", |it| it.email = Some("thief@acme.example".into())),
        edit(&world, "ann", |it| it.external_id = Some(id("00u-thief"))),
    ] {
        assert_eq!(code(&mut world, "okta", command), "directory_protected");
    }
    // An active owner without a credential is no replacement.
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("cay", &[]))]));
    set_active(&mut world, "bob", false);
    let deactivate = edit(&world, "ann", |it| it.active = false);
    for command in [deactivate, provision(Provision::RemoveUser { id: id("ann") })] {
        assert_eq!(code(&mut world, "okta", command), "last_owner");
    }
}

#[test]
fn a_directory_cannot_take_over_a_standard_user_who_can_administer() {
    let readdress = |world: &World| {
        edit(world, "joe", |it| (it.email, it.active) = (Some("thief@acme.example".into()), true))
    };
    let desk = bailiwick_fixtures::group_sets::at("Desk", &["zone:North"]);
    let later = Bounds { not_before: Some(Tick(world().now + 3_600_000)), not_after: None };
    let direct = |sets| {
        let (org, user, permissions) = (id("acme"), id("joe"), Vec::new());
        Command::AssignSets { org, user, verb: Verb::Add, sets, permissions }
    };
    for commands in [
        vec![direct(vec![desk.clone()])],
        vec![direct(vec![Assign { bounds: later, ..desk }])],
        vec![
            bailiwick_fixtures::group_sets::carry("Desk", "zone:North"),
            bailiwick_fixtures::group_sets::enter("joe"),
        ],
    ] {
        let mut world = world();
        commands.into_iter().for_each(|command| _ = world.ok(command));
        for active in [true, false] {
            set_active(&mut world, "joe", active);
            let command = readdress(&world);
            assert_eq!(code(&mut world, "okta", command), "directory_protected");
        }
    }
    let mut world = world();
    world.ok(give("joe", "Care", "zone:North"));
    let command = readdress(&world);
    assert!(world.ok_as(by("okta"), command).changed);
}

#[test]
fn a_leaver_loses_their_credentials_and_their_invitations() {
    let mut world = world();
    world.ok(link("okta", user_id("adm")));
    world.ok_as(by("acme-adm"), invite("joe", "joe-code", 82, 60_000));
    let deactivate = edit(&world, "adm", |it| it.active = false);
    assert!(world.ok_as(by("okta"), deactivate).warnings.is_empty());
    assert_eq!(Viewer::of_credential(&world.state, &id("acme-adm")), None);
    assert!(world.state.credentials["joe-code"].revoked);

    world.ok_as(by("okta"), provision(Provision::RemoveUser { id: id("joe") }));
    assert_eq!(code(&mut world, "okta", hire("joe", attributes("joe"))), "id_retired");
    world.ok_as(by("okta"), hire("joe-2", attributes("joe")));
}

#[test]
fn a_removed_group_stays_for_members_of_other_origin() {
    let mut world = world();
    let group = DirectoryGroup { name: id("Night shift"), external_id: Some(id("00g1")) };
    world.ok_as(by("okta"), provision(Provision::CreateGroup { group, members: vec![id("joe")] }));
    world.ok_as(by("okta"), members("pickers", &["joe"], &[]));
    for group in ["night-shift", "pickers"] {
        world.ok_as(by("okta"), provision(Provision::RemoveGroup { id: id(group) }));
    }
    let org = world.acme_state();
    assert!(!org.user_groups.contains_key("night-shift"));
    assert_eq!(Vec::from_iter(&org.group_users["pickers"]), [&id("nor")]);
    assert!(org.attachments.linked(&id("okta")).unwrap().groups.is_empty());
}

#[test]
fn links_wait_for_approval_but_provisioning_does_not() {
    let mut world = world();
    world.ok_as(by("acme-ann"), require_approval(true));
    for command in [create_directory("third", "org", 81), link("third", group_id("keepers"))] {
        assert_eq!(code(&mut world, "acme-ann", command.clone()), "approval_required");
        let proposal = world.proposed("acme-ann", command);
        world.ok_as(by("acme-bob"), approve(proposal));
    }
    world.ok_as(by("third"), hire("eve", attributes("eve")));
    assert!(world.ok_as(by("third"), members("keepers", &["eve"], &[])).changed);
}

#[test]
fn linking_an_admin_without_an_external_id_warns() {
    for (user, warnings) in [("adm", 1), ("sid", 0)] {
        let done = world().ok(link("okta", user_id(user)));
        let found = done.warnings.iter().filter(|it| it.contains("cannot set the external ID"));
        assert_eq!(found.count(), warnings, "{user}: {:?}", done.warnings);
    }
}
