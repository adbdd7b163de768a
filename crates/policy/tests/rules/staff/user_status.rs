//! Suspending and resuming several users in one change.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::directories::{create_directory, edit, link, unlink};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{
    approve, require_approval, two_owners, two_owners_with_approval,
};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::document::Document;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::overview::{NoticeKind, notices};
use bailiwick_policy::version::ClusterVersion;

use crate::documents::document::difference;
use crate::followers::parts;

fn set_active(users: &[&str], active: bool) -> Command {
    let users = users.iter().map(|user| id(user)).collect();
    Mutation::SetUsersActive { org: id("acme"), users, active, missing: false }.into_command()
}

fn suspend_as_missing(user: &str) -> Command {
    let users = vec![id(user)];
    Mutation::SetUsersActive { org: id("acme"), users, active: false, missing: true }.into_command()
}

fn is_missing(world: &World, user: &str) -> bool {
    world.acme_state().users[user].more().sync.missing
}

fn is_active(world: &World, user: &str) -> bool {
    world.acme_state().users[user].active
}

#[test]
fn um_18_a_user_is_created_suspended_in_one_change_that_can_be_undone() {
    let mut world = two_owners();
    let create = put_users(PutMode::Import, vec![user_row("new", &["zone:North"])]);
    let suspend = set_active(&["new", "sam", "sam"], false);
    let row = world.ok_row(compound(vec![create, suspend], Vec::new()));
    assert_eq!(row.changes.len(), 2);
    assert!(!is_active(&world, "new") && !is_active(&world, "sam"));
    world.ok(undo(&row));
    assert!(is_active(&world, "sam") && !world.acme_state().users.contains_key("new"));
}

#[test]
fn um_18_any_other_suspension_overrules_that_of_a_sync() {
    for (actor, change) in [
        ("acme-nor", suspend(user_id("sam"))),
        ("acme-ann", set_active(&["sam"], false)),
        ("acme-ann", resume(user_id("sam"))),
    ] {
        let mut world = two_owners_with_approval();
        world.ok(suspend_as_missing("sam"));
        assert!(is_missing(&world, "sam") && !is_active(&world, "sam"));

        let proposal = world.proposed(actor, change);
        world.ok_as(by("acme-bob"), approve(proposal));
        assert!(!is_missing(&world, "sam"));
    }

    let mut world = two_owners();
    let leave = compound(vec![stores(&["one"]), set_active(&["sam"], false)], Vec::new());
    let proposal = world.proposed("acme-ann", leave);
    world.ok(suspend_as_missing("sam"));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert!(!is_missing(&world, "sam"));
    assert!(!world.ok(suspend_as_missing("sam")).changed);
}

#[test]
fn um_18_only_an_owner_restores_the_suspension_of_a_sync() {
    let mut world = two_owners();
    world.ok(suspend_as_missing("sam"));
    let row = world.try_as(by("acme-nor"), suspend(user_id("sam"))).row.expect("a suspension");

    assert_eq!(world.rejection_as(by("acme-nor"), undo(&row)).code, RejectionCode::OwnerOnly);
    world.ok(undo(&row));
    assert!(is_missing(&world, "sam"));
}

#[test]
fn the_marks_of_a_sync_survive_an_export_and_reach_no_follower_or_older_cluster() {
    let mut world = two_owners();
    world.ok(suspend_as_missing("sam"));

    let export = Document::from_org(world.acme_state());
    let nothing = Command::Apply { org: id("acme"), changes: Vec::new() };
    assert_eq!(difference(&world.state, &export, true), nothing);

    let copy = parts(&world.state, &Follower::new(id("zone:North"))).map(|it| it.objects).concat();
    assert!(copy.iter().any(|object| object.id() == user_id("sam")));
    assert!(copy.iter().all(|object| object.min_version() <= ClusterVersion::V5));

    world.state.cluster_version = ClusterVersion::V5;
    assert_eq!(world.no(suspend_as_missing("sid")), RejectionCode::VersionRequired);
}

