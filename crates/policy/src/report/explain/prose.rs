//! An explanation in words: one sentence, and lines for a terminal.

use super::{Explanation, Miss, Step, Way};
use crate::decide::request::{Ask, Reason};
use crate::model::path::RequestPath;
use crate::model::place::Place;
use crate::model::state::Via;

/// Describes what was asked for. For a call, its method and path.
pub fn asked(ask: Ask<'_>) -> String {
    match ask {
        Ask::Endpoint { method, path } => format!("{method} {path}"),
        Ask::Module { module, action } => format!("{action} {module}"),
        Ask::Scope { scope } => format!("scope {scope}"),
        Ask::Entity { entity, action } => format!("{action} entity {entity}"),
    }
}

/// Returns one sentence that says what permitted the request, or what was missing.
pub fn sentence(explanation: &Explanation) -> String {
    let Explanation { org, subject, method, path, reason, .. } = explanation;
    // The place that the request names, or the subject itself if that is a store or a till.
    let named = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Place { place, .. } = step { Some(&**place) } else { None });
    let place = named.unwrap_or(subject);
    let place = place.split_once(':').map_or(place, |(_, id)| id);
    let store = place.rsplit_once('/').map_or(place, |(store, _)| store);
    if let Some(denied) = explanation.would_deny {
        return format!(
            "observed only: {}; without observing it would be denied ({denied})",
            short_cell(explanation)
        );
    }
    match reason {
        Reason::PermitGroup
        | Reason::PermitScope
        | Reason::PermitOwn
        | Reason::PermitSet
        | Reason::PermitEndpointPrivilege
        | Reason::PermitPrivilege
        | Reason::ScopeMissing
        | Reason::NotOwner
        | Reason::OutOfScope
        | Reason::StoreInactive
        | Reason::PermissionMissing
        | Reason::PrivilegeMissing
            if deciding(explanation).is_some() =>
        {
            deciding(explanation).unwrap_or_default()
        }
        Reason::PermitGroup | Reason::PermitDefaultGroup => permitted(explanation),
        Reason::PermitOpen => "the endpoint is open to everybody".to_owned(),
        Reason::PermitOwner => "the user owns the org".to_owned(),
        Reason::PermitScope => "a scope that is held permits it".to_owned(),
        Reason::PermitOwn => "a scope for what is one's own permits it".to_owned(),
        Reason::PermitSet => "a permission set permits it".to_owned(),
        Reason::PermitEndpointPrivilege => "the endpoint's privilege is held".to_owned(),
        Reason::PermitPrivilege => "a functional privilege that is held reaches it".to_owned(),
        Reason::ScopeMissing => "no scope that would do is held".to_owned(),
        Reason::NotOwner => {
            "only one's own would be permitted, and whose it is isn't known or another's".to_owned()
        }
        Reason::OutOfScope => "what would permit it is held at other places".to_owned(),
        Reason::PermissionMissing => "no permission set that is held grants it".to_owned(),
        Reason::PrivilegeMissing => "no privilege that reaches it is held".to_owned(),
        Reason::ForbiddenToApplications => {
            "applications reach this for extensions only, and the type isn't known to be one"
                .to_owned()
        }
        Reason::SubjectUnknown => format!("there is no `{subject}` in org `{org}`"),
        Reason::SubjectInactive => format!("`{subject}` is suspended"),
        Reason::KeyExpired => format!("no key of `{subject}` lets in any more: rotate it"),
        Reason::PlaceUnknown => {
            format!("there is no place `{}` in org `{org}`", named.unwrap_or_default())
        }
        Reason::ModuleUnknown => {
            let module = explanation.asked.split_once(' ').map_or("", |(_, module)| module);
            format!("there is no sub-module `{module}` in the catalogue")
        }
        Reason::OrgUnknown => format!("there is no org `{org}`"),
        Reason::OrgSuspended => format!("org `{org}` is suspended"),
        Reason::PathMalformed if RequestPath::parse(path).is_some() => format!(
            "a server may take `{path}` for another endpoint, as common ones ignore case, what follows a `;` or a dot, or how signs are encoded: \
             write it as the catalogue does, or choose another id"
        ),
        Reason::PathMalformed => format!(
            "the path `{path}` is malformed: it must start with a slash, and have no empty segment, no `.` or `..`, no `#`, no backslash, \
             no encoded slash and no control character"
        ),
        Reason::EndpointUnknown => unknown_endpoint(explanation),
        Reason::EndpointUnmapped => match &explanation.miss {
            Some(Miss::Resource { named: Some(resource) }) => {
                format!(
                    "{method} {path} names resource `{resource}`, which the catalogue doesn't have"
                )
            }
            Some(_) | None => {
                format!("{method} {path} belongs to no resource, so no group can grant it")
            }
        },
        Reason::StoreUnknown => format!("there is no store `{store}` in org `{org}`"),
        Reason::StoreInactive => closed_store(explanation, store),
        Reason::TillUnknown if place.contains('/') => {
            format!("there is no till `{place}` in org `{org}`")
        }
        Reason::TillUnknown => format!("`{place}` names no till: a till's id is STORE/TILL"),
        Reason::TillSuspended => format!("till `{place}` is suspended"),
        Reason::NoAccessGroup if subject.starts_with("application:") => {
            format!("`{subject}` has no access group of its own")
        }
        Reason::ResourceNone
        | Reason::NeedsRead
        | Reason::NeedsWrite
        | Reason::EndpointExcluded
            if deciding(explanation).is_some() =>
        {
            deciding(explanation).unwrap_or_default()
        }
        Reason::NoAccessGroup => format!(
            "store `{store}` has no access group, and org `{org}` has no default to inherit"
        ),
        Reason::ResourceNone
        | Reason::NeedsRead
        | Reason::NeedsWrite
        | Reason::EndpointExcluded => short_cell(explanation),
        Reason::StateUnavailable | Reason::Behind | Reason::Unavailable | Reason::Compacted => {
            format!("the node couldn't decide: {reason}")
        }
    }
}

