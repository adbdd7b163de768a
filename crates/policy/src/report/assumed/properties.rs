//! Finds the properties of a request that a decision ignores, or cannot use.

use crate::decide::request::Context;
use crate::model::action_table::Table;
use crate::model::condition::{Properties, Property, PropertyType, Source, Value};

/// Returns each property that no decision reads or that has the wrong type, with a sentence that
/// says so. `table` is that of the request's entity.
pub fn property_faults(
    table: Option<&Table>,
    properties: &Properties,
    context: &Context<'_>,
) -> Vec<(Property, String)> {
    let tested = table.map(tested_properties).unwrap_or_default();
    let creator = table.and_then(|table| table.creator_property.as_deref());
    let standard = [
        (Properties::PLACE, "place", context.place),
        (creator.unwrap_or(Properties::CREATED_BY), "created-by", context.created_by),
        (Properties::ASSIGNED_TO, "assigned-to", context.assigned_to),
    ];

    let mut faults = Vec::new();
    for (property, value) in properties.iter() {
        let types: Vec<PropertyType> =
            tested.iter().filter(|(name, _)| *name == property).map(|(_, kind)| *kind).collect();
        let field = standard
            .iter()
            .find(|(name, ..)| property.of == Source::Resource && **name == *property.name);
        let fault = match field {
            _ if !types.is_empty() => wrong_type(&property, value, &types),
            Some((_, field, Some(_))) => {
                Some(format!("`{property}` is ignored, because `{field}` takes precedence"))
            }
            // An integer can name a subject.
            Some((name, ..)) if names_a_subject(properties, name) => None,
            Some(_) => wrong_type(&property, value, &[PropertyType::Text]),
            None => Some(unread(&property, &tested, creator)),
        };
        faults.extend(fault.map(|fault| (property, fault)));
    }
    faults
}

/// The properties that any row tests, each with the type that the test expects.
fn tested_properties(table: &Table) -> Vec<(Property, PropertyType)> {
    let mut tested = Vec::new();
    for test in table.clauses().flat_map(|(_, clause)| clause.tests) {
        if let Some(entry) = test.property().cloned().zip(test.kind())
            && !tested.contains(&entry)
        {
            tested.push(entry);
        }
    }
    tested
}

fn names_a_subject(properties: &Properties, name: &str) -> bool {
    name != Properties::PLACE && properties.resource.name(name).is_some()
}

fn wrong_type(property: &Property, value: &Value, expected: &[PropertyType]) -> Option<String> {
    if expected.iter().any(|kind| kind.admits(value)) {
        return None;
    }
    let expected: Vec<String> = expected.iter().map(ToString::to_string).collect();
    Some(format!(
        "`{property}` has the wrong type: expected {}, but {value} has the type {}",
        expected.join(" or "),
        value.kind()
    ))
}

fn unread(
    property: &Property,
    tested: &[(Property, PropertyType)],
    creator: Option<&str>,
) -> String {
    let mut read: Vec<String> = tested.iter().map(|(name, _)| name.to_string()).collect();
    read.extend(creator.map(|name| format!("resource.{name}")));
    read.sort();
    read.dedup();

    if read.is_empty() {
        return format!("no decision reads `{property}`: the entity has no conditions");
    }
    format!("no decision reads `{property}`: the action table reads {}", read.join(", "))
}