#[test]
fn a_policy_file_that_suspends_a_missing_user_overrules_the_sync() {
    let mut world = two_owners();
    world.ok(suspend_as_missing("sam"));

    let mut file = Document::from_org(world.acme_state());
    let suspended = &mut file.users.get_mut("sam").unwrap().suspended;
    assert_eq!(serde_json::to_value(*suspended).unwrap(), "missing");
    assert_eq!(*suspended, serde_json::from_value("missing".into()).unwrap());

    *suspended = serde_json::from_value(true.into()).unwrap();
    world.ok(difference(&world.state, &file, false));
    let sam = &world.acme_state().users["sam"];
    assert!(!sam.active && !sam.more().sync.missing);
}

#[test]
fn it_is_refused_like_suspending_one_user() {
    let mut world = two_owners();
    for (actor, user) in
        [("acme-nor", "sid"), ("acme-sam", "nor"), ("acme-ann", "ann"), ("acme-ann", "absent")]
    {
        let one = world.rejection_as(by(actor), suspend(user_id(user))).code;
        assert_eq!(world.rejection_as(by(actor), set_active(&[user], false)).code, one);
    }
    assert_eq!(world.no(set_active(&[], false)), RejectionCode::NothingNamed);
}

#[test]
fn only_resuming_needs_approval() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    world.ok_as(by("acme-ann"), set_active(&["sam"], false));
    assert_eq!(world.no(set_active(&["sam"], true)), RejectionCode::ApprovalRequired);
    let proposal = world.proposed("acme-ann", set_active(&["sam"], true));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert!(is_active(&world, "sam"));
}

#[test]
fn a_proposed_import_of_a_leaver_keeps_later_changes() {
    let mut world = two_owners();
    let import = put_users(PutMode::Import, vec![UserRow::new(id("sam"))]);
    let leave = compound(vec![import, set_active(&["sam"], false)], Vec::new());
    let proposal = world.proposed("acme-ann", leave);
    let renamed = UserRow { name: Some(id("Renamed")), ..UserRow::new(id("sam")) };
    world.ok(put_users(PutMode::Edit, vec![renamed]));
    world.ok_as(by("acme-bob"), approve(proposal));
    let sam = &world.acme_state().users["sam"];
    assert_eq!((sam.name.as_str(), sam.active), ("Renamed", false));
}

#[test]
fn a_proposed_suspension_of_a_zone_survives_a_later_edit() {
    let mut world = two_owners();
    world.ok(zones(&[("Top", ""), ("Quay", "")]));
    let close = compound(vec![stores(&["one"]), suspend(zone_id("Quay"))], Vec::new());
    let proposal = world.proposed("acme-ann", close);
    world.ok(put_zones(PutMode::Edit, &[("Quay", "Top")]));
    world.ok_as(by("acme-bob"), approve(proposal));
    let zone = &world.acme_state().zones["Quay"];
    assert_eq!((zone.suspended, &zone.parent), (true, &Some(id("Top"))));
}

#[test]
fn the_suspension_of_a_linked_user_is_local() {
    let mut world = two_owners();
    world.ok(create_directory("hr", "zone:North", 90));
    world.ok(link("hr", user_id("sam")));
    world.ok(set_active(&["sam"], false));
    assert!(world.acme_state().attachments.link(&user_id("sam")).unwrap().suspended);
}

#[test]
fn a_directory_cannot_reactivate_a_deactivated_user_who_was_then_suspended() {
    for suspension in [suspend(user_id("sam")), set_active(&["sam"], false)] {
        let mut world = two_owners();
        world.ok(create_directory("hr", "zone:North", 90));
        world.ok(link("hr", user_id("sam")));
        world.ok_as(by("hr"), edit(&world, "sam", |sam| sam.active = false));
        assert!(world.ok(suspension).changed);
        world.ok_as(by("hr"), edit(&world, "sam", |sam| sam.active = true));
        assert!(!is_active(&world, "sam"));
    }
}

#[test]
fn any_suspension_warns_if_too_few_approvers_remain() {
    for suspension in [suspend(user_id("bob")), set_active(&["bob", "sam"], false)] {
        let mut world = two_owners();
        world.ok(require_approval(true));
        let warnings = world.ok_as(by("acme-ann"), suspension).warnings;
        assert!(warnings.iter().any(|it| it.contains("only one owner")), "{warnings:?}");
    }
}

