//! Access reviews (UM-33 to UM-38).

mod memberships;

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::directories::{create_directory, link};
use bailiwick_fixtures::group_sets::{carry, enter, group_id};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Field, PutMode, StoreRow, Verb};
use bailiwick_model::ids::Tick;
use bailiwick_model::limits::{
    REVIEW_RIGHTS_MAX, REVIEW_USERS_MAX, REVIEWS_OPEN_MAX, REVIEWS_OPEN_OF_ONE_MAX,
};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentEdit, AttachmentValue, CredentialKind, UserType};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::review::{LastUse, Note, ReviewCommand, SeenRight, Verdict};
use bailiwick_report::overview::summarize_change;
use bailiwick_report::preview::preview;
use bailiwick_report::reviews::{
    ItemFilter, ObservedUsage, ReviewItem, ReviewPage, review_page, reviews,
};

const DESK_OF_SAM: &str = "sam/permission-set:desk";
const DAY_MS: u64 = 86_400_000;

fn command(review: ReviewCommand) -> Command {
    review.into_command(&id("acme"))
}

fn create(place: &str) -> Command {
    command(ReviewCommand::Create { id: id("q4"), name: None, place: id(place), due: None })
}

fn close() -> Command {
    command(ReviewCommand::Close { id: id("q4"), undecided: Vec::new(), is_last: true })
}

fn reviewing(place: &str) -> World {
    let mut world = two_owners();
    world.ok_as(by("acme-ann"), create(place));
    world
}

fn page(world: &World, user: &str) -> Option<ReviewPage> {
    let (viewer, all) = (world.viewer(&format!("acme-{user}")), ItemFilter::default());
    review_page(&world.state, &viewer, world.acme_state(), &id("q4"), &all, None, usize::MAX)
}

fn items(world: &World, user: &str) -> Vec<ReviewItem> {
    page(world, user).expect("a page").items
}

fn targets(world: &World, user: &str) -> Vec<String> {
    items(world, user).iter().map(|item| item.target().to_string()).collect()
}

fn item(world: &World, target: &str) -> ReviewItem {
    items(world, "ann").into_iter().find(|item| item.target().to_string() == target).expect(target)
}

fn seen(item: &ReviewItem) -> SeenRight {
    let (user, right) = (item.user.clone(), item.right.key.clone());
    let fingerprint = item.right.fingerprint.clone();
    SeenRight { user, right, fingerprint, last_use: LastUse::At(Tick(7)) }
}

fn decide(world: &World, verdict: Verdict, targets: &[&str]) -> Command {
    let rights = targets.iter().map(|target| seen(&item(world, target))).collect();
    command(ReviewCommand::Decide {
        id: id("q4"),
        verdict,
        rights,
        comment: Some("asked sam".into()),
    })
}

fn confirm(world: &World, target: &str) -> Command {
    decide(world, Verdict::Confirmed, &[target])
}

fn take(world: &World, target: &str) -> Command {
    decide(world, Verdict::Revoked, &[target])
}

fn done(world: &mut World, user: &str, command: Command) -> AuditRow {
    let executed = world.try_as(by(&format!("acme-{user}")), command);
    executed.row.unwrap_or_else(|| unreachable!("{:?}", executed.outcome))
}

fn refused(world: &mut World, user: &str, command: Command) -> String {
    world.rejection_as(by(&format!("acme-{user}")), command).code_name().to_owned()
}

#[test]
fn um_33_a_review_covers_every_right_that_overlaps_its_place() {
    let mut world = reviewing("store:north-1");
    let outlet = StoreRow { concept: Field::To(id("Outlet")), ..StoreRow::new(id("north-1")) };
    let rows = vec![user_row("oli", &["concept:Outlet"]), user_row("two", &["store:north-2"])];
    world.ok(put_users(PutMode::Create, rows));
    world.ok(give("oli", "Care", "concept:Outlet"));
    world.ok(give("two", "Care", "store:north-2"));
    world.ok(give("sid", "Care", "zone:South"));
    world.ok(enter("sid"));
    let mut expected = vec![
        "adm/user-type:admin",
        "ann/user-type:owner",
        "bob/user-type:owner",
        "nor/permission-set:care",
        "nor/user-group:pickers",
        "nor/user-type:admin",
        DESK_OF_SAM,
    ];
    assert_eq!(targets(&world, "ann"), expected);
    assert_eq!(
        &*item(&world, "nor/user-group:pickers").right.details,
        "gives orders at zone:North"
    );

    world.ok(put_stores(PutMode::Edit, vec![outlet]));
    expected.insert(6, "oli/permission-set:care");
    assert_eq!(targets(&world, "ann"), expected);
}

