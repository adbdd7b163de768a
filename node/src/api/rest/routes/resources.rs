//! The resources of an organisation's API catalogue.

use std::sync::Arc;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, ResourceId};
use bailiwick_policy::object;
use bailiwick_policy::object::Object;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::{replace_object, unexpected};
use crate::api::rest::kind::segment;
use crate::api::rest::{
    Api, Description, Editable, Edits, Kind, Metadata, NoFilter, Problem, Valid,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Resources", "The sets of endpoints that access groups grant.");
    api.readable::<Resources>();
    api.creatable::<Resources>();
    api.replaceable::<Resources>(true);
    api.deletable::<Resources>();
}

pub struct Resources;

#[derive(Deserialize, JsonSchema)]
pub struct ResourcePath {
    /// The resource's name.
    name: Valid<ResourceId>,
}

/// A set of endpoints.
#[derive(Serialize, JsonSchema)]
pub struct Resource {
    /// The same as `name`.
    id: Valid<ResourceId>,
    name: Valid<ResourceId>,
    description: Arc<str>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResourceBody {
    /// The resource's name, which never changes.
    name: Valid<ResourceId>,
    /// Only an owner can change it.
    #[serde(default)]
    description: Description,
}

impl Kind for Resources {
    const NAME: &'static str = "resource";
    const PLURAL: &'static str = "resources";
    const COLLECTION: &'static str = "/v1/orgs/{org}/resources";
    const ITEM: &'static str = "/v1/orgs/{org}/resources/{name}";

    type Path = ResourcePath;
    type Filter = NoFilter;
    type View = Resource;

    fn object_id(org: OrgCode, path: ResourcePath) -> ObjectId {
        ObjectId::Resource(org, path.name.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Resource(_, name) = id else { return None };
        Some(segment(name.as_str()))
    }

    fn list(_: NoFilter) -> List {
        List::Resources
    }

    fn view(entry: &Entry) -> Option<Resource> {
        let Item::Resource { resource, .. } = &entry.item else { return None };
        Some(Resource {
            id: Valid(resource.id.clone()),
            name: Valid(resource.id.clone()),
            description: resource.description.clone(),
            metadata: (&resource.meta).into(),
        })
    }
}

impl Editable for Resources {
    type Body = ResourceBody;

    fn create(edits: &mut Edits<'_>, body: ResourceBody) -> Result<(), Problem> {
        let org = edits.org.clone();
        let id = body.name.0;
        let description = body.description.0;
        edits.push(Command::CreateResource { org, id, description });
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: ResourceBody) -> Result<(), Problem> {
        let Item::Resource { resource, .. } = &current.item else {
            return Err(unexpected(current));
        };
        let after = object::Resource { description: body.description.0, ..(**resource).clone() };
        let before = Object::Resource(resource.clone());
        let after = Object::Resource(after.into());
        edits.push(replace_object(edits.org.clone(), before, after));
        Ok(())
    }
}
