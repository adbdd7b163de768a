//! Issuers of tokens: which are valid, who may add them, and that they are handled like all policy.

use bailiwick_fixtures::app::{register, rotate};
use bailiwick_fixtures::issuers::{HOST, issuer, key};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::decide::request::{Ask, Context, Reason, Request, Subject};
use bailiwick_policy::document::{Document, PolicyFile};
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::index::Index;
use bailiwick_policy::issuer::*;
use bailiwick_policy::lint::{applications, issuers as lint};
use bailiwick_policy::outcome::{Outcome, RejectionCode};
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::what_can::what_can;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind, SubjectlessRequest, who_can};
use serde_json::json;

use crate::app::set_platform;
use crate::documents::document::{acme, content};

fn put(issuer: Issuer) -> Command {
    Command::PutIssuer { org: id("acme"), issuer }
}

fn by_url(name: &str, url: &str) -> Issuer {
    Issuer { keys: KeySource::Url(url.into()), ..issuer(name) }
}

/// Acme, whose platform lets nodes call the host of its identity provider.
fn allowed() -> World {
    let mut world = World::acme();
    world.ok(set_platform(&World::acme(), |platform| platform.issuer_hosts = vec![HOST.into()]));
    world
}

/// See [`crate::rejections`].
pub fn refusal(code: RejectionCode) -> Option<(World, Actor, Command)> {
    let command = match code {
        RejectionCode::IssuerUnknown => {
            Command::RemoveIssuer { org: id("acme"), issuer: id("login") }
        }
        RejectionCode::IssuerInvalid => put(Issuer { audiences: Vec::new(), ..issuer("login") }),
        RejectionCode::HostNotAllowed => put(by_url("login", "https://10.0.0.1/keys")),
        _of_another_system => return None,
    };
    Some((World::acme(), operator(), command))
}

#[test]
fn an_issuer_is_put_replaced_undone_and_removed() {
    let mut world = World::acme();
    let before = content(&world.state);
    let made = world.ok_row(put(issuer("login")));
    assert_eq!(world.acme_state().issuers(), [issuer("login")]);
    world.ok(put(issuer("app")));
    let ids: Vec<&str> =
        world.acme_state().issuers().iter().map(|issuer| issuer.id.as_str()).collect();
    assert_eq!(ids, ["app", "login"]);
    assert!(!world.ok(put(issuer("login"))).changed, "it is so already");
    world.ok(Command::RemoveIssuer { org: id("acme"), issuer: id("app") });
    let edited = world.ok_row(put(Issuer { leeway_s: 60, ..issuer("login") }));
    world.ok(undo(&edited));
    assert_eq!(world.acme_state().issuers(), [issuer("login")]);
    world.ok(undo(&made));
    assert_eq!(content(&world.state), before, "and no record of it stays");
}

#[test]
fn a_preview_says_who_is_let_in_or_no_longer() {
    let mut world = World::acme();
    let warned =
        |done: Done| done.warnings.iter().any(|warning| warning.contains("issuer `login`"));
    assert!(warned(world.ok(put(issuer("login")))));
    assert!(!warned(world.ok(put(issuer("app")))), "it stays as it was");
    assert!(warned(world.ok(Command::RemoveIssuer { org: id("acme"), issuer: id("login") })));
    for claim in ["preferred_username", "username"] {
        let by_name = Issuer { subject: TokenSubject::User(claim.into()), ..issuer("login") };
        let warnings = world.ok(put(by_name)).warnings;
        assert!(
            warnings.iter().any(|warning| warning.contains("anyone can impersonate anyone")),
            "{warnings:?}"
        );
    }
}

