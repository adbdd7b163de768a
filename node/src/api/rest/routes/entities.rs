//! Custom entities and their action tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_policy::command::Command;
use bailiwick_policy::condition::{Property, PropertyType, WrittenTest};
use bailiwick_policy::ids::{EntityId, ObjectId, OrgCode, ScopeId};
use bailiwick_policy::limits::{ACTION_ROWS_MAX, ACTION_SCOPES_MAX, ROW_TESTS_MAX};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, Object};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::{action_table as model, object};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::fields::{enumeration, replace_object, sorted, unexpected, valid_list};
use crate::api::rest::{Api, Editable, Edits, Kind, Metadata, NoFilter, Patch, Problem, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Entities", "Custom entities, each with four scopes and an optional action table.");
    api.readable::<Entities>();
    api.creatable::<Entities>();
    api.replaceable::<Entities>(true);
    api.deletable::<Entities>().description("The ID of a deleted entity cannot be used again.");
}

pub struct Entities;

#[derive(Deserialize, JsonSchema)]
pub struct EntityPath {
    /// The entity's ID.
    id: Valid<EntityId>,
}

/// A custom entity.
#[derive(Serialize, JsonSchema)]
pub struct Entity {
    id: Valid<EntityId>,
    name: Valid<Name>,
    /// The scopes that the entity generates.
    scopes: Vec<Valid<ScopeId>>,
    actions: Option<ActionTable>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EntityBody {
    /// The entity's ID, which is part of the IDs of its scopes, and never changes.
    id: Valid<EntityId>,
    /// Only an owner can change it.
    name: Valid<Name>,
    /// The action table, or null for none. Only an owner can set it. If omitted, it is unchanged.
    #[serde(default)]
    actions: Patch<ActionTable>,
}

/// Maps an application's own action names in AuthZEN requests to scopes.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ActionTable {
    /// The resource property that names the creator of an instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    creator_property: Option<Arc<str>>,
    /// The type of each property that rows test: `number`, `text`, `boolean` or `address`. A table
    /// with conditions always has this field, and can be replaced only with a table that has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    properties: Option<BTreeMap<Property, PropertyType>>,
    /// In a table with conditions, any row can permit a request. Otherwise the first that matches
    /// applies.
    #[schemars(length(max = ACTION_ROWS_MAX))]
    rows: Vec<ActionRow>,
}

/// The scopes that an action requires.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ActionRow {
    action: Arc<str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    when: Option<ActionCondition>,
    /// Tests that must all hold, such as `resource.amount <= 50`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>", length(max = ROW_TESTS_MAX))]
    require: Vec<WrittenTest>,
    /// Any one of these scopes is sufficient.
    #[schemars(length(min = 1, max = ACTION_SCOPES_MAX))]
    scopes: Vec<Valid<ScopeId>>,
}

/// Limits a row to the requests in which a property has a value.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ActionCondition {
    of: PropertySource,
    property: Arc<str>,
    #[schemars(schema_with = "scalar")]
    equals: model::Scalar,
    /// Lets a request that lacks the property, or has it in another type, use the later rows.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    optional: bool,
}

enumeration!(PropertySource = model::PropertySource { Resource = "resource", Action = "action" });

fn scalar(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "anyOf": [
            { "type": "boolean" },
            { "type": "integer", "format": "int64" },
            { "type": "string" },
        ],
    })
}

impl Kind for Entities {
    const NAME: &'static str = "entity";
    const PLURAL: &'static str = "entities";
    const COLLECTION: &'static str = "/v1/orgs/{org}/entities";
    const ITEM: &'static str = "/v1/orgs/{org}/entities/{id}";

    type Path = EntityPath;
    type Filter = NoFilter;
    type View = Entity;

