//! Finds the properties of a request that a decision ignores, or cannot use.

use bailiwick_model::action_resource::ActionResource;
use bailiwick_model::condition::{Properties, Property, PropertyType, Source, Value};
use bailiwick_model::request::Context;
use bailiwick_model::state::OrgState;

/// Returns each property that no decision reads or that has the wrong type, with a sentence that
/// says so.
pub fn property_faults(
    org: Option<&OrgState>,
    resource: &ActionResource,
    context: &Context<'_>,
) -> Vec<(Property, String)> {
    let ActionResource { entity, action, properties, .. } = resource;
    let tested = org.map(|org| tested_properties(org, entity, action)).unwrap_or_default();
    let has_rules = org.is_some_and(|org| org.rules.actions_of(entity).next().is_some());
    let table = org.and_then(|org| org.table_for(entity));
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
            None => Some(describe_unread_property(&property, &tested, creator, has_rules)),
        };
        faults.extend(fault.map(|fault| (property, fault)));
    }
    faults
}

/// The properties that any row or rule of an entity tests, each with the type that the test expects.
/// Rules infer a type for each action, so the types in the requested action take precedence.
fn tested_properties(org: &OrgState, entity: &str, action: &str) -> Vec<(Property, PropertyType)> {
    let has_rules = org.rules.of_action(entity, action).next().is_some();
    let binding = if has_rules { org.property_types(entity, action) } else { Vec::new() };

    let mut tested = binding.clone();
    for entry in org.actions_of(entity).into_iter().flat_map(|it| org.property_types(entity, it)) {
        if !tested.contains(&entry) && binding.iter().all(|(property, _)| *property != entry.0) {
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

fn describe_unread_property(
    property: &Property,
    tested: &[(Property, PropertyType)],
    creator: Option<&str>,
    has_rules: bool,
) -> String {
    let mut read: Vec<String> = tested.iter().map(|(name, _)| name.to_string()).collect();
    read.extend(creator.map(|name| format!("resource.{name}")));
    read.sort();
    read.dedup();

    if read.is_empty() {
        return format!("no decision reads `{property}`: the entity has no conditions");
    }
    let readers = if has_rules { "the conditions read" } else { "the action table reads" };
    format!("no decision reads `{property}`: {readers} {}", read.join(", "))
}
