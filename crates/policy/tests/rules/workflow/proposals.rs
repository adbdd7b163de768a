//! Proposals, which need the approval of a second person: what must wait, who may approve it, and
//! how a proposal ends.

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{
    approve, decline, propose, require_approval, two_owners, two_owners_with_approval, withdraw,
};
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::{reduced, visible};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::*;
use bailiwick_policy::limits::{PROPOSAL_MS, PROPOSAL_MS_MAX, PROPOSALS_MAX, PROPOSALS_OF_ONE_MAX};
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::{Code, Outcome, Rejection, RejectionCode};
use bailiwick_policy::plan::{is_undoable, plan};
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery, list};
use proptest::prelude::*;

#[test]
fn a_change_takes_effect_when_a_second_person_approves_it() {
    let mut world = two_owners_with_approval();
    let command = create_group("Kiosk", &[("Customer", "R")]);
    assert_eq!(world.rejection_code("acme-ann", command.clone()), RejectionCode::ApprovalRequired);
    let proposal = world.proposed("acme-ann", command);
    assert!(world.acme_state().group("Kiosk").is_none(), "nothing has changed yet");
    let executed = world.try_as(by("acme-bob"), approve(proposal));
    let row = executed.row.expect("it is in the audit");
    assert_eq!((&*row.command, &*row.actor_label), ("approve", "user:bob"));
    let settled = row
        .changes
        .iter()
        .find_map(|change| change.before.as_ref())
        .expect("the proposal went with it, in one entry");
    assert!(
        matches!(settled, Object::Proposal(proposal) if *proposal.meta.created_by == *"user:ann")
    );
    assert_eq!(&*world.group("Kiosk").meta.created_by, "user:ann", "whoever proposed it made it");
    assert_eq!(world.group("Kiosk").meta.revision, world.state.revision);
    assert!(world.acme_state().proposals.is_empty());
    assert_eq!(
        world.rejection_code("acme-bob", approve(proposal)),
        RejectionCode::ProposalUnknown,
        "once"
    );
}

#[test]
fn nobody_approves_or_declines_their_own_by_whichever_credential() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-ann", allocate(&["north-1"], Some("Admin")));
    for own in ["acme-ann", "acme-ann-2"] {
        assert_eq!(world.rejection_code(own, approve(proposal)), RejectionCode::SelfApproval);
        assert_eq!(world.rejection_code(own, decline(proposal)), RejectionCode::SelfApproval);
    }
    assert_eq!(
        world.rejection_code("acme-bob", withdraw(proposal)),
        RejectionCode::Forbidden,
        "another declines it"
    );
    world.ok_as(by("acme-ann-2"), withdraw(proposal));
    assert!(world.acme_state().proposals.is_empty());
}

#[test]
fn whoever_could_not_make_a_change_cannot_decline_it() {
    let mut world = two_owners();
    world.ok(create_set("Profiles", &[("Member Care/Customer PII", "V")]));
    world.ok_as(by("acme-ann"), require_approval(true));
    let proposal = world.proposed("acme-ann", give("sam", "Profiles", "zone:North"));
    assert_eq!(
        world.rejection_code("acme-nor", approve(proposal)),
        RejectionCode::DelegationExceedsOwn
    );
    match world.try_with_reason("acme-nor", decline(proposal)).outcome {
        Outcome::Rejected(no) => assert_eq!(no.code, RejectionCode::DelegationExceedsOwn),
        other => panic!("{other:?}"),
    }
    assert!(matches!(
        world.try_with_reason("acme-bob", decline(proposal)).outcome,
        Outcome::Committed { .. }
    ));
}

/// An operator can create another operator. So all operators count as one person, and the second
/// must be one of the org's own people.
#[test]
fn operators_are_one_person_and_wait_in_an_org_like_all() {
    let mut world = two_owners_with_approval();
    world.ok(credential("operator-2", CredentialKind::Operator, 62));
    assert_eq!(world.no(allocate(&["north-1"], Some("Admin"))), RejectionCode::ApprovalRequired);
    let proposal = world.proposed("operator-1", allocate(&["north-1"], Some("Admin")));
    let rejection = world.rejection_as(by("operator-2"), approve(proposal));
    assert!(
        rejection.code == RejectionCode::SelfApproval
            && rejection.message.contains("lost their credentials, revoke those"),
        "{rejection}"
    );
    world.ok_as(by("acme-bob"), approve(proposal));

    let proposal = world.proposed("operator-1", invite("ann", "ann-code", 63, 60_000));
    world.ok_as(by("acme-bob"), approve(proposal));
    world.ok_as(by("ann-code"), redeem("ann-own", 64));
    let proposal = world.proposed("ann-own", allocate(&["north-2"], Some("Admin")));
    world.ok_as(by("operator-2"), approve(proposal));
    assert_eq!(world.store("north-2").group, Some(id("Admin")));
}

