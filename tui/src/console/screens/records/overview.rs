//! The overview of each kind of record: what matters most comes first, and timestamps come last.

use std::collections::BTreeMap;

use bailiwick_admin::results::attachments::{ActionTableRecord, AttachedFields};
use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{ResourceId, ScopeId, Tick};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::{
    Application, Credential, Group, Meta, PermissionSet, RoleGrant, Store, User, UserGroup,
    UserType,
};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::proposal::Proposal;
use bailiwick_policy::scopes::Tier;
use bailiwick_policy::state::Via;

use super::card::Card;
use super::styled::{self, Spans};
use super::{attached, directory, group_sets, store, user_group};
use crate::console::screens::access_groups::default_group_marker;
use crate::console::screens::bundles::is_predefined;
use crate::console::screens::credentials;
use crate::console::screens::prelude::*;
use crate::console::screens::{followers, proposals, tills, users};
use crate::sentence::capitalised;
use crate::show;

/// The name, the type and the status of a record.
pub fn heading(model: &Model, item: &Item) -> Spans {
    let theme = &model.theme;
    let name = match item {
        Item::Credential { credential } => credential.label.to_string(),
        Item::Proposal { .. } => value(item, "command"),
        _ => name_of(item),
    };
    let attached = attached::fields(model, item).unwrap_or_default();
    let kind = if attached.directory().is_some() { "directory".to_owned() } else { kind(item) };

    let mut spans = vec![(name, theme.title), (format!(" · {kind}"), theme.dim)];
    if attached.service_account == Some(true) {
        spans.extend([(" · ".to_owned(), theme.dim), ("service account".to_owned(), theme.accent)]);
    }
    for cell in [status_cell(model, item, &attached), default_group_marker(model, item)] {
        if !cell.text.is_empty() {
            spans.extend([(" · ".to_owned(), theme.dim), (cell.text, cell.style)]);
        }
    }
    spans
}

/// The status in a heading, where an active record is highlighted instead of dimmed.
fn status_cell(model: &Model, item: &Item, attached: &AttachedFields) -> Cell {
    if let Item::Credential { credential } = item {
        return credential_status(model, credential);
    }
    if attached.link().is_some_and(|link| link.deactivated) {
        return Cell::new("deactivated", model.theme.warn);
    }

    let cell = status(model, item);
    if cell.text == "active" { Cell::new(cell.text, model.theme.good) } else { cell }
}

/// The queries that are too costly for a summary, so that only an open overview sends them.
pub(super) fn queries(model: &Model) -> Vec<Query> {
    match record(model).filter(|_| matches!(shown_tab(model), Some(Tab::Overview))) {
        Some(Item::Store { store, .. }) => store::queries(model, store),
        Some(Item::User { user }) if !user.active => {
            let access = followers::copy::user_query(model, user);
            [access].into_iter().chain(followers::query(model)).collect()
        }
        _ => Vec::new(),
    }
}

pub fn card<'a>(model: &'a Model, item: &Item) -> Card<'a> {
    let mut card = Card::new(model);
    add_staged_edits(&mut card, model, item);

    card.section("Description");
    card.fact("", value(item, "description"));

    let attached = attached::fields(model, item).unwrap_or_default();
    if let Some(link) = attached.link() {
        directory::add_link(&mut card, model, link);
    }
    match attached.directory() {
        Some(settings) => directory::add_directory(&mut card, model, item, settings),
        None => add_details(&mut card, model, item),
    }

    add_attachments(&mut card, model, &attached);
    add_record(&mut card, model, item, attached.external_id.flatten());
    card
}

fn add_staged_edits(card: &mut Card<'_>, model: &Model, item: &Item) {
    card.section("Staged");
    if let Some(object) = id(item) {
        for staged in model.stage.edits.iter().filter(|staged| staged.is_about(&object)) {
            card.styled("", format!("± {}", staged.title()), model.theme.changed);
        }
    }
}

