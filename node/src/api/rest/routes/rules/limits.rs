//! The local limits of a rule.

use bailiwick_admin::results::rules::{LimitRecord, WrittenRule};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, RuleId};
use bailiwick_policy::model::access_rule::{AccessRule, RuleCommand};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::{RowsRequest, RuleFilter};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::RulePath;
use crate::api::rest::routes::staff::assignments::bounds;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Deleted, Json, Org, Path, Problem, Query, Reply, Time,
    Update, Valid, Written,
};

pub fn register(api: &mut Api) {
    let all = "/v1/orgs/{org}/rules/{id}/limits";
    api.get(all, "listLimits", "List the local limits of a rule", list);
    api.post(all, "setLimit", "Give a place its own highest amount", set);
    api.delete(&format!("{all}/{{place}}"), "removeLimits", "Remove the limits of a place", remove);
}

#[derive(Deserialize, JsonSchema)]
struct LimitPath {
    /// The rule's ID.
    id: Valid<RuleId>,
    /// The place, such as `store:york`.
    place: Valid<Place>,
}

#[derive(Deserialize, JsonSchema)]
struct PeriodQuery {
    /// Removes only the limits with this start.
    from: Option<Time>,
    /// Removes only the limits with this end.
    until: Option<Time>,
}

/// The local limits of a rule that the caller may see.
#[derive(Serialize, JsonSchema)]
struct LimitList {
    items: Vec<LimitRecord>,
}

/// A place's own highest amount. It replaces one with the same place and period.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct LimitBody {
    place: Valid<Place>,
    /// The amount as an exact decimal number, such as `49.99`.
    #[schemars(pattern(r"^-?(0|[1-9][0-9]{0,17})(\.[0-9]{1,18})?$"))]
    up_to: String,
    from: Option<Time>,
    until: Option<Time>,
}

async fn list(
    call: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    Consistency(at): Consistency,
) -> Result<Reply<LimitList>, Problem> {
    let id = path.id.0;
    let missing = Problem::not_found(AccessRule::object_id(&org, &id));

    let filter = RuleFilter { id: Some(id), ..RuleFilter::written() };
    let reply = call.service().read(call.caller(), RowsRequest::new(Some(org), filter, at)).await?;
    let rule = WrittenRule::all(reply.rows).pop().ok_or(missing)?;

    Ok(Reply::new(&call, reply.revision, None, LimitList { items: LimitRecord::all(&rule.limits) }))
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    update: Update,
    Json(body): Json<LimitBody>,
) -> Result<Written<ChangeResult>, Problem> {
    let invalid = |()| Problem::invalid("up_to", "must be a number such as `50` or `49.99`");
    let amount = body.up_to.parse().map_err(invalid)?;
    let limit = LocalLimit { place: body.place.0, bounds: bounds(body.from, body.until), amount };

    let request = LimitCommand::Set(limit);
    let id = AccessRule::object_id(&org, &path.id.0);
    Ok(update.act_on_stored(&id, command(org, path.id.0, request)).await?.result())
}

async fn remove(
    _: Call,
    Org(org): Org,
    Path(path): Path<LimitPath>,
    Query(query): Query<PeriodQuery>,
    update: Update,
) -> Result<Deleted, Problem> {
    let removal =
        LimitCommand::Remove { place: path.place.0, bounds: bounds(query.from, query.until) };
    let id = AccessRule::object_id(&org, &path.id.0);
    Ok(update.act_on_stored(&id, command(org, path.id.0, removal)).await?.deleted())
}

fn command(org: OrgCode, id: RuleId, request: LimitCommand) -> Command {
    Mutation::Rule { org, id, request: RuleCommand::Limit(request) }.into_command()
}
