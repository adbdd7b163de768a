//! Action tables, which let an application keep its own action names for an entity. A table only
//! selects the scopes that a request asks for, so it does not affect the index.

mod stored_rows;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use crate::condition::{
    Clause, MinuteOfWeek, Operand, Properties, Property, PropertyType, Source, Test, Value,
};
use crate::ids::{EntityId, ScopeId, Tick};
use crate::state::OrgState;

/// Only a custom entity has an action table, and it cannot take the ID of a platform entity, such
/// as `user`. A type without a custom entity uses the table of the entity with this prefix.
pub const STAND_IN_PREFIX: &str = "authzen.";

/// The action table of an entity.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Table {
    /// The resource property that names the creator of an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator_property: Option<Arc<str>>,
    /// The properties that rows may test.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<Property, PropertyType>,
    #[serde(with = "stored_rows")]
    pub rows: Vec<Row>,
}

/// The scopes that an action requires.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Row {
    /// The action's name in requests.
    pub action: Arc<str>,
    /// Selects the row, in a table that is not additive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Condition>,
    /// All of these must hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub require: Vec<Test>,
    /// Any one of these scopes is sufficient.
    pub scopes: Vec<ScopeId>,
}

/// An equality test on a property of the request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    pub of: PropertySource,
    pub property: Arc<str>,
    pub equals: Scalar,
    /// Whether a request that lacks the property, or has it in another type, goes on to the later
    /// rows. Otherwise they do not apply to it, because this row might be the stricter one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub optional: bool,
}

/// The part of a request that has a property.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PropertySource {
    Resource,
    Action,
}

/// A value that a property is compared with. Values of different types are never equal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected a boolean, an integer or a string")]
pub enum Scalar {
    Bool(bool),
    Integer(i64),
    Text(Arc<str>),
}

impl Table {
    /// Whether any row can permit a request. Otherwise only the first row that matches applies.
    pub fn is_additive(&self) -> bool {
        !self.properties.is_empty() || self.rows.iter().any(|row| !row.require.is_empty())
    }

    pub fn reads_time(&self) -> bool {
        self.rows.iter().flat_map(|row| &row.require).any(Test::reads_time)
    }

    /// The rows that a request does not rule out, with their numbers. Such a row applies if the
    /// request meets its [selectors](Self::selectors) and what it requires.
    pub fn rows_for(
        &self,
        action: &str,
        properties: &Properties,
    ) -> impl Iterator<Item = (usize, &Row)> {
        let is_additive = self.is_additive();
        let matches =
            move |row: &Row| row.when.as_ref().map_or(Some(true), |it| it.result(properties));

        (1..)
            .zip(&self.rows)
            .filter(move |(_, row)| *row.action == *action && matches(row) != Some(false))
            .take_while_inclusive(move |(_, row)| is_additive || matches(row).is_none())
    }

    /// The tests that select the row with this number: its own `when`, and for each earlier one
    /// that is not optional, that the property has another value.
    pub fn selectors(&self, number: usize, row: &Row) -> impl Iterator<Item = Test> {
        let required = move || self.earlier_conditions(number, row).filter(|it| !it.optional);

        // A property has one value, so a test of it also rules out the values of other types.
        let is_implied = move |condition: &Condition| {
            let first = required().find(|it| it.has_property_of(condition));
            row.when.as_ref().is_some_and(|own| own.has_property_of(condition))
                || first.is_some_and(|it| it.value().kind() != condition.value().kind())
        };

        let ruled_out = required().filter(move |it| !is_implied(it));
        let own = row.when.iter().map(Condition::test);
        own.chain(ruled_out.map(|it| Test::NotEqual(it.property(), it.value())))
    }

    /// Declares the properties that rows test and that are not declared yet.
    pub fn declare_properties(&mut self) {
        for test in self.rows.iter().flat_map(|row| &row.require) {
            if let Some((property, kind)) = test.property().zip(test.kind()) {
                self.properties.entry(property.clone()).or_insert(kind);
            }
        }
    }

    /// Each row with the requests to which it applies.
    pub fn clauses(&self) -> impl Iterator<Item = (&Row, Clause)> {
        (1..).zip(&self.rows).map(|(number, row)| {
            let optional = self.earlier_conditions(number, row).filter(|it| it.optional);
            let unless = optional.map(Condition::test).collect();
            let tests = self.selectors(number, row).chain(row.require.clone()).collect();
            (row, Clause { tests, unless, is_own: false })
        })
    }

    /// The scopes of all rows, with repetitions.
    pub fn scopes(&self) -> impl Iterator<Item = &ScopeId> {
        self.rows.iter().flat_map(|row| &row.scopes)
    }

    /// The `when` of the rows for the same action that precede the row with this number.
    fn earlier_conditions(&self, number: usize, row: &Row) -> impl Iterator<Item = &Condition> {
        let earlier = self.rows.iter().take(number.saturating_sub(1));
        earlier.filter_map(move |other| other.when.as_ref().filter(|_| other.action == row.action))
    }
}

impl Condition {
    pub fn test(&self) -> Test {
        Test::OneOf(self.property(), vec![Operand::Value(self.value())])
    }

    /// Whether the condition holds. `None` if the request does not tell.
    fn result(&self, properties: &Properties) -> Option<bool> {
        let wanted = self.value();
        let given = properties.get(&self.property()).filter(|it| it.kind() == wanted.kind());

        given.map(|given| *given == wanted).or(self.optional.then_some(false))
    }

    fn has_property_of(&self, other: &Self) -> bool {
        self.of == other.of && self.property == other.property
    }

    fn property(&self) -> Property {
        let of = match self.of {
            PropertySource::Resource => Source::Resource,
            PropertySource::Action => Source::Action,
        };
        Property { of, name: self.property.clone() }
    }

    fn value(&self) -> Value {
        match &self.equals {
            Scalar::Bool(value) => Value::Boolean(*value),
            Scalar::Integer(value) => Value::Number((*value).into()),
            Scalar::Text(text) => Value::Text(text.clone()),
        }
    }
}

impl OrgState {
    /// The table that applies to the resources of a type.
    pub fn table_for(&self, kind: &str) -> Option<&Table> {
        let stand_in = || {
            // Most organisations have none, and their checks need not build its ID.
            self.entities.get_next(STAND_IN_PREFIX)?.0.as_str().strip_prefix(STAND_IN_PREFIX)?;
            self.entities.get_key_value(format!("{STAND_IN_PREFIX}{kind}").as_str())
        };
        let (entity, _) = self.entities.get_key_value(kind).or_else(stand_in)?;
        self.attachments.action_table(&self.org.org, entity)
    }

    pub fn tables(&self) -> impl Iterator<Item = (&EntityId, &Table)> {
        let table = |id| Some((id, self.attachments.action_table(&self.org.org, id)?));
        self.entities.keys().filter_map(table)
    }

    pub fn time_zone(&self, store: &str) -> Option<&str> {
        self.stores.get(store)?.details.as_ref()?.time_zone.as_deref()
    }

    /// The time at a store. `None` unless it has a valid time zone.
    pub fn local_time(&self, store: &str, now: Tick) -> Option<MinuteOfWeek> {
        MinuteOfWeek::in_zone(now, self.time_zone(store)?)
    }
}

impl fmt::Display for PropertySource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Resource => "resource",
            Self::Action => "action",
        })
    }
}
