//! What access is given to: resources with their endpoints, scopes, and custom entities.

use super::endpoints;
use super::prelude::*;
use crate::cli::args::{ControlVerb, EndpointVerb, EntityVerb, ResourceVerb, ScopeVerb};
use crate::console::built_ins;

pub static RESOURCES: Screen = Screen {
    title: "Resources",
    noun: "resource",
    keys: &[
        Binding::new("open", "enter", "Endpoints", "List the resource's endpoints", |model, _| {
            endpoints::open(model)
        }),
        NEW,
        REMOVE,
    ],
    new: new_resource,
    list: |text| only(List::Resources, text),
    fields: &[
        field("name", 16, 36, 0),
        named("data", "data_endpoints", 5, 6, 1),
        named("config", "config_endpoints", 6, 6, 2),
        field("description", 12, 60, 3),
    ],
    ..RECORDS
};

/// Scopes of every tier.
pub static SCOPES: Screen = Screen {
    title: "Scopes",
    noun: "scope",
    keys: &[OPEN, NEW, REMOVE, built_ins::TOGGLE],
    new: new_scope,
    list: |text| only(List::Scopes, text),
    fields: &[
        field("id", 20, 44, 0),
        field("tier", 8, 9, 2),
        field("domain", 8, 20, 1),
        field("description", 12, 60, 3),
    ],
    tabs: &[ABOUT],
    ..RECORDS
};

/// Custom entities.
pub static ENTITIES: Screen = Screen {
    title: "Entities",
    noun: "entity",
    keys: &[OPEN, NEW, REMOVE],
    new: new_entity,
    list: |text| only(List::Entities, text),
    fields: &[field("id", 12, 24, 0), field("name", 14, 40, 1), field("scopes", 20, 80, 2)],
    tabs: &[ABOUT, HISTORY],
    ..RECORDS
};

fn new_resource(model: &mut Model) {
    let note = "A resource is a set of endpoints that access groups grant together. Its name is \
        also its ID.";
    let lines = [(fields::NAME.positional(), ""), (fields::DESCRIPTION, "")];

    create(model, note, lines, |[name, description]| {
        let name = name.required()?;
        let description = description.text.unwrap_or_default();
        Ok(Subcommand::Endpoint(EndpointVerb::Resource(ResourceVerb::Create { name, description })))
    });
}

fn new_scope(model: &mut Model) {
    let note = "The name is also the ID, as in orders.approve. A scope has no effect until an \
        access control includes it.";
    let lines = [(fields::NAME.positional(), ""), (fields::DESCRIPTION, "")];

    create(model, note, lines, |[name, description]| {
        let id = name.required()?;
        let description = description.text.unwrap_or_default();
        Ok(Subcommand::AccessControl(ControlVerb::Scope(ScopeVerb::Create {
            id,
            description,
            own: false,
        })))
    });
}

fn new_entity(model: &mut Model) {
    let note = "An entity adds four scopes, which are named after its ID.";
    create(model, note, [(fields::ID, ""), (fields::NAME, "")], |[id, name]| {
        Ok(Subcommand::AccessControl(ControlVerb::Entity(EntityVerb::Create {
            id: id.required()?,
            name: name.text,
        })))
    });
}
