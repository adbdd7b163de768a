//! Keeps other people's places out of previews, warnings, rejections and pending work (UM-3).
//!
//! A change at one's own places can concern others, as when a lent cashier is suspended. Messages
//! are redacted when they leave planning, so that no rule has to know who will read its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::Command;
use bailiwick_model::mentions;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::Object;
use bailiwick_model::outcome::Rejection;
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use super::requirements::parent_places;
use super::rights::AdminRights;
use super::rule_view::RuleView;
use super::visibility::Viewer;

const HIDDEN: &str = "a place that you cannot see";

/// The places that may be named to a viewer: those within, around and across their own, and those
/// that a command names which the viewer has sent or can read. A place that does not exist is hidden
/// too, so that the two cannot be told apart.
#[derive(Clone, Debug)]
pub struct PlaceView {
    org: Arc<OrgState>,
    own: RuleView,
    named: BTreeSet<String>,
}

impl PlaceView {
    /// `None` if no place is hidden.
    pub fn of(viewer: &Viewer, state: &State) -> Option<Self> {
        Self::for_user(&viewer.admin_rights(state)?)
    }

    pub(super) fn for_user(rights: &AdminRights<'_>) -> Option<Self> {
        let own = RuleView::for_user(rights)?;
        let org = rights.state.orgs.get(&rights.user.org)?.clone();
        Some(Self { org, own, named: BTreeSet::new() })
    }

    /// Also shows the places that a command names.
    #[must_use]
    pub fn with_command(mut self, command: &Command) -> Self {
        self.named.extend(mentions::codes_in(command));
        if let Command::Approve { proposal, .. } = command
            && let Some(approved) = self.org.proposals.get(proposal)
        {
            self.named.extend(mentions::codes_in(&**approved.requested()));
        }
        self
    }

    pub fn hides(&self, place: &Place) -> bool {
        !self.named.contains(place.code()) && !self.own.meets(&self.org, place)
    }

    /// Whether an object names a hidden place, in an assignment or as its parent.
    pub fn hides_any_in(&self, object: &Object) -> bool {
        let parents = parent_places(object).into_iter().flat_map(|(_, all)| all).flatten();
        mentions::in_value(object).into_iter().chain(parents).any(|place| self.hides(&place))
    }

    /// Replaces the hidden places in a message.
    pub fn redact(&self, message: &str) -> Arc<str> {
        let hidden = mentions::in_text(message).filter(|(_, place)| self.hides(place));

        let mut redacted = String::new();
        let mut copied = 0;
        for (range, _) in hidden {
            redacted.push_str(message.get(copied..range.start).unwrap_or_default());
            redacted.push_str(HIDDEN);
            copied = range.end;
        }
        redacted.push_str(message.get(copied..).unwrap_or_default());
        redacted.into()
    }

    /// Redacts messages, and drops those that differed only in their places.
    pub fn redact_all(&self, messages: &mut Vec<Arc<str>>) {
        *messages = messages.iter().map(|message| self.redact(message)).unique().collect();
    }

    pub fn redact_rejection(&self, rejection: &mut Rejection) {
        rejection.message = self.redact(&rejection.message);
        self.redact_all(&mut rejection.examples);
    }

    /// Whether someone else's command is about a hidden place. The rights at such a place are
    /// checked only when the command is planned.
    pub(super) fn hides_command(&self, command: &Command) -> bool {
        let mut existing = mentions::in_value(command);
        existing.retain(|place| place.is_known(&self.org));
        existing.iter().any(|place| self.hides(place)) || self.hides_rows(&Mutation::from(command))
    }

    /// Whether a mutation creates a place where the viewer does not see it, or moves one there.
    fn hides_rows(&self, mutation: &Mutation) -> bool {
        match mutation {
            Mutation::Schedule { scheduled, .. } => self.hides_rows(&scheduled.mutation),
            Mutation::Compound { parts, .. } => parts.iter().any(|part| self.hides_rows(part)),
            Mutation::Basic(Command::PutZones { rows, .. }) => rows.iter().any(|row| {
                let parent = row.parent.value().cloned().map(Place::Zone);
                self.hides_row(&Place::Zone(row.code.clone()), &[parent])
            }),
            Mutation::Basic(Command::PutConcepts { rows, .. }) => rows.iter().any(|row| {
                let parent = row.parent.value().cloned().map(Place::Concept);
                self.hides_row(&Place::Concept(row.code.clone()), &[parent])
            }),
            Mutation::Basic(Command::PutStores { rows, .. }) => rows.iter().any(|row| {
                let zone = row.zone.value().cloned().map(Place::Zone);
                let concept = row.concept.value().cloned().map(Place::Concept);
                self.hides_row(&Place::Store(row.code.clone()), &[zone, concept])
            }),
            _other => false,
        }
    }

    fn hides_row(&self, place: &Place, parents: &[Option<Place>]) -> bool {
        let is_new_root = !place.is_known(&self.org) && parents.iter().all(Option::is_none);
        is_new_root || parents.iter().flatten().any(|parent| self.hides(parent))
    }
}
