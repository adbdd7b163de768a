//! The attachments in a document, such as external IDs, action tables and labels.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::action_table::{Condition, Row, Table};
use bailiwick_model::condition::{Property, PropertyType, WrittenTest};
use bailiwick_model::exclusion::Exclusion;
use bailiwick_model::group_sets::normalise;
use bailiwick_model::ids::{ObjectId, ScopeId};
use bailiwick_model::object::{Attachment, AttachmentKind, AttachmentValue, Meta};
use bailiwick_model::permission::Actions;
use bailiwick_model::state::OrgState;
use serde::{Deserialize, Serialize};

use super::convert::{Difference, assigned_sets};
use super::memberships::placed_memberships;
use super::parts::{Document, Part};
use super::{BadDocument, bad};

/// The action table of an entity. A file always replaces it as a whole, because its rows are
/// ordered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ActionTablePart {
    #[serde(default, alias = "creator_property", skip_serializing_if = "Option::is_none")]
    pub creator_property: Option<Arc<str>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<Property, PropertyType>,
    pub rows: Vec<RowPart>,
}

/// A [`Row`] as people write and read it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RowPart {
    action: Arc<str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    when: Option<Condition>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    require: Vec<WrittenTest>,
    scopes: Vec<ScopeId>,
}

impl ActionTablePart {
    /// Refuses a misleading test, unless the table that this one replaces already has it.
    pub fn check_new_tests(&self, present: Option<&Self>) -> Result<(), BadDocument> {
        let present_rows = present.iter().flat_map(|table| &table.rows);
        let stored = present_rows.flat_map(|row| &row.require).map(WrittenTest::test);

        for (number, row) in (1..).zip(&self.rows) {
            for test in &row.require {
                test.check(stored.clone())
                    .map_err(|problem| bad("rows", format!("row {number}: {problem}")))?;
            }
        }
        Ok(())
    }
}

/// `null` removes the table.
impl Part for ActionTablePart {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        let table = in_file.unwrap_or_else(|| Table::default().into());
        table.check_new_tests(present)?;
        Ok(table)
    }
}

impl From<Table> for ActionTablePart {
    fn from(Table { creator_property, properties, rows }: Table) -> Self {
        Self { creator_property, properties, rows: rows.into_iter().map(Into::into).collect() }
    }
}

impl From<ActionTablePart> for Table {
    fn from(ActionTablePart { creator_property, properties, rows }: ActionTablePart) -> Self {
        Self { creator_property, properties, rows: rows.into_iter().map(Into::into).collect() }
    }
}

impl From<Row> for RowPart {
    fn from(Row { action, when, require, scopes }: Row) -> Self {
        Self { action, when, require: require.into_iter().map(Into::into).collect(), scopes }
    }
}

impl From<RowPart> for Row {
    fn from(RowPart { action, when, require, scopes }: RowPart) -> Self {
        Self { action, when, require: require.into_iter().map(Into::into).collect(), scopes }
    }
}

/// A file replaces an exclusion as a whole, and `null` removes it.
impl Part for Exclusion {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        Ok(in_file.unwrap_or_default())
    }
}

/// The actions of a custom sub-module. `null` removes it.
impl Part for Actions {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        Ok(in_file.unwrap_or(Self::empty()))
    }
}

/// An attachment as a document describes it. `None` means that the target has none of this kind.
type Described = (ObjectId, AttachmentKind, Option<AttachmentValue>);

impl Document {
    /// Adds the attachments. Removals come first, so that an external ID is free before another
    /// object takes it.
    pub(super) fn put_attachments(&self, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        let mut described = self.attachments(to)?;
        described.sort_by_key(|(.., value)| value.is_some());
        described.into_iter().try_for_each(|described| put(described, to))
    }

    pub(super) fn put_modules(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        let all = merged(&self.modules, org.custom_modules(), to.prunes, &Actions::empty());
        put(
            (
                ObjectId::Org(to.code.clone()),
                AttachmentKind::Modules,
                all.map(AttachmentValue::Modules),
            ),
            to,
        )
    }

    pub(super) fn put_exclusions(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        let all = merged(&self.exclusions, org.exclusions(), to.prunes, &Exclusion::default());
        let value = all.map(AttachmentValue::Exclusions);
        put((ObjectId::Org(to.code.clone()), AttachmentKind::Exclusions, value), to)
    }

