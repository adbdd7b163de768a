//! Tokens with the claims that identity providers really issue, at a gateway and for sign-in.

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::authn::sign_in::IdToken;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::issuer::*;
use bailiwick_policy::object::{ApplicationType, AttachmentEdit, AttachmentValue};
use bailiwick_policy::provider_session::{ProviderSession, SessionId};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use super::authorize;
use crate::service::testing::{Fixture, Key, QUOTAS};

const ISS: &str = "https://login.example/";
const EXPIRY_S: u64 = 4_102_444_800;
const ADDRESS: &str = "ann@acme.example";
const ANN: &str = "user:ann";
const ERP: &str = "application:erp";
const REFUSED: &str = "credential_refused";

fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn signing_key() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap()
}

/// Signs the claims, and adds `iss` and `exp` unless they have them.
fn token(claims: &Value) -> String {
    let mut all = json!({"iss": ISS, "exp": EXPIRY_S});
    all.as_object_mut().unwrap().extend(claims.as_object().unwrap().clone());
    let parts = [json!({"alg": "EdDSA", "typ": "JWT"}), all];
    let signed = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(signing_key().sign(signed.as_bytes())))
}

fn issuer(name: &str, audience: &str, subject: TokenSubject) -> Issuer {
    let x = BASE64_URL_SAFE_NO_PAD.encode(signing_key().public_key()).into();
    let numbers = KeyNumbers::Ed25519 { x };
    Issuer {
        id: id(name),
        issuer: ISS.into(),
        audiences: vec![audience.into()],
        keys: KeySource::Fixed(vec![PublicKey {
            id: None,
            algorithm: None,
            numbers,
            issuer: None,
        }]),
        algorithms: vec![Algorithm::EdDSA],
        subject,
        leeway_s: 0,
    }
}

fn users(claim: &str) -> Issuer {
    issuer("users", "api", TokenSubject::User(claim.into()))
}

fn applications(audience: &str, claim: &str) -> Issuer {
    issuer("applications", audience, TokenSubject::Application(claim.into()))
}

fn verification(mode: EmailVerification) -> IssuerOptionsEdit {
    IssuerOptionsEdit { email_verification: Some(mode), ..Default::default() }
}

fn audience_claim(claim: &str) -> IssuerOptionsEdit {
    IssuerOptionsEdit { audience_claim: Field::To(claim.into()), ..Default::default() }
}

fn sign_in_client(client: &str) -> IssuerOptionsEdit {
    let sign_in = Field::To(SignIn { client_id: client.into(), scopes: Vec::new() });
    IssuerOptionsEdit { sign_in, ..Default::default() }
}

/// An organisation with the user `ann`, the application `erp` and a gateway.
struct Acme {
    fixture: Fixture,
    gateway: Key,
}

impl Acme {
    async fn on(fixture: Fixture) -> Self {
        let rows = vec![UserRow { email: Field::To(ADDRESS.into()), ..UserRow::new(id("ann")) }];
        fixture.commit(Command::PutUsers { org: id("acme"), mode: PutMode::Edit, rows }).await;
        let register = Command::RegisterApplication {
            org: id("acme"),
            id: id("erp"),
            name: id("ERP"),
            kind: ApplicationType::Application,
            roles: None,
            scopes: Vec::new(),
            group: None,
            source: None,
            external: false,
            key: None,
        };
        fixture.commit(register).await;
        let gateway = fixture.gateway().await;
        Self { fixture, gateway }
    }

    /// Also sets the external IDs of `ann` and `erp`.
    async fn with_external_ids(user: &str, application: &str) -> Self {
        let acme = Self::on(Fixture::new(QUOTAS).await).await;
        let targets = [
            (ObjectId::User(id("acme"), id("ann")), user),
            (ObjectId::Application(id("acme"), id("erp")), application),
        ];
        let edits = targets.map(|(target, text)| AttachmentEdit::Set {
            target,
            value: AttachmentValue::ExternalId(id(text)),
        });
        let compound =
            Compound { org: id("acme"), commands: Vec::new(), attachments: edits.into() };
        acme.fixture.commit(compound.into_command()).await;
        acme
    }

    async fn trust(&self, issuer: Issuer) {
        self.trust_with(issuer, IssuerOptionsEdit::default()).await;
    }

    async fn trust_with(&self, issuer: Issuer, options: IssuerOptionsEdit) {
        self.fixture.commit(options.into_command(id("acme"), issuer)).await;
    }

    /// Asserts the subject that a gateway gets for each token, or else the reason.
    async fn assert_callers(&self, cases: &[(Value, &str)]) {
        for (claims, expected) in cases {
            let bearer = format!("Bearer {}", token(claims));
            let response =
                authorize(&self.fixture, &self.gateway, ("authorization", &bearer)).await;
            let name = if response.status() == 401 { "reason" } else { "subject" };
            let header = response.headers().get(format!("x-bailiwick-{name}"));
            assert_eq!(header.map(|it| it.to_str().unwrap()), Some(*expected), "{claims}");
        }
    }

