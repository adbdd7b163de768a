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

/// The maximum number of rows for the notes below the list.
const NOTE_ROWS_MAX: u16 = 3;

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
        own(text("requires", 10, 10, 2), |_, item| required_levels_cell(item)),
        own(text("this group", 10, 12, 1), |model, item| {
            as_endpoint(item).map(|endpoint| verdict_cell(model, endpoint)).unwrap_or_default()
        }),
        field("name", 10, 40, 4),
    ],
    tabs: &[],
    queries,
    close: |model| model.marks.remove(&View::Endpoints).is_some_and(|marks| !marks.rows.is_empty()),
    trail: |model| {
        let Some(resource) = &model.resource else { return (BLANK.trail)(model) };
        (View::Grants.screen().trail)(model).into_iter().chain([resource.to_string()]).collect()
    },
    draw,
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

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let list = List::Endpoints { resource: model.resource.clone(), class: None };
    let filter = model.filter_text(View::Endpoints);
    Ok(vec![Query::rows(model, QueryKey::Rows(View::Endpoints, 0), list, filter)])
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let notes = notes(model);
    let note_rows = u16::try_from(notes.len()).unwrap_or(0).min(NOTE_ROWS_MAX);
    let [above, below] =
        Layout::vertical([Constraint::Min(0), Constraint::Length(note_rows)]).areas(area);

    let title = match &model.resource {
        Some(resource) => format!("Endpoints of {resource}"),
        None => "Endpoints".to_owned(),
    };
    draw_rows(model, canvas, above, 0, &title);
    canvas.lines(Rect { x: below.x + 1, width: below.width.saturating_sub(1), ..below }, &notes);
}

fn as_endpoint(item: &Item) -> Option<&Arc<Endpoint>> {
    if let Item::Endpoint { endpoint } = item { Some(endpoint) } else { None }
}