    fn attachments(&self, to: &Difference<'_>) -> Result<Vec<Described>, BadDocument> {
        let org = || to.code.clone();
        let present = to.before.orgs.get(&to.code).map(|org| &org.attachments);
        let mut all = Vec::new();
        for (id, part) in &self.users {
            let target = ObjectId::User(org(), id.clone());
            all.push(external_id(target.clone(), &part.external_id, || format!("users.{id}"))?);
            let mark = part.service_account.then_some(AttachmentValue::ServiceAccount);
            all.push((target.clone(), AttachmentKind::ServiceAccount, mark));

            let placed = placed_memberships(id, &part.groups_at)?;
            let value = (!placed.is_empty()).then_some(AttachmentValue::PlacedMemberships(placed));
            if value.is_some() || present.is_some_and(|all| !all.placed_memberships(id).is_empty())
            {
                all.push((target, AttachmentKind::PlacedMemberships, value));
            }
        }
        for (id, part) in &self.applications {
            let target = ObjectId::Application(org(), id.clone());
            all.push(external_id(target, &part.external_id, || format!("applications.{id}"))?);
        }
        for (id, part) in &self.user_groups {
            let at = format!("user-groups.{id}.permission-sets");
            let mut sets = assigned_sets(&part.permission_sets, at.clone())?;
            if let Some(nowhere) = sets.iter().find(|grant| grant.places.is_empty()) {
                let cause =
                    "`at` is required: list places, or use `org` for the whole organisation";
                return Err(bad(format!("{at}.{}", nowhere.set), cause));
            }
            normalise(&mut sets);
            let value = (!sets.is_empty()).then_some(AttachmentValue::PermissionSets(sets));
            let target = ObjectId::UserGroup(org(), id.clone());
            all.push((target.clone(), AttachmentKind::PermissionSets, value));

            let groups = part.may_assign.clone();
            let value = (!groups.is_empty()).then_some(AttachmentValue::MayAssign(groups));
            all.push((target, AttachmentKind::MayAssign, value));
        }
        for (code, part) in &self.stores {
            let value =
                (!part.labels.is_empty()).then(|| AttachmentValue::Labels(part.labels.clone()));
            if value.is_some() || present.is_some_and(|all| !all.labels(code).is_empty()) {
                all.push((ObjectId::Store(org(), code.clone()), AttachmentKind::Labels, value));
            }
        }
        for (id, part) in &self.action_tables {
            let is_empty = part.rows.is_empty() && part.creator_property.is_none();
            let table = (!is_empty).then(|| to.in_canonical_form(id, part.clone().into()));
            let target = ObjectId::Entity(org(), id.clone());
            all.push((
                target,
                AttachmentKind::ActionTable,
                table.map(AttachmentValue::ActionTable),
            ));
        }
        Ok(all)
    }
}

fn put((target, kind, value): Described, to: &mut Difference<'_>) -> Result<(), BadDocument> {
    let org = to.code.clone();
    let Some(value) = value else {
        to.remove(kind.id(&org, &target));
        return Ok(());
    };
    to.put_object(Attachment { org, target, value, meta: Meta::default() }.into())
}

/// The entries of a section that is stored as one attachment, if any are left.
fn merged<K: Ord + Clone, V: Clone + PartialEq>(
    in_file: &BTreeMap<K, V>,
    present: &BTreeMap<K, V>,
    prunes: bool,
    removed: &V,
) -> Option<BTreeMap<K, V>> {
    let mut all = if prunes { BTreeMap::new() } else { present.clone() };
    all.extend(in_file.clone());
    all.retain(|_, value| value != removed);
    Some(all).filter(|all| !all.is_empty())
}

fn external_id(
    target: ObjectId,
    text: &Option<Arc<str>>,
    place: impl Fn() -> String,
) -> Result<Described, BadDocument> {
    let id = text.as_deref().map(str::parse).transpose();
    let id = id.map_err(|error| bad(format!("{}.external-id", place()), error))?;
    Ok((target, AttachmentKind::ExternalId, id.map(AttachmentValue::ExternalId)))
}