#[test]
fn um_33_pages_contain_every_item_once() {
    let world = reviewing("org");
    let (viewer, all, org) = (world.viewer("acme-ann"), ItemFilter::default(), world.acme_state());
    let (mut paged, mut after) = (Vec::new(), None);
    loop {
        let page = review_page(&world.state, &viewer, org, &id("q4"), &all, after.as_ref(), 2);
        let page = page.unwrap();
        assert_eq!(page.summary.is_some(), after.is_none());
        paged.extend(page.items);
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert_eq!((paged.len(), paged), (7, items(&world, "ann")));
}

#[test]
fn um_33_an_admin_opens_reviews_of_their_own_places() {
    let mut world = two_owners();
    assert_eq!(refused(&mut world, "sam", create("zone:North")), "forbidden");
    assert_eq!(refused(&mut world, "nor", create("org")), "delegation_exceeds_own");
    assert_eq!(refused(&mut world, "nor", create("zone:South")), "zone_unknown");
    assert_eq!(refused(&mut world, "ann", create("zone:Absent")), "zone_unknown");
    let combined = compound(vec![create("org"), enter("sam")], Vec::new());
    assert_eq!(refused(&mut world, "ann", combined), "wrong_kind");
    done(&mut world, "nor", create("zone:North"));
    assert_eq!(refused(&mut world, "ann", create("org")), "review_exists");
}

#[test]
fn um_34_managers_review_their_people_and_owners_the_rest() {
    let mut world = reviewing("org");
    world.ok(give("sid", "Care", "zone:South"));
    assert_eq!(targets(&world, "nor"), [DESK_OF_SAM]);
    assert!(page(&world, "sam").is_none());
    assert!(reviews(&world.state, &world.viewer("acme-sam"), world.acme_state()).is_empty());
    for (user, target, code) in [
        ("nor", "sid/permission-set:care", "user_unknown"),
        ("nor", "nor/permission-set:care", "owner_only"),
        ("sam", DESK_OF_SAM, "forbidden"),
        ("ann", "ann/user-type:owner", "self_review"),
    ] {
        let command = confirm(&world, target);
        assert_eq!(refused(&mut world, user, command), code, "{user} on {target}");
    }
    let (of_sam, of_ann) = (confirm(&world, DESK_OF_SAM), confirm(&world, "ann/user-type:owner"));
    done(&mut world, "nor", of_sam);
    let kind = CredentialKind::User { org: id("acme"), user: id("bob") };
    done(&mut world, "ann", credential("acme-by-ann", kind, 99));
    assert_eq!(refused(&mut world, "by-ann", of_ann.clone()), "self_review");
    let mark =
        AttachmentEdit::Set { target: user_id("bob"), value: AttachmentValue::ServiceAccount };
    world.ok(compound(Vec::new(), vec![mark]));
    assert_eq!(refused(&mut world, "bob", of_ann.clone()), "service_account_forbidden");
    world.ok(of_ann);

    let managers = page(&world, "ann").unwrap().managers;
    let shares =
        managers.iter().map(|it| (it.id.as_str(), it.progress.confirmed, it.progress.undecided));
    assert_eq!(Vec::from_iter(shares), [("owners", 1, 5), ("user:adm", 1, 1), ("user:nor", 1, 0)]);
    assert!(page(&world, "nor").unwrap().managers.is_empty());
}

#[test]
fn um_35_a_revocation_removes_the_right_at_the_place_and_an_undo_reopens_it() {
    let mut world = reviewing("zone:North");
    world.ok(put_users(PutMode::Edit, vec![user_row("sam", &["zone:North", "zone:South"])]));
    world.ok(give("sam", "Desk", "zone:South"));
    let revocation = take(&world, DESK_OF_SAM);
    let previewed =
        preview(&world.state, &by("acme-adm"), std::slice::from_ref(&revocation), Tick(0), true);
    assert!(!previewed.impact.people.is_empty(), "{previewed:?}");
    let row = done(&mut world, "adm", revocation.clone());
    assert_eq!(world.acme_state().users["sam"].more().sets[0].places, places(&["zone:South"]));
    let right = item(&world, DESK_OF_SAM).right;
    let decision = right.decision.unwrap();
    assert_eq!((&*decision.by, decision.revision), ("user:adm", row.revision));
    assert_eq!((right.places, right.last_use), (places(&["zone:North"]), LastUse::At(Tick(7))));
    assert_eq!(refused(&mut world, "adm", revocation), "right_not_held");
    let summary =
        summarize_change(&world.state, &world.viewer("acme-ann"), &id("acme"), row.clone());
    assert_eq!(summary.unwrap().action, "revoked Desk of sam in review q4");

    world.ok(undo(&row));
    let right = item(&world, DESK_OF_SAM).right;
    assert_eq!((right.decision, right.note), (None, Some(Note::Restored(row.revision))));
}

#[test]
fn um_35_all_rights_of_an_admin_are_revoked_in_one_revision() {
    let mut world = reviewing("org");
    world.ok(create_set("Auditor", &[("Administration/Audit", "V")]));
    world.ok(give("nor", "Auditor", "zone:North"));
    let all = targets(&world, "ann");
    let of_nor = Vec::from_iter(all.iter().map(String::as_str).filter(|it| it.starts_with("nor/")));
    let revocation = decide(&world, Verdict::Revoked, &of_nor);
    done(&mut world, "ann", revocation);
    let nor = &world.acme_state().users["nor"];
    assert_eq!(nor.user_type, UserType::Standard);
    assert!(nor.more().sets.is_empty() && nor.more().groups.is_empty());
    assert_eq!(page(&world, "ann").unwrap().summary.unwrap().progress.revoked, 4);
}

#[test]
fn um_35_only_a_revocation_needs_approval() {
    let mut world = reviewing("org");
    done(&mut world, "ann", require_approval(true));
    let (confirmation, revocation) = (confirm(&world, DESK_OF_SAM), take(&world, DESK_OF_SAM));
    done(&mut world, "nor", confirmation);
    assert_eq!(refused(&mut world, "nor", revocation.clone()), "approval_required");
    let proposal = world.proposed("acme-nor", revocation);
    assert!(item(&world, DESK_OF_SAM).right.is_held());
    done(&mut world, "ann", approve(proposal));
    let decision = item(&world, DESK_OF_SAM).right.decision.unwrap();
    assert_eq!((decision.verdict, &*decision.by), (Verdict::Revoked, "user:nor"));
    assert!(world.acme_state().users["sam"].more().sets.is_empty());
}

#[test]
fn um_35_a_membership_of_a_directory_is_revoked_there() {
    let mut world = reviewing("org");
    world.ok(enter("sam"));
    world.ok(create_directory("okta", "org", 90));
    world.ok(link("okta", user_id("sam")));
    world.ok(link("okta", group_id()));
    let target = "sam/user-group:nobody";
    assert_eq!(item(&world, target).directory, Some(id("okta")));
    let (revocation, confirmation) = (take(&world, target), confirm(&world, target));
    assert_eq!(refused(&mut world, "ann", revocation), "directory_owned");
    done(&mut world, "ann", confirmation);
}

#[test]
fn um_36_a_right_that_changes_after_its_confirmation_is_undecided_again() {
    let changes = [
        (DESK_OF_SAM, give("sam", "Desk", "store:south-1")),
        (DESK_OF_SAM, edit_set("Desk", &[("Member Care/Customer Profile", "V")])),
        ("sam/user-group:nobody", carry("Care", "org")),
        ("sam/user-group:nobody", put_users(PutMode::Edit, vec![user_row("sam", &["org"])])),
    ];
    for (target, change) in changes {
        let mut world = reviewing("org");
        world.ok(enter("sam"));
        let confirmation = confirm(&world, target);
        let row = done(&mut world, "ann", confirmation.clone());
        assert!(!world.ok_as(by("acme-bob"), confirmation.clone()).changed);
        world.ok(change);
        let right = item(&world, target).right;
        assert_eq!((right.decision, right.note), (None, Some(Note::Changed(row.revision))));
        assert_eq!(refused(&mut world, "ann", confirmation), "conflict");
    }
}

#[test]
fn um_37_a_closed_report_never_changes() {
    let mut world = reviewing("org");
    let revocation = take(&world, DESK_OF_SAM);
    let row = done(&mut world, "nor", revocation);
    let late = confirm(&world, "adm/user-type:admin");
    assert_eq!(refused(&mut world, "adm", close()), "owner_only");
    let open = page(&world, "ann").unwrap();
    done(&mut world, "ann", close());
    let closed = page(&world, "ann").unwrap();
    assert_eq!(closed.items, open.items);

    world.ok(undo(&row));
    world.ok(assign("nor", Verb::Remove, &[("Care", &[])]));
    world.ok(give("sid", "Care", "zone:South"));
    world.ok(remove(user_id("sam")));
    assert_eq!(refused(&mut world, "ann", late), "review_closed");
    assert_eq!(refused(&mut world, "ann", close()), "review_closed");
    assert_eq!(page(&world, "ann").unwrap(), closed);
}

#[test]
fn um_37_an_admin_closes_their_review_without_seeing_the_other_users() {
    let mut world = two_owners();
    done(&mut world, "nor", create("zone:North"));
    // The closing then writes the records of all users.
    world.discard_reviewed_rights();
    let previewed = preview(&world.state, &by("acme-nor"), &[close()], Tick(0), true);
    let shown = format!("{:?} {:?}", previewed.changes, previewed.reads);
    assert!(shown.contains("q4/sam") && !shown.contains("q4/adm"), "{shown}");
    done(&mut world, "nor", close());
    assert_eq!((items(&world, "nor").len(), items(&world, "ann").len()), (1, 7));
}

#[test]
fn um_37_an_admin_opens_a_review_without_seeing_the_other_users() {
    let previewed =
        preview(&two_owners().state, &by("acme-nor"), &[create("zone:North")], Tick(0), true);
    let shown = format!("{:?} {:?}", previewed.changes, previewed.reads);
    assert!(shown.contains("q4") && !shown.contains("adm"), "{shown}");
}

#[test]
fn um_37_a_rejected_batch_shows_no_more_than_its_valid_commands() {
    for is_recorded in [false, true] {
        let mut world = two_owners();

        for valid in [create("zone:North"), close()] {
            let batch = [valid.clone(), remove(user_id("nobody"))];
            let alone = preview(&world.state, &by("acme-nor"), &batch[..1], Tick(0), true);
            let rejected = preview(&world.state, &by("acme-nor"), &batch, Tick(0), true);
            assert!(matches!(rejected.rejected, Some((1, _))), "{rejected:?}");

            let shown = format!("{:?} {:?}", rejected.changes, rejected.reads);
            assert!(shown.contains("q4") && !shown.contains("q4/adm"), "{is_recorded}: {shown}");
            assert_eq!(rejected.changes, alone.changes);
            assert_eq!(rejected.reads, alone.reads);

            done(&mut world, "nor", valid);
            if !is_recorded {
                world.discard_reviewed_rights();
            }
        }
    }
}

#[test]
fn um_37_the_cluster_records_the_rights_that_opening_a_review_omitted() {
    let mut world = two_owners();
    let admin = |n: usize| typed(UserType::Admin, user_row(&format!("u{n}"), &["org"]));
    world.ok(put_users(PutMode::Create, (0..=REVIEW_USERS_MAX).map(admin).collect()));
    done(&mut world, "ann", create("org"));
    let at_opening = items(&world, "ann").len();
    let record = Mutation::RecordReview { org: id("acme"), id: id("q4") }.into_command();
    assert_eq!(refused(&mut world, "ann", record.clone()), "forbidden");
    world.ok_as(bailiwick_model::command::Actor::System, record);
    world.ok(remove(user_id("u999")));
    assert_eq!(items(&world, "ann").len(), at_opening);
}

#[test]
fn um_37_a_large_review_is_closed_and_deleted_in_bounded_batches() {
    let mut world = reviewing("org");
    let users: Vec<String> = (0..=REVIEW_USERS_MAX).map(|n| format!("u{n}")).collect();
    let admin = |user: &String| typed(UserType::Admin, user_row(user, &["org"]));
    world.ok(put_users(PutMode::Create, users.iter().map(admin).collect()));
    let delete = |part| command(ReviewCommand::Delete { id: id("q4"), part });
    assert_eq!(refused(&mut world, "ann", delete(0)), "review_open");
    assert_eq!(refused(&mut world, "ann", close()), "too_many");
    let all: Vec<SeenRight> = items(&world, "ann").iter().map(seen).collect();
    let batch = |size: usize| {
        let undecided = all[..size].to_vec();
        command(ReviewCommand::Close { id: id("q4"), undecided, is_last: false })
    };
    assert_eq!(refused(&mut world, "ann", batch(REVIEW_RIGHTS_MAX + 1)), "too_many");
    done(&mut world, "ann", batch(REVIEW_RIGHTS_MAX));
    done(&mut world, "ann", close());
    let closed = items(&world, "ann");
    let known = closed.iter().filter(|item| item.right.last_use != LastUse::Unknown).count();
    assert_eq!((closed.len(), known), (all.len(), REVIEW_RIGHTS_MAX));

    assert_eq!(refused(&mut world, "adm", delete(0)), "owner_only");
    done(&mut world, "ann", delete(0));
    assert!(page(&world, "ann").is_some());
    done(&mut world, "ann", delete(1));
    assert!(!world.acme_state().objects().any(|object| object.record().is_some()));
}

#[test]
fn um_37_a_batch_records_that_the_rights_of_a_removed_user_have_ended() {
    let mut world = reviewing("org");
    let confirmation = confirm(&world, DESK_OF_SAM);
    done(&mut world, "ann", confirmation);
    world.ok(remove(user_id("sam")));
    let undecided = vec![seen(&item(&world, DESK_OF_SAM))];
    let batch = command(ReviewCommand::Close { id: id("q4"), undecided, is_last: false });
    assert_eq!(refused(&mut world, "adm", batch.clone()), "user_unknown");
    done(&mut world, "ann", batch);
    let stored = world.acme_state().records.reviewed_user(&id("q4"), &id("sam")).unwrap();
    assert!(matches!(stored.rights[0].note, Some(Note::Ended(_))));
}

#[test]
fn um_38_a_right_is_unused_only_if_the_observation_proves_it() {
    let world = reviewing("org");
    let (org, review) = (world.acme_state(), id("q4"));
    let (created, mut usage) = (org.users["sam"].meta.updated_at, ObservedUsage::default());
    assert!(org.users["sam"].meta.created_at < created, "the right is newer than its user");
    let last_uses = |usage: &ObservedUsage, unused_days, days_later: u64| {
        let mut page = page(&world, "nor").unwrap();
        let filter = ItemFilter { unused_days, ..ItemFilter::default() };
        page.add_usage(org, &review, usage, &filter, Tick(created.0 + days_later * DAY_MS));
        Vec::from_iter(page.items.iter().map(|item| item.right.last_use))
    };
    assert_eq!(last_uses(&usage, None, 99), [LastUse::Unknown]);
    assert!(last_uses(&usage, Some(0), 99).is_empty());
    usage.since = Some(Tick(0));
    assert_eq!(last_uses(&usage, Some(0), 1), [LastUse::NoneSince(created)]);
    assert_eq!([89, 90].map(|later| last_uses(&usage, Some(90), later).len()), [0, 1]);

    let used = Tick(created.0 + 5 * DAY_MS);
    let grants = page(&world, "nor").unwrap().grants(org, &review);
    usage.last.extend(grants.into_iter().map(|grant| (grant, used)));
    assert!(
        last_uses(&usage, Some(90), 94).is_empty() && last_uses(&usage, Some(0), 94).is_empty()
    );
    assert_eq!(last_uses(&usage, Some(90), 96), [LastUse::At(used)]);
}

#[test]
fn a_zone_auditor_sees_the_decisions_about_that_zone() {
    let mut world = reviewing("org");
    world.ok(create_set("Auditor", &[("Administration/Audit", "V")]));
    world.ok(give("nor", "Auditor", "zone:North"));
    world.ok(give("sid", "Care", "zone:South"));
    let both = decide(&world, Verdict::Confirmed, &[DESK_OF_SAM, "sid/permission-set:care"]);
    let row = done(&mut world, "ann", both);
    let sentence = |credential: &str| {
        let summary =
            summarize_change(&world.state, &world.viewer(credential), &id("acme"), row.clone());
        summary.unwrap().action
    };
    assert_eq!(sentence("acme-ann"), "confirmed 2 rights of 2 users in review q4");
    assert_eq!(sentence("acme-nor"), "confirmed Desk of sam in review q4");
}

#[test]
fn um_28_an_erasure_redacts_reviewed_users_reviewers_and_comments() {
    let mut world = reviewing("org");
    let confirmation = confirm(&world, DESK_OF_SAM);
    done(&mut world, "nor", confirmation);
    done(&mut world, "ann", close());
    let before = items(&world, "ann").len();
    for user in ["sam", "nor"] {
        world.ok(suspend(user_id(user)));
        done(
            &mut world,
            "ann",
            Mutation::EraseUser { org: id("acme"), id: id(user) }.into_command(),
        );
    }
    let after = items(&world, "ann");
    let text = format!("{after:?}");
    assert!(!text.contains("sam") && !text.contains("nor"), "{text}");
    assert!(text.contains("asked [erased]") && after.len() == before, "{text}");
}

#[test]
fn nobody_can_open_all_of_an_organisations_reviews() {
    let mut world = two_owners();
    for (user, part) in [("nor", REVIEWS_OPEN_OF_ONE_MAX), ("ann", REVIEWS_OPEN_MAX / 2)] {
        let opens = |number: &usize| {
            let (review, place) = (id(&format!("{user}-{number}")), id("zone:North"));
            let create = ReviewCommand::Create { id: review, name: None, place, due: None };
            world.try_as(by(&format!("acme-{user}")), command(create)).row.is_some()
        };
        assert_eq!((0..REVIEWS_OPEN_MAX).take_while(opens).count(), part);
    }
    world.ok_as(by("acme-adm"), create("org"));
}
