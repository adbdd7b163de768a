//! Access reviews: campaigns in which managers confirm or revoke their people's rights.

use axum::http::StatusCode;
use axum::response::Response;
use bailiwick_admin::results::reviews::{ReviewList, ReviewReport};
use bailiwick_admin::reviews::{self, Batched};
use bailiwick_pdp::Error;
use bailiwick_policy::ids::{OrgCode, ReviewId};
use bailiwick_policy::name::Name;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::reviews::{ItemFilter, ItemStatus, Target};
use bailiwick_policy::review::{ReviewCommand, RightKey, Verdict};
use bailiwick_rpc::api::{At, ReviewReply, ReviewRequest, ReviewsRequest};
use schemars::JsonSchema;
use serde::Deserialize;

use super::formats::{self, CSV, Paged};
use crate::api::rest::write::FileWritten;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Description, Json, Org, Paging, Path, Problem, Query,
    Reply, Time, Valid, Write, Written,
};
use crate::service::Exported;

const BATCHES: &str = "A large change has several batches, and only each batch is atomic.";

pub fn register(api: &mut Api) {
    let path = |rest: &str| format!("/v1/orgs/{{org}}/reviews{rest}");
    api.tag(
        "Access reviews",
        "Campaigns in which managers confirm or revoke their people's rights.",
    );
    api.get(&path(""), "listReviews", "List access reviews with their progress", list);
    api.post(&path(""), "createReview", "Open an access review", create);
    api.get(&path("/{id}"), "getReview", "Get a review and a page of its rights", get)
        .description("With `unused_days`, a page may be empty although another follows.");
    api.delete(&path("/{id}"), "deleteReview", "Delete a closed review", delete)
        .description(BATCHES);
    api.post(&path("/{id}/confirm"), "confirmRights", "Confirm rights", confirm)
        .description(BATCHES);
    api.post(&path("/{id}/revoke"), "revokeRights", "Revoke rights", revoke).description(BATCHES);
    api.post(&path("/{id}/close"), "closeReview", "Close a review", close).description(BATCHES);
    let summary = "Export a review as CSV";
    let mut operation = api.get(&path("/{id}/export"), "exportReview", summary, export);
    formats::produces(&mut operation, CSV, "Every right with its decision.");
}

#[derive(Deserialize, JsonSchema)]
struct ReviewPath {
    /// The review's ID.
    id: Valid<ReviewId>,
}

/// A new access review.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewReview {
    id: Valid<ReviewId>,
    /// The default is the ID.
    name: Option<Valid<Name>>,
    place: Valid<Place>,
    /// A reminder. The review stays open until it is closed.
    due: Option<Time>,
}

#[derive(Deserialize, JsonSchema)]
struct RightsQuery {
    /// `USER` for all rights of a user, or `USER/KIND:ID` for one.
    #[serde(default)]
    target: Vec<String>,
    /// Only this right, such as `permission-set:ID`.
    right: Option<String>,
    /// Only rights with this decision.
    decision: Option<DecisionFilter>,
    /// Words that occur in the user, the right or its places.
    text: Option<String>,
    /// Only rights that are known to be unused for so many days. With 0, those never seen in use.
    unused_days: Option<u32>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum DecisionFilter {
    Undecided,
    Confirmed,
    Revoked,
}

/// The rights to decide on. They must meet all given conditions, and be undecided unless a target
/// names the very right.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RightsSelection {
    /// `USER` for all rights of a user, or `USER/KIND:ID` for one.
    #[serde(default)]
    targets: Vec<String>,
    /// Only this right, such as `permission-set:ID`.
    right: Option<String>,
    /// Words that occur in the user, the right or its places.
    text: Option<String>,
    /// Only rights that are known to be unused for so many days. With 0, those never seen in use.
    unused_days: Option<u32>,
    /// Must be true if there is no other condition.
    #[serde(default)]
    all: bool,
    /// Appears in the report.
    comment: Option<Description>,
}

