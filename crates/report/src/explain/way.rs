//! Describes a grant that was tried. Consoles and scripts read its texts.

use std::sync::Arc;

use bailiwick_decide::evaluate::{Attempt, Basis};
use bailiwick_model::ids::{PrivilegeId, ScopeId};
use bailiwick_model::reach::Reach;
pub use bailiwick_model::report::explain::Way;
use bailiwick_model::scopes::HeldScope;
use bailiwick_model::state::OrgState;

pub(super) fn describe(org: &OrgState, attempt: &Attempt<'_>) -> Way {
    let (what, mut through, places) = match &attempt.basis {
        Basis::Owner => ("owner".to_owned(), Vec::new(), &[][..]),
        Basis::Scope(held) => (format!("scope:{}", held.scope), through(held), &*held.places),
        Basis::ScopeNotHeld(scope) => (format!("scope:{scope}"), Vec::new(), &[][..]),
        Basis::Rule(held) => {
            let group = held.membership.map(|it| format!("user-group:{}", it.group));
            let through = vec![group.as_deref().unwrap_or("owner").into()];
            let id = org.written_id(&held.rule.id);
            (format!("rule:{id}"), through, held.rule.terms.at.as_slice())
        }
        Basis::RuleNotHeld(rule) => {
            (format!("rule:{}", org.written_id(&rule.id)), Vec::new(), &[][..])
        }
        Basis::EveryScope(scopes, each) => {
            let through = each
                .iter()
                .filter(|_| attempt.permits())
                .flat_map(|one| describe(org, one).through)
                .collect();
            (format!("scope:{}", joined(scopes.iter().map(ScopeId::as_str), "+")), through, &[][..])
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
            let through = role.iter().map(|role| format!("role:{}", role.role).into()).collect();
            (
                format!(
                    "privilege:{}",
                    joined(rights.iter().map(|right| PrivilegeId::as_str(right)), "|")
                ),
                through,
                &[][..],
            )
        }
        Basis::Group(Some(group)) => (format!("access-group:{}", group.name), Vec::new(), &[][..]),
        Basis::Group(None) => ("access-group".to_owned(), Vec::new(), &[][..]),
    };

    let mut places = places.to_vec();
    if let Some(place) = attempt.member_at {
        through.insert(0, format!("a membership at {place}").into());
        // Without an overlap, the places of the grant show why it holds nowhere.
        let membership = Reach::of_places(std::slice::from_ref(place));
        places = Reach::of_grant(&places).and(org, &membership).into_grant().unwrap_or(places);
    }

    let limits = if let Reach::At(places) = &attempt.reach { places.clone() } else { Vec::new() };
    let reason = attempt.reason;
    let obligations = attempt.obligations;
    let beyond_own = attempt.beyond_own;
    Way { what: what.into(), through, places, reason, obligations, limits, beyond_own }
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
