//! Credentials: the keys and certificates of users and enforcement points.

use bailiwick_admin::results::object::CredentialRecord;
use bailiwick_pdp::Error;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::credential::CertificateName;
use bailiwick_policy::ids::{ApplicationId, CredentialId, ObjectId, OrgCode, Tick, UserId};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{
    AttachmentEdit, AttachmentKind, AttachmentValue, CredentialKind, Secret,
};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::version::ClusterVersion;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::kind::location;
use crate::api::rest::routes::fields::filtered;
use crate::api::rest::routes::generated_ids::or_generated;
use crate::api::rest::written::Submitted;
use crate::api::rest::{
    Api, Call, Created, Edits, Json, Kind, Metadata, Org, Path, Problem, Shown, Target, Time,
    Update, Valid, Write, Written,
};
use crate::service::{Applied, Entry};

pub fn register(api: &mut Api) {
    api.tag("Credentials", "Keys, certificates and invitations. A secret is shown only once.");
    api.readable::<Credentials>();
    api.post(Credentials::COLLECTION, "createCredential", "Create a credential", create)
        .description("Without `certificate` or `certificate_name`, the node generates a key.");
    let mut operation =
        api.patch(Credentials::ITEM, "updateCredential", "Update a credential", edit);
    let schema = operation.schemas.input::<CredentialPatch>();
    operation.body("application/merge-patch+json", schema);
    let path = format!("{}/revoke", Credentials::ITEM);
    api.post(&path, "revokeCredential", "Revoke a credential", revoke).description(
        "This is permanent, and needs no approval. The credential remains listed as revoked.",
    );
    super::keys::register(api);
}

pub struct Credentials;

