//! The `audit`, `diff` and `undo` commands.

use std::path::Path;
use std::time::Duration;

use bailiwick_admin::results::audit::{AuditPage, AuditRecord, RevisionDiff};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::query::{Anchor, List, ListQuery};
use bailiwick_rpc::api::{
    AUDIT_PAGE_MAX, At, AuditEntry, AuditQuery, AuditReply, Proposed, WATCH_WAIT_MS_MAX,
    WatchRequest,
};
use serde::Serialize;

use super::action::{Action, Download, Follow};
use super::args::{AuditFilter, AuditVerb, Diff};
use super::commands::bundle;
use super::context::Context;
use super::escape::safe_json;
use super::exit::{CliError, Exit};
use super::new_file::{self, NewFile};
use super::out::Out;
use super::render::{Render, Report, Text};
use super::{build, watch};
use crate::api::{Api, CallError};
use crate::show;
use crate::time::moment;

/// Number of entries that a list shows by default.
const LISTED: usize = 50;
/// Number of objects that the line of an entry names.
const OBJECTS_SHOWN: usize = 3;
/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub(crate) fn action<'a, A: Api>(context: &'a Context<'_, A>, verb: &'a AuditVerb) -> Action<'a> {
    match verb {
        AuditVerb::List { filter, limit, follow: true, .. } => {
            Action::Follow(Follow::Audit { filter, limit: *limit })
        }
        AuditVerb::List { filter, text, limit, oldest_first, follow: false } => {
            Action::query(async {
                let query = query(context, filter, *oldest_first).await?;
                list(context, AuditQuery { text: text.clone(), ..query }, limit.unwrap_or(LISTED))
                    .await
            })
        }
        AuditVerb::Show { revision } => Action::query(async {
            Ok(AuditRecord::from(&context.api.audit_entry(Revision(*revision)).await?))
        }),
        AuditVerb::Export { file, filter } => Action::Download(Download::Audit { file, filter }),
    }
}

/// Builds the command that undoes an entry.
pub(crate) async fn undo<A: Api>(
    context: &Context<'_, A>,
    revision: Revision,
) -> Result<Command, CliError> {
    let inverse = context.api.inverse(revision).await?;
    context.expect_org(&format!("audit log entry {revision}"), inverse.org())?;
    Ok(inverse)
}

async fn query<A: Api>(
    context: &Context<'_, A>,
    filter: &AuditFilter,
    oldest_first: bool,
) -> Result<AuditQuery, CliError> {
    let object = match &filter.object {
        Some(text) => Some(object_id(context, text).await?),
        None => None,
    };
    let [since, until] = context.moments([filter.since, filter.until]).await?;
    // For an operator who names no org, the entries of all orgs and the cluster's own are shown.
    let org = context.explicit_org();
    if let Some(org) = &org {
        context.sees_org(org).await?;
    }
    Ok(AuditQuery {
        org,
        actor: filter
            .by
            .as_ref()
            .map(|person| format!("user:{}", person.trim_start_matches("user:")))
            .or_else(|| filter.actor.clone()),
        object,
        since,
        until,
        oldest_first,
        at: context.at(),
        ..AuditQuery::default()
    })
}

async fn object_id<A: Api>(context: &Context<'_, A>, text: &str) -> Result<ObjectId, CliError> {
    match text.split_once(':') {
        Some(("org", id)) => Ok(ObjectId::Org(build::value("--object", id)?)),
        Some(("credential", id)) => Ok(ObjectId::Credential(build::value("--object", id)?)),
        Some(("access-group", name)) => {
            let org = context.org().await?;
            let id = bundle::group_id(context, &org, name, context.at()).await?;
            Ok(ObjectId::Group(org, id))
        }
        Some((kind, id)) => build::object_id(context.org().await?, kind, id),
        None => Err(CliError::Usage(format!(
            "--object: invalid object `{text}`: expected KIND:ID, such as `store:north-7`"
        ))),
    }
}

/// The result of `audit list`.
#[derive(Serialize)]
struct AuditView {
    #[serde(flatten)]
    page: AuditPage,
    #[serde(skip)]
    oldest_first: bool,
    /// Whether the limit cut the list short.
    #[serde(skip)]
    more: bool,
    /// The message for an empty list.
    #[serde(skip)]
    empty: Option<&'static str>,
}

