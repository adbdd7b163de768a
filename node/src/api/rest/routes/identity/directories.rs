//! Directories: the external systems that provision users and user groups with SCIM.

use bailiwick_admin::directories::DirectoryRef;
use bailiwick_admin::results::directories::DirectoryReport;
use bailiwick_policy::command::{Command, NewKey};
use bailiwick_policy::directory;
use bailiwick_policy::ids::{ApplicationId, CredentialId, ObjectId, OrgCode};
use bailiwick_policy::limits::{KEY_MS_MAX, KEY_MS_MIN};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::DirectoriesRequest;
use bailiwick_rpc::call::SkippedRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::applications::{new_key, rename};
use super::credentials::{Credentials, created_with_secret};
use crate::api::rest::representation::Creation;
use crate::api::rest::routes::fields::{changed, filtered, sorted, unexpected, valid_list};
use crate::api::rest::written::Submitted;
use crate::api::rest::{
    Api, Call, Consistency, Created, Deleted, Editable, Edits, Kind, Metadata, Org, Problem, Query,
    Reply, Target, Update, Valid, Write, Written,
};
use crate::service::{Entry, Snapshot};

pub fn register(api: &mut Api) {
    api.tag("Directories", "External systems that provision users and user groups with SCIM.");
    api.readable::<Directories>();
    api.post(Directories::COLLECTION, "createDirectory", "Create a directory", create).description(
        "The response has the directory's first key, which is its SCIM bearer token and is never \
         shown again.",
    );
    api.replaceable::<Directories>(false);
    api.delete(Directories::ITEM, "deleteDirectory", "Delete a directory", delete).description(
        "This fails while users or user groups are linked to it. The ID cannot be used again.",
    );
    let path = |name: &str| format!("{}/{name}", Directories::ITEM);
    api.post(&path("suspend"), "suspendDirectory", "Suspend a directory", suspend);
    api.post(&path("resume"), "resumeDirectory", "Resume a directory", resume);
    super::keys::register_for_directories(api);
    super::directory_links::register(api);
    let summary = "Report what is linked to each directory, and when it last synchronised";
    api.get("/v1/orgs/{org}/reports/directories", "getDirectoryReport", summary, report);
}

pub struct Directories;

