//! The credentials of one user, application or directory: listing them, rotating a key, and
//! inviting a user.

use bailiwick_admin::keys::inherited_lifetime_ms;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId};
use bailiwick_policy::limits::{INVITATION_MS_MAX, KEY_MS_MAX, KEY_MS_MIN};
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::call::WhoAmIRequest;
use schemars::JsonSchema;
use serde::Deserialize;

use super::applications::{Applications, new_key};
use super::credentials::{Credential, Credentials, NewCredential, after, new_credential};
use super::directories::Directories;
use crate::api::rest::routes::generated_ids::or_generated;
use crate::api::rest::routes::staff::users::{UserPath, Users};
use crate::api::rest::{
    Api, Call, Consistency, Created, Json, Kind, Page, Paging, Path, Problem, Reply, Target,
    Update, Valid, Write,
};
use crate::service::{Entry, Snapshot};

const DEFAULT_INVITATION_S: u64 = 7 * 24 * 60 * 60;

pub fn register(api: &mut Api) {
    let user = Users::ITEM;
    let application = Applications::ITEM;
    let summary = "List the credentials and invitations of a user";
    api.get(&format!("{user}/credentials"), "listUserCredentials", summary, list::<Users>);
    api.post(&format!("{user}/invitations"), "inviteUser", "Invite a user", invite).description(
        "The response has a one-time code, which the caller passes on to the user. This revokes \
         the user's earlier invitations.",
    );
    api.post(
        "/v1/orgs/{org}/redeem-invitation",
        "redeemInvitation",
        "Redeem an invitation",
        redeem,
    )
    .description("Send the invitation's code as the bearer token. The response has a key.");
    let path = format!("{application}/keys");
    let summary = "List the keys of an application";
    api.get(&path, "listApplicationKeys", summary, list::<Applications>);
    let path = format!("{application}/rotate-key");
    let summary = "Rotate an application's key";
    api.post(&path, "rotateApplicationKey", summary, rotate::<Applications>);
}

pub fn register_for_directories(api: &mut Api) {
    let path = format!("{}/keys", Directories::ITEM);
    let summary = "List the keys of a directory";
    api.get(&path, "listDirectoryKeys", summary, list::<Directories>);
    let path = format!("{}/rotate-key", Directories::ITEM);
    let summary = "Rotate a directory's key";
    api.post(&path, "rotateDirectoryKey", summary, rotate::<Directories>);
}

/// A request for a new key, which replaces an application's other keys.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct KeyRotation {
    /// The key's ID, which is unique in the cluster. The default is a random UUID.
    id: Option<Valid<CredentialId>>,
    /// How many seconds the key is valid. The default is the lifetime of the previous key.
    #[schemars(range(min = KEY_MS_MIN / 1_000, max = KEY_MS_MAX / 1_000))]
    duration_s: Option<u64>,
    /// Creates a key that never expires, even if the previous key does.
    #[serde(default)]
    no_expiry: bool,
    /// How many seconds the other keys remain valid. By default they are revoked at once.
    #[schemars(range(max = KEY_MS_MAX / 1_000))]
    overlap_s: Option<u64>,
}

/// A request for an invitation.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct InvitationRequest {
    /// How many seconds the code is valid. The default is one week.
    #[schemars(range(min = 1, max = INVITATION_MS_MAX / 1_000))]
    duration_s: Option<u64>,
}

/// The credential that an invitation is exchanged for.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Redemption {
    /// The ID, which is unique in the cluster. The default is a random UUID.
    id: Option<Valid<CredentialId>>,
    /// What the credential is for. The default is the user's name.
    label: Option<Valid<Name>>,
    /// How many seconds the credential is valid. By default it never expires.
    #[schemars(range(min = 1))]
    duration_s: Option<u64>,
}

fn milliseconds(seconds: u64) -> u64 {
    seconds.saturating_mul(1_000)
}

