//! Rules, which let the members of a user group perform an action under the organisation's own
//! names, such as `refund/issue`. A rule only ever permits, so omitting one never widens access.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ceiling::Ceiling;
use crate::command::Reference;
use crate::condition::{Decimal, RuleTest};
use crate::ids::{OrgCode, RuleId, Tick, UserGroupId};
use crate::local_limits::LimitCommand;
use crate::name::abbreviate;
use crate::object::Meta;
use crate::place::{Bounds, Place};
use crate::reach::Reach;

/// The length of a generated ID, which leaves room for a number.
const STEM_CHARS_MAX: usize = 44;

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
    /// Sets or removes a local limit.
    Limit(LimitCommand),
    Amend(Amendment),
}

/// Changes single tests of a rule, and keeps those that it has when the change takes effect.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Amendment {
    /// The new highest amount.
    pub up_to: Option<Decimal>,
    pub add: Vec<RuleTest>,
    pub remove: Vec<RuleTest>,
    /// The fields that are replaced in the same change.
    pub edit: RuleEdit,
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
            Self::Edit(_) | Self::Amend(_) => "rule edit",
            Self::Limit(_) => "rule limit",
            Self::Remove => "rule remove",
        }
    }
}

impl Amendment {
    /// The edit that amends a rule with these tests.
    pub fn to_edit(&self, id: &RuleId, current: &[RuleTest]) -> Result<RuleEdit, String> {
        if let Some(test) = self.remove.iter().find(|test| !current.contains(test)) {
            return Err(format!(
                "rule `{id}` has no test `{test}`: name one of its conditions as the rule shows it"
            ));
        }

        let mut tests = current.to_vec();
        tests.retain(|test| !self.remove.contains(test));
        if let Some(amount) = self.up_to {
            let ceiling = Ceiling::of(&tests).ok_or_else(|| {
                format!(
                    "rule `{id}` has no single highest amount: remove and add conditions instead"
                )
            })?;
            tests = ceiling.tests_up_to(amount)?;
        }

        for test in &self.add {
            if !tests.contains(test) {
                tests.push(test.clone());
            }
        }
        Ok(RuleEdit { tests: Some(tests), ..self.edit.clone() })
    }
}

/// Makes an ID from some words. `None` if they have no letter or digit.
pub fn unused_id(words: &str, is_taken: impl Fn(&RuleId) -> bool) -> Option<RuleId> {
    let mut stem = crate::name::slug(words);
    stem.truncate(STEM_CHARS_MAX);

    let numbered = (2_u32..).map(|number| format!("{stem}-{number}"));
    let mut ids = [stem.clone()].into_iter().chain(numbered).map_while(|it| it.parse().ok());
    ids.find(|id| !is_taken(id))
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
