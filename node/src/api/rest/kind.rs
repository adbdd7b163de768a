//! The standard operations on a kind of object: list, get, create, replace, patch, delete, suspend
//! and resume.

use std::marker::PhantomData;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, AttachmentValue};
use bailiwick_policy::report::list::List;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::input::IF_NONE_MATCH;
use super::representation::{Creation, MergePatch, Replacement};
use super::table::Input;
use super::written::describe_created;
use super::{
    Api, Call, Consistency, Created, Deleted, Describe, Org, Page, Paging, Path, Problem, Query,
    Reading, Reply, Tagged, Update, Write, Written,
};
use crate::service::{Applied, Entry, Snapshot};

/// A kind of object that can be listed and read.
pub trait Kind: 'static {
    /// The name in summaries and operation IDs, such as `access group`.
    const NAME: &'static str;
    const PLURAL: &'static str;
    /// The path of the list, such as `/v1/orgs/{org}/stores`.
    const COLLECTION: &'static str;
    /// The path of one object, such as `/v1/orgs/{org}/stores/{code}`.
    const ITEM: &'static str;

    /// The parameters of [`Self::ITEM`] other than `org`.
    type Path: DeserializeOwned + JsonSchema + Send + 'static;
    /// The query parameters of the list, other than `search`, `limit` and `cursor`.
    type Filter: DeserializeOwned + JsonSchema + Send + 'static;
    /// The representation. It has a field `id`, and contains nothing that the ETag does not cover.
    type View: Serialize + JsonSchema + Send + 'static;

    fn object_id(org: OrgCode, path: Self::Path) -> ObjectId;
    /// What follows [`Self::COLLECTION`] in an object's path, or `None` for another kind. Free text
    /// must be encoded with [`segment`].
    fn key(id: &ObjectId) -> Option<String>;
    fn list(filter: Self::Filter) -> List;
    /// `None` for another kind.
    fn view(entry: &Entry) -> Option<Self::View>;
}

/// A kind of object that can be created and replaced.
pub trait Editable: Kind {
    /// The writable fields, with `#[serde(deny_unknown_fields)]`. See [`super::representation`].
    type Body: DeserializeOwned + JsonSchema + Send + 'static;

    fn create(edits: &mut Edits<'_>, body: Self::Body) -> Result<(), Problem>;
    /// Adds a command only for the parts that differ, because each command needs its own permission.
    fn replace(edits: &mut Edits<'_>, current: &Entry, body: Self::Body) -> Result<(), Problem>;
}

/// The commands of one request, which are applied atomically.
pub struct Edits<'a> {
    pub org: OrgCode,
    pub snapshot: &'a Snapshot,
    /// What the response says about values that are accepted, but probably mistaken.
    pub warnings: Vec<String>,
    commands: Vec<Command>,
    attachments: Vec<AttachmentEdit>,
    /// What to submit if nothing differs.
    unchanged: Option<Command>,
}

impl<'a> Edits<'a> {
    pub fn new(org: OrgCode, snapshot: &'a Snapshot) -> Self {
        Self {
            org,
            snapshot,
            warnings: Vec::new(),
            commands: Vec::new(),
            attachments: Vec::new(),
            unchanged: None,
        }
    }

    pub fn push(&mut self, command: Command) {
        self.commands.push(command);
    }

    /// Adds a command if its part of the object differs. If no part does, the first such command is
    /// submitted anyway, so that the request is authorized and recorded like any other.
    pub fn push_if(&mut self, differs: bool, command: Command) {
        if differs {
            self.commands.push(command);
        } else {
            self.push_if_unchanged(command);
        }
    }

    /// Offers a command without effect, which is submitted only if no part of the object differs.
    pub fn push_if_unchanged(&mut self, command: Command) {
        self.unchanged.get_or_insert(command);
    }

    /// Suspends or resumes the target if `wanted` differs from `current`.
    pub fn set_active(&mut self, target: &ObjectId, current: bool, wanted: Option<bool>) {
        if let Some(active) = wanted.filter(|wanted| *wanted != current) {
            self.push(activation(target.clone(), active));
        }
    }

