//! Organisations, and their default access groups.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, UserId};
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::places::reallocation::{Allocation, AllocationBody, Reallocation};
use crate::api::rest::{
    Api, Call, Created, Deleted, Editable, Edits, Json, Kind, Metadata, NoFilter, Patch, Problem,
    Reading, Shown, Tagged, Target, Update, Valid, Write, Written,
};
use crate::service::Entry;

const DEFAULT_GROUP: &str = "/v1/orgs/{org}/default-access-group";

pub fn register(api: &mut Api) {
    api.tag("Organisations", "Organisations, and the access group that their stores inherit.");
    api.readable::<Orgs>();
    api.post(Orgs::COLLECTION, "createOrganisation", "Create an organisation", create)
        .description("Only a platform operator can do this. An organisation cannot be deleted.");
    api.replaceable::<Orgs>(false);
    api.suspendable::<Orgs>();
    api.get(DEFAULT_GROUP, "getDefaultAccessGroup", "Get the default access group", get_default);
    api.put(DEFAULT_GROUP, "setDefaultAccessGroup", "Set the default access group", set_default);
    api.delete(DEFAULT_GROUP, "clearDefaultAccessGroup", "Clear the default group", clear_default)
        .description("Stores without an allocated access group are then denied all access.");
}

struct Orgs;

/// An organisation.
#[derive(Serialize, JsonSchema)]
struct Organisation {
    /// The same as `org`.
    id: Valid<OrgCode>,
    /// The organisation's code.
    org: Valid<OrgCode>,
    name: Valid<Name>,
    active: bool,
    /// The ID of the access group that stores inherit.
    default_group: Option<Valid<GroupId>>,
    /// Whether the stores that inherit are open: calls that the default group would deny are
    /// permitted and marked.
    default_observe: bool,
    /// The ID of the access group on trial as the default, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    default_trial: Option<Valid<GroupId>>,
    #[serde(flatten)]
    metadata: Metadata,
}

/// A new organisation with its first owner.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OrganisationCreate {
    /// The organisation's code, which never changes.
    org: Valid<OrgCode>,
    name: Valid<Name>,
    /// The user ID of the first owner.
    owner: Valid<UserId>,
    owner_name: Valid<Name>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OrgBody {
    /// The organisation's code, which never changes.
    org: Valid<OrgCode>,
    name: Valid<Name>,
    /// False suspends the organisation. If omitted, this is unchanged.
    active: Option<bool>,
    /// The ID of the access group that stores inherit. If omitted, this is unchanged.
    #[serde(default)]
    default_group: Patch<Valid<GroupId>>,
    /// True puts `default_group` on trial instead of setting it, or opens the inheriting stores if
    /// there is no default. False closes them. If omitted, this is unchanged.
    default_observe: Option<bool>,
    /// The ID of an access group to put on trial, or null for none. If omitted, this is unchanged.
    #[serde(default)]
    default_trial: Patch<Valid<GroupId>>,
}

impl Kind for Orgs {
    const NAME: &'static str = "organisation";
    const PLURAL: &'static str = "organisations";
    const COLLECTION: &'static str = "/v1/orgs";
    const ITEM: &'static str = "/v1/orgs/{org}";

    type Path = NoFilter;
    type Filter = NoFilter;
    type View = Organisation;

    fn object_id(org: OrgCode, _: NoFilter) -> ObjectId {
        ObjectId::Org(org)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Org(org) = id else { return None };
        Some(org.to_string())
    }

    fn list(_: NoFilter) -> List {
        List::Orgs
    }

    fn view(entry: &Entry) -> Option<Organisation> {
        let Item::Org { org, .. } = &entry.item else { return None };
        Some(Organisation {
            id: Valid(org.org.clone()),
            org: Valid(org.org.clone()),
            name: Valid(org.name.clone()),
            active: org.active,
            default_group: org.default_group.clone().map(Valid),
            default_observe: org.default_observe,
            default_trial: org.default_trial.clone().map(Valid),
            metadata: (&org.meta).into(),
        })
    }
}

impl Editable for Orgs {
    type Body = OrgBody;

    fn create(_: &mut Edits<'_>, _: OrgBody) -> Result<(), Problem> {
        Err(Problem::bad_request("an organisation needs an owner: POST it to /v1/orgs"))
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: OrgBody) -> Result<(), Problem> {
        let org = body.org.0;
        let name = body.name.0;
        let Item::Org { org: current, .. } = &current.item else {
            return Err(Problem::not_found(org));
        };
        edits.push_if(name != current.name, Command::EditOrg { org: org.clone(), name });

        let default = Allocation::from(current.as_ref());
        let reallocation =
            default.changed_to(body.default_group, body.default_observe, body.default_trial);
        for command in reallocation.of_default(&org, "default_trial")? {
            edits.push(command);
        }

        edits.set_active(&ObjectId::Org(org), current.active, body.active);
        Ok(())
    }
}

fn default_of(entry: &Entry) -> Option<Allocation> {
    let Item::Org { org, .. } = &entry.item else { return None };
    Some(org.as_ref().into())
}

async fn create(
    _: Call,
    write: Write,
    Json(body): Json<OrganisationCreate>,
) -> Result<Created<Organisation>, Problem> {
    let command = Command::CreateOrg {
        org: body.org.0,
        name: body.name.0,
        owner: body.owner.0,
        owner_name: body.owner_name.0,
    };
    Ok(write.submit(command).await?.created::<Orgs>())
}

async fn get_default(
    _: Call,
    target: Target<Orgs>,
    reading: Reading,
) -> Result<Tagged<Allocation>, Problem> {
    reading.object(&target.id, default_of).await
}

async fn set_default(
    _: Call,
    target: Target<Orgs>,
    update: Update,
    Json(body): Json<AllocationBody>,
) -> Result<Written<Allocation>, Problem> {
    let commands = Reallocation::from(body).of_default(&target.org, "trial")?;
    let command = Compound { org: target.org, commands, attachments: Vec::new() }.into_command();
    let submitted = update.act(&target.id, command).await?;
    Ok(submitted.written(|applied| Shown::object(applied, &target.id, default_of)))
}

async fn clear_default(_: Call, target: Target<Orgs>, update: Update) -> Result<Deleted, Problem> {
    let command = Command::SetDefault { org: target.org, group: None, observe: false };
    Ok(update.act(&target.id, command).await?.deleted())
}
