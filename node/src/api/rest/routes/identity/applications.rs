//! Applications and their roles.

use std::sync::Arc;

use bailiwick_admin::results::directories::DirectorySettings;
use bailiwick_policy::command::{Assign, Command, Field, GroupRef, NewKey, Verb};
use bailiwick_policy::ids::{
    ApplicationId, CredentialId, ExternalId, GroupId, ObjectId, OrgCode, RoleId, ScopeId,
};
use bailiwick_policy::limits::{KEY_MS_MAX, KEY_MS_MIN};
use bailiwick_policy::name::Name;
use bailiwick_policy::object;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::credentials::{Credentials, created_with_secret};
use crate::api::rest::representation::Creation;
use crate::api::rest::routes::fields::{
    changed, enumeration, external_id, filtered, immutable, sorted, unexpected, valid_list,
};
use crate::api::rest::routes::generated_ids::{or_generated, required};
use crate::api::rest::routes::staff::assignments::{self, Assignments, assign, given, normalised};
use crate::api::rest::routes::staff::roles::{AssignedRolePath, RoleAssignment};
use crate::api::rest::types::replacing;
use crate::api::rest::{
    Api, Call, Created, Description, Editable, Edits, Kind, Metadata, NoFilter, Org, Patch,
    Problem, Query, Valid, Write,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Applications", "Integrations and extensions, with their roles and scopes.");
    api.readable::<Applications>();
    api.post(Applications::COLLECTION, "createApplication", "Register an application", create)
        .description("The response has the application's first key, which is never shown again.");
    api.replaceable::<Applications>(false);
    api.deletable::<Applications>().description(
        "This also revokes its keys. The ID of a deleted application cannot be used again.",
    );
    api.suspendable::<Applications>();
    assignments::register::<ApplicationRoles>(api);
}

pub struct Applications;

enumeration!(ApplicationType = object::ApplicationType {
    Application = "application",
    Extension = "extension",
});

