//! An explanation in words: one sentence, and lines for a terminal.

use crate::path::RequestPath;
use crate::place::Place;
use crate::report::explain::{Explanation, Miss, Step, Way};
use crate::request::{Ask, Reason, Verdict};
use crate::state::Via;

/// Describes what was asked for. For a call, its method and path.
pub fn asked(ask: Ask<'_>) -> String {
    match ask {
        Ask::Endpoint { method, path } => format!("{method} {path}"),
        Ask::Module { module, action } => format!("{action} {module}"),
        Ask::Scope { scope } => format!("scope {scope}"),
        Ask::Rule { rule } => format!("rule {rule}"),
        Ask::Entity { entity, action } => format!("{action} entity {entity}"),
    }
}

/// Returns one sentence that says what permitted the request, or what was missing.
pub fn sentence(explanation: &Explanation) -> String {
    if let Some(sentence) = observed(explanation) {
        return sentence;
    }
    if may_come_from_grant(explanation.reason)
        && let Some(grant) = deciding(explanation)
    {
        return grant;
    }
    describe_reason(explanation)
}

/// Describes a permit that a trial would deny, or that may be due to the store being open (AG-33).
fn observed(explanation: &Explanation) -> Option<String> {
    let is_open =
        explanation.steps.iter().any(|step| matches!(step, Step::Group { observe: true, .. }));

    match (explanation.would_deny, explanation.has_trial()) {
        (Some(denied), true) => Some(format!(
            "permitted, but the trial would deny the request ({denied}): {}",
            short_cell(explanation)
        )),
        (Some(denied), false) => Some(format!(
            "permitted because the store is open: {}; with enforcement the request would be \
             denied ({denied})",
            short_cell(explanation)
        )),
        (None, true) if is_open => {
            Some("the store is open, and the trial would permit the request too".to_owned())
        }
        (None, _) => None,
    }
}

/// Whether one of the subject's grants can give this reason. Naming that grant says more than
/// describing the reason.
fn may_come_from_grant(reason: Reason) -> bool {
    matches!(
        reason,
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
            | Reason::ResourceNone
            | Reason::NeedsRead
            | Reason::NeedsWrite
            | Reason::EndpointExcluded
    )
}

fn describe_reason(explanation: &Explanation) -> String {
    let Explanation { org, subject, path, reason, .. } = explanation;

    // The place that the request names, or the subject itself if that is a store or a till.
    let named = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Place { place, .. } = step { Some(&**place) } else { None });
    let place = named.unwrap_or(subject);
    let place = place.split_once(':').map_or(place, |(_, id)| id);
    let store = place.rsplit_once('/').map_or(place, |(store, _)| store);

    match reason {
        Reason::PermitGroup | Reason::PermitDefaultGroup => permitted(explanation),
        Reason::PermitOpen => "the endpoint is public".to_owned(),
        Reason::PermitOwner => "the user is an owner of the organisation".to_owned(),
        Reason::PermitScope => "the subject holds a scope that permits the request".to_owned(),
        Reason::PermitOwn => {
            "the subject holds a scope that permits access to its own records".to_owned()
        }
        Reason::PermitSet => {
            "the subject holds a permission set that permits the request".to_owned()
        }
        Reason::PermitEndpointPrivilege => "the subject holds the endpoint's privilege".to_owned(),
        Reason::PermitPrivilege => {
            "the subject holds a functional privilege that covers the endpoint".to_owned()
        }
        Reason::ScopeMissing => "the subject holds none of the required scopes".to_owned(),
        Reason::NotOwner => {
            "the subject may access only its own records, and the record's owner is unknown \
             or someone else"
                .to_owned()
        }
        Reason::OutOfScope => {
            "the subject holds the required grant, but not at this place".to_owned()
        }
        Reason::PermissionMissing if explanation.steps.iter().any(is_endpoint) => {
            "the endpoint names no scope or permission, so only an access group can grant it, and \
             users have none"
                .to_owned()
        }
        Reason::PermissionMissing => {
            "none of the subject's permission sets grants this permission".to_owned()
        }
        Reason::PrivilegeMissing => {
            "the subject holds no privilege that covers the endpoint".to_owned()
        }
        Reason::ForbiddenToApplications => {
            "applications may call this endpoint only for extensions, and the request does \
             not state that type"
                .to_owned()
        }
        Reason::SubjectUnknown => format!("`{subject}` not found in organisation `{org}`"),
        Reason::SubjectInactive => format!("`{subject}` is suspended"),
        Reason::KeyExpired => {
            format!("all keys of `{subject}` have expired or been revoked: rotate its key")
        }
        Reason::PlaceUnknown => {
            format!("place `{}` not found in organisation `{org}`", named.unwrap_or_default())
        }
        Reason::ModuleUnknown => {
            let module = explanation.asked.split_once(' ').map_or("", |(_, module)| module);
            format!("sub-module `{module}` not found in the catalogue")
        }
        Reason::OrgUnknown => format!("organisation `{org}` not found"),
        Reason::OrgSuspended => format!("organisation `{org}` is suspended"),
        Reason::PathMalformed => malformed_path(path),
        Reason::EndpointUnknown => unknown_endpoint(explanation),
        Reason::EndpointUnmapped => unmapped_endpoint(explanation),
        Reason::StoreUnknown => format!("store `{store}` not found in organisation `{org}`"),
        Reason::StoreInactive => closed_store(explanation, store),
        Reason::TillUnknown if place.contains('/') => {
            format!("till `{place}` not found in organisation `{org}`")
        }
        Reason::TillUnknown => format!("invalid till ID `{place}`: expected STORE/TILL"),
        Reason::TillSuspended => format!("till `{place}` is suspended"),
        Reason::NoAccessGroup if subject.starts_with("application:") => {
            format!("`{subject}` has no access group")
        }
        Reason::NoAccessGroup => format!(
            "store `{store}` has no access group, and organisation `{org}` has no default group"
        ),
        Reason::ResourceNone
        | Reason::NeedsRead
        | Reason::NeedsWrite
        | Reason::EndpointExcluded => short_cell(explanation),
        Reason::StateUnavailable | Reason::Behind | Reason::Unavailable | Reason::Compacted => {
            format!("the node could not decide: {reason}")
        }
    }
}

