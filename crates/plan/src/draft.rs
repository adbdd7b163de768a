//! A plan in progress. Collects the changes to one state, leaves out those without effect, and
//! records who made them and when.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::erasure::Erasure;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision, Tick};
use bailiwick_model::limits::REVERT_CHANGES_MAX;
use bailiwick_model::object::{Attachment, AttachmentValue, Delta, Meta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

use super::Plan;

#[derive(Clone)]
pub(super) struct Draft<'a> {
    pub(super) state: &'a State,
    now: Tick,
    /// The label of the actor, which goes into the `Meta` of each changed object.
    author: Arc<str>,
    /// The revision that the plan would create.
    revision: Revision,
    changes: Vec<Delta>,
    reads: Vec<(ObjectId, Revision)>,
    warnings: Vec<Arc<str>>,
    erasure: Option<Erasure>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(state: &'a State, now: Tick, author: Arc<str>) -> Self {
        let revision = Revision(state.revision.0 + 1);
        Self {
            state,
            now,
            author,
            revision,
            changes: Vec::new(),
            reads: Vec::new(),
            warnings: Vec::new(),
            erasure: None,
        }
    }

    /// Returns the moment of replicated time at which the command is planned.
    pub(super) fn now(&self) -> Tick {
        self.now
    }

    /// Returns the moment `ms` milliseconds from now, for a time limit. Limits are compared with
    /// `State::clock`, which is ahead of `now` after a wrong clock has been corrected. A limit
    /// before it would never take effect.
    pub(super) fn later(&self, ms: u64) -> Tick {
        Tick(self.now.max(self.state.clock).0.saturating_add(ms))
    }

    /// The `Meta` of a new object.
    pub(super) fn new_meta(&self) -> Meta {
        self.new_meta_by(self.author.clone())
    }

    /// Like `new_meta`, with another creator. Built-in objects show the vendor (AG-13).
    pub(super) fn new_meta_by(&self, creator: Arc<str>) -> Meta {
        Meta {
            created_by: creator.clone(),
            created_at: self.now,
            updated_by: creator,
            updated_at: self.now,
            revision: self.revision,
        }
    }

    /// Adds or replaces an object. Does nothing if only its `Meta` differs. Settings that all have
    /// their defaults are removed instead, whichever command sets them. Otherwise two orgs with the
    /// same settings could differ in content.
    pub(super) fn put(&mut self, mut object: Object) {
        if let Object::Settings(settings) = &object
            && settings.is_blank()
        {
            return self.remove(&object.id());
        }

        let before = self.state.get(&object.id());
        if let Some(before) = &before {
            *object.meta_mut() = before.meta().clone();
            if *before == object {
                return;
            }

            self.stamp(&mut object);
        }
        self.changes.push(Delta { before, after: Some(object) });
    }

    /// Makes an object the first change, with only its `Meta` updated, unless it is changed anyway.
    pub(super) fn touch(&mut self, id: &ObjectId) {
        let is_changed = self.changes.iter().any(|change| change.id().as_ref() == Some(id));
        let Some(before) = self.state.get(id).filter(|_| !is_changed) else { return };

        let mut after = before.clone();
        self.stamp(&mut after);
        self.changes.insert(0, Delta { before: Some(before), after: Some(after) });
    }

    fn stamp(&self, object: &mut Object) {
        let meta = object.meta_mut();
        meta.updated_by = self.author.clone();
        meta.updated_at = self.now;
        meta.revision = self.revision;
    }

    /// Adds or replaces an attachment. An internal one is left out if the cluster cannot store it.
    pub(super) fn attach(&mut self, org: &OrgCode, target: ObjectId, value: AttachmentValue) {
        let kind = value.kind();
        if !kind.is_internal() || kind.min_version() <= self.state.cluster_version {
            self.put(Attachment { org: org.clone(), target, value, meta: self.new_meta() }.into());
        }
    }

    /// Removes an object.
    pub(super) fn remove(&mut self, id: &ObjectId) {
        if let Some(before) = self.state.get(id) {
            self.changes.push(Delta { before: Some(before), after: None });
        }
    }

    /// Adds or replaces an object, or removes it if there is none.
    pub(super) fn put_or_remove(&mut self, id: &ObjectId, object: Option<Object>) {
        match object {
            Some(object) => self.put(object),
            None => self.remove(id),
        }
    }

    /// Sets or removes objects, whatever the plan has done to them so far. An object that was
    /// already changed keeps its position among the changes.
    pub(super) fn rewrite(&mut self, mut objects: BTreeMap<ObjectId, Option<Object>>) {
        let rewritten: BTreeSet<ObjectId> = objects.keys().cloned().collect();
        for change in self.take_changes() {
            let Some(id) = change.id().filter(|id| rewritten.contains(id)) else {
                self.changes.push(change);
                continue;
            };
            if let Some(object) = objects.remove(&id) {
                self.put_or_remove(&id, object);
            }
        }

        for (id, object) in objects {
            self.put_or_remove(&id, object);
        }
    }

    /// Makes the plan erase a user.
    pub(super) fn erase(&mut self, erasure: Erasure) {
        self.erasure = Some(erasure);
    }

    /// The changes so far.
    pub(super) fn changes(&self) -> &[Delta] {
        &self.changes
    }

    /// Removes and returns the changes so far.
    pub(super) fn take_changes(&mut self) -> Vec<Delta> {
        std::mem::take(&mut self.changes)
    }

    pub(super) fn clear_warnings(&mut self) {
        self.warnings.clear();
    }

    /// Records that the plan depends on an object that it doesn't change.
    pub(super) fn read(&mut self, id: ObjectId) {
        let revision = self.state.get(&id).map_or(Revision(0), |o| o.meta().revision);
        self.reads.push((id, revision));
    }

    /// Adds the changes, reads and warnings of another plan on the same state.
    pub(super) fn take(&mut self, plan: Plan) {
        self.changes.extend(plan.changes);
        self.erasure = plan.erasure;
        self.depend_on(plan.reads, plan.warnings);
    }

    /// Adds the reads and warnings of another plan, without its changes.
    pub(super) fn depend_on(&mut self, reads: Vec<(ObjectId, Revision)>, warnings: Vec<Arc<str>>) {
        self.reads.extend(reads);
        self.warnings.extend(warnings);
    }

    pub(super) fn warn(&mut self, text: impl Into<Arc<str>>) {
        self.warnings.push(text.into());
    }

    /// Checks that an undo could reverse all changes.
    pub(super) fn can_be_undone(&self) -> Result<(), Rejection> {
        let changes = self.changes.len();
        if changes <= REVERT_CHANGES_MAX {
            return Ok(());
        }
        let message = format!(
            "the removal changes {changes} objects, but an undo can restore at most \
             {REVERT_CHANGES_MAX}: remove some of its assignments first"
        );
        Err(Rejection::new(RejectionCode::TooMany, message))
    }

    /// Turns the draft into a plan, which also depends on every object that it changes.
    pub(super) fn finish(mut self, actor_label: Arc<str>) -> Plan {
        for change in &self.changes {
            if let Some(id) = change.id() {
                let revision = change.before.as_ref().map_or(Revision(0), |o| o.meta().revision);
                self.reads.push((id, revision));
            }
        }
        self.reads.sort();
        self.reads.dedup();

        Plan {
            changes: self.changes,
            reads: self.reads,
            warnings: self.warnings,
            actor_label,
            erasure: self.erasure,
            after: None,
        }
    }
}
