//! Action tables, which let an application keep its own action names for an entity. A table only
//! selects the scopes that a request asks for, so it does not affect the index.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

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

/// An equality test on a property of the request. A missing property fails it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    pub of: PropertySource,
    pub property: Arc<str>,
    pub equals: Scalar,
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

    /// The rows that can decide a request if they meet what they require, with their numbers.
    pub fn rows_for(
        &self,
        action: &str,
        properties: &Properties,
    ) -> impl Iterator<Item = (usize, &Row)> {
        let is_selected = move |(_, row): &(usize, &Row)| {
            *row.action == *action && row.when.as_ref().is_none_or(|it| it.test().holds(properties))
        };
        (1..).zip(&self.rows).filter(is_selected).take(if self.is_additive() {
            usize::MAX
        } else {
            1
        })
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
        self.rows.iter().enumerate().map(|(at, row)| {
            let earlier = self.rows.iter().take(at).filter(|other| other.action == row.action);
            let unless = earlier.filter_map(|other| Some(other.when.as_ref()?.test())).collect();
            let tests = row.when.iter().map(Condition::test).chain(row.require.clone()).collect();
            (row, Clause { tests, unless, is_own: false })
        })
    }

    /// The scopes of all rows, with repetitions.
    pub fn scopes(&self) -> impl Iterator<Item = &ScopeId> {
        self.rows.iter().flat_map(|row| &row.scopes)
    }
}

impl Condition {
    pub(crate) fn test(&self) -> Test {
        let of = match self.of {
            PropertySource::Resource => Source::Resource,
            PropertySource::Action => Source::Action,
        };
        let value = match &self.equals {
            Scalar::Bool(value) => Value::Boolean(*value),
            Scalar::Integer(value) => Value::Number((*value).into()),
            Scalar::Text(text) => Value::Text(text.clone()),
        };
        Test::OneOf(Property { of, name: self.property.clone() }, vec![Operand::Value(value)])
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
