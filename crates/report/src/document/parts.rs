//! The parts of a document in their written form.
//!
//! Each part has a second type for files, in which every field is optional. A file's part is
//! completed from the present object: a missing field stays as it is, `null` empties a field, and a
//! given list or map replaces the whole one. Parts within a part are completed in the same way.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use bailiwick_model::access::{Class, Level};
use bailiwick_model::exclusion::Exclusion;
use bailiwick_model::ids::*;
use bailiwick_model::issuer::{EmailVerification, Issuer, SignIn};
use bailiwick_model::labels::Labels;
use bailiwick_model::name::Name;
use bailiwick_model::object::*;
use bailiwick_model::permission::Actions;
use bailiwick_model::place::{Bounds, Place};
use serde::{Deserialize, Deserializer, Serialize};

use super::times::{FileTime, beginning, bounds, end};
use super::{
    ActionTablePart, BadDocument, Granted, HoursPart, LimitsPart, RulePart, Suspension, bad,
};

/// A part of a document.
pub trait Part: Clone {
    /// The same part in a file, where fields are optional.
    type InFile;

    /// Completes a file's part from the present one. `null` as the whole part gives no fields.
    /// `prune` says that whatever the result lacks will be removed.
    fn complete(
        in_file: Option<Self::InFile>,
        present: Option<&Self>,
        prune: bool,
    ) -> Result<Self, BadDocument>;
}

/// Parts by their ids. The result only has those that the file contains. If the file lacks the
/// whole section, pruning keeps all of it.
impl<K: Ord + Clone + fmt::Display, P: Part> Part for BTreeMap<K, P> {
    type InFile = BTreeMap<K, Option<P::InFile>>;

    fn complete(
        in_file: Option<Self::InFile>,
        present: Option<&Self>,
        prune: bool,
    ) -> Result<Self, BadDocument> {
        let Some(in_file) = in_file else {
            return Ok(present.filter(|_| prune).cloned().unwrap_or_default());
        };

        let mut parts = Self::new();
        for (key, part) in in_file {
            let present = present.and_then(|present| present.get(&key));
            let part = P::complete(part, present, prune).map_err(|fault| fault.within(&key))?;
            parts.insert(key, part);
        }
        Ok(parts)
    }
}

impl<P: Part> Part for Option<P> {
    type InFile = P::InFile;

    fn complete(
        in_file: Option<P::InFile>,
        present: Option<&Self>,
        prune: bool,
    ) -> Result<Self, BadDocument> {
        in_file
            .map(|in_file| P::complete(Some(in_file), present.and_then(Option::as_ref), prune))
            .transpose()
    }
}

/// The description of a resource.
impl Part for Arc<str> {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        Ok(in_file.unwrap_or_default())
    }
}

/// The name of an entity.
impl Part for Name {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        in_file.ok_or_else(|| bad("", "a name is required"))
    }
}

