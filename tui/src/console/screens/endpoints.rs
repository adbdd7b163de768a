//! The endpoints of a resource, with the ones that the group permits. A cell can be narrowed to
//! some endpoints, or to all but some (AG-6). If endpoints of both classes are marked, both cells
//! are narrowed.

use bailiwick_policy::access::{Class, Grant, Levels, Narrow};
use bailiwick_policy::ids::EndpointId;
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::object::Endpoint;

use super::access_groups;
use super::grants::{cell_state, editing};
use super::marks::{MARK, UNMARK, chosen, staged};
use super::prelude::*;
use crate::cli::args::{EndpointFields, EndpointVerb};
use crate::console::stage::CellEdit;

const METHODS: fields::Choices =
    &[("GET", ""), ("POST", ""), ("PUT", ""), ("PATCH", ""), ("DELETE", "")];

const METHOD_FIELD: FormField = FormField::choice("Method", "The HTTP method.", METHODS);
const PATH: FormField = FormField::text("Path", "A path template, such as /v2/customers/{id}.");
const RESOURCE: FormField =
    FormField::record("Resource", "The resource that access groups grant it by.", || {
        List::Resources
    })
    .flag("--resource");
const CLASS: FormField =
    FormField::choice("API", "The API that it is part of.", &[("data", ""), ("config", "")])
        .flag("--class");

pub static SCREEN: Screen = Screen {
    title: "Endpoints",
    parent: |model| Some(if model.grants.open.is_some() { View::Grants } else { View::Resources }),
    keys: KEYS,
    filter: Some("text in the endpoint's path"),
    noun: "endpoint",
    empty: ("No endpoints", "Grants on this resource have no effect until it has endpoints."),
    fields: &[
        field("method", 7, 8, 0),
        field("path", 20, 70, 0),
        field("class", 6, 6, 3),
        own(text("requires", 10, 10, 2), |_, item| {
            match as_endpoint(item).map(|endpoint| endpoint.needed()) {
                Some(needed) if needed != Levels::all() => needed.to_string().into(),
                _ => "any".into(),
            }
        }),
        own(text("this group", 10, 12, 1), |model, item| {
            as_endpoint(item).map(|endpoint| verdict(model, endpoint)).unwrap_or_default()
        }),
        field("name", 10, 40, 4),
    ],
    tabs: &[],
    queries: |model| {
        let list = List::Endpoints { resource: model.resource.clone(), class: None };
        Ok(vec![Query::rows(
            model,
            QueryKey::Rows(View::Endpoints, 0),
            list,
            model.filter_text(View::Endpoints),
        )])
    },
    close: |model| model.marks.remove(&View::Endpoints).is_some_and(|marks| !marks.rows.is_empty()),
    trail: |model| {
        let Some(resource) = &model.resource else { return (BLANK.trail)(model) };
        (View::Grants.screen().trail)(model).into_iter().chain([resource.to_string()]).collect()
    },
    draw: |model, canvas, area| {
        let notes = notes(model);
        let [above, below] = Layout::vertical([
            Constraint::Min(0),
            Constraint::Length(u16::try_from(notes.len()).unwrap_or(0).min(3)),
        ])
        .areas(area);
        let title = model
            .resource
            .as_ref()
            .map_or_else(|| "Endpoints".to_owned(), |resource| format!("Endpoints of {resource}"));
        draw_rows(model, canvas, above, 0, &title);
        canvas
            .lines(Rect { x: below.x + 1, width: below.width.saturating_sub(1), ..below }, &notes);
    },
    ..RECORDS
};