/// Describes the place that closes the store.
fn closed_store(explanation: &Explanation, store: &str) -> String {
    let closed = explanation.steps.iter().find_map(|step| match step {
        Step::Store { closed_by: Some(place), .. } | Step::Place { closed_by: Some(place), .. } => {
            Some(place)
        }
        _open => None,
    });
    match closed {
        Some(Place::Store(store)) => format!("store `{store}` is suspended"),
        Some(place) => format!(
            "{} `{}` is suspended, which closes all stores in it and below",
            place.level(),
            place.code()
        ),
        None => format!("store `{store}` is suspended"),
    }
}

/// Describes a grant: what it is, how and where it is held, and its result.
fn way(way: &Way) -> String {
    let mut text = way.what.to_string();
    if !way.through.is_empty() {
        text += &format!(" through {}", way.through.join(", "));
    }
    if !way.places.is_empty() {
        text += &format!(" at {}", listed(&way.places));
    }
    let obligations: Vec<&str> = way.obligations.names().collect();
    if obligations.is_empty() {
        format!("{text}: {}", way.reason)
    } else {
        format!("{text}: {}, obliging to {}", way.reason, obligations.join(", "))
    }
}

fn listed(places: &[Place]) -> String {
    places.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Describes the grant that gives the reason. If several do, prefers one that would permit if it weren't for the subject's
/// own places.
fn deciding(explanation: &Explanation) -> Option<String> {
    let ways = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Ways { ways, .. } = step { Some(ways) } else { None })?;
    let mut giving = ways.iter().filter(|one| one.reason == explanation.reason);
    let Some(beyond) = giving.clone().find(|one| one.beyond_own) else {
        return giving.next().map(way);
    };
    let own = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Subject { places, .. } = step { Some(places) } else { None });
    let own = own
        .filter(|places| !places.is_empty())
        .map_or("nowhere".to_owned(), |places| format!("only at {}", listed(places)));
    Some(format!("{}: `{}` may act {own}", way(beyond), explanation.subject))
}

fn permitted(explanation: &Explanation) -> String {
    let (mut group_text, mut cell_text) = (String::new(), String::new());
    for step in &explanation.steps {
        if let Step::Group { name, via, .. } = step {
            group_text = match via {
                Via::Explicit => format!("group `{name}`, allocated to the store"),
                Via::Default => format!("group `{name}`, which the store inherits"),
            };
        }
        if let Step::Cell { resource, class, held, .. } = step {
            cell_text = format!("{held} on {resource} ({class})");
        }
    }
    format!("{group_text}, grants {cell_text}")
}

fn unknown_endpoint(explanation: &Explanation) -> String {
    let Explanation { method, path, .. } = explanation;
    match &explanation.miss {
        Some(Miss::Endpoint { methods, .. }) if !methods.is_empty() => {
            format!(
                "no endpoint has {method} {path}; the path is known with {}",
                methods.join(", ")
            )
        }
        Some(Miss::Endpoint { nearest: Some(nearest), .. }) => {
            format!("no endpoint has {method} {path}; the nearest is `{nearest}`")
        }
        Some(_) | None => format!("no endpoint has {method} {path}"),
    }
}