    async fn sign_in(&self, claims: &Value) -> Result<IdToken, Error> {
        let deadline = Instant::now() + Duration::from_secs(5);
        self.fixture.pdp.verify_id_token(&id("acme"), &token(claims), deadline).await
    }

    async fn assert_no_sign_in(&self, claims: &Value) {
        let result = self.sign_in(claims).await;
        assert!(matches!(result, Err(Error::Unauthenticated(_))), "{claims}: {result:?}");
    }
}

#[tokio::test]
async fn a_new_issuer_requires_a_sign_that_the_address_is_verified() {
    let acme = Acme::with_external_ids("u", "a").await;
    let with = |claim: &str, value: Value| json!({"aud": "api", "email": ADDRESS, claim: value});
    acme.trust(users("email")).await;
    acme.assert_callers(&[
        (with("email_verified", json!(true)), ANN),
        (with("email_verified", json!("true")), ANN),
        (with("xms_edov", json!(true)), ANN),
        (with("xms_edov", json!("1")), ANN),
        (with("phone_number_verified", json!(true)), REFUSED),
        (with("email_verified", json!("false")), REFUSED),
        (with("xms_edov", json!(false)), REFUSED),
        (
            json!({"aud": "api", "email": ADDRESS, "email_verified": true, "xms_edov": false}),
            REFUSED,
        ),
    ])
    .await;
    acme.trust_with(users("email"), verification(EmailVerification::Vouched)).await;
    acme.assert_callers(&[
        (with("sub", json!("1")), ANN),
        (with("email_verified", json!(false)), REFUSED),
    ])
    .await;
}

#[tokio::test]
async fn an_issuer_from_version_1_keeps_its_users_after_the_upgrade_and_an_edit() {
    let acme = Acme::on(Fixture::at_version_1().await).await;
    let unmarked = [(json!({"aud": "api", "email": ADDRESS}), ANN)];
    acme.trust(users("email")).await;
    acme.assert_callers(&unmarked).await;
    acme.fixture.cluster.raise_version().await;
    acme.trust(Issuer { leeway_s: 5, ..users("email") }).await;
    acme.assert_callers(&unmarked).await;
    acme.trust_with(users("email"), verification(EmailVerification::Required)).await;
    acme.assert_callers(&unmarked.map(|(claims, _)| (claims, REFUSED))).await;
}

#[tokio::test]
async fn entra_id() {
    let (oid, client) =
        ("5b0c1f0e-8a57-4f0b-9d3e-6f1a2b3c4d5e", "91d6c7a2-03b4-4e58-8f69-7a0b1c2d3e4f");
    let acme = Acme::with_external_ids(oid, client).await;
    let user = json!({
        "aud": "api", "ver": "2.0", "azp": client, "oid": oid, "sub": "_x7Qm0-pairwise",
        "scp": "access", "preferred_username": ADDRESS, "upn": ADDRESS,
        "email": "guest@other.example", "xms_edov": true,
    });
    acme.trust(users("oid")).await;
    acme.trust(applications("machines", "azp")).await;
    acme.assert_callers(&[
        (user.clone(), ANN),
        (json!({"aud": "machines", "azp": client, "oid": "1", "sub": "1", "idtyp": "app"}), ERP),
        (json!({"aud": "machines", "azp": client, "oid": oid, "sub": "_x7Qm0"}), REFUSED),
    ])
    .await;
    // `xms_edov` describes `email`, which is another address.
    acme.trust(users("upn")).await;
    acme.assert_callers(&[(user, REFUSED)]).await;
}

#[tokio::test]
async fn okta() {
    let (uid, client) = ("00u4f2k9XyZ1aBcDe5d7", "0oa8h3m2QrS4tUvWx5d7");
    let acme = Acme::with_external_ids(uid, client).await;
    let access = json!({"aud": "api", "sub": ADDRESS, "uid": uid, "cid": client, "scp": ["api"]});
    let id_token = json!({"aud": "0oaCli", "sub": uid, "preferred_username": ADDRESS});
    acme.trust(users("uid")).await;
    acme.trust(applications("machines", "cid")).await;
    let placeholder = Issuer::sign_in_only_audience(&id("staff"));
    let staff = issuer("staff", &placeholder, TokenSubject::User("sub".into()));
    acme.trust_with(staff, sign_in_client("0oaCli")).await;
    acme.assert_callers(&[
        (access.clone(), ANN),
        (json!({"aud": "machines", "sub": client, "cid": client}), ERP),
        (json!({"aud": "machines", "sub": ADDRESS, "uid": uid, "cid": client}), REFUSED),
        (id_token.clone(), REFUSED),
        (json!({"aud": &*placeholder, "sub": uid}), REFUSED),
    ])
    .await;
    assert_eq!(acme.sign_in(&id_token).await.unwrap().user.as_str(), "ann");
    acme.assert_no_sign_in(&access).await;

    acme.trust(users("sub")).await;
    acme.assert_callers(&[(access.clone(), REFUSED)]).await;
    acme.trust_with(users("sub"), verification(EmailVerification::Vouched)).await;
    acme.assert_callers(&[(access, ANN)]).await;
}

