//! The issuers whose tokens an organisation trusts. They are stored in its settings, so they share
//! the ETag of those.

use std::sync::Arc;

use axum::http::StatusCode;
use bailiwick_policy::command::{Command, Field};
use bailiwick_policy::ids::{IssuerId, ObjectId, OrgCode};
use bailiwick_policy::issuer::{
    self, Algorithm, DEFAULT_AUDIENCE_CLAIM, IssuerOptions, IssuerOptionsEdit, KeyNumbers, KeySet,
    KeySource, PublicKey, TokenSubject,
};
use bailiwick_policy::limits::LEEWAY_S_MAX;
use bailiwick_policy::outcome::RejectionCode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::api::rest::input::IF_NONE_MATCH;
use crate::api::rest::representation::{Creation, MergePatch, Replacement};
use crate::api::rest::routes::fields::enumeration;
use crate::api::rest::written::{Submitted, describe_created};
use crate::api::rest::{
    Api, Call, Consistency, Created, Deleted, Org, Page, Paging, Path, Problem, Reading, Reply,
    Shown, Tagged, Update, Valid, Write, Written,
};
use crate::service::{Applied, Snapshot};

const ISSUERS: &str = "/v1/orgs/{org}/issuers";
const ISSUER: &str = "/v1/orgs/{org}/issuers/{id}";
const DEFAULT_LEEWAY_S: u32 = 30;

pub fn register(api: &mut Api) {
    api.get(ISSUERS, "listIssuers", "List issuers", list);
    api.get(ISSUER, "getIssuer", "Get an issuer", get);
    api.post(ISSUERS, "createIssuer", "Create an issuer", create);
    let mut operation = api.put(ISSUER, "replaceIssuer", "Replace an issuer", put);
    describe_created::<Issuer>(operation.header("If-None-Match", IF_NONE_MATCH));
    api.patch(ISSUER, "updateIssuer", "Update an issuer", patch);
    api.delete(ISSUER, "deleteIssuer", "Delete an issuer", delete);
}

#[derive(Deserialize, JsonSchema)]
struct IssuerPath {
    /// The issuer's ID.
    id: Valid<IssuerId>,
}

/// An identity provider whose tokens (JWTs) identify callers. It has `user_claim`, or
/// `application_claim`, or `store_claim` and `till_claim`. It has `keys_url` or `keys`. If
/// a request has neither, `keys_url` becomes the URL of the discovery document of `issuer`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Issuer {
    id: Valid<IssuerId>,
    /// The exact value of the claim `iss`.
    issuer: Arc<str>,
    /// The accepted values of the audience claim at gateways.
    #[schemars(length(min = 1))]
    audiences: Vec<Arc<str>>,
    #[serde(default = "default_algorithms")]
    #[schemars(length(min = 1))]
    algorithms: Vec<SignatureAlgorithm>,
    /// The HTTPS URL of a JSON Web Key Set or of an OpenID Connect discovery document, at a host
    /// that the platform allows.
    keys_url: Option<Arc<str>>,
    /// Public JSON Web Keys. Only the members that verification needs are stored.
    keys: Option<Vec<Map<String, Value>>>,
    /// The claim that holds a user's ID, external ID or email address.
    user_claim: Option<Arc<str>>,
    /// The claim that holds an application's ID or external ID.
    application_claim: Option<Arc<str>>,
    /// The claim that holds the code of a till's store.
    store_claim: Option<Arc<str>>,
    /// The claim that holds a till's code.
    till_claim: Option<Arc<str>>,
    /// The allowed clock skew, in seconds.
    #[serde(default = "default_leeway_s")]
    #[schemars(range(max = LEEWAY_S_MAX))]
    leeway_s: u32,
    /// The claim that holds the audience, such as `client_id` in Cognito's access tokens.
    #[serde(default = "default_audience_claim")]
    audience_claim: Arc<str>,
    /// For an issuer with `user_claim`: whether a token must mark an email address as verified
    /// (`required`), or the provider verifies every address (`vouched`). `assumed` is like
    /// `vouched`, but undecided. If omitted, this is unchanged, and `required` for a new issuer.
    email_verification: Option<EmailVerification>,
    /// For an issuer with `user_claim`: lets users sign in with `bailiwick login --sso`.
    sign_in: Option<IssuerSignIn>,
}

