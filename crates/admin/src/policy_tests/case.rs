//! One test: its request, and its verdict on a decision.

use std::collections::BTreeMap;

use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::moment::moment;
use bailiwick_rpc::api::{AssumedAnswer, AssumedCheck, CheckContext, CheckReply, TestFindings};
use serde::Deserialize;

use super::written::{Flattened, Scalars, Written};
use crate::check::{Target, unknown_target};
use crate::yaml::find_placeholder;

const DELIBERATE: &str = "correct the property, or list it under `deliberate`";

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
    properties: BTreeMap<String, Written>,
    /// The properties that are unread or of the wrong type on purpose.
    #[serde(default)]
    deliberate: Vec<String>,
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

/// What a test asks the cluster.
pub(super) struct Check {
    pub request: AssumedCheck,
    pub time: Option<Tick>,
    /// The properties that no request can carry, each with a description.
    unreadable: Vec<(String, String)>,
}

/// The result of one test.
pub(super) struct Verdict {
    /// `None` if the test passes.
    pub failure: Option<String>,
    pub notes: Vec<String>,
}

impl TestCase {
    /// Builds the check, or returns the test's failure message.
    pub fn check(&self, scalars: &Scalars) -> Result<Check, String> {
        if let Some(field) = self.missing_field() {
            return Err(format!("missing field {field}"));
        }
        if self.subject.trim().is_empty() {
            return Err("missing field `subject`: add who the test is about".to_owned());
        }
        let time = self.time.as_deref().map(parse_time).transpose()?;

        let properties = Flattened::new(&self.properties, scalars);
        if let Some(name) = self.deliberate.iter().find(|name| !properties.contains(name)) {
            return Err(format!("`deliberate` lists `{name}`, but `properties` does not have it"));
        }

        let mut target = Target { properties: &properties.values, ..self.target()? };
        target.time = self.time.as_deref().filter(|_| target.names_action());
        let (action, resource) = target.action_and_resource().map_err(|error| error.to_string())?;
        let context = CheckContext {
            place: self.place.clone(),
            instance: self.instance,
            created_by: self.created_by.clone(),
            assigned_to: self.assigned_to.clone(),
            body_type: self.body_type.clone(),
            ..CheckContext::default()
        };
        let request = AssumedCheck { subject: self.subject.clone(), action, resource, context };
        Ok(Check { request, time, unreadable: properties.unreadable })
    }

    /// Judges a decision. `findings` is `None` if the node is too old to have any.
    pub fn verdict(
        &self,
        org: Option<&OrgCode>,
        check: &Check,
        answer: &AssumedAnswer,
        findings: TestFindings,
    ) -> Verdict {
        let mut notes = Vec::new();
        if findings.ambiguity.is_some() {
            return Verdict { failure: findings.ambiguity, notes };
        }
        notes.extend(clock_note(&findings));

        let faults = self.accidents(check, &findings);
        let failure = match (self.wrong_decision(org, check, answer), faults) {
            (Some(wrong), Some(faults)) => Some(format!("{wrong}; {faults}")),
            (Some(wrong), None) => Some(wrong),
            (None, Some(faults)) if self.expect == Decision::Deny => {
                Some(format!("{faults}; {DELIBERATE}"))
            }
            (None, faults) => {
                notes.extend(faults.map(|faults| format!("{faults}; {DELIBERATE}")));
                None
            }
        };
        Verdict { failure, notes }
    }

    fn target(&self) -> Result<Target<'_>, String> {
        if let Some(text) = self.spelling() {
            return Target::from_spelling(text).map_err(|error| error.to_string());
        }
        Ok(Target {
            table: self.table.as_deref(),
            module: self.module.as_deref(),
            scope: self.scope.as_deref(),
            entity: self.entity.as_deref(),
            verb: self.verb.as_deref(),
            resource: self.resource.as_deref(),
            action: self.action.as_deref(),
            ..Target::default()
        })
    }

    /// The whole access, if `action` has it. A single word could be a method without its path.
    fn spelling(&self) -> Option<&str> {
        let Self { resource, module, scope, entity, table, verb, .. } = self;
        let is_alone = [resource, module, scope, entity, table, verb].iter().all(|it| it.is_none());
        self.action.as_deref().filter(|text| is_alone && text.contains(['/', '.', ':']))
    }

    /// Describes the faulty properties that are not marked as deliberate.
    fn accidents(&self, check: &Check, findings: &TestFindings) -> Option<String> {
        let faults = check.unreadable.iter().chain(&findings.property_faults);
        let accidents: Vec<&str> = faults
            .filter(|(property, _)| !self.deliberate.contains(property))
            .map(|(_, fault)| fault.as_str())
            .collect();
        (!accidents.is_empty()).then(|| accidents.join("; "))
    }

    /// Describes a decision that is unexpected, or that does not depend on the policy.
    fn wrong_decision(
        &self,
        org: Option<&OrgCode>,
        check: &Check,
        AssumedAnswer { reply, is_resource_unknown }: &AssumedAnswer,
    ) -> Option<String> {
        if *is_resource_unknown {
            let resource = &check.request.resource;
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
            _ if self.scope.is_some() || self.spelling().is_some() => None,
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
        let module = self.target().ok().and_then(|target| target.module.or(target.resource));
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

/// Says how the decision depends on the real clock, if it does.
fn clock_note(findings: &TestFindings) -> Option<String> {
    let cause = match findings.changes_at {
        Some(time) => format!("a period changes its decision at {}", moment(time)),
        None if findings.reads_hours => "its action has opening hours".to_owned(),
        None => return None,
    };
    Some(format!("it reads the real clock, and {cause}: add `time` to the test"))
}
