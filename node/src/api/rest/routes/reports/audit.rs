//! The audit log: searches, single entries, a resumable feed, differences, and undo.

use bailiwick_admin::parse::{parse_feed_start, parse_object};
use bailiwick_admin::results::audit::{AuditLine, AuditRecord, RevisionDiff};
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_rpc::api::{
    AUDIT_PAGE_MAX, ApiError, At, AuditFeedRequest, AuditQuery, FeedEntry, FeedStart, HistoryReply,
    RevisionAtRequest, decode_command,
};
use bailiwick_rpc::call::{DiffRequest, HistoryRequest};
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::api::rest::routes::formats::in_range;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Json, Org, Page, Paging, Path, Problem, Query, Reply,
    Time, Write, Written,
};

pub fn register(api: &mut Api) {
    let path = |rest: &str| format!("/v1/orgs/{{org}}/audit/{rest}");
    api.tag("Audit", "The audit log, and changes as they happen.");
    api.get(&path("entries"), "listAuditEntries", "Search the audit log", search).description(
        "Entries have their first three changes. A page has at most 500 entries, and may be short \
         or empty although `next_cursor` is set.",
    );
    api.get(&path("entries/{revision}"), "getAuditEntry", "Get an entry with its changes", entry);
    api.post(&path("entries/{revision}/undo"), "undoAuditEntry", "Undo a change", undo);
    api.get(&path("feed"), "readAuditFeed", "Read complete entries, oldest first", feed)
        .description("For exports and log collectors. A position stays valid across a restore.");
    api.get(&path("diff"), "diffRevisions", "Compare two revisions", diff);
    api.get(&path("revision"), "getRevisionAt", "Find the revision at a time", revision_at);
}

#[derive(Deserialize, JsonSchema)]
struct AuditFilter {
    /// The history of one object, such as `store:north-7` or `user-group:leads`. `events` then says
    /// who joined or left it, got it or lost it.
    object: Option<String>,
    /// A credential's ID, or `user:` followed by a user's ID, name or email address.
    actor: Option<String>,
    /// Text in the command, actor, reason or objects.
    text: Option<String>,
    /// The start of the period.
    since: Option<Time>,
    /// The end of the period, exclusive.
    until: Option<Time>,
}

impl AuditFilter {
    fn into_query(self, org: OrgCode, at: At) -> Result<AuditQuery, Problem> {
        let object = self.object.map(|text| parse_object(&text, Some(&org))).transpose();
        Ok(AuditQuery {
            object: object.map_err(|error| Problem::invalid("object", error))?,
            org: Some(org),
            actor: self.actor,
            text: self.text.unwrap_or_default(),
            since: self.since.map(|time| time.0),
            until: self.until.map(|time| time.0),
            at,
            ..AuditQuery::default()
        })
    }
}

#[derive(Deserialize, JsonSchema)]
struct SearchOrder {
    /// Lists the oldest entries first.
    #[serde(default)]
    oldest_first: bool,
}

#[derive(Deserialize, JsonSchema)]
struct EntryPath {
    /// The revision that the entry made.
    #[serde(deserialize_with = "number_in_path")]
    revision: u64,
}

fn number_in_path<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse().map_err(|_| D::Error::custom("expected a whole number"))
}

#[derive(Deserialize, JsonSchema)]
struct FeedPosition {
    /// The `next` of the previous page, or an entry's `receipt`. The default is `oldest`.
    after: Option<String>,
    /// The most entries to return. The default is 100.
    #[schemars(range(min = 1, max = AUDIT_PAGE_MAX))]
    limit: Option<usize>,
}

/// Consecutive entries of the audit log.
#[derive(Serialize, JsonSchema)]
struct AuditFeed {
    entries: Vec<AuditLine>,
    /// The `after` of the next request.
    next: String,
    /// Whether more entries may be available at once.
    has_more: bool,
    /// The receipts of the restores from a backup that this page covers.
    restores: Vec<String>,
    /// Whether a restore has discarded the whole incarnation of `after`, so that entries before
    /// the restore may have been missed.
    incarnation_discarded: bool,
}

