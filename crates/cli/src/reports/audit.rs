//! The `audit` and `undo` commands.

mod feed;
pub mod history;
pub(crate) mod retention;
pub mod rights;
mod sentences;
mod stream;
mod undone;
mod verify;

use bailiwick_admin::results::audit::{AuditPage, AuditRecord, RevisionDiff};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::report::list::{Anchor, List, ListQuery};
use bailiwick_policy::report::names::NameKind;
use bailiwick_rpc::api::{
    AUDIT_PAGE_MAX, ApiError, At, AuditFeedRequest, AuditQuery, AuditReply, FeedStart,
    HistoryReply, Proposed, decode_command,
};
use bailiwick_rpc::call::{
    AuditEntryRequest, DiffRequest, InverseRequest, ListRequest, VerifyAuditRequest,
};
use serde::Serialize;

pub(crate) use stream::{export, stream};

use super::{denies, usage};
use crate::api::{Api, CallError};
use crate::args::{AuditFilter, AuditVerb};
use crate::commands::{bundle, deferred};
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::CliError;
use crate::input::build;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::time::moment;
use crate::write::action::{Action, Download, Follow, Stream};
use crate::write::widening::note_warnings;

/// Number of entries that a list shows by default.
const LISTED: usize = 50;
/// Number of objects that the line of an entry names.
const OBJECTS_SHOWN: usize = 3;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a AuditVerb) -> Action<'a> {
    match verb {
        AuditVerb::List { filter, limit, follow, from, .. } if *follow || from.is_some() => {
            let args = Stream { filter, from: from.as_ref(), limit: *limit, follow: *follow };
            Action::Follow(Follow::Audit(args))
        }
        AuditVerb::List { filter, right: Some(right), limit, oldest_first, .. } => {
            Action::query(async {
                let query = AuditQuery {
                    org: Some(context.org().await?),
                    ..query(context, filter, *oldest_first).await?
                };
                let page = async |query| rights::read(context.api, right, query).await;
                list(context, query, limit.unwrap_or(LISTED), page).await
            })
        }
        AuditVerb::List { filter, text, limit, oldest_first, .. } => Action::query(async {
            let query = query(context, filter, *oldest_first).await?;
            let page = async |query| history::read(context.api, query).await;
            list(context, AuditQuery { text: text.clone(), ..query }, limit.unwrap_or(LISTED), page)
                .await
        }),
        AuditVerb::Denies(args) if args.follow => Action::Follow(Follow::Denies(args)),
        AuditVerb::Denies(args) => Action::query(denies::list(context, args)),
        AuditVerb::Usage(args) => Action::query(usage::usage(context, args)),
        AuditVerb::Calls(args) => Action::query(super::calls::list(context, args)),
        AuditVerb::Watch(args) => Action::Follow(Follow::Changes(args)),
        AuditVerb::Notify(args) => Action::Follow(Follow::Notices(args)),
        AuditVerb::Show { revision } => Action::query(show_entry(context, Revision(*revision))),
        AuditVerb::Undone { files } => Action::query(undone::list(context, files)),
        AuditVerb::Verify => {
            Action::query(async { Ok(context.api.call(VerifyAuditRequest::new()).await?) })
        }
        AuditVerb::Retention { period: None } => Action::query(retention::show(context)),
        AuditVerb::Retention { period: Some(period) } => {
            Action::command(async { Ok(retention::command(period.0)) })
        }
        AuditVerb::Export { file, filter, text } => {
            Action::Download(Download::Audit { file, filter, text })
        }
    }
}

