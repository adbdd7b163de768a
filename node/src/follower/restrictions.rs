//! What a follower denies although its copy permits it.

use std::sync::Arc;

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::{Object, Store, User};
use bailiwick_policy::state::State;

use super::blocks::Blocks;
use super::clock::TimeRange;
use super::verify::Verified;
use crate::lease::Hash;

#[derive(Default)]
pub struct Restrictions {
    blocks: Blocks,
    latest: Option<Restricted>,
}

struct Restricted {
    parts: [Hash; 2],
    /// The first start or end of a period that may or may not have been reached.
    first_skipped: Option<Tick>,
    hides_time: bool,
    view: Arc<PolicyView>,
}

impl Restrictions {
    pub fn blocks(&self) -> &Blocks {
        &self.blocks
    }

    pub fn set_blocks(&mut self, blocks: Blocks) {
        *self = Self { blocks, latest: None };
    }

    /// Returns the copy with the blocked users suspended, and without the grants that may not have
    /// started.
    pub fn apply(&mut self, verified: &Verified, time: TimeRange) -> Arc<PolicyView> {
        let copy = &verified.view;
        let parts = verified.terms.parts;
        let next_flip = copy.state.flips_after(time.earliest).next().map(|(at, _)| *at);
        let first_skipped = next_flip.filter(|at| *at <= time.latest);
        let hides_time = time.is_continuous;

        self.latest.take_if(|it| {
            (it.parts, it.first_skipped, it.hides_time) != (parts, first_skipped, hides_time)
        });
        if let Some(latest) = &mut self.latest {
            return latest.view_at(copy.revision);
        }
        if first_skipped.is_none() && !hides_time && self.blocks.is_empty() {
            return copy.clone();
        }

        let mut state = copy.state.clone();
        for user in self.blocks.users(&copy.state) {
            state.put(&Object::User(Arc::new(User { active: false, ..user.clone() })));
        }
        if first_skipped.is_some() {
            state = state.without_grants_after(time.earliest);
        }
        if hides_time {
            // No test of the time or of the opening hours holds at a store without a time zone.
            for store in copy.state.orgs.values().flat_map(|org| org.stores.values()) {
                state.put(&Object::Store(Arc::new(Store { details: None, ..Store::clone(store) })));
            }
        }

        let view = Arc::new(PolicyView::new(state));
        self.latest = Some(Restricted { parts, first_skipped, hides_time, view: view.clone() });
        view
    }

    /// Forgets what was derived from a deleted copy.
    pub fn release(&mut self) {
        self.latest = None;
    }
}

impl Restricted {
    /// A lease for the same parts changes only the revision, which needs no new index.
    fn view_at(&mut self, revision: Revision) -> Arc<PolicyView> {
        if self.view.revision != revision {
            let state = State { revision, ..self.view.state.clone() };
            self.view = Arc::new(PolicyView::with_index(self.view.index.clone(), state));
        }
        self.view.clone()
    }
}
