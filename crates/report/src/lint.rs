//! The lint: finds things that are allowed but probably mistakes. It examines the rows of a
//! catalogue file before an import, where repeated rows and odd paths are still visible, and an org
//! as it is.

mod applications;
mod conditions;
mod directories;
mod issuers;
mod names;
mod people;
mod scopes;

use std::collections::BTreeMap;
use std::fmt;

use bailiwick_model::codes;
use bailiwick_model::ids::{EndpointId, ResourceId};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::name::fold;
use bailiwick_model::object::{Endpoint, Group, GroupKind};
use bailiwick_model::path::{self, TemplateNote};
use bailiwick_model::place::Place;
pub use bailiwick_model::report::lint::Finding;
use bailiwick_model::report::matrix::window::HeadingKind;
use bailiwick_model::report::wording::counted;
use bailiwick_model::state::{OrgState, State};
use bailiwick_plan::{endpoint_id, unallocated};
use serde::{Deserialize, Serialize};

use crate::built_ins::UnusedBuiltIns;
pub use applications::applications;
pub use directories::directories;
pub use issuers::issuers;
pub use people::{people, standard_sets, unknown_modules};
pub use scopes::scopes;

codes! {
    /// The kind of a finding.
    LintCode {
        /// A row repeats another one exactly.
        EndpointRepeated = "endpoint_repeated",
        /// A row repeats another once both are normalised.
        EndpointRepeatedAlike = "endpoint_repeated_alike",
        /// A row can't be read, or an endpoint has a word as its method that is none.
        EndpointUnreadable = "endpoint_unreadable",
        /// A path has no slash at its start.
        PathNoSlash = "path_no_slash",
        /// A path has empty segments.
        PathEmptySegment = "path_empty_segment",
        /// A path has a query.
        PathQuery = "path_query",
        /// A path's braces don't balance: it matches nothing.
        PathBracesUnbalanced = "path_braces_unbalanced",
        /// A path's braces are doubled.
        PathBracesDoubled = "path_braces_doubled",
        /// A word of a path runs into a parameter.
        PathMixedSegment = "path_mixed_segment",
        /// A path has a segment `.` or `..`: it matches nothing.
        PathDotSegment = "path_dot_segment",
        /// A path has a parameter that may be left out.
        PathOptional = "path_optional",
        /// A path has something after a parameter that matches all that follows: it matches
        /// nothing.
        PathTailInside = "path_tail_inside",
        /// A path has an escape that no request has: it matches nothing.
        PathEscape = "path_escape",
        /// A path has a pattern of unknown syntax: it matches nothing.
        PathNotUnderstood = "path_not_understood",
        /// An endpoint's template would be read differently now than when it was created. The
        /// endpoint still works as before.
        PathOutdated = "path_outdated",
        /// A name has no visible character.
        NameBlank = "name_blank",
        /// Two names can't be told apart.
        NamesAlike = "names_alike",
        /// A user's external ID is the ID of a removed user, so it names nobody.
        ExternalIdRetired = "external_id_retired",
        /// An endpoint belongs to no resource, so nobody can be granted access to it.
        EndpointUnmapped = "endpoint_unmapped",
        /// An endpoint names a resource that the catalogue lacks.
        EndpointResourceUnknown = "endpoint_resource_unknown",
        /// An endpoint replaces one of the platform, whose privileges grant no access to it
        /// (APP-6).
        EndpointReplaces = "endpoint_replaces",
        /// Names of resources differ by case, blanks or a plural alone.
        ResourcesAlike = "resources_alike",
        /// A resource has no endpoints: a grant on it does nothing.
        ResourceEmpty = "resource_empty",
        /// A group's cell names a resource that the catalogue lacks (AG-10).
        GrantInert = "grant_inert",
        /// A narrowed cell lists endpoints that no longer exist, or now belong to another resource
        /// or class.
        NarrowInert = "narrow_inert",
        /// A custom group has no cell, so everybody who has it is denied everything.
        GroupEmpty = "group_empty",
        /// A custom group that no store has.
        GroupUnused = "group_unused",
        /// The default grants everything.
        DefaultOverbroad = "default_overbroad",
        /// Stores, but no default: new ones are denied everything (AG-23).
        DefaultMissing = "default_missing",
        /// A zone or a concept is suspended, and all stores below it are closed.
        PlaceSuspended = "place_suspended",
        /// Stores are open: what their groups would deny is permitted.
        Observing = "observing",
        /// A permission set's name doesn't fit what the set grants.
        NameLies = "name_lies",
        /// A permission set in a file grants actions on an unknown sub-module.
        ModuleUnknown = "module_unknown",
        /// A permission set grants Create without View.
        CreateWithoutView = "create_without_view",
        /// A permission set or an endpoint names permissions that the catalogue no longer offers,
        /// or a user has permission sets that it no longer has.
        SetTombstone = "set_tombstone",
        /// A permission set grants nothing.
        SetEmpty = "set_empty",
        /// No user has a permission set.
        SetUnused = "set_unused",
        /// The user who made an assignment couldn't make it now (UM-4).
        GrantUnmakeable = "grant_unmakeable",
        /// An endpoint writes, and a scope for reading is enough for it.
        EndpointWritesByRead = "endpoint_writes_by_read",
        /// An endpoint requires no scope, while others of the org do.
        EndpointScopeless = "endpoint_scopeless",
        /// A scope's name has blanks or odd characters.
        ScopeOdd = "scope_odd",
        /// Nothing refers to a scope, or to any scope of an entity.
        ScopeUnused = "scope_unused",
        /// A control, an application or an endpoint refers to scopes that no longer exist.
        ScopeTombstone = "scope_tombstone",
        /// No user group has a custom access control.
        ControlUnused = "control_unused",
        /// A user group has access controls that no longer exist.
        ControlTombstone = "control_tombstone",
        /// A user group has access controls but no members.
        UserGroupEmpty = "user_group_empty",
        /// No application has a role.
        RoleUnused = "role_unused",
        /// A role, or somebody who has one, refers to something that the catalogue no longer has.
        RoleTombstone = "role_tombstone",
        /// An application has another role besides the default one. It narrows nothing, since the
        /// default role grants more anyway (APP-18).
        RoleNarrowsNothing = "role_narrows_nothing",
        /// An application has roles that grant it nothing (APP-13).
        RoleInert = "role_inert",
        /// An application holds nothing, so all of its calls are denied.
        ApplicationPowerless = "application_powerless",
        /// An application has no valid key, and no identity provider's token can name it.
        ApplicationKeyless = "application_keyless",
        /// Nodes may no longer fetch an issuer's keys, so its tokens aren't accepted.
        IssuerUnreachable = "issuer_unreachable",
        /// An issuer identifies itself by an unencrypted address, which others on the network could
        /// answer for.
        IssuerPlain = "issuer_plain",
        /// An issuer's email addresses are trusted, although nobody has stated that it verifies
        /// them.
        IssuerEmailAssumed = "issuer_email_assumed",
        /// The node that answers cannot fetch an issuer's keys.
        IssuerKeysUnavailable = "issuer_keys_unavailable",
        /// A credential is valid, but the user who created it is inactive or removed (UM-23).
        CredentialCreatorInactive = "credential_creator_inactive",
        /// Every active owner is linked to a directory.
        OwnersAllLinked = "owners_all_linked",
        /// A linked user group has members whom its directory does not manage.
        MemberUnlinked = "member_unlinked",
        /// A user has a permission set outside their own places (UM-2).
        SetInactive = "set_inactive",
        /// A user or an application holds two members of an exclusion.
        ExclusionViolated = "exclusion_violated",
        /// A user or an application has the rights of two members of an exclusion by other means.
        ExclusionBypassed = "exclusion_bypassed",
        /// An action table or a rule tests the time, but a store has no valid time zone.
        TimeZoneMissing = "time_zone_missing",
        /// A store's time zone has a fixed offset, although its name reads like a region.
        TimeZoneFixed = "time_zone_fixed",
        /// A test compares a property with a text that reads like a person or another property.
        TestMisleading = "test_misleading",
        /// A rule or a row of an action table has an upper limit, and no lower one.
        LowerLimitMissing = "lower_limit_missing",
        /// A rule limits nothing, because its group has a wider rule, row or standard action.
        LimitIneffective = "limit_ineffective",
        /// A rule expires, and leaves its group without one at a place that another rule excepts.
        LimitExpires = "limit_expires",
        /// A rule stands for a local limit of another one, whose edits do not reach it.
        LimitUnlinked = "limit_unlinked",
        /// A rule tests whether a store is open, but the store has no weekly hours.
        HoursMissing = "hours_missing",
        /// Opening hours overlap, or seem to be on the 12-hour clock.
        HoursSuspicious = "hours_suspicious",
    }
}