fn short_cell(explanation: &Explanation) -> String {
    let name = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Group { name, .. } = step { Some(&**name) } else { None });
    if let Some(Miss::Narrowed { resource, class, endpoint, .. }) = &explanation.miss {
        return format!(
            "group `{}` narrows {resource} ({class}), and leaves out `{endpoint}`",
            name.unwrap_or_default()
        );
    }
    let Some(Miss::Cell { resource, class, held, needed, .. }) = &explanation.miss else {
        return "the endpoint belongs to no resource: no group grants it, though users and applications may reach it".to_owned();
    };
    let needed = needed.to_string().replace('+', " or ");
    format!(
        "group `{}` grants {held} on {resource} ({class}), and {needed} is needed",
        name.unwrap_or_default()
    )
}

/// Returns the decision, the steps, and what would permit the request.
pub fn lines(explanation: &Explanation) -> Vec<String> {
    let Explanation { subject, method, path, reason, .. } = explanation;
    // Nodes of earlier versions don't send `asked`, only a call's method and path.
    let asked = if explanation.asked.is_empty() {
        format!("{method} {path}")
    } else {
        explanation.asked.to_string()
    };
    let mut lines = vec![
        match explanation.would_deny {
            None => format!("{}: {subject} {asked} ({reason})", reason.verdict()),
            Some(denied) => {
                format!("{}: {subject} {asked} ({reason}, would deny: {denied})", reason.verdict())
            }
        },
        format!("  {}", explanation.sentence),
    ];
    let obligations: Vec<&str> = explanation.obligations.names().collect();
    if !obligations.is_empty() {
        lines.push(format!("  {:<9} {}", "obliges", obligations.join(", ")));
    }
    if !explanation.places.is_empty() {
        lines.push(format!("  {:<9} {}", "places", listed(&explanation.places)));
    }
    for fact in &explanation.steps {
        lines.extend(step(fact).map(|(label, text)| format!("  {label:<9} {text}")));
        if let Step::Ways { ways, .. } = fact {
            lines.extend(ways.iter().map(|one| format!("  {:<9} {}", "way", way(one))));
        }
    }
    if !explanation.remedies.is_empty() {
        lines.push("  would allow it:".to_owned());
        lines.extend(explanation.remedies.iter().map(|remedy| format!("    {}", remedy.text)));
    }
    lines
}

fn step(step: &Step) -> Option<(&'static str, String)> {
    let state = |active: bool| if active { "active" } else { "suspended" };
    match step {
        Step::Org { org, name, active } => {
            Some(("org", format!("{org} ({name}), {}", state(*active))))
        }
        // The first line has the path already.
        Step::Path { .. } | Step::Unknown | Step::Ways { .. } => None,
        Step::Subject { name, kind, active, keyed_out, places } => {
            let keys = if *keyed_out { ", no key of which lets in" } else { "" };
            let places =
                if places.is_empty() { String::new() } else { format!(", at {}", listed(places)) };
            Some(("subject", format!("{name} ({kind}), {}{keys}{places}", state(*active))))
        }
        Step::Forbidden {} => Some(("type", "not known to be an extension".to_owned())),
        Step::Place { place, closed: None, .. } => Some(("place", place.to_string())),
        Step::Place { place, closed: Some(reason), .. } => {
            Some(("place", format!("{place} ({reason})")))
        }
        Step::Endpoint { endpoint, template, resource, mapped, class, needed, .. } => {
            let method = endpoint.as_str().split_once(' ').map_or("", |(method, _)| method);
            let resource = match resource {
                Some(resource) if *mapped => resource.to_string(),
                Some(resource) => format!("{resource}, which the catalogue lacks"),
                None => "no resource".to_owned(),
            };
            let needed = needed.to_string().replace('+', " or ");
            Some(("endpoint", format!("{method} {template}: {resource}, {class}, {needed} needed")))
        }
        Step::Store { store, name, zone, zone_name, active, closed_by } => {
            let zone = match (zone, zone_name) {
                (Some(zone), Some(name)) => format!("zone {zone} ({name})"),
                (Some(zone), None) => format!("zone {zone}"),
                (None, _) => "root zone".to_owned(),
            };
            let closed = match closed_by {
                Some(place @ (Place::Zone(_) | Place::Concept(_))) => {
                    format!("closed, {place} is suspended")
                }
                Some(Place::Org | Place::Store(_)) | None => state(*active).to_owned(),
            };
            Some(("store", format!("{store} ({name}), {zone}, {closed}")))
        }
        Step::Till { till, active } => Some(("till", format!("{till}, {}", state(*active)))),
        Step::Group { name, kind, via, observe, .. } => {
            let via = match via {
                Via::Explicit => "allocated to the store",
                Via::Default => "inherited from the org's default",
            };
            let observe = if *observe { ", observing" } else { "" };
            Some(("group", format!("{name} ({kind}), {via}{observe}")))
        }
        Step::Cell { resource, class, held, narrow, .. } => {
            let narrow = narrow.as_ref().map(|narrow| format!(", {narrow}")).unwrap_or_default();
            Some(("cell", format!("{resource} ({class}): {held}{narrow}")))
        }
    }
}