#[test]
fn what_must_not_wait_doesnt() {
    let mut world = two_owners_with_approval();
    let ann = || by("acme-ann");
    world.ok_as(ann(), suspend(store_id("north-1")));
    world.ok_as(
        ann(),
        Command::SetStoresActive { org: id("acme"), stores: vec![id("south-1")], active: false },
    );
    world.ok_as(ann(), suspend(user_id("sam")));
    world.ok_as(ann(), revoke("acme-gate"));
    let invited = world.proposed("acme-ann", invite("sid", "sid-late", 64, 60_000));
    world.ok_as(by("acme-bob"), approve(invited));
    world.ok_as(by("sid-late"), redeem("acme-sid-2", 63));
    let glass = Command::BreakGlass {
        org: id("acme"),
        stores: vec![id("north-2")],
        group: "Admin".into(),
        lasts_ms: 60_000,
    };
    assert!(matches!(
        world.try_with_reason("acme-ann", glass).outcome,
        Outcome::Committed { changed: true, .. }
    ));
    world.ok(create_org("gamma"));
    world.ok(set_default_group("beta"));
    // Resuming isn't urgent, and needs approval.
    for command in [
        resume(store_id("north-1")),
        resume(user_id("sam")),
        Command::SetStoresActive { org: id("acme"), stores: vec![id("south-1")], active: true },
    ] {
        assert_eq!(world.rejection_code("acme-ann", command), RejectionCode::ApprovalRequired);
    }
    // Break-glass ends by itself.
    world.now += 120_000;
    let now = world.now;
    world.ok_as(Actor::System, Command::Tick { to: Tick(now) });
    assert_eq!(world.store("north-2").group, None);
}

fn set_default_group(org: &str) -> Command {
    Command::SetDefault { org: id(org), group: Some("Instore".into()), observe: false }
}

#[test]
fn what_would_be_refused_is_refused_when_it_is_proposed() {
    let mut world = two_owners_with_approval();
    let cases = [
        ("acme-ann", allocate(&["nowhere"], Some("Admin"))),
        ("acme-ann", deactivate("POS")),
        ("acme-sam", allocate(&["south-1"], Some("Admin"))),
        // These two cannot be requested.
        ("acme-sid", default(Some("Admin"))),
        ("acme-adm", assign("sam", Verb::Set, &[("Care", &["zone:North"])])),
        ("beta-ann", allocate(&["north-1"], Some("Admin"))),
    ];
    let mut direct = two_owners();
    for (actor, command) in cases {
        let (proposed, done) = (
            world.rejection_as(by(actor), propose(command.clone())),
            direct.rejection_as(by(actor), command),
        );
        assert_eq!((proposed.code, proposed.message), (done.code, done.message));
    }
    assert!(world.acme_state().proposals.is_empty());
    let done = world.ok_as(by("acme-ann"), propose(stores(&["north-1"])));
    assert!(
        !done.changed
            && done.warnings.iter().any(|warning| warning.contains("no proposal was created")),
        "{:?}",
        done.warnings
    );
}

#[test]
fn who_is_no_owner_keeps_nobody_from_proposing() {
    let mut world = two_owners_with_approval();
    let edit = || {
        propose(put_stores(
            PutMode::Edit,
            vec![StoreRow { name: Some(id("Corner")), ..StoreRow::new(id("north-1")) }],
        ))
    };
    for _more in 0..PROPOSALS_OF_ONE_MAX {
        world.ok_as(by("acme-sam"), edit());
    }
    assert_eq!(world.rejection_code("acme-sam", edit()), RejectionCode::TooMany);
    world.ok_as(by("acme-ann"), edit());
}

