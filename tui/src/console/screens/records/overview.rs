//! The overview of each kind of record: what matters most comes first, and timestamps come last.

use std::collections::BTreeMap;

use bailiwick_admin::results::attachments::ActionTableRecord;
use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{ResourceId, ScopeId, Tick};
use bailiwick_policy::object::{
    Application, Credential, Group, Meta, PermissionSet, RoleGrant, Store, User, UserGroup,
    UserType,
};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::scopes::Tier;
use bailiwick_policy::state::Via;

use super::card::Card;
use super::styled::{self, Spans};
use super::{attached, directory, group_sets, store, user_group};
use crate::console::screens::access_groups::default_word;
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
    let status = match (item, status(model, item)) {
        (Item::Credential { credential }, _) => credential_status(model, credential),
        _ if attached.link().is_some_and(|link| link.deactivated) => {
            Cell::new("deactivated", theme.warn)
        }
        (_, status) if status.text == "active" => Cell::new(status.text, theme.good),
        (_, status) => status,
    };
    for cell in [status, default_word(model, item)] {
        if !cell.text.is_empty() {
            spans.extend([(" · ".to_owned(), theme.dim), (cell.text, cell.style)]);
        }
    }
    spans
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
    card.section("Staged");
    if let Some(object) = id(item) {
        for staged in model.stage.edits.iter().filter(|staged| staged.is_about(&object)) {
            card.styled("", format!("± {}", staged.title()), model.theme.changed);
        }
    }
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
        add_action_table(&mut card, table);
    }
    card.section("Record");
    card.styled("", attached::failure(model).unwrap_or_default(), model.theme.warn);
    card.styled("", group_sets::failure(model).unwrap_or_default(), model.theme.warn);
    card.fact("ID", item.key());
    card.optional("External ID", attached.external_id.flatten());
    if let Some(object) = show::object_of(item.clone()).filter(|_| !is_predefined(item)) {
        add_timestamps(&mut card, model, object.meta());
    }
    card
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