const KEYS: &[Binding] = &[
    MARK.when(has_item),
    editing(
        "narrow-only",
        "O",
        "Only marked",
        "Grant only the marked endpoints (excludes future ones)",
        |model, _| {
            narrow(model, |endpoints| Some(Narrow::Only(endpoints)));
        },
    ),
    editing(
        "narrow-except",
        "E",
        "Exclude",
        "Exclude the marked endpoints from the grant",
        |model, _| {
            narrow(model, |endpoints| Some(Narrow::Except(endpoints)));
        },
    ),
    editing(
        "widen",
        "b",
        "Include all",
        "Grant all of the resource's endpoints again",
        |model, _| narrow(model, |_| None),
    ),
    UNMARK,
    Binding::new("open", "enter", "Explain", "Explain a request to this endpoint", |model, _| {
        super::explain::open(model, View::Explain)
    })
    .when(has_item),
    Binding::create("new", "n", "Create", "Create an endpoint in this resource", |model, _| {
        new_endpoint(model)
    }),
    Binding::change(
        "edit",
        "e",
        "Edit",
        "Edit the endpoint's resource, class, name and scopes",
        |model, _| edit_endpoint(model),
    )
    .when(has_item),
    REMOVE,
];

fn as_endpoint(item: &Item) -> Option<&Arc<Endpoint>> {
    if let Item::Endpoint { endpoint } = item { Some(endpoint) } else { None }
}

/// Opens the endpoints of the resource under the cursor. The filter of a sheet stays, if it matched
/// an endpoint and not the resource.
pub fn open(model: &mut Model) {
    let Some(Item::Resource { resource, .. }) = model.item().cloned() else { return };
    if model.view != View::Grants {
        // The sheet that was open last has nothing to do with them.
        model.grants = Default::default();
        model.filters.remove(&View::Grants);
    }
    let text = model.filter_text(View::Grants).to_owned();
    let by_name = has_words(resource.id.as_str(), &search_form(&text));
    model.set_filter(View::Endpoints, if by_name { "" } else { &text });
    model.resource = Some(resource.id.clone());
    model.marks.remove(&View::Endpoints);
    go(model, View::Endpoints);
}

/// Lists the endpoints that match `METHOD /path`, including those without a resource.
pub fn find(model: &mut Model, endpoint: &str) {
    model.grants = Default::default();
    model.resource = None;
    model.marks.remove(&View::Endpoints);
    show_filtered(model, View::Endpoints, endpoint);
}

/// Narrows the cells by the marked endpoints, or by the one under the cursor if none is marked.
fn narrow(model: &mut Model, how: fn(Vec<EndpointId>) -> Option<Narrow>) {
    let (Some(bundle), Some(resource)) = (model.grants.bundle.clone(), model.resource.clone())
    else {
        return;
    };
    let mut wanted = Vec::new();
    for class in Class::ALL {
        let endpoints: Vec<EndpointId> = chosen(model)
            .filter_map(as_endpoint)
            .filter(|endpoint| endpoint.class == class)
            .map(|endpoint| endpoint.id.clone())
            .collect();
        if endpoints.is_empty() {
            continue;
        }
        let (to, before, _) = cell_state(model, &bundle, resource.as_str(), class as u8);
        if to == 0 {
            return model.notify(
                Tone::Warn,
                format!("{resource} ({class}) grants nothing: set a level in its cell first"),
            );
        }
        let narrow = match (how(endpoints), before) {
            // What was left out before stays out.
            (Some(Narrow::Except(more)), Some(Narrow::Except(out))) => {
                Some(Narrow::Except([out, more].concat()))
            }
            (Some(Narrow::Except(more)), Some(Narrow::Only(mut left))) => {
                left.retain(|endpoint| !more.contains(endpoint));
                Some(Narrow::Only(left))
            }
            (how, _) => how,
        };
        let is_empty = matches!(&narrow, Some(Narrow::Only(left)) if left.is_empty());
        let edit = if is_empty {
            CellEdit { to: 0, narrow: None }
        } else {
            CellEdit { to, narrow: Some(narrow.map(Narrow::in_order)) }
        };
        wanted.push(((resource.to_string(), class as u8), edit));
    }
    let text = format!("{} staged; press p to preview", counted(wanted.len() as u64, "cell"));
    let done = model.stage.edit(&bundle, |cells| cells.cells.extend(wanted));
    staged(model, done, text);
}

