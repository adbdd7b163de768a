//! The policy at one revision, ready to answer checks.

use bailiwick_model::ids::Revision;
use bailiwick_model::state::State;

use super::index::Index;

/// An immutable state together with its index. Everything read from one view is of one revision.
#[derive(Clone, Debug)]
pub struct PolicyView {
    /// The whole policy.
    pub state: State,
    /// The projection of `state` that checks read.
    pub index: Index,
    /// The revision of `state`.
    pub revision: Revision,
}

impl PolicyView {
    /// Builds the index for a state. This reads every object.
    pub fn new(state: State) -> Self {
        Self::with_index(Index::build(&state), state)
    }

    /// Pairs a state with the index that was built or advanced for it.
    pub fn with_index(index: Index, state: State) -> Self {
        Self { revision: state.revision, state, index }
    }
}