#[derive(Deserialize, JsonSchema)]
pub struct CredentialPath {
    /// The credential's ID.
    id: Valid<CredentialId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct CredentialFilter {
    /// Keeps the credentials of this kind.
    kind: Option<ListedKind>,
    /// Keeps the revoked credentials, or the others.
    revoked: Option<bool>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum ListedKind {
    User,
    EnforcementPoint,
    Application,
    Invitation,
}

/// A credential, without its secret.
#[derive(Serialize, JsonSchema)]
pub struct Credential {
    id: Valid<CredentialId>,
    label: Valid<Name>,
    /// `user`, `enforcement-point`, `application` or `invitation`.
    kind: &'static str,
    user: Option<Valid<UserId>>,
    application: Option<Valid<ApplicationId>>,
    /// The place to which an enforcement point is limited.
    place: Option<Valid<Place>>,
    /// Whether its holder presents a client certificate instead of a key.
    uses_certificate: bool,
    allow_search: bool,
    /// Whether it belongs to a follower. Its `kind` is then `enforcement-point`, but it can only
    /// download the follower's copy.
    follower: bool,
    revoked: bool,
    /// When the credential or its certificate expires.
    until: Option<Time>,
    #[serde(flatten)]
    metadata: Metadata,
}

/// A new credential.
#[derive(Serialize, JsonSchema)]
pub struct NewCredential {
    #[serde(flatten)]
    credential: Credential,
    /// The key or the invitation code, which is never shown again. It is absent for a certificate,
    /// and from the replay of an idempotent request.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

/// A credential to create.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CredentialCreate {
    /// The ID, which is unique in the cluster and never used again. The default is a random UUID.
    id: Option<Valid<CredentialId>>,
    /// What the credential is for. The default is the ID.
    label: Option<Valid<Name>>,
    kind: CredentialHolder,
    /// The user's ID, for the kind `user`.
    user: Option<Valid<UserId>>,
    /// Limits an enforcement point to the subjects and decisions at this place.
    place: Option<Valid<Place>>,
    /// Lets an enforcement point use the AuthZEN searches.
    #[serde(default)]
    allow_search: bool,
    /// When the credential expires. By default a key never expires.
    until: Option<Time>,
    /// How many seconds the credential is valid, instead of `until`.
    #[schemars(range(min = 1))]
    duration_s: Option<u64>,
    /// A client certificate in PEM, signed by the cluster's CA. The credential expires with it.
    certificate: Option<String>,
    /// Accepts every certificate from the cluster's CA that has this name: `DNS:HOST`, `URI:URI`,
    /// `EMAIL:ADDRESS` or `CN:NAME`. It becomes the label. Only platform operators can use this.
    certificate_name: Option<String>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum CredentialHolder {
    User,
    EnforcementPoint,
}

/// The only field of a credential that can change.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CredentialPatch {
    /// Lets an enforcement point use the AuthZEN searches.
    allow_search: bool,
}

impl Kind for Credentials {
    const NAME: &'static str = "credential";
    const PLURAL: &'static str = "credentials";
    const COLLECTION: &'static str = "/v1/orgs/{org}/credentials";
    const ITEM: &'static str = "/v1/orgs/{org}/credentials/{id}";

    type Path = CredentialPath;
    type Filter = CredentialFilter;
    type View = Credential;

    fn object_id(_: OrgCode, path: CredentialPath) -> ObjectId {
        ObjectId::Credential(path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Credential(id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: CredentialFilter) -> List {
        let kind = filter.kind.map(|kind| match kind {
            ListedKind::User => "user",
            ListedKind::EnforcementPoint => "enforcement-point",
            ListedKind::Application => "application",
            ListedKind::Invitation => "invitation",
        });
        filtered(List::Credentials, filter.revoked.map(|revoked| !revoked), kind)
    }

    fn view(entry: &Entry) -> Option<Credential> {
        let Item::Credential { credential } = &entry.item else { return None };
        let record = CredentialRecord::from(&**credential);
        Some(Credential {
            id: Valid(record.id),
            label: Valid(record.label),
            kind: record.kind,
            user: record.user.map(Valid),
            application: record.application.map(Valid),
            place: credential.kind.place().cloned().map(Valid),
            uses_certificate: matches!(credential.secret, Secret::CertificateFingerprint(_)),
            allow_search: entry.attachment(AttachmentKind::SearchRight).is_some(),
            follower: entry.attachment(AttachmentKind::Follower).is_some()
                || entry.attachment(AttachmentKind::FollowerKey).is_some(),
            revoked: credential.revoked,
            until: credential.bounds.not_after.map(Time),
            metadata: (&credential.meta).into(),
        })
    }
}

/// Like [`Shown::created`], for a body with a secret. The caller gets it even if they may not read
/// the object.
pub fn created_with_secret<K: Kind, T>(
    applied: &Applied,
    view: impl FnOnce(&Entry) -> Option<T>,
) -> Shown<T> {
    let id = applied.created.iter().find(|id| K::key(id).is_some());
    Shown {
        body: id.and_then(|id| applied.created_entry(id)).as_ref().and_then(view),
        tagged: id.filter(|id| applied.snapshot.entry(id).is_some()).cloned(),
        location: id.and_then(|id| location::<K>(applied, id)),
    }
}

/// Responds with the credential that a change has created.
pub fn new_credential(submitted: Submitted) -> Created<NewCredential> {
    let secret = submitted.secret();
    submitted.created_with(|applied| {
        created_with_secret::<Credentials, _>(applied, |entry| {
            Some(NewCredential { credential: Credentials::view(entry)?, secret })
        })
    })
}

/// The time that lies a number of seconds after another.
pub fn after(now: Tick, seconds: u64) -> Tick {
    Tick(now.0.saturating_add(seconds.saturating_mul(1_000)))
}

/// The given label, or else the ID.
fn label_or_id(label: Option<Name>, id: &CredentialId) -> Result<Name, Problem> {
    label.map_or_else(|| id.as_str().parse(), Ok).map_err(|error| Problem::invalid("label", error))
}

impl CredentialCreate {
    fn holder(&self, org: OrgCode) -> Result<CredentialKind, Problem> {
        let place = self.place.clone().map(|place| place.0);
        match (self.kind, self.user.clone()) {
            (CredentialHolder::User, _) if place.is_some() => {
                Err(Problem::invalid("place", "applies only to an enforcement point: omit it"))
            }
            (CredentialHolder::User, Some(Valid(user))) => Ok(CredentialKind::User { org, user }),
            (CredentialHolder::EnforcementPoint, None) => {
                Ok(CredentialKind::EnforcementPoint { org, place })
            }
            (CredentialHolder::User, None) => {
                Err(Problem::invalid("user", "is required for the kind `user`"))
            }
            (CredentialHolder::EnforcementPoint, Some(_)) => {
                Err(Problem::invalid("user", "applies only to the kind `user`: omit it"))
            }
        }
    }

    fn expiry(&self, write: &Write, now: Tick) -> Result<Option<Tick>, Problem> {
        match (self.until, self.duration_s) {
            (Some(_), Some(_)) => {
                Err(Problem::invalid("duration_s", "cannot be combined with `until`"))
            }
            (None, Some(seconds)) => {
                write.refuse_expect("an expiry time").map(|()| Some(after(now, seconds)))
            }
            (until, None) => Ok(until.map(|time| time.0)),
        }
    }

    fn name(&self) -> Result<Option<CertificateName>, Problem> {
        let invalid = |cause: String| Problem::invalid("certificate_name", cause);
        let Some(text) = &self.certificate_name else { return Ok(None) };
        if self.certificate.is_some() || self.label.is_some() {
            return Err(invalid("cannot be combined with `certificate` or `label`".to_owned()));
        }
        text.parse::<CertificateName>().map(Some).map_err(|error| invalid(error.to_string()))
    }
}

async fn create(
    call: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<CredentialCreate>,
) -> Result<Created<NewCredential>, Problem> {
    let kind = body.holder(org.clone())?;
    let name = body.name()?;
    let derive = async {
        let snapshot = write.snapshot().await?;
        // A leader of release 9dcfe096 may still run version 1, which lets anyone bind a name.
        if name.is_some() && snapshot.cluster_version() == ClusterVersion::V1 {
            let cause = "is unavailable at cluster version 1: finish upgrading the nodes first";
            return Err(Problem::invalid("certificate_name", cause));
        }
        if kind.place().is_some() && snapshot.cluster_version() < ClusterVersion::V6 {
            return Err(Problem::invalid("place", "is unavailable until `cluster upgrade`"));
        }

        let (secret, certificate_expiry) = match (&name, body.certificate.clone()) {
            (Some(name), _) => (name.secret(), None),
            (None, Some(pem)) => verify(&call, pem).await?,
            (None, None) => (write.new_secret()?, None),
        };
        let expiries = [body.expiry(&write, snapshot.now())?, certificate_expiry];
        let id: CredentialId = or_generated(&write, body.id.clone())?;
        let label = name.as_ref().map(|name| name.label().clone());
        let label = label_or_id(label.or(body.label.clone().map(|it| it.0)), &id)?;
        let command = Command::CreateCredential { id: id.clone(), label, kind, secret };
        let mut edits = Edits::new(org, snapshot);
        edits.push(match expiries.into_iter().flatten().min() {
            Some(until) => command.with_expiry(until),
            None => command,
        });
        let right = body.allow_search.then_some(AttachmentValue::SearchRight);
        edits.attach(&ObjectId::Credential(id), None, AttachmentKind::SearchRight, right);
        Ok(edits.into_command())
    };
    Ok(new_credential(write.submit_with(derive).await?))
}

async fn verify(call: &Call, pem: String) -> Result<(Secret, Option<Tick>), Problem> {
    call.service().verify_certificate(call.caller(), pem).await.map_err(|error| match error {
        Error::BadRequest(cause) => Problem::invalid("certificate", cause),
        other => other.into(),
    })
}

async fn edit(
    _: Call,
    credential: Target<Credentials>,
    update: Update,
    Json(body): Json<CredentialPatch>,
) -> Result<Written<Credential>, Problem> {
    let target = credential.id.clone();
    let edit = if body.allow_search {
        AttachmentEdit::Set { target, value: AttachmentValue::SearchRight }
    } else {
        AttachmentEdit::Clear { target, kind: AttachmentKind::SearchRight }
    };
    let change = Compound { org: credential.org, commands: Vec::new(), attachments: vec![edit] };
    let submitted = update.act(&credential.id, change.into_command()).await?;
    Ok(submitted.object::<Credentials>(&credential.id))
}

async fn revoke(
    _: Call,
    Path(CredentialPath { id: Valid(id) }): Path<CredentialPath>,
    update: Update,
) -> Result<Written<Credential>, Problem> {
    let target = ObjectId::Credential(id.clone());
    Ok(update.act(&target, Command::RevokeCredential { id }).await?.object::<Credentials>(&target))
}
