//! The options of issuers: their defaults, and that they follow their issuers.

use bailiwick_fixtures::issuers::issuer;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field};
use bailiwick_policy::document::{BadDocument, Document};
use bailiwick_policy::issuer::EmailVerification::{Assumed, Required, Vouched};
use bailiwick_policy::issuer::*;
use bailiwick_policy::lint::issuers as lint;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::RejectionCode;
use serde_json::{Value, json};

use crate::app::set_platform;

fn put(issuer: Issuer) -> Command {
    Command::PutIssuer { org: id("acme"), issuer }
}

fn put_with(issuer: Issuer, options: IssuerOptionsEdit) -> Command {
    options.into_command(id("acme"), issuer)
}

fn removal(name: &str) -> Command {
    Command::RemoveIssuer { org: id("acme"), issuer: id(name) }
}

fn vouched() -> IssuerOptionsEdit {
    IssuerOptionsEdit { email_verification: Some(Vouched), ..Default::default() }
}

fn client(client_id: &str) -> IssuerOptionsEdit {
    let sign_in = Field::To(SignIn { client_id: client_id.into(), scopes: Vec::new() });
    IssuerOptionsEdit { sign_in, ..Default::default() }
}

fn for_applications(name: &str) -> Issuer {
    Issuer { subject: TokenSubject::Application("azp".into()), ..issuer(name) }
}

fn options(world: &World, name: &str) -> IssuerOptions {
    world.acme_state().issuer_options(&id(name)).clone()
}

/// A cluster whose issuer `old` was added at version 1.
fn upgraded() -> World {
    let mut world = two_owners().at_version_1();
    world.ok(put(issuer("old")));
    assert!(world.acme_state().attachments.is_empty());
    world.raised()
}

fn count(done: &Done, part: &str) -> usize {
    done.warnings.iter().filter(|warning| warning.contains(part)).count()
}

fn changes(world: &World, org: &Value, prune: bool) -> Result<Vec<Delta>, BadDocument> {
    let file = serde_json::from_value(json!({ "org": org })).expect("a file");
    let org = world.acme_state();
    Document::from_file(file, org, prune)?.changes(&world.state, org, prune)
}

fn apply(world: &mut World, org: &Value, prune: bool) -> Done {
    let changes = changes(world, org, prune).expect("a valid file");
    world.ok(Command::Apply { org: id("acme"), changes })
}

#[test]
fn only_a_new_issuer_requires_verification() {
    let mut world = upgraded();
    let findings = |world: &World| -> Vec<String> {
        let all = lint(&world.state, world.acme_state()).into_iter();
        all.map(|finding| format!("{} {}", finding.code, finding.place)).collect()
    };
    assert!(!world.ok(put(issuer("old"))).changed);
    let edited = world.ok(put(Issuer { leeway_s: 5, ..issuer("old") }));
    let added = world.ok(put(issuer("new")));
    assert_eq!((count(&edited, "assumed"), count(&added, "is refused unless")), (1, 1));
    assert_eq!(
        ["old", "new"].map(|it| options(&world, it).email_verification),
        [Assumed, Required]
    );
    assert_eq!(findings(&world), ["issuer_email_assumed issuer:old"]);
    world.ok(put_with(issuer("old"), vouched()));
    assert_eq!(findings(&world), [""; 0]);
}

#[test]
fn an_edit_keeps_the_options_that_it_omits_and_warns_only_of_the_result() {
    let mut world = two_owners();
    let done = world.ok(put_with(issuer("login"), vouched()));
    assert_eq!((count(&done, "vouches"), count(&done, "is refused unless")), (1, 0));
    world.ok(put_with(issuer("login"), client("cli")));
    world.ok(put(Issuer { leeway_s: 5, ..issuer("login") }));
    let IssuerOptions { email_verification, sign_in, .. } = options(&world, "login");
    let scopes = DEFAULT_SIGN_IN_SCOPES.map(Into::into).into();
    assert_eq!(email_verification, Vouched);
    assert_eq!(sign_in, Some(SignIn { client_id: "cli".into(), scopes }));
}

#[test]
fn a_sign_in_client_cannot_become_an_audience_at_gateways() {
    let mut world = two_owners();
    world.ok(put_with(issuer("login"), client("cli")));
    let for_cli = |name| Issuer { id: id(name), audiences: vec!["cli".into()], ..issuer("login") };

    let as_client = put_with(issuer("login"), client("api"));
    for command in [as_client, put(for_cli("login")), put(for_cli("second"))] {
        let rejection = world.rejection(command);
        assert!(rejection.message.contains("also an audience at gateways"), "{rejection}");
    }

    let mut stored = world.acme_state().settings.as_deref().cloned().expect("settings");
    stored.issuers = vec![for_cli("login")];
    world.state.put(&bailiwick_policy::object::Object::Settings(stored.into()));
    assert!(world.ok(put(Issuer { leeway_s: 5, ..for_cli("login") })).changed);
}