fn add_attachments(card: &mut Card<'_>, model: &Model, attached: &AttachedFields) {
    if let Some(labels) = attached.labels.as_ref().filter(|labels| !labels.is_empty()) {
        card.section("Labels");
        for (key, value) in labels {
            card.fact("", format!("{key}={value}"));
        }
    }

    card.section("Its admins may assign");
    for group in attached.may_assign.iter().flatten() {
        card.named("", format!("user-group:{group}"), model.theme.text);
    }

    if let Some(is_allowed) = attached.allow_search {
        card.section("Credential");
        card.fact("Searches", if is_allowed { "allowed" } else { "not allowed" });
    }

    if let Some(table) = attached.action_table() {
        add_action_table(card, table);
    }
}

/// Adds the last section: failed reads, identifiers and timestamps.
fn add_record(card: &mut Card<'_>, model: &Model, item: &Item, external_id: Option<String>) {
    card.section("Record");
    card.styled("", attached::failure(model).unwrap_or_default(), model.theme.warn);
    card.styled("", group_sets::failure(model).unwrap_or_default(), model.theme.warn);

    card.fact("ID", item.key());
    card.optional("External ID", external_id);
    if let Some(object) = show::object_of(item.clone()).filter(|_| !is_predefined(item)) {
        add_timestamps(card, model, object.meta());
    }
}

pub fn user_kind(user_type: UserType) -> &'static str {
    match user_type {
        UserType::Owner => "owner",
        UserType::Admin => "admin",
        UserType::Standard => "standard user",
    }
}

fn kind(item: &Item) -> String {
    let origin = if is_predefined(item) { "predefined" } else { "custom" };
    match item {
        Item::User { user } => user_kind(user.user_type).to_owned(),
        Item::Group { group, .. } => format!("{} access group", group.kind),
        Item::Set { standard: true, .. } => "standard permission set".to_owned(),
        Item::Set { .. } => "custom permission set".to_owned(),
        Item::Control { .. } => format!("{origin} access control"),
        Item::Role { .. } => format!("{origin} role"),
        Item::Application { application, .. } => application.kind.to_string(),
        Item::Org { .. } => "organisation".to_owned(),
        Item::Scope { .. } => "scope".to_owned(),
        other => id(other).map(|id| id.kind().replace('-', " ")).unwrap_or_default(),
    }
}

fn credential_status(model: &Model, credential: &Credential) -> Cell {
    if credential.revoked {
        Cell::new("revoked", model.theme.warn)
    } else if credential.bounds.not_after.is_some_and(|end| end.0 <= model.wall_ms) {
        Cell::new("expired", model.theme.warn)
    } else {
        Cell::new("active", model.theme.good)
    }
}

