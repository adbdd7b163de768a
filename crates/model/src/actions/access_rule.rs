//! Rules, which let the members of a user group perform an action under the organisation's own
//! names, such as `refund/issue`. A rule only ever permits, so omitting one never widens access.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::Reference;
use crate::condition::RuleTest;
use crate::ids::{OrgCode, RuleId, Tick, UserGroupId};
use crate::name::abbreviate;
use crate::object::Meta;
use crate::place::{Bounds, Place};
use crate::reach::Reach;

/// A stored rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessRule {
    pub org: OrgCode,
    pub id: RuleId,
    pub terms: RuleTerms,
    pub meta: Meta,
}

/// What a rule permits. The JSON form is stored. A command names the group by a [`Reference`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RuleTerms<Group = UserGroupId> {
    /// Its members hold the rule, and so does every owner.
    pub group: Group,
    pub allow: RuleAction,
    /// All of these must hold.
    pub tests: Vec<RuleTest>,
    /// Where the rule applies, sorted. Empty for the whole organisation.
    pub at: Vec<Place>,
    /// The places at whose stores the rule does not apply, sorted.
    pub except: Vec<Place>,
    pub bounds: Bounds,
}

/// A requested change of a rule. A proposal stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RuleCommand {
    /// Creates or replaces the rule.
    Set(RuleTerms<Reference>),
    Edit(RuleEdit),
    Remove,
    /// Like `Set`, but fails if the rule exists. For IDs that a client generates.
    Create(RuleTerms<Reference>),
}

/// Replaces the given fields of a rule.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RuleEdit {
    pub group: Option<Reference>,
    pub allow: Option<RuleAction>,
    pub tests: Option<Vec<RuleTest>>,
    pub at: Option<Vec<Place>>,
    pub except: Option<Vec<Place>>,
    pub from: Option<TimeLimit>,
    pub until: Option<TimeLimit>,
}

/// A new start or end of a rule's period.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TimeLimit {
    Unlimited,
    At(Tick),
}

/// An action on a type of resource, written as `refund/issue`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RuleAction {
    pub entity: Arc<str>,
    pub action: Arc<str>,
}

impl RuleTerms {
    /// Where the rule applies, including its exceptions, which are tests of a request.
    pub fn reach(&self) -> Reach {
        Reach::of_grant(&self.at)
    }
}

impl RuleCommand {
    /// The name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Set(_) | Self::Create(_) => "rule set",
            Self::Edit(_) => "rule edit",
            Self::Remove => "rule remove",
        }
    }
}

impl TimeLimit {
    pub fn tick(self) -> Option<Tick> {
        match self {
            Self::Unlimited => None,
            Self::At(tick) => Some(tick),
        }
    }
}

/// Only splits the text. Planning validates the two names, so that stored rules stay readable.
impl FromStr for RuleAction {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once('/') {
            Some((entity, action)) if !entity.is_empty() && !action.is_empty() => {
                Ok(Self { entity: entity.into(), action: action.into() })
            }
            _other => Err(format!(
                "invalid action `{}`: write TYPE/ACTION, such as `refund/issue`",
                abbreviate(text)
            )),
        }
    }
}

impl fmt::Display for RuleAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.entity, self.action)
    }
}

impl TryFrom<String> for RuleAction {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<RuleAction> for String {
    fn from(action: RuleAction) -> Self {
        action.to_string()
    }
}
