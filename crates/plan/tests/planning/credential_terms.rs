//! Credential lifetimes, platform roles and certificate names.

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_fixtures::credential_terms::{bind, gateway, name};
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::credential::{PLATFORM_ORG, PlatformRole};
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{CredentialKind, Secret};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::request::Subject;

const HOUR: u64 = 3_600_000;

fn in_an_hour(world: &World) -> Tick {
    Tick(world.now + HOUR)
}

fn pass_two_hours(world: &mut World) {
    world.now += 2 * HOUR;
    world.ok_as(Actor::System, Command::Tick { to: Tick(world.now) });
}

fn is_valid(world: &World, credential: &str) -> bool {
    Viewer::of_credential(&world.state, &id(credential)).is_some()
}

#[test]
fn every_kind_of_credential_can_expire() {
    let user = CredentialKind::User { org: id("acme"), user: id("ann") };
    for kind in [CredentialKind::Operator, gateway(), user, PlatformRole::Backup.kind()] {
        let mut world = World::orgs();
        let command = credential("brief", kind.clone(), 99);
        for invalid in [Tick(world.now), Tick(u64::MAX)] {
            assert_eq!(
                world.no(command.clone().with_expiry(invalid)),
                RejectionCode::LifetimeInvalid
            );
        }
        let row = world.ok_row(command.with_expiry(in_an_hour(&world)));
        assert_eq!((&*row.command, row.org.as_ref()), ("credential create", kind.org()));
        assert!(is_valid(&world, "brief"));
        pass_two_hours(&mut world);
        assert!(!is_valid(&world, "brief"), "{kind:?}");
    }
}

#[test]
fn a_sign_in_can_expire() {
    let mut world = World::orgs();
    let (org, user, lasts_ms) = (id("acme"), id("ann"), HOUR);
    world.ok(Command::Invite { org, user, id: id("code"), secret: secret(98), lasts_ms });
    let redeem = Command::RedeemInvitation { id: id("laptop"), label: id("A"), secret: secret(99) };
    let redeem = redeem.with_expiry(in_an_hour(&world));
    assert_eq!(world.no(redeem.clone()), RejectionCode::Forbidden);
    world.ok_as(by("code"), redeem);
    assert!(is_valid(&world, "laptop") && !is_valid(&world, "code"));
    pass_two_hours(&mut world);
    assert!(!is_valid(&world, "laptop"));
}

#[test]
fn an_owner_cannot_create_platform_credentials_with_or_without_an_expiry() {
    let mut world = World::orgs();
    for kind in
        PlatformRole::ALL.map(PlatformRole::kind).into_iter().chain([CredentialKind::Operator])
    {
        let plain = credential("more", kind, 99);
        for command in [plain.clone().with_expiry(in_an_hour(&world)), plain] {
            assert_eq!(world.rejection_as(by("acme-ann"), command).code, RejectionCode::Forbidden);
        }
    }
}

#[test]
fn a_platform_role_sees_and_changes_nothing() {
    let mut world = World::orgs();
    world.ok(credential("siem", PlatformRole::Audit.kind(), 99));
    let (viewer, owner) = (world.viewer("siem"), world.viewer("acme-ann"));
    assert!(!visible(&viewer, &world.state, &acme()) && !viewer.sees_cluster());
    assert!(!visible(&owner, &world.state, &ObjectId::Credential(id("siem"))));
    assert!(!viewer.may_check(&world.state, "acme", Subject::Application("audit"), None));
    assert_eq!(world.rejection_as(by("siem"), create_org("x")).code, RejectionCode::Forbidden);
    assert_eq!(world.no(create_org(PLATFORM_ORG)), RejectionCode::OrgExists);
}

#[test]
fn version_1_stores_no_lifetime_or_role_and_ignores_names() {
    let mut world = World::orgs().at_version_1();
    let limited = credential("brief", gateway(), 99).with_expiry(in_an_hour(&world));
    assert_eq!(world.no(limited), RejectionCode::WrongKind);
    let role = credential("siem", PlatformRole::Audit.kind(), 99);
    assert_eq!(world.no(role), RejectionCode::OrgUnknown);
    world.ok(create_org(PLATFORM_ORG));

    let mut bound = world.clone();
    bound.ok(bind("bound"));
    assert_eq!(bound.state.credential_named(&name()), None);
    bound.ok(revoke("bound"));
    assert_eq!(bound.no(bind("again")), RejectionCode::CredentialExists);

    world.ok_as(by("acme-ann"), bind("planted"));
    assert_eq!(world.raised().state.credential_named(&name()), None);
}

#[test]
fn only_an_operator_binds_a_name_and_a_revoked_name_can_be_bound_again() {
    let mut world = World::orgs();
    assert_eq!(world.rejection_as(by("acme-ann"), bind("gw")).code, RejectionCode::Forbidden);
    world.ok(bind("gw"));
    assert_eq!(world.no(bind("gw-2")), RejectionCode::CredentialExists);
    world.ok(revoke("gw"));
    assert_eq!(world.no(bind("gw")), RejectionCode::CredentialExists);
    assert!(world.ok(bind("gw-2")).warnings.iter().any(|text| text.contains("accepted again")));
    assert_eq!(world.state.credential_named(&name()).unwrap().id.as_str(), "gw-2");
}

#[test]
fn an_owner_can_approve_an_operators_binding_and_its_expiry() {
    let mut world = two_owners();
    let until = in_an_hour(&world);
    let proposal = world.proposed("operator-1", bind("gw").with_expiry(until));
    let shown = world.acme_state().proposals.get(&proposal).unwrap().shown();
    let Mutation::Expiring { command: plain, .. } = Mutation::from(&shown) else { unreachable!() };
    let blank = Secret::CertificateFingerprint([0; 32]);
    assert!(matches!(plain, Command::CreateCredential { secret, .. } if secret == blank));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(world.state.credential_named(&name()).unwrap().bounds.not_after, Some(until));
}

#[test]
fn expired_operators_neither_prevent_recovery_nor_count_as_a_spare() {
    let mut world = World::orgs();
    world.ok(credential("brief", CredentialKind::Operator, 98).with_expiry(in_an_hour(&world)));
    let mut kept = world.clone();
    pass_two_hours(&mut kept);
    assert_eq!(kept.no(revoke("operator-1")), RejectionCode::SelfLockout);

    world.ok(revoke("operator-1"));
    pass_two_hours(&mut world);
    let refused = world.rejection_as(by("brief"), create_org("x"));
    assert_eq!(refused.code, RejectionCode::CredentialRefused);
    let rescue = credential("rescue", CredentialKind::Operator, 99);
    assert_eq!(world.no(rescue.clone()), RejectionCode::CredentialRefused);
    world.ok_as(by("brief"), rescue);
    assert!(is_valid(&world, "rescue"));
}

#[test]
fn the_issuer_of_a_credential_does_not_depend_on_display_text() {
    let mut world = two_owners();
    world.ok(bind("bound"));
    world.ok_as(by("acme-ann"), credential("issued", gateway(), 98));
    for (credential, author) in [("bound", "user:ann"), ("issued", "an operator")] {
        let mut stored = world.state.get(&ObjectId::Credential(id(credential))).expect("stored");
        stored.meta_mut().created_by = author.into();
        world.state.put(&stored);
    }
    assert!(world.state.credential_named(&name()).is_some());
    assert_eq!(world.state.issuing_user(&world.state.credentials["issued"]), Some("ann"));
}