fn finding(code: LintCode, place: impl Into<String>, text: impl Into<String>) -> Finding {
    Finding { code: code.as_str().into(), place: place.into(), text: text.into() }
}

/// Returns a text about references to what no longer exists; `None` if there are none.
fn dropped(gone: &[&str], what: &str) -> Option<String> {
    listed(gone.iter().copied()).map(|shown| {
        format!("refers to {what} that were removed from the catalogue and have no effect: {shown}")
    })
}

/// Lists ids as `first_of` does; `None` if there are none.
fn listed<'a>(ids: impl Iterator<Item = &'a str>) -> Option<String> {
    let ids: Vec<String> = ids.map(|id| format!("`{id}`")).collect();
    (!ids.is_empty()).then(|| first_of(ids))
}

/// Lists the first of some sorted texts, each once, and the number of the others.
fn first_of(mut texts: Vec<String>) -> String {
    texts.dedup();
    let more = texts.len().saturating_sub(EXAMPLES_MAX);
    texts.truncate(EXAMPLES_MAX);
    let shown = texts.join(", ");
    if more > 0 { format!("{shown} and {more} more") } else { shown }
}

/// A finding with all the places for which it was made.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Gathered<'a> {
    pub code: &'a str,
    pub text: &'a str,
    pub places: Vec<&'a str>,
}