#[test]
fn um_3_an_admin_suspends_the_users_whom_they_manage_and_only_an_owner_resumes() {
    for suspension in [suspend(user_id("sam")), set_active(&["sam"], false)] {
        let mut world = two_owners();
        let row = world.try_as(by("acme-nor"), suspension).row.expect("sam is suspended");
        assert!(!is_active(&world, "sam"));

        for back in [resume(user_id("sam")), set_active(&["sam"], true), undo(&row)] {
            assert_eq!(world.rejection_as(by("acme-nor"), back).code, RejectionCode::OwnerOnly);
        }
        world.ok_as(by("acme-ann"), resume(user_id("sam")));
        assert!(is_active(&world, "sam"));
    }
}

#[test]
fn um_3_an_admin_suspends_nobody_else() {
    let mut world = two_owners();
    for (actor, users, code) in [
        ("acme-nor", &["sam", "sid"][..], RejectionCode::UserUnknown),
        ("acme-adm", &["nor"], RejectionCode::UserUnknown),
        ("acme-adm", &["adm"], RejectionCode::OwnerOnly),
        ("acme-adm", &[], RejectionCode::OwnerOnly),
        ("acme-sid", &["sam"], RejectionCode::Forbidden),
    ] {
        assert_eq!(world.rejection_as(by(actor), set_active(users, false)).code, code, "{users:?}");
    }

    let rejection = world.at_version_1().rejection_as(by("acme-nor"), suspend(user_id("sam")));
    assert_eq!(rejection.code, RejectionCode::OwnerOnly);
}

#[test]
fn um_3_an_admin_suspends_a_linked_user_whose_rights_they_lack() {
    for is_active_there in [true, false] {
        let mut world = two_owners();
        world.ok(put_users(PutMode::Create, vec![user_row("kit", &["zone:North"])]));
        join(&mut world, "kit", "keepers");
        world.ok(create_directory("hr", "zone:North", 90));
        world.ok(link("hr", user_id("kit")));
        let provisioned = edit(&world, "kit", |kit| {
            kit.external_id = Some(id("hr-17"));
            kit.active = is_active_there;
        });
        world.ok_as(by("hr"), provisioned);

        let row = world.try_as(by("acme-nor"), suspend(user_id("kit"))).row.expect("a suspension");
        for back in [undo(&row), unlink(user_id("kit"))] {
            assert_eq!(world.rejection_as(by("acme-nor"), back).code, RejectionCode::OwnerOnly);
        }
        world.ok_as(by("hr"), edit(&world, "kit", |kit| kit.active = true));
        assert!(!is_active(&world, "kit"));
    }
}

/// The recipients and summaries of the notices about suspensions, some days from now.
fn suspension_notices(world: &World, days: u64) -> Vec<String> {
    let now = Tick(world.now + days * 86_400_000);
    let all = notices(&world.state, &world.viewer("acme-ann"), Some(&id("acme")), now, now);
    let all = all.into_iter().filter(|notice| notice.kind == NoticeKind::UserSuspended);
    all.map(|it| format!("{}: {}", it.recipient.expect("a recipient").user, it.summary)).collect()
}

#[test]
fn um_3_the_owners_hear_of_an_admins_suspension_until_they_resume_the_user() {
    let mut world = two_owners();
    for user in ["bob", "adm"] {
        let email = Field::To(format!("{user}@acme.example").into());
        world.ok(put_users(PutMode::Edit, vec![UserRow { email, ..UserRow::new(id(user)) }]));
    }
    world.ok(create_directory("hr", "zone:North", 90));
    world.ok(link("hr", user_id("sam")));
    world.ok_as(by("hr"), edit(&world, "sam", |sam| sam.active = false));
    assert_eq!(world.ok_as(by("acme-ann"), suspend(user_id("sid"))).warnings, []);
    world.ok(suspend(user_id("cus")));
    assert_eq!(suspension_notices(&world, 0), [""; 0]);

    let warnings = world.ok_as(by("acme-nor"), suspend(user_id("sam"))).warnings;
    assert!(warnings.iter().any(|it| it.starts_with("only an owner can resume")), "{warnings:?}");
    let expected = ["bob: User sam is suspended"];
    assert_eq!(suspension_notices(&world, 0), expected);
    world.ok_as(by("hr"), edit(&world, "sam", |sam| sam.active = true));
    assert_eq!(suspension_notices(&world, 29), expected);
    assert_eq!(suspension_notices(&world, 31), [""; 0]);

    world.ok_as(by("acme-ann"), resume(user_id("sam")));
    assert_eq!(suspension_notices(&world, 0), [""; 0]);
}
