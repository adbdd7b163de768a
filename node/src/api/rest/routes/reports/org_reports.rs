//! Reports on a whole organisation: key figures, lint, the use of grants, and denials.

use std::collections::BTreeMap;

use bailiwick_admin::results::denies::DeniesReport;
use bailiwick_admin::results::followers::{FollowerList, not_current};
use bailiwick_admin::results::overview::{OverviewReport, TrafficReport};
use bailiwick_admin::results::schema;
use bailiwick_admin::results::usage::UsageReport;
use bailiwick_admin::results::zone_groups::ZoneGroupReport;
use bailiwick_policy::lint::Finding;
use bailiwick_rpc::api::{
    At, DENIES_MAX, DenialsRequest, OverviewPart, OverviewRequest, UsageRequest,
};
use bailiwick_rpc::call::FollowersRequest;
use bailiwick_rpc::call::LintRequest;
use bailiwick_rpc::call::ZoneGroupsRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::routes::formats::{self, Paged};
use crate::api::rest::{Api, Call, Consistency, Json, Org, Paging, Problem, Query, Reply, Time};

pub fn register(api: &mut Api) {
    let path = |name: &str| format!("/v1/orgs/{{org}}/reports/{name}");
    api.get(&path("overview"), "getOverview", "Get the organisation's key figures", overview);
    api.get(&path("traffic"), "getTraffic", "Count the recent checks", traffic);
    api.get(
        &path("zone-groups"),
        "countStoresByZoneAndGroup",
        "Count the stores by zone and access group",
        zone_groups,
    );

    api.get(&path("lint"), "lint", "Find likely mistakes in the policy", lint);
    api.get(&path("usage"), "listUsage", "List when grants were last used", usage)
        .description("A page may be short or empty although `next_cursor` is set.");
    api.get(
        &path("denials"),
        "listDenials",
        "List denied requests, by group and by subject",
        denials,
    );

    api.get(
        "/v1/orgs/{org}/reports/followers",
        "listFollowers",
        "List the followers and their status",
        followers,
    );
}

#[derive(Deserialize, JsonSchema)]
struct UsageQuery {
    /// Lists only the grants that involve this object, such as `user:ada` or `store:north-7`.
    of: Option<String>,
    /// Lists only the grants that were not used in this many days.
    unused_days: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
struct DenialsQuery {
    /// Text in the subject, method, path or reason.
    text: Option<String>,
    /// A filter, such as `store:north-7 at:"yesterday 14:02"`.
    #[serde(rename = "where")]
    filter: Option<String>,
    /// Lists only permitted requests that a trial or an open store's group would deny or, if false,
    /// only enforced denials.
    observed: Option<bool>,
    /// Counts only denials at or after this time.
    since: Option<Time>,
    /// Counts only denials before this time.
    until: Option<Time>,
    /// The most groups, and the most rows, to return, newest first. The default is 100.
    #[schemars(range(min = 1, max = DENIES_MAX))]
    limit: Option<usize>,
}

/// What the rules allow but is probably a mistake.
#[derive(Serialize, JsonSchema)]
struct LintReport {
    revision: u64,
    #[schemars(with = "Vec<schema::LintFinding>")]
    findings: Vec<Finding>,
    /// The number of findings with each code, including any that are not listed.
    counts: BTreeMap<String, u64>,
    total: u64,
}

async fn overview(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<OverviewReport>, Problem> {
    let request = OverviewRequest { org: Some(org), part: OverviewPart::Summary, at };
    let reply = call.service().read(call.caller(), request).await?;
    Ok(Reply::new(&call, reply.revision, None, reply.into()))
}

async fn traffic(call: Call, Org(org): Org) -> Result<Json<TrafficReport>, Problem> {
    let request = OverviewRequest { org: Some(org), part: OverviewPart::Traffic, at: At::Local };
    Ok(Json(call.service().read(call.caller(), request).await?.into()))
}

/// Waits for every change committed so far, before a report that reads this node's latest state.
async fn catch_up(call: &Call) -> Result<(), Problem> {
    call.snapshot(At::Linearizable).await.map(drop)
}

async fn zone_groups(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<ZoneGroupReport>, Problem> {
    let reply = call.service().read(call.caller(), ZoneGroupsRequest::new(Some(org), at)).await?;
    Ok(Reply::new(&call, reply.revision, None, reply.into()))
}

async fn followers(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<FollowerList>, Problem> {
    let reply = call.service().read(call.caller(), FollowersRequest::new(Some(org), at)).await?;
    Ok(Reply::new(&call, reply.revision, None, reply.into()))
}

async fn lint(call: Call, Org(org): Org) -> Result<Reply<LintReport>, Problem> {
    catch_up(&call).await?;
    let reply = call.service().read(call.caller(), LintRequest::new(Some(org))).await?;
    let report = LintReport {
        revision: reply.revision.0,
        findings: reply.findings,
        total: reply.counts.values().sum(),
        counts: reply.counts,
    };
    Ok(Reply::new(&call, reply.revision, None, report))
}

async fn usage(
    call: Call,
    Org(org): Org,
    Query(UsageQuery { of, unused_days }): Query<UsageQuery>,
    paging: Paging,
) -> Result<Reply<Paged<UsageReport>>, Problem> {
    catch_up(&call).await?;

    let followers = FollowersRequest::new(Some(org.clone()), At::Local);
    let request =
        UsageRequest { org: Some(org), of, unused_days, cursor: paging.after, max: paging.limit };
    let reply = call.service().read(call.caller(), request).await?;

    let report = UsageReport {
        rows: reply.rows.into_iter().map(Into::into).collect(),
        windows: reply.windows.into_iter().map(Into::into).collect(),
        silent: reply.silent.into_iter().collect(),
        silent_followers: not_current(&call.service().read(call.caller(), followers).await?),
        since: reply.since,
        since_time: reply.since.into(),
        revision: reply.revision,
        more: reply.next.is_some(),
        uncovered_days: None,
    };
    Ok(Reply::new(&call, reply.revision, None, Paged::new(report, reply.next)))
}

async fn denials(
    call: Call,
    Org(org): Org,
    Query(query): Query<DenialsQuery>,
) -> Result<Json<DeniesReport>, Problem> {
    let request = DenialsRequest {
        org: Some(org),
        text: query.text.unwrap_or_default(),
        max: formats::in_range("limit", query.limit.unwrap_or(100), DENIES_MAX)?,
        filter: query.filter.unwrap_or_default(),
        group: None,
        observed: query.observed,
        since: query.since.map(|time| time.0),
        until: query.until.map(|time| time.0),
    };
    Ok(Json(call.service().read(call.caller(), request).await?.into()))
}