async fn list<A: Api>(
    context: &Context<'_, A>,
    mut query: AuditQuery,
    limit: usize,
) -> Result<AuditView, CliError> {
    let mut entries = Vec::new();
    let (mut reply, mut more) = (AuditReply::default(), true);
    while more && entries.len() < limit {
        query.max = (limit - entries.len()).min(AUDIT_PAGE_MAX);
        reply = context.api.audit(query.clone()).await?;
        entries.extend(reply.entries.iter().map(AuditRecord::from));
        query.cursor = reply.next;
        more = reply.next.is_some();
    }
    let empty = if entries.is_empty() { Some(context.none().await) } else { None };
    let AuditReply { next, floor, revision, in_force, .. } = reply;
    let page = AuditPage { entries, next, floor, revision, in_force };
    Ok(AuditView { page, oldest_first: query.oldest_first, more, empty })
}

impl Render for AuditView {
    fn render(&self, text: &mut Text) {
        match self.empty {
            Some(message) => text.note(message),
            None => text.table(&COLUMNS, self.page.entries.iter().map(cells)),
        }
        if let Some(revision) = self.page.in_force {
            text.note(format!(
                "revision {revision} was current at the end of that period: use `--at \
                 at_exactly={revision}` to query the policy as it was then"
            ));
        }
        if (self.oldest_first || !self.more)
            && let Some(note) = retention_note(self.page.floor)
        {
            text.note(note);
        }
        if self.more {
            let (rest, flag) =
                if self.oldest_first { ("newer", "--since") } else { ("older", "--until") };
            text.note(format!(
                "{rest} entries are not shown: raise --limit, change {flag}, or use `audit \
                 export` to write all entries to a file"
            ));
        }
    }
}

/// The note that says that the oldest entries are no longer retained, if that is so.
fn retention_note(floor: Revision) -> Option<String> {
    (floor > Revision(1))
        .then(|| format!("the node that responded does not retain entries before revision {floor}"))
}

fn note_floor(floor: Revision, out: &mut Out<'_>) -> Result<(), CliError> {
    retention_note(floor).map_or(Ok(()), |note| out.note(&note))
}

const COLUMNS: [&str; 8] =
    ["revision", "time", "org", "by", "credential", "command", "changed", "reason"];

fn cells(entry: &AuditRecord) -> Vec<String> {
    let mut objects: Vec<String> =
        entry.changes.iter().filter_map(|change| change.id.clone()).take(OBJECTS_SHOWN).collect();
    let more = entry.changes_total.saturating_sub(objects.len() as u64);
    if more > 0 {
        objects.push(format!("and {more} more"));
    }
    vec![
        entry.revision.to_string(),
        moment(entry.at),
        entry.org.as_ref().map(ToString::to_string).unwrap_or_default(),
        entry.actor_label.clone(),
        entry.actor.clone().unwrap_or_default(),
        command_of(entry),
        objects.join(" "),
        entry.reason.clone().unwrap_or_default(),
    ]
}

/// The command of an entry, with the proposal that it settles and the entry that undid it, if any.
fn command_of(entry: &AuditRecord) -> String {
    let command = match &entry.proposed {
        Some(proposed) => format!("{} {} by {}", entry.command, proposed.command, proposed.by),
        None => entry.command.clone(),
    };
    entry.undone_by.map_or(command.clone(), |by| format!("{command} (undone by {by})"))
}