#[test]
fn a_denial_is_explained_with_what_would_help_once_it_is_approved() {
    let world = two_owners_with_approval();
    let request = bailiwick_policy::decide::request::Request::call(
        "acme",
        bailiwick_policy::decide::request::Subject::Till("north-1/t1"),
        "GET",
        "/v2/webhooks",
    );
    let explained = bailiwick_policy::explain::explain(&world.state, &request);
    assert!(!explained.remedies.is_empty(), "{explained:?}");
}

/// The second proposal needs what the first one would make.
#[test]
fn a_preview_of_several_proposals_approves_none_of_them() {
    let mut world = two_owners_with_approval();
    let all = [propose(create_group("Night", &[])), propose(allocate(&["north-1"], Some("Night")))];
    let (place, no) = preview(&world.state, &by("acme-ann"), &all, Tick(world.now), true)
        .rejected
        .expect("a refusal");
    assert_eq!((place, no.code), (1, RejectionCode::GroupUnknown.into()));
    let [first, second] = all;
    world.ok_as(by("acme-ann"), first);
    assert_eq!(world.rejection_code("acme-ann", second), RejectionCode::GroupUnknown);
}

#[test]
fn only_a_change_of_the_org_itself_is_proposed() {
    let mut world = two_owners_with_approval();
    let waiting = world.proposed("acme-ann", allocate(&["north-1"], Some("Admin")));
    let nested = propose(allocate(&["north-2"], Some("Admin")));
    for command in
        [nested, approve(waiting), withdraw(waiting), revoke("acme-gate"), create_org("gamma")]
    {
        assert_eq!(world.no(propose(command)), RejectionCode::WrongKind);
    }
    assert_eq!(world.no(propose(set_default_group("beta"))), RejectionCode::OrgUnknown);
    let lasting = |lasts_ms| Command::Propose {
        org: id("acme"),
        command: Box::new(allocate(&["north-2"], Some("Admin"))),
        lasts_ms: Some(lasts_ms),
    };
    for lasts_ms in [0, PROPOSAL_MS_MAX + 1] {
        assert_eq!(world.no(lasting(lasts_ms)), RejectionCode::LifetimeInvalid);
    }
    for _more in 0..PROPOSALS_MAX / 2 {
        world.ok(lasting(PROPOSAL_MS_MAX));
    }
    assert_eq!(world.no(lasting(PROPOSAL_MS_MAX)), RejectionCode::TooMany);
}

#[test]
fn the_maker_must_be_able_to_do_it_still_and_the_checker_too() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-sam", allocate(&["north-1"], Some("Admin")));
    // Neither user sees the proposal, since neither could run its command.
    for outsider in ["acme-sid", "acme-nor"] {
        assert_eq!(
            world.rejection_code(outsider, approve(proposal)),
            RejectionCode::ProposalUnknown
        );
    }

    let mut voided = world.clone();
    voided.ok_as(by("acme-bob"), revoke("acme-sam"));
    assert!(voided.acme_state().proposals.is_empty());

    // A revocation at version 1 left the proposal pending.
    let mut world = world.at_version_1();
    world.ok_as(by("acme-bob"), revoke("acme-sam"));
    let mut world = world.raised();
    let rejection = world.rejection_as(by("acme-ann"), approve(proposal));
    assert_eq!(rejection.code, RejectionCode::CredentialRefused);
    assert!(
        rejection.message.ends_with(
            "with credential `acme-sam`, which has since been revoked: propose it again"
        ),
        "{rejection}"
    );
    assert_eq!(world.acme_state().proposals.len(), 1, "a refusal leaves it where it was");
}

#[test]
fn a_right_that_the_maker_lost_between_is_missed() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-sam", allocate(&["north-1"], Some("Admin")));
    let less = world.proposed("acme-ann", assign("sam", Verb::Remove, &[("Desk", &[])]));
    world.ok_as(by("acme-bob"), approve(less));
    assert_eq!(world.rejection_code("acme-ann", approve(proposal)), RejectionCode::Forbidden);
    // The group in the proposed command was deactivated since. The present state counts, whoever
    // approves.
    let other = world.proposed("acme-ann", allocate(&["north-2"], Some("Old")));
    let gone = world.proposed("acme-bob", deactivate("Old"));
    world.ok_as(by("acme-ann"), approve(gone));
    assert_eq!(world.rejection_code("acme-bob", approve(other)), RejectionCode::GroupInactive);
}

