//! Changes of the stores that a selector matches.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, OrgCode, StoreCode};
use bailiwick_policy::limits::{ALLOCATE_STORES_MAX, BREAK_GLASS_MS_MAX};
use bailiwick_policy::selector::Selector;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::api::rest::types::Where;
use crate::api::rest::write::FileWritten;
use crate::api::rest::{Api, Call, Json, Org, Problem, Valid, Write};

pub fn register(api: &mut Api) {
    let path = |action: &str| format!("/v1/orgs/{{org}}/bulk/{action}-matching-stores");
    let batches = format!(
        "A selector that matches no store is `not_found`. Each batch of {ALLOCATE_STORES_MAX} stores \
         is atomic."
    );

    let summary = "Allocate an access group to the stores that match a selector";
    api.post(&path("allocate"), "allocateMatchingStores", summary, allocate).description(&batches);

    for (action, summary, active) in [
        ("suspend", "Suspend the stores that match a selector", false),
        ("resume", "Resume the stores that match a selector", true),
    ] {
        let handler =
            move |call: Call, Org(org): Org, write: Write, Json(body): Json<StoreSelection>| {
                set_active(call, org, write, body, active)
            };
        api.post(&path(action), &format!("{action}MatchingStores"), summary, handler)
            .description(&batches);
    }

    let summary = "Start break-glass access at the stores that match a selector";
    api.post(&path("break-glass"), "startBreakGlassAtMatchingStores", summary, break_glass)
        .description(&batches);
}

/// The stores that match a selector.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StoreSelection {
    r#where: Where,
}

/// An access group for the stores that match a selector.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("required" = ["where", "group"]))]
struct SelectionAllocation {
    r#where: Where,
    /// The access group's ID, or null to inherit the default.
    #[serde(deserialize_with = "Option::deserialize")]
    group: Option<Valid<GroupId>>,
    /// Puts `group` on trial instead of allocating it. Stores without any group become open.
    #[serde(default)]
    observe: bool,
}

/// A request for break-glass access at the stores that match a selector.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SelectionBreakGlass {
    r#where: Where,
    /// The access group's ID.
    group: Valid<GroupId>,
    /// How many seconds the access lasts.
    #[schemars(range(min = 1, max = BREAK_GLASS_MS_MAX / 1_000))]
    duration_s: u64,
}

async fn allocate(
    call: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<SelectionAllocation>,
) -> Result<FileWritten, Problem> {
    let SelectionAllocation { r#where: Where(selector), group, observe } = body;
    let command = move |org, stores| Command::Allocate {
        org,
        stores,
        tills: Vec::new(),
        group: group.clone().map(|id| id.0.into()),
        observe,
    };
    submit(call, org, write, selector, command).await
}

async fn set_active(
    call: Call,
    org: OrgCode,
    write: Write,
    body: StoreSelection,
    active: bool,
) -> Result<FileWritten, Problem> {
    let command = move |org, stores| Command::SetStoresActive { org, stores, active };
    submit(call, org, write, body.r#where.0, command).await
}

async fn break_glass(
    call: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<SelectionBreakGlass>,
) -> Result<FileWritten, Problem> {
    let SelectionBreakGlass { r#where: Where(selector), group, duration_s } = body;
    let command = move |org, stores| Command::BreakGlass {
        org,
        stores,
        group: group.0.clone().into(),
        lasts_ms: duration_s.saturating_mul(1_000),
    };
    submit(call, org, write, selector, command).await
}

pub(super) async fn submit(
    call: Call,
    org: OrgCode,
    write: Write,
    selector: Selector,
    command: impl Fn(OrgCode, Vec<StoreCode>) -> Command + Send + 'static,
) -> Result<FileWritten, Problem> {
    let plan = call.service().plan_selection(call.caller(), org.clone(), selector, command);
    write.submit_file(&org, plan).await
}
