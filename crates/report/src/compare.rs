//! Compares two subjects: what one of them may do and the other may not, or what both may do under
//! different conditions.
//!
//! Compares the results of `what_can` for each, so it reveals nothing more than these. Which set,
//! control or role grants an access is left out: the same access granted in another way counts as
//! equal.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::report::actions::ActionRight;
use bailiwick_model::report::what_can::WhatCan;
use bailiwick_model::request::Reason;

/// The kind of access that is compared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Kind {
    /// A call, by method and template.
    Endpoint,
    /// An action on a sub-module.
    Permission,
    /// The use of a scope.
    Scope,
    /// A node of the navigation tree.
    Node,
    /// A privilege of an application.
    Privilege,
    /// An action that a rule permits, with its tests, or a user group that an admin may assign.
    Action,
}

impl Kind {
    /// Returns the kind's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Endpoint => "endpoint",
            Self::Permission => "permission",
            Self::Scope => "scope",
            Self::Node => "node",
            Self::Privilege => "privilege",
            Self::Action => "action",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The conditions under which something may be done.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Terms {
    /// The places; empty if places don't matter.
    pub places: BTreeSet<Place>,
    pub bounds: Bounds,
    /// The obligations of a call, `observed` if it is only permitted because the store is open,
    /// and how a navigation node opens.
    pub words: BTreeSet<&'static str>,
}

/// Something that the two subjects may not do in the same way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// What kind of thing.
    pub kind: Kind,
    /// Its name: `GET /v2/customers/{}`, `Loyalty+/Basic:view`, `order.order_read`.
    pub name: Arc<str>,
    /// The conditions for the first subject; empty if it may not do this.
    pub first: BTreeSet<Terms>,
    /// The conditions for the second subject; empty if it may not do this.
    pub second: BTreeSet<Terms>,
}

/// What differs between two subjects.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Comparison {
    /// For each subject, the reason why it may do nothing at all.
    pub closed: [Option<Reason>; 2],
    /// What differs, by kind and name.
    pub differences: Vec<Difference>,
    /// Number of things that both may do under the same conditions.
    pub alike: usize,
}

type Rights = BTreeMap<(Kind, Arc<str>), BTreeSet<Terms>>;

/// Compares what two subjects may do.
pub fn compare(first: &WhatCan, second: &WhatCan) -> Comparison {
    compare_with_rules([first, second], [&[], &[]])
}

/// Like [`compare`], and also compares the rules among each subject's actions. The rows of action
/// tables are compared by their scopes.
pub fn compare_with_rules(
    [first, second]: [&WhatCan; 2],
    [first_actions, second_actions]: [&[ActionRight]; 2],
) -> Comparison {
    let mine = rights(first, first_actions);
    let theirs = rights(second, second_actions);
    let names: BTreeSet<_> = mine.keys().chain(theirs.keys()).collect();

    let mut comparison =
        Comparison { closed: [first.closed, second.closed], ..Comparison::default() };
    for key in names {
        let [first, second] = [&mine, &theirs].map(|of| of.get(key).cloned().unwrap_or_default());
        if first == second {
            comparison.alike += 1;
        } else {
            comparison.differences.push(Difference {
                kind: key.0,
                name: key.1.clone(),
                first,
                second,
            });
        }
    }

    comparison
}

fn rights(can: &WhatCan, actions: &[ActionRight]) -> Rights {
    let WhatCan { closed: _, endpoints, permissions, scopes, nodes, privileges } = can;
    let mut all = Rights::new();

    for row in endpoints {
        let observed = row.decision.would_deny.map(|_| "observed");
        let words = row
            .decision
            .obligations
            .names()
            .chain(observed)
            .chain(row.extensions_only.then_some("extensions_only"))
            .collect();
        all.entry((Kind::Endpoint, row.endpoint.as_str().into()))
            .or_default()
            .insert(Terms { words, ..Terms::default() });
    }

    for row in permissions {
        for action in row.actions.each() {
            add_right(
                &mut all,
                Kind::Permission,
                format!("{}:{action}", row.module),
                &row.places,
                row.bounds,
            );
        }
    }

    for row in scopes {
        let everywhere = [Place::Org];
        add_right(
            &mut all,
            Kind::Scope,
            row.scope.to_string(),
            if row.places.is_empty() { &everywhere } else { &row.places },
            row.bounds,
        );
    }

    for row in nodes {
        let words = [if row.full { "full" } else { "empty" }]
            .into_iter()
            .chain(row.limited.then_some("only_at_places"))
            .collect();
        all.entry((Kind::Node, row.node.clone()))
            .or_default()
            .insert(Terms { words, ..Terms::default() });
    }

    for row in privileges {
        add_right(&mut all, Kind::Privilege, row.privilege.to_string(), &[], row.bounds);
    }

    for right in actions.iter().filter(|right| right.rule.is_some() || right.assigns.is_some()) {
        add_right(&mut all, Kind::Action, right.to_string(), &right.places, right.bounds);
    }

    all
}