#[test]
fn the_checker_locks_nobody_out_by_it() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("operator-1", retyped("bob", UserType::Standard));
    assert_eq!(world.rejection_code("acme-bob", approve(proposal)), RejectionCode::SelfLockout);
    world.ok_as(by("acme-ann"), approve(proposal));
    assert_eq!(
        world.acme_state().users.get("bob").map(|user| user.user_type),
        Some(UserType::Standard)
    );
}

#[test]
fn declining_needs_a_reason_and_what_doing_it_needs() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-ann", allocate(&["north-1"], Some("Admin")));
    assert_eq!(world.rejection_code("acme-bob", decline(proposal)), RejectionCode::ReasonRequired);
    assert_eq!(world.rejection_code("acme-sid", decline(proposal)), RejectionCode::ProposalUnknown);
    let row = world.try_with_reason("acme-sam", decline(proposal)).row.expect("it is in the audit");
    assert_eq!((&*row.command, row.reason.as_deref()), ("decline", Some("not like this")));
    assert!(world.acme_state().proposals.is_empty());
}

#[test]
fn turning_it_on_takes_two_and_turning_it_off_takes_approval() {
    let mut world = people();
    assert_eq!(
        world.rejection_code("acme-ann", require_approval(true)),
        RejectionCode::ApproversRequired
    );
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("bob", &[]))]));
    assert_eq!(
        world.rejection_code("acme-ann", require_approval(true)),
        RejectionCode::ApproversRequired,
        "bob has no credential"
    );
    world.ok(credential("acme-bob", CredentialKind::User { org: id("acme"), user: id("bob") }, 60));
    assert_eq!(world.rejection_code("acme-adm", require_approval(true)), RejectionCode::OwnerOnly);
    let row = world.try_as(by("acme-ann"), require_approval(true)).row.expect("it changed");
    assert!(world.acme_state().approval_required());
    for command in [require_approval(false), undo(&row)] {
        assert_eq!(
            world.rejection_code("acme-ann", command.clone()),
            RejectionCode::ApprovalRequired
        );
        let proposal = world.proposed("acme-ann", command);
        world.ok_as(by("acme-ann"), withdraw(proposal));
    }
    let proposal = world.proposed("acme-ann", require_approval(false));
    let row = world.try_as(by("acme-bob"), approve(proposal)).row.expect("it changed");
    assert!(world.acme_state().settings.is_none(), "as it comes, there is no record");
    // Undoing this requires approval again, and that also takes two people.
    world.ok(revoke("acme-bob"));
    assert_eq!(world.rejection_code("acme-ann", undo(&row)), RejectionCode::ApproversRequired);
}

#[test]
fn an_invitation_from_before_approval_ends_with_it_and_a_later_one_warns_whoever_approves() {
    let mut world = two_owners();
    world.ok_as(by("acme-ann"), invite("sam", "early", 70, 60_000));
    world.ok_as(by("acme-ann"), require_approval(true));
    assert!(world.state.credentials.get("early").expect("an invitation").revoked);
    let proposal = world.proposed("acme-ann", invite("sam", "late", 71, 60_000));
    let warned = world.ok_as(by("acme-bob"), approve(proposal)).warnings;
    assert!(warned.iter().any(|text| text.contains("could sign in as `user:sam`")), "{warned:?}");
}

/// One person with the credentials of two who administer the same could approve what they propose.
#[test]
fn whoever_begins_to_require_approval_learns_which_credentials_let_in_who_administers() {
    let mut world = two_owners();
    let warned = world.ok_as(by("acme-ann"), require_approval(true)).warnings;
    for (user, credentials) in [
        ("adm", "`acme-adm`"),
        ("ann", "`acme-ann`, `acme-ann-2`"),
        ("bob", "`acme-bob`"),
        ("nor", "`acme-nor`"),
        ("sam", "`acme-sam`"),
    ] {
        let told = format!("`user:{user}` can already sign in with {credentials}:");
        assert!(warned.iter().any(|text| text.starts_with(&told)), "{told} {warned:?}");
    }
    assert!(
        !warned.iter().any(|text| text.contains("user:sid")),
        "who administers nothing isn't named: {warned:?}"
    );
    let proposal = world.proposed("acme-ann", retyped("adm", UserType::Owner));
    let warned = world.ok_as(by("acme-bob"), approve(proposal)).warnings;
    assert_eq!(
        warned
            .iter()
            .filter(|text| text.contains("`user:adm` can already sign in with `acme-adm`"))
            .count(),
        1,
        "{warned:?}"
    );
}

