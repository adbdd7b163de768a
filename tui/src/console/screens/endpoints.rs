//! The endpoints of the catalogue: those of one resource, or all.

use bailiwick_policy::access::Levels;
use bailiwick_policy::object::Endpoint;

use super::prelude::*;
use crate::cli::args::{EndpointFields, EndpointVerb};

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
    parent: |_| Some(View::Resources),
    keys: KEYS,
    filter: Some("text in the endpoint's path"),
    noun: "endpoint",
    empty: ("No endpoints", "Grants on this resource have no effect until it has endpoints."),
    fields: &[
        field("method", 7, 8, 0),
        field("path", 20, 70, 0),
        field("class", 6, 6, 3),
        own(text("requires", 10, 10, 2), |_, item| required_levels_cell(item)),
        field("name", 10, 40, 4),
    ],
    tabs: &[],
    queries,
    trail: |model| match &model.resource {
        Some(resource) => vec![View::Resources.title().to_owned(), resource.to_string()],
        None => (BLANK.trail)(model),
    },
    draw,
    ..RECORDS
};

const KEYS: &[Binding] = &[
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
    let title = match &model.resource {
        Some(resource) => format!("Endpoints of {resource}"),
        None => "Endpoints".to_owned(),
    };
    draw_rows(model, canvas, area, 0, &title);
}

fn as_endpoint(item: &Item) -> Option<&Arc<Endpoint>> {
    if let Item::Endpoint { endpoint } = item { Some(endpoint) } else { None }
}

/// Opens the endpoints of the resource under the cursor.
pub fn open(model: &mut Model) {
    let Some(Item::Resource { resource, .. }) = model.item() else { return };
    model.resource = Some(resource.id.clone());
    show_filtered(model, View::Endpoints, "");
}

/// Lists the endpoints that match `METHOD /path`, including those without a resource.
pub fn find(model: &mut Model, endpoint: &str) {
    model.resource = None;
    show_filtered(model, View::Endpoints, endpoint);
}

fn required_levels_cell(item: &Item) -> Cell {
    match as_endpoint(item).map(|endpoint| endpoint.needed()) {
        Some(needed) if needed != Levels::all() => needed.to_string().into(),
        _ => "any".into(),
    }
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
