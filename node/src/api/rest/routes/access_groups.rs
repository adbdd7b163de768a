//! Access groups and their cells.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_policy::access::{self, Levels, Narrow};
use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::{EndpointId, GroupId, ObjectId, OrgCode, ResourceId};
use bailiwick_policy::name::{Name, abbreviate};
use bailiwick_policy::plan::endpoint_id;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::endpoints::EndpointClass;
use super::fields::{changed, unexpected};
use crate::api::rest::{
    Api, Call, Description, Editable, Edits, Kind, Metadata, Path, Problem, Target, Update, Valid,
    Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Access groups", "What the tills of a store may call. These cannot be deleted.");
    api.readable::<AccessGroups>();
    api.creatable::<AccessGroups>().description("The ID is derived from the name.");
    api.replaceable::<AccessGroups>(false);
    for (verb, summary, active) in [
        ("deactivate", "Deactivate an access group", false),
        ("reactivate", "Reactivate an access group", true),
    ] {
        let handler =
            move |_: Call,
                  group: Target<AccessGroups>,
                  Path(path): Path<AccessGroupPath>,
                  update: Update| { set_active(group, path.id.0, update, active) };
        let path = format!("{}/{verb}", AccessGroups::ITEM);
        api.post(&path, &format!("{verb}AccessGroup"), summary, handler);
    }
}

pub struct AccessGroups;

#[derive(Deserialize, JsonSchema)]
pub struct AccessGroupPath {
    /// The access group's ID.
    id: Valid<GroupId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct AccessGroupFilter {
    /// Keeps the active groups, or the deactivated ones.
    active: Option<bool>,
}

/// An access group.
#[derive(Serialize, JsonSchema)]
pub struct AccessGroup {
    id: Valid<GroupId>,
    name: Valid<Name>,
    description: Arc<str>,
    /// `custom`, or `built-in` for a group that cannot be changed.
    kind: String,
    /// False if the group is deactivated.
    active: bool,
    /// Whether the group grants everything, present and future.
    wildcard: bool,
    /// Sorted by resource and class.
    grants: Vec<Grant>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessGroupBody {
    name: Valid<Name>,
    #[serde(default)]
    description: Description,
    /// False deactivates the group. If omitted, this is unchanged, and true for a new group.
    active: Option<bool>,
    /// At most one cell for each resource and class.
    #[serde(default)]
    grants: Vec<Grant>,
}

/// A cell of an access group: what it grants on one class of a resource's endpoints.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Grant {
    resource: Valid<ResourceId>,
    class: EndpointClass,
    levels: GrantLevels,
    /// Narrows the cell to these endpoints, each given by its `signature`.
    #[serde(skip_serializing_if = "Option::is_none")]
    only: Option<Vec<String>>,
    /// Narrows the cell to all endpoints but these. It cannot be combined with `only`.
    #[serde(skip_serializing_if = "Option::is_none")]
    except: Option<Vec<String>>,
}

/// Write does not include Read.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
enum GrantLevels {
    Read,
    Write,
    #[serde(rename = "Read+Write")]
    ReadWrite,
}

type Cells = BTreeMap<(ResourceId, access::Class), access::Grant>;

impl Kind for AccessGroups {
    const NAME: &'static str = "access group";
    const PLURAL: &'static str = "access groups";
    const COLLECTION: &'static str = "/v1/orgs/{org}/access-groups";
    const ITEM: &'static str = "/v1/orgs/{org}/access-groups/{id}";

    type Path = AccessGroupPath;
    type Filter = AccessGroupFilter;
    type View = AccessGroup;