/// The OpenID Connect client with which users sign in to Bailiwick.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct IssuerSignIn {
    /// The ID of a public client. ID tokens must have it as their audience.
    client_id: Arc<str>,
    /// The scopes to request; `openid` is always added. If empty, they are `email`,
    /// `offline_access`, `openid` and `profile`.
    #[serde(default)]
    scopes: Vec<Arc<str>>,
}

enumeration!(EmailVerification = issuer::EmailVerification {
    Required = "required",
    Vouched = "vouched",
    Assumed = "assumed",
});

enumeration!(SignatureAlgorithm = Algorithm {
    RS256 = "RS256",
    RS384 = "RS384",
    RS512 = "RS512",
    PS256 = "PS256",
    PS384 = "PS384",
    PS512 = "PS512",
    ES256 = "ES256",
    ES384 = "ES384",
    EdDSA = "EdDSA",
});

fn default_algorithms() -> Vec<SignatureAlgorithm> {
    vec![SignatureAlgorithm::RS256]
}

fn default_leeway_s() -> u32 {
    DEFAULT_LEEWAY_S
}

fn default_audience_claim() -> Arc<str> {
    DEFAULT_AUDIENCE_CLAIM.into()
}

impl Issuer {
    fn new(snapshot: &Snapshot, org: &OrgCode, stored: &issuer::Issuer) -> Self {
        let options = snapshot.issuer_options(org, &stored.id);
        let (keys_url, keys) = match &stored.keys {
            KeySource::Url(url) => (Some(url.clone()), None),
            KeySource::Fixed(keys) => (None, Some(keys.iter().map(json_web_key).collect())),
        };

        let (user_claim, application_claim, store_claim, till_claim) = match stored.subject.clone()
        {
            TokenSubject::User(claim) => (Some(claim), None, None, None),
            TokenSubject::Application(claim) => (None, Some(claim), None, None),
            TokenSubject::Till { store, till } => (None, None, Some(store), Some(till)),
        };

        Self {
            id: Valid(stored.id.clone()),
            issuer: stored.issuer.clone(),
            audiences: stored.audiences.clone(),
            algorithms: stored.algorithms.iter().map(|algorithm| (*algorithm).into()).collect(),
            keys_url,
            keys,
            user_claim,
            application_claim,
            store_claim,
            till_claim,
            leeway_s: stored.leeway_s,
            audience_claim: options.audience_claim().into(),
            email_verification: stored
                .identifies_users()
                .then(|| options.email_verification.into()),
            sign_in: options
                .sign_in
                .clone()
                .map(|it| IssuerSignIn { client_id: it.client_id, scopes: it.scopes }),
        }
    }

    /// The options that differ from the stored ones.
    fn options_edit(&self, snapshot: &Snapshot, org: &OrgCode) -> IssuerOptionsEdit {
        fn field<T: PartialEq>(wanted: Option<T>, stored: Option<&T>) -> Field<T> {
            match wanted {
                same if same.as_ref() == stored => Field::Keep,
                Some(value) => Field::To(value),
                None => Field::Clear,
            }
        }

        let sign_in = self.sign_in.as_ref().map(|it| issuer::SignIn {
            client_id: it.client_id.clone(),
            scopes: it.scopes.clone(),
        });
        let audience_claim = Some(self.audience_claim.clone());
        let wanted =
            IssuerOptions { audience_claim, sign_in, ..IssuerOptions::default() }.normalised();

        let stored = snapshot.issuer_options(org, &self.id.0);
        let verification = find(snapshot, org, &self.id.0).and_then(|it| it.email_verification);
        let changed = self.email_verification.filter(|wanted| Some(*wanted) != verification);

        IssuerOptionsEdit {
            email_verification: changed.map(Into::into),
            audience_claim: field(wanted.audience_claim, stored.audience_claim.as_ref()),
            sign_in: field(wanted.sign_in, stored.sign_in.as_ref()),
        }
    }