#[derive(Deserialize, JsonSchema)]
pub struct DirectoryPath {
    /// The directory's ID.
    pub id: Valid<ApplicationId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct DirectoryFilter {
    /// Keeps the active directories, or the suspended ones.
    active: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
struct FirstKey {
    /// The key's ID, which is unique in the cluster. The default is a random UUID.
    key_id: Option<Valid<CredentialId>>,
    /// How many seconds the key is valid. By default it never expires.
    #[schemars(range(min = KEY_MS_MIN / 1_000, max = KEY_MS_MAX / 1_000))]
    key_duration_s: Option<u64>,
}

/// A directory.
#[derive(Serialize, JsonSchema)]
pub struct Directory {
    id: Valid<ApplicationId>,
    name: Valid<Name>,
    /// False if the directory is suspended.
    active: bool,
    places: Vec<Valid<Place>>,
    #[serde(flatten)]
    metadata: Metadata,
}

/// A new directory, with its first key.
#[derive(Serialize, JsonSchema)]
struct NewDirectory {
    #[serde(flatten)]
    directory: Directory,
    /// The ID of the key's credential.
    key_id: Option<String>,
    /// The key. It is absent from the replay of an idempotent request.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DirectoryBody {
    /// The directory's ID, which never changes. No application may have it.
    id: Valid<ApplicationId>,
    name: Valid<Name>,
    /// False suspends the directory. If omitted, this is unchanged, and true for a new one.
    active: Option<bool>,
    /// The places of the users that the directory creates: `org`, `zone:CODE`, `concept:CODE` or
    /// `store:CODE`.
    #[schemars(length(min = 1))]
    places: Vec<Valid<Place>>,
}

impl Kind for Directories {
    const NAME: &'static str = "directory";
    const PLURAL: &'static str = "directories";
    const COLLECTION: &'static str = "/v1/orgs/{org}/directories";
    const ITEM: &'static str = "/v1/orgs/{org}/directories/{id}";

    type Path = DirectoryPath;
    type Filter = DirectoryFilter;
    type View = Directory;

    fn object_id(org: OrgCode, path: DirectoryPath) -> ObjectId {
        ObjectId::Application(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Application(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: DirectoryFilter) -> List {
        filtered(List::Applications, filter.active, Some("directory"))
    }

    fn view(entry: &Entry) -> Option<Directory> {
        let Item::Application { application, .. } = &entry.item else { return None };
        Some(Directory {
            id: Valid(application.id.clone()),
            name: Valid(application.name.clone()),
            active: application.active,
            places: valid_list(&settings(entry)?.places),
            metadata: (&application.meta).into(),
        })
    }
}

impl Editable for Directories {
    type Body = DirectoryBody;

    /// Creates the directory without a key.
    fn create(edits: &mut Edits<'_>, body: DirectoryBody) -> Result<(), Problem> {
        body.register(edits, None);
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: DirectoryBody) -> Result<(), Problem> {
        let (Item::Application { application: old, .. }, Some(_)) =
            (&current.item, settings(current))
        else {
            return Err(unexpected(current));
        };
        let name = changed(&old.name, body.name.0.clone());
        edits.push_if(name.is_some(), rename(old, name));
        body.set_rest(edits, Some(current));
        Ok(())
    }
}

impl DirectoryBody {
    fn register(self, edits: &mut Edits<'_>, key: Option<NewKey>) {
        let directory = DirectoryRef { org: edits.org.clone(), id: self.id.0.clone() };
        edits.push(directory.register(self.name.0.clone(), key));
        self.set_rest(edits, None);
    }

    fn set_rest(self, edits: &mut Edits<'_>, current: Option<&Entry>) {
        let target = ObjectId::Application(edits.org.clone(), self.id.0);
        let is_active = current.and_then(|entry| entry.item.is_active()).unwrap_or(true);
        edits.set_active(&target, is_active, self.active);
        let value =
            AttachmentValue::Directory(directory::Directory { places: sorted(&self.places) });
        edits.attach(&target, current, AttachmentKind::Directory, Some(value));
    }
}

/// The settings of an application, if it is a directory.
pub fn settings(entry: &Entry) -> Option<&directory::Directory> {
    match entry.attachment(AttachmentKind::Directory)? {
        AttachmentValue::Directory(directory) => Some(directory),
        _other => None,
    }
}

/// Fails if the target is an ordinary application. That never changes, so a later command need not
/// depend on this read.
pub fn refuse_application(snapshot: &Snapshot, target: &ObjectId) -> Result<(), Problem> {
    match snapshot.entry(target) {
        Some(entry) if settings(&entry).is_none() => Err(unexpected(&entry)),
        _directory_or_absent => Ok(()),
    }
}

/// Like [`Update::act`], for a directory.
pub async fn act(update: &Update, id: &ObjectId, command: Command) -> Result<Submitted, Problem> {
    refuse_application(update.snapshot().await?, id)?;
    update.act(id, command).await
}

async fn create(
    _: Call,
    Org(org): Org,
    Query(FirstKey { key_id, key_duration_s }): Query<FirstKey>,
    write: Write,
    body: Creation<DirectoryBody, Directory>,
) -> Result<Created<NewDirectory>, Problem> {
    let key = new_key(&write, key_id, key_duration_s.map(|it| it.saturating_mul(1_000)))?;

    let derive = async {
        let mut edits = Edits::new(org, write.snapshot().await?);
        body.into_inner().register(&mut edits, Some(key));
        Ok(edits.into_command())
    };
    let submitted = write.submit_with(derive).await?;

    let secret = submitted.secret();
    Ok(submitted.created_with(|applied| {
        let key_id = applied.created.iter().find_map(Credentials::key);
        created_with_secret::<Directories, _>(applied, |entry| {
            Some(NewDirectory { directory: Directories::view(entry)?, key_id, secret })
        })
    }))
}

async fn delete(_: Call, target: Target<Directories>, update: Update) -> Result<Deleted, Problem> {
    let command = Command::Remove { target: target.id.clone(), force: false };
    Ok(act(&update, &target.id, command).await?.deleted())
}

async fn suspend(
    _: Call,
    target: Target<Directories>,
    update: Update,
) -> Result<Written<Directory>, Problem> {
    let command = Command::Suspend { target: target.id.clone() };
    Ok(act(&update, &target.id, command).await?.object::<Directories>(&target.id))
}

async fn resume(
    _: Call,
    target: Target<Directories>,
    update: Update,
) -> Result<Written<Directory>, Problem> {
    let command = Command::Resume { target: target.id.clone() };
    Ok(act(&update, &target.id, command).await?.object::<Directories>(&target.id))
}

async fn report(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<DirectoryReport>, Problem> {
    let request = DirectoriesRequest { org: Some(org.clone()), at };
    let reply = call.service().read(call.caller(), request).await?;
    let skipped = call.service().read(call.caller(), SkippedRequest::new(Some(org))).await?;
    let report = DirectoryReport::from(&reply).with_skipped(skipped);
    Ok(Reply::new(&call, reply.revision, Some(reply.staleness_ms), report))
}
