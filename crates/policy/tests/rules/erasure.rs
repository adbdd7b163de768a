//! Erasing a user.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::credential_terms::{bind, name};
use bailiwick_fixtures::directories::{attributes, create_directory, edit, hire};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::audit_retention::{DAY_MS, Floor};
use bailiwick_policy::command::{Actor, Command, Field, PutMode, UserRow};
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::execute::execute_with;
use bailiwick_policy::ids::{ObjectId, Revision, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{CredentialKind, Delta, Object, Profile, UserType};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::plan::plan_submission;
use bailiwick_policy::report::reviews::{ItemFilter, review_page};
use bailiwick_policy::review::{ReviewCommand, SeenRight, Verdict};
use bailiwick_policy::version::ClusterVersion;

const PERSONAL: [&str; 5] = ["jzeb", "Zebedee", "jane@acme.example", "+441915550123", "00u7jz"];

pub fn erase(user: &str) -> Command {
    Mutation::EraseUser { org: id("acme"), id: id(user) }.into_command()
}

/// The owner `jzeb` has signed in, created a store, and is the organisation's contact.
fn world() -> World {
    let mut world = two_owners();
    let row = UserRow {
        name: Some(id("Jane Zebedee")),
        email: Field::To("jane@acme.example".into()),
        profile: Some(Profile { mobile: Some("+441915550123".into()), ..Profile::default() }),
        ..typed(UserType::Owner, user_row("jzeb", &[]))
    };
    let create = put_users(PutMode::Create, vec![row]);
    world.ok(compound(vec![create], vec![external(user_id("jzeb"), "00u7jz")]));
    world.ok(invite("jzeb", "jzeb-invitation", 80, 60_000));
    world.ok_as(by("jzeb-invitation"), redeem("jzeb-laptop", 81));
    world.ok_as(by("jzeb-laptop"), stores(&["hers"]));
    world.ok(Command::EditSettings {
        org: id("acme"),
        contact: Field::To("Jane Zebedee, +441915550123".into()),
        least_privilege_registration: None,
        approval_required: None,
    });
    world
}

fn rights_of(world: &World, user: &str) -> Vec<SeenRight> {
    let filter = ItemFilter { targets: vec![id(user)], ..ItemFilter::default() };
    let (viewer, org) = (world.viewer("acme-ann"), world.acme_state());
    let page =
        review_page(&world.state, &viewer, org, &id("q4"), &filter, None, 9).expect("a page");
    page.items.iter().map(SeenRight::from).collect()
}

/// Opens a review, and confirms a user's rights in it.
fn confirm_rights(world: &mut World, user: &str, comment: &str) {
    let create = ReviewCommand::Create { id: id("q4"), name: None, place: id("org"), due: None };
    world.ok(create.into_command(&id("acme")));
    let rights = rights_of(world, user);
    let (verdict, comment) = (Verdict::Confirmed, Some(comment.into()));
    let decide = ReviewCommand::Decide { id: id("q4"), verdict, rights, comment };
    world.ok(decide.into_command(&id("acme")));
}

/// The personal values that occur anywhere in a value.
fn found(value: &impl std::fmt::Debug) -> Vec<&'static str> {
    let text = format!("{value:?}");
    PERSONAL.into_iter().filter(|personal| text.contains(personal)).collect()
}

#[test]
fn um_28_an_erasure_leaves_nothing_in_the_state_its_entry_or_its_step() {
    let mut world = world();
    world.proposed("jzeb-laptop", retyped("jzeb", UserType::Admin));
    world.ok(suspend(user_id("jzeb")));
    assert_eq!(found(&world.state), PERSONAL);
    let mut follower = world.state.clone();
    let executed = world.try_as(by("acme-ann"), erase("jzeb"));
    let step = executed.step(&world.state);
    assert_eq!(found(&(&world.state, &executed, &step)), [""; 0]);
    follower.apply_step(&step);
    assert!(follower.objects().eq(world.state.objects()));

    let pseudonym = format!("user:erased-{}", world.state.revision);
    assert_eq!(*world.store("hers").meta.created_by, *pseudonym);
    let org = world.acme_state();
    assert_eq!(org.settings.as_ref().unwrap().contact.as_deref(), Some("[erased], [erased]"));
    assert!(org.retired.contains_key(&*pseudonym));
    let laptop = format!("erased-{}-2", world.state.revision);
    assert!(world.state.credentials[&*laptop].revoked);
}