/// Opens the endpoints of the resource under the cursor. The filter of a sheet stays, if it matched
/// an endpoint and not the resource.
pub fn open(model: &mut Model) {
    let Some(Item::Resource { resource, .. }) = model.item().cloned() else { return };
    if model.view != View::Grants {
        // The sheet that was open last is unrelated to these endpoints.
        model.grants = Default::default();
        model.filters.remove(&View::Grants);
    }

    let filter = model.filter_text(View::Grants).to_owned();
    let matches_resource = has_words(resource.id.as_str(), &search_form(&filter));
    model.set_filter(View::Endpoints, if matches_resource { "" } else { &filter });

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
fn narrow(model: &mut Model, to_narrowing: fn(Vec<EndpointId>) -> Option<Narrow>) {
    let Some(bundle) = model.grants.bundle.clone() else { return };
    let Some(resource) = model.resource.clone() else { return };

    let mut edits = Vec::new();
    for class in Class::ALL {
        let endpoints = chosen_endpoints(model, class);
        if endpoints.is_empty() {
            continue;
        }

        let (levels, existing, _) = cell_state(model, &bundle, resource.as_str(), class as u8);
        if levels == 0 {
            return model.notify(
                Tone::Warn,
                format!("{resource} ({class}) grants nothing: set a level in its cell first"),
            );
        }

        let edit = match combine_narrowings(existing, to_narrowing(endpoints)) {
            // A cell that is narrowed to no endpoints grants nothing.
            Some(Narrow::Only(included)) if included.is_empty() => CellEdit { to: 0, narrow: None },
            narrow => CellEdit { to: levels, narrow: Some(narrow.map(Narrow::in_order)) },
        };
        edits.push(((resource.to_string(), class as u8), edit));
    }

    let text = format!("{} staged; press p to preview", counted(edits.len() as u64, "cell"));
    let result = model.stage.edit(&bundle, |cells| cells.cells.extend(edits));
    staged(model, result, text);
}

fn chosen_endpoints(model: &Model, class: Class) -> Vec<EndpointId> {
    chosen(model)
        .filter_map(as_endpoint)
        .filter(|endpoint| endpoint.class == class)
        .map(|endpoint| endpoint.id.clone())
        .collect()
}

/// Applies a requested narrowing to a cell's existing one. An exclusion adds to what is already
/// excluded. Any other request replaces the existing narrowing.
fn combine_narrowings(existing: Option<Narrow>, requested: Option<Narrow>) -> Option<Narrow> {
    match (existing, requested) {
        (Some(Narrow::Except(excluded)), Some(Narrow::Except(newly_excluded))) => {
            Some(Narrow::Except([excluded, newly_excluded].concat()))
        }
        (Some(Narrow::Only(mut included)), Some(Narrow::Except(newly_excluded))) => {
            included.retain(|endpoint| !newly_excluded.contains(endpoint));
            Some(Narrow::Only(included))
        }
        (_, requested) => requested,
    }
}

fn required_levels_cell(item: &Item) -> Cell {
    match as_endpoint(item).map(|endpoint| endpoint.needed()) {
        Some(needed) if needed != Levels::all() => needed.to_string().into(),
        _ => "any".into(),
    }
}

/// Whether the group permits an endpoint, or will after the staged edits.
fn verdict_cell(model: &Model, endpoint: &Endpoint) -> Cell {
    let theme = &model.theme;
    let Some(bundle) = &model.grants.bundle else { return Cell::default() };
    let Some(resource) = &endpoint.resource else { return Cell::default() };
    let Some(group) = access_groups::as_group(&bundle.item) else { return Cell::default() };
    if !endpoint.matchable {
        return Cell::new("never", theme.warn);
    }

    let (value, narrow, is_staged) =
        cell_state(model, bundle, resource.as_str(), endpoint.class as u8);
    let grant = Grant {
        resource: resource.clone(),
        class: endpoint.class,
        levels: Levels::from_bits_truncate(value),
        narrow,
    };

    let needed = endpoint.needed();
    let has_level = grant.levels.intersects(needed);
    let is_permitted = has_level && grant.admits(&endpoint.id);
    let was_permitted = group.levels(resource, endpoint.class).intersects(needed)
        && group.admits(resource, endpoint.class, &endpoint.id);

    let (verdict, style) = if is_permitted {
        ("permit", theme.good)
    } else if has_level {
        ("excluded", theme.warn)
    } else {
        ("deny", theme.warn)
    };
    if is_staged && is_permitted != was_permitted {
        Cell::new(format!("±{verdict}"), theme.changed)
    } else {
        Cell::new(verdict, style)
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

    notes.extend(Class::ALL.into_iter().filter_map(|class| narrowing_note(model, class)));
    notes
}

/// Describes how the open group's cell for a class of the resource is narrowed, if it is.
fn narrowing_note(model: &Model, class: Class) -> Option<TextLine> {
    let theme = &model.theme;
    let bundle = model.grants.bundle.as_ref()?;
    let resource = model.resource.as_ref()?;
    let (value, narrow, is_staged) = cell_state(model, bundle, resource.as_str(), class as u8);
    let narrow = narrow?;

    let (mark, style) = if is_staged { ("±", theme.changed) } else { ("◑", theme.accent) };
    Some((format!("{mark} {class}: {}, {narrow}", bundle.sheet().word(value)), style))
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
        let method = method.required()?;
        let path = path.required()?;
        let fields = endpoint_fields(fields)?;
        Ok(Subcommand::Endpoint(EndpointVerb::Create { method, path, fields }))
    };
    Form::command("New endpoint", note, &["endpoint", "create"], lines, build).open(model);
}

fn edit_endpoint(model: &mut Model) {
    let Some(endpoint) = record(model).and_then(as_endpoint).cloned() else { return };
    let method = endpoint.method.to_string();
    let path = endpoint.template.to_string();

    let note = "Class: data or config. Scopes (comma-separated) also grant access to the endpoint.";
    let words = ["endpoint", "edit", &endpoint.method, &endpoint.template];
    let lines = [
        (RESOURCE, "resource"),
        (CLASS, "class"),
        (fields::NAME, "name"),
        (fields::SCOPES.flag("--scopes"), "scopes"),
    ];

    edit(model, note, &words, lines, move |_, fields| {
        let fields = endpoint_fields(fields)?;
        Ok(Subcommand::Endpoint(EndpointVerb::Edit {
            method: method.clone(),
            path: path.clone(),
            fields,
        }))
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