/// Combines findings with the same text for several places, in the order in which they were first
/// found.
pub fn gathered(found: &[Finding]) -> Vec<Gathered<'_>> {
    let mut known: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    let mut all: Vec<Gathered<'_>> = Vec::new();
    for finding in found {
        let next = all.len();
        let at = *known.entry((&finding.code, &finding.text)).or_insert(next);
        match all.get_mut(at) {
            Some(one) => one.places.push(&finding.place),
            None => all.push(Gathered {
                code: &finding.code,
                text: &finding.text,
                places: vec![&finding.place],
            }),
        }
    }
    all
}

/// A row of a catalogue file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CatalogueRow {
    pub line: u64,
    /// The method as given.
    pub method: String,
    /// The path as given.
    pub path: String,
    /// The resource; none is blank or a dash.
    pub resource: Option<String>,
}

/// Returns findings about the rows of a catalogue file, in the order of their lines.
pub fn rows(rows: &[CatalogueRow]) -> Vec<Finding> {
    let mut found: Vec<(u64, Finding)> = Vec::new();
    let mut seen: BTreeMap<EndpointId, Vec<&CatalogueRow>> = BTreeMap::new();

    for row in rows {
        let line = format!("line {}", row.line);
        let shown = format!("{} {}", row.method.trim().to_ascii_uppercase(), row.path.trim());
        match endpoint_id(&row.method, &row.path) {
            Err((_, why)) => {
                found.push((row.line, finding(LintCode::EndpointUnreadable, line, why)))
            }
            Ok((id, template)) => {
                for note in &template.notes {
                    found.push((
                        row.line,
                        finding(code_of(*note), line.clone(), format!("{shown}: {}", note.text())),
                    ));
                }
                if row.resource.is_none() {
                    found.push((
                        row.line,
                        finding(
                            LintCode::EndpointUnmapped,
                            line,
                            format!("{shown} is not mapped to a resource"),
                        ),
                    ));
                }
                seen.entry(id).or_default().push(row);
            }
        }
    }

    for (id, rows) in &seen {
        found.extend(repeats(id, rows));
    }

    found.sort_by_key(|(line, _)| *line);
    let mut findings: Vec<Finding> = found.into_iter().map(|(_, finding)| finding).collect();
    findings.extend(similar_names(rows.iter().filter_map(|row| row.resource.as_deref())));
    findings
}