fn add_details(card: &mut Card<'_>, model: &Model, item: &Item) {
    match item {
        Item::Org { org, stores, tills } => {
            card.section("Organisation");
            card.fact("Stores", count(*stores));
            card.fact("Tills", count(*tills));
            let mode = if org.default_observe { " (observe mode)" } else { "" };
            let group = org.default_group.as_ref().map_or("none", |group| group.as_str());
            card.fact("Default group", format!("{group}{mode}"));
        }
        Item::Zone { stores, below, closed_by, .. }
        | Item::Concept { stores, below, closed_by, .. } => {
            card.section("Stores");
            add_closure(card, model, closed_by.as_ref());
            card.fact("Direct", count(*stores));
            card.fact("In total", count(*below));
            card.section("Hierarchy");
            let parent = value(item, "parent");
            card.fact("Parent", if parent.is_empty() { "none (top level)" } else { &parent });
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
        Item::Group { group, explicit, inherited, .. } => {
            card.section("Stores");
            card.fact("Allocated", count(*explicit));
            card.fact("Inheriting", count(*inherited));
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
            let origin = match tier {
                Tier::Platform => "the platform",
                Tier::Tenant => "the organisation",
                Tier::Generated => "a custom entity",
            };
            card.fact("Defined by", origin);
            add_list(card, "Includes", implies);
        }
        Item::Entity { scopes, .. } => add_list(card, "Scopes", scopes),
        Item::Credential { credential } => add_credential(card, model, credential),
        Item::Proposal { proposal } => {
            card.section("Proposal");
            card.styled("", capitalised(&proposals::change(model, proposal)), model.theme.title);
            card.named("Proposed by", value(item, "proposed_by"), model.theme.text);
            card.optional("Reason", proposal.reason.as_ref());
            card.fact("Expires", styled::date_and_time(proposal.until));
        }
        // No screen opens these as records.
        Item::Endpoint { .. }
        | Item::Module { .. }
        | Item::Privilege { .. }
        | Item::Settings { .. }
        | Item::Override { .. }
        | Item::Platform { .. } => {}
    }
}

fn add_offline_shops(card: &mut Card<'_>, model: &Model, user: &User) {
    if user.active || pane(model) == 0 {
        return;
    }

    card.section("Offline shops");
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
    let Item::Store { store, group, via, over, .. } = item else { return };
    let theme = &model.theme;
    let Some((_, name)) = group else {
        return card.styled("Access group", "▲ none: every request is denied", theme.warn);
    };
    card.styled("Access group", name, theme.title);
    let is_inherited = *via == Some(Via::Default);
    match over {
        Some(over) => {
            let text = format!("▲ break-glass until {}", styled::date_and_time(over.until));
            card.styled("Applies as", text, theme.warn);
            let before = over.before.as_ref().map_or("the default", |(group, _)| group.as_str());
            card.fact("Returns to", before);
        }
        None if is_inherited => card.fact("Applies as", "inherited default"),
        None => card.fact("Applies as", "explicit allocation"),
    }
    let observes = if is_inherited { model.default_observes() } else { store.observe };
    if observes {
        card.styled("Mode", "▲ observing: denials are logged, not enforced", theme.warn);
    }
}

fn add_location(card: &mut Card<'_>, model: &Model, item: &Item, store: &Store) {
    card.section("Location");
    card.optional(
        "Zone",
        store.zone.as_ref().map(|it| place_name(model, QueryKey::Zones, it.as_str())),
    );
    card.optional(
        "Concept",
        store.concept.as_ref().map(|it| place_name(model, QueryKey::Concepts, it.as_str())),
    );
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
        let mut spans = Spans::new();
        for class in Class::ALL {
            let grant = grants.iter().find(|grant| grant.class == class);
            let levels = grant.map_or(Levels::empty(), |grant| grant.levels);
            let is_limited = grant.is_some_and(|grant| grant.narrow.is_some());
            spans.push((format!("{class} "), theme.dim));
            spans.extend(styled::levels(theme, levels, is_limited));
            spans.push((" ".to_owned(), theme.dim));
        }
        spans.pop();
        card.spans(resource.as_str(), spans);
    }
}

fn add_user(card: &mut Card<'_>, model: &Model, item: &Item, user: &User) {
    let (theme, more) = (&model.theme, user.more());
    let placed = attached::placed_memberships(model, user);
    card.section("Access");
    if user.user_type == UserType::Owner {
        card.fact("Rights", "all, everywhere");
    } else if more.places.is_empty() && !placed.is_empty() {
        card.fact("Places", "only those of the memberships below");
    } else if more.places.is_empty() {
        card.styled("Places", "▲ none: the user cannot act anywhere", theme.warn);
    } else {
        card.named("Places", styled::places(&more.places), theme.text);
    }
    for it in attached::fields(model, item).and_then(|it| it.temporary_places).unwrap_or_default() {
        let [not_before, not_after] =
            [it.validity.from, it.validity.until].map(|time| time.map(|time| time.0));
        let bounds = Bounds { not_before, not_after };
        let place = styled::temporary_place(model.wall_ms, &it.place, bounds);
        card.named("Temporary", place, theme.text);
    }
    card.fact("Audience", more.audience);
    card.optional("Designation", more.designation.as_ref().map(|designation| &designation.name));
    card.section("Permission sets");
    for grant in &more.sets {
        add_assignment(
            card,
            model,
            users::set_name(model, grant.set.as_str()),
            Some(&grant.places),
            grant.bounds,
        );
    }
    if users::has_inactive_set(model, user) {
        card.styled(
            "",
            "▲ A set lies outside the user's places and has no effect: move it with m",
            theme.warn,
        );
    }
    let inherited = group_sets::of_user(model, user);
    for held in &inherited {
        let group = held.group.map_or("", |group| group.as_str());
        let name = format!(
            "{} through user-group:{group}",
            users::set_name(model, held.grant.set.as_str())
        );
        add_assignment(card, model, &name, Some(&held.grant.places), held.bounds);
    }
    if group_sets::all(model).any(|(group, _)| placed.iter().any(|it| it.group == *group)) {
        card.styled("", "Memberships at places give further sets: see Rights", theme.dim);
    } else if more.sets.is_empty() && inherited.is_empty() && user.user_type != UserType::Owner {
        card.styled("", "none", theme.dim);
    }
    card.section("User groups");
    for membership in &more.groups {
        add_assignment(
            card,
            model,
            &format!("user-group:{}", membership.group),
            None,
            membership.bounds,
        );
    }
    for membership in placed {
        let name = format!("user-group:{}", membership.group);
        let places = std::slice::from_ref(&membership.place);
        add_assignment(card, model, &name, Some(places), membership.bounds);
    }
    add_roles(card, model, &more.roles);
    card.section("Contact");
    let profile = &more.profile;
    let parts = [&profile.title, &profile.first, &profile.middle, &profile.last];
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
        add_assignment(
            card,
            model,
            &format!("access-control:{}", grant.control),
            Some(&grant.places),
            grant.bounds,
        );
    }
    if group.controls.is_empty() {
        card.styled("", "none", model.theme.dim);
    }
    card.section("Permission sets");
    for (_, grant) in group_sets::all(model).filter(|(id, _)| **id == group.id) {
        add_assignment(
            card,
            model,
            &format!("permission-set:{}", grant.set),
            Some(&grant.places),
            grant.bounds,
        );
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
        add_assignment(
            card,
            model,
            &format!("user-group:{group}"),
            Some(&grant.places),
            grant.bounds,
        );
    }
    for grant in set.grants.iter() {
        let (module, name) = styled::split_module(grant.module.as_str());
        card.section(module);
        card.styled(name, styled::action_names(grant.actions), model.theme.good);
    }
}

