//! Checks, their explanations, and the caller's identity.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use bailiwick_admin::check::Target;
use bailiwick_admin::policy_file::ApplyOptions;
use bailiwick_admin::results::access::Identity;
use bailiwick_admin::results::decision::{Decision, ExplanationRecord};
use bailiwick_admin::results::denies::CurrentDecision;
use bailiwick_pdp::Error;
use bailiwick_policy::decide::request::{Reason, Subject};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::whoami::Who;
use bailiwick_rpc::api::{
    ApiError, At, CheckContext, CheckReply, CheckRequest, DecisionHistoryRequest, HoldingsRequest,
    PlacedMemberFilter, RightsRequest, RowsRequest, encode_command,
};
use bailiwick_rpc::call::{ActionsRequest, WhoAmIRequest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::api::rest::{Api, Call, Consistency, Json, Org, Problem, Reply};

/// How long a check waits for its revision or for the leader.
const CHECK_WAIT: Duration = Duration::from_secs(5);

pub fn register(api: &mut Api) {
    api.tag("Decisions", "Checks and their explanations.");
    api.post("/v1/orgs/{org}/check", "check", "Check whether a subject may do something", check)
        .description("A permit with `obligations` holds only if the caller enforces them.");
    api.post("/v1/orgs/{org}/explain", "explain", "Check and explain the decision", explain)
        .description("For a past revision, `now` tells what has changed the decision since.")
        .problems(&[StatusCode::UNPROCESSABLE_ENTITY]);
    api.get("/v1/orgs/{org}/whoami", "whoAmI", "Get the caller's identity and rights", whoami);
}

/// An access to check.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AccessRequest {
    /// `till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`.
    subject: String,
    /// The HTTP method, or the action on a sub-module or an entity. A scope needs none.
    #[serde(default)]
    action: String,
    /// A request path, `module:MODULE/SUB-MODULE`, `scope:SCOPE`, `entity:ID`, or
    /// `action:ENTITY/ACTION` for an action of an action table.
    resource: String,
    /// `org`, `zone:CODE`, `concept:CODE`, `store:CODE` or `till:STORE/TILL`.
    place: Option<String>,
    /// Whether the access is to a single instance instead of a list.
    #[serde(default)]
    instance: bool,
    /// The instance's creator: a user ID or `application:ID`.
    created_by: Option<String>,
    /// The instance's assignee: a user ID or `application:ID`.
    assigned_to: Option<String>,
    /// The application type in the body of a request that registers an application.
    body_type: Option<String>,
    /// What the conditions of an action table read, by names such as `resource.amount`.
    properties: Option<Map<String, Value>>,
    /// The RFC 3339 timestamp at which opening hours and the periods of rights are tested. The
    /// default is now. A check with a time counts neither as a use nor as a denial.
    time: Option<String>,
    /// Only for `explain`: a policy file, which is treated as if it had been applied.
    assume: Option<Map<String, Value>>,
}

/// The properties of an [`AccessRequest`] as they were written, since a float would round them.
#[derive(Deserialize)]
struct RawProperties {
    properties: BTreeMap<String, Box<RawValue>>,
}

/// The decision on an access.
#[derive(Serialize, JsonSchema)]
struct CheckResult {
    #[serde(flatten)]
    decision: Decision,
    /// Whether the node could not confirm that its policy is current.
    stale: bool,
}

/// A decision, and how it was reached.
#[derive(Serialize, JsonSchema)]
struct ExplainResult {
    #[serde(flatten)]
    decision: Decision,
    #[serde(flatten)]
    explanation: Option<ExplanationRecord>,
    /// The current decision, if a past one is explained and the caller may see its history.
    #[serde(skip_serializing_if = "Option::is_none")]
    now: Option<CurrentDecision>,
}

/// Validates a subject in a field of the request.
pub fn subject(field: &str, text: String) -> Result<String, Problem> {
    Subject::parse(&text).map_err(|error| Problem::invalid(field, error))?;
    Ok(text)
}

/// Validates and normalises the `action` and the `resource` of a request.
pub fn action_and_resource(action: &str, resource: &str) -> Result<(String, String), Problem> {
    let target = Target { action: Some(action), resource: Some(resource), ..Target::default() };
    target.action_and_resource().map_err(|error| {
        let is_resource_valid = ["GET", "view"]
            .into_iter()
            .any(|action| Target { action: Some(action), ..target }.action_and_resource().is_ok());
        Problem::invalid(if is_resource_valid { "action" } else { "resource" }, error)
    })
}

impl AccessRequest {
    fn into_check(self, call: &Call, org: &OrgCode, at: At) -> Result<CheckRequest, Problem> {
        let (action, resource) = action_and_resource(&self.action, &self.resource)?;

        // The properties are read from the raw body, so that numbers keep their exact digits.
        let mut properties = Vec::new();
        if self.properties.is_some() {
            let raw: RawProperties = serde_json::from_slice(call.body())
                .map_err(|error| Problem::invalid("properties", error))?;
            properties
                .extend(raw.properties.into_iter().map(|(name, json)| (name, json.to_string())));
        }

        // The target is validated without the properties first, so that an error names the right
        // field.
        let time = self.time.as_deref();
        let target =
            Target { action: Some(&action), resource: Some(&resource), time, ..Target::default() };
        target.action_and_resource().map_err(|error| Problem::invalid("time", error))?;
        let (action, resource) = (Target { properties: &properties, ..target }
            .action_and_resource())
        .map_err(|error| Problem::invalid("properties", error))?;

        Ok(CheckRequest {
            org: Some(org.to_string()),
            subject: subject("subject", self.subject)?,
            action,
            resource,
            at,
            context: CheckContext {
                place: self.place,
                instance: self.instance,
                created_by: self.created_by,
                assigned_to: self.assigned_to,
                body_type: self.body_type,
                ..CheckContext::default()
            },
            ..CheckRequest::default()
        })
    }
}