#[derive(Deserialize, JsonSchema)]
struct RevisionRange {
    /// The revision to compare from.
    from: u64,
    /// The revision to compare to. The default is the current one.
    to: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
struct PointInTime {
    /// A change made at exactly this time is included.
    time: Time,
}

/// The revision that was current at a time.
#[derive(Serialize, JsonSchema)]
struct RevisionAt {
    /// For the consistency level `at_exactly`.
    revision: u64,
    /// Whether a time limit had passed that the cluster had not applied yet. The revision then
    /// shows what was enforced, not what was scheduled.
    has_overdue_limits: bool,
}

async fn search(
    call: Call,
    Org(org): Org,
    Query(filter): Query<AuditFilter>,
    Query(SearchOrder { oldest_first }): Query<SearchOrder>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<AuditRecord>>, Problem> {
    let cursor = paging.after.map(|text| text.parse().map(Revision)).transpose();
    let cause = "expected the `next_cursor` of the previous page";
    let cursor = cursor.map_err(|_| Problem::invalid("cursor", cause))?;

    let query = filter.into_query(org.clone(), at)?;
    let query = AuditQuery { cursor, oldest_first, max: paging.limit, ..query };
    call.service().ensure_org_exists(call.caller(), &org).await?;
    let HistoryReply { page: reply, events, .. } =
        call.service().read(call.caller(), HistoryRequest::new(query)).await?;

    let page = Page {
        items: reply.entries.iter().map(|entry| AuditRecord::with_events(entry, &events)).collect(),
        next_cursor: reply.next.map(|revision| Paging::cursor(&revision.to_string())),
    };
    Ok(Reply::new(&call, reply.revision, None, page))
}

async fn entry(
    call: Call,
    Org(org): Org,
    Path(path): Path<EntryPath>,
) -> Result<Json<AuditRecord>, Problem> {
    let service = call.service();
    let caller = call.caller();
    service.ensure_org_exists(caller, &org).await?;
    let entry = service.org_audit_entry(caller, org, Revision(path.revision)).await?;
    Ok(Json((&entry).into()))
}

#[derive(Deserialize, JsonSchema)]
struct UndoQuery {
    /// Removes endpoints even if a broader endpoint would then permit their calls.
    #[serde(default)]
    force: bool,
}

async fn undo(
    call: Call,
    Org(org): Org,
    Path(path): Path<EntryPath>,
    Query(UndoQuery { force }): Query<UndoQuery>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    let inverse = async {
        let of = Revision(path.revision);
        let encoded = call.service().org_inverse(call.caller(), org, of).await?;
        Ok::<_, Problem>(decode_command(&encoded)?.with_force(force))
    };
    Ok(write.submit_with(inverse).await?.result())
}

async fn feed(
    call: Call,
    Org(org): Org,
    Query(filter): Query<AuditFilter>,
    Query(position): Query<FeedPosition>,
    Consistency(at): Consistency,
) -> Result<Json<AuditFeed>, Problem> {
    let start = position.after.as_deref().map_or(Ok(FeedStart::Oldest), parse_feed_start);
    let start = start.map_err(|error| Problem::invalid("after", error))?;
    let max = in_range("limit", position.limit.unwrap_or(100), AUDIT_PAGE_MAX)?;
    let query = AuditQuery { max, ..filter.into_query(org, at)? };
    let request = AuditFeedRequest { query, start, wait_ms: 0 };

    let reply = call.service().audit_feed(call.caller(), request).await?;
    let Some(next) = reply.next else {
        let message = format!(
            "this node does not retain the entries before revision {}: ask another node, or \
             continue with `after=oldest`",
            reply.floor
        );
        return Err(ApiError::new(ApiError::COMPACTED, message).into());
    };

    let line = |FeedEntry { entry, receipt, hash }| AuditLine {
        record: AuditRecord::with_events(&entry, &reply.events),
        receipt: Some(receipt),
        hash,
    };
    Ok(Json(AuditFeed {
        entries: reply.entries.into_iter().map(line).collect(),
        next: next.0,
        has_more: reply.has_more,
        restores: reply.restores.into_iter().map(|receipt| receipt.0).collect(),
        incarnation_discarded: reply.is_incarnation_discarded,
    }))
}

async fn diff(
    call: Call,
    Org(org): Org,
    Query(range): Query<RevisionRange>,
) -> Result<Json<RevisionDiff>, Problem> {
    let to = match range.to {
        Some(to) => Revision(to),
        None => call.snapshot(At::Linearizable).await?.revision(),
    };
    let reply = call
        .service()
        .read(call.caller(), DiffRequest::new(Some(org), Revision(range.from), to))
        .await?;
    Ok(Json((&reply).into()))
}

async fn revision_at(
    call: Call,
    Org(org): Org,
    Query(PointInTime { time }): Query<PointInTime>,
) -> Result<Json<RevisionAt>, Problem> {
    let request = RevisionAtRequest { org: Some(org), time: time.0 };
    let reply = call.service().read(call.caller(), request).await?;
    Ok(Json(RevisionAt {
        revision: reply.revision.0,
        has_overdue_limits: reply.has_overdue_limits,
    }))
}