#[test]
fn um_28_the_values_of_a_removed_user_are_erased_from_the_state() {
    let mut world = world();
    confirm_rights(&mut world, "jzeb", "asked Jane Zebedee");
    let removal = world.ok_row(remove(user_id("jzeb")));
    let mut informed = Redactor::new(&world.state, &id("acme"), &id("jzeb"), id("jzeb"));
    informed.learn_from(&removal);
    let mut follower = world.state.clone();
    let now = world.now;
    let request = envelope(request(now, 1_000_000), operator(), now, erase("jzeb"));
    let executed = execute_with(&mut world.state, &request, |state, request, now| {
        let mut planned = plan_submission(state, request, now)?;
        planned.include_earlier_values(state, &informed);
        Ok(planned)
    });
    let step = executed.step(&world.state);
    assert_eq!(found(&(&world.state, &step)), [""; 0], "{:?}", executed.outcome);
    follower.apply_step(&step);
    assert!(follower.objects().eq(world.state.objects()));
}

#[test]
fn um_28_only_owners_and_operators_erase_and_never_an_active_user() {
    let mut world = world();
    assert_eq!(world.rejection(erase("jzeb")).code_name(), "user_active");
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Admin, user_row("clerk", &["org"]))]));
    let kind = CredentialKind::User { org: id("acme"), user: id("clerk") };
    world.ok(credential("clerk-1", kind, 82));
    world.ok(remove(user_id("jzeb")));
    assert_eq!(world.rejection_as(by("clerk-1"), erase("jzeb")).code, RejectionCode::OwnerOnly);
    assert_eq!(world.rejection_as(by("beta-ann"), erase("jzeb")).code, RejectionCode::OrgUnknown);
    let combined = compound(vec![erase("jzeb"), stores(&["new"])], Vec::new());
    assert_eq!(world.no(combined), RejectionCode::WrongKind);

    let revision = world.ok(erase("jzeb")).revision;
    assert_eq!(world.no(erase("jzeb")), RejectionCode::UserUnknown);
    assert!(!found(&world.state).contains(&"jzeb"));
    assert_eq!(world.rejection(erase(&format!("erased-{revision}"))).code_name(), "user_erased");
}

#[test]
fn um_28_an_erased_id_passes_to_nobody() {
    for first in [suspend(user_id("jzeb")), remove(user_id("jzeb"))] {
        let mut world = world();
        world.ok_as(by("acme-ann"), create_directory("okta", "zone:North", 70));
        world.ok(first);
        world.ok(erase("jzeb"));
        for (actor, command) in [
            ("acme-nor", put_users(PutMode::Create, vec![user_row("jzeb", &["zone:North"])])),
            ("acme-ann", put_users(PutMode::Import, vec![user_row("jzeb", &["org"])])),
            ("okta", hire("jzeb", attributes("jzeb"))),
        ] {
            assert_eq!(world.rejection_as(by(actor), command).code, RejectionCode::IdRetired);
        }
    }
}

#[test]
fn um_28_the_objects_and_entries_that_an_erasure_would_blank_are_known_beforehand() {
    let mut world = world();
    let (unrelated, mention) = (world.ok_row(stores(&["plain"])), "ask Jane Zebedee");
    let description = Some(mention.into());
    let (org, set, grants) = (id("acme"), "Care".into(), Vec::new());
    let row = world.ok_row(Command::EditSet { org, set, name: None, description, grants });
    let redactor = Redactor::new(&world.state, &id("acme"), &id("jzeb"), id("erased-1"));
    let blanked = redactor.blanked_objects(world.acme_state());
    assert_eq!(blanked, [set_id("care"), ObjectId::Settings(id("acme"))].into());
    assert_eq!([&row, &unrelated].map(redactor.blanked_entries()), [true, false]);
}

#[test]
fn um_28_an_erasure_waits_for_approval() {
    let mut world = world();
    world.ok(suspend(user_id("jzeb")));
    world.ok_as(by("acme-ann"), require_approval(true));
    let refused = world.rejection_as(by("acme-ann"), erase("jzeb"));
    assert_eq!(refused.code, RejectionCode::ApprovalRequired);
    let proposal = world.proposed("acme-ann", erase("jzeb"));
    assert_eq!(found(&world.state), PERSONAL);
    let executed = world.try_as(by("acme-bob"), approve(proposal));
    assert!(executed.erasure.is_some(), "{:?}", executed.outcome);
    assert_eq!(found(&(&world.state, &executed)), [""; 0]);
}

