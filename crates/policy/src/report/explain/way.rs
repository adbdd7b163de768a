//! A grant that was tried, in the form in which it is sent. Consoles and scripts read its texts.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::decide::evaluate::{Attempt, Basis};
use crate::decide::request::{Obligations, Reason};
use crate::model::ids::{PrivilegeId, ScopeId};
use crate::model::place::Place;
use crate::model::reach::Reach;
use crate::model::scopes::HeldScope;
use crate::model::state::OrgState;

/// A grant that was tried, with its result.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Way {
    /// What would permit: `scope:…`, `rule:…`, `permission:…`, `privilege:…`, `access-group:…` or
    /// `owner`.
    pub what: Arc<str>,
    /// The assignments by which the subject holds it, starting from the subject; empty if the
    /// subject doesn't hold it.
    #[serde(default)]
    pub through: Vec<Arc<str>>,
    /// Where it is held; empty means the whole org.
    #[serde(default)]
    pub places: Vec<Place>,
    /// The decision that this grant alone would give.
    pub reason: Reason,
    /// Obligations of a permit by this grant.
    #[serde(default)]
    pub obligations: Obligations,
    /// The places where a permit by this grant holds, if it has the obligation `places`. With
    /// `store_inactive`, the closed places where it would hold.
    #[serde(default)]
    pub limits: Vec<Place>,
    /// Whether the grant holds at the requested place, but the place is outside the subject's own
    /// places (UM-2).
    #[serde(default)]
    pub beyond_own: bool,
}

impl Way {
    pub(super) fn new(org: &OrgState, attempt: &Attempt<'_>) -> Self {
        let (what, mut through, places) = match &attempt.basis {
            Basis::Owner => ("owner".to_owned(), Vec::new(), &[][..]),
            Basis::Scope(held) => (format!("scope:{}", held.scope), through(held), &*held.places),
            Basis::ScopeNotHeld(scope) => (format!("scope:{scope}"), Vec::new(), &[][..]),
            Basis::Rule(held) => {
                let group = held.membership.map(|it| format!("user-group:{}", it.group));
                let through = vec![group.as_deref().unwrap_or("owner").into()];
                (format!("rule:{}", held.rule.id), through, held.rule.terms.at.as_slice())
            }
            Basis::RuleNotHeld(rule) => (format!("rule:{}", rule.id), Vec::new(), &[][..]),
            Basis::EveryScope(scopes, each) => {
                let through = each
                    .iter()
                    .filter(|_| attempt.permits())
                    .flat_map(|one| Self::new(org, one).through)
                    .collect();
                (
                    format!("scope:{}", joined(scopes.iter().map(ScopeId::as_str), "+")),
                    through,
                    &[][..],
                )
            }
            Basis::Permission(permission, set) => {
                let group = set.and_then(|set| set.group).map(|id| format!("user-group:{id}"));
                let grant = set.map(|set| set.grant);
                let set = grant.map(|grant| format!("permission-set:{}", grant.set));
                (
                    format!("permission:{permission}"),
                    group.into_iter().chain(set).map(Into::into).collect(),
                    grant.map_or(&[][..], |grant| &grant.places),
                )
            }
            Basis::Privilege(rights, role) => {
                let through =
                    role.iter().map(|role| format!("role:{}", role.role).into()).collect();
                (
                    format!(
                        "privilege:{}",
                        joined(rights.iter().map(|right| PrivilegeId::as_str(right)), "|")
                    ),
                    through,
                    &[][..],
                )
            }
            Basis::Group(Some(group)) => {
                (format!("access-group:{}", group.name), Vec::new(), &[][..])
            }
            Basis::Group(None) => ("access-group".to_owned(), Vec::new(), &[][..]),
        };

        let mut places = places.to_vec();
        if let Some(place) = attempt.member_at {
            through.insert(0, format!("a membership at {place}").into());
            // Without an overlap, the places of the grant show why it holds nowhere.
            let membership = Reach::of_places(std::slice::from_ref(place));
            places = Reach::of_grant(&places).and(org, &membership).into_grant().unwrap_or(places);
        }

        let limits =
            if let Reach::At(places) = &attempt.reach { places.clone() } else { Vec::new() };
        let (reason, obligations, beyond_own) =
            (attempt.reason, attempt.obligations, attempt.beyond_own);
        Self { what: what.into(), through, places, reason, obligations, limits, beyond_own }
    }
}

fn joined<'a>(all: impl Iterator<Item = &'a str>, between: &str) -> String {
    all.collect::<Vec<_>>().join(between)
}

/// Returns the assignments by which a scope is held.
fn through(held: &HeldScope) -> Vec<Arc<str>> {
    let group = held.group.as_ref().map(|group| format!("user-group:{group}"));
    let control = match (&held.control, &held.group) {
        (Some(control), _) => format!("access-control:{control}"),
        (None, Some(_)) => "the platform's default scopes".to_owned(),
        (None, None) => "the application's credential".to_owned(),
    };
    let implied = held.implied_by.as_ref().map(|scope| format!("scope:{scope}"));
    group.into_iter().chain([control]).chain(implied).map(Into::into).collect()
}
