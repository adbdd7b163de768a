//! Requests: proposals by people who may not make the change.

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, two_owners, two_owners_with_approval};
use bailiwick_fixtures::reassignment::relocate;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::limits::PROPOSALS_OF_ONE_MAX;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::preview::preview;

/// Sid is a standard user without any right.
fn desk_for_sid() -> Command {
    give("sid", "Desk", "zone:South")
}

fn has_desk(world: &World) -> bool {
    !world.acme_state().users["sid"].more().sets.is_empty()
}

#[test]
fn a_request_is_made_with_the_rights_of_its_approver() {
    let mut world = two_owners();
    let request = world.proposed("acme-sid", desk_for_sid());
    assert!(!has_desk(&world));
    assert_eq!(
        world.rejection_as(by("acme-sid"), approve(request)).code,
        RejectionCode::SelfApproval
    );
    let by_other_zone = world.rejection_as(by("acme-nor"), approve(request));
    assert_eq!(by_other_zone.code, RejectionCode::ProposalUnknown);
    world.ok_as(by("acme-bob"), approve(request));
    assert!(has_desk(&world) && world.acme_state().proposals.is_empty());
    assert_eq!(&*world.acme_state().users["sid"].meta.updated_by, "user:bob");
}

#[test]
fn a_request_does_not_count_as_the_second_person() {
    let mut world = two_owners_with_approval();
    let request = world.proposed("acme-sid", desk_for_sid());
    world.ok_as(by("acme-ann"), approve(request));
    assert!(!has_desk(&world));
    let pending: Vec<_> = world.acme_state().proposals.keys().copied().collect();
    let [proposal] = pending[..] else { panic!("{pending:?}") };
    assert_eq!(
        world.rejection_as(by("acme-ann"), approve(proposal)).code,
        RejectionCode::SelfApproval
    );
    assert_eq!(
        world.rejection_as(by("acme-sid"), approve(proposal)).code,
        RejectionCode::ProposalUnknown
    );
    world.ok_as(by("acme-bob"), approve(proposal));
    assert!(has_desk(&world));
}

#[test]
fn a_request_tells_its_proposer_nothing() {
    let world = two_owners();
    let [existing, missing] = ["Desk", "Nothing"].map(|set| {
        let request = propose(give("sid", set, "zone:South"));
        let seen = preview(&world.state, &by("acme-sid"), &[request], world.state.tick, true);
        (seen.rejected, seen.warnings, seen.reads.len(), seen.impact)
    });
    assert!(existing.0.is_none() && existing.3.is_none(), "{existing:?}");
    assert_eq!(existing, missing);
}

#[test]
fn a_credential_cannot_be_requested_nor_anything_at_version_1() {
    let mut world = two_owners();
    let refusal = world.rejection_as(by("acme-sid"), propose(invite("ann", "code", 77, 60_000)));
    assert_eq!(refusal.code, RejectionCode::Forbidden);

    let refusal = world.at_version_1().rejection_as(by("acme-sid"), propose(desk_for_sid()));
    assert_eq!(refusal.code, RejectionCode::Forbidden);
}

#[test]
fn requests_have_a_quota_of_their_own() {
    let mut world = two_owners_with_approval();
    let request = || allocate(&["north-1"], Some("Admin"));
    for _ in 0..PROPOSALS_OF_ONE_MAX {
        world.proposed("acme-nor", request());
    }
    assert_eq!(world.rejection_as(by("acme-nor"), propose(request())).code, RejectionCode::TooMany);
    world.proposed("acme-nor", assign("sam", Verb::Remove, &[("Desk", &[])]));
}

#[test]
fn moving_a_user_warns_of_a_requested_move_that_the_actor_could_not_grant() {
    let mut world = two_owners();
    world.ok(assign("sam", Verb::Remove, &[("Desk", &[])]));
    world.proposed("acme-sam", relocate("sam", "zone:North", "zone:South"));
    let voids = |command| {
        let warnings = world.clone().ok_as(by("acme-nor"), command).warnings;
        warnings.iter().any(|it| it.contains("voids"))
    };

    assert!(voids(relocate("sam", "zone:North", "store:north-1")));
    assert!(!voids(give("sam", "Care", "zone:North")));
}
