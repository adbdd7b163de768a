//! The fields that attachments add to the record of their target.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_policy::action_table::{Condition, Row, Table};
use bailiwick_policy::condition::{Property, PropertyType, WrittenTest};
use bailiwick_policy::follower::FollowerKey;
use bailiwick_policy::ids::{EntityId, IssuerId, Revision, ScopeId, UserGroupId};
use bailiwick_policy::issuer::{EmailVerification, IssuerOptions};
use bailiwick_policy::labels::Labels;
use bailiwick_policy::modules::CustomModules;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use serde::Serialize;

use super::directories::{DirectoryLink, DirectorySettings};
use super::exclusions::ExclusionRecord;
use super::followers::FollowerSettings;
use super::memberships::PlacedMembershipRecord;
use super::people::{SetAssignment, TemporaryPlaceRecord};
use super::rules::LimitRecord;
use crate::action_table::{format_row, format_tests};

/// One field for each kind of attachment. A field is omitted if the kind doesn't apply, and is
/// `null` or `false` if the object has no such attachment.
#[derive(Clone, Debug, Default, Serialize)]
pub struct AttachedFields {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external_id: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_account: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actions: Option<Option<ActionTableRecord>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow_search: Option<bool>,
    /// The issuer through which a credential's user has signed in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sign_in_issuer: Option<IssuerId>,
    /// The settings of an application that is a directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<Option<DirectorySettings>>,
    /// The link of a user or a user group to a directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<Option<DirectoryLink>>,
    /// The permission sets of a user group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sets: Option<Vec<SetAssignment>>,
    /// The places that a user has only with an assignment, including those that start later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub temporary_places: Option<Vec<TemporaryPlaceRecord>>,
    /// A user's memberships at single places, including those that have expired or start later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placed_memberships: Option<Vec<PlacedMembershipRecord>>,
    /// The user groups that the admins in a user group may assign.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub may_assign: Option<Vec<UserGroupId>>,
    /// The options of the issuers in the settings. An issuer with default options has no entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issuer_options: Option<BTreeMap<IssuerId, IssuerOptionsRecord>>,
    /// The labels of a store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    /// The exclusions of an organisation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exclusions: Option<Vec<ExclusionRecord>>,
    /// The sub-modules that an organisation defines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub modules: Option<CustomModules>,
    /// The settings of a credential that is a follower's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follower: Option<Box<FollowerSettings>>,
    /// Set for a follower's key that was added or retired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follower_key: Option<Box<FollowerKey>>,
    /// The local limits of a rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<Vec<LimitRecord>>,
}