#[test]
fn options_leave_and_return_with_their_issuer() {
    let mut world = upgraded();
    world.ok(put_with(issuer("login"), client("cli")));
    let before = content(&world.state);
    for command in [removal("login"), put(for_applications("login"))] {
        let row = world.ok_row(command);
        assert!(world.acme_state().attachments.is_empty());
        world.ok(undo(&row));
        assert_eq!(content(&world.state), before);
    }
    let row = world.ok_row(removal("old"));
    world.ok(undo(&row));
    assert_eq!(options(&world, "old").email_verification, Assumed);
    world.ok(removal("old"));
    world.ok(removal("login"));
    assert!(world.acme_state().attachments.is_empty());
}

#[test]
fn undoing_an_issuer_removes_the_options_that_it_got_later() {
    let mut world = upgraded();
    let added = world.ok_row(put(for_applications("erp")));
    let claim = IssuerOptionsEdit { audience_claim: Field::To("cid".into()), ..Default::default() };
    world.ok(put_with(for_applications("erp"), claim));
    world.ok(undo(&added));
    assert!(world.acme_state().attachments.is_empty());
}

#[test]
fn invalid_options_are_rejected() {
    let mut world = two_owners();
    world.ok(put_with(issuer("login"), client("cli")));
    let twin = Issuer { id: id("twin"), audiences: vec!["other".into()], ..issuer("login") };
    for (command, part) in [
        (put_with(for_applications("erp"), client("erp")), "only to issuers that identify users"),
        (put_with(for_applications("erp"), vouched()), "only to issuers that identify users"),
        (put_with(issuer("login"), client("two words")), "no whitespace"),
        (put_with(twin, client("cli")), "same `iss` value and sign-in client"),
    ] {
        let rejection = world.rejection(command);
        assert_eq!(rejection.code, RejectionCode::IssuerInvalid, "{rejection}");
        assert!(rejection.message.contains(part), "{rejection}");
    }
    let by_admin = world.rejection_as(by("acme-nor"), put_with(issuer("login"), vouched()));
    assert_eq!(by_admin.code, RejectionCode::OwnerOnly);
}

#[test]
fn version_1_accepts_neither_options_nor_an_at_sign_in_a_url() {
    let mut world = two_owners().at_version_1();
    world.ok(set_platform(&world.clone(), |it| it.issuer_hosts = vec!["keys.example".into()]));
    let keys = KeySource::Url("https://keys.example/jwk/securetoken@system.example".into());
    let commands = [put_with(issuer("login"), vouched()), put(Issuer { keys, ..issuer("login") })];
    let codes = commands.clone().map(|command| world.no(command));
    assert_eq!(codes, [RejectionCode::WrongKind, RejectionCode::IssuerInvalid]);

    let mut world = world.raised();
    for command in commands {
        assert!(world.ok(command).changed);
    }
}

#[test]
fn a_proposal_keeps_the_options_that_another_issuer_got_since() {
    let mut world = two_owners();
    let proposal = world.proposed("acme-ann", put_with(issuer("first"), vouched()));
    world.ok(put_with(issuer("second"), client("cli")));
    let second = options(&world, "second");
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(options(&world, "first").email_verification, Vouched);
    assert_eq!(options(&world, "second"), second);
}

#[test]
fn a_file_without_options_keeps_them_and_warns_of_a_new_issuer() {
    for prune in [false, true] {
        let mut world = upgraded();
        world.ok(put_with(issuer("login"), client("cli")));
        let same = json!({"issuers": [issuer("old"), issuer("login")]});
        assert_eq!(changes(&world, &same, prune), Ok(Vec::new()));
        let done = apply(&mut world, &json!({"issuers": [issuer("old"), issuer("new")]}), prune);
        assert_eq!(count(&done, "is refused unless"), 1);
        let modes = ["old", "new"].map(|name| options(&world, name).email_verification);
        assert_eq!(modes, [Assumed, Required]);
        assert_eq!(options(&world, "login"), IssuerOptions::default());
    }
}

#[test]
fn a_file_sets_and_clears_options() {
    let mut world = upgraded();
    let file = |options: Value| json!({"issuer-options": {"old": options}});
    let all = json!({"email-verification": "vouched", "audience-claim": "cid", "sign-in": {"client-id": "cli"}});
    apply(&mut world, &file(all.clone()), false);
    assert_eq!(changes(&world, &file(all), false), Ok(Vec::new()));
    let done = apply(&mut world, &file(json!({"sign-in": null})), false);
    assert_eq!(count(&done, "can no longer sign in"), 1);
    let audience_claim = Some("cid".into());
    let expected = IssuerOptions { email_verification: Vouched, audience_claim, sign_in: None };
    assert_eq!(options(&world, "old"), expected);
    let unknown = changes(&world, &json!({"issuer-options": {"typo": {}}}), false);
    assert_eq!(unknown.map_err(|error| error.place), Err("org.issuer-options.typo".to_owned()));
}

#[test]
fn an_export_gives_another_cluster_the_same_options() {
    let mut source = upgraded();
    source.ok(put_with(issuer("login"), client("cli")));
    let exported =
        serde_json::to_value(Document::from_org(source.acme_state())).expect("a document");
    let mut target = two_owners();
    apply(&mut target, &exported["org"], false);
    for name in ["old", "login"] {
        assert_eq!(options(&target, name), options(&source, name), "{name}");
    }
}
