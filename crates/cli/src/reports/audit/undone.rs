//! `audit undone`: finds in a lost cluster's audit log what a restore has undone.

mod erasures;
mod files;
mod objects;
mod repeat;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::object::Object;
use bailiwick_rpc::api::{AUDIT_PAGE_MAX, AuditQuery};
use itertools::Itertools;
use serde::Serialize;

use self::files::{Entry, Restore};
use self::objects::Changed;
use self::repeat::{Plan, Repeat};
use super::history;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::quoted;

/// What a restore undid.
#[derive(Serialize)]
pub(super) struct Undone {
    /// The revision of the restore, which is also the first lost one.
    restored_at: Revision,
    repeat: Vec<Repeat>,
    losses: Vec<Loss>,
    /// The numbers of the entries behind `losses`, by their command.
    others: BTreeMap<String, usize>,
    /// The IDs of the credentials that are newer than the backup.
    lost_credentials: Vec<String>,
    #[serde(skip)]
    profile: Option<String>,
    /// The time of the last lost entry in the files.
    last_entry: Option<String>,
}

/// A difference from the lost cluster that remains after all commands have run.
#[derive(Serialize)]
struct Loss {
    /// The last entry that changed the object.
    revision: Revision,
    org: Option<OrgCode>,
    /// Such as `user:kim`, or `entry:12` if the files have only a part of that entry.
    object: String,
    /// `created`, `changed`, `moved`, `removed`, `erased` or `incomplete`.
    change: &'static str,
    /// The fields that differ.
    fields: Vec<String>,
    /// Where a till was moved to.
    moved_to: Option<String>,
    /// The positions of the entries that changed the object.
    #[serde(skip)]
    entries: Vec<usize>,
}

pub(super) async fn list(context: &Context<'_>, files: &[PathBuf]) -> Result<Undone, CliError> {
    let restore = last_restore(context).await?;
    let mut entries = files::lost_entries(files, &restore)?;
    let erasures = erasures::identify(context, &mut entries).await?;

    let mut objects = objects::compare(&entries);
    let lost_credentials = objects.extract_if(.., |it| it.is_new() && it.kind() == "credential");
    let lost_credentials = lost_credentials.map(|it| it.code().to_owned()).sorted().collect();

    let Plan { repeat, losses } = repeat::plan(&entries, objects, &erasures);
    Ok(Undone {
        restored_at: restore.revision,
        repeat,
        others: count_commands(&entries, &losses),
        losses,
        lost_credentials,
        profile: context.common.profile.clone(),
        last_entry: entries.last().map(|entry| entry.time.clone()),
    })
}

async fn last_restore(context: &Context<'_>) -> Result<Restore, CliError> {
    let object = Some(ObjectId::Cluster);
    let mut query = AuditQuery { object, max: AUDIT_PAGE_MAX, ..AuditQuery::default() };
    loop {
        let page = history::read(context.api, query.clone()).await?.page;
        for entry in page.entries.iter().filter(|entry| entry.command == files::RESTORE) {
            if let Some(change) = entry.changes.first()
                && let Some(Object::Cluster(before)) = &change.before
                && let Some(Object::Cluster(after)) = &change.after
            {
                return Ok(Restore {
                    cluster: after.id.to_string(),
                    revision: entry.revision,
                    incarnations: before.incarnation..after.incarnation,
                });
            }
        }

        let message = "the audit log has no restore that you may see: run this as a platform \
                       operator of the restored cluster";
        query.cursor = Some(page.next.ok_or_else(|| CliError::Local(message.to_owned()))?);
    }
}

fn count_commands(entries: &[Entry], losses: &[Loss]) -> BTreeMap<String, usize> {
    let positions = BTreeSet::from_iter(losses.iter().flat_map(|loss| &loss.entries));
    let entries = positions.into_iter().filter_map(|position| entries.get(*position));
    entries.map(|entry| entry.command.clone()).counts().into_iter().collect()
}

impl Loss {
    /// A loss that concerns a whole entry.
    fn of_entry(position: usize, entry: &Entry, object: String, change: &'static str) -> Self {
        Self {
            revision: entry.revision,
            org: entry.org.clone(),
            object,
            change,
            fields: Vec::new(),
            moved_to: None,
            entries: vec![position],
        }
    }

    /// The difference between an object's first and last state, if there is one.
    fn of_object(object: Changed<'_>) -> Option<Self> {
        let fields = object.changed_fields();
        let moved_to = object.is_moved().then(|| object.last_id.to_owned());
        let change = match (object.first.is_null(), object.last.is_null()) {
            (true, true) => return None,
            (true, false) => "created",
            (false, true) => "removed",
            (false, false) if moved_to.is_some() => "moved",
            (false, false) if !fields.is_empty() || object.may_hide_a_change() => "changed",
            (false, false) => return None,
        };

        Some(Self {
            revision: object.entry.revision,
            org: object.org.clone(),
            object: object.id.to_owned(),
            change,
            fields,
            moved_to,
            entries: object.entries,
        })
    }

    fn describe(&self) -> String {
        let Self { revision, object, change, .. } = self;
        let org = self.org.iter().map(|org| format!("{org}: ")).join("");
        let place = self.moved_to.iter().map(|id| format!(" to `{id}`")).join("");
        let fields = self.fields.iter().map(|field| format!(", {field}")).join("");
        format!("  {org}`{object}` {change}{place} (revision {revision}{fields})")
    }
}

impl Render for Undone {
    fn render(&self, text: &mut Text) {
        let profile = self.profile.iter().flat_map(|name| ["--profile", name]);
        let program = quoted(["bailiwick"].into_iter().chain(profile));
        text.lines(self.repeat.iter().map(|it| format!("{program} {}", it.command)));

        let Some(last) = &self.last_entry else {
            return text.note(format!(
                "the files have no entry that is newer than the backup (revision {} or later): \
                 check that they are current",
                self.restored_at
            ));
        };
        text.note(format!(
            "{} to repeat once, in this order; the files end at {last}, and later changes are \
             unknown",
            counted(self.repeat.len() as u64, "change")
        ));

        if !self.lost_credentials.is_empty() {
            let ids = self.lost_credentials.join(", ");
            text.note(format!("these credentials are newer than the backup, and were lost: {ids}"));
        }
        if !self.losses.is_empty() {
            text.note(
                "these changes were lost too, and can have taken access away; read their entries \
                 in the files, and repeat them yourself:",
            );
            self.losses.iter().for_each(|loss| text.note(loss.describe()));
        }
    }
}