impl AttachedFields {
    /// The fields of an object that can have these kinds of attachment, and has these values.
    pub fn new<'a>(
        kinds: &[AttachmentKind],
        values: impl IntoIterator<Item = &'a AttachmentValue>,
    ) -> Self {
        let mut fields = Self::default();
        for kind in kinds {
            match kind {
                AttachmentKind::ExternalId => fields.external_id = Some(None),
                AttachmentKind::ServiceAccount => fields.service_account = Some(false),
                AttachmentKind::ActionTable => fields.actions = Some(None),
                AttachmentKind::Labels => fields.labels = Some(Labels::new()),
                AttachmentKind::Exclusions => fields.exclusions = Some(Vec::new()),
                AttachmentKind::Modules => fields.modules = Some(CustomModules::new()),
                AttachmentKind::Limits => fields.limits = Some(Vec::new()),
                AttachmentKind::SignIn
                | AttachmentKind::Follower
                | AttachmentKind::FollowerKey
                | AttachmentKind::Author
                | AttachmentKind::Intent
                | AttachmentKind::ProviderSessions => {}
                AttachmentKind::SearchRight => fields.allow_search = Some(false),
                AttachmentKind::Directory => fields.directory = Some(None),
                AttachmentKind::Link => fields.link = Some(None),
                AttachmentKind::PermissionSets => fields.sets = Some(Vec::new()),
                AttachmentKind::TemporaryPlaces => fields.temporary_places = Some(Vec::new()),
                AttachmentKind::PlacedMemberships => fields.placed_memberships = Some(Vec::new()),
                AttachmentKind::MayAssign => fields.may_assign = Some(Vec::new()),
                AttachmentKind::IssuerOptions => fields.issuer_options = Some(BTreeMap::new()),
            }
        }
        for value in values {
            match value {
                AttachmentValue::ExternalId(id) => fields.external_id = Some(Some(id.to_string())),
                AttachmentValue::ServiceAccount => fields.service_account = Some(true),
                AttachmentValue::ActionTable(table) => fields.actions = Some(Some(table.into())),
                AttachmentValue::SignIn(it) => fields.sign_in_issuer = Some(it.issuer.clone()),
                AttachmentValue::Exclusions(all) => {
                    fields.exclusions = Some(all.iter().map(Into::into).collect())
                }
                AttachmentValue::Follower(it) => fields.follower = Some(Box::new(it.into())),
                AttachmentValue::FollowerKey(it) => {
                    fields.follower_key = Some(Box::new(it.clone()))
                }
                AttachmentValue::Limits(all) => fields.limits = Some(LimitRecord::all(all)),
                AttachmentValue::Modules(all) => fields.modules = Some(all.clone()),
                AttachmentValue::Author(_)
                | AttachmentValue::Intent(_)
                | AttachmentValue::ProviderSessions(_) => {}
                AttachmentValue::Labels(labels) => fields.labels = Some(labels.clone()),
                AttachmentValue::SearchRight => fields.allow_search = Some(true),
                AttachmentValue::Directory(it) => fields.directory = Some(Some(it.into())),
                AttachmentValue::Link(link) => fields.link = Some(Some(link.into())),
                AttachmentValue::PermissionSets(sets) => {
                    fields.sets = Some(sets.iter().map(Into::into).collect());
                }
                AttachmentValue::TemporaryPlaces(all) => {
                    fields.temporary_places = Some(all.iter().map(Into::into).collect());
                }
                AttachmentValue::PlacedMemberships(all) => {
                    fields.placed_memberships = Some(all.iter().map(Into::into).collect());
                }
                AttachmentValue::MayAssign(groups) => {
                    fields.may_assign = Some(groups.iter().cloned().collect());
                }
                AttachmentValue::IssuerOptions(all) => {
                    let records = all.iter().map(|(id, options)| (id.clone(), options.into()));
                    fields.issuer_options = Some(records.collect());
                }
            }
        }
        fields
    }

    /// The action table, if there is one.
    pub fn action_table(&self) -> Option<&ActionTableRecord> {
        self.actions.as_ref()?.as_ref()
    }

    /// The settings, if the application is a directory.
    pub fn directory(&self) -> Option<&DirectorySettings> {
        self.directory.as_ref()?.as_ref()
    }

    /// The link to a directory, if there is one.
    pub fn link(&self) -> Option<&DirectoryLink> {
        self.link.as_ref()?.as_ref()
    }
}

/// The options of one issuer.
#[derive(Clone, Debug, Serialize)]
pub struct IssuerOptionsRecord {
    /// `None` if it is assumed, or does not apply.
    pub email_verification: Option<EmailVerification>,
    pub audience_claim: String,
    pub sign_in_client: Option<Arc<str>>,
    pub sign_in_scopes: Vec<Arc<str>>,
}

impl From<&IssuerOptions> for IssuerOptionsRecord {
    fn from(options: &IssuerOptions) -> Self {
        let sign_in = options.sign_in.as_ref();
        Self {
            email_verification: Some(options.email_verification)
                .filter(|mode| *mode != EmailVerification::Assumed),
            audience_claim: options.audience_claim().to_owned(),
            sign_in_client: sign_in.map(|sign_in| sign_in.client_id.clone()),
            sign_in_scopes: sign_in.map(|sign_in| sign_in.scopes.clone()).unwrap_or_default(),
        }
    }
}

/// The action table of one entity, read at `at_revision`.
#[derive(Clone, Debug, Serialize)]
pub struct ActionTableView {
    pub entity: EntityId,
    pub actions: Option<ActionTableRecord>,
    pub at_revision: Revision,
}

#[derive(Clone, Debug, Serialize)]
pub struct ActionTableRecord {
    pub creator_property: Option<Arc<str>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<Property, PropertyType>,
    pub rows: Vec<ActionRowRecord>,
}

#[derive(Clone, Debug, Serialize)]
pub struct ActionRowRecord {
    pub action: Arc<str>,
    pub when: Option<Condition>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub require: Vec<WrittenTest>,
    pub scopes: Vec<ScopeId>,
    /// The row as `--row` takes it.
    #[serde(skip)]
    pub text: String,
    /// `when` or `require` as text.
    #[serde(skip)]
    pub tests: String,
}

impl From<&Table> for ActionTableRecord {
    fn from(table: &Table) -> Self {
        let rows = table.rows.iter().map(Into::into).collect();
        Self {
            creator_property: table.creator_property.clone(),
            properties: table.properties.clone(),
            rows,
        }
    }
}

impl From<&Row> for ActionRowRecord {
    fn from(row: &Row) -> Self {
        Self {
            action: row.action.clone(),
            when: row.when.clone(),
            scopes: row.scopes.clone(),
            require: row.require.iter().cloned().map(Into::into).collect(),
            text: format_row(row),
            tests: format_tests(row),
        }
    }
}
