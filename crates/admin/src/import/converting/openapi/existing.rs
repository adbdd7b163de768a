//! Compares the rows of a document with the organisation's catalogue.
//!
//! A resource or a name is only derived from the document, so it never replaces one that an
//! administrator chose. A row changes only where it differs from the catalogue: rows that the
//! import itself applied stay the same, and a resumed import splits into the same batches.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::access::Level;
use bailiwick_policy::command::{EndpointRow, Field};
use bailiwick_policy::ids::{OrgCode, ResourceId};
use bailiwick_policy::model::method;
use bailiwick_policy::object::Endpoint;
use bailiwick_policy::path;
use bailiwick_policy::report::list::{Item, List};

use super::security::describe_scopes;
use super::{Options, dropped};
use crate::backend::{CallError, Reader};
use crate::import::converting::notes::openapi::{Note, NoteCode, Remarks};
use crate::import::converting::parsed::{ParsedFile, Rows};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::syntax::OptionSyntax;

/// Keeps the resources and names of existing endpoints, and notes how the rest is affected.
/// Does nothing for a file that is not an OpenAPI document.
pub async fn keep_existing_settings(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
    options: &Options,
) -> Result<(), CallError> {
    let (Rows::Endpoints(rows), Some(notes)) = (&mut file.rows, &mut file.notes.openapi) else {
        return Ok(());
    };

    let mut items = reader.list(org, List::Endpoints { resource: None, class: None }).await?;
    items.extend(reader.list(org, List::Resources).await?);
    let mut endpoints = HashMap::new();
    let mut resources = HashSet::new();
    for item in &items {
        if let Item::Endpoint { endpoint } = item {
            endpoints.insert(endpoint.id.as_str(), endpoint);
        } else if let Item::Resource { resource, .. } = item {
            resources.insert(resource.id.as_str());
        }
    }

    // Match the rows, which leaves in `endpoints` those that the document does not have.
    let described = rows.clone();
    let mut foreign =
        if options.share_resources { HashSet::new() } else { foreign_resources(&endpoints, rows) };
    for ((row, &line), place) in rows.iter_mut().zip(&file.lines).zip(&file.operations) {
        let Some(id) = id_of(row) else { continue };
        let existing = endpoints.remove(id.as_str());
        close_if_secured(row, existing.map(|endpoint| &**endpoint));

        let mut remarks = Remarks::new();
        if let Some(endpoint) = existing {
            compare(row, endpoint, &mut remarks);
        } else if let Some(resource) = row.resource.value()
            && resources.contains(resource.as_str())
        {
            remarks.push((NoteCode::ResourceExists, format!("`{resource}`")));
            if foreign.remove(resource) {
                let message = describe_sharing(resource, file.syntax);
                let code = RowErrorCode::InvalidValue;
                file.errors.push(RowError::new(line, place.as_str(), code, message));
            }
        }

        let note = |(code, detail)| Note { code, line, place: place.clone(), detail };
        notes.extend(remarks.into_iter().map(note));
    }

    // A document with errors lacks some of its operations.
    if file.errors.is_empty() && !rows.is_empty() {
        let mut dropped =
            dropped::find(endpoints.values().copied(), &described, &file.operations, options);
        // The document may have these in a form that is not imported.
        let skipped = Vec::from_iter(notes.iter().filter(|note| note.code == NoteCode::Skipped));
        dropped.retain(|it| !skipped.iter().any(|note| it.template.ends_with(&note.place)));

        let code = if options.prune { NoteCode::Removed } else { NoteCode::Dropped };
        for endpoint in &dropped {
            let place = format!("{} {}", endpoint.method, endpoint.template);
            notes.push(Note { code, line: 0, place, detail: String::new() });
        }
        if options.prune {
            file.pruned = dropped::removals(&dropped, org, options.force);
        }
    }

    notes.sort_by_key(|note| (note.code, note.line));
    Ok(())
}

/// The resources that have endpoints, of which the rows name none. They belong to another API.
fn foreign_resources<'a>(
    endpoints: &HashMap<&str, &'a Arc<Endpoint>>,
    rows: &[EndpointRow],
) -> HashSet<&'a ResourceId> {
    let mut foreign: HashSet<_> =
        endpoints.values().copied().filter_map(|it| it.resource.as_ref()).collect();

    let named = rows.iter().filter_map(|row| endpoints.get(id_of(row)?.as_str()));
    for resource in named.filter_map(|endpoint| endpoint.resource.as_ref()) {
        foreign.remove(resource);
    }
    foreign
}

fn id_of(row: &EndpointRow) -> Option<String> {
    Some(format!(
        "{} {}",
        method::normalize(&row.method),
        path::template(&row.path).ok()?.canonical
    ))
}

fn describe_sharing(resource: &ResourceId, syntax: OptionSyntax) -> String {
    let [prefix, share] = ["resource-prefix", "share-resources"].map(|flag| syntax.name(flag));
    format!(
        "resource `{resource}` has only endpoints of another API, and its grants would apply to \
         this one: give this API its own resources with `{prefix}`, or accept that with `{share}`"
    )
}

/// Closes the endpoint of an operation that needs scopes, unless it already has these scopes: an
/// administrator has then opened it on purpose.
fn close_if_secured(row: &mut EndpointRow, endpoint: Option<&Endpoint>) {
    let Some(scopes) = row.scopes.value().filter(|scopes| !scopes.is_empty()) else { return };
    let routes = endpoint.and_then(|endpoint| endpoint.routes.as_deref());

    if !routes.is_some_and(|routes| routes.open && routes.scopes == *scopes) {
        row.open.get_or_insert(false);
    }
}

/// Keeps an existing endpoint's name and resource, and notes the settings that differ from the row.
fn compare(row: &mut EndpointRow, endpoint: &Endpoint, remarks: &mut Remarks) {
    let mut kept = Vec::new();
    if endpoint.name.is_some() && row.name.value() != endpoint.name.as_ref() {
        row.name = Field::Keep;
    }
    if row.resource.value() != endpoint.resource.as_ref() {
        row.resource = Field::Keep;
        kept.push(match &endpoint.resource {
            Some(resource) => format!("resource `{resource}`"),
            None => "no resource".to_owned(),
        });
    }

    if row.level.is_none() && endpoint.level != Level::of_method(&endpoint.method) {
        kept.push(format!("level {}", endpoint.level));
    }
    let routes = endpoint.routes.as_deref().cloned().unwrap_or_default();
    if routes.open && row.open.is_none() {
        kept.push("open to everyone".to_owned());
    }

    let before = describe_scopes(&routes.scopes, routes.all_scopes);
    if let Some(scopes) = row.scopes.value() {
        let after = describe_scopes(scopes, row.all_scopes == Some(true));
        if after != before {
            remarks.push((NoteCode::ScopesChanged, format!("from {before} to {after}")));
        }
    } else if !routes.scopes.is_empty() {
        kept.push(format!("scopes {before}"));
    }

    if !kept.is_empty() {
        remarks.push((NoteCode::SettingKept, kept.join(", ")));
    }
}
