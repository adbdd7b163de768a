//! Derives the events in one object's history from audit log entries.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::ids::{ObjectId, Revision, Tick};
use bailiwick_model::object::{AttachmentKind, Delta, Object};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::place::Bounds;
use bailiwick_model::relations::{Relation, changes_group_sets, relations_of, sides};
pub use bailiwick_model::report::history::HistoryEvent;
use bailiwick_model::state::{OrgState, State};

use super::wording::{Action, Difference, Holder, describe};
use crate::history::{advances_clock, audit_part};

/// The history of one object, as one viewer sees it.
pub struct ObjectHistory<'a> {
    state: &'a State,
    viewer: &'a Viewer,
    object: ObjectId,
    /// The visible user groups that have ever had the object, if it is a permission set.
    carriers: BTreeMap<ObjectId, Carrier>,
    /// The holders that still store an expired relation, by its end.
    expired: BTreeMap<Tick, Vec<Object>>,
}

/// The time limits of a user group's assignments of the set. They are empty while it has none.
#[derive(Default)]
struct Carrier {
    /// Before each entry that changed them.
    before: BTreeMap<Revision, Vec<Bounds>>,
    current: Vec<Bounds>,
}

impl Carrier {
    /// Whether the group has an unexpired assignment at a time, from just before a revision.
    fn has_set(&self, before: Revision, at: Tick) -> bool {
        let limits = self.before.range(before..).next().map_or(&self.current, |(_, it)| it);
        limits.iter().any(|bounds| bounds.not_after.is_none_or(|end| at < end))
    }
}

impl<'a> ObjectHistory<'a> {
    /// If the object is a permission set, `group_rows` must include all entries that changed its
    /// assignments to user groups. The first error among them is returned.
    pub fn new<E>(
        state: &'a State,
        viewer: &'a Viewer,
        object: ObjectId,
        group_rows: impl IntoIterator<Item = Result<AuditRow, E>>,
    ) -> Result<Self, E> {
        let carriers = BTreeMap::new();
        let expired = BTreeMap::new();
        let mut history = Self { state, viewer, object, carriers, expired };
        let Some(org) = history.object.org().and_then(|org| state.orgs.get(org)) else {
            return Ok(history);
        };

        if let ObjectId::Set(code, set) = history.object.clone() {
            for row in group_rows {
                history.add_past_carriers(&row?);
            }
            for group in org.attachments.groups_with_set(set.as_str()) {
                let grants = org.attachments.group_sets(group).iter().filter(|it| it.set == set);
                let id = ObjectId::UserGroup(code.clone(), group.clone());
                history.carriers.entry(id).or_default().current =
                    grants.map(|grant| grant.bounds).collect();
            }
            let reads_all = viewer.reads_all(state, code.as_str());
            history.carriers.retain(|group, _| reads_all || visible(viewer, state, group));
        }

        history.find_expired(org);
        Ok(history)
    }

    /// The objects whose relations matter: this one, and the user groups that give it.
    pub fn targets(&self) -> impl Iterator<Item = &ObjectId> {
        std::iter::once(&self.object).chain(self.carriers.keys())
    }

    /// Whether entries that advance the clock can have events.
    pub fn has_expiries(&self) -> bool {
        !self.expired.is_empty()
    }

    /// The events of one change. The caller must have restricted the entry to what the viewer sees.
    pub fn events(&self, row: &AuditRow, change: &Delta) -> Vec<HistoryEvent> {
        let [before, after] = sides(change);
        let is_wanted = |it: &&Relation| self.is_target(&it.target);
        let removed: Vec<&Relation> = before.difference(&after).filter(is_wanted).collect();
        let added: Vec<&Relation> = after.difference(&before).filter(is_wanted).collect();

        if removed.is_empty() && added.is_empty() {
            return Vec::new();
        }
        let Some(holder) = Holder::from_change(self.state, change) else { return Vec::new() };

        let mut replaced: BTreeMap<_, Vec<&Relation>> = BTreeMap::new();
        for relation in removed {
            replaced.entry((&relation.target, &relation.place)).or_default().push(relation);
        }
        let mut found = Vec::new();
        for relation in added {
            let old = replaced.get_mut(&(&relation.target, &relation.place)).and_then(Vec::pop);
            found.push((old.map_or(Action::Added, |old| Action::Changed(old.terms)), relation));
        }
        found.extend(replaced.into_values().flatten().map(|relation| (Action::Removed, relation)));

        // A store has one zone, concept and access group, so any other is where it came from or
        // went.
        let alternative = before
            .symmetric_difference(&after)
            .filter(|it| !it.terms.is_trial)
            .map(|it| &it.target)
            .find(|other| **other != self.object && other.kind() == self.object.kind());
        self.describe_all(row, &holder, found, alternative)
    }

