//! Sign-ins through an identity provider.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::issuers::issuer;
use bailiwick_fixtures::people::invite;
use bailiwick_fixtures::proposals::{approve, propose, require_approval, two_owners};
use bailiwick_fixtures::sign_ins::{MINUTE, client, end, node, offer, pass, start_in, token, wrap};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::*;
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::issuer::Issuer;
use bailiwick_model::limits::{SIGN_IN_MS_MAX, SIGN_INS_OF_USER_MAX};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentEdit, AttachmentKind, AttachmentValue, CredentialKind};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::provider_session::{ProviderSession, SessionId};
use bailiwick_model::sign_in::{SignInCommand, VerifiedToken};

pub fn with_issuer() -> World {
    let mut world = two_owners();
    world.ok(Command::PutIssuer { org: id("acme"), issuer: issuer("login") });
    world.ok(offer(client("cli")));
    world
}

fn start(byte: u8, token: VerifiedToken) -> Command {
    wrap(SignInCommand::Start { id: id(&format!("sso-{byte}")), secret: secret(byte), token })
}

fn refresh(byte: u8, token: VerifiedToken) -> Command {
    wrap(SignInCommand::Refresh { secret: secret(byte), token })
}

pub fn sign_in(world: &mut World, user: &str, byte: u8) {
    world.ok_as(node(), start(byte, token(world, user)));
}

fn is_valid(world: &World, byte: u8) -> bool {
    Viewer::of_secret(&world.state, &secret(byte)).is_some()
}

fn rename(name: &str) -> Command {
    Command::EditOrg { org: id("acme"), name: id(name) }
}

#[test]
fn a_sign_in_expires_with_its_token_and_can_be_refreshed_afterwards() {
    let mut world = with_issuer();
    let row = world.try_as(node(), start(200, token(&world, "bob"))).row.expect("an entry");
    assert_eq!((&row.actor, &*row.actor_label), (&by("sso-200"), "user:bob"));
    assert_eq!((&*row.command, &row.org), ("sso login", &Some(id("acme"))));
    world.ok_as(by("sso-200"), rename("Renamed"));

    pass(&mut world, 11 * MINUTE);
    assert!(!is_valid(&world, 200));
    let long = VerifiedToken { expires_at: Tick(u64::MAX), ..token(&world, "bob") };
    world.ok_as(node(), refresh(200, long.clone()));
    assert!(is_valid(&world, 200));
    pass(&mut world, SIGN_IN_MS_MAX);
    assert!(!world.ok_as(node(), refresh(200, long)).changed, "the same token again");
    assert!(!is_valid(&world, 200));
}

#[test]
fn no_credential_can_submit_a_sign_in_or_edit_its_record() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    let record = world.state.sign_in_of(&world.state.credentials["sso-200"]).cloned();
    let value = AttachmentValue::SignIn(record.expect("a sign-in"));
    let target = |name: &str| ObjectId::Credential(id(name));
    let forged = start(201, token(&world, "ann"));
    for nested in
        [propose(forged.clone()), compound(vec![rename("Other"), forged.clone()], Vec::new())]
    {
        assert_eq!(world.no(nested), RejectionCode::WrongKind);
    }
    for command in [
        forged.clone(),
        refresh(200, token(&world, "bob")),
        end(200),
        forged.with_idempotency(Idempotency::new(b"key", b"request")),
        compound(Vec::new(), vec![AttachmentEdit::Set { target: target("acme-ann"), value }]),
        compound(
            Vec::new(),
            vec![AttachmentEdit::Clear { target: target("sso-200"), kind: AttachmentKind::SignIn }],
        ),
    ] {
        for actor in [operator(), by("acme-ann"), by("sso-200")] {
            assert_eq!(world.rejection_as(actor, command.clone()).code, RejectionCode::Forbidden);
        }
    }
}

/// A node may have admitted the request before the erasure.
#[test]
fn an_erased_users_credential_does_not_pass_for_a_node() {
    let mut world = with_issuer();
    let kind = CredentialKind::User { org: id("acme"), user: id("bob") };
    world.ok(credential("sso-node-2", kind, 202));
    world.ok(suspend(user_id("bob")));
    world.ok(Mutation::EraseUser { org: id("acme"), id: id("bob") }.into_command());
    for former in ["acme-bob", "sso-node-2"] {
        let forged = start(201, token(&world, "ann"));
        assert_eq!(world.rejection_as(by(former), forged).code, RejectionCode::Forbidden);
    }
    sign_in(&mut world, "ann", 201);
}