/// Counts of repeated endpoints in a catalogue file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Repeats {
    /// Number of different endpoints after normalising: what an import creates.
    pub endpoints: u64,
    /// How many of these have rows that are exactly equal.
    pub exact: u64,
    /// How many of these have more than one row, equal or not.
    pub normalised: u64,
}

/// Counts endpoints and repeated rows. Rows that can't be read are left out.
pub fn repeats_in(rows: &[CatalogueRow]) -> Repeats {
    let mut seen: BTreeMap<EndpointId, Vec<&CatalogueRow>> = BTreeMap::new();
    for row in rows {
        if let Ok((id, _)) = endpoint_id(&row.method, &row.path) {
            seen.entry(id).or_default().push(row);
        }
    }
    let mut counted = Repeats::default();
    for (id, rows) in &seen {
        let exact = |found: &(u64, Finding)| &*found.1.code == LintCode::EndpointRepeated.as_str();
        counted.endpoints += 1;
        counted.normalised += u64::from(rows.len() > 1);
        counted.exact += u64::from(repeats(id, rows).iter().any(exact));
    }
    counted
}

/// Returns findings about the rows of one endpoint: exact repetitions, and rows that are equal
/// after normalising.
fn repeats(id: &EndpointId, rows: &[&CatalogueRow]) -> Vec<(u64, Finding)> {
    let raw =
        |row: &CatalogueRow| (row.method.trim().to_ascii_uppercase(), row.path.trim().to_owned());
    let mut found = Vec::new();
    for (place, row) in rows.iter().enumerate().skip(1) {
        let above = rows.get(..place).unwrap_or_default();
        let line = format!("line {}", row.line);
        if let Some(same) = above.iter().find(|other| raw(other) == raw(row)) {
            let text = format!("{id} duplicates line {}", same.line);
            found.push((row.line, finding(LintCode::EndpointRepeated, line, text)));
        } else if let Some(first) = above.first() {
            let text = format!(
                "{id} duplicates line {}, where it is written `{}`",
                first.line,
                first.path.trim()
            );
            found.push((row.line, finding(LintCode::EndpointRepeatedAlike, line, text)));
        }
    }
    found
}

fn code_of(note: TemplateNote) -> LintCode {
    match note {
        TemplateNote::LeadingSlashMissing => LintCode::PathNoSlash,
        TemplateNote::EmptySegment => LintCode::PathEmptySegment,
        TemplateNote::Query => LintCode::PathQuery,
        TemplateNote::BracesUnbalanced => LintCode::PathBracesUnbalanced,
        TemplateNote::BracesDoubled => LintCode::PathBracesDoubled,
        TemplateNote::MixedSegment => LintCode::PathMixedSegment,
        TemplateNote::DotSegment => LintCode::PathDotSegment,
        TemplateNote::Optional => LintCode::PathOptional,
        TemplateNote::TailInside => LintCode::PathTailInside,
        TemplateNote::Escape => LintCode::PathEscape,
        TemplateNote::NotUnderstood => LintCode::PathNotUnderstood,
    }
}

/// Returns findings about names that differ only by case, blanks or a plural.
fn similar_names<'a>(names: impl Iterator<Item = &'a str>) -> Vec<Finding> {
    let mut by_stem: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for name in names {
        let all = by_stem.entry(stem(name)).or_default();
        if !all.contains(&name) {
            all.push(name);
        }
    }
    by_stem
        .into_values()
        .filter(|names| names.len() > 1)
        .map(|mut names| {
            names.sort_unstable();
            let all = names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
            finding(
                LintCode::ResourcesAlike,
                format!("resource:{}", names.join(", ")),
                format!(
                    "{all} differ only in letter case or plural form: check whether they are \
                     the same resource"
                ),
            )
        })
        .collect()
}