    /// Sets or clears an attachment if it differs. `current` is `None` for a new object.
    pub fn attach(
        &mut self,
        target: &ObjectId,
        current: Option<&Entry>,
        kind: AttachmentKind,
        wanted: Option<AttachmentValue>,
    ) {
        if current.and_then(|entry| entry.attachment(kind)) != wanted.as_ref() {
            let target = target.clone();
            self.attachments.push(match wanted {
                Some(value) => AttachmentEdit::Set { target, value },
                None => AttachmentEdit::Clear { target, kind },
            });
        }
    }

    pub fn into_command(self) -> Command {
        let Self { org, mut commands, attachments, unchanged, .. } = self;
        if commands.is_empty() && attachments.is_empty() {
            commands.extend(unchanged);
        }
        Compound { org, commands, attachments }.into_command()
    }
}

/// The object that the path names.
pub struct Target<K> {
    pub org: OrgCode,
    pub id: ObjectId,
    kind: PhantomData<fn() -> K>,
}

impl<K: Kind> Input for Target<K> {
    fn describe(operation: &mut Describe<'_>) {
        Path::<K::Path>::describe(operation);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let Org(org) = Org::extract(call)?;
        let Path(path) = Path::<K::Path>::extract(call)?;
        Ok(Self { id: K::object_id(org.clone(), path), org, kind: PhantomData })
    }
}

/// Percent-encodes text as one segment of a path.
pub fn segment(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The path of an object that a change has created.
pub fn location<K: Kind>(applied: &Applied, id: &ObjectId) -> Option<String> {
    let org = applied.snapshot.org_of(id)?;
    Some(format!("{}/{}", K::COLLECTION.replace("{org}", org.as_str()), K::key(id)?))
}

/// The operation ID and the summary, such as `getAccessGroup` and "Get an access group".
fn names(verb: &str, noun: &str, is_plural: bool) -> (String, String) {
    let capitalize = |word: &str| -> String {
        let mut letters = word.chars();
        letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
    };
    let words: Vec<String> = noun.split(' ').map(capitalize).collect();
    let article = match (is_plural, noun.starts_with(['a', 'e', 'i', 'o'])) {
        (true, _) => "",
        (false, true) => "an ",
        (false, false) => "a ",
    };
    (format!("{verb}{}", words.concat()), format!("{} {article}{noun}", capitalize(verb)))
}

/// Each method registers the standard operations of its name.
impl Api {
    /// Registers list and get.
    pub fn readable<K: Kind>(&mut self) {
        let (id, summary) = names("list", K::PLURAL, true);
        self.get(K::COLLECTION, &id, &summary, list::<K>);
        let (id, summary) = names("get", K::NAME, false);
        self.get(K::ITEM, &id, &summary, get::<K>);
    }

    pub fn creatable<K: Editable>(&mut self) -> Describe<'_> {
        let (id, summary) = names("create", K::NAME, false);
        self.post(K::COLLECTION, &id, &summary, create::<K>)
    }

    /// Registers PUT and PATCH. If `can_create` is set, a PUT with `If-None-Match: *` creates the
    /// object, which requires that its body contains the parameters of its path.
    pub fn replaceable<K: Editable>(&mut self, can_create: bool) {
        let (id, summary) = names("replace", K::NAME, false);
        if can_create {
            let mut operation = self.put(K::ITEM, &id, &summary, create_or_replace::<K>);
            describe_created::<K::View>(operation.header("If-None-Match", IF_NONE_MATCH));
        } else {
            self.put(K::ITEM, &id, &summary, replace::<K>);
        }
        let (id, summary) = names("update", K::NAME, false);
        self.patch(K::ITEM, &id, &summary, update::<K>);
    }

    pub fn deletable<K: Kind>(&mut self) -> Describe<'_> {
        let (id, summary) = names("delete", K::NAME, false);
        self.delete(K::ITEM, &id, &summary, delete::<K>)
    }

    /// Like [`Self::deletable`], with the query parameter `force`.
    pub fn deletable_with_force<K: Kind>(&mut self) -> Describe<'_> {
        let (id, summary) = names("delete", K::NAME, false);
        self.delete(K::ITEM, &id, &summary, delete_with_force::<K>)
    }

    /// Registers suspend and resume.
    pub fn suspendable<K: Kind>(&mut self) {
        for (verb, active) in [("suspend", false), ("resume", true)] {
            let (id, summary) = names(verb, K::NAME, false);
            let handler = move |_: Call, target: Target<K>, update: Update| {
                set_active::<K>(target, update, active)
            };
            self.post(&format!("{}/{verb}", K::ITEM), &id, &summary, handler);
        }
    }
}

