//! One test: its request, and its verdict on a decision.

use std::collections::BTreeMap;

use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{At, CheckContext, CheckReply, CheckRequest};
use serde::Deserialize;

use crate::check::{Target, unknown_target};
use crate::yaml::find_placeholder;

#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct TestCase {
    pub name: Option<String>,
    pub subject: String,
    action: Option<String>,
    resource: Option<String>,
    module: Option<String>,
    scope: Option<String>,
    entity: Option<String>,
    table: Option<String>,
    #[serde(default)]
    properties: BTreeMap<String, serde_json::Value>,
    time: Option<String>,
    #[serde(rename = "do")]
    verb: Option<String>,
    place: Option<String>,
    #[serde(default)]
    instance: bool,
    created_by: Option<String>,
    assigned_to: Option<String>,
    body_type: Option<String>,
    expect: Decision,
    /// The expected reason. Required if the test expects a denial because something is unknown.
    reason: Option<String>,
    /// The expected obligations, in order.
    obligations: Option<Vec<String>>,
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
enum Decision {
    Permit,
    Deny,
}

impl Decision {
    fn as_str(self) -> &'static str {
        match self {
            Self::Permit => "permit",
            Self::Deny => "deny",
        }
    }
}

impl TestCase {
    /// Builds the check, or returns the test's failure message.
    pub fn request(&self, org: Option<&OrgCode>, at: &At) -> Result<CheckRequest, String> {
        if let Some(field) = self.missing_field() {
            return Err(format!("missing field {field}"));
        }
        Subject::parse(&self.subject).map_err(|error| format!("subject: {error}"))?;
        let properties: Vec<_> =
            self.properties.iter().map(|(name, value)| (name.clone(), value.to_string())).collect();
        let target = Target {
            table: self.table.as_deref(),
            properties: &properties,
            time: self.time.as_deref(),
            module: self.module.as_deref(),
            scope: self.scope.as_deref(),
            entity: self.entity.as_deref(),
            verb: self.verb.as_deref(),
            resource: self.resource.as_deref(),
            action: self.action.as_deref(),
        };
        let (action, resource) = target.action_and_resource().map_err(|error| error.to_string())?;
        Ok(CheckRequest {
            org: org.map(ToString::to_string),
            subject: self.subject.clone(),
            action,
            resource,
            at: at.clone(),
            context: CheckContext {
                place: self.place.clone(),
                instance: self.instance,
                created_by: self.created_by.clone(),
                assigned_to: self.assigned_to.clone(),
                body_type: self.body_type.clone(),
                ..CheckContext::default()
            },
            is_test: true,
            ..CheckRequest::default()
        })
    }

    /// Returns the failure message for a decision, or `None` if the test passes. A denial doesn't
    /// reveal whether its scope or entity exists, so the caller finds that out.
    pub fn failure(
        &self,
        org: Option<&OrgCode>,
        request: &CheckRequest,
        reply: &CheckReply,
        is_resource_unknown: bool,
    ) -> Option<String> {
        if is_resource_unknown {
            let resource = &request.resource;
            return Some(format!(
                "`{resource}` not found: the check is denied regardless of the policy"
            ));
        }
        self.unknown_object(org, reply).or_else(|| self.mismatch(reply))
    }

    /// The first placeholder in the request, which would explain a failure.
    pub fn placeholder(&self) -> Option<&str> {
        let Self { action, resource, module, scope, entity, verb, place, .. } = self;
        let fields = [action, resource, module, scope, entity, verb, place].into_iter().flatten();
        fields.chain([&self.subject]).find_map(|text| find_placeholder(text))
    }

    fn missing_field(&self) -> Option<&'static str> {
        let is_set =
            |field: &Option<String>| field.as_ref().is_some_and(|it| !it.trim().is_empty());
        if self.module.is_some() || self.entity.is_some() || self.table.is_some() {
            return (!is_set(&self.verb) && !is_set(&self.action))
                .then_some("`do`: add the action, as in `do: view`");
        }
        match &self.resource {
            _ if self.scope.is_some() => None,
            None => Some("`resource`, `module`, `scope` or `entity`: add what the test checks"),
            Some(resource) if is_set(&self.action) || resource.starts_with("scope:") => None,
            Some(_) => Some("`action`: add the method or the action, as in `action: GET`"),
        }
    }

    /// Describes an unknown object in the check. A typo would otherwise pass as a denial forever.
    fn unknown_object(&self, org: Option<&OrgCode>, reply: &CheckReply) -> Option<String> {
        let reason = &reply.reason;
        if self.reason.as_ref() == Some(reason) {
            return None;
        }
        let module = self.module.as_deref().or(self.resource.as_deref());
        if let Some(message) = unknown_target(reason, &self.subject, self.place.as_deref(), module)
        {
            return Some(message);
        }
        let object = match reason.as_str() {
            "subject_unknown" | "store_unknown" | "till_unknown" => self.subject.clone(),
            "endpoint_unknown" => [&self.action, &self.resource]
                .map(|part| part.as_deref().unwrap_or_default())
                .join(" "),
            "org_unknown" => format!("org:{}", org?),
            _ => return None,
        };
        Some(format!(
            "`{object}` not found: if that is intended, add `reason: {reason}` to the test"
        ))
    }

    /// Describes how the reply differs from the expectation.
    fn mismatch(&self, reply: &CheckReply) -> Option<String> {
        let CheckReply { decision, reason, obligations, .. } = reply;
        if decision != self.expect.as_str() {
            let expected = self.expect.as_str();
            return Some(format!("expected {expected}, got {decision} ({reason})"));
        }
        if let Some(expected) = &self.reason
            && expected != reply.reason_and_detail().0
        {
            return Some(format!("expected reason {expected}, got {reason}"));
        }
        if let Some(expected) = &self.obligations
            && expected != obligations
        {
            let (expected, actual) = (expected.join(", "), obligations.join(", "));
            return Some(format!("expected obligations [{expected}], got [{actual}]"));
        }
        None
    }
}