    fn object_id(org: OrgCode, path: AccessGroupPath) -> ObjectId {
        ObjectId::Group(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Group(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: AccessGroupFilter) -> List {
        List::Groups { active: filter.active }
    }

    fn view(entry: &Entry) -> Option<AccessGroup> {
        let Item::Group { group, .. } = &entry.item else { return None };
        Some(AccessGroup {
            id: Valid(group.id.clone()),
            name: Valid(group.name.clone()),
            description: group.description.clone(),
            kind: group.kind.to_string(),
            active: group.active,
            wildcard: group.wildcard,
            grants: group.grants.iter().map(Grant::from).collect(),
            metadata: (&group.meta).into(),
        })
    }
}

impl Editable for AccessGroups {
    type Body = AccessGroupBody;

    fn create(edits: &mut Edits<'_>, body: AccessGroupBody) -> Result<(), Problem> {
        let grants = cells(&body.grants, &Cells::new())?.into_values().collect();
        let org = edits.org.clone();
        let by_name = GroupRef::from(body.name.0.as_str());
        let name = body.name.0;
        let description = body.description.0;
        edits.push(Command::CreateGroup { org: org.clone(), name, description, grants });
        if body.active == Some(false) {
            edits.push(activation(org, by_name, false));
        }
        Ok(())
    }

    fn replace(
        edits: &mut Edits<'_>,
        current: &Entry,
        body: AccessGroupBody,
    ) -> Result<(), Problem> {
        let Item::Group { group, .. } = &current.item else { return Err(unexpected(current)) };
        let old: Cells =
            group.grants.iter().map(|it| ((it.resource.clone(), it.class), it.clone())).collect();
        let new = cells(&body.grants, &old)?;

        // The command names only the cells that change. One without levels is removed.
        let mut cells: Vec<access::Grant> = new
            .iter()
            .filter(|(key, it)| old.get(*key) != Some(*it))
            .map(|it| it.1.clone())
            .collect();
        let mut widen = Vec::new();
        for (key, cell) in &old {
            match new.get(key) {
                None => cells.push(access::Grant::whole(key.0.clone(), key.1, Levels::empty())),
                Some(new) if new.narrow.is_none() && cell.narrow.is_some() => {
                    widen.push(key.clone())
                }
                Some(_) => {}
            }
        }

        let name = changed(&group.name, body.name.0);
        let description = changed(&group.description, body.description.0);
        let differs = name.is_some() || description.is_some() || !cells.is_empty();
        let org = edits.org.clone();
        let id = GroupRef::from(group.id.clone());
        edits.push_if(
            differs,
            Command::EditGroup {
                org: org.clone(),
                group: id.clone(),
                name,
                description,
                cells,
                widen,
            },
        );

        if let Some(active) = body.active.filter(|active| *active != group.active) {
            edits.push(activation(org, id, active));
        }
        Ok(())
    }
}

impl From<&access::Grant> for Grant {
    fn from(grant: &access::Grant) -> Self {
        let signatures = |ids: &[EndpointId]| Some(ids.iter().map(ToString::to_string).collect());
        let (only, except) = match &grant.narrow {
            Some(Narrow::Only(ids)) => (signatures(ids), None),
            Some(Narrow::Except(ids)) => (None, signatures(ids)),
            None => (None, None),
        };
        let levels = match (grant.levels.contains(Levels::R), grant.levels.contains(Levels::W)) {
            (true, true) => GrantLevels::ReadWrite,
            (true, false) => GrantLevels::Read,
            (false, _) => GrantLevels::Write,
        };
        let resource = Valid(grant.resource.clone());
        let class = grant.class.into();
        Self { resource, class, levels, only, except }
    }
}

/// The cells of a body, as they are stored.
fn cells(grants: &[Grant], current: &Cells) -> Result<Cells, Problem> {
    let mut cells = Cells::new();
    for (index, grant) in grants.iter().enumerate() {
        let field = format!("grants[{index}]");
        let key = (grant.resource.0.clone(), access::Class::from(grant.class));
        let narrowed = current.get(&key).and_then(|cell| cell.narrow.as_ref());
        let listed = narrowed.map(Narrow::endpoints).unwrap_or_default();
        let ids =
            |name: &str, texts: &[String]| endpoints(&format!("{field}.{name}"), texts, listed);
        let narrow = match (&grant.only, &grant.except) {
            (None, None) => None,
            (Some(only), None) => Some(Narrow::Only(ids("only", only)?).in_order()),
            (None, Some(except)) => Some(Narrow::Except(ids("except", except)?).in_order()),
            (Some(_), Some(_)) => {
                return Err(Problem::invalid(&field, "has both `only` and `except`: remove one"));
            }
        };
        let levels = match grant.levels {
            GrantLevels::Read => Levels::R,
            GrantLevels::Write => Levels::W,
            GrantLevels::ReadWrite => Levels::R | Levels::W,
        };
        let cell = access::Grant { resource: key.0.clone(), class: key.1, levels, narrow };
        if cells.insert(key, cell).is_some() {
            let cause = "repeats the resource and class of an earlier cell: merge them";
            return Err(Problem::invalid(&field, cause));
        }
    }
    Ok(cells)
}

/// Parses signatures. One that the cell lists already is kept as it is, because an earlier version
/// may have normalised its template differently.
fn endpoints(
    field: &str,
    signatures: &[String],
    listed: &[EndpointId],
) -> Result<Vec<EndpointId>, Problem> {
    let parse = |text: &str| -> Result<EndpointId, String> {
        if let Some(id) = listed.iter().find(|id| id.as_str() == text) {
            return Ok(id.clone());
        }
        let (method, path) = text.split_once(' ').ok_or_else(|| {
            format!(
                "invalid endpoint `{}`: expected a method, a space and a path",
                abbreviate(text)
            )
        })?;
        endpoint_id(method, path).map(|(id, _)| id).map_err(|(_, cause)| cause)
    };
    let located = |(index, text): (usize, &String)| {
        parse(text).map_err(|cause| Problem::invalid(&format!("{field}[{index}]"), cause))
    };
    signatures.iter().enumerate().map(located).collect()
}

fn activation(org: OrgCode, group: GroupRef, active: bool) -> Command {
    if active {
        Command::ReactivateGroup { org, group }
    } else {
        Command::DeactivateGroup { org, group }
    }
}

async fn set_active(
    group: Target<AccessGroups>,
    id: GroupId,
    update: Update,
    active: bool,
) -> Result<Written<AccessGroup>, Problem> {
    let command = activation(group.org, id.into(), active);
    Ok(update.act(&group.id, command).await?.object::<AccessGroups>(&group.id))
}