#[tokio::test]
async fn keycloak() {
    let sub = "f3a1c9d2-6b7e-4c80-a1b2-c3d4e5f60718";
    let acme = Acme::with_external_ids(sub, "erp-sync").await;
    let issued = |typ: &str, aud: Value, azp: &str| json!({"typ": typ, "aud": aud, "azp": azp, "sub": sub, "sid": "8a41", "iat": 1_000, "nonce": "n"});
    acme.trust_with(users("sub"), sign_in_client("cli")).await;
    acme.trust(applications("machines", "azp")).await;
    let service = json!({
        "typ": "Bearer", "aud": ["machines", "account"], "azp": "erp-sync", "sub": "5f2c",
        "clientHost": "10.0.0.9",
    });
    acme.assert_callers(&[
        (issued("Bearer", json!(["api", "account"]), "web"), ANN),
        (issued("ID", json!("cli"), "cli"), REFUSED),
        (service, ERP),
    ])
    .await;
    let expected = IdToken {
        issuer: id("users"),
        user: id("ann"),
        expires_at: Tick(EXPIRY_S * 1_000),
        issued_at: Some(Tick(1_000_000)),
        nonce: Some("n".to_owned()),
        session: ProviderSession { id: Some(SessionId::new("8a41")), authenticated_at: None },
    };
    assert_eq!(acme.sign_in(&issued("ID", json!("cli"), "cli")).await.unwrap(), expected);
    for wrong in [
        issued("Bearer", json!("cli"), "cli"),
        issued("ID", json!(["web", "cli"]), "web"),
        issued("ID", json!("api"), "api"),
        json!({"aud": "cli", "sub": "nobody"}),
        json!({"aud": "cli", "sub": sub, "exp": 1}),
    ] {
        acme.assert_no_sign_in(&wrong).await;
    }
}

#[tokio::test]
async fn cognito() {
    let (sub, web, machine) = ("7d8ca528-4931-4254-9273-ea5ee853f271", "1web234", "5machine678");
    let acme = Acme::with_external_ids(sub, machine).await;
    let access = |sub: &str, client: &str| json!({"token_use": "access", "sub": sub, "client_id": client, "auth_time": 1, "scope": "a/b"});
    let people = || Issuer { audiences: vec![web.into()], ..users("sub") };
    acme.trust(people()).await;
    acme.assert_callers(&[(access(sub, web), REFUSED)]).await;
    acme.trust_with(people(), audience_claim("client_id")).await;
    acme.trust_with(applications(machine, "client_id"), audience_claim("client_id")).await;
    acme.assert_callers(&[
        (access(sub, web), ANN),
        (access(machine, machine), ERP),
        (access(sub, machine), REFUSED),
        (access(sub, "another"), REFUSED),
        (json!({"token_use": "id", "sub": sub, "aud": web}), REFUSED),
        (json!({"token_use": "id", "sub": sub, "aud": web, "client_id": web}), REFUSED),
    ])
    .await;
}

#[tokio::test]
async fn kubernetes() {
    let account = "system:serviceaccount:shop:erp-sync";
    let acme = Acme::with_external_ids("u", account).await;
    let projected = |audience: &str| {
        json!({
            "aud": [audience], "sub": account, "nbf": 1,
            "kubernetes.io": {"namespace": "shop", "serviceaccount": {"name": "erp", "uid": "9"}},
        })
    };
    for claim in ["sub", "kubernetes.io.serviceaccount.name"] {
        acme.trust(applications("api", claim)).await;
        let for_api_server = projected("https://kubernetes.default.svc");
        acme.assert_callers(&[(projected("api"), ERP), (for_api_server, REFUSED)]).await;
    }
}

#[tokio::test]
async fn auth0_and_numeric_ids() {
    let acme = Acme::with_external_ids("auth0|64f1c2", "4711").await;
    acme.trust(users("sub")).await;
    acme.trust(applications("machines", "client.number")).await;
    acme.assert_callers(&[
        (json!({"aud": "api", "sub": "auth0|64f1c2"}), ANN),
        (json!({"aud": "machines", "client": {"number": 4711}}), ERP),
        (json!({"aud": "machines", "client": {"number": 4711.5}}), REFUSED),
    ])
    .await;
    let claim = "https://shop.example/email";
    acme.trust(users(claim)).await;
    acme.assert_callers(&[
        (json!({"aud": "api", claim: ADDRESS}), REFUSED),
        (json!({"aud": "api", claim: ADDRESS, "https://shop.example/email_verified": true}), ANN),
        (json!({"aud": "api", claim: "auth0|64f1c2", "email_verified": true}), REFUSED),
    ])
    .await;
}
