//! The rules in a document.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::access_rule::{AccessRule, RuleAction, RuleTerms};
use bailiwick_model::condition::{RuleTest, WrittenRuleTest};
use bailiwick_model::ids::{RuleId, UserGroupId};
use bailiwick_model::local_limits::copies;
use bailiwick_model::object::Meta;
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::convert::{AT_IS_EMPTY, Difference, sorted};
use super::local_times::Period;
use super::parts::{Document, Part, value_or_empty};
use super::times::{FileTime, beginning, bounds, end};
use super::{BadDocument, bad};

/// A rule. An export has every field, because a field that a file omits stays as it is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RulePart {
    group: UserGroupId,
    allow: RuleAction,
    #[serde(rename = "if")]
    tests: Vec<WrittenRuleTest>,
    at: Vec<Place>,
    except: Vec<Place>,
    #[serde(default, deserialize_with = "beginning")]
    from: Option<FileTime>,
    #[serde(default, deserialize_with = "end")]
    until: Option<FileTime>,
}

/// A [`RulePart`] in a file: any field may be absent.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RuleInFile {
    group: Option<UserGroupId>,
    allow: Option<RuleAction>,
    #[serde(rename = "if", deserialize_with = "list")]
    tests: Option<Vec<WrittenRuleTest>>,
    #[serde(deserialize_with = "value_or_empty")]
    at: Option<Vec<Place>>,
    #[serde(deserialize_with = "list")]
    except: Option<Vec<Place>>,
    #[serde(deserialize_with = "given_beginning")]
    from: Option<Option<FileTime>>,
    #[serde(deserialize_with = "given_end")]
    until: Option<Option<FileTime>>,
}

impl Part for RulePart {
    type InFile = RuleInFile;

    fn complete(
        in_file: Option<RuleInFile>,
        present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        let RuleInFile { group, allow, tests, at, except, from, until } =
            in_file.unwrap_or_default();
        if at.as_ref().is_some_and(Vec::is_empty) {
            return Err(bad("at", AT_IS_EMPTY));
        }

        let stored = present.into_iter().flat_map(|rule| &rule.tests).map(WrittenRuleTest::test);
        for test in tests.iter().flatten() {
            test.check(stored.clone()).map_err(|problem| bad("if", problem))?;
        }

        let group = group.or_else(|| present.map(|rule| rule.group.clone()));
        let allow = allow.or_else(|| present.map(|rule| rule.allow.clone()));
        let (Some(group), Some(allow)) = (group, allow) else {
            return Err(bad("", "`group` and `allow` are required to create a rule"));
        };

        Ok(Self {
            group,
            allow,
            tests: tests.or_else(|| present.map(|rule| rule.tests.clone())).unwrap_or_default(),
            at: at.unwrap_or_else(|| present.map_or(vec![Place::Org], |rule| rule.at.clone())),
            except: except.or_else(|| present.map(|rule| rule.except.clone())).unwrap_or_default(),
            from: from.unwrap_or_else(|| present.and_then(|rule| rule.from)),
            until: until.unwrap_or_else(|| present.and_then(|rule| rule.until)),
        })
    }
}

impl RulePart {
    pub(super) fn places_and_period(&mut self) -> (&[Place], Period<'_>) {
        (&self.at, [&mut self.from, &mut self.until])
    }
}

impl From<RuleTerms> for RulePart {
    fn from(RuleTerms { group, allow, tests, at, except, bounds }: RuleTerms) -> Self {
        let tests = RuleTest::exported(&tests).into_iter().map(Into::into).collect();
        let at = if at.is_empty() { vec![Place::Org] } else { at };
        let [from, until] = [bounds.not_before, bounds.not_after].map(|at| at.map(Into::into));
        Self { group, allow, tests, at, except, from, until }
    }
}

impl From<RulePart> for RuleTerms {
    fn from(RulePart { group, allow, tests, at, except, from, until }: RulePart) -> Self {
        let tests = tests.iter().map(|written| written.test().clone()).collect();
        let at = if at.contains(&Place::Org) { Vec::new() } else { sorted(at) };
        let bounds = bounds(from, until);
        Self { group, allow, tests, at, except: sorted(except), bounds }
    }
}

impl Document {
    /// Each rule is followed by its limits, so that one batch can have both. The limits of a rule
    /// that is removed go with it, and so do its unlinked copies, unless the document has them.
    pub(super) fn put_rules(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        let now = to.before.clock.max(to.before.tick);
        let prunes = to.prunes;
        let is_meant = |id: &RuleId| prunes || self.rules.contains_key(id);

        let mut orphans = BTreeSet::new();
        for (id, part) in &self.rules {
            let code = to.code.clone();
            let stored = org.written_rule(id);
            let Some(part) = part else {
                to.remove(AccessRule::object_id(&code, id));
                let copies = stored.iter().flat_map(|rule| copies::copies_of(org, rule, now));
                orphans.extend(copies.map(|copy| &copy.id).filter(|it| !is_meant(it)));
                continue;
            };

            let mut terms = RuleTerms::from(part.clone());
            if let Some(stored) = &stored {
                if terms.tests == RuleTest::exported(&stored.terms.tests) {
                    terms.tests.clone_from(&stored.terms.tests);
                }
                if terms != stored.terms {
                    copies::check_followed(org, stored, &terms, now, is_meant)
                        .map_err(|cause| bad(format!("rules.{id}"), cause))?;
                }
            }

            let rule = AccessRule { org: code, id: id.clone(), terms, meta: Meta::default() };
            to.put_object(rule.into())?;
            self.put_limits(org, id, to)?;
        }
        for id in orphans {
            to.remove(AccessRule::object_id(&org.org.org, id));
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
fn list<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Vec<T>>, D::Error> {
    let missing = "the list is missing: add its items, write `[]` for none, or remove the key";
    Option::deserialize(from)?.map(Some).ok_or_else(|| D::Error::custom(missing))
}

fn given_beginning<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Option<FileTime>>, D::Error> {
    beginning(from).map(Some)
}

fn given_end<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Option<FileTime>>, D::Error> {
    end(from).map(Some)
}