fn is_endpoint(step: &Step) -> bool {
    matches!(step, Step::Endpoint { .. })
}

fn malformed_path(path: &str) -> String {
    if RequestPath::parse(path).is_some() {
        return format!(
            "the path `{path}` is ambiguous: a server that ignores letter case, text after \
             `;` or `.`, or percent-encoding could route it to another endpoint; spell it as \
             in the catalogue, or use another ID"
        );
    }
    format!(
        "the path `{path}` is malformed: it must start with a slash and must not contain \
         an empty segment, `.`, `..`, `#`, a backslash, an encoded slash or a control \
         character"
    )
}

fn unmapped_endpoint(explanation: &Explanation) -> String {
    let Explanation { method, path, .. } = explanation;
    match &explanation.miss {
        Some(Miss::Resource { named: Some(resource) }) => {
            format!(
                "{method} {path} belongs to resource `{resource}`, which is not in the catalogue"
            )
        }
        Some(_) | None => {
            format!("{method} {path} is not mapped to a resource, so no access group can grant it")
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
            "{} `{}` is suspended, which closes all of its stores",
            place.level(),
            place.code()
        ),
        None => format!("store `{store}` is suspended"),
    }
}

/// Says whether the subject holds a grant, and how and where. A held rule can still fail its tests.
fn way(way: &Way) -> String {
    let mut text = way.what.to_string();
    if !way.through.is_empty() {
        text += &format!(" through {}", way.through.join(", "));
    }
    if !way.places.is_empty() {
        text += &format!(" at {}", listed(&way.places));
    }

    let text = match way.reason {
        Reason::ScopeMissing | Reason::PermissionMissing | Reason::PrivilegeMissing => {
            format!("does not hold {text}")
        }
        Reason::OutOfScope => format!("holds {text}, but not at this place"),
        Reason::NotOwner => format!("holds {text}, but only for its own records"),
        Reason::StoreInactive => format!("holds {text}, but the store is suspended"),
        reason if reason.verdict() == Verdict::Permit => format!("holds {text}"),
        _other => format!("holds {text}, which does not grant this"),
    };

    let obligations: Vec<&str> = way.obligations.names().collect();
    if obligations.is_empty() {
        text
    } else {
        format!("{text}, with obligations {}", obligations.join(", "))
    }
}