async fn list<K: Kind>(
    call: Call,
    holder: Target<K>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<Credential>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    let is_of_kind = |entry: &Entry| K::view(entry).is_some();
    snapshot.entry(&holder.id).filter(is_of_kind).ok_or_else(|| Problem::not_found(&holder.id))?;
    let (mut entries, next_cursor) = page_of(&snapshot, &holder.id, &paging);
    snapshot.complete(&mut entries).await?;
    let items = entries.iter().filter_map(Credentials::view).collect();
    Ok(Reply::from_snapshot(&call, &snapshot, Page { items, next_cursor }))
}

fn page_of(snapshot: &Snapshot, holder: &ObjectId, page: &Paging) -> (Vec<Entry>, Option<String>) {
    let is_later = |entry: &Entry| page.after.as_ref().is_none_or(|key| entry.item.key() > *key);
    let mut later = snapshot.credentials_of(holder).filter(is_later);
    let entries: Vec<Entry> = later.by_ref().take(page.limit).collect();
    let next_cursor = later.next().and(entries.last()).map(|last| Paging::cursor(&last.item.key()));
    (entries, next_cursor)
}

async fn rotate<K: Kind>(
    _: Call,
    target: Target<K>,
    update: Update,
    Json(body): Json<KeyRotation>,
) -> Result<Created<NewCredential>, Problem> {
    if body.no_expiry && body.duration_s.is_some() {
        return Err(Problem::invalid("no_expiry", "cannot be combined with `duration_s`"));
    }
    let derive = async {
        let is_of_kind = K::view(&update.current(&target.id).await?).is_some();
        let (ObjectId::Application(_, application), true) = (&target.id, is_of_kind) else {
            return Err(Problem::not_found(&target.id));
        };
        let lasts_ms = match body.duration_s {
            Some(seconds) => Some(milliseconds(seconds)),
            None if body.no_expiry => None,
            None => previous_lifetime_ms(update.snapshot().await?, &target.id),
        };
        Ok(Command::RotateKey {
            org: target.org.clone(),
            application: application.clone(),
            key: new_key(&update, body.id, lasts_ms)?,
            overlap_ms: body.overlap_s.map(milliseconds),
        })
    };
    Ok(new_credential(update.submit_with(derive).await?))
}

fn previous_lifetime_ms(snapshot: &Snapshot, application: &ObjectId) -> Option<u64> {
    let keys: Vec<Entry> = snapshot.credentials_of(application).collect();
    inherited_lifetime_ms(keys.iter().filter_map(|entry| match &entry.item {
        Item::Credential { credential } => Some(&**credential),
        _other => None,
    }))
}

async fn invite(
    _: Call,
    target: Target<Users>,
    Path(path): Path<UserPath>,
    update: Update,
    Json(body): Json<InvitationRequest>,
) -> Result<Created<NewCredential>, Problem> {
    let command = Command::Invite {
        org: target.org,
        user: path.id.0,
        secret: update.new_secret()?,
        id: or_generated(&update, None)?,
        lasts_ms: milliseconds(body.duration_s.unwrap_or(DEFAULT_INVITATION_S)),
    };
    Ok(new_credential(update.act(&target.id, command).await?))
}

async fn redeem(
    call: Call,
    write: Write,
    Json(body): Json<Redemption>,
) -> Result<Created<NewCredential>, Problem> {
    // An invitation can read nothing else. Its label is the user's name.
    let invitation = call.service().read(call.caller(), WhoAmIRequest::new()).await?;
    let label = body.label.map_or_else(|| invitation.label.parse::<Name>(), |label| Ok(label.0));
    let mut command = Command::RedeemInvitation {
        secret: write.new_secret()?,
        id: or_generated(&write, body.id)?,
        label: label.map_err(|error| Problem::invalid("label", error))?,
    };
    if let Some(seconds) = body.duration_s {
        command = command.with_expiry(after(invitation.now.unwrap_or_default(), seconds));
    }
    Ok(new_credential(write.submit(command).await?))
}