/// Whether the group permits an endpoint, or will after the staged edits.
fn verdict(model: &Model, endpoint: &Endpoint) -> Cell {
    let (theme, needed) = (&model.theme, endpoint.needed());
    let (Some(bundle), Some(resource)) = (&model.grants.bundle, &endpoint.resource) else {
        return Cell::default();
    };
    let Some(group) = access_groups::as_group(&bundle.item) else { return Cell::default() };
    let (value, narrow, staged) =
        cell_state(model, bundle, resource.as_str(), endpoint.class as u8);
    let cell = Grant {
        resource: resource.clone(),
        class: endpoint.class,
        levels: Levels::from_bits_truncate(value),
        narrow,
    };
    let (word, style) = match (cell.levels.intersects(needed), cell.admits(&endpoint.id)) {
        _ if !endpoint.matchable => return Cell::new("never", theme.warn),
        (true, true) => ("permit", theme.good),
        (true, false) => ("excluded", theme.warn),
        (false, _) => ("deny", theme.warn),
    };
    let did = group.levels(resource, endpoint.class).intersects(needed)
        && group.admits(resource, endpoint.class, &endpoint.id);
    if staged && did != (word == "permit") {
        Cell::new(format!("±{word}"), theme.changed)
    } else {
        Cell::new(word, style)
    }
}

/// The notes below the list: how the resource's cells are narrowed, and how many endpoints are
/// marked.
fn notes(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut notes = Vec::new();
    let marks = model.marks(View::Endpoints).len() as u64;
    if marks > 0 {
        notes.push((format!("● {} marked", count(marks)), theme.marked));
    }
    if let (Some(bundle), Some(resource)) = (&model.grants.bundle, &model.resource) {
        for class in Class::ALL {
            if let (value, Some(narrow), staged) =
                cell_state(model, bundle, resource.as_str(), class as u8)
            {
                let (mark, style) =
                    if staged { ("±", theme.changed) } else { ("◑", theme.accent) };
                notes.push((
                    format!("{mark} {class}: {}, {narrow}", bundle.sheet().word(value)),
                    style,
                ));
            }
        }
    }
    notes
}

fn new_endpoint(model: &mut Model) {
    let note = "Example path: /v2/customers/{id}. Class: data or config. Scopes (comma-separated) \
        also grant access to the endpoint.";
    let resource = model.resource.as_ref().map(ToString::to_string).unwrap_or_default();
    let lines = [
        (METHOD_FIELD, "GET"),
        (PATH, ""),
        (RESOURCE, &*resource),
        (CLASS, "data"),
        (fields::NAME, ""),
        (fields::SCOPES.flag("--scopes"), ""),
    ];
    let build = |[method, path, fields @ ..]: [FormEntry; 6]| {
        let (method, path) = (method.required()?, path.required()?);
        let fields = endpoint_fields(fields)?;
        Ok(Subcommand::Endpoint(EndpointVerb::Create { method, path, fields }))
    };
    Form::command("New endpoint", note, &["endpoint", "create"], lines, build).open(model);
}

fn edit_endpoint(model: &mut Model) {
    let Some(endpoint) = record(model).and_then(as_endpoint).cloned() else { return };
    let (method, path) = (endpoint.method.to_string(), endpoint.template.to_string());
    let note = "Class: data or config. Scopes (comma-separated) also grant access to the endpoint.";
    let words = ["endpoint", "edit", &endpoint.method, &endpoint.template];
    let lines = [
        (RESOURCE, "resource"),
        (CLASS, "class"),
        (fields::NAME, "name"),
        (fields::SCOPES.flag("--scopes"), "scopes"),
    ];
    edit(model, note, &words, lines, move |_, fields| {
        let (method, path, fields) = (method.clone(), path.clone(), endpoint_fields(fields)?);
        Ok(Subcommand::Endpoint(EndpointVerb::Edit { method, path, fields }))
    });
}

fn endpoint_fields(
    [resource, class, name, scopes]: [FormEntry; 4],
) -> Result<EndpointFields, String> {
    Ok(EndpointFields {
        resource: resource.text,
        class: class.parse(str::parse)?,
        name: name.text,
        scopes: scopes.text,
        ..EndpointFields::default()
    })
}