    /// The relations that an unrestricted entry let expire, as far as the viewer sees their
    /// holders.
    ///
    /// An expiry changes only the clock, so it is known for as long as the holder stores the
    /// relation. The event that removes an expired relation says when it expired.
    pub fn expiries(&self, row: &AuditRow) -> Vec<HistoryEvent> {
        let Some(to) = advances_clock(row) else { return Vec::new() };
        let from = row.changes.iter().find_map(|change| match &change.before {
            Some(Object::Clock(clock)) => Some(clock.tick),
            _other => None,
        });

        let mut events = Vec::new();
        let due = self.expired.range(..=to).rev().take_while(|(end, _)| Some(**end) > from);
        for (end, holders) in due {
            let unchanged =
                |it: &Object| Delta { before: Some(it.clone()), after: Some(it.clone()) };
            let changes = holders.iter().map(unchanged).collect();
            let probe = AuditRow { org: self.object.org().cloned(), changes, ..row.clone() };
            let seen = audit_part(self.viewer, self.state, probe);
            for change in seen.iter().flat_map(|row| &row.changes) {
                let Some(holder) = Holder::from_change(self.state, change) else { continue };
                let [_, relations] = sides(change);
                let found = relations
                    .iter()
                    .filter(|it| self.is_target(&it.target))
                    .filter(|it| it.terms.bounds.not_after == Some(*end))
                    .map(|relation| (Action::Expired, relation));
                events.extend(self.describe_all(row, &holder, found.collect(), None));
            }
        }
        events
    }

    fn is_target(&self, id: &ObjectId) -> bool {
        *id == self.object || self.carriers.contains_key(id)
    }

    /// Makes one event of the relations that differ only in their place.
    fn describe_all(
        &self,
        row: &AuditRow,
        holder: &Holder,
        found: Vec<(Action, &Relation)>,
        alternative: Option<&ObjectId>,
    ) -> Vec<HistoryEvent> {
        let mut grouped: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (action, relation) in found {
            let places = grouped.entry((action, &relation.target, relation.terms)).or_default();
            places.extend(relation.place.as_ref());
        }

        let mut events = Vec::new();
        for ((action, target, terms), places) in grouped {
            let carrier = self.carriers.get(target);
            let (revision, at) = match action {
                Action::Added | Action::Changed(_) => {
                    (Revision(row.revision.0.saturating_add(1)), row.at)
                }
                Action::Removed => (row.revision, row.at),
                Action::Expired => (row.revision, terms.bounds.not_after.unwrap_or(row.at)),
            };

            let is_member = matches!(holder.id, ObjectId::User(..));
            if carrier.is_some_and(|carrier| !is_member || !carrier.has_set(revision, at)) {
                continue;
            }

            let through = carrier.map(|_| target);
            let object = &self.object;
            let difference = Difference { object, action, places, terms, through, alternative };
            events.push(HistoryEvent {
                revision: row.revision,
                subject: holder.id.to_string(),
                action: action.code().to_owned(),
                through: through.map(ToString::to_string),
                text: describe(holder, &difference, row.at),
            });
        }
        events
    }

    fn add_past_carriers(&mut self, row: &AuditRow) {
        for change in row.changes.iter().filter(|change| changes_group_sets(change)) {
            let Some((_, group)) = change.attachment_key() else { continue };
            let [before, after] = sides(change).map(|side| {
                let of_set = side.into_iter().filter(|it| it.target == self.object);
                of_set.map(|it| it.terms.bounds).collect::<BTreeSet<Bounds>>()
            });
            if change.org() == self.object.org() && before != after {
                let carrier = self.carriers.entry(group).or_default();
                carrier.before.insert(row.revision, before.into_iter().collect());
            }
        }
    }

    fn find_expired(&mut self, org: &OrgState) {
        let users = org.users.values().cloned().map(Object::User);
        let placed = org.attachments.all_placed_memberships().filter_map(|(user, _)| {
            let user = ObjectId::User(org.org.org.clone(), user.clone());
            org.attachments.get(&user, AttachmentKind::PlacedMemberships).cloned().map(Object::from)
        });

        let holders: Vec<Object> = match &self.object {
            ObjectId::UserGroup(_, group) => {
                let rules = org
                    .rules
                    .of_group(group)
                    .filter_map(|rule| org.written_rule(&rule.id))
                    .map(Object::Rule);
                users.chain(placed).chain(rules).collect()
            }
            ObjectId::Control(..) => {
                org.user_groups.values().cloned().map(Object::UserGroup).collect()
            }
            ObjectId::Role(..) => {
                users.chain(org.applications.values().cloned().map(Object::Application)).collect()
            }
            ObjectId::Set(..) => {
                let of_group = |id| org.attachments.get(id, AttachmentKind::PermissionSets);
                let groups = self.carriers.keys().filter_map(of_group);
                users.chain(placed).chain(groups.cloned().map(Object::from)).collect()
            }
            _ => Vec::new(),
        };
        for holder in holders {
            let ends: BTreeSet<Tick> = relations_of(&holder)
                .into_iter()
                .filter(|relation| self.is_target(&relation.target))
                .filter_map(|relation| relation.terms.bounds.not_after)
                .filter(|end| holder.meta().created_at <= *end && *end <= self.state.clock)
                .collect();
            for end in ends {
                self.expired.entry(end).or_default().push(holder.clone());
            }
        }
    }
}
