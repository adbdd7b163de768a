//! Chooses the rights that a preview names first.
//!
//! A digest covers the examples of an impact, and nodes of different releases must agree on it. The
//! most relevant rights are therefore added to those examples only after the digest is computed.

use std::collections::BTreeSet;

use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::Audience;
use bailiwick_model::platform::Platform;
use bailiwick_model::report::entitlements::{Entitlement, What};
use bailiwick_model::report::impact::PeopleRow;

use super::difference::Difference;

/// The rows that get examples by relevance. This is about as many full rows as fit into a reply.
const ROWS_RANKED: usize = 1_000;

/// The kinds of rights, starting with the one that matters most to a reader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Relevance {
    Administration,
    Action,
    Permission,
    Scope,
    Endpoint,
    /// A default scope or a navigation node, which comes with other rights.
    Incidental,
}

impl Relevance {
    pub fn of(right: &Entitlement, platform: &Platform) -> Self {
        let defaults = platform.defaults_of(Audience::Employee);
        match &right.what {
            What::Everything | What::StandardUsers => Self::Administration,
            What::Node(_) if right.what.manages_users() => Self::Administration,
            What::Node(_) if right.what.is_action() => Self::Action,
            What::Permission(_) => Self::Permission,
            What::Scope(scope, ..) if !defaults.contains(scope) => Self::Scope,
            What::Endpoint(_) => Self::Endpoint,
            What::Scope(..) | What::Node(_) => Self::Incidental,
        }
    }
}

/// The most relevant losses and gains of the first rows about people, in the order of those rows.
#[derive(Clone, Debug, Default)]
pub struct RelevantExamples(Vec<[Vec<Entitlement>; 2]>);

impl RelevantExamples {
    /// Adds these to the examples of their rows, which keep all that released nodes send.
    pub fn append_to(self, rows: &mut [PeopleRow]) {
        for (row, [lost, gained]) in rows.iter_mut().zip(self.0) {
            append_new(&mut row.lost_examples, lost);
            append_new(&mut row.gained_examples, gained);
        }
    }

    pub(super) fn add_row(
        &mut self,
        Difference { lost, gained }: &Difference,
        platform: &Platform,
    ) {
        if self.0.len() < ROWS_RANKED {
            self.0.push([lost, gained].map(|rights| most_relevant(rights, platform)));
        }
    }
}

fn append_new(listed: &mut Vec<Entitlement>, mut rights: Vec<Entitlement>) {
    rights.retain(|right| !listed.contains(right));
    listed.extend(rights);
}

fn most_relevant(rights: &BTreeSet<Entitlement>, platform: &Platform) -> Vec<Entitlement> {
    let mut ranked = Vec::from_iter(rights.iter().map(|it| (Relevance::of(it, platform), it)));

    // One scope can give many actions, which would leave no room for permissions and scopes.
    let actions = ranked.iter_mut().filter(|(relevance, _)| *relevance == Relevance::Action);
    for (relevance, _) in actions.skip(EXAMPLES_MAX / 2) {
        *relevance = Relevance::Endpoint;
    }

    ranked.sort_by_key(|(relevance, _)| *relevance);
    ranked.into_iter().take(EXAMPLES_MAX).map(|(_, right)| right.clone()).collect()
}
