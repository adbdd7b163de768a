//! The sections of an overview about a directory, and about a link to one.

use bailiwick_admin::results::directories::{DirectoryLink, DirectorySettings};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::directories::{MANAGED_GROUP_FIELDS, MANAGED_USER_FIELDS};
use bailiwick_rpc::api::DirectoryRow;

use super::card::Card;
use crate::console::screens::directories::{report, report_failure, reported};
use crate::console::screens::prelude::*;
use crate::show;

pub fn add_directory(
    card: &mut Card<'_>,
    model: &Model,
    item: &Item,
    settings: &DirectorySettings,
) {
    let row = reported(model, item);

    card.section("Synchronisation");
    if let Some(error) = report_failure(model) {
        card.styled("", format!("▲ some details are missing: {error}"), model.theme.warn);
    }
    if let Some(row) = row {
        add_activity(card, model, row);
    }

    card.section("Linked");
    if let Some(DirectoryRow { summary, .. }) = row {
        card.fact("Users", count(summary.linked_users));
        card.fact("Deactivated", count(summary.deactivated_users));
        card.fact("User groups", count(summary.linked_groups));
    }
    card.fact("New users at", settings.places.join(", "));

    card.section("Fields that it manages");
    card.fact("Users", MANAGED_USER_FIELDS.join(", "));
    card.fact("User groups", MANAGED_GROUP_FIELDS.join(", "));

    if let Some(row) = row {
        add_keys(card, model, row);
    }
}

fn add_keys(card: &mut Card<'_>, model: &Model, row: &DirectoryRow) {
    card.section("Keys");
    for key in &row.summary.keys {
        let expiry = key.until.map(|until| format!("until {}", styled::end_date_and_time(until)));
        card.fact("", format!("{} · {}", key.id, expiry.as_deref().unwrap_or("no expiry")));
    }
    if row.summary.keys.is_empty() {
        card.styled("", "▲ none is valid: rotate the key", model.theme.warn);
    }
}

fn add_activity(card: &mut Card<'_>, model: &Model, row: &DirectoryRow) {
    let age = |at: Tick| ago(model.wall_ms, at.0);
    let request = row.last_request.map(age);
    card.fact("Last request", request.as_deref().unwrap_or("none since the nodes started"));
    let change = row.last_change.map(|(revision, at)| format!("{} (r{revision})", age(at)));
    card.fact("Last change", change.as_deref().unwrap_or("none"));

    let Some(reply) = report(model) else { return };
    card.fact("SCIM URL", reply.scim_url.as_deref().unwrap_or(show::SCIM_URL_PATTERN));
    if !reply.silent.is_empty() {
        let text = format!("▲ no response from {}", show::node_list(&reply.silent));
        card.styled("", text, model.theme.warn);
    }
}

pub fn add_link(card: &mut Card<'_>, model: &Model, link: &DirectoryLink) {
    card.section("Directory");
    card.styled("Managed by", &link.directory, model.theme.title);
    if link.deactivated {
        card.styled("", "▲ Deactivated in the directory", model.theme.warn);
    }
    if link.suspended {
        card.styled("", "▲ Suspended here, by an administrator", model.theme.warn);
    }

    card.optional("User name", link.user_name.as_ref());
    card.optional("Its ID there", link.external_id.as_ref());
    card.fact("Manages", link.managed_fields.join(", "));
}