    fn into_command(self, snapshot: &Snapshot, org: &OrgCode) -> Result<Command, Problem> {
        let options = self.options_edit(snapshot, org);

        let keys = match (self.keys_url, self.keys) {
            (Some(url), None) => KeySource::Url(url),
            (None, Some(keys)) => KeySource::Fixed(public_keys(keys)?),
            (None, None) => KeySource::discovery(&self.issuer),
            (Some(_), Some(_)) => {
                return Err(Problem::invalid("keys", "send either `keys` or `keys_url`"));
            }
        };

        let claims = (self.user_claim, self.application_claim, self.store_claim, self.till_claim);
        let subject = match claims {
            (Some(claim), None, None, None) => TokenSubject::User(claim),
            (None, Some(claim), None, None) => TokenSubject::Application(claim),
            (None, None, Some(store), Some(till)) => TokenSubject::Till { store, till },
            _ => {
                let cause = "send either `user_claim`, or `application_claim`, or both \
                             `store_claim` and `till_claim`";
                return Err(Problem::invalid("user_claim", cause));
            }
        };

        let issuer = issuer::Issuer {
            id: self.id.0,
            issuer: self.issuer,
            audiences: self.audiences,
            keys,
            algorithms: self.algorithms.into_iter().map(Into::into).collect(),
            subject,
            leeway_s: self.leeway_s,
        };
        Ok(options.into_command(org.clone(), issuer))
    }
}

/// Fails if any key is unusable, since the caller means all of them.
fn public_keys(keys: Vec<Map<String, Value>>) -> Result<Vec<PublicKey>, Problem> {
    let set: KeySet = serde_json::from_value(json!({ "keys": keys }))
        .map_err(|error| Problem::invalid("keys", format!("invalid JSON Web Key: {error}")))?;
    let (keys, faults) = set.read();
    faults.first().map_or(Ok(keys), |fault| Err(Problem::invalid("keys", fault)))
}

fn json_web_key(key: &PublicKey) -> Map<String, Value> {
    let numbers: Vec<(&str, &str)> = match &key.numbers {
        KeyNumbers::Rsa { n, e } => vec![("kty", "RSA"), ("n", n), ("e", e)],
        KeyNumbers::P256 { x, y } => vec![("kty", "EC"), ("crv", "P-256"), ("x", x), ("y", y)],
        KeyNumbers::P384 { x, y } => vec![("kty", "EC"), ("crv", "P-384"), ("x", x), ("y", y)],
        KeyNumbers::Ed25519 { x } => vec![("kty", "OKP"), ("crv", "Ed25519"), ("x", x)],
    };
    let optional = [
        ("kid", key.id.as_deref()),
        ("alg", key.algorithm.map(Algorithm::as_str)),
        ("issuer", key.issuer.as_deref()),
    ];
    let present = optional.into_iter().filter_map(|(name, value)| Some((name, value?)));
    numbers
        .into_iter()
        .chain(present)
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect()
}

fn find(snapshot: &Snapshot, org: &OrgCode, id: &IssuerId) -> Option<Issuer> {
    let settings = snapshot.settings(org)?;
    let stored = settings.issuers.iter().find(|issuer| issuer.id == *id)?;
    Some(Issuer::new(snapshot, org, stored))
}

fn existing(snapshot: &Snapshot, org: &OrgCode, id: &IssuerId) -> Result<Issuer, Problem> {
    find(snapshot, org, id).ok_or_else(|| Problem::not_found(format!("issuer:{id}")))
}

fn represent(applied: &Applied, org: &OrgCode, id: &IssuerId) -> Shown<Issuer> {
    let tagged = Some(ObjectId::Settings(org.clone()));
    Shown { body: find(&applied.snapshot, org, id), tagged, location: None }
}

