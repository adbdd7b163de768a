//! Rules and opening hours.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::model::hours::{Hours, Opening};
use bailiwick_policy::place::Place;
use bailiwick_policy::stored::Stored;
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
        let rules = reply.rows.into_iter().filter_map(|object| match Stored::from(object) {
            Stored::Rule(rule) => Some(rule.as_ref().into()),
            _newer => None,
        });
        Self { rules: rules.collect(), revision: reply.revision }
    }
}

impl From<ObjectRowsReply> for HoursList {
    fn from(reply: ObjectRowsReply) -> Self {
        let hours = reply.rows.into_iter().filter_map(|object| match Stored::from(object) {
            Stored::Hours(hours) => Some(hours.as_ref().into()),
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
        }
    }
}

impl From<&Hours> for HoursRecord {
    fn from(hours: &Hours) -> Self {
        Self {
            place: hours.place.to_string(),
            date: hours.opening.date().map(|date| date.to_string()),
            open: match &hours.opening {
                Opening::Weekly(windows) => texts(windows),
                Opening::Dated { windows, .. } => texts(windows),
            },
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
        parts.join(" if ")
    }

    /// Where and when the rule applies: `org except zone:north until 2027-01-01T00:00:00Z`.
    pub fn extent(&self) -> String {
        let mut parts = vec![self.places.join(", ")];
        if !self.except_places.is_empty() {
            parts.push(format!("except {}", self.except_places.join(", ")));
        }
        parts.extend(self.validity.from.map(|from| format!("from {from}")));
        parts.extend(self.validity.until.map(|until| format!("until {until}")));
        parts.join(" ")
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

fn texts(values: &[impl ToString]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}