#[test]
fn an_id_token_starts_at_most_one_sign_in() {
    let mut world = with_issuer();
    let first = token(&world, "bob");
    world.ok_as(node(), start(200, first.clone()));
    assert!(!world.ok_as(node(), start(200, first.clone())).changed, "a retry");
    let second = token(&world, "bob");
    world.ok_as(node(), refresh(200, second.clone()));
    world.ok_as(node(), end(200));
    for (byte, used) in [(200, first.clone()), (201, first), (201, second)] {
        assert_eq!(world.rejection_as(node(), start(byte, used)).code_name(), "id_token_used");
    }
    let early = VerifiedToken { issued_at: Tick(world.now + 9 * MINUTE), ..token(&world, "bob") };
    let late = VerifiedToken { expires_at: Tick(world.now), ..token(&world, "bob") };
    for token in [early, late] {
        let code = world.rejection_as(node(), start(201, token)).code;
        assert_eq!(code, RejectionCode::LifetimeInvalid);
    }
}

#[test]
fn only_a_live_sign_in_of_the_same_user_is_refreshed() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    sign_in(&mut world, "bob", 201);
    world.ok(revoke("sso-201"));
    // Secret 60 is Bob's ordinary credential.
    for (byte, user) in [(200, "ann"), (201, "bob"), (202, "bob"), (60, "bob")] {
        let rejection = world.rejection_as(node(), refresh(byte, token(&world, user)));
        assert_eq!(rejection.code, RejectionCode::SignInEnded, "{byte}");
    }
    assert!(!world.ok_as(node(), end(60)).changed);
}

#[test]
fn a_suspended_user_can_only_sign_out() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    world.ok(suspend(user_id("bob")));
    assert!(!is_valid(&world, 200));
    for command in [refresh(200, token(&world, "bob")), start(201, token(&world, "bob"))] {
        assert!(world.rejection_as(node(), command).message.contains("suspended"));
    }
    world.ok_as(node(), end(200));
    world.ok(resume(user_id("bob")));
    assert!(!is_valid(&world, 200));
}

#[test]
fn a_sign_in_ends_with_its_issuer_or_client() {
    let moved = Issuer { issuer: "https://other.example".into(), ..issuer("login") };
    for change in [
        Command::RemoveIssuer { org: id("acme"), issuer: id("login") },
        Command::PutIssuer { org: id("acme"), issuer: moved },
        offer(Field::Clear),
        offer(client("other")),
    ] {
        let mut world = with_issuer();
        sign_in(&mut world, "bob", 200);
        let done = world.ok_as(by("sso-200"), change);
        assert!(done.warnings.iter().any(|it| it.contains("including yours")), "{done:?}");
        assert!(!is_valid(&world, 200));
        world.rejection_as(node(), refresh(200, token(&world, "bob")));
    }
}

#[test]
fn a_user_has_a_bounded_number_of_sign_ins() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 100);
    for byte in 101..130 {
        sign_in(&mut world, "bob", byte);
        world.ok_as(node(), end(byte));
    }
    assert!(is_valid(&world, 100), "ended sign-ins are replaced first");
    (130..150).for_each(|byte| sign_in(&mut world, "bob", byte));
    let valid: Vec<u8> = (100..150).filter(|byte| is_valid(&world, *byte)).collect();
    assert_eq!(valid, Vec::from_iter(150 - SIGN_INS_OF_USER_MAX as u8..150));
    assert_eq!(world.state.credentials_of(user_id("bob")).count(), SIGN_INS_OF_USER_MAX + 1);
}

#[test]
fn a_sign_in_creates_no_other_way_in_for_its_user() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    let of = |user: &str| {
        credential("new", CredentialKind::User { org: id("acme"), user: id(user) }, 201)
    };
    for command in [
        of("bob"),
        of("bob").with_expiry(Tick(world.now + MINUTE)),
        invite("bob", "new", 201, MINUTE),
        propose(of("bob")),
        compound(vec![rename("Other"), of("bob")], Vec::new()),
    ] {
        let rejection = world.rejection_as(by("sso-200"), command);
        assert!(rejection.message.contains("for its own user"), "{rejection}");
    }
    let by_another = world.proposed("acme-ann", of("bob"));
    world.ok_as(by("sso-200"), approve(by_another));
}

