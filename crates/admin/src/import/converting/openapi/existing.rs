//! Compares the rows of a document with the organisation's catalogue.
//!
//! A resource or a name is only derived from the document, so it never replaces one that an
//! administrator chose. A row changes only where it differs from the catalogue: rows that the
//! import itself applied stay the same, and a resumed import splits into the same batches.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::access::Level;
use bailiwick_policy::command::{EndpointRow, Field};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::object::Endpoint;
use bailiwick_policy::path;
use bailiwick_policy::report::list::{Item, List};

use super::security::describe_scopes;
use super::{Options, dropped};
use crate::backend::{CallError, Reader};
use crate::import::converting::notes::openapi::{Note, NoteCode, Remarks};
use crate::import::converting::parsed::{ParsedFile, Rows};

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
    let mut remaining = Vec::new();
    for ((row, &line), place) in rows.iter_mut().zip(&file.lines).zip(&file.operations) {
        let Ok(template) = path::template(&row.path) else { continue };
        let id = format!("{} {}", row.method, template.canonical);

        let mut remarks = Remarks::new();
        if let Some(endpoint) = endpoints.remove(id.as_str()) {
            compare(row, endpoint, &mut remarks);
        } else if let Some(resource) = row.resource.value()
            && resources.contains(resource.as_str())
        {
            remarks.push((NoteCode::ResourceExists, format!("`{resource}`")));
        }

        let note = |(code, detail)| Note { code, line, place: place.clone(), detail };
        notes.extend(remarks.into_iter().map(note));
        remaining.push(id);
    }

    // A document with errors lacks some of its operations.
    if file.errors.is_empty() && !rows.is_empty() {
        let mut dropped =
            dropped::find(endpoints.values().copied(), &described, &file.operations, options);
        // The document may have these in a form that is not imported.
        let skipped = Vec::from_iter(notes.iter().filter(|note| note.code == NoteCode::Skipped));
        dropped.retain(|it| !skipped.iter().any(|note| it.template.ends_with(&note.place)));

        for endpoint in &dropped {
            endpoints.remove(endpoint.id.as_str());
        }
        remaining.extend(endpoints.into_keys().map(str::to_owned));
        file.pruned.extend(select_pruned(dropped, &remaining, options, notes));
    }

    notes.sort_by_key(|note| (note.code, note.line));
    Ok(())
}

/// Notes each endpoint that the document has dropped, and returns those to remove. `remaining` has
/// the IDs of all other endpoints.
fn select_pruned(
    endpoints: Vec<Arc<Endpoint>>,
    remaining: &[String],
    options: &Options,
    notes: &mut Vec<Note>,
) -> Vec<Arc<Endpoint>> {
    let mut pruned = Vec::new();
    for endpoint in endpoints {
        let fallback = dropped::find_fallback(&endpoint, remaining);
        let is_removed = options.prune && fallback.is_none();

        notes.push(Note {
            code: if is_removed { NoteCode::Removed } else { NoteCode::Dropped },
            line: 0,
            place: format!("{} {}", endpoint.method, endpoint.template),
            detail: fallback.map_or_else(String::new, |id| {
                format!("--prune keeps it, because the grants of `{id}` would apply instead")
            }),
        });
        if is_removed {
            pruned.push(endpoint);
        }
    }
    pruned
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
