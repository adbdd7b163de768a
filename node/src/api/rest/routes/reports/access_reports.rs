//! Reports on access: who can do something, and what a subject can do and holds.

use axum::response::Response;
use bailiwick_admin::results::access::{EffectiveScopes, SubjectComparison, WhatCanReport};
use bailiwick_admin::results::actions::GroupActionReport;
use bailiwick_admin::results::holders::WhoCanReport;
use bailiwick_admin::results::schema;
use bailiwick_admin::results::tenures::TenureReport;
use bailiwick_admin::rights;
use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::whoami::WhoAmI as Holdings;
use bailiwick_rpc::api::{
    CheckContext, HoldersRequest, HoldingsRequest, ScopesRequest, WhatCanRequest,
};
use bailiwick_rpc::call::{
    ActionMatrixRequest, HiddenHoldersRequest, TenuresRequest, WhoAmIRequest,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::decisions::{action_and_resource, subject};
use crate::api::rest::routes::formats::{self, CSV, Paged, TableFormat};
use crate::api::rest::table::Output;
use crate::api::rest::{Api, Call, Consistency, Org, Paging, Problem, Query, Reply, Time};
use crate::service::Exported;

/// Maximum number of subjects in a `who-can` report that the management API returns as CSV.
// limits.md: requests
pub const WHO_CAN_EXPORT_MAX: usize = 50_000;

pub fn register(api: &mut Api) {
    let path = |name: &str| format!("/v1/orgs/{{org}}/reports/{name}");
    api.tag("Reports", "Who has which access, how it is used, and likely mistakes.");
    let mut operation = api.get(&path("who-can"), "whoCan", "List who may do something", who_can);
    Reply::<Paged<WhoCanReport>>::describe(&mut operation);
    formats::produces(&mut operation, CSV, "With `format=csv`, all subjects.");
    let summary = "List who could do something at any time in a period, and who granted it";
    api.get(&path("who-could"), "whoCould", summary, who_could);
    api.get(&path("what-can"), "whatCan", "List what a subject may do", what_can);
    let summary = "List the actions that user groups give, with their conditions";
    api.get(&path("group-actions"), "listGroupActions", summary, group_actions);
    api.get(&path("effective-scopes"), "listEffectiveScopes", "List a subject's scopes", scopes);
    let summary = "Get everything that is assigned to a user or an application";
    api.get(&path("entitlements"), "getEntitlements", summary, entitlements);
    api.get(&path("comparison"), "compareSubjects", "Compare the rights of two subjects", compare);
}

#[derive(Deserialize, JsonSchema)]
struct WhoCanQuery {
    /// The HTTP method, or the action on a sub-module or an entity. A scope needs none.
    action: Option<String>,
    /// A request path, `module:MODULE/SUB-MODULE`, `scope:SCOPE`, `entity:ID`, or
    /// `action:ENTITY/ACTION`, optionally followed by `?PROPERTY=VALUE&…`.
    resource: String,
    /// Limits the search to this place and the places within it.
    place: Option<String>,
    /// Lists only subjects of this kind.
    kind: Option<SubjectKind>,
    /// The default is `json`.
    format: Option<TableFormat>,
}

#[derive(Deserialize, JsonSchema)]
struct WhoCouldQuery {
    /// The HTTP method, or the action on a sub-module or an entity. A scope needs none.
    action: Option<String>,
    /// A request path, `module:MODULE/SUB-MODULE`, `scope:SCOPE`, `entity:ID`, or
    /// `action:ENTITY/ACTION`, optionally followed by `?PROPERTY=VALUE&…`.
    resource: String,
    /// Limits the search to this place and the places within it.
    place: Option<String>,
    /// Lists only subjects of this kind.
    kind: Option<SubjectKind>,
    /// The start of the period.
    since: Time,
    /// The first time after the period.
    until: Time,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum SubjectKind {
    User,
    Application,
    Store,
    Till,
}

impl SubjectKind {
    fn prefix(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Application => "application",
            Self::Store => "store",
            Self::Till => "till",
        }
    }
}

#[derive(Deserialize, JsonSchema)]
struct SubjectQuery {
    /// `till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`. The default is the caller.
    subject: Option<String>,
}

impl SubjectQuery {
    /// The service takes an empty subject for the caller.
    fn validated(self) -> Result<String, Problem> {
        self.subject.map_or(Ok(String::new()), |text| subject("subject", text))
    }
}

#[derive(Deserialize, JsonSchema)]
struct WhatCanQuery {
    /// Evaluates access at this place.
    place: Option<String>,
    /// Lists the visible navigation nodes instead.
    #[serde(default)]
    navigation: bool,
}

#[derive(Deserialize, JsonSchema)]
struct ComparisonQuery {
    /// `till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`.
    first: String,
    /// Another subject, of any kind.
    second: String,
    /// Evaluates access at this place.
    place: Option<String>,
}

/// Everything that is assigned to a user or an application.
#[derive(Serialize, JsonSchema)]
struct Entitlements {
    #[serde(flatten)]
    #[schemars(with = "schema::Holdings")]
    holdings: Holdings,
}

async fn who_can(
    call: Call,
    Org(org): Org,
    Query(query): Query<WhoCanQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Response, Problem> {
    let service = call.service();
    let caller = call.caller();
    let holders = holders(org, query.action, &query.resource, query.place, query.kind, paging)?;
    let mut request = HoldersRequest { at, ..holders };
    if query.format != Some(TableFormat::Csv) {
        let is_first = request.cursor.is_none();
        let reply = service.read(caller, request.clone()).await?;
        let omits_users = is_first && reply.visible_only;
        let next = reply.next.clone();
        let mut report = WhoCanReport::from(reply);
        report.complete &= is_first;
        if omits_users {
            report
                .set_hidden_users(service.read(caller, HiddenHoldersRequest::new(request)).await?);
        }

        let revision = report.revision;
        let staleness_ms = Some(report.staleness_ms);
        return Ok(Reply::new(&call, revision, staleness_ms, Paged::new(report, next)).respond());
    }
    formats::refuse_with_csv(&call, &["limit", "cursor"])?;
    request.max = 0;
    let mut all = service.read(caller, request.clone()).await?;
    while all.next.is_some() && all.rows.len() < WHO_CAN_EXPORT_MAX {
        request.cursor = all.next.take();
        let page = service.read(caller, request.clone()).await?;
        all.rows.extend(page.rows);
        all.next = page.next;
    }
    let revision = all.revision;
    let is_partial = all.visible_only || all.next.is_some();
    let csv = tokio::task::spawn_blocking(move || WhoCanReport::from(all).to_csv());
    let csv = csv.await.map_err(Error::from)?;
    let content = csv.map_err(|error| Error::Unavailable(error.to_string()))?;
    Ok(formats::download(&call, CSV, Exported { content, revision, is_partial }))
}

async fn who_could(
    call: Call,
    Org(org): Org,
    Query(query): Query<WhoCouldQuery>,
    paging: Paging,
) -> Result<Reply<Paged<TenureReport>>, Problem> {
    let holders = holders(org, query.action, &query.resource, query.place, query.kind, paging)?;
    let since = query.since.0;
    let until = query.until.0;
    let reply =
        call.service().read(call.caller(), TenuresRequest::new(holders, since, until)).await?;
    let revision = reply.revision;
    let next = reply.next.clone();
    Ok(Reply::new(&call, revision, None, Paged::new(TenureReport::new(since..until, reply), next)))
}

fn holders(
    org: OrgCode,
    action: Option<String>,
    resource: &str,
    place: Option<String>,
    kind: Option<SubjectKind>,
    paging: Paging,
) -> Result<HoldersRequest, Problem> {
    let (action, resource) = action_and_resource(&action.unwrap_or_default(), resource)?;
    Ok(HoldersRequest {
        org: Some(org),
        action,
        resource,
        context: CheckContext { place, ..CheckContext::default() },
        kind: kind.map(|kind| kind.prefix().to_owned()),
        cursor: paging.after,
        max: paging.limit,
        ..HoldersRequest::default()
    })
}

async fn what_can(
    call: Call,
    Org(org): Org,
    Query(of): Query<SubjectQuery>,
    Query(query): Query<WhatCanQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Paged<WhatCanReport>>, Problem> {
    let request = WhatCanRequest {
        org: Some(org),
        subject: of.validated()?,
        nodes: query.navigation,
        context: CheckContext { place: query.place, ..CheckContext::default() },
        cursor: paging.after,
        max: paging.limit,
        at,
    };
    let reply = call.service().read(call.caller(), request.clone()).await?;

    let revision = reply.revision;
    let staleness_ms = reply.staleness_ms;
    let next = reply.next.clone();
    let mut report = WhatCanReport::from(reply);
    if let Some(actions) = report.actions_request(request) {
        report.add_actions(&call.service().read(call.caller(), actions).await?);
    }
    Ok(Reply::new(&call, revision, Some(staleness_ms), Paged::new(report, next)))
}

async fn group_actions(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<GroupActionReport>, Problem> {
    let request = ActionMatrixRequest::new(Some(org), at).with_rules();
    let reply = call.service().read(call.caller(), request).await?;
    Ok(Reply::new(&call, reply.revision, None, (&reply).into()))
}

async fn scopes(
    call: Call,
    Org(org): Org,
    Query(of): Query<SubjectQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Paged<EffectiveScopes>>, Problem> {
    let service = call.service();

    // The reply names its subject, which defaults to the caller.
    let mut subject = of.validated()?;
    if subject.is_empty() {
        let caller = service.read(call.caller(), WhoAmIRequest::new()).await?;
        let user = caller.user.map(|id| format!("user:{id}"));
        let application = caller.application.map(|id| format!("application:{id}"));
        subject = user.or(application).unwrap_or_default();
    }

    let request = ScopesRequest {
        org: Some(org),
        subject: subject.clone(),
        cursor: paging.after,
        max: paging.limit,
        at,
    };
    let reply = service.read(call.caller(), request).await?;

    let revision = reply.revision;
    let staleness_ms = reply.staleness_ms;
    let scopes = reply.scopes.iter().map(Into::into).collect();
    let report = EffectiveScopes { subject, scopes, revision, staleness_ms };
    Ok(Reply::new(&call, revision, Some(staleness_ms), Paged::new(report, reply.next)))
}

async fn entitlements(
    call: Call,
    Org(org): Org,
    Query(of): Query<SubjectQuery>,
    Consistency(at): Consistency,
) -> Result<Reply<Entitlements>, Problem> {
    let request = HoldingsRequest { org: Some(org), subject: of.validated()?, at };
    let reply = call.service().read(call.caller(), request).await?;
    let revision = reply.held.revision;
    let staleness_ms = Some(reply.staleness_ms);
    Ok(Reply::new(&call, revision, staleness_ms, Entitlements { holdings: reply.held }))
}

async fn compare(
    call: Call,
    Org(org): Org,
    Query(query): Query<ComparisonQuery>,
    Consistency(at): Consistency,
) -> Result<Reply<SubjectComparison>, Problem> {
    let request = WhatCanRequest {
        org: Some(org),
        subject: subject("first", query.first)?,
        context: CheckContext { place: query.place, ..CheckContext::default() },
        at,
        ..WhatCanRequest::default()
    };
    let service = call.service();
    let caller = call.caller();
    let page = |request| service.read(caller, request);
    let actions = |request| service.read(caller, request);
    let comparison =
        rights::compare(&page, &actions, request, subject("second", query.second)?).await?;
    Ok(Reply::new(&call, comparison.revision, None, comparison))
}