async fn list(
    call: Call,
    Org(org): Org,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<Issuer>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    let settings = snapshot.settings(&org);
    let settings = settings.ok_or_else(|| Problem::not_found(ObjectId::Settings(org.clone())))?;
    let all = settings.issuers.iter();
    let mut later = all.filter(|it| paging.after.as_deref().is_none_or(|key| it.id.as_str() > key));
    let items: Vec<Issuer> =
        later.by_ref().take(paging.limit).map(|it| Issuer::new(&snapshot, &org, it)).collect();
    let next_cursor = later.next().and(items.last()).map(|last| Paging::cursor(last.id.0.as_str()));
    Ok(Reply::from_snapshot(&call, &snapshot, Page { items, next_cursor }))
}

async fn get(
    _: Call,
    Org(org): Org,
    Path(path): Path<IssuerPath>,
    reading: Reading,
) -> Result<Tagged<Issuer>, Problem> {
    let snapshot = reading.snapshot().await?;
    let issuer = existing(&snapshot, &org, &path.id.0)?;
    reading.tagged(&snapshot, &ObjectId::Settings(org), issuer)
}

async fn create(
    _: Call,
    Org(org): Org,
    write: Write,
    body: Creation<Issuer, Issuer>,
) -> Result<Created<Issuer>, Problem> {
    let issuer = body.into_inner();
    let id = issuer.id.0.clone();
    let derive = async {
        let snapshot = write.snapshot().await?;
        let command = issuer.into_command(snapshot, &org)?;
        // The command would replace it.
        if find(snapshot, &org, &id).is_some() {
            let detail = format!("issuer `{id}` already exists: replace it, or choose another ID");
            return Err(Problem::new(
                StatusCode::CONFLICT,
                RejectionCode::Conflict.as_str(),
                detail,
            ));
        }
        write.depend_on(snapshot, &ObjectId::Settings(org.clone()));
        Ok(command)
    };
    Ok(created(write.submit_with(derive).await?, &org, &id))
}

fn created(submitted: Submitted, org: &OrgCode, id: &IssuerId) -> Created<Issuer> {
    let location = Some(format!("/v1/orgs/{org}/issuers/{id}"));
    submitted.created_with(|applied| Shown { location, ..represent(applied, org, id) })
}

async fn put(
    call: Call,
    Org(org): Org,
    Path(IssuerPath { id: Valid(id) }): Path<IssuerPath>,
    update: Update,
    body: Replacement<Issuer, Issuer>,
) -> Result<Written<Issuer>, Problem> {
    let creates = call.header("If-None-Match")? == Some("*");
    let derive = async {
        let snapshot = update.snapshot().await?;
        let command = body.into_inner().into_command(snapshot, &org)?;
        let exists = match existing(snapshot, &org, &id) {
            Err(not_found) if !creates => return Err(not_found),
            found => found.is_ok(),
        };
        update.check(&ObjectId::Settings(org.clone()), exists).await?;
        Ok(command)
    };

    let submitted = update.submit_with(derive).await?;
    if creates {
        return Ok(created(submitted, &org, &id).or_written());
    }
    Ok(submitted.written(|applied| represent(applied, &org, &id)))
}

async fn patch(
    _: Call,
    Org(org): Org,
    Path(IssuerPath { id: Valid(id) }): Path<IssuerPath>,
    update: Update,
    patch: MergePatch<Issuer, Issuer>,
) -> Result<Written<Issuer>, Problem> {
    let derive = async {
        let snapshot = update.snapshot().await?;
        let current = existing(snapshot, &org, &id)?;
        update.check(&ObjectId::Settings(org.clone()), true).await?;
        patch.apply(&current)?.into_command(snapshot, &org)
    };
    Ok(update.submit_with(derive).await?.written(|applied| represent(applied, &org, &id)))
}

async fn delete(
    _: Call,
    Org(org): Org,
    Path(IssuerPath { id: Valid(id) }): Path<IssuerPath>,
    update: Update,
) -> Result<Deleted, Problem> {
    let derive = async {
        existing(update.snapshot().await?, &org, &id)?;
        update.check(&ObjectId::Settings(org.clone()), true).await?;
        Ok(Command::RemoveIssuer { org: org.clone(), issuer: id.clone() })
    };
    Ok(update.submit_with(derive).await?.deleted())
}