/// Adds an access at places. Places with the same time limits form one set, and the whole org
/// replaces all others in it.
fn add_right(all: &mut Rights, kind: Kind, name: String, places: &[Place], bounds: Bounds) {
    let ways = all.entry((kind, name.into())).or_default();
    let mut terms = ways
        .iter()
        .find(|terms| terms.bounds == bounds)
        .cloned()
        .unwrap_or(Terms { bounds, ..Terms::default() });
    ways.remove(&terms);
    terms.places.extend(places.iter().cloned());
    if terms.places.contains(&Place::Org) {
        terms.places = BTreeSet::from([Place::Org]);
    }
    ways.insert(terms);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::what_can::{NodeCan, PermissionCan};
    use bailiwick_model::permission::Actions;

    fn permission(set: &str, actions: &str, places: &[&str]) -> PermissionCan {
        let places = places.iter().map(|place| place.parse().expect("a place")).collect();
        let actions: Actions = actions.parse().expect("actions");
        PermissionCan {
            module: "Loyalty+/Basic".parse().expect("a module"),
            actions,
            set: Some(set.parse().expect("a set")),
            places,
            bounds: Bounds::ALWAYS,
        }
    }

    #[test]
    fn a_comparison_ignores_the_source_of_a_right() {
        let first = WhatCan {
            permissions: vec![
                permission("desk", "V", &["store:a"]),
                permission("care", "V", &["store:b"]),
            ],
            ..WhatCan::default()
        };
        let second = WhatCan {
            permissions: vec![permission("both", "V", &["store:b", "store:a"])],
            ..WhatCan::default()
        };
        assert_eq!(compare(&first, &second), Comparison { alike: 1, ..Comparison::default() });
        let everywhere = WhatCan {
            permissions: vec![
                permission("all", "V", &["org"]),
                permission("care", "V", &["store:b"]),
            ],
            ..WhatCan::default()
        };
        let places: Vec<String> = compare(&first, &everywhere)
            .differences
            .iter()
            .flat_map(|one| &one.second)
            .flat_map(|terms| &terms.places)
            .map(Place::to_string)
            .collect();
        assert_eq!(places, ["org"]);
    }

    #[test]
    fn a_comparison_lists_missing_rights_and_different_terms() {
        let node = |full| NodeCan { node: "order".into(), full, limited: false };
        let first = WhatCan {
            permissions: vec![permission("desk", "VE", &["org"])],
            nodes: vec![node(true)],
            ..WhatCan::default()
        };
        let second = WhatCan {
            permissions: vec![permission("desk", "V", &["org"])],
            nodes: vec![node(false)],
            ..WhatCan::default()
        };
        let found = compare(&first, &second);
        let told: Vec<(&str, &str, usize, usize)> = found
            .differences
            .iter()
            .map(|one| (one.kind.as_str(), &*one.name, one.first.len(), one.second.len()))
            .collect();
        assert_eq!(told, [("permission", "Loyalty+/Basic:edit", 1, 0), ("node", "order", 1, 1)]);
        assert_eq!(found.alike, 1, "viewing");
        // With the subjects exchanged, only the two sides are swapped.
        let turned = compare(&second, &first);
        assert!(found.differences.iter().zip(&turned.differences).all(|(one, other)| (
            &one.first,
            &one.second
        ) == (
            &other.second,
            &other.first
        )));
    }
}
