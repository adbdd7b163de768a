//! Permission sets, and the modules on which they grant actions.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::ids::{ModuleId, ObjectId, OrgCode, SetId};
use bailiwick_policy::name::Name;
use bailiwick_policy::permission::{self, Action, Actions};
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::representation::Creation;
use crate::api::rest::routes::fields::{OriginFilter, changed, enumeration, unexpected};
use crate::api::rest::{
    Api, Call, Created, Description, Editable, Edits, Kind, Metadata, Path, Problem, Target,
    Update, Valid,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag(
        "Permission sets",
        "Actions on the back office's modules, which are assigned to users.",
    );
    api.readable::<PermissionSets>();
    api.creatable::<PermissionSets>().description("The ID is derived from the name.");
    api.replaceable::<PermissionSets>(false);
    api.deletable_with_force::<PermissionSets>()
        .description("`force` also removes the permission set from its users.");
    let path = format!("{}/clone", PermissionSets::ITEM);
    api.post(&path, "clonePermissionSet", "Clone a permission set", clone).description(
        "`grants` replaces the copied actions of its modules. Actions that custom sets cannot \
         grant are not copied, and are reported as warnings.",
    );
}

pub struct PermissionSets;

enumeration!(ModuleAction = Action {
    View = "view",
    Create = "create",
    Edit = "edit",
    Delete = "delete",
    Approval = "approval",
});

#[derive(Deserialize, JsonSchema)]
pub struct PermissionSetPath {
    /// The permission set's ID.
    id: Valid<SetId>,
}

/// A permission set.
#[derive(Serialize, JsonSchema)]
pub struct PermissionSet {
    id: Valid<SetId>,
    name: Valid<Name>,
    description: Arc<str>,
    /// Sorted by module.
    grants: Vec<ModuleGrant>,
    /// Whether it belongs to the platform, and cannot be changed.
    standard: bool,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PermissionSetBody {
    name: Valid<Name>,
    #[serde(default)]
    description: Description,
    #[serde(default)]
    grants: Vec<ModuleGrant>,
}

/// The actions that a permission set grants on one module.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ModuleGrant {
    /// `MODULE/SUB-MODULE`.
    module: Valid<ModuleId>,
    /// No action includes another.
    actions: Vec<ModuleAction>,
}

impl Kind for PermissionSets {
    const NAME: &'static str = "permission set";
    const PLURAL: &'static str = "permission sets";
    const COLLECTION: &'static str = "/v1/orgs/{org}/permission-sets";
    const ITEM: &'static str = "/v1/orgs/{org}/permission-sets/{id}";

    type Path = PermissionSetPath;
    type Filter = OriginFilter;
    type View = PermissionSet;

    fn object_id(org: OrgCode, path: PermissionSetPath) -> ObjectId {
        ObjectId::Set(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Set(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: OriginFilter) -> List {
        filter.apply(List::Sets)
    }

    fn view(entry: &Entry) -> Option<PermissionSet> {
        let Item::Set { set, standard, .. } = &entry.item else { return None };
        let grant = |grant: &permission::ModuleGrant| ModuleGrant {
            module: Valid(grant.module.clone()),
            actions: grant.actions.each().map(Into::into).collect(),
        };
        Some(PermissionSet {
            id: Valid(set.id.clone()),
            name: Valid(set.name.clone()),
            description: set.description.clone(),
            grants: set.grants.iter().map(grant).collect(),
            standard: *standard,
            metadata: (&set.meta).into(),
        })
    }
}

impl Editable for PermissionSets {
    type Body = PermissionSetBody;

    fn create(edits: &mut Edits<'_>, body: PermissionSetBody) -> Result<(), Problem> {
        edits.push(body.creation(edits.org.clone(), None));
        Ok(())
    }

    fn replace(
        edits: &mut Edits<'_>,
        current: &Entry,
        body: PermissionSetBody,
    ) -> Result<(), Problem> {
        let Item::Set { set, .. } = &current.item else { return Err(unexpected(current)) };

        // The command keeps the modules that it does not name, and removes one without actions.
        let mut actions = body.actions();
        for grant in set.grants.iter() {
            if *actions.entry(grant.module.clone()).or_default() == grant.actions {
                actions.remove(&grant.module);
            }
        }

        edits.push(Command::EditSet {
            org: edits.org.clone(),
            set: set.id.as_str().into(),
            name: changed(&set.name, body.name.0),
            description: changed(&set.description, body.description.0),
            grants: grants(actions),
        });
        Ok(())
    }
}

impl PermissionSetBody {
    fn actions(&self) -> BTreeMap<ModuleId, Actions> {
        let mut all = BTreeMap::<ModuleId, Actions>::new();
        for grant in &self.grants {
            let actions = grant.actions.iter().map(|action| Actions::from(Action::from(*action)));
            all.entry(grant.module.0.clone()).or_default().extend(actions);
        }
        all
    }

    fn creation(self, org: OrgCode, clone_of: Option<Reference>) -> Command {
        let grants = grants(self.actions());
        let name = self.name.0;
        let description = self.description.0;
        Command::CreateSet { org, name, description, grants, clone_of }
    }
}

fn grants(actions: BTreeMap<ModuleId, Actions>) -> Vec<permission::ModuleGrant> {
    let grants = actions.into_iter();
    grants.map(|(module, actions)| permission::ModuleGrant { module, actions }).collect()
}

async fn clone(
    _: Call,
    source: Target<PermissionSets>,
    Path(path): Path<PermissionSetPath>,
    update: Update,
    body: Creation<PermissionSetBody, PermissionSet>,
) -> Result<Created<PermissionSet>, Problem> {
    let command = body.into_inner().creation(source.org, Some(path.id.0.as_str().into()));
    Ok(update.act(&source.id, command).await?.created::<PermissionSets>())
}