#[test]
fn where_no_owner_can_sign_in_an_operator_lets_one_in_again() {
    let mut world = two_owners_with_approval();
    let (bob, org) = (ObjectId::User(id("acme"), id("bob")), ObjectId::Org(id("acme")));
    let again = [resume(org.clone()), invite("bob", "bob-code", 80, 60_000), resume(bob.clone())];
    // Somebody who was an owner's thief, or is one: stopping others needs no approval.
    let warned = world.ok_as(by("acme-ann"), suspend(bob)).warnings;
    assert!(warned.iter().any(|text| text.contains("only one owner")), "{warned:?}");
    world.ok_as(by("acme-ann"), suspend(org));
    world.ok(revoke("acme-ann"));
    let rejection = world.rejection(again[0].clone());
    assert_eq!(rejection.code, RejectionCode::ApprovalRequired, "she has another credential");
    assert!(rejection.message.contains("lost their credentials, revoke those"), "{rejection}");
    world.ok(revoke("acme-ann-2"));
    for command in &again {
        assert_eq!(world.no(command.clone()), RejectionCode::ReasonRequired);
        assert!(
            matches!(
                world.try_with_reason("operator-1", command.clone()).outcome,
                Outcome::Committed { .. }
            ),
            "{}",
            command.name()
        );
    }
    assert_eq!(
        world.no(require_approval(false)),
        RejectionCode::ApprovalRequired,
        "nothing else passes"
    );
    world.ok_as(by("bob-code"), redeem("bob-new", 81));
    let proposal = world.proposed("bob-new", require_approval(false));
    world.ok(approve(proposal));
}

#[test]
fn an_approval_is_undone_by_a_proposal_and_the_proposal_stays_settled() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-ann", allocate(&["north-1"], Some("Admin")));
    let row = world.try_as(by("acme-bob"), approve(proposal)).row.expect("it changed");
    assert_eq!(world.rejection_code("acme-bob", undo(&row)), RejectionCode::ApprovalRequired);
    let back = world.proposed("acme-bob", undo(&row));
    let row = world.try_as(by("acme-ann"), approve(back)).row.expect("it changed");
    assert_eq!(world.store("north-1").group, None);
    assert!(world.acme_state().proposals.is_empty());
    // An entry that only proposes or declines can't be undone otherwise.
    let proposing = world.try_as(by("acme-ann"), propose(undo(&row))).row.expect("it waits");
    assert_eq!(world.no(propose(undo(&proposing))), RejectionCode::NotUndoable);
    let put = Delta { before: None, after: proposing.changes[0].after.clone() };
    assert_eq!(
        world.no(propose(Command::Apply { org: id("acme"), changes: vec![put] })),
        RejectionCode::WrongKind,
        "nor does a document bring one"
    );
}

#[test]
fn an_approved_undo_that_removed_a_new_user_is_not_undoable() {
    let mut world = two_owners_with_approval();
    let renamed = UserRow { name: Some(id("Samuel")), ..UserRow::new(id("sam")) };
    let made = world
        .proposed("acme-ann", put_users(PutMode::Import, vec![user_row("new", &["org"]), renamed]));
    let row = world.try_as(by("acme-bob"), approve(made)).row.expect("it changed");
    assert!(is_undoable(&approve(made), &row.changes));
    let back = world.proposed("acme-bob", undo(&row));
    let row = world.try_as(by("acme-ann"), approve(back)).row.expect("it changed");
    assert_eq!(world.no(propose(undo(&row))), RejectionCode::NotUndoable);
    assert!(!is_undoable(&approve(back), &row.changes));
}