/// A name without case, blanks at its ends or between words doubled, and the plural of its last
/// word.
fn stem(name: &str) -> String {
    let folded = fold(name);
    let words: Vec<&str> = folded.split_whitespace().collect();
    let text = words.join(" ");
    match text.strip_suffix("ies") {
        Some(rest) if !rest.is_empty() => format!("{rest}y"),
        Some(_) | None => text
            .strip_suffix('s')
            .filter(|rest| rest.len() > 2 && !rest.ends_with('s'))
            .map_or(text.clone(), str::to_owned),
    }
}

/// Returns all findings about an org, its users and its applications, and about the standard
/// permission sets.
pub fn all(state: &State, of: &OrgState) -> Vec<Finding> {
    all_without(state, of, &UnusedBuiltIns::default())
}

/// Like [`all`], without the findings about unused built-in objects.
pub fn all_without(state: &State, of: &OrgState, unused: &UnusedBuiltIns) -> Vec<Finding> {
    let mut found = catalogue_and_places(of);
    found.extend(groups(of, unused));
    found.extend(names::names(of));
    found.extend(scopes(state, of));
    found.extend(people(state, of));
    found.extend(applications(state, of));
    found.extend(directories(state, of));
    found.extend(issuers(state, of));
    found.extend(conditions::violations(state, of));
    found.extend(conditions::time_zones(state, of));
    found.extend(conditions::fixed_time_zones(of));
    found.extend(conditions::missing_hours(state, of));
    found.extend(conditions::flawed_hours(of));
    found.extend(conditions::flawed_rows(of));
    found.extend(conditions::flawed_rules(state, of));

    let sets = state.platform.sets.iter();
    let used = sets.filter(|set| !unused.contains(HeadingKind::PermissionSet, set.id.as_str()));
    found.extend(used.filter_map(people::of_standard_set));
    found
}

/// Everything odd about an org's stores, access groups and catalogue.
pub fn org(org: &OrgState) -> Vec<Finding> {
    [catalogue_and_places(org), groups(org, &UnusedBuiltIns::default())].concat()
}

fn catalogue_and_places(org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for endpoint in org.endpoints.values() {
        let place = format!("endpoint:{}", endpoint.id);
        found.extend(template(endpoint).map(|(code, text)| finding(code, place.clone(), text)));
        match &endpoint.resource {
            None if endpoint.routes.as_ref().is_some_and(|routes| {
                routes.open || !routes.scopes.is_empty() || !routes.permissions.is_empty()
            }) => {}
            None => found.push(finding(
                LintCode::EndpointUnmapped,
                place,
                "the endpoint has no resource, scope or permission, so access to it cannot be \
                 granted",
            )),
            Some(resource) if !org.resources.contains_key(resource) => {
                let text = format!(
                    "the endpoint refers to resource `{resource}`, which is not in the catalogue"
                );
                found.push(finding(LintCode::EndpointResourceUnknown, place, text));
            }
            Some(_) => {}
        }
    }

    found.extend(similar_names(org.resources.keys().map(ResourceId::as_str)));
    for resource in org.resources.keys() {
        if !org.resource_endpoints.contains_key(resource) {
            found.push(finding(
                LintCode::ResourceEmpty,
                format!("resource:{resource}"),
                "the resource has no endpoints, so grants on it have no effect",
            ));
        }
    }

    found.extend(suspended_places(org));
    found
}

fn suspended_places(org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    let zones =
        org.zones.values().filter(|zone| zone.suspended).map(|zone| Place::Zone(zone.code.clone()));
    let concepts = org
        .concepts
        .values()
        .filter(|concept| concept.suspended)
        .map(|concept| Place::Concept(concept.code.clone()));
    for place in zones.chain(concepts) {
        let closed = counted(org.stores_in(&place).len() as u64, "store");
        found.push(finding(
            LintCode::PlaceSuspended,
            place.to_string(),
            format!("the place is suspended, which closes {closed}"),
        ));
    }
    found
}