/// A permit or a denial. Clients take any 200 for an answer, so anything else is an error.
fn decided(org: &OrgCode, reply: &CheckReply) -> Result<Decision, Problem> {
    if reply.reason == Reason::OrgUnknown.as_str() {
        return Err(Error::org_not_found(org).into());
    }
    if matches!(reply.decision.as_str(), "permit" | "deny") {
        return Ok(reply.into());
    }
    let message = "the node cannot decide at the requested consistency level: treat the access \
                   as denied, or ask another node";
    Err(ApiError::new(&reply.reason, message).into())
}

async fn check(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
    Json(body): Json<AccessRequest>,
) -> Result<Reply<CheckResult>, Problem> {
    if body.assume.is_some() {
        return Err(Problem::invalid("assume", "only `explain` accepts this field"));
    }

    let has_time = body.time.is_some();
    let service = call.service();
    let request = body.into_check(&call, &org, at)?;
    let deadline = Instant::now() + CHECK_WAIT;

    // A live check never grants a right outside its period, so a fixed time needs `explain`.
    let reply = if has_time {
        service.explain(call.caller(), request, deadline).await?.reply
    } else {
        service.check(call.caller(), request, deadline).await?
    };

    let decision = decided(&org, &reply)?;
    let stale = service.stale_after_ms().is_some_and(|bound| reply.staleness_ms > bound);
    Ok(Reply::new(&call, reply.revision, decision.staleness_ms, CheckResult { decision, stale }))
}

async fn explain(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
    Json(mut body): Json<AccessRequest>,
) -> Result<Reply<ExplainResult>, Problem> {
    let service = call.service();
    let caller = call.caller();

    let assumed = body.assume.take();
    let mut request = body.into_check(&call, &org, at.clone())?;
    if let Some(policy) = assumed.filter(|policy| !policy.is_empty()) {
        let file = Value::Object(policy).to_string().into();
        let planned = service
            .plan_policy(caller, org.clone(), at.clone(), file, ApplyOptions::default())
            .await;
        for command in planned.map_err(|error| Problem::from(error).at("assume"))?.commands {
            request.given.push(encode_command(&command)?);
        }
    }

    let reply = service.explain(caller, request.clone(), Instant::now() + CHECK_WAIT).await?;
    let decision = decided(&org, &reply.reply)?;

    // The explanation of a past revision also says what the decision is now.
    let mut now = None;
    if let At::AtExactly(since) = at
        && request.given.is_empty()
    {
        let CheckRequest { subject, action, resource, context, .. } = request;
        let org = Some(org);
        let at = At::Local;
        let history = DecisionHistoryRequest { org, subject, action, resource, context, since, at };
        now = match service.read(caller, history).await {
            Ok(history) => Some(CurrentDecision::from(&history)),
            Err(Error::Forbidden(_) | Error::NotFound(_)) => None,
            Err(error) => return Err(error.into()),
        };
    }

    let revision = decision.revision;
    let staleness_ms = decision.staleness_ms;
    let explanation = reply.explanation.map(|it| ExplanationRecord::new(it, &reply.reply));
    let body = ExplainResult { decision, explanation, now };
    Ok(Reply::new(&call, revision, staleness_ms, body))
}

async fn whoami(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Json<Identity>, Problem> {
    let service = call.service();
    let caller = service.read(call.caller(), WhoAmIRequest::new()).await?;
    let mut holds = None;
    match caller.kind.as_str() {
        "user" | "application" => {
            let request = HoldingsRequest { org: Some(org), at, ..HoldingsRequest::default() };
            holds = Some(service.read(call.caller(), request).await?.held);
        }
        "operator" => service.ensure_org_exists(call.caller(), &org).await?,
        _without_rights => {}
    }

    let mut identity = Identity::new(caller, holds);
    add_rights_of_groups(&call, &mut identity).await?;
    Ok(Json(identity))
}

/// Adds a user's placed memberships, rules and inherited permission sets.
async fn add_rights_of_groups(call: &Call, identity: &mut Identity) -> Result<(), Problem> {
    let Some(held) = &identity.holds else { return Ok(()) };
    let Who::User { id, .. } = &held.who else { return Ok(()) };
    let org = Some(held.org.clone());
    let subject = format!("user:{id}");
    let at = At::AtExactly(held.revision);

    // One page holds all that a user can have.
    let filter = PlacedMemberFilter { user: Some(id.clone()), ..PlacedMemberFilter::default() };
    let request = RowsRequest::new(org.clone(), filter, at.clone());
    let placed = call.service().read(call.caller(), request).await?.rows;
    identity.placed_memberships = placed.into_iter().map(Into::into).collect();

    let request = ActionsRequest::new(org.clone(), subject.clone(), None, at.clone()).with_rules();
    let actions = call.service().read(call.caller(), request).await?;
    identity.rules = actions.iter().filter(|it| it.rule.is_some()).map(Into::into).collect();

    if !held.groups.is_empty() || !identity.placed_memberships.is_empty() {
        let request = RightsRequest { org, subject, at };
        let rights = call.service().read(call.caller(), request).await?.rights;
        identity.inherited_sets = rights.inherited_sets.into_iter().map(Into::into).collect();
    }
    Ok(())
}
