//! Access controls: named sets of scopes.

use std::sync::Arc;

use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::ids::{ControlId, ObjectId, OrgCode, ScopeId};
use bailiwick_policy::limits::CONTROL_SCOPES_MAX;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::{Audience, OriginFilter, changed, immutable, sorted, unexpected, valid_list};
use crate::api::rest::{Api, Description, Editable, Edits, Kind, Metadata, Patch, Problem, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Access controls", "Named sets of scopes, which are assigned to user groups.");
    api.readable::<AccessControls>();
    api.creatable::<AccessControls>().description("The ID is derived from the name.");
    api.replaceable::<AccessControls>(false);
    api.deletable_with_force::<AccessControls>()
        .description("`force` also removes the access control from its user groups.");
}

pub struct AccessControls;

#[derive(Deserialize, JsonSchema)]
pub struct AccessControlPath {
    /// The access control's ID.
    id: Valid<ControlId>,
}

/// An access control.
#[derive(Serialize, JsonSchema)]
pub struct AccessControl {
    id: Valid<ControlId>,
    name: Valid<Name>,
    description: Arc<str>,
    /// The audience of the user groups that can have it, or null for both.
    audience: Option<Audience>,
    scopes: Vec<Valid<ScopeId>>,
    /// Whether it belongs to the platform, and cannot be changed.
    predefined: bool,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessControlBody {
    name: Valid<Name>,
    #[serde(default)]
    description: Description,
    /// Limits the access control to user groups of this audience. It never changes.
    #[serde(default)]
    audience: Patch<Audience>,
    #[schemars(length(min = 1, max = CONTROL_SCOPES_MAX))]
    scopes: Vec<Valid<ScopeId>>,
}

impl Kind for AccessControls {
    const NAME: &'static str = "access control";
    const PLURAL: &'static str = "access controls";
    const COLLECTION: &'static str = "/v1/orgs/{org}/access-controls";
    const ITEM: &'static str = "/v1/orgs/{org}/access-controls/{id}";

    type Path = AccessControlPath;
    type Filter = OriginFilter;
    type View = AccessControl;

    fn object_id(org: OrgCode, path: AccessControlPath) -> ObjectId {
        ObjectId::Control(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Control(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: OriginFilter) -> List {
        filter.apply(List::Controls)
    }

    fn view(entry: &Entry) -> Option<AccessControl> {
        let Item::Control { control, predefined, .. } = &entry.item else { return None };
        Some(AccessControl {
            id: Valid(control.id.clone()),
            name: Valid(control.name.clone()),
            description: control.description.clone(),
            audience: control.audience.map(Into::into),
            scopes: valid_list(&control.scopes),
            predefined: *predefined,
            metadata: (&control.meta).into(),
        })
    }
}

impl Editable for AccessControls {
    type Body = AccessControlBody;

    fn create(edits: &mut Edits<'_>, body: AccessControlBody) -> Result<(), Problem> {
        edits.push(Command::CreateControl {
            org: edits.org.clone(),
            name: body.name.0,
            description: body.description.0,
            audience: body.audience.or(None).map(Into::into),
            scopes: sorted(&body.scopes),
        });
        Ok(())
    }

    fn replace(
        edits: &mut Edits<'_>,
        current: &Entry,
        body: AccessControlBody,
    ) -> Result<(), Problem> {
        let Item::Control { control, .. } = &current.item else { return Err(unexpected(current)) };
        let audience = control.audience.map(Audience::from);
        immutable("audience", body.audience.or(audience) != audience)?;
        let scopes = changed(&*control.scopes, sorted(&body.scopes));
        edits.push(Command::EditControl {
            org: edits.org.clone(),
            control: control.id.as_str().into(),
            name: changed(&control.name, body.name.0),
            description: changed(&control.description, body.description.0),
            verb: if scopes.is_some() { Verb::Set } else { Verb::Add },
            scopes: scopes.unwrap_or_default(),
            audience: None,
        });
        Ok(())
    }
}