#[test]
fn only_what_proves_who_calls_is_believed() {
    let good = || issuer("login");
    let weak = PublicKey {
        numbers: KeyNumbers::Rsa { n: "n".repeat(171).into(), e: "AQAB".into() },
        ..key()
    };
    let cases = [
        ("an audience", Issuer { audiences: Vec::new(), ..good() }),
        ("an algorithm", Issuer { algorithms: Vec::new(), ..good() }),
        ("no key supports RS256", Issuer { algorithms: vec![Algorithm::RS256], ..good() }),
        ("number of keys (0)", Issuer { keys: KeySource::Fixed(Vec::new()), ..good() }),
        (
            "2048",
            Issuer {
                keys: KeySource::Fixed(vec![weak]),
                algorithms: vec![Algorithm::RS256],
                ..good()
            },
        ),
        ("clocks", Issuer { leeway_s: 301, ..good() }),
        ("whitespace", Issuer { issuer: "".into(), ..good() }),
        (
            "whitespace",
            Issuer {
                subject: TokenSubject::Till { store: "store".into(), till: " ".into() },
                ..good()
            },
        ),
        (
            "their own `nickname` claim",
            Issuer { subject: TokenSubject::User("nickname".into()), ..good() },
        ),
        (
            "their own `name` claim",
            Issuer {
                subject: TokenSubject::Till { store: "store".into(), till: "name".into() },
                ..good()
            },
        ),
        ("https", by_url("login", "http://login.example.com/keys")),
        ("visible", by_url("login", "https://login.example.com/\\@10.0.0.1")),
    ];
    for (told, issuer) in cases {
        let rejection = allowed().rejection(put(issuer));
        assert!(
            rejection.code == RejectionCode::IssuerInvalid && rejection.message.contains(told),
            "{told}: {rejection}"
        );
    }
}

/// Otherwise a token could stand for a user or for an application, as its holder chooses.
#[test]
fn no_token_is_that_of_two_issuers() {
    let mut world = World::acme();
    world.ok(put(issuer("login")));
    let other = |audience: &str| Issuer {
        id: id("app"),
        audiences: vec![audience.into()],
        subject: TokenSubject::Application("azp".into()),
        ..issuer("login")
    };
    assert_eq!(world.no(put(other("api"))), RejectionCode::IssuerInvalid);
    world.ok(put(other("machines")));
}

/// Returns whether each report counts application `erp` as let in: who can, what can, and the lint.
fn counted_as_let_in(world: &World) -> [bool; 3] {
    let (state, index) = (&world.state, Index::build(&world.state));
    let ask = Ask::Endpoint { method: "GET", path: "/ccadmin/v1/orders" };
    let deed = SubjectlessRequest { org: "acme", ask, context: Context::default() };
    let page = PageOf { kind: Some(SubjectKind::Application), after: None, rows: 10 };
    let able = who_can(state, &index, &deed, &page).expect("a page").rows;
    let can = what_can(state, &index, "acme", Subject::Application("erp"), Context::default());
    let keyless = applications(state, world.acme_state())
        .iter()
        .any(|finding| &*finding.code == "application_keyless");
    [!able.is_empty(), can.closed.is_none() && !can.endpoints.is_empty(), !keyless]
}

#[test]
fn reports_know_that_tokens_let_in_an_application_without_a_key() {
    let mut world = World::acme();
    world.ok(register("erp", None));
    world.ok(rotate("erp", 60, None, None));
    let machines =
        put(Issuer { subject: TokenSubject::Application("azp".into()), ..issuer("machines") });
    let previewed = |world: &World, command: &Command| {
        preview(&world.state, &operator(), std::slice::from_ref(command), Tick(world.now), true)
    };
    let warned = |world: &World| {
        previewed(world, &revoke("key-60"))
            .warnings
            .iter()
            .any(|warning| warning.contains("`application:erp` can still authenticate"))
    };
    let sentence = |world: &World| {
        explain(
            &world.state,
            &Request::call("acme", Subject::Application("erp"), "GET", "/ccadmin/v1/orders"),
        )
        .sentence
    };

    // Without an issuer that names applications, the last key is the only way in.
    assert!(previewed(&world, &revoke("key-60")).impact.takes_access() && !warned(&world));
    let mut keyless = world.clone();
    keyless.ok(revoke("key-60"));
    assert_eq!(counted_as_let_in(&keyless), [false; 3]);
    assert!(!sentence(&keyless).contains("token"));
    let gained = previewed(&keyless, &machines).impact;
    assert_eq!(
        gained.people.iter().flat_map(|row| &row.examples).map(|id| &**id).collect::<Vec<_>>(),
        ["application:erp"]
    );
    assert!(!gained.takes_access());

    world.ok(machines);
    assert!(previewed(&world, &revoke("key-60")).impact.is_none() && warned(&world));
    let mut suspended = world.clone();
    suspended.ok(suspend(ObjectId::Application(id("acme"), id("erp"))));
    assert!(!warned(&suspended), "tokens don't let in a suspended application");
    world.ok(revoke("key-60"));
    assert_eq!(counted_as_let_in(&world), [true; 3]);
    assert_eq!(
        world.check("application:erp GET /ccadmin/v1/orders"),
        Reason::KeyExpired,
        "a check by name needs a key as before"
    );
    assert!(sentence(&world).contains("a token from an identity provider"));
}