/// Returns a finding about an existing endpoint's template. An endpoint that was created when
/// templates were read differently still works as before.
fn template(endpoint: &Endpoint) -> Option<(LintCode, String)> {
    let today = path::template(&endpoint.template).ok()?;
    if let Err(("method", why)) = endpoint_id(&endpoint.method, &endpoint.template) {
        return Some((
            LintCode::EndpointUnreadable,
            format!("the endpoint's method is invalid: {why}"),
        ));
    }

    if !endpoint.matchable {
        let why = today
            .notes
            .iter()
            .find(|note| note.is_fatal())
            .copied()
            .unwrap_or(TemplateNote::BracesUnbalanced);
        return Some((
            code_of(why),
            format!("the path template matches no request: {}", why.text()),
        ));
    }

    let (_method, read) = endpoint.id.as_str().split_once(' ')?;
    (today.canonical != read || !today.matchable).then(|| {
        let text = format!(
            "the endpoint still matches `{read}`, but this version parses `{}` differently: \
             remove the endpoint and create it again",
            endpoint.template
        );
        (LintCode::PathOutdated, text)
    })
}

fn groups(org: &OrgState, unused: &UnusedBuiltIns) -> Vec<Finding> {
    let mut found = Vec::new();
    for group in org.groups.values() {
        if unused.contains(HeadingKind::AccessGroup, group.id.as_str()) {
            continue;
        }
        found.extend(of_group(org, group));
    }

    found.extend(of_allocations(org));
    found
}

/// Reports open stores, and a default group that is missing or grants everything.
fn of_allocations(org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    let observing: u64 = org
        .members
        .iter()
        .filter(|(class, _)| class.as_ref().is_some_and(|(_, observe)| *observe))
        .map(|(_, m)| m.stores)
        .sum();
    let place = format!("org:{}", org.org.org);
    if observing > 0 {
        found.push(finding(
            LintCode::Observing,
            place.clone(),
            format!(
                "requests that their group would deny are permitted at {}: select them with \
                 `trial:open`, and enforce or allocate a group",
                counted(observing, "open store")
            ),
        ));
    }

    match org.org.default_group.as_ref().and_then(|id| org.groups.get(id)) {
        Some(default) if default.wildcard => {
            found.push(finding(
                LintCode::DefaultOverbroad,
                place.clone(),
                format!("the default group `{}` grants everything", default.name),
            ));
        }
        Some(_) => {}
        None if !org.stores.is_empty() => {
            found.push(finding(
                LintCode::DefaultMissing,
                place.clone(),
                "no default group is set: all requests of stores without an allocated group \
                 are denied",
            ));
        }
        None => {}
    }

    if org.org.default_observe {
        found.push(finding(
            LintCode::Observing,
            place,
            "the default group is not enforced, so the stores that inherit it are open: requests \
             that it would deny are permitted",
        ));
    }
    found
}

/// Reports an access group's ineffective grants, and whether it is empty or unused.
fn of_group(org: &OrgState, group: &Group) -> Vec<Finding> {
    let mut found = Vec::new();
    let place = format!("access-group:{}", group.id);
    let custom = group.kind == GroupKind::Custom;
    let inert = group
        .grants
        .iter()
        .filter(|cell| !org.resources.contains_key(&cell.resource))
        .map(|cell| cell.resource.as_str());
    if let Some(shown) = listed(inert) {
        found.push(finding(
            LintCode::GrantInert,
            place.clone(),
            format!("the group has grants on resources that are not in the catalogue: {shown}"),
        ));
    }

    for cell in group.grants.iter() {
        let has =
            |id: &EndpointId| org.endpoints.get(id).is_some_and(|endpoint| endpoint.is_of(cell));
        let gone = cell
            .narrow
            .as_ref()
            .map_or(0, |narrow| narrow.endpoints().iter().filter(|id| !has(id)).count());
        if gone > 0 {
            let text = format!(
                "{} ({}) is limited by a list that includes {} outside this cell",
                cell.resource,
                cell.class,
                counted(gone as u64, "endpoint")
            );
            found.push(finding(LintCode::NarrowInert, place.clone(), text));
        }
    }

    if custom && group.grants.is_empty() {
        found.push(finding(
            LintCode::GroupEmpty,
            place.clone(),
            "the group grants nothing, so all requests of its stores are denied",
        ));
    }
    if custom && group.active && unallocated(org, group).is_ok() {
        found.push(finding(
            LintCode::GroupUnused,
            place,
            "the group is not allocated to any store: allocate or deactivate it",
        ));
    }
    found
}