#[derive(Deserialize, JsonSchema)]
pub struct Search {
    /// Keeps the items whose ID or name contains each of these words, ignoring case and accents.
    pub search: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
struct Force {
    /// Deletes the object even if others depend on it.
    #[serde(default)]
    force: bool,
}

async fn list<K: Kind>(
    call: Call,
    Query(filter): Query<K::Filter>,
    Query(Search { search }): Query<Search>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<K::View>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    paging.list(&call, &snapshot, K::list(filter), search, K::view).await
}

async fn get<K: Kind>(
    _: Call,
    target: Target<K>,
    reading: Reading,
) -> Result<Tagged<K::View>, Problem> {
    reading.object(&target.id, K::view).await
}

async fn create<K: Editable>(
    _: Call,
    Org(org): Org,
    write: Write,
    body: Creation<K::Body, K::View>,
) -> Result<Created<K::View>, Problem> {
    let mut warnings = Vec::new();
    let derive = async {
        let mut edits = Edits::new(org, write.snapshot().await?);
        K::create(&mut edits, body.into_inner())?;
        warnings.append(&mut edits.warnings);
        Ok(edits.into_command())
    };
    let submitted = write.submit_with(derive).await?;
    Ok(submitted.with_warnings(warnings).created::<K>())
}

async fn create_or_replace<K: Editable>(
    call: Call,
    target: Target<K>,
    update: Update,
    body: Replacement<K::Body, K::View>,
) -> Result<Written<K::View>, Problem> {
    if call.header("If-None-Match")? != Some("*") {
        return replace::<K>(call, target, update, body).await;
    }
    let mut warnings = Vec::new();
    let derive = async {
        let snapshot = update.snapshot().await?;
        update.check(&target.id, snapshot.entry(&target.id).is_some()).await?;
        let mut edits = Edits::new(target.org.clone(), snapshot);
        K::create(&mut edits, body.into_inner())?;
        warnings.append(&mut edits.warnings);
        Ok(edits.into_command())
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.with_warnings(warnings).created::<K>().or_written())
}

async fn replace<K: Editable>(
    _: Call,
    target: Target<K>,
    update: Update,
    body: Replacement<K::Body, K::View>,
) -> Result<Written<K::View>, Problem> {
    let mut warnings = Vec::new();
    let derive = async {
        let current = update.current(&target.id).await?;
        let mut edits = Edits::new(target.org.clone(), update.snapshot().await?);
        K::replace(&mut edits, &current, body.into_inner())?;
        warnings.append(&mut edits.warnings);
        Ok(edits.into_command())
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.with_warnings(warnings).object::<K>(&target.id))
}

async fn update<K: Editable>(
    _: Call,
    target: Target<K>,
    update: Update,
    patch: MergePatch<K::Body, K::View>,
) -> Result<Written<K::View>, Problem> {
    let mut warnings = Vec::new();
    let derive = async {
        let current = update.current(&target.id).await?;
        let mut edits = Edits::new(target.org.clone(), update.snapshot().await?);
        let view = K::view(&current).ok_or_else(|| Problem::not_found(&target.id))?;
        K::replace(&mut edits, &current, patch.apply(&view)?)?;
        warnings.append(&mut edits.warnings);
        Ok(edits.into_command())
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.with_warnings(warnings).object::<K>(&target.id))
}

async fn delete<K: Kind>(
    call: Call,
    target: Target<K>,
    update: Update,
) -> Result<Deleted, Problem> {
    delete_with_force(call, target, Query(Force { force: false }), update).await
}

async fn delete_with_force<K: Kind>(
    _: Call,
    target: Target<K>,
    Query(Force { force }): Query<Force>,
    update: Update,
) -> Result<Deleted, Problem> {
    let command = Command::Remove { target: target.id.clone(), force };
    Ok(update.act(&target.id, command).await?.deleted())
}

async fn set_active<K: Kind>(
    target: Target<K>,
    update: Update,
    active: bool,
) -> Result<Written<K::View>, Problem> {
    let command = activation(target.id.clone(), active);
    Ok(update.act(&target.id, command).await?.object::<K>(&target.id))
}

fn activation(target: ObjectId, active: bool) -> Command {
    if active { Command::Resume { target } } else { Command::Suspend { target } }
}