#[test]
fn nodes_call_only_hosts_that_an_operator_has_allowed() {
    let mut world = allowed();
    let url = format!("https://{HOST}/keys");
    for wrong in [
        "https://10.0.0.1/keys",
        "https://localhost/keys",
        "https://login.example.com.evil.example/",
        "https://login.example.com:8443/keys",
        "https://169.254.169.254/",
    ] {
        assert_eq!(world.no(put(by_url("login", wrong))), RejectionCode::HostNotAllowed, "{wrong}");
    }
    world.ok_as(by("acme-ann"), put(by_url("login", &url)));
    assert_eq!(lint(&world.state, world.acme_state()), []);
    let now = world.clone();
    world.ok(set_platform(&now, |platform| platform.issuer_hosts.clear()));
    let found = lint(&world.state, world.acme_state());
    assert_eq!(found.iter().map(|found| &*found.code).collect::<Vec<_>>(), ["issuer_unreachable"]);
    // An issuer that exists may stay when another is changed.
    world.ok(put(issuer("app")));
    let plain = Issuer { issuer: "http://login.example.com".into(), ..issuer("plain") };
    world.ok(put(plain));
    assert!(
        lint(&world.state, world.acme_state()).iter().any(|found| &*found.code == "issuer_plain")
    );
}

#[test]
fn a_policy_file_has_the_issuers() {
    let mut world = World::acme();
    world.ok(put(issuer("login")));
    let document =
        serde_json::to_value(Document::from_org(acme(&world.state))).expect("a document");
    assert_eq!(document["org"]["issuers"][0]["subject"], json!({"user": "email"}));
    let said = |issuers: serde_json::Value| -> PolicyFile {
        serde_json::from_value(json!({"org": {"issuers": issuers}})).expect("a file")
    };
    let changes = |world: &World, file: PolicyFile| {
        Document::from_file(file, acme(&world.state), false)
            .and_then(|document| document.changes(&world.state, acme(&world.state), false))
    };
    assert_eq!(
        changes(&world, said(document["org"]["issuers"].clone())),
        Ok(Vec::new()),
        "what export writes changes nothing"
    );
    let emptied = changes(&world, said(json!([]))).expect("a good file");
    world.ok(Command::Apply { org: id("acme"), changes: emptied });
    assert!(world.acme_state().issuers().is_empty());
}

#[test]
fn an_issuer_can_be_proposed_and_taken_away_at_once() {
    let mut world = bailiwick_fixtures::proposals::two_owners_with_approval();
    assert_eq!(
        world.rejection_as(by("acme-ann"), put(issuer("login"))).code,
        RejectionCode::ApprovalRequired
    );
    let proposal = world.proposed("acme-ann", put(issuer("login")));
    assert!(matches!(
        world.try_as(by("acme-bob"), bailiwick_fixtures::proposals::approve(proposal)).outcome,
        Outcome::Committed { .. }
    ));
    world.ok_as(by("acme-ann"), Command::RemoveIssuer { org: id("acme"), issuer: id("login") });
}