/// Adds the sections that are specific to the kind of record.
fn add_details(card: &mut Card<'_>, model: &Model, item: &Item) {
    match item {
        Item::Org { org, stores, tills } => {
            card.section("Organisation");
            card.fact("Stores", count(*stores));
            card.fact("Tills", count(*tills));
            let mode = if org.default_observe { " (open: not enforced)" } else { "" };
            let group = org.default_group.as_ref().map_or("none", |group| group.as_str());
            card.fact("Default group", format!("{group}{mode}"));
            card.optional("On trial", org.default_trial.as_ref().map(ToString::to_string));
        }
        Item::Zone { stores, below, closed_by, .. }
        | Item::Concept { stores, below, closed_by, .. } => {
            card.section("Stores");
            add_closure(card, model, closed_by.as_ref());
            card.fact("Direct", count(*stores));
            card.fact("In total", count(*below));
            add_hierarchy(card, item);
        }
        Item::Store { store, tills, closed_by, .. } => {
            card.section("Access");
            add_closure(card, model, closed_by.as_ref());
            add_effective_group(card, model, item);
            card.fact("Tills", count(*tills));
            store::add_sections(card, model, store);
            add_location(card, model, item, store);
        }
        Item::Till { till, closed_by } => {
            card.section("Access");
            add_closure(card, model, closed_by.as_ref());
            card.named("Store", format!("store:{}", till.store), model.theme.text);
            if let Some(store) = tills::store_of(model, item) {
                add_effective_group(card, model, store);
            }
        }
        Item::Resource { data, config, .. } => {
            card.section("Endpoints");
            card.fact("Data", count(*data));
            card.fact("Config", count(*config));
        }
        Item::Group { group, explicit, inherited, trial, .. } => {
            card.section("Stores");
            card.fact("Allocated", count(*explicit));
            card.fact("Inheriting", count(*inherited));
            card.optional("On trial", (trial.stores > 0).then(|| count(trial.stores)));
            if trial.open > 0 {
                let text = format!("▲ {}: not enforced", count(trial.open));
                card.styled("Open", text, model.theme.warn);
            }
            add_grants(card, model, group);
        }
        Item::User { user } => {
            add_offline_shops(card, model, user);
            add_user(card, model, item, user);
        }
        Item::UserGroup { group, members } => add_user_group(card, model, group, *members),
        Item::Application { application, keys } => add_application(card, model, application, *keys),
        Item::Set { set, users, .. } => add_set(card, model, set, *users),
        Item::Control { control, groups, .. } => {
            card.section("Assigned to");
            card.fact("User groups", count(*groups));
            card.optional("Audience", control.audience);
            add_list(card, "Scopes", &control.scopes);
        }
        Item::Role { role, internal, users, applications, .. } => {
            card.section("Assigned to");
            card.fact("Applications", count(*applications));
            if *internal {
                card.fact("Users", count(*users));
            }
            add_list(card, "Privileges", &role.rights);
        }
        Item::Scope { tier, domain, own, implies, .. } => {
            card.section("Scope");
            card.fact("Domain", domain);
            card.fact("Covers", if *own { "the holder's own records" } else { "all records" });
            card.fact("Defined by", scope_origin(tier));
            add_list(card, "Includes", implies);
        }
        Item::Entity { scopes, .. } => add_list(card, "Scopes", scopes),
        Item::Credential { credential } => add_credential(card, model, credential),
        Item::Proposal { proposal } => add_proposal(card, model, item, proposal),
        // No screen opens these as records.
        Item::Endpoint { .. }
        | Item::Module { .. }
        | Item::Privilege { .. }
        | Item::Settings { .. }
        | Item::Override { .. }
        | Item::Platform { .. } => {}
    }
}

fn add_hierarchy(card: &mut Card<'_>, item: &Item) {
    card.section("Hierarchy");
    let parent = value(item, "parent");
    card.fact("Parent", if parent.is_empty() { "none (top level)" } else { &parent });
}

fn scope_origin(tier: &Tier) -> &'static str {
    match tier {
        Tier::Platform => "the platform",
        Tier::Tenant => "the organisation",
        Tier::Generated => "a custom entity",
    }
}

fn add_proposal(card: &mut Card<'_>, model: &Model, item: &Item, proposal: &Proposal) {
    card.section("Proposal");
    card.styled("", capitalised(&proposals::change(model, proposal)), model.theme.title);
    card.named("Proposed by", value(item, "proposed_by"), model.theme.text);
    card.optional("Reason", proposal.reason.as_ref());
    card.fact("Expires", styled::date_and_time(proposal.until));
}

/// Warns of offline stores that may still admit a suspended user. Only an open overview has the
/// data.
fn add_offline_shops(card: &mut Card<'_>, model: &Model, user: &User) {
    if user.active || pane(model) == 0 {
        return;
    }

    card.section("Offline stores");
    for warning in followers::copy::user_warnings(model, user) {
        card.named("", warning, model.theme.warn);
    }
}

fn add_closure(card: &mut Card<'_>, model: &Model, closed_by: Option<&Place>) {
    if let Some(place) = closed_by {
        let text = format!("▲ Closed: {} {} is suspended", place.level(), place.code());
        card.styled("", text, model.theme.warn);
    }
}

