//! A user group is no way around the rules for assigning permission sets (UM-27).

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::group_sets::*;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Assign, Command, PutMode, Verb};
use bailiwick_model::object::{AttachmentEdit, AttachmentValue, SetGrant};
use bailiwick_model::outcome::Code;
use bailiwick_model::outcome::RejectionCode::*;
use bailiwick_model::place::Bounds;

fn refused(world: &mut World, user: &str, command: Command) -> Code {
    world.rejection_as(by(&format!("acme-{user}")), command).code
}

/// Adds `kim`, a standard user who may do everything with user groups and holds `Care` everywhere.
fn with_keeper() -> World {
    let mut world = two_owners();
    world.ok(create_set("Keeper", &[("Administration/User groups", "VCED")]));
    world.ok(put_users(PutMode::Create, vec![user_row("kim", &["org"])]));
    world.ok(assign("kim", Verb::Add, &[("Keeper", &["org"]), ("Care", &["org"])]));
    let kind = bailiwick_model::object::CredentialKind::User { org: id("acme"), user: id("kim") };
    world.ok(credential("acme-kim", kind, 90));
    world
}

#[test]
fn um_27_editing_user_groups_neither_gives_sets_nor_takes_them() {
    let mut world = with_keeper();
    world.ok_as(by("acme-kim"), enter("sam"));
    let grant = SetGrant { set: id("care"), places: places(&["org"]), bounds: Bounds::ALWAYS };
    let value = AttachmentValue::PermissionSets(vec![grant]);
    let edit = compound(Vec::new(), vec![AttachmentEdit::Set { target: group_id(), value }]);
    assert_eq!(refused(&mut world, "kim", edit), Forbidden);
    assert_eq!(refused(&mut world, "kim", carry("Care", "org")), Forbidden);

    let assignment = world.ok_row(carry("Care", "org"));
    world.ok(enter("sid"));
    let departure = world.ok_row(leave("sid"));
    for command in [
        enter("sid"),
        enter("kim"),
        leave("sam"),
        members(Verb::Add, "sam", until(world.now + 600_000)),
        forced(group_id()),
        undo(&assignment),
        undo(&departure),
    ] {
        assert_eq!(refused(&mut world, "kim", command), Forbidden);
    }
    let removal = world.ok_row(forced(group_id()));
    assert_eq!(refused(&mut world, "kim", undo(&removal)), Forbidden);
}

#[test]
fn um_27_an_admin_gives_a_group_only_what_they_hold_where_they_act() {
    let mut world = two_owners();
    world.ok(enter("sam"));
    assert_eq!(refused(&mut world, "nor", carry("Desk", "zone:North")), DelegationExceedsOwn);
    assert_eq!(refused(&mut world, "nor", carry("Care", "org")), DelegationExceedsOwn);
    for place in ["zone:South", "zone:Absent"] {
        assert_eq!(refused(&mut world, "nor", carry("Care", place)), ZoneUnknown);
        let removal = group_sets("nobody", Verb::Remove, vec![at("Care", &[place])]);
        assert_eq!(refused(&mut world, "nor", removal), ZoneUnknown);
    }
    world.ok_as(by("acme-nor"), carry("Care", "zone:North"));

    world.ok(carry("Care", "zone:South"));
    let remove_at = |at_places| group_sets("nobody", Verb::Remove, vec![at("Care", at_places)]);
    assert_eq!(refused(&mut world, "nor", remove_at(&[])), DelegationExceedsOwn);
    world.ok_as(by("acme-nor"), remove_at(&["zone:North"]));
}

#[test]
fn um_27_an_admin_must_manage_every_member() {
    for member in ["sid", "adm", "nor"] {
        let mut world = two_owners();
        world.ok(carry("Care", "store:north-1"));
        assert_eq!(refused(&mut world, "adm", enter("adm")), OwnerOnly);
        world.ok(enter(member));
        assert_eq!(refused(&mut world, "nor", carry("Care", "zone:North")), OwnerOnly);
        let clear = group_sets("nobody", Verb::Set, Vec::new());
        assert_eq!(refused(&mut world, "nor", clear), OwnerOnly);
    }
}

#[test]
fn um_27_an_admin_adds_and_invites_members_only_with_the_rights_that_they_gain() {
    let mut world = two_owners();
    world.ok(put_users(PutMode::Create, vec![user_row("new", &["zone:North"])]));
    world.ok(carry("Care", "org"));
    world.ok_as(by("acme-nor"), enter("new"));
    world.ok_as(by("acme-nor"), invite("new", "first-code", 70, 60_000));

    // A set outside the member's places takes effect as soon as a zone is moved.
    for place in ["zone:North", "zone:South"] {
        world.ok(group_sets("nobody", Verb::Set, vec![at("Desk", &[place])]));
        let invitation = invite("new", "second-code", 71, 60_000);
        assert_eq!(refused(&mut world, "nor", invitation), DelegationExceedsOwn, "{place}");
        world.ok_as(by("acme-nor"), leave("new"));
        assert_eq!(refused(&mut world, "nor", enter("new")), DelegationExceedsOwn, "{place}");
        world.ok(enter("new"));
    }
}

#[test]
fn um_27_inherited_rights_administer_and_are_delegated_for_their_period_only() {
    let mut world = two_owners();
    let end = world.now + 600_000;
    world.ok(carry("Desk", "org"));
    let closure = || suspend(store_id("south-1"));
    assert_eq!(refused(&mut world, "sid", closure()), Forbidden);
    world.ok(enter("sid"));
    world.ok_as(by("acme-sid"), closure());

    world.ok(members(Verb::Add, "adm", until(end)));
    assert_eq!(refused(&mut world, "adm", give("sam", "Desk", "zone:South")), DelegationExceedsOwn);
    let sets = vec![Assign { bounds: until(end), ..at("Desk", &["zone:South"]) }];
    let (org, user, permissions) = (id("acme"), id("sam"), Vec::new());
    world.ok_as(
        by("acme-adm"),
        Command::AssignSets { org, user, verb: Verb::Add, sets, permissions },
    );
}

#[test]
fn um_27_removing_a_place_takes_it_from_a_group_without_further_rights() {
    let mut world = two_owners();
    world.ok(create_set("Landlord", &[("Administration/Places", "VD")]));
    world.ok(give("sam", "Landlord", "zone:North"));
    world.ok(enter("adm"));
    world.ok(group_sets("nobody", Verb::Add, vec![at("Care", &["zone:North-a", "zone:South"])]));
    world.ok_as(by("acme-sam"), forced(zone_id("North-a")));
    let sets = world.acme_state().attachments.group_sets(&id("nobody"));
    assert_eq!(sets[0].places, places(&["zone:South"]));
}