#[test]
fn um_28_an_erasure_can_be_neither_undone_nor_forged() {
    let mut world = world();
    world.ok(remove(user_id("jzeb")));
    let row = world.ok_row(erase("jzeb"));
    assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable);
    let Some(Object::Erasure(marker)) = &row.changes[1].after else { panic!("{row:?}") };
    let mut forged = (**marker).clone();
    forged.pseudonym = id("ann");
    let changes = vec![Delta { before: None, after: Some(Object::Erasure(forged.into())) }];
    let revert = Command::Revert { of: Revision(1), changes: changes.clone() };
    assert_eq!(world.no(revert), RejectionCode::NotUndoable);
    assert_eq!(world.no(Command::Apply { org: id("acme"), changes }), RejectionCode::WrongKind);
}

#[test]
fn um_28_a_user_whom_a_directory_has_deactivated_is_erased_with_their_link() {
    let mut world = two_owners();
    world.ok_as(by("acme-ann"), create_directory("okta", "zone:North", 70));
    world.ok_as(by("okta"), hire("jzeb", attributes("jzeb")));
    let deactivate = edit(&world, "jzeb", |user| user.active = false);
    world.ok_as(by("okta"), deactivate);
    assert_eq!(world.rejection_as(by("okta"), erase("jzeb")).code, RejectionCode::Forbidden);
    let executed = world.try_as(by("acme-ann"), erase("jzeb"));
    assert_eq!(found(&(&world.state, &executed)), [""; 0]);
}

#[test]
fn a_user_with_the_same_id_elsewhere_and_a_taken_pseudonym_are_left_alone() {
    let mut world = two_owners();
    let taken = format!("erased-{}", world.state.revision.0 + 3);
    world.ok(put_users(PutMode::Create, vec![user_row(&taken, &["org"])]));
    world.ok(suspend(user_id("ann")));
    let beta = world.state.orgs["beta"].clone();
    world.ok(erase("ann"));
    assert!(world.acme_state().erasures.contains_key(format!("{taken}.2").as_str()));
    assert!(world.acme_state().users.contains_key(&*taken));
    assert!(world.state.orgs["beta"].objects().eq(beta.objects()));
    assert!(world.state.credentials.contains_key("beta-ann"));
}

/// An operator has the name under which `jzeb` was invited.
fn with_namesake() -> World {
    let mut world = world();
    let (kind, secret) = (CredentialKind::Operator, secret(95));
    world.ok(Command::CreateCredential { id: id("jz"), label: id("Jane Zebedee"), kind, secret });
    world.ok(suspend(user_id("jzeb")));
    world
}

/// Every node applies an erasure to its own state, so an entry of version 2 must keep its result.
#[test]
fn an_erasure_logged_at_version_2_also_redacts_a_namesake() {
    let mut leader = with_namesake();
    leader.ok_as(by("jz"), stores(&["operators"]));
    let mut node = leader.clone();
    let step = leader.try_as(operator(), erase("jzeb")).step(&leader.state);

    node.state.cluster_version = ClusterVersion::V2;
    node.state.apply_step(&step);
    assert!(node.store("operators").meta.created_by.contains("erased-"));
}

#[test]
fn um_28_an_erasure_leaves_the_changes_and_gateways_of_a_namesake_alone() {
    let mut world = with_namesake();
    world.ok_as(by("jz"), stores(&["operators"]));
    world.ok_as(by("jz"), bind("gateway"));
    world.ok(erase("jzeb"));
    assert_eq!(&*world.store("operators").meta.created_by, "Jane Zebedee");
    assert!(world.state.credential_named(&name()).is_some());
}

#[test]
fn an_erasure_names_the_proposal_of_the_same_erasure() {
    let mut world = world();
    world.ok(remove(user_id("jzeb")));
    let proposal = world.proposed("acme-ann", erase("jzeb")).to_string();
    assert!(world.ok(erase("jzeb")).warnings.iter().any(|warning| warning.contains(&proposal)));
}

#[test]
fn um_28_an_erasure_warns_once_the_audit_log_has_been_pruned() {
    let mentions_pruning = |mut world: World| {
        world.ok(erase("jzeb")).warnings.iter().any(|warning| warning.contains("pruned"))
    };
    let mut world = world();
    world.ok(suspend(user_id("jzeb")));
    let limited = world.ok(Mutation::SetAuditRetention { days: Some(1) }.into_command());
    assert!(limited.warnings[0].contains("erasure"), "{limited:?}");
    assert!(!mentions_pruning(world.clone()));

    let floor = Floor { revision: world.state.revision, head: [0; 32] };
    let prune = Mutation::PruneAudit { floor, newest: Tick(world.now) };
    world.now += 2 * DAY_MS;
    world.ok_as(Actor::System, prune.into_command());
    assert!(mentions_pruning(world.clone()));

    world.ok(remove(user_id("jzeb")));
    assert!(mentions_pruning(world));
}