#[test]
fn a_tick_ends_what_nobody_approved() {
    let mut world = two_owners_with_approval();
    let proposal = world.proposed("acme-ann", allocate(&["north-1"], Some("Admin")));
    let until = world.acme_state().proposals.get(&proposal).expect("it waits").until;
    assert_eq!(until, Tick(world.now + PROPOSAL_MS));
    world.now = until.0 - 2_000;
    world.ok_as(Actor::System, Command::Tick { to: until });
    assert_eq!(world.acme_state().proposals.len(), 1);
    world.now = until.0;
    world.ok_as(Actor::System, Command::Tick { to: until });
    assert!(
        world.acme_state().proposals.is_empty()
            && world.state.next_flip().is_none_or(|next| next > until)
    );
    assert_eq!(world.rejection_code("acme-bob", approve(proposal)), RejectionCode::ProposalUnknown);
    assert_eq!(world.store("north-1").group, None);
}

#[test]
fn owners_its_maker_and_whoever_could_do_it_see_a_proposal() {
    let mut world = two_owners_with_approval();
    let north = world.proposed("acme-sam", allocate(&["north-1"], Some("Admin")));
    let south = world.proposed("acme-ann", allocate(&["south-1"], Some("Admin")));
    let sets = world.proposed("acme-ann", edit_set("Care", CARE_MORE));
    let shown = |who: &str| -> Vec<RequestId> {
        let viewer = world.viewer(who);
        let query = ListQuery {
            org: Some(id("acme")),
            list: List::Proposals,
            text: String::new(),
            anchor: Anchor::Start,
            limit: 10,
        };
        let ids: Vec<RequestId> = list(&world.state, &viewer, &query)
            .items
            .iter()
            .map(|item| match item {
                Item::Proposal { proposal } => proposal.id,
                other => unreachable!("{other:?}"),
            })
            .collect();
        for id in [north, south, sets] {
            assert_eq!(
                visible(&viewer, &world.state, &ObjectId::Proposal(self::id("acme"), id)),
                ids.contains(&id),
                "{who}"
            );
        }
        if let Some(seen) = reduced(&world.state, &viewer) {
            assert!(
                seen.orgs.get("acme").is_none_or(|org| org.proposals.keys().eq(ids.iter())),
                "{who}"
            );
        }
        ids
    };
    for all in ["acme-ann", "acme-bob", "operator-1"] {
        assert_eq!(shown(all), [north, south, sets]);
    }
    assert_eq!(shown("acme-sam"), [north]);
    for none in ["acme-sid", "acme-nor", "acme-gate", "erp-key", "beta-ann"] {
        assert_eq!(shown(none), [], "{none}");
    }
}

/// What the permission set `Care` would grant in addition.
const CARE_MORE: &[(&str, &str)] = &[("Member Care/Customer Profile", "V")];

#[test]
fn no_hash_of_a_secret_is_shown_and_the_secret_works_once_approved() {
    let mut world = two_owners_with_approval();
    let kind = CredentialKind::User { org: id("acme"), user: id("sam") };
    let proposal = world.proposed("acme-ann", credential("sam-desk", kind, 66));
    let item = bailiwick_policy::report::list::item(
        &world.state,
        &world.viewer("acme-bob"),
        &ObjectId::Proposal(id("acme"), proposal),
    );
    let Some(Item::Proposal { proposal: shown }) = item else { unreachable!("{item:?}") };
    assert!(
        matches!(&*shown.command, Command::CreateCredential { secret: Secret::TokenHash(hash), .. } if *hash == [0; 32])
    );
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(
        world.state.credential_with(&secret(66)).map(|known| &known.id),
        Some(&id("sam-desk"))
    );
}

/// A preview of proposing, and one of approving, show what the command would do.
#[test]
fn a_preview_shows_what_would_be_done() {
    let mut world = two_owners_with_approval();
    let command = allocate(&["north-1"], Some("Admin"));
    let shown = |world: &World, who: &str, command: Command| {
        preview(&world.state, &by(who), &[command], Tick(world.now), true)
    };
    let refused =
        shown(&world, "acme-ann", command.clone()).rejected.map(|(_, rejection)| rejection.code);
    assert_eq!(refused, Some(RejectionCode::ApprovalRequired.into()));
    let proposing = shown(&world, "acme-ann", propose(command.clone()));
    assert_eq!(
        proposing.changes.iter().filter_map(Delta::id).collect::<Vec<_>>(),
        [store_id("north-1")]
    );
    let proposal = world.proposed("acme-ann", command);
    let approving = shown(&world, "acme-bob", approve(proposal));
    assert_eq!(approving.changes.len(), 2);
    assert_eq!(approving.impact, proposing.impact);
    assert!(!approving.impact.lines().is_empty());
    let own =
        shown(&world, "acme-ann", approve(proposal)).rejected.map(|(_, rejection)| rejection.code);
    assert_eq!(own, Some(RejectionCode::SelfApproval.into()));
}

