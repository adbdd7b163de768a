//! Rules and opening hours.

use std::sync::Arc;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::model::local_limits::{LocalLimit, LocalLimits};
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::ObjectRowsReply;
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Validity;

/// Rules, read at one revision.
#[derive(Clone, Debug, Serialize)]
pub struct RuleList {
    pub rules: Vec<RuleRecord>,
    pub revision: Revision,
}

/// A rule, which permits an action to the members of a user group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RuleRecord {
    pub id: String,
    /// The ID of the user group. Owners count as its members.
    pub group: String,
    /// The type of resource and the action, such as `refund/issue`.
    pub allow: String,
    /// The tests that must all hold, such as `resource.amount in 0..50`.
    pub tests: Vec<String>,
    /// Where the rule applies; `org` for the whole organisation.
    pub places: Vec<String>,
    /// The places at whose stores the rule does not apply.
    pub except_places: Vec<String>,
    #[serde(flatten)]
    pub validity: Validity,
    /// The local limits that the caller may see. A change of a rule does not repeat them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<LimitRecord>,
}

/// A place's own highest amount under a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct LimitRecord {
    pub place: String,
    /// The amount as an exact decimal number, such as `49.99`.
    pub up_to: String,
    #[serde(flatten)]
    pub validity: Validity,
}

/// A rule as it was written, with the local limits that the caller may see.
#[derive(Clone, Debug)]
pub struct WrittenRule {
    pub rule: Arc<AccessRule>,
    pub limits: LocalLimits,
}

/// Opening hours, read at one revision.
#[derive(Clone, Debug, Serialize)]
pub struct HoursList {
    pub hours: Vec<HoursRecord>,
    pub revision: Revision,
}

/// The weekly opening hours of a place, or its hours on one date.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct HoursRecord {
    /// The place on which the hours are set.
    pub place: String,
    /// The date as `YYYY-MM-DD`, or null for the weekly hours.
    pub date: Option<String>,
    /// Windows in each store's local time, such as `Mon-Sat 08:00-20:00`, or `08:00-12:00` on a
    /// date. Without any, the place is closed.
    pub open: Vec<String>,
}

impl From<ObjectRowsReply> for RuleList {
    fn from(reply: ObjectRowsReply) -> Self {
        let rules = WrittenRule::all(reply.rows);
        Self { rules: rules.iter().map(Into::into).collect(), revision: reply.revision }
    }
}

impl From<ObjectRowsReply> for HoursList {
    fn from(reply: ObjectRowsReply) -> Self {
        let hours = reply.rows.into_iter().filter_map(|object| match object {
            Object::Hours(hours) => Some(hours.as_ref().into()),
            _newer => None,
        });
        Self { hours: hours.collect(), revision: reply.revision }
    }
}

impl From<&AccessRule> for RuleRecord {
    fn from(rule: &AccessRule) -> Self {
        let terms = &rule.terms;
        Self {
            id: rule.id.to_string(),
            group: terms.group.to_string(),
            allow: terms.allow.to_string(),
            tests: texts(&terms.tests),
            places: if terms.at.is_empty() { texts(&[Place::Org]) } else { texts(&terms.at) },
            except_places: texts(&terms.except),
            validity: terms.bounds.into(),
            limits: Vec::new(),
        }
    }
}

impl From<&WrittenRule> for RuleRecord {
    fn from(WrittenRule { rule, limits }: &WrittenRule) -> Self {
        Self { limits: LimitRecord::all(limits), ..rule.as_ref().into() }
    }
}

impl From<&LocalLimit> for LimitRecord {
    fn from(LocalLimit { place, bounds, amount }: &LocalLimit) -> Self {
        Self { place: place.to_string(), up_to: amount.to_string(), validity: (*bounds).into() }
    }
}

impl WrittenRule {
    /// The rules in the rows of a reply.
    pub fn all(rows: impl IntoIterator<Item = Object>) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for object in rows {
            if let (Some((_, limits)), Some(last)) = (object.local_limits(), all.last_mut()) {
                last.limits = limits.clone();
            } else if let Object::Rule(rule) = object {
                all.push(Self { rule, limits: LocalLimits::default() });
            }
        }
        all
    }
}

impl LimitRecord {
    pub fn all(limits: &LocalLimits) -> Vec<Self> {
        limits.limits.iter().map(Into::into).collect()
    }

    /// Such as `up to 20 at store:york until 2027-03-01T00:00:00Z`.
    pub fn describe(&self) -> String {
        format!("up to {} at {}", self.up_to, self.extent())
    }

    /// The place and the period.
    pub fn extent(&self) -> String {
        with_period(self.place.clone(), self.validity)
    }
}

impl From<&Hours> for HoursRecord {
    fn from(hours: &Hours) -> Self {
        Self {
            place: hours.place.to_string(),
            date: hours.opening.date().map(|date| date.to_string()),
            open: hours.opening.written(),
        }
    }
}

impl RuleRecord {
    /// The rule without its ID: `cashiers may refund/issue at org if store is open`.
    pub fn describe(&self) -> String {
        let mut parts = vec![format!("{} may {} at {}", self.group, self.allow, self.extent())];
        if !self.tests.is_empty() {
            parts.push(self.tests.join(" and "));
        }
        let limits = self.limits.iter().map(|limit| format!("; {}", limit.describe()));
        parts.join(" if ") + &limits.collect::<String>()
    }

    /// Where and when the rule applies: `org except zone:north until 2027-01-01T00:00:00Z`.
    pub fn extent(&self) -> String {
        let mut parts = vec![self.places.join(", ")];
        if !self.except_places.is_empty() {
            parts.push(format!("except {}", self.except_places.join(", ")));
        }
        with_period(parts.join(" "), self.validity)
    }
}

impl HoursRecord {
    /// The date, or `weekly`.
    pub fn day(&self) -> &str {
        self.date.as_deref().unwrap_or("weekly")
    }

    /// The windows, or `closed`.
    pub fn describe(&self) -> String {
        if self.open.is_empty() { "closed".to_owned() } else { self.open.join("; ") }
    }
}

fn with_period(text: String, validity: Validity) -> String {
    let mut parts = vec![text];
    parts.extend(validity.from.map(|from| format!("from {from}")));
    parts.extend(validity.until.map(|until| format!("until {until}")));
    parts.join(" ")
}

fn texts(values: &[impl ToString]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}