/// The result of `audit show`.
#[derive(Serialize)]
struct EntryView {
    #[serde(flatten)]
    record: AuditRecord,
    /// What the change warned of, if the entry is the run of a schedule or an approval.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

async fn show_entry(context: &Context<'_>, revision: Revision) -> Result<EntryView, CliError> {
    let entry = context.api.call(AuditEntryRequest::new(revision)).await?;
    let warnings = deferred::warnings_of_entry(context.api, &entry).await?;
    Ok(EntryView { record: AuditRecord::from(&entry), warnings })
}

impl Render for EntryView {
    fn render(&self, text: &mut Text) {
        self.record.render(text);
        note_warnings(text, &self.warnings);
    }
}

/// Builds the command that undoes an entry.
pub(crate) async fn undo(context: &Context<'_>, revision: Revision) -> Result<Command, CliError> {
    let encoded = context.api.call(InverseRequest::new(revision)).await?;
    let inverse = decode_command(&encoded).map_err(|error| {
        let message = format!(
            "cannot decode the command that undoes revision {revision}: upgrade `bailiwick` \
             ({error})"
        );
        CallError::new(ApiError::BAD_REQUEST, message)
    })?;
    context.expect_org(
        &format!("audit log entry {revision}"),
        Mutation::from(&inverse).operation().org,
    )?;
    Ok(inverse)
}

async fn query(
    context: &Context<'_>,
    filter: &AuditFilter,
    oldest_first: bool,
) -> Result<AuditQuery, CliError> {
    let object = match &filter.object {
        Some(text) => Some(object_id(context, &context.names().object(text).await?).await?),
        None => None,
    };
    let since = context.instant("--since", filter.since.as_ref(), &Concerned::default()).await?;
    let until = context.instant("--until", filter.until.as_ref(), &Concerned::default()).await?;
    // For an operator who names no org, the entries of all orgs and the cluster's own are shown.
    let org = context.explicit_org();
    if let Some(org) = &org {
        ensure_org_exists(context, org).await?;
    }
    Ok(AuditQuery {
        org,
        actor: actor(context, filter).await?,
        object,
        since,
        until,
        oldest_first,
        at: context.at(),
        ..AuditQuery::default()
    })
}

/// The node looks up a name that means no present user among the credentials of removed ones.
async fn actor(context: &Context<'_>, filter: &AuditFilter) -> Result<Option<String>, CliError> {
    let Some(person) = &filter.by else { return Ok(filter.actor.clone()) };
    let user = context.names().meaning(NameKind::User, person).await?;
    Ok(Some(user.unwrap_or_else(|| format!("user:{}", person.trim_start_matches("user:")))))
}

/// Fails for an unknown organisation, whose audit log would only look empty.
async fn ensure_org_exists(context: &Context<'_>, org: &OrgCode) -> Result<(), CliError> {
    match context.sees_org(org).await {
        // An audit credential cannot read the organisation, but the feed rejects an unknown one.
        Err(CliError::Call(error)) if error.code() == ApiError::FORBIDDEN => {
            let query = AuditQuery { org: Some(org.clone()), max: 1, ..AuditQuery::default() };
            let request = AuditFeedRequest { query, start: FeedStart::Now, wait_ms: 0 };
            Ok(context.api.call(request).await.map(drop)?)
        }
        result => result.map(drop),
    }
}

async fn object_id(context: &Context<'_>, text: &str) -> Result<ObjectId, CliError> {
    match text.split_once(':') {
        Some(("org", id)) => Ok(ObjectId::Org(build::value("--object", id)?)),
        Some(("credential", id)) => Ok(ObjectId::Credential(build::value("--object", id)?)),
        Some(("access-group", name)) => {
            let org = context.org().await?;
            let id = bundle::group_id(context, &org, name, context.at()).await?;
            Ok(ObjectId::Group(org, id))
        }
        Some((kind, id)) => {
            let org = context.org().await?;
            let bundle = match kind {
                "user-group" => Some(bundle::Kind::UserGroup),
                "permission-set" => Some(bundle::Kind::Set),
                "access-control" => Some(bundle::Kind::Control),
                "role" => Some(bundle::Kind::Role),
                _ => None,
            };
            // A bundle that was removed, or that the caller cannot read, is known only by its ID.
            if let Some(bundle) = bundle
                && let Ok(found) = bundle::find(context, &org, bundle, id, context.at()).await
            {
                return Ok(found);
            }
            build::object_id(org, kind, id)
        }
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
    #[serde(skip)]
    columns: Vec<&'static str>,
    /// The cells of the table.
    #[serde(skip)]
    rows: Vec<Vec<String>>,
    /// The cells of the table for a terminal.
    #[serde(skip)]
    sentence_rows: Vec<Vec<String>>,
}

async fn list(
    context: &Context<'_>,
    mut query: AuditQuery,
    limit: usize,
    page: impl AsyncFn(AuditQuery) -> Result<HistoryReply, CallError>,
) -> Result<AuditView, CliError> {
    let mut entries = Vec::new();
    let (mut reply, mut more) = (AuditReply::default(), true);
    while more && entries.len() < limit {
        query.max = (limit - entries.len()).min(AUDIT_PAGE_MAX);
        let found = page(query.clone()).await?;
        for entry in &found.page.entries {
            entries.push(AuditRecord::with_events(entry, &found.events));
        }
        reply = found.page;
        query.cursor = reply.next;
        more = reply.next.is_some();
    }
    let empty = if entries.is_empty() { Some(context.none().await) } else { None };
    let mut sentence_rows = Vec::new();
    if !context.common.json {
        sentence_rows = sentences::rows(context.api, &entries).await;
    }

    let object = query.object.as_ref();
    let (columns, rows) = if context.common.csv {
        (sentences::csv_columns(), sentences::csv_rows(context.api, &entries, object).await?)
    } else {
        (COLUMNS.to_vec(), entries.iter().flat_map(|entry| table_rows(entry, object)).collect())
    };

    let AuditReply { next, floor, revision, in_force, .. } = reply;
    let page = AuditPage { entries, next, floor, revision, in_force };
    Ok(AuditView {
        page,
        oldest_first: query.oldest_first,
        more,
        empty,
        columns,
        rows,
        sentence_rows,
    })
}

impl Render for AuditView {
    fn render(&self, text: &mut Text) {
        match self.empty {
            Some(message) => text.note(message),
            None if text.is_for_terminal => {
                text.table(&sentences::COLUMNS, self.sentence_rows.iter().cloned());
            }
            None => text.table(&self.columns, self.rows.iter().cloned()),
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

const COLUMNS: [&str; 8] =
    ["revision", "time", "org", "by", "credential", "command", "changed", "reason"];

/// The rows of an entry: one that names what it changed or, in the history of an object, one for
/// each event.
fn table_rows(entry: &AuditRecord, object: Option<&ObjectId>) -> Vec<Vec<String>> {
    if entry.events.is_empty() {
        return vec![cells(entry, changed_objects(entry))];
    }
    let is_changed = |id: &String| {
        entry.changes.iter().any(|it| it.target.as_ref().or(it.id.as_ref()) == Some(id))
    };
    let own = object.map(ToString::to_string).filter(is_changed);
    let events = entry.events.iter().map(|event| event.text.clone());
    own.into_iter().chain(events).map(|changed| cells(entry, changed)).collect()
}

fn changed_objects(entry: &AuditRecord) -> String {
    let shown =
        entry.changes.iter().filter_map(|change| change.target.clone().or(change.id.clone()));
    let mut objects: Vec<String> = shown.take(OBJECTS_SHOWN).collect();
    let more = entry.changes_total.saturating_sub(objects.len() as u64);
    // An object is followed by the changes to its attachments.
    objects.dedup();
    if more > 0 {
        objects.push(format!("and {more} more"));
    }
    objects.join(" ")
}

fn cells(entry: &AuditRecord, changed: String) -> Vec<String> {
    vec![
        entry.revision.to_string(),
        moment(entry.at),
        entry.org.as_ref().map(ToString::to_string).unwrap_or_default(),
        entry.actor_label.clone(),
        entry.actor.clone().unwrap_or_default(),
        command_of(entry),
        changed,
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
pub fn proposed(proposed: &Proposed) -> String {
    let reason =
        proposed.reason.as_deref().map(|reason| format!(" “{reason}”")).unwrap_or_default();
    format!("{} by {} at {}{reason}", proposed.command, proposed.by, moment(proposed.at))
}

/// The newest revision or, without a leader, that of the answering node.
async fn current_revision(api: &dyn Api) -> Result<Revision, CallError> {
    let query = ListQuery {
        org: None,
        list: List::Orgs,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 1,
    };
    match api.call(ListRequest::new(query.clone(), At::Linearizable)).await {
        Ok(reply) => Ok(reply.revision),
        Err(_) => Ok(api.call(ListRequest::new(query, At::Local)).await?.revision),
    }
}

/// Reads what changed in the organisation between two revisions.
pub(crate) async fn diff(
    context: &Context<'_>,
    from: u64,
    to: Option<u64>,
) -> Result<RevisionDiff, CliError> {
    let to = match to {
        Some(to) => Revision(to),
        None => current_revision(context.api).await?,
    };
    let reply =
        context.api.call(DiffRequest::new(Some(context.org().await?), Revision(from), to)).await?;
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
