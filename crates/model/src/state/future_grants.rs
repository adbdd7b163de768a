//! Removes the grants that have not started, for a follower whose clock may be ahead.

use std::sync::Arc;

use super::State;
use crate::ids::{ObjectId, Tick};
use crate::object::{AttachmentValue, Object};
use crate::place::Bounds;

impl State {
    /// The starts and ends of periods after a moment, in order, each with its object.
    pub fn flips_after(&self, moment: Tick) -> impl Iterator<Item = &(Tick, ObjectId)> {
        self.moments.range((Tick(moment.0.saturating_add(1)), ObjectId::Cluster)..)
    }

    /// The state in which time after `moment` only ends grants.
    pub fn without_grants_after(&self, moment: Tick) -> Self {
        let mut state = self.clone();
        for (_, id) in self.flips_after(moment) {
            match self.get(id).and_then(|object| started_part(object, moment)) {
                Some(object) => state.put(&object),
                None => state.remove(id),
            }
        }
        state
    }
}

/// Covers each kind of object for which `bounds_of` returns a start.
fn started_part(mut object: Object, moment: Tick) -> Option<Object> {
    let has_started = |bounds: Bounds| bounds.not_before.is_none_or(|start| start <= moment);

    match &mut object {
        Object::User(user) => {
            let mut more = user.more().clone();
            more.groups.retain(|it| has_started(it.bounds));
            more.sets.retain(|it| has_started(it.bounds));
            more.roles.retain(|it| has_started(it.bounds));
            *user = Arc::new(user.with_more(more));
        }
        Object::UserGroup(group) => {
            Arc::make_mut(&mut Arc::make_mut(group).controls).retain(|it| has_started(it.bounds));
        }
        Object::Application(application) => {
            let roles = Arc::make_mut(&mut Arc::make_mut(application).roles);
            roles.retain(|it| has_started(it.bounds));
        }
        // It must remain, because an application without any key is not locked out.
        Object::Credential(key) if !has_started(key.bounds) => Arc::make_mut(key).revoked = true,
        Object::Attachment(attachment) => match &mut Arc::make_mut(attachment).value {
            AttachmentValue::PermissionSets(all) => all.retain(|it| has_started(it.bounds)),
            AttachmentValue::TemporaryPlaces(all) => all.retain(|it| has_started(it.bounds)),
            AttachmentValue::PlacedMemberships(all) => all.retain(|it| has_started(it.bounds)),
            _without_periods => {}
        },
        Object::Rule(rule) if !has_started(rule.terms.bounds) => return None,
        _started => {}
    }
    Some(object)
}
