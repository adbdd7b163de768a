//! The attachments in a document, such as external IDs, action tables and labels.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::convert::{Difference, assigned_sets};
use super::parts::{Document, Part};
use super::{BadDocument, bad};
use crate::model::action_table::{ActionRow, ActionTable};
use crate::model::group_sets::normalise;
use crate::model::ids::ObjectId;
use crate::model::object::Meta;
use crate::model::stored::{Attachment, AttachmentKind, AttachmentValue};

/// The action table of an entity. A file always replaces it as a whole, because its rows are
/// ordered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ActionTablePart {
    #[serde(default, alias = "creator_property", skip_serializing_if = "Option::is_none")]
    pub creator_property: Option<Arc<str>>,
    pub rows: Vec<ActionRow>,
}

/// `null` removes the table.
impl Part for ActionTablePart {
    type InFile = Self;

    fn over(said: Option<Self>, _: Option<&Self>, _prune: bool) -> Result<Self, BadDocument> {
        Ok(said.unwrap_or(Self { creator_property: None, rows: Vec::new() }))
    }
}

impl From<&ActionTable> for ActionTablePart {
    fn from(table: &ActionTable) -> Self {
        Self { creator_property: table.creator_property.clone(), rows: table.rows.clone() }
    }
}

impl From<ActionTablePart> for ActionTable {
    fn from(part: ActionTablePart) -> Self {
        Self { creator_property: part.creator_property, rows: part.rows }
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
        for (target, kind, value) in described {
            let org = to.code.clone();
            match value {
                None => to.remove(kind.id(&org, &target)),
                Some(value) => {
                    let attachment = Attachment { org, target, value, meta: Meta::default() };
                    to.put_object(attachment.into())?;
                }
            }
        }
        Ok(())
    }

    fn attachments(&self, to: &Difference<'_>) -> Result<Vec<Described>, BadDocument> {
        let org = || to.code.clone();
        let mut all = Vec::new();
        for (id, part) in &self.users {
            let target = ObjectId::User(org(), id.clone());
            all.push(external_id(target.clone(), &part.external_id, || format!("users.{id}"))?);
            let mark = part.service_account.then_some(AttachmentValue::ServiceAccount);
            all.push((target, AttachmentKind::ServiceAccount, mark));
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
            all.push((
                ObjectId::UserGroup(org(), id.clone()),
                AttachmentKind::PermissionSets,
                value,
            ));
        }
        let present = to.before.orgs.get(&to.code).map(|org| &org.attachments);
        for (code, part) in &self.stores {
            let value =
                (!part.labels.is_empty()).then(|| AttachmentValue::Labels(part.labels.clone()));
            if value.is_some() || present.is_some_and(|all| !all.labels(code).is_empty()) {
                all.push((ObjectId::Store(org(), code.clone()), AttachmentKind::Labels, value));
            }
        }
        for (id, part) in &self.action_tables {
            let is_empty = part.rows.is_empty() && part.creator_property.is_none();
            let table = (!is_empty).then(|| to.in_canonical_form(part.clone().into()));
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

fn external_id(
    target: ObjectId,
    text: &Option<Arc<str>>,
    place: impl Fn() -> String,
) -> Result<Described, BadDocument> {
    let id = text.as_deref().map(str::parse).transpose();
    let id = id.map_err(|error| bad(format!("{}.external-id", place()), error))?;
    Ok((target, AttachmentKind::ExternalId, id.map(AttachmentValue::ExternalId)))
}