async fn list(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<ReviewList>, Problem> {
    let reply = call.service().read(call.caller(), ReviewsRequest { org: Some(org), at }).await?;
    Ok(Reply::new(&call, reply.revision, Some(reply.staleness_ms), reply.into()))
}

async fn create(
    _: Call,
    Org(org): Org,
    Json(new): Json<NewReview>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    let name = new.name.map(|name| name.0);
    let due = new.due.map(|due| due.0);
    let command = ReviewCommand::Create { id: new.id.0, name, place: new.place.0, due };
    Ok(write.submit(command.into_command(&org)).await?.result())
}

async fn get(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    Query(query): Query<RightsQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Paged<ReviewReport>>, Problem> {
    let filter = ItemFilter {
        status: query.decision.map(|decision| match decision {
            DecisionFilter::Undecided => ItemStatus::Undecided,
            DecisionFilter::Confirmed => ItemStatus::Confirmed,
            DecisionFilter::Revoked => ItemStatus::Revoked,
        }),
        unused_days: query.unused_days,
        ..filter("target", &query.target, query.right, query.text)?
    };

    let request = ReviewRequest {
        org: Some(org),
        id: path.id.0,
        filter,
        cursor: paging.after,
        max: paging.limit,
        at,
    };
    let reply = call.service().read(call.caller(), request).await?;

    let next = reply.next.clone();
    Ok(Reply::new(&call, reply.revision, Some(reply.staleness_ms), Paged::new(reply.into(), next)))
}

async fn confirm(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    Json(selection): Json<RightsSelection>,
    write: Write,
) -> Result<FileWritten, Problem> {
    decide(&call, &org, &path.id.0, Verdict::Confirmed, selection, &write).await
}

async fn revoke(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    Json(selection): Json<RightsSelection>,
    write: Write,
) -> Result<FileWritten, Problem> {
    decide(&call, &org, &path.id.0, Verdict::Revoked, selection, &write).await
}

async fn decide(
    call: &Call,
    org: &OrgCode,
    id: &ReviewId,
    verdict: Verdict,
    selection: RightsSelection,
    write: &Write,
) -> Result<FileWritten, Problem> {
    let RightsSelection { targets, right, text, unused_days, all, comment } = selection;
    let filter = ItemFilter { unused_days, ..filter("targets", &targets, right, text)? };
    if all != (filter == ItemFilter::default()) {
        return Err(Problem::invalid("all", "send either `all: true` or other conditions"));
    }

    let plan = async {
        let selected = read(call, org, id, filter.clone(), usize::MAX).await?;
        let comment = comment.as_ref().map(|comment| &*comment.0);
        let batched = reviews::decide(org, id, verdict, &filter, &selected, comment);
        let batched = batched.map_err(|error| {
            Problem::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                error.rejection_code(),
                error.to_string(),
            )
        })?;
        Ok((batched, selected.revision))
    };
    write.submit_batched(org, plan).await
}

async fn close(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let plan = async {
        let all = read(&call, &org, &path.id.0, ItemFilter::default(), usize::MAX).await?;
        let commands = reviews::close(&org, &path.id.0, &all.page.items);
        Ok((Batched { commands, warnings: Vec::new() }, all.revision))
    };
    write.submit_batched(&org, plan).await
}

async fn delete(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let plan = async {
        let first = read(&call, &org, &path.id.0, ItemFilter::default(), 0).await?;
        let commands = reviews::delete(&org, &path.id.0, &first);
        Ok((Batched { commands, warnings: Vec::new() }, first.revision))
    };
    write.submit_batched(&org, plan).await
}

async fn export(
    call: Call,
    Org(org): Org,
    Path(path): Path<ReviewPath>,
    Consistency(at): Consistency,
) -> Result<Response, Problem> {
    let service = call.service();
    let caller = call.caller();
    let request = ReviewRequest::new(Some(org), path.id.0, at);
    let all = reviews::read(|request| service.read(caller, request), request, usize::MAX).await?;
    let revision = all.revision;
    let write_csv = move || {
        let report = ReviewReport::from(all);
        report.to_csv(b',').map(|content| (content, !report.is_complete()))
    };
    let csv = tokio::task::spawn_blocking(write_csv).await.map_err(Error::from)?;
    let (content, is_partial) = csv.map_err(|error| Error::Unavailable(error.to_string()))?;
    Ok(formats::download(&call, CSV, Exported { content, revision, is_partial }))
}

/// Reads the items that a change is derived from.
async fn read(
    call: &Call,
    org: &OrgCode,
    id: &ReviewId,
    filter: ItemFilter,
    limit: usize,
) -> Result<ReviewReply, Problem> {
    let service = call.service();
    let caller = call.caller();
    let first = ReviewRequest::new(Some(org.clone()), id.clone(), At::Linearizable);
    let request = ReviewRequest { filter, ..first };
    Ok(reviews::read(|request| service.read(caller, request), request, limit).await?)
}

/// Parses the conditions that queries and bodies share. `field` is the name of the targets.
fn filter(
    field: &str,
    targets: &[String],
    right: Option<String>,
    text: Option<String>,
) -> Result<ItemFilter, Problem> {
    let targets: Result<Vec<Target>, String> = targets.iter().map(|it| it.parse()).collect();
    let right = right.map(RightKey::try_from).transpose();
    Ok(ItemFilter {
        targets: targets.map_err(|error| Problem::invalid(field, error))?,
        right: right.map_err(|error| Problem::invalid("right", error))?,
        text: text.unwrap_or_default().trim().to_owned(),
        ..ItemFilter::default()
    })
}