#[derive(Deserialize, JsonSchema)]
pub struct ApplicationPath {
    /// The application's ID.
    pub id: Valid<ApplicationId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct ApplicationFilter {
    /// Keeps the applications of this type.
    #[serde(rename = "type")]
    kind: Option<ApplicationType>,
    /// Keeps the active applications, or the suspended ones.
    active: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
struct KeyOptions {
    /// Registers the application without a key. `rotate-key` can create one later.
    #[serde(default)]
    without_key: bool,
    /// The key's ID, which is unique in the cluster. The default is a random UUID.
    key_id: Option<Valid<CredentialId>>,
    /// How many seconds the key is valid. By default it never expires.
    #[schemars(range(min = KEY_MS_MIN / 1_000, max = KEY_MS_MAX / 1_000))]
    key_duration_s: Option<u64>,
}

/// An application.
#[derive(Serialize, JsonSchema)]
pub struct Application {
    id: Valid<ApplicationId>,
    name: Valid<Name>,
    #[serde(rename = "type")]
    kind: ApplicationType,
    /// False if the application is suspended.
    active: bool,
    external_id: Option<Valid<ExternalId>>,
    roles: Vec<RoleAssignment>,
    /// Internal roles that came with the default role. They grant nothing.
    roles_without_effect: Vec<Valid<RoleId>>,
    scopes: Vec<Valid<ScopeId>>,
    group: Option<Valid<GroupId>>,
    source: Option<Arc<str>>,
    external: bool,
    /// Set if the application is a directory.
    directory: Option<DirectorySettings>,
    #[serde(flatten)]
    metadata: Metadata,
}

/// A new application, with its first key.
#[derive(Serialize, JsonSchema)]
struct NewApplication {
    #[serde(flatten)]
    application: Application,
    /// The ID of the key's credential. It is absent with `without_key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    key_id: Option<String>,
    /// The key. It is also absent from the replay of an idempotent request.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplicationBody {
    /// The application's ID, which never changes. The default is a random UUID.
    id: Option<Valid<ApplicationId>>,
    name: Valid<Name>,
    /// It never changes, and the default is `application`.
    #[serde(rename = "type")]
    kind: Option<ApplicationType>,
    /// False suspends the application. If omitted, this is unchanged, and true for a new one.
    active: Option<bool>,
    /// The application's ID in another system, by which AuthZEN requests can name it.
    external_id: Option<Valid<ExternalId>>,
    /// If omitted, the roles are unchanged. A new application then gets the default role, which
    /// grants most of the API, unless the setting `least_privilege_registration` is on.
    #[serde(default)]
    roles: Patch<Vec<RoleAssignment>>,
    #[serde(default)]
    scopes: Vec<Valid<ScopeId>>,
    /// The ID of the application's access group.
    group: Option<Valid<GroupId>>,
    /// Where the application comes from, as free text.
    source: Option<Description>,
    /// Whether the application belongs to a third party.
    #[serde(default)]
    external: bool,
}

impl Kind for Applications {
    const NAME: &'static str = "application";
    const PLURAL: &'static str = "applications";
    const COLLECTION: &'static str = "/v1/orgs/{org}/applications";
    const ITEM: &'static str = "/v1/orgs/{org}/applications/{id}";

    type Path = ApplicationPath;
    type Filter = ApplicationFilter;
    type View = Application;

    fn object_id(org: OrgCode, path: ApplicationPath) -> ObjectId {
        ObjectId::Application(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Application(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: ApplicationFilter) -> List {
        let kind = filter.kind.map(|it| object::ApplicationType::from(it).to_string());
        filtered(List::Applications, filter.active, kind.as_deref())
    }

    fn view(entry: &Entry) -> Option<Application> {
        let Item::Application { application, .. } = &entry.item else { return None };
        Some(Application {
            id: Valid(application.id.clone()),
            name: Valid(application.name.clone()),
            kind: application.kind.into(),
            active: application.active,
            external_id: external_id(entry),
            roles: ApplicationRoles::current(entry)?,
            roles_without_effect: valid_list(&application.inert_roles),
            scopes: valid_list(&application.scopes),
            group: application.group.clone().map(Valid),
            source: application.source.clone(),
            external: application.external,
            directory: super::directories::settings(entry).map(Into::into),
            metadata: (&application.meta).into(),
        })
    }
}

impl Editable for Applications {
    type Body = ApplicationBody;

    fn create(edits: &mut Edits<'_>, body: ApplicationBody) -> Result<(), Problem> {
        body.register(edits, None)
    }

    fn replace(
        edits: &mut Edits<'_>,
        current: &Entry,
        body: ApplicationBody,
    ) -> Result<(), Problem> {
        let Item::Application { application: old, .. } = &current.item else {
            return Err(unexpected(current));
        };
        immutable("type", body.kind.is_some_and(|kind| kind != old.kind.into()))?;

        let group = changed(&old.group, body.group.clone().map(|it| it.0));
        let source = changed(&old.source, body.source.clone().map(|it| it.0));
        let edit = Command::EditApplication {
            org: edits.org.clone(),
            application: old.id.clone(),
            name: changed(&old.name, body.name.0.clone()),
            group: group.map_or(Field::Keep, |group| replacing(group.map(GroupRef::from))),
            scopes: changed(&*old.scopes, sorted(&body.scopes)),
            source: source.map_or(Field::Keep, replacing),
            external: changed(&old.external, body.external),
        };
        edits.push_if(ApplicationRoles::blank_edit(current).as_ref() != Some(&edit), edit);

        let roles = ApplicationRoles::current(current).unwrap_or_default();
        let lists = (roles.as_slice(), given(&body.roles).unwrap_or(&roles));
        assign(edits, "roles", lists, |verb, list| ApplicationRoles::command(current, verb, list))?;

        body.set_flags(edits, old.id.clone(), Some(current));
        Ok(())
    }
}

impl ApplicationBody {
    fn register(self, edits: &mut Edits<'_>, key: Option<NewKey>) -> Result<(), Problem> {
        let id = required(&self.id)?;
        edits.push(Command::RegisterApplication {
            org: edits.org.clone(),
            id: id.clone(),
            name: self.name.0.clone(),
            kind: self.kind.unwrap_or(ApplicationType::Application).into(),
            roles: given(&self.roles).map(|roles| normalised("roles", roles)).transpose()?,
            scopes: sorted(&self.scopes),
            group: self.group.clone().map(|group| group.0.into()),
            source: self.source.clone().map(|source| source.0),
            external: self.external,
            key,
        });
        self.set_flags(edits, id, None);
        Ok(())
    }

    fn set_flags(self, edits: &mut Edits<'_>, id: ApplicationId, current: Option<&Entry>) {
        let target = ObjectId::Application(edits.org.clone(), id);
        let is_active = current.and_then(|entry| entry.item.is_active()).unwrap_or(true);
        edits.set_active(&target, is_active, self.active);
        let external_id = self.external_id.map(|id| AttachmentValue::ExternalId(id.0));
        edits.attach(&target, current, AttachmentKind::ExternalId, external_id);
    }
}

pub struct ApplicationRoles;

impl Assignments for ApplicationRoles {
    const LIST: &'static str = "roles";
    const PARAMETER: &'static str = "role";
    const OPERATION: &'static str = "ApplicationRole";
    const WORDS: (&'static str, &'static str) = ("an application", "role");
    /// Every assignment removes `roles_without_effect` (APP-15).
    const IS_REPEATABLE: bool = false;

    type Holder = Applications;
    type Item = RoleAssignment;
    type Path = AssignedRolePath;
    type Addition = NoFilter;
    type Removal = NoFilter;

    fn current(holder: &Entry) -> Option<Vec<RoleAssignment>> {
        let Item::Application { application, .. } = &holder.item else { return None };
        Some(application.roles.iter().map(Into::into).collect())
    }

    fn command(holder: &Entry, verb: Verb, roles: Vec<Assign>) -> Option<Command> {
        let Item::Application { application, .. } = &holder.item else { return None };
        let org = application.org.clone();
        let application = application.id.clone();
        Some(Command::AssignRoles { org, application, verb, roles })
    }

    fn blank_edit(holder: &Entry) -> Option<Command> {
        let Item::Application { application, .. } = &holder.item else { return None };
        Some(rename(application, None))
    }

    fn removal(path: AssignedRolePath, _: NoFilter) -> Assign {
        Assign::new(path.role.0)
    }
}

/// An edit of nothing but the name.
pub fn rename(application: &object::Application, name: Option<Name>) -> Command {
    Command::EditApplication {
        org: application.org.clone(),
        application: application.id.clone(),
        name,
        group: Field::Keep,
        scopes: None,
        source: Field::Keep,
        external: None,
    }
}

/// Generates a key of an application.
pub fn new_key(
    write: &Write,
    id: Option<Valid<CredentialId>>,
    lasts_ms: Option<u64>,
) -> Result<NewKey, Problem> {
    Ok(NewKey { secret: write.new_secret()?, id: or_generated(write, id)?, lasts_ms })
}

async fn create(
    _: Call,
    Org(org): Org,
    Query(options): Query<KeyOptions>,
    write: Write,
    body: Creation<ApplicationBody, Application>,
) -> Result<Created<NewApplication>, Problem> {
    let KeyOptions { without_key, key_id, key_duration_s } = options;
    if without_key && (key_id.is_some() || key_duration_s.is_some()) {
        let cause = "cannot be combined with `key_id` or `key_duration_s`";
        return Err(Problem::invalid("without_key", cause));
    }

    let lasts_ms = key_duration_s.map(|seconds| seconds.saturating_mul(1_000));
    let key = if without_key { None } else { Some(new_key(&write, key_id, lasts_ms)?) };
    let mut body = body.into_inner();
    body.id = Some(Valid(or_generated(&write, body.id.take())?));

    let derive = async {
        let mut edits = Edits::new(org, write.snapshot().await?);
        body.register(&mut edits, key)?;
        Ok(edits.into_command())
    };
    let submitted = write.submit_with(derive).await?;

    let secret = submitted.secret();
    Ok(submitted.created_with(|applied| {
        let key_id = applied.created.iter().find_map(Credentials::key);
        created_with_secret::<Applications, _>(applied, |entry| {
            Some(NewApplication { application: Applications::view(entry)?, key_id, secret })
        })
    }))
}
