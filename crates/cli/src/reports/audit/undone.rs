//! `audit undone`: finds in a lost cluster's audit log what a restore has made valid again.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::object::Object;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{AUDIT_PAGE_MAX, AuditQuery, Receipt};
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::history;
use crate::context::Context;
use crate::exit::CliError;
use crate::input::file_error;
use crate::output::render::{Render, Text};
use crate::quoted;

/// The kinds of objects that have a command `suspend`.
const SUSPENDABLE: [&str; 7] = ["org", "zone", "concept", "store", "till", "user", "application"];
/// The kinds of objects that are granted access.
const SUBJECTS: [&str; 4] = ["store", "till", "user", "application"];

/// How the ID of the record of an erasure starts. The user's pseudonym follows.
const ERASURE: &str = "retired:erasure:";

/// What a restore undid.
#[derive(Default, Serialize)]
pub(super) struct Undone {
    /// The revision of the restore, which is also the first lost one.
    restored_at: Revision,
    repeat: Vec<Repeat>,
    /// The numbers of the other lost entries, by their command.
    others: BTreeMap<String, u64>,
    /// The IDs of the credentials that are newer than the backup.
    lost_credentials: Vec<String>,
    #[serde(skip)]
    profile: Option<String>,
    /// The time of the last lost entry in the file.
    last_entry: Option<String>,
}

/// One change to repeat.
#[derive(Serialize)]
struct Repeat {
    revision: Revision,
    time: String,
    org: Option<OrgCode>,
    /// `revoke`, `suspend`, `remove` or `erase`.
    action: &'static str,
    /// Such as `user:kim`.
    object: String,
    /// The arguments of `bailiwick` that repeat it.
    command: String,
}

/// The fields of a line of the feed that are needed here.
#[derive(Deserialize)]
struct Entry {
    receipt: Receipt,
    revision: Revision,
    time: String,
    org: Option<OrgCode>,
    command: String,
    changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    id: Option<String>,
    before: Value,
    after: Value,
}

/// The entry `cluster restore`.
struct Restore {
    cluster: String,
    incarnation: u64,
    revision: Revision,
}

pub(super) async fn list(context: &Context<'_>, file: &Path) -> Result<Undone, CliError> {
    let restore = last_restore(context).await?;
    let mut entries = lost_entries(file, &restore)?;
    name_erased_users(context, &mut entries).await?;

    let mut undone = Undone { restored_at: restore.revision, ..Undone::default() };
    let mut created = BTreeSet::new();
    for entry in &entries {
        undone.add(entry, &mut created);
    }

    let credentials = created.iter().filter_map(|(_, object)| object.strip_prefix("credential:"));
    undone.lost_credentials = credentials.map(str::to_owned).collect();
    undone.profile.clone_from(&context.common.profile);
    Ok(undone)
}

async fn last_restore(context: &Context<'_>) -> Result<Restore, CliError> {
    let object = Some(ObjectId::Cluster);
    let mut query = AuditQuery { object, max: AUDIT_PAGE_MAX, ..AuditQuery::default() };
    loop {
        let page = history::read(context.api, query.clone()).await?.page;
        for entry in page.entries.iter().filter(|entry| entry.command == "cluster restore") {
            if let Some(Object::Cluster(cluster)) =
                entry.changes.first().and_then(|it| it.after.as_ref())
            {
                let incarnation = cluster.incarnation;
                return Ok(Restore {
                    cluster: cluster.id.to_string(),
                    incarnation,
                    revision: entry.revision,
                });
            }
        }

        let message = "the audit log has no restore that you may see: run this as a platform \
                       operator of the restored cluster";
        query.cursor = Some(page.next.ok_or_else(|| CliError::Local(message.to_owned()))?);
    }
}

/// The entries of the file that the restore discarded. A feed also has those of the new cluster.
fn lost_entries(file: &Path, restore: &Restore) -> Result<Vec<Entry>, CliError> {
    let lines = BufReader::new(File::open(file).map_err(|error| file_error(file, error))?).lines();

    let mut lost = Vec::new();
    for (number, line) in (1..).zip(lines) {
        let fault = |cause: String| {
            let remedy = "use the output of `audit list --json --from` or `audit export`";
            file_error(file, format!("line {number}: {cause}: {remedy}"))
        };
        let line = line.map_err(|error| fault(error.to_string()))?;
        let line = line.trim_start_matches('\u{feff}').trim();
        if line.is_empty() {
            continue;
        }

        let entry: Entry = serde_json::from_str(line)
            .map_err(|error| fault(format!("not an audit log entry ({error})")))?;
        match entry.receipt.parts() {
            Some((cluster, incarnation, _)) if cluster == restore.cluster => {
                if incarnation < restore.incarnation && entry.revision >= restore.revision {
                    lost.push(entry);
                }
            }
            _other => return Err(fault(format!("not an entry of cluster `{}`", restore.cluster))),
        }
    }
    Ok(lost)
}