fn add_effective_group(card: &mut Card<'_>, model: &Model, item: &Item) {
    let Item::Store { store, group, via, trial, over: break_glass, .. } = item else { return };
    let theme = &model.theme;
    let Some((_, name)) = group else {
        return card.styled("Access group", "▲ none: every request is denied", theme.warn);
    };
    card.styled("Access group", name, theme.title);

    let is_inherited = *via == Some(Via::Default);
    match break_glass {
        Some(break_glass) => {
            let text = format!("▲ break-glass until {}", styled::date_and_time(break_glass.until));
            card.styled("Applies as", text, theme.warn);
            let before =
                break_glass.before.as_ref().map_or("the default", |(group, _)| group.as_str());
            card.fact("Returns to", before);
        }
        None if is_inherited => card.fact("Applies as", "inherited default"),
        None => card.fact("Applies as", "explicit allocation"),
    }

    if crate::console::screens::trials::is_open(model, store) {
        card.styled("Mode", "▲ open: denials are logged, not enforced", theme.warn);
    }
    if let Some((_, name)) = trial {
        card.styled("On trial", format!("{name}: its denials are only counted"), theme.accent);
    }
}

fn add_location(card: &mut Card<'_>, model: &Model, item: &Item, store: &Store) {
    card.section("Location");
    let zone = store.zone.as_ref().map(|zone| zone.as_str());
    card.optional("Zone", zone.map(|code| place_name(model, QueryKey::Zones, code)));
    let concept = store.concept.as_ref().map(|concept| concept.as_str());
    card.optional("Concept", concept.map(|code| place_name(model, QueryKey::Concepts, code)));

    let fields = [
        ("Latitude", "latitude"),
        ("Longitude", "longitude"),
        ("Time zone", "time_zone"),
        ("Language", "language"),
        ("Currency", "currency"),
        ("External IDs", "external_ids"),
    ];
    let record = show::item(item);
    for (label, field) in fields {
        card.optional(label, record.get(field).map(show::word));
    }
}

fn place_name(model: &Model, key: QueryKey, code: &str) -> String {
    match crate::console::places::place(model, key, code) {
        Some(place) => format!("{} ({code})", name_of(place)),
        None => code.to_owned(),
    }
}

fn add_grants(card: &mut Card<'_>, model: &Model, group: &Group) {
    let theme = &model.theme;
    card.section("Grants");
    if group.wildcard {
        return card.fact("", "Read and Write on all current and future resources");
    }
    if group.grants.is_empty() {
        return card.styled("", "none", theme.dim);
    }

    let mut resources: BTreeMap<&ResourceId, Vec<&Grant>> = BTreeMap::new();
    for grant in group.grants.iter() {
        resources.entry(&grant.resource).or_default().push(grant);
    }
    for (resource, grants) in resources {
        card.spans(resource.as_str(), level_spans(model, &grants));
    }
}

/// The access levels that the grants on one resource give, for each class.
fn level_spans(model: &Model, grants: &[&Grant]) -> Spans {
    let theme = &model.theme;
    let mut spans = Spans::new();
    for class in Class::ALL {
        let grant = grants.iter().find(|grant| grant.class == class);
        let levels = grant.map_or(Levels::empty(), |grant| grant.levels);
        let is_limited = grant.is_some_and(|grant| grant.narrow.is_some());
        spans.push((format!("{class} "), theme.dim));
        spans.extend(styled::levels(theme, levels, is_limited));
        spans.push((" ".to_owned(), theme.dim));
    }

    // The last class needs no separator.
    spans.pop();
    spans
}

fn add_user(card: &mut Card<'_>, model: &Model, item: &Item, user: &User) {
    let more = user.more();
    let placed = attached::placed_memberships(model, user);

    card.section("Access");
    add_user_places(card, model, user, &placed);
    add_temporary_places(card, model, item);
    card.fact("Audience", more.audience);
    card.optional("Designation", more.designation.as_ref().map(|designation| &designation.name));

    add_user_sets(card, model, user, &placed);
    add_memberships(card, model, user, &placed);
    add_roles(card, model, &more.roles);
    add_contact(card, user);
}

fn add_user_places(card: &mut Card<'_>, model: &Model, user: &User, placed: &[&PlacedMembership]) {
    let places = &user.more().places;
    if user.user_type == UserType::Owner {
        card.fact("Rights", "all, everywhere");
    } else if places.is_empty() && !placed.is_empty() {
        card.fact("Places", "only those of the memberships below");
    } else if places.is_empty() {
        card.styled("Places", "▲ none: the user cannot act anywhere", model.theme.warn);
    } else {
        card.named("Places", styled::places(places), model.theme.text);
    }
}