fn listed(places: &[Place]) -> String {
    places.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Describes the grant that gives the reason. If several do, prefers one that would permit if it
/// weren't for the subject's own places.
fn deciding(explanation: &Explanation) -> Option<String> {
    let ways = explanation
        .steps
        .iter()
        .find_map(|step| if let Step::Ways { ways, .. } = step { Some(ways) } else { None })?;
    let mut giving = ways.iter().filter(|one| one.reason == explanation.reason);

    let names_place = explanation.steps.iter().any(|step| matches!(step, Step::Place { .. }));
    if explanation.reason == Reason::OutOfScope && !names_place {
        return Some(format!(
            "the request names no place, and `{}` holds {} only at some places",
            explanation.subject,
            giving.next()?.what
        ));
    }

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
    for step in explanation.steps.iter().take_while(|step| !matches!(step, Step::Trial { .. })) {
        if let Step::Group { name, via, .. } = step {
            group_text = match via {
                Via::Explicit => format!("group `{name}` (allocated to the store)"),
                Via::Default => format!("group `{name}` (inherited by the store)"),
            };
        }
        if let Step::Cell { resource, class, held, .. } = step {
            cell_text = format!("{held} on {resource} ({class})");
        }
    }
    format!("{group_text} grants {cell_text}")
}

fn unknown_endpoint(explanation: &Explanation) -> String {
    let Explanation { method, path, .. } = explanation;
    match &explanation.miss {
        Some(Miss::Endpoint { methods, .. }) if !methods.is_empty() => {
            format!(
                "no endpoint matches {method} {path}; the path exists with {}",
                methods.join(", ")
            )
        }
        Some(Miss::Endpoint { nearest: Some(nearest), .. }) => {
            format!("no endpoint matches {method} {path}; the closest is `{nearest}`")
        }
        Some(_) | None => format!("no endpoint matches {method} {path}"),
    }
}

fn short_cell(explanation: &Explanation) -> String {
    let name = explanation.denying_group().map(|(_, name)| name);
    if let Some(Miss::Narrowed { resource, class, endpoint, .. }) = &explanation.miss {
        return format!(
            "group `{}` limits {resource} ({class}) to some endpoints and excludes `{endpoint}`",
            name.unwrap_or_default()
        );
    }
    let Some(Miss::Cell { resource, class, held, needed, .. }) = &explanation.miss else {
        return "the endpoint is not mapped to a resource, so no access group grants it; users \
             and applications may still have access"
            .to_owned();
    };
    let needed = needed.to_string().replace('+', " or ");
    format!(
        "group `{}` grants {held} on {resource} ({class}), but {needed} is required",
        name.unwrap_or_default()
    )
}

/// Returns the decision, the steps, and what would permit the request.
pub fn lines(explanation: &Explanation, code: &str) -> Vec<String> {
    let Explanation { subject, method, path, reason, .. } = explanation;
    // Nodes of earlier versions don't send `asked`, only a call's method and path.
    let asked = if explanation.asked.is_empty() {
        format!("{method} {path}")
    } else {
        explanation.asked.to_string()
    };
    let mut lines = vec![
        match explanation.would_deny {
            None => format!("{}: {subject} {asked} ({code})", reason.verdict()),
            Some(denied) => {
                format!("{}: {subject} {asked} ({code}, would deny: {denied})", reason.verdict())
            }
        },
        format!("  {}", explanation.sentence),
    ];
    let obligations: Vec<&str> = explanation.obligations.names().collect();
    if !obligations.is_empty() {
        lines.push(format!("  {:<9} {}", "requires", obligations.join(", ")));
    }
    if !explanation.places.is_empty() {
        lines.push(format!("  {:<9} {}", "places", listed(&explanation.places)));
    }
    for fact in &explanation.steps {
        lines.extend(step(fact).map(|(label, text)| format!("  {label:<9} {text}")));
        if let Step::Ways { ways, .. } = fact {
            lines.extend(ways.iter().map(|one| format!("  {:<9} {}", "grant", way(one))));
        }
    }
    if !explanation.remedies.is_empty() {
        lines.push("  suggested fixes:".to_owned());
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
            let keys = if *keyed_out { ", no valid key" } else { "" };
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
                Some(resource) => format!("{resource} (not in the catalogue)"),
                None => "no resource".to_owned(),
            };
            let needed = needed.to_string().replace('+', " or ");
            Some((
                "endpoint",
                format!("{method} {template}: {resource}, {class}, requires {needed}"),
            ))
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
                Via::Default => "inherited from the organisation's default",
            };
            let observe = if *observe { ", open (not enforced)" } else { "" };
            Some(("group", format!("{name} ({kind}), {via}{observe}")))
        }
        Step::Trial { name, .. } => Some(("trial", format!("{name}, which decides nothing"))),
        Step::Cell { resource, class, held, narrow, .. } => {
            let narrow = narrow.as_ref().map(|narrow| format!(", {narrow}")).unwrap_or_default();
            Some(("cell", format!("{resource} ({class}): {held}{narrow}")))
        }
    }
}