/// A proposal from a sign-in that has expired since, and its approval.
fn proposed_before_expiry() -> (World, Command) {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    let proposal = world.proposed("sso-200", rename("Proposed"));
    pass(&mut world, 11 * MINUTE);
    (world, approve(proposal))
}

#[test]
fn a_proposal_outlasts_expiry_and_logout_but_not_revocation() {
    for (event, survives) in
        [(end(200), true), (revoke("sso-200"), false), (suspend(user_id("bob")), false)]
    {
        let (mut world, approval) = proposed_before_expiry();
        world.ok_as(if survives { node() } else { operator() }, event);
        world.ok(resume(user_id("bob")));
        (201..220).for_each(|byte| sign_in(&mut world, "bob", byte));
        pass(&mut world, 11 * MINUTE);
        assert_eq!(world.try_as(by("acme-ann"), approval).row.is_some(), survives);
    }
}

#[test]
fn a_proposal_without_an_intent_outlasts_expiry_but_not_logout() {
    let (mut world, approval) = proposed_before_expiry();
    world.discard_internal_attachments();
    assert!(world.clone().ok_as(by("acme-ann"), approval.clone()).changed);
    assert!(world.ok_as(node(), end(200)).warnings[0].contains("can no longer be approved (1)"));
    (201..220).for_each(|byte| sign_in(&mut world, "bob", byte));
    assert!(!world.state.credentials["sso-200"].revoked, "the ID is in use again");
    assert!(world.rejection_as(by("acme-ann"), approval).message.contains("revoked"));
}

#[test]
fn the_provider_session_of_a_revoked_sign_in_starts_no_other() {
    let mut world = with_issuer();
    let session = |sid: Option<&str>, authenticated_at: Option<u64>| ProviderSession {
        id: sid.map(SessionId::new),
        authenticated_at: authenticated_at.map(Tick),
    };
    let began = Some(world.now);
    world.ok_as(node(), start_in(&world, "bob", 200, session(Some("stolen"), began)));
    let mut logged_out = world.clone();
    logged_out.ok_as(node(), end(200));
    logged_out.ok_as(node(), start_in(&logged_out, "bob", 201, session(Some("stolen"), began)));

    world.ok(revoke("sso-200"));
    pass(&mut world, MINUTE);
    for (sid, at) in [(Some("stolen"), began), (Some("stolen"), None), (None, began)] {
        let rejection = world.rejection_as(node(), start_in(&world, "bob", 201, session(sid, at)));
        assert_eq!(rejection.code_name(), "session_revoked");
    }
    world.ok_as(node(), start_in(&world, "sam", 201, session(Some("other"), began)));
    // Some providers keep the session's ID when the user authenticates again.
    world.ok_as(node(), start_in(&world, "bob", 202, session(Some("stolen"), Some(world.now))));
}

#[test]
fn a_refresh_records_the_session_of_an_older_sign_in() {
    let mut world = with_issuer();
    sign_in(&mut world, "bob", 200);
    let session = ProviderSession { id: Some(SessionId::new("stolen")), authenticated_at: None };
    let request = SignInCommand::Refresh { secret: secret(200), token: token(&world, "bob") };
    world.ok_as(node(), Mutation::SignIn { org: id("acme"), request, session }.into_command());
    world.ok(revoke("sso-200"));
    pass(&mut world, MINUTE);
    let rejection = world.rejection_as(node(), start_in(&world, "bob", 201, session));
    assert_eq!(rejection.code, RejectionCode::SessionRevoked);
}

#[test]
fn an_owner_who_can_refresh_counts_as_able_to_sign_in() {
    let mut world = with_issuer();
    let owners = |world: &World| world.state.owners_who_sign_in(world.acme_state()).count();
    world.ok(revoke("acme-bob"));
    let without = owners(&world);
    sign_in(&mut world, "bob", 200);
    pass(&mut world, 11 * MINUTE);
    assert_eq!(owners(&world), without + 1);
    world.ok(require_approval(true));
    let removal = world.clone().ok(Command::RemoveIssuer { org: id("acme"), issuer: id("login") });
    assert!(removal.warnings.iter().any(|it| it.contains("only one owner")), "{removal:?}");
    world.ok_as(node(), refresh(200, token(&world, "bob")));
    world.ok_as(by("sso-200"), revoke("sso-200"));
    assert_eq!(owners(&world), without);
}
