//! Enforcing and dropping the trial of an access group.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::trial::{EndTrial, TrialEnd};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{allocations, selections};
use crate::api::rest::types::Where;
use crate::api::rest::write::FileWritten;
use crate::api::rest::{Api, Call, ChangeResult, Json, Org, Problem, Valid, Write, Written};

const ENFORCE: &str = "Allocates the group to those of the stores that have it on trial, or are \
                       open with it.";
const DROP: &str = "This changes nobody's access, so open stores stay open.";

pub fn register(api: &mut Api) {
    for (action, verb, description, end) in
        [("enforce", "Enforce", ENFORCE, TrialEnd::Enforce), ("drop", "Drop", DROP, TrialEnd::Drop)]
    {
        let path = format!("/v1/orgs/{{org}}/bulk/{action}-trial");
        let summary = format!("{verb} the trial of an access group");

        let handler = move |_: Call, Org(org): Org, write: Write, Json(body): Json<TrialStores>| {
            end_at_stores(org, write, body, end)
        };
        api.post(&path, &format!("{action}Trial"), &summary, handler).description(description);

        let handler =
            move |call: Call, Org(org): Org, write: Write, Json(body): Json<TrialSelection>| {
                end_at_selection(call, org, write, body, end)
            };
        api.post(
            &format!("{path}-at-matching-stores"),
            &format!("{action}TrialAtMatchingStores"),
            &format!("{summary} at the stores that match a selector"),
            handler,
        )
        .description(description);
    }
}

/// A trial at some stores, or everywhere.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("required" = ["group", "stores"]))]
struct TrialStores {
    /// The access group's ID.
    group: Valid<GroupId>,
    /// Null means all stores, and the default.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schemars(length(min = 1, max = ALLOCATE_STORES_MAX))]
    stores: Option<Vec<Valid<StoreCode>>>,
}

/// A trial at the stores that match a selector.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TrialSelection {
    /// The access group's ID.
    group: Valid<GroupId>,
    r#where: Where,
}

async fn end_at_stores(
    org: OrgCode,
    write: Write,
    body: TrialStores,
    end: TrialEnd,
) -> Result<Written<ChangeResult>, Problem> {
    let stores = body.stores.map(allocations::codes);
    Ok(write.submit(command(&org, &body.group.0, end, stores)).await?.result())
}

async fn end_at_selection(
    call: Call,
    org: OrgCode,
    write: Write,
    body: TrialSelection,
    end: TrialEnd,
) -> Result<FileWritten, Problem> {
    let TrialSelection { group: Valid(group), r#where: Where(selector) } = body;
    let batch = move |org: OrgCode, stores| command(&org, &group, end, Some(stores));
    selections::submit(call, org, write, selector, batch).await
}

fn command(
    org: &OrgCode,
    group: &GroupId,
    end: TrialEnd,
    stores: Option<Vec<StoreCode>>,
) -> Command {
    EndTrial { group: group.clone().into(), end, stores }.into_command(org)
}
