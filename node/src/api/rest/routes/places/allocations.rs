//! The access groups of stores: allocation, break-glass access, and changes of many stores at once.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use bailiwick_policy::limits::{ALLOCATE_STORES_MAX, BREAK_GLASS_MS_MAX};
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::reallocation::{Allocation, AllocationBody, Reallocation};
use super::stores::{StorePath, Stores};
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Deleted, Json, Metadata, Org, Page, Paging, Path,
    Problem, Reading, Reply, Shown, Tagged, Target, Time, Update, Valid, Write, Written,
};
use crate::service::Entry;

const ACCESS_GROUP: &str = "/v1/orgs/{org}/stores/{code}/access-group";
const BREAK_GLASS: &str = "/v1/orgs/{org}/break-glass";

pub fn register(api: &mut Api) {
    api.get(ACCESS_GROUP, "getStoreAccessGroup", "Get a store's allocation", get);
    api.put(ACCESS_GROUP, "setStoreAccessGroup", "Allocate an access group to a store", set)
        .description("Without `observe`, this also ends break-glass access at the store.");
    api.delete(ACCESS_GROUP, "clearStoreAccessGroup", "Make a store inherit the default", clear);

    let bulk = |action: &str| format!("/v1/orgs/{{org}}/bulk/{action}-stores");
    api.post(&bulk("allocate"), "allocateStores", "Allocate an access group to stores", allocate);
    for (action, summary, active) in
        [("suspend", "Suspend stores", false), ("resume", "Resume stores", true)]
    {
        let handler = move |_: Call, Org(org): Org, write: Write, Json(body): Json<StoreSet>| {
            set_active(org, write, body, active)
        };
        api.post(&bulk(action), &format!("{action}Stores"), summary, handler);
    }

    api.get(BREAK_GLASS, "listBreakGlass", "List running break-glass access", list_break_glass);
    api.post(BREAK_GLASS, "startBreakGlass", "Start break-glass access", start_break_glass)
        .description(
            "Allocates an access group for a limited time, after which the previous allocation \
             returns. This requires `reason`, and needs no approval.",
        );
    api.get(
        &format!("{BREAK_GLASS}/{{code}}"),
        "getBreakGlass",
        "Get a store's break-glass access",
        get_break_glass,
    );
}

/// Stores that are changed together, or not at all.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StoreSet {
    #[schemars(length(min = 1, max = ALLOCATE_STORES_MAX))]
    stores: Vec<Valid<StoreCode>>,
}

/// An access group for several stores.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("required" = ["stores", "group"]))]
struct BulkAllocation {
    #[schemars(length(min = 1, max = ALLOCATE_STORES_MAX))]
    stores: Vec<Valid<StoreCode>>,
    /// The access group's ID, or null to inherit the default.
    #[serde(deserialize_with = "Option::deserialize")]
    group: Option<Valid<GroupId>>,
    /// Puts `group` on trial instead of allocating it. Stores without any group become open.
    #[serde(default)]
    observe: bool,
}

/// A request for break-glass access.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BreakGlassRequest {
    #[schemars(length(min = 1, max = ALLOCATE_STORES_MAX))]
    stores: Vec<Valid<StoreCode>>,
    /// The access group's ID.
    group: Valid<GroupId>,
    /// How many seconds the access lasts.
    #[schemars(range(min = 1, max = BREAK_GLASS_MS_MAX / 1_000))]
    duration_s: u64,
}

/// An access group that a store has for a limited time.
#[derive(Serialize, JsonSchema)]
struct BreakGlass {
    /// The same as `store`.
    id: Valid<StoreCode>,
    store: Valid<StoreCode>,
    group: Valid<GroupId>,
    /// The access group that was allocated before, or null if the store inherited the default.
    before: Option<Valid<GroupId>>,
    until: Time,
    #[serde(flatten)]
    metadata: Metadata,
}

fn allocation_of(entry: &Entry) -> Option<Allocation> {
    let Item::Store { store, .. } = &entry.item else { return None };
    Some(store.as_ref().into())
}

fn break_glass_of(entry: &Entry) -> Option<BreakGlass> {
    let Item::Override { over } = &entry.item else { return None };
    Some(BreakGlass {
        id: Valid(over.store.clone()),
        store: Valid(over.store.clone()),
        group: Valid(over.group.clone()),
        before: over.before.clone().map(|(group, _)| Valid(group)),
        until: Time(over.until),
        metadata: (&over.meta).into(),
    })
}

pub(super) fn codes(stores: Vec<Valid<StoreCode>>) -> Vec<StoreCode> {
    stores.into_iter().map(|code| code.0).collect()
}

fn allocation_command(org: OrgCode, to: BulkAllocation) -> Command {
    let stores = codes(to.stores);
    let group = to.group.map(|id| id.0.into());
    Command::Allocate { org, stores, tills: Vec::new(), group, observe: to.observe }
}

async fn get(
    _: Call,
    store: Target<Stores>,
    reading: Reading,
) -> Result<Tagged<Allocation>, Problem> {
    reading.object(&store.id, allocation_of).await
}

async fn set(
    _: Call,
    store: Target<Stores>,
    Path(path): Path<StorePath>,
    update: Update,
    Json(body): Json<AllocationBody>,
) -> Result<Written<Allocation>, Problem> {
    let to_command = |reallocation: Reallocation| -> Result<Command, Problem> {
        let commands = reallocation.of_store(&store.org, &path.code.0)?;
        Ok(Compound { org: store.org.clone(), commands, attachments: Vec::new() }.into_command())
    };

    let reallocation = Reallocation::from(body);
    let submitted = if reallocation.names_trial() {
        let derive = async {
            let current = allocation_of(&update.current(&store.id).await?).unwrap_or_default();
            to_command(reallocation.keeping(current))
        };
        update.submit_with(derive).await?
    } else {
        update.act(&store.id, to_command(reallocation)?).await?
    };
    Ok(submitted.written(|applied| Shown::object(applied, &store.id, allocation_of)))
}

async fn clear(
    _: Call,
    store: Target<Stores>,
    Path(path): Path<StorePath>,
    update: Update,
) -> Result<Deleted, Problem> {
    let inherit = BulkAllocation { stores: vec![path.code], group: None, observe: false };
    let command = allocation_command(store.org, inherit);
    Ok(update.act(&store.id, command).await?.deleted())
}

async fn allocate(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<BulkAllocation>,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(allocation_command(org, body)).await?.result())
}

async fn set_active(
    org: OrgCode,
    write: Write,
    body: StoreSet,
    active: bool,
) -> Result<Written<ChangeResult>, Problem> {
    let command = Command::SetStoresActive { org, stores: codes(body.stores), active };
    Ok(write.submit(command).await?.result())
}

async fn list_break_glass(
    call: Call,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<BreakGlass>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    paging.list(&call, &snapshot, List::Overrides, None, break_glass_of).await
}

async fn get_break_glass(
    _: Call,
    Org(org): Org,
    Path(path): Path<StorePath>,
    reading: Reading,
) -> Result<Tagged<BreakGlass>, Problem> {
    reading.object(&ObjectId::Override(org, path.code.0), break_glass_of).await
}

async fn start_break_glass(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<BreakGlassRequest>,
) -> Result<Written<ChangeResult>, Problem> {
    let command = Command::BreakGlass {
        org,
        stores: codes(body.stores),
        group: body.group.0.into(),
        lasts_ms: body.duration_s.saturating_mul(1_000),
    };
    Ok(write.submit(command).await?.result())
}