/// Declares parts, each with its type for files. First come the fields that a new object needs,
/// then those that may be empty, then nested parts. Behind a `+` are nested parts that `null`
/// empties.
macro_rules! parts {
    ($(
        $(#[$about:meta])* $part:ident, $file_type:ident
        { $($(#[$needed_meta:meta])* $needed:ident: $needed_type:ty),* }
        { $($(#[$meta:meta])* $field:ident: $type:ty),* }
        $({ $($(#[$within_meta:meta])* $within:ident: $within_type:ty),* })?
        $(+ { $record:ident: $record_type:ty })?
    )*) => {$(
        $(#[$about])*
        #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, rename_all = "kebab-case")]
        pub struct $part {
            $($(#[$needed_meta])* pub $needed: $needed_type,)*
            $($(#[$meta])* #[serde(default)] pub $field: $type,)*
            $(#[serde(default)] pub $record: $record_type,)?
            $($($(#[$within_meta])* #[serde(default)] pub $within: $within_type,)*)?
        }

        #[doc = concat!("A [`", stringify!($part), "`] in a file: any field may be absent.")]
        #[derive(Debug, Default, Deserialize)]
        #[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
        pub struct $file_type {
            $($(#[$needed_meta])* #[serde(deserialize_with = "value")] pub $needed: Option<$needed_type>,)*
            $($(#[$meta])* #[serde(deserialize_with = "value_or_empty")] pub $field: Option<$type>,)*
            $(#[serde(deserialize_with = "value_or_empty")] pub $record: Option<Option<<$record_type as Part>::InFile>>,)?
            $($($(#[$within_meta])* #[serde(deserialize_with = "value")] pub $within: Option<Option<<$within_type as Part>::InFile>>,)*)?
        }

        impl Part for $part {
            type InFile = $file_type;

            // Only parts with others in them read `_prune`.
            fn complete(in_file: Option<$file_type>, present: Option<&Self>, _prune: bool) -> Result<Self, BadDocument> {
                let in_file = in_file.unwrap_or_default();
                Ok(Self {
                    $($needed: in_file.$needed.or_else(|| present.map(|part| part.$needed.clone())).ok_or_else(|| missing_field(stringify!($needed)))?,)*
                    $($field: in_file.$field.or_else(|| present.map(|part| part.$field.clone())).unwrap_or_default(),)*
                    $($record: match in_file.$record {
                        None => present.map(|part| part.$record.clone()).unwrap_or_default(),
                        Some(None) => Default::default(),
                        Some(in_file) => Part::complete(in_file, present.map(|part| &part.$record), _prune).map_err(|fault| fault.within(stringify!($record)))?,
                    },)?
                    $($($within: match in_file.$within {
                        Some(None) if _prune => return Err(bad("", NOTHING_FOLLOWS).within(stringify!($within))),
                        in_file => Part::complete(in_file.flatten(), present.map(|part| &part.$within), _prune).map_err(|fault| fault.within(stringify!($within)))?,
                    },)*)?
                })
            }
        }
    )*};
}

/// The error for a section that is `null` when pruning: somebody may have deleted all that it had,
/// or only cut the file off there.
const NOTHING_FOLLOWS: &str =
    "the section is empty: write `{}` to remove all its entries, or omit the section to keep them";

/// Reads a field that can't be `null`, unless its type can.
fn value<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

/// Reads a field that may be `null`, which empties it.
pub(super) fn value_or_empty<'de, T: Deserialize<'de> + Default, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    Ok(Some(Option::deserialize(from)?.unwrap_or_default()))
}

fn missing_field(field: &str) -> BadDocument {
    let key = if field == "name" { field } else { "type" };
    bad("", format!("`{key}` is required to create this object"))
}

parts! {
    /// An org's policy.
    #[derive(Default)]
    Document, PolicyFile
    {} {}
    {
        /// The org itself; none leaves it as it is.
        #[serde(skip_serializing_if = "Option::is_none")]
        org: Option<OrgPart>,
        zones: BTreeMap<ZoneCode, ZonePart>,
        concepts: BTreeMap<ConceptCode, ConceptPart>,
        /// Descriptions, by name.
        resources: BTreeMap<ResourceId, Arc<str>>,
        /// By method and template.
        endpoints: BTreeMap<Arc<str>, EndpointPart>,
        /// Custom access groups. The bundles below are custom ones too.
        access_groups: BTreeMap<GroupId, GroupPart>,
        /// Those that the org defines.
        scopes: BTreeMap<ScopeId, ScopePart>,
        /// Names of custom entities, by id.
        entities: BTreeMap<EntityId, Name>,
        action_tables: BTreeMap<EntityId, ActionTablePart>,
        access_controls: BTreeMap<ControlId, ControlPart>,
        user_groups: BTreeMap<UserGroupId, UserGroupPart>,
        /// `None` removes a rule.
        rules: BTreeMap<RuleId, Option<RulePart>>,
        /// The local limits of rules.
        limits: BTreeMap<RuleId, BTreeMap<Place, LimitsPart>>,
        hours: BTreeMap<Place, HoursPart>,
        /// The actions of the sub-modules that the org defines.
        modules: BTreeMap<ModuleId, Actions>,
        permission_sets: BTreeMap<SetId, SetPart>,
        roles: BTreeMap<RoleId, RolePart>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        exclusions: BTreeMap<ExclusionId, Exclusion>,
        stores: BTreeMap<StoreCode, StorePart>,
        users: BTreeMap<UserId, UserPart>,
        /// Without their keys.
        applications: BTreeMap<ApplicationId, ApplicationPart>,
        /// What the objects of a selection grant at their source, by `KIND:ID`.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        selection: BTreeMap<Arc<str>, Granted>
    }

    /// The org itself.
    #[derive(Default)]
    OrgPart, OrgInFile {}
    {
        /// `None` leaves the name as it is.
        name: Option<Name>,
        #[serde(skip_serializing_if = "is_false")]
        suspended: bool,
        default_group: Option<GroupId>,
        default_observe: bool,
        #[serde(skip_serializing_if = "Option::is_none")]
        default_trial: Option<GroupId>,
        contact: Option<Arc<str>>,
        #[serde(skip_serializing_if = "is_false")]
        least_privilege_registration: bool,
        #[serde(skip_serializing_if = "is_false")]
        approval_required: bool,
        issuers: Vec<Issuer>
    }
    {
        /// An issuer that is not listed here keeps its options.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        issuer_options: BTreeMap<IssuerId, IssuerOptionsPart>
    }

    /// The options of an issuer.
    #[derive(Default)]
    IssuerOptionsPart, IssuerOptionsInFile {}
    {
        /// `None` keeps the setting. For an issuer that is new, it means `required`.
        #[serde(skip_serializing_if = "Option::is_none")]
        email_verification: Option<EmailVerification>,
        audience_claim: Option<Arc<str>>,
        sign_in: Option<SignIn>
    }

    /// A zone.
    ZonePart, ZoneInFile { name: Name }
    { parent: Option<ZoneCode>, #[serde(skip_serializing_if = "is_false")] suspended: bool }

    /// A concept.
    ConceptPart, ConceptInFile { name: Name }
    { parent: Option<ConceptCode>, #[serde(skip_serializing_if = "is_false")] suspended: bool }

    /// An endpoint.
    #[derive(Default)]
    EndpointPart, EndpointInFile {}
    {
        name: Option<Name>,
        resource: Option<ResourceId>,
        /// Data unless given.
        class: Option<Class>,
        /// By method unless given.
        level: Option<Level>,
        open: bool,
        scopes: Vec<ScopeId>,
        all_scopes: bool,
        /// As `Module/Sub-module:action`.
        permissions: Vec<String>,
        /// By template unless given.
        instance: Option<bool>
    }

    /// A custom access group.
    GroupPart, GroupInFile { name: Name }
    {
        description: Arc<str>,
        #[serde(skip_serializing_if = "is_false")]
        inactive: bool,
        grants: BTreeMap<ResourceId, Cells>
    }

    /// A scope of the org.
    #[derive(Default)]
    ScopePart, ScopeInFile {}
    { description: Arc<str>, own: bool }

    /// A custom access control.
    ControlPart, ControlInFile { name: Name }
    { description: Arc<str>, audience: Option<Audience>, scopes: Vec<ScopeId> }

    /// A user group.
    UserGroupPart, UserGroupInFile { name: Name }
    {
        description: Arc<str>,
        audience: Audience,
        controls: Vec<AssignedPart>,
        permission_sets: Vec<AssignedPart>,
        may_assign: BTreeSet<UserGroupId>
    }

    /// A custom permission set. Its grants are letters of `VCEDA`, by sub-module.
    SetPart, SetInFile { name: Name }
    { description: Arc<str>, grants: BTreeMap<ModuleId, Actions> }

    /// A custom role.
    RolePart, RoleInFile { name: Name }
    { description: Arc<str>, rights: Vec<PrivilegeId> }

    /// A store.
    StorePart, StoreInFile { name: Name }
    {
        zone: Option<ZoneCode>,
        concept: Option<ConceptCode>,
        #[serde(skip_serializing_if = "is_false")]
        suspended: bool,
        /// The group allocated to it; none inherits the default.
        group: Option<GroupId>,
        observe: bool,
        /// The store's own trial.
        #[serde(skip_serializing_if = "Option::is_none")]
        trial: Option<GroupId>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        labels: Labels
    }
    { tills: BTreeMap<TillCode, TillPart> }
    + { details: Option<StoreDetails> }

    /// A till.
    #[derive(Default)]
    TillPart, TillInFile {}
    {
        name: Option<Name>,
        #[serde(skip_serializing_if = "is_false")]
        suspended: bool
    }

    /// A user.
    UserPart, UserInFile
    {
        name: Name,
        #[serde(rename = "type")]
        user_type: UserType
    }
    {
        audience: Audience,
        email: Option<Arc<str>>,
        external_id: Option<Arc<str>>,
        #[serde(skip_serializing_if = "is_false")]
        service_account: bool,
        #[serde(skip_serializing_if = "Suspension::is_none")]
        suspended: Suspension,
        /// The places where the user may act at all, without the temporary ones.
        places: Vec<Place>,
        designation: Option<Designation>,
        groups: Vec<AssignedPart>,
        groups_at: Vec<AssignedPart>,
        permission_sets: Vec<AssignedPart>,
        roles: Vec<AssignedPart>
    }
    + { profile: Profile }

    /// An application.
    ApplicationPart, ApplicationInFile
    {
        name: Name,
        #[serde(rename = "type")]
        kind: ApplicationType
    }
    {
        #[serde(skip_serializing_if = "is_false")]
        suspended: bool,
        roles: Vec<AssignedPart>,
        /// Roles that came with its registration and grant nothing.
        inert_roles: Vec<RoleId>,
        scopes: Vec<ScopeId>,
        access_group: Option<GroupId>,
        source: Option<Arc<str>>,
        external: bool,
        external_id: Option<Arc<str>>
    }
}

/// Declares records that are parts as they are, each with its type for files.
macro_rules! records {
    ($($record:ident, $file_type:ident { $($field:ident: $type:ty),* })*) => {$(
        #[doc = concat!("A [`", stringify!($record), "`] in a file: any field may be absent.")]
        #[derive(Debug, Default, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct $file_type {
            $(#[serde(deserialize_with = "value_or_empty")] pub $field: Option<$type>,)*
        }

        impl Part for $record {
            type InFile = $file_type;

            fn complete(in_file: Option<$file_type>, present: Option<&Self>, _prune: bool) -> Result<Self, BadDocument> {
                let in_file = in_file.unwrap_or_default();
                let present = present.cloned().unwrap_or_default();
                Ok(Self { $($field: in_file.$field.unwrap_or(present.$field),)* })
            }
        }
    )*};
}

records! {
    StoreDetails, DetailsInFile
    {
        external_ids: Vec<Arc<str>>,
        latitude_e7: Option<i32>,
        longitude_e7: Option<i32>,
        time_zone: Option<Arc<str>>,
        language: Option<Arc<str>>,
        currency: Option<Arc<str>>
    }

    Profile, ProfileInFile
    { title: Option<Arc<str>>, first: Option<Arc<str>>, middle: Option<Arc<str>>, last: Option<Arc<str>>, mobile: Option<Arc<str>> }
}

/// The cells of one resource.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Cells {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<CellPart>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<CellPart>,
}

/// One cell: `Read`, `Write` or `Read+Write`, alone or with the endpoints that it is narrowed to or
/// excludes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "a cell must be `Read`, `Write` or `Read+Write`, or a mapping with `levels` and \
         either `only` or `except`"
)]
pub enum CellPart {
    Whole(String),
    Narrowed(NarrowedCell),
}

/// A narrowed cell.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct NarrowedCell {
    pub levels: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<EndpointId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<EndpointId>,
    /// Further exceptions, which are not endpoints of the cell at present.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except_absent: Vec<EndpointId>,
}

/// An assignment of a bundle.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct AssignedPart {
    pub id: Arc<str>,
    /// The places where it holds. An access control of a user group for which this is absent keeps
    /// the places that it has; a new one holds in the whole org.
    #[serde(default, deserialize_with = "value_or_empty", skip_serializing_if = "Option::is_none")]
    pub at: Option<Vec<Place>>,
    /// Written in milliseconds since 1970, and read as a date or a time too, as `until`.
    #[serde(default, deserialize_with = "beginning", skip_serializing_if = "Option::is_none")]
    pub from: Option<FileTime>,
    #[serde(default, deserialize_with = "end", skip_serializing_if = "Option::is_none")]
    pub until: Option<FileTime>,
}

impl AssignedPart {
    pub(super) fn new(id: &str, at: &[Place], period: Bounds) -> Self {
        Self {
            id: id.into(),
            at: (!at.is_empty()).then(|| at.to_vec()),
            from: period.not_before.map(FileTime::from),
            until: period.not_after.map(FileTime::from),
        }
    }

    pub fn bounds(&self) -> Bounds {
        bounds(self.from, self.until)
    }
}

fn is_false(flag: &bool) -> bool {
    !flag
}