/// A world, an actor and a command that is refused with this code, for the codes of proposals.
pub fn refusal(code: RejectionCode) -> Option<(World, Actor, Command)> {
    let mut world = two_owners_with_approval();
    let command = allocate(&["north-1"], Some("Admin"));
    match code {
        RejectionCode::ApprovalRequired => Some((world, by("acme-ann"), command)),
        RejectionCode::ProposalUnknown => Some((world, by("acme-ann"), approve(RequestId(7)))),
        RejectionCode::SelfApproval => {
            let proposal = world.proposed("acme-ann", command);
            Some((world, by("acme-ann-2"), approve(proposal)))
        }
        RejectionCode::ApproversRequired => {
            Some((people(), by("acme-ann"), require_approval(true)))
        }
        _other => None,
    }
}

/// Removes times: a proposed change is made later than a direct one.
fn without_timestamps(changes: &[Delta]) -> Vec<Delta> {
    let undate = |object: &Option<Object>| {
        let mut object = object.clone()?;
        let meta = object.meta_mut();
        *meta = Meta {
            created_by: meta.created_by.clone(),
            updated_by: meta.updated_by.clone(),
            ..Meta::default()
        };
        Some(object)
    };
    changes
        .iter()
        .map(|change| Delta { before: undate(&change.before), after: undate(&change.after) })
        .collect()
}

proptest! {
    /// On an unchanged state, approving a proposal has the same effect as running its command
    /// directly where no approval is required. A command that is refused there is refused here,
    /// with the same message.
    #[test]
    fn an_approval_does_what_its_command_does(command in bailiwick_fixtures::sequences::command()) {
        let mut off = bailiwick_fixtures::sequences::world();
        off.ok(put_users(PutMode::Import, vec![typed(UserType::Owner, user_row("bob", &[]))]));
        off.ok(credential("acme-bob", CredentialKind::User { org: id("acme"), user: id("bob") }, 60));
        let mut on = off.clone();
        on.ok(require_approval(true));
        let direct = plan(&off.state, &envelope(request(off.now, 900), by("acme-ann"), off.now, command.clone()), Tick(off.now));
        let now = on.now;
        let proposing = envelope(request(now, 901), by("acme-ann"), now, propose(command.clone()));
        match (direct, on.execute(&proposing).outcome) {
            (Err(direct), Outcome::Rejected(proposed)) => {
                prop_assert!(direct == proposed || proposed.code == RejectionCode::WrongKind, "{direct} / {proposed}");
            }
            (Ok(direct), Outcome::Committed { changed: false, .. }) => prop_assert!(direct.changes.is_empty()),
            (Ok(direct), Outcome::Committed { changed: true, .. }) => {
                let executed = on.try_as(by("acme-bob"), approve(proposing.request_id));
                match executed.outcome {
                    Outcome::Committed { .. } => {
                        let (settled, done): (Vec<Delta>, Vec<Delta>) =
                            executed.changes.into_iter().partition(|change| matches!(change.id().map(ObjectId::subject), Some(ObjectId::Proposal(..))));
                        prop_assert_eq!(without_internal(&settled).len(), 1);
                        prop_assert_eq!(without_timestamps(&done), without_timestamps(&direct.changes));
                        prop_assert!(on.acme_state().proposals.is_empty());
                    }
                    // Bob would lock himself out.
                    Outcome::Rejected(Rejection { code: Code::Known(RejectionCode::SelfLockout), .. }) => {}
                    Outcome::Rejected(other) => prop_assert!(false, "{other}"),
                }
            }
            // The command can't be proposed.
            (Ok(_), Outcome::Rejected(proposed)) => prop_assert_eq!(proposed.code, RejectionCode::WrongKind),
            (Err(direct), Outcome::Committed { .. }) => prop_assert!(false, "{direct}, and yet it was proposed"),
        }
    }
}