fn add_temporary_places(card: &mut Card<'_>, model: &Model, item: &Item) {
    let places = attached::fields(model, item).and_then(|fields| fields.temporary_places);
    for temporary in places.unwrap_or_default() {
        let bounds = Bounds {
            not_before: temporary.validity.from.map(|time| time.0),
            not_after: temporary.validity.until.map(|time| time.0),
        };
        let text = styled::temporary_place(model.wall_ms, &temporary.place, bounds);
        card.named("Temporary", text, model.theme.text);
    }
}

/// Adds a user's own permission sets, followed by those inherited from user groups.
fn add_user_sets(card: &mut Card<'_>, model: &Model, user: &User, placed: &[&PlacedMembership]) {
    let theme = &model.theme;
    let own_sets = &user.more().sets;

    card.section("Permission sets");
    for grant in own_sets {
        let name = users::set_name(model, grant.set.as_str());
        add_assignment(card, model, name, Some(&grant.places), grant.bounds);
    }
    if users::has_inactive_set(model, user) {
        let warning = "▲ A set lies outside the user's places and has no effect: move it with m";
        card.styled("", warning, theme.warn);
    }

    let inherited = group_sets::of_user(model, user);
    for set in &inherited {
        let name = users::set_name(model, set.grant.set.as_str());
        let group = set.group.map_or("", |group| group.as_str());
        let text = format!("{name} through user-group:{group}");
        add_assignment(card, model, &text, Some(&set.grant.places), set.bounds);
    }

    let has_placed_sets = group_sets::all(model)
        .any(|(group, _)| placed.iter().any(|membership| membership.group == *group));
    if has_placed_sets {
        card.styled("", "Memberships at places give further sets: see Rights", theme.dim);
    } else if own_sets.is_empty() && inherited.is_empty() && user.user_type != UserType::Owner {
        card.styled("", "none", theme.dim);
    }
}

fn add_memberships(card: &mut Card<'_>, model: &Model, user: &User, placed: &[&PlacedMembership]) {
    card.section("User groups");
    for membership in &user.more().groups {
        let name = format!("user-group:{}", membership.group);
        add_assignment(card, model, &name, None, membership.bounds);
    }

    for membership in placed {
        let name = format!("user-group:{}", membership.group);
        let places = std::slice::from_ref(&membership.place);
        add_assignment(card, model, &name, Some(places), membership.bounds);
    }
}

fn add_contact(card: &mut Card<'_>, user: &User) {
    let more = user.more();
    let profile = &more.profile;
    let parts = [&profile.title, &profile.first, &profile.middle, &profile.last];

    card.section("Contact");
    card.fact("Full name", parts.into_iter().flatten().cloned().collect::<Vec<_>>().join(" "));
    card.optional("Email", more.email.as_ref());
    card.optional("Mobile", profile.mobile.as_ref());
}

fn add_user_group(card: &mut Card<'_>, model: &Model, group: &UserGroup, members: u64) {
    card.section("Members");
    card.fact("Users", count(members));
    card.fact("Audience", group.audience);

    user_group::add_placed_members(card, model);
    user_group::add_rules(card, model);

    card.section("Access controls");
    for grant in group.controls.iter() {
        let name = format!("access-control:{}", grant.control);
        add_assignment(card, model, &name, Some(&grant.places), grant.bounds);
    }
    if group.controls.is_empty() {
        card.styled("", "none", model.theme.dim);
    }

    card.section("Permission sets");
    for (_, grant) in group_sets::all(model).filter(|(id, _)| **id == group.id) {
        let name = format!("permission-set:{}", grant.set);
        add_assignment(card, model, &name, Some(&grant.places), grant.bounds);
    }
}

fn add_application(card: &mut Card<'_>, model: &Model, application: &Application, keys: u64) {
    card.section("Access");
    card.fact("Valid keys", count(keys));
    card.optional("Access group", application.group.as_ref());
    card.fact("Owned by", if application.external { "a third party" } else { "the organisation" });
    card.optional("Source", application.source.as_ref());

    add_roles(card, model, &application.roles);
    add_list(card, "Roles without effect", &application.inert_roles);
    add_list(card, "Scopes", &application.scopes);
}