/// An erasure gives its user a pseudonym, and retires a hash of their ID. The restored cluster has
/// the user again, so the hash finds them. If it does not have them, their changes lose their IDs.
async fn name_erased_users(context: &Context<'_>, entries: &mut [Entry]) -> Result<(), CliError> {
    let mut users = BTreeMap::new();
    let mut names = BTreeMap::new();
    for entry in entries.iter() {
        let find =
            |prefix: &str| entry.changes.iter().find_map(|it| it.id.as_ref()?.strip_prefix(prefix));
        let (Some(org), Some(pseudonym), Some(hash)) =
            (&entry.org, find(ERASURE), find("retired:erased-user:"))
        else {
            continue;
        };

        if !users.contains_key(org) {
            users.insert(org, users_by_hash(context, org).await?);
        }
        let id = users.get(org).and_then(|all| all.get(&format!("erased-user:{hash}")));
        let renamed =
            |prefix| (format!("{prefix}{pseudonym}"), id.map(|id| format!("{prefix}{id}")));
        names.extend(["user:", ERASURE].map(renamed));
    }

    for change in entries.iter_mut().flat_map(|entry| &mut entry.changes) {
        if let Some(name) = change.id.as_ref().and_then(|id| names.get(id)) {
            change.id.clone_from(name);
        }
    }
    Ok(())
}

/// Empty if the organisation is newer than the backup.
async fn users_by_hash(
    context: &Context<'_>,
    code: &OrgCode,
) -> Result<BTreeMap<String, String>, CliError> {
    let orgs = context.list(None, List::Orgs, code.as_str(), None).await?.items;
    let Some(Item::Org { org, .. }) = orgs.iter().find(|item| item.key() == code.as_str()) else {
        return Ok(BTreeMap::new());
    };

    let users = context.list(Some(code.clone()), List::Users, "", None).await?.items;
    let hashed = users.iter().filter_map(|item| match item {
        Item::User { user } => Some((org.erased_id(&user.id).to_string(), user.id.to_string())),
        _other => None,
    });
    Ok(hashed.collect())
}

impl Undone {
    /// `created` has the objects that are newer than the backup, and so no longer exist.
    fn add(&mut self, entry: &Entry, created: &mut BTreeSet<(Option<OrgCode>, String)>) {
        let mut is_listed = false;
        for change in &entry.changes {
            let Some((kind, id)) = change.kind_and_id() else { continue };
            let object = format!("{}:{id}", if kind == "erasure" { "user" } else { kind });
            if change.before.is_null() && kind != "erasure" {
                created.insert((entry.org.clone(), object));
                continue;
            }

            if is_active(&change.after) {
                self.repeat.retain(|it| (&it.org, &it.object) != (&entry.org, &object));
            }
            if let Some(action) = change.action(kind)
                && !created.contains(&(entry.org.clone(), object.clone()))
            {
                self.repeat.push(Repeat::new(entry, action, object));
                is_listed = true;
            }
        }

        if !is_listed {
            *self.others.entry(entry.command.clone()).or_default() += 1;
        }
        self.last_entry = Some(entry.time.clone());
    }
}

impl Change {
    fn kind_and_id(&self) -> Option<(&str, &str)> {
        let id = self.id.as_ref()?;
        id.strip_prefix(ERASURE).map(|user| ("erasure", user)).or_else(|| id.split_once(':'))
    }

    /// The command with which to repeat the change of an existing object, if it took access away.
    fn action(&self, kind: &str) -> Option<&'static str> {
        let is_revoked = |side: &Value| side.get("revoked") == Some(&Value::Bool(true));

        if kind == "erasure" {
            Some("erase")
        } else if self.after.is_null() {
            SUBJECTS.contains(&kind).then_some("remove")
        } else if kind == "credential" {
            (is_revoked(&self.after) && !is_revoked(&self.before)).then_some("revoke")
        } else {
            let is_suspension = is_active(&self.before) && !is_active(&self.after);
            (is_suspension && SUSPENDABLE.contains(&kind)).then_some("suspend")
        }
    }
}

fn is_active(record: &Value) -> bool {
    record.get("active") == Some(&Value::Bool(true))
        || record.get("status").is_some_and(|status| status == "active")
}

impl Repeat {
    fn new(entry: &Entry, action: &'static str, object: String) -> Self {
        let (kind, id) = object.split_once(':').unwrap_or_default();
        let org = entry.org.iter().flat_map(|org| ["--org", org.as_str()]);
        let command = quoted(org.chain([kind, action, id]));

        let Entry { revision, time, org, .. } = entry;
        Self { revision: *revision, time: time.clone(), org: org.clone(), action, object, command }
    }
}

impl Render for Undone {
    fn render(&self, text: &mut Text) {
        let profile = self.profile.iter().flat_map(|name| ["--profile", name]);
        let program = quoted(["bailiwick"].into_iter().chain(profile));
        text.lines(self.repeat.iter().map(|it| format!("{program} {}", it.command)));

        let first = self.restored_at;
        let Some(last) = &self.last_entry else {
            return text.note(format!(
                "the file has no entry that is newer than the backup (revision {first} or later): \
                 check that it is current"
            ));
        };
        text.note(format!(
            "{} to repeat, unless you have already; the file ends at {last}, and later changes are \
             unknown",
            counted(self.repeat.len() as u64, "change")
        ));

        if !self.lost_credentials.is_empty() {
            let ids = self.lost_credentials.join(", ");
            text.note(format!("these credentials are newer than the backup, and were lost: {ids}"));
        }
        if !self.others.is_empty() {
            let others =
                self.others.iter().map(|(command, count)| format!("{count} × `{command}`"));
            text.note(format!(
                "also undone: {}; these can have taken access away too, so read the file from \
                 revision {first}",
                others.format(", ")
            ));
        }
    }
}