    fn object_id(org: OrgCode, path: EntityPath) -> ObjectId {
        ObjectId::Entity(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Entity(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(_: NoFilter) -> List {
        List::Entities
    }

    fn view(entry: &Entry) -> Option<Entity> {
        let Item::Entity { entity, scopes } = &entry.item else { return None };
        Some(Entity {
            id: Valid(entity.id.clone()),
            name: Valid(entity.name.clone()),
            scopes: valid_list(scopes),
            actions: table_of(entry),
            metadata: (&entity.meta).into(),
        })
    }
}

impl Editable for Entities {
    type Body = EntityBody;

    fn create(edits: &mut Edits<'_>, body: EntityBody) -> Result<(), Problem> {
        let org = edits.org.clone();
        let id = body.id.0.clone();
        let name = body.name.0.clone();
        edits.push(Command::CreateEntity { org, id, name });
        set_table(edits, None, body)
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: EntityBody) -> Result<(), Problem> {
        let Item::Entity { entity, .. } = &current.item else { return Err(unexpected(current)) };
        let after = object::Entity { name: body.name.0.clone(), ..(**entity).clone() };
        let before = Object::Entity(entity.clone());
        let after = Object::Entity(after.into());
        edits.push_if(before != after, replace_object(edits.org.clone(), before, after));
        set_table(edits, Some(current), body)
    }
}

fn table_of(entry: &Entry) -> Option<ActionTable> {
    let AttachmentValue::ActionTable(table) = entry.attachment(AttachmentKind::ActionTable)? else {
        return None;
    };
    let row = |row: &model::Row| ActionRow {
        action: row.action.clone(),
        when: row.when.clone().map(|model::Condition { of, property, equals, optional }| {
            ActionCondition { of: of.into(), property, equals, optional }
        }),
        require: row.require.iter().cloned().map(Into::into).collect(),
        scopes: valid_list(&row.scopes),
    };
    let rows = table.rows.iter().map(row).collect();
    let properties = table.is_additive().then(|| table.properties.clone());
    Some(ActionTable { creator_property: table.creator_property.clone(), properties, rows })
}

fn set_table(
    edits: &mut Edits<'_>,
    current: Option<&Entry>,
    body: EntityBody,
) -> Result<(), Problem> {
    let row =
        |row: ActionRow| model::Row {
            action: row.action,
            when: row.when.map(|ActionCondition { of, property, equals, optional }| {
                model::Condition { of: of.into(), property, equals, optional }
            }),
            require: row.require.into_iter().map(Into::into).collect(),
            scopes: sorted(&row.scopes),
        };

    let stored = current.and_then(table_of);
    let has_conditions = stored.as_ref().is_some_and(|table| table.properties.is_some());
    if let Some(table) = body.actions.0.value() {
        check_new_tests(table, stored.as_ref())?;
    }

    let wanted = body.actions.or(stored);
    // A client that predates conditions would send the table back without its limits.
    if has_conditions && wanted.as_ref().is_some_and(|table| table.properties.is_none()) {
        let message = "is missing, but the table has conditions: send them again, or send `{}`";
        return Err(Problem::invalid("actions.properties", message));
    }

    let wanted = wanted.map(|table| {
        let rows = table.rows.into_iter().map(row).collect();
        let creator_property = table.creator_property;
        AttachmentValue::ActionTable(model::Table {
            creator_property,
            properties: table.properties.unwrap_or_default(),
            rows,
        })
    });

    let target = ObjectId::Entity(edits.org.clone(), body.id.0);
    edits.attach(&target, current, AttachmentKind::ActionTable, wanted);
    Ok(())
}

/// Refuses a misleading test, unless the stored table already has it.
fn check_new_tests(table: &ActionTable, stored: Option<&ActionTable>) -> Result<(), Problem> {
    let stored_rows = stored.iter().flat_map(|table| &table.rows);
    let stored_tests = stored_rows.flat_map(|row| &row.require).map(WrittenTest::test);

    for (index, row) in table.rows.iter().enumerate() {
        let field = format!("actions.rows[{index}].require");
        for test in &row.require {
            test.check(stored_tests.clone()).map_err(|why| Problem::invalid(&field, &why))?;
        }
    }
    Ok(())
}
