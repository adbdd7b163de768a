//! Sample token issuers. They have their own list, because golden files fix the earlier lists.

use std::sync::Arc;

use bailiwick_model::command::Command;
use bailiwick_model::issuer::*;
use bailiwick_model::object::{Object, Platform, Settings};

use super::{id, meta};

fn issuer(name: &str, keys: KeySource, subject: TokenSubject) -> Issuer {
    Issuer {
        id: id(name),
        issuer: "https://login.example.com/".into(),
        audiences: vec!["api".into()],
        keys,
        algorithms: vec![Algorithm::RS256, Algorithm::EdDSA],
        subject,
        leeway_s: 30,
    }
}

fn issuers() -> Vec<Issuer> {
    let number = |digit: &str, length: usize| Arc::from(digit.repeat(length));
    let key = |name: &str, algorithm, numbers| PublicKey {
        id: Some(name.into()),
        algorithm,
        numbers,
        issuer: None,
    };
    let point = |x: usize| (number("x", x), number("y", x));
    let ((x256, y256), (x384, y384)) = (point(43), point(64));
    let keys = vec![
        key("r", Some(Algorithm::RS256), KeyNumbers::Rsa { n: number("n", 342), e: "AQAB".into() }),
        key("p", None, KeyNumbers::P256 { x: x256, y: y256 }),
        key("q", None, KeyNumbers::P384 { x: x384, y: y384 }),
        PublicKey {
            id: None,
            algorithm: None,
            numbers: KeyNumbers::Ed25519 { x: number("x", 43) },
            issuer: None,
        },
    ];
    let url = || KeySource::Url("https://login.example.com/jwks.json".into());
    vec![
        issuer("apps", url(), TokenSubject::Application("azp".into())),
        issuer("people", KeySource::Fixed(keys), TokenSubject::User("email".into())),
        issuer("tills", url(), TokenSubject::Till { store: "store".into(), till: "till".into() }),
    ]
}

/// One whose key says whose it is.
fn of_tenant() -> Issuer {
    let key = PublicKey {
        id: None,
        algorithm: None,
        numbers: KeyNumbers::Ed25519 { x: "x".repeat(43).into() },
        issuer: Some("https://login.example/{tenantid}/v2.0".into()),
    };
    issuer("tenant", KeySource::Fixed(vec![key]), TokenSubject::User("email".into()))
}

/// Each with the name of its golden file.
pub(crate) fn objects() -> Vec<(&'static str, Object)> {
    let platform = Platform {
        version: 8,
        issuer_hosts: vec!["login.example.com".into()],
        meta: meta(),
        ..Platform::default()
    };
    let settings = |approval_required| Settings {
        approval_required,
        issuers: issuers(),
        ..Settings::blank(id("acme"), meta())
    };
    vec![
        ("object-settings-v1-issuers", Object::Settings(Arc::new(settings(false)))),
        ("object-settings-v1-issuers-approval", Object::Settings(Arc::new(settings(true)))),
        (
            "object-settings-v1-issuers-tenant",
            Object::Settings(Arc::new(Settings { issuers: vec![of_tenant()], ..settings(false) })),
        ),
        ("object-platform-v1-issuer-hosts", Object::Platform(Arc::new(platform))),
    ]
}

/// The commands that put and remove one.
pub(super) fn commands() -> Vec<Command> {
    let put = issuers().into_iter().map(|issuer| Command::PutIssuer { org: id("acme"), issuer });
    put.chain([Command::RemoveIssuer { org: id("acme"), issuer: id("apps") }]).collect()
}
