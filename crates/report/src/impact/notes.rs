//! What a preview needs besides an impact. It is kept apart because an impact is a released type,
//! and releases must agree on its digest.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::ids::ObjectId;
use bailiwick_model::report::wording::among;

use super::RelevantExamples;
use super::losses::Loser;

/// The start of a warning about a loss that the impact omits.
const UNCOUNTED: &str = "not counted in the impact";

/// Whether a preview's warning is about a loss that its impact omits. The outcome of the change does
/// not repeat such a warning.
pub fn is_uncounted_loss(warning: &str) -> bool {
    warning.starts_with(UNCOUNTED)
}

#[derive(Default)]
pub(crate) struct Notes {
    /// The actions that could not be compared exactly.
    pub overstated: Vec<String>,
    /// Examples of calls that new endpoints make ambiguous.
    pub ambiguous: BTreeSet<String>,
    /// The scopes and endpoints whose lists lose some of a user's own instances.
    pub narrowed_lists: BTreeSet<String>,
    /// The zones and concepts that permits replace with their open stores.
    pub expanded_places: BTreeSet<String>,
    /// The users who gain an administrative right, now or later.
    pub administrators: BTreeSet<ObjectId>,
    /// The users and applications who lose anything, now or later.
    pub losers: Vec<Loser>,
    pub examples: RelevantExamples,
}

impl Notes {
    pub fn warnings(&self) -> Vec<Arc<str>> {
        let mut warnings = Vec::new();
        if let Some(calls) = listed(&self.ambiguous) {
            warnings.push(format!(
                "{UNCOUNTED}: calls such as {calls} will be denied as `path_malformed`, because \
                 some servers would route them to a new endpoint; check that no client sends them"
            ));
        }

        if let Some(lists) = listed(&self.narrowed_lists) {
            warnings.push(format!(
                "{UNCOUNTED}: for some users, {lists} will list only the places where they may \
                 read all records, without their own records elsewhere; to list those, name the \
                 place in the request"
            ));
        }

        if let Some(places) = listed(&self.expanded_places) {
            warnings.push(format!(
                "{UNCOUNTED}: lists that are limited to {places} will cover only the open stores \
                 there; if your API has records of a zone or concept itself, use a list filter"
            ));
        }

        if let Some(actions) = listed(&self.overstated) {
            warnings.push(format!(
                "the rules of {actions} have too many combinations of tests to compare exactly: \
                 the preview may overstate gains and losses, but omits none"
            ));
        }
        warnings.into_iter().map(Arc::from).collect()
    }
}

/// Names the first items and counts the rest; `None` if there are none.
fn listed<'a>(items: impl IntoIterator<Item = &'a String>) -> Option<String> {
    let items = Vec::from_iter(items);
    (!items.is_empty()).then(|| among(&items, items.len() as u64))
}
