//! The rules in a document.

use std::collections::BTreeMap;

use bailiwick_model::access_rule::{AccessRule, RuleAction, RuleTerms};
use bailiwick_model::condition::RuleTest;
use bailiwick_model::ids::{RuleId, Tick, UserGroupId};
use bailiwick_model::object::Meta;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::state::OrgState;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::convert::{AT_IS_EMPTY, Difference, sorted};
use super::parts::{Document, Part, beginning, end, value_or_empty};
use super::{BadDocument, bad};

/// A rule. A file always replaces it as a whole, so that the entry says all that it permits.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RulePart {
    group: UserGroupId,
    allow: RuleAction,
    #[serde(rename = "if", default, deserialize_with = "limits")]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    tests: Vec<RuleTest>,
    /// `None` for the whole organisation.
    #[serde(default, deserialize_with = "value_or_empty", skip_serializing_if = "Option::is_none")]
    at: Option<Vec<Place>>,
    #[serde(default, deserialize_with = "limits", skip_serializing_if = "Vec::is_empty")]
    except: Vec<Place>,
    #[serde(default, deserialize_with = "beginning", skip_serializing_if = "Option::is_none")]
    from: Option<Tick>,
    #[serde(default, deserialize_with = "end", skip_serializing_if = "Option::is_none")]
    until: Option<Tick>,
}

impl Part for RulePart {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        let rule = in_file.ok_or_else(|| bad("", "`group` and `allow` are required"))?;
        if rule.at.as_ref().is_some_and(Vec::is_empty) {
            return Err(bad("at", AT_IS_EMPTY));
        }
        Ok(rule)
    }
}

impl From<RuleTerms> for RulePart {
    fn from(RuleTerms { group, allow, tests, at, except, bounds }: RuleTerms) -> Self {
        let at = (!at.is_empty()).then_some(at);
        Self { group, allow, tests, at, except, from: bounds.not_before, until: bounds.not_after }
    }
}

impl From<RulePart> for RuleTerms {
    fn from(RulePart { group, allow, tests, at, except, from, until }: RulePart) -> Self {
        let at = at.filter(|places| !places.contains(&Place::Org)).unwrap_or_default();
        let bounds = Bounds { not_before: from, not_after: until };
        Self { group, allow, tests, at: sorted(at), except: sorted(except), bounds }
    }
}

impl Document {
    /// Each rule is followed by its limits, so that one batch can have both. The limits of a rule
    /// that is removed go with it.
    pub(super) fn put_rules(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        for (id, part) in &self.rules {
            let code = to.code.clone();
            let Some(part) = part else {
                to.remove(AccessRule::object_id(&code, id));
                continue;
            };

            let terms = part.clone().into();
            let rule = AccessRule { org: code, id: id.clone(), terms, meta: Meta::default() };
            to.put_object(rule.into())?;
            self.put_limits(org, id, to)?;
        }

        for id in self.limits.keys().filter(|id| !self.rules.contains_key(*id)) {
            if org.written_rule(id).is_none() {
                let cause = "rule not found: list it under `rules`, or delete its limits";
                return Err(bad(format!("limits.{id}"), cause));
            }
            if !to.prunes {
                self.put_limits(org, id, to)?;
            }
        }
        Ok(())
    }
}

pub(super) fn rule_parts(org: &OrgState) -> BTreeMap<RuleId, Option<RulePart>> {
    org.written_rules().map(|rule| (rule.id.clone(), Some(rule.terms.clone().into()))).collect()
}

/// Reads a list that limits a rule. A key without a value is refused, because a file that was cut
/// off there would otherwise permit more.
fn limits<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    Option::deserialize(from)?
        .ok_or_else(|| D::Error::custom("the list is missing: add its items, or remove the key"))
}