fn add_set(card: &mut Card<'_>, model: &Model, set: &PermissionSet, users: u64) {
    card.section("Assigned to");
    card.fact("Users", count(users));

    card.section("User groups");
    for (group, grant) in group_sets::all(model).filter(|(_, grant)| grant.set == set.id) {
        let name = format!("user-group:{group}");
        add_assignment(card, model, &name, Some(&grant.places), grant.bounds);
    }

    for grant in set.grants.iter() {
        let (module, name) = styled::split_module(grant.module.as_str());
        card.section(module);
        card.styled(name, styled::action_names(grant.actions), model.theme.good);
    }
}

fn add_credential(card: &mut Card<'_>, model: &Model, credential: &Credential) {
    let holder = match credentials::principal(model, credential) {
        Principal::Operator => "a platform operator".to_owned(),
        Principal::User { user, .. } => format!("user {user}"),
        Principal::EnforcementPoint { .. } => match credential.kind.place() {
            Some(place) => format!("an enforcement point at {place}"),
            None => "an enforcement point".to_owned(),
        },
        Principal::Follower { .. } => "a follower".to_owned(),
        Principal::Application { application: id, .. } | Principal::Directory { id, .. } => {
            format!("application {id}")
        }
        Principal::Platform(role) => format!("a program that can only {}", role.task()),
        Principal::Invitation { user, .. } => format!("user {user} (invitation)"),
    };

    card.section("Credential");
    card.fact("Held by", holder);
    card.optional("Organisation", credential.kind.org());
    card.optional("Valid from", credential.bounds.not_before.map(styled::date_and_time));
    let expiry = credential.bounds.not_after.map(styled::end_date_and_time);
    card.fact("Expires", expiry.as_deref().unwrap_or("never"));
}

fn add_action_table(card: &mut Card<'_>, table: &ActionTableRecord) {
    card.section("Action table");
    let creator = table.creator_property.as_ref().map(|name| format!("property {name}"));
    card.optional("Creator", creator);

    for row in &table.rows {
        let scopes: Vec<&str> = row.scopes.iter().map(ScopeId::as_str).collect();
        let condition = (!row.tests.is_empty()).then(|| format!("if {}: ", row.tests));
        card.fact(&row.action, format!("{}{}", condition.unwrap_or_default(), scopes.join(" or ")));
    }
}

fn add_roles(card: &mut Card<'_>, model: &Model, roles: &[RoleGrant]) {
    card.section("Roles");
    for grant in roles {
        add_assignment(card, model, &format!("role:{}", grant.role), None, grant.bounds);
    }
}

/// Adds an assignment with its places and period. The row is dimmed outside that period.
pub(super) fn add_assignment(
    card: &mut Card<'_>,
    model: &Model,
    name: &str,
    places: Option<&[Place]>,
    bounds: Bounds,
) {
    let mut parts = vec![name.to_owned()];
    parts.extend(places.map(styled::places));
    parts.push(styled::period(model.wall_ms, bounds));
    parts.retain(|part| !part.is_empty());

    let style = if bounds.hold(Tick(model.wall_ms)) { model.theme.text } else { model.theme.dim };
    card.named("", parts.join(" · "), style);
}

fn add_list(card: &mut Card<'_>, title: &str, entries: &[impl ToString]) {
    card.section(title);
    for entry in entries {
        card.fact("", entry.to_string());
    }
}

fn add_timestamps(card: &mut Card<'_>, model: &Model, meta: &Meta) {
    let event = |at: Tick, author: &str| format!("{} by {author}", ago(model.wall_ms, at.0));
    card.named("Created", event(meta.created_at, &meta.created_by), model.theme.text);
    if (meta.updated_at, &meta.updated_by) != (meta.created_at, &meta.created_by) {
        card.named("Updated", event(meta.updated_at, &meta.updated_by), model.theme.text);
    }
    card.fact("Revision", format!("r{}", meta.revision));
}