/// Prints entries as they are committed, using a watch to wait for new ones.
pub(crate) async fn follow<A: Api>(
    context: &Context<'_, A>,
    filter: &AuditFilter,
    limit: Option<usize>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut query = query(context, filter, true).await?;
    let mut left = limit.unwrap_or(usize::MAX);
    let mut patience = watch::Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    // The first watch returns at once. Its receipt lets later ones detect a restored backup.
    let (mut receipt, mut wait_ms) = (None, 0);
    if query.since.is_none() {
        query.cursor = Some(current_revision(context).await?);
    }
    'pages: while left > 0 {
        query.max = left.min(AUDIT_PAGE_MAX);
        let Some(reply) = patience.hear(context.api.audit(query.clone()).await).await? else {
            continue;
        };
        if reply.floor.0 > query.cursor.unwrap_or_default().0.saturating_add(1) {
            note_floor(reply.floor, out)?;
        }
        for entry in reply.entries {
            let revision = entry.revision;
            if out.json {
                let Some(entry) = patience
                    .hear(with_all_changes(context, query.org.as_ref(), entry).await)
                    .await?
                else {
                    continue 'pages;
                };
                note_missing(&entry, out)?;
                out.report(&AuditRecord::from(&entry))?;
            } else {
                out.line(cells(&(&entry).into()).join("  ").trim_end())?;
            }
            query.cursor = Some(revision);
            left -= 1;
        }
        out.flush()?;
        if reply.next.is_some() {
            query.cursor = reply.next;
            continue;
        }
        let from = reply.revision.max(query.cursor.unwrap_or_default());
        query.cursor = Some(from);
        if left > 0 {
            let request = WatchRequest {
                org: query.org.clone(),
                from: Some(from),
                receipt: receipt.clone(),
                max: 1,
                wait_ms,
            };
            if let Some(watched) =
                patience.hear(watch::while_read(context.api.watch(request)).await?).await?
            {
                if let Some(floor) = watched.compacted {
                    out.note(&format!(
                        "changes before revision {floor} are no longer retained, or a backup was \
                         restored: continuing from that revision"
                    ))?;
                    // A cluster that was restored from a backup may be behind what was seen.
                    query.cursor = Some(from.min(watched.next));
                }
                (receipt, wait_ms) = (watched.receipt, WATCH_WAIT_MS_MAX);
            }
            // The next node may be behind the one that reported the change.
            query.at = At::Local;
        }
    }
    Ok(Exit::Done)
}

impl Render for AuditRecord {
    fn render(&self, text: &mut Text) {
        text.lines(entry_lines(self));
        text.lines(show::changes_lines(self.changes.clone(), self.changes_total, usize::MAX));
    }
}

/// Describes an entry, except for its changes.
fn entry_lines(entry: &AuditRecord) -> Vec<String> {
    let reason = entry.reason.as_deref().map(|reason| format!("“{reason}”"));
    let actor = entry
        .actor
        .as_deref()
        .map_or(entry.actor_label.clone(), |id| format!("{} ({id})", entry.actor_label));
    let fields = [
        ("revision", Some(entry.revision.to_string())),
        ("time", Some(moment(entry.at))),
        ("org", entry.org.as_ref().map(ToString::to_string)),
        ("actor", Some(actor)),
        ("command", Some(entry.command.clone())),
        ("undone", entry.undone_by.map(|by| format!("by entry {by}"))),
        ("proposed", entry.proposed.as_ref().map(proposed)),
        ("reason", reason),
        ("request", Some(entry.request_id.to_string())),
        ("job", entry.job.map(|job| job.to_string())),
        ("changes", Some(entry.changes_total.to_string())),
    ];
    fields.into_iter().filter_map(|(name, value)| Some(format!("{name:8}  {}", value?))).collect()
}

/// Describes the proposal that an entry approves or declines, as in
/// `default by ada at 2026-01-01T10:00:00Z “new tills”`.
pub(crate) fn proposed(proposed: &Proposed) -> String {
    let reason =
        proposed.reason.as_deref().map(|reason| format!(" “{reason}”")).unwrap_or_default();
    format!("{} by {} at {}{reason}", proposed.command, proposed.by, moment(proposed.at))
}

/// Completes an entry, because a page omits long lists of changes, and limits it to the changes
/// that concern `org`.
async fn with_all_changes<A: Api>(
    context: &Context<'_, A>,
    org: Option<&OrgCode>,
    entry: AuditEntry,
) -> Result<AuditEntry, CallError> {
    let is_whole = entry.changes.len() as u64 == entry.changes_total;
    let mut entry = if is_whole { entry } else { context.api.audit_entry(entry.revision).await? };
    if let (None, Some(org)) = (&entry.org, org) {
        // An expiry, for example, can change several organisations at once.
        let all = entry.changes.len();
        entry
            .changes
            .retain(|change| change.org() == Some(org) || change.id() == Some(ObjectId::Platform));
        entry.changes_total =
            entry.changes_total.saturating_sub((all - entry.changes.len()) as u64);
    }
    Ok(entry)
}

