//! Rules as they were written: without the rules and exceptions that are derived from their limits.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::{LocalLimit, LocalLimits};
use crate::access_rule::{AccessRule, RuleTerms};
use crate::codec::IdKind;
use crate::ids::{OrgCode, RuleId};
use crate::object::{Attachment, AttachmentValue, Delta, Meta, Object};
use crate::state::{OrgState, State};

/// What a derived rule stands for.
#[derive(Clone, Copy, Debug)]
pub struct Derivation<'a> {
    /// The rule that has the limits.
    pub general: &'a RuleId,
    /// `None` if the derived rule has the general amount, because no limit covers its place.
    pub limit: Option<&'a LocalLimit>,
}

impl LocalLimits {
    /// The terms of the general rule, without the exceptions that planning has added.
    pub fn written_terms(&self, stored: &RuleTerms) -> RuleTerms {
        let mut terms = stored.clone();
        terms.except.retain(|place| !self.exceptions.contains(place));
        terms
    }

    /// Like [`Self::written_terms`], for the whole rule.
    pub fn written_rule(&self, stored: &AccessRule) -> Arc<AccessRule> {
        Arc::new(AccessRule { terms: self.written_terms(&stored.terms), ..stored.clone() })
    }
}

impl Object {
    /// The rule and its limits, if this is their attachment.
    pub fn local_limits(&self) -> Option<(RuleId, &LocalLimits)> {
        self.attachment()?.local_limits()
    }
}

impl Attachment {
    /// See [`Object::local_limits`].
    pub fn local_limits(&self) -> Option<(RuleId, &LocalLimits)> {
        let AttachmentValue::Limits(limits) = &self.value else { return None };
        let IdKind::Rule(rule) = self.target.classify() else { return None };
        Some((rule, limits))
    }
}

impl OrgState {
    /// The rule from which another one is derived.
    pub fn derived_from(&self, id: &str) -> Option<&RuleId> {
        let mut all = self.all_local_limits();
        all.find(|(_, limits)| limits.derived.contains(id)).map(|(general, _)| general)
    }

    /// The ID by which people know a rule.
    pub fn written_id<'a>(&'a self, id: &'a RuleId) -> &'a RuleId {
        self.derived_from(id.as_str()).unwrap_or(id)
    }

    /// `None` unless the rule is derived.
    pub fn derivation(&self, rule: &AccessRule) -> Option<Derivation<'_>> {
        let general = self.derived_from(rule.id.as_str())?;
        let in_force =
            self.local_limits(general)?.in_force(rule.terms.bounds.not_before.unwrap_or_default());
        let limit = rule.terms.at.first().and_then(|place| in_force.get(place)).copied();
        Some(Derivation { general, limit })
    }

    /// A rule as it was written. `None` if it is derived.
    pub fn written_rule(&self, id: &RuleId) -> Option<Arc<AccessRule>> {
        let stored = self.rules.get(id.as_str())?;
        match self.local_limits(id) {
            Some(limits) => Some(limits.written_rule(stored)),
            None => self.derived_from(id.as_str()).is_none().then(|| stored.clone()),
        }
    }

    /// All rules as they were written, in the order of their IDs.
    pub fn written_rules(&self) -> impl Iterator<Item = Arc<AccessRule>> {
        self.rules.iter().filter_map(|rule| self.written_rule(&rule.id))
    }
}

impl State {
    /// The state with an organisation's rules and limits as they were written. It is what a policy
    /// file describes, and would decide wrongly.
    pub fn as_written(&self, code: &OrgCode) -> Cow<'_, Self> {
        let mut state = Cow::Borrowed(self);
        let Some(org) = self.orgs.get(code) else { return state };

        for (id, limits) in org.all_local_limits() {
            let state = state.to_mut();
            limits.derived.iter().for_each(|id| state.remove(&AccessRule::object_id(code, id)));

            let ids = [AccessRule::object_id(code, id), LocalLimits::object_id(code, id)];
            for object in ids.iter().filter_map(|id| self.get(id)) {
                state.put(&written_object(&object, limits));
            }
        }
        state
    }
}

/// The changes of one commit, as changes of rules and limits as they were written. A commit that
/// changes anything derived also has the attachment, so this needs no state.
pub fn written_changes(changes: &[Delta]) -> Cow<'_, [Delta]> {
    let before = Side::new(changes.iter().filter_map(|change| change.before.as_ref()));
    let after = Side::new(changes.iter().filter_map(|change| change.after.as_ref()));
    if before.0.is_empty() && after.0.is_empty() {
        return Cow::Borrowed(changes);
    }

    let written = changes.iter().map(|change| Delta {
        before: change.before.as_ref().and_then(|object| before.written(object)),
        after: change.after.as_ref().and_then(|object| after.written(object)),
    });
    written.filter(|change| content(&change.before) != content(&change.after)).collect()
}

/// The limits on one side of some changes, by organisation and rule.
struct Side<'a>(BTreeMap<(&'a OrgCode, RuleId), &'a LocalLimits>);

impl<'a> Side<'a> {
    fn new(objects: impl Iterator<Item = &'a Object>) -> Self {
        let limits = objects.filter_map(|object| {
            let (rule, limits) = object.local_limits()?;
            Some(((object.org()?, rule), limits))
        });
        Self(limits.collect())
    }

    /// `None` for a derived rule.
    fn written(&self, object: &Object) -> Option<Object> {
        if let Some((_, limits)) = object.local_limits() {
            return Some(written_object(object, limits));
        }
        let Object::Rule(rule) = object else { return Some(object.clone()) };

        for ((_, general), limits) in self.0.iter().filter(|((org, _), _)| **org == rule.org) {
            if *general == rule.id {
                return Some(written_object(object, limits));
            }
            if limits.derived.contains(&rule.id) {
                return None;
            }
        }
        Some(object.clone())
    }
}

/// The written form of a general rule, or of the attachment with its limits.
fn written_object(object: &Object, limits: &LocalLimits) -> Object {
    match object {
        Object::Rule(rule) => Object::Rule(limits.written_rule(rule)),
        Object::Attachment(attachment) => {
            let value = AttachmentValue::Limits(LocalLimits::new(limits.limits.iter().cloned()));
            Attachment { value, ..Attachment::clone(attachment) }.into()
        }
        other => other.clone(),
    }
}

fn content(object: &Option<Object>) -> Option<Object> {
    let mut object = object.clone()?;
    *object.meta_mut() = Meta::default();
    Some(object)
}