fn add_credential(card: &mut Card<'_>, model: &Model, credential: &Credential) {
    card.section("Credential");
    let holder = match credentials::principal(model, credential) {
        Principal::Operator => "a platform operator".to_owned(),
        Principal::User { user, .. } => format!("user {user}"),
        Principal::EnforcementPoint { .. } => "an enforcement point".to_owned(),
        Principal::Follower { .. } => "a follower".to_owned(),
        Principal::Application { application: id, .. } | Principal::Directory { id, .. } => {
            format!("application {id}")
        }
        Principal::Platform(role) => format!("a program that can only {}", role.task()),
        Principal::Invitation { user, .. } => format!("user {user} (invitation)"),
    };
    card.fact("Held by", holder);
    card.optional("Organisation", credential.kind.org());
    card.optional("Valid from", credential.bounds.not_before.map(styled::date_and_time));
    let expiry = credential.bounds.not_after.map(styled::end_date_and_time);
    card.fact("Expires", expiry.as_deref().unwrap_or("never"));
}

fn add_action_table(card: &mut Card<'_>, table: &ActionTableRecord) {
    card.section("Action table");
    card.optional(
        "Creator",
        table.creator_property.as_ref().map(|name| format!("property {name}")),
    );
    for row in &table.rows {
        let scopes: Vec<&str> = row.scopes.iter().map(ScopeId::as_str).collect();
        let when = (!row.tests.is_empty()).then(|| format!("if {}: ", row.tests));
        card.fact(&row.action, format!("{}{}", when.unwrap_or_default(), scopes.join(" or ")));
    }
}

fn add_roles(card: &mut Card<'_>, model: &Model, roles: &[RoleGrant]) {
    card.section("Roles");
    for grant in roles {
        add_assignment(card, model, &format!("role:{}", grant.role), None, grant.bounds);
    }
}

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
    let event = |at: Tick, by: &str| format!("{} by {by}", ago(model.wall_ms, at.0));
    card.named("Created", event(meta.created_at, &meta.created_by), model.theme.text);
    if (meta.updated_at, &meta.updated_by) != (meta.created_at, &meta.created_by) {
        card.named("Updated", event(meta.updated_at, &meta.updated_by), model.theme.text);
    }
    card.fact("Revision", format!("r{}", meta.revision));
}