/// Prints a note if an entry is still incomplete, and returns whether it is.
fn note_missing(entry: &AuditEntry, out: &mut Out<'_>) -> Result<bool, CliError> {
    let (revision, total) = (entry.revision, entry.changes_total);
    let missing = total.saturating_sub(entry.changes.len() as u64);
    if missing > 0 {
        out.note(&format!(
            "entry {revision} exceeds the response size limit: {missing} of its {total} changes \
             are omitted"
        ))?;
    }
    Ok(missing > 0)
}

/// Writes all entries with all their changes. An existing file is never replaced, because a new
/// node may have fewer entries than an earlier export.
pub(crate) async fn export<A: Api>(
    context: &Context<'_, A>,
    filter: &AuditFilter,
    file: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut query = query(context, filter, true).await?;
    let mut to = match new_file::named(Some(file)) {
        Some(file) if file.is_file() => {
            return Err(CliError::Local(format!(
                "file {} already exists: choose another name",
                file.display()
            )));
        }
        file => file.map(NewFile::create).transpose()?,
    };
    let (mut count, mut exit) = (0u64, Exit::Done);
    loop {
        let reply = context.api.audit(query.clone()).await?;
        match query.cursor {
            None => note_floor(reply.floor, out)?,
            Some(cursor) if reply.floor.0 > cursor.0.saturating_add(1) => {
                let why = format!(
                    "the node that is now responding retains no entries before revision {}; run \
                     the export again",
                    reply.floor
                );
                return Err(CliError::Local(format!(
                    "entries after revision {cursor} are missing: {why}"
                )));
            }
            Some(_) => {}
        }
        for entry in reply.entries {
            let entry = with_all_changes(context, query.org.as_ref(), entry).await?;
            if note_missing(&entry, out)? {
                exit = Exit::Failed;
            }
            let line = safe_json(&AuditRecord::from(&entry).to_json()?);
            match &mut to {
                Some(to) => to.write(format!("{line}\n").as_bytes())?,
                None => out.raw(format!("{line}\n").as_bytes())?,
            }
            count += 1;
        }
        query.cursor = reply.next;
        if query.cursor.is_none() {
            break;
        }
    }
    if let Some(to) = to {
        to.finish()?;
        out.note(&format!(
            "wrote {count} {} to {}",
            if count == 1 { "entry" } else { "entries" },
            file.display()
        ))?;
    }
    if context.sees_a_part().await {
        out.note(
            "the export contains only what you are permitted to see: ask an owner for a complete \
             export",
        )?;
    }
    Ok(exit)
}

/// The newest revision or, without a leader, that of the answering node.
async fn current_revision<A: Api>(context: &Context<'_, A>) -> Result<Revision, CliError> {
    match context.newest().await {
        Revision(0) => {
            let query = ListQuery {
                org: None,
                list: List::Orgs,
                text: String::new(),
                anchor: Anchor::Start,
                limit: 1,
            };
            Ok(context.api.list(query, At::Local).await?.revision)
        }
        newest => Ok(newest),
    }
}

/// Reads what changed in the organisation between two revisions.
pub(crate) async fn diff<A: Api>(
    context: &Context<'_, A>,
    args: &Diff,
) -> Result<RevisionDiff, CliError> {
    let to = match args.to {
        Some(to) => Revision(to),
        None => current_revision(context).await?,
    };
    let reply = context.api.diff(Some(context.org().await?), Revision(args.from), to).await?;
    Ok((&reply).into())
}

impl Render for RevisionDiff {
    fn render(&self, text: &mut Text) {
        let changed = counted(self.changes_total, "object");
        text.line(format!("revision {} → {}: {changed} changed", self.from, self.to));
        text.lines(show::changes_lines(self.changes.clone(), self.changes_total, usize::MAX));
        text.line("impact:");
        text.lines(self.impact.lines.iter().map(|line| format!("  {line}")));
    }
}
