//! The settings of an organisation.

use std::sync::Arc;

use bailiwick_policy::command::{Command, Field};
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::changed;
use crate::api::rest::representation::{MergePatch, Replacement};
use crate::api::rest::types::replacing;
use crate::api::rest::{
    Api, Call, Description, Org, Problem, Reading, Shown, Tagged, Update, Written,
};
use crate::service::Snapshot;

const SETTINGS: &str = "/v1/orgs/{org}/settings";

pub fn register(api: &mut Api) {
    api.tag("Settings", "The organisation's settings, and the token issuers that it trusts.");
    api.get(SETTINGS, "getSettings", "Get the settings", get);
    api.put(SETTINGS, "replaceSettings", "Replace the settings", replace);
    api.patch(SETTINGS, "updateSettings", "Update the settings", patch);
    super::identity::issuers::register(api);
}

/// The settings of an organisation.
#[derive(Serialize, JsonSchema)]
struct Settings {
    contact: Option<Arc<str>>,
    least_privilege_registration: bool,
    approval: Approval,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SettingsBody {
    /// Whom users can ask for access.
    contact: Option<Description>,
    /// Gives no role to an application that is registered without `roles`. If omitted, this is
    /// unchanged.
    least_privilege_registration: Option<bool>,
    /// If omitted, this is unchanged.
    approval: Option<Approval>,
}

/// Whether a change takes effect only when a second person approves it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Approval {
    Required,
    Off,
}

impl From<&object::Settings> for Settings {
    fn from(settings: &object::Settings) -> Self {
        Self {
            contact: settings.contact.clone(),
            least_privilege_registration: settings.least_privilege_registration,
            approval: if settings.approval_required { Approval::Required } else { Approval::Off },
        }
    }
}

fn stored(snapshot: &Snapshot, org: &OrgCode) -> Result<Arc<object::Settings>, Problem> {
    snapshot.settings(org).ok_or_else(|| Problem::not_found(ObjectId::Settings(org.clone())))
}

async fn get(_: Call, Org(org): Org, reading: Reading) -> Result<Tagged<Settings>, Problem> {
    let snapshot = reading.snapshot().await?;
    let settings = Settings::from(&*stored(&snapshot, &org)?);
    reading.tagged(&snapshot, &ObjectId::Settings(org), settings)
}

async fn replace(
    _: Call,
    Org(org): Org,
    update: Update,
    body: Replacement<SettingsBody, Settings>,
) -> Result<Written<Settings>, Problem> {
    change(org, update, |_| Ok(body.into_inner())).await
}

async fn patch(
    _: Call,
    Org(org): Org,
    update: Update,
    patch: MergePatch<SettingsBody, Settings>,
) -> Result<Written<Settings>, Problem> {
    change(org, update, |current| patch.apply(current)).await
}

async fn change(
    org: OrgCode,
    update: Update,
    body: impl FnOnce(&Settings) -> Result<SettingsBody, Problem>,
) -> Result<Written<Settings>, Problem> {
    let id = ObjectId::Settings(org.clone());
    let derive = async {
        let old = stored(update.snapshot().await?, &org)?;
        update.check(&id, true).await?;
        let body = body(&Settings::from(&*old))?;
        let contact = changed(&old.contact, body.contact.map(|it| it.0));
        let is_required = body.approval.map(|it| it == Approval::Required);
        Ok(Command::EditSettings {
            org: org.clone(),
            contact: contact.map_or(Field::Keep, replacing),
            least_privilege_registration: (body.least_privilege_registration)
                .and_then(|wanted| changed(&old.least_privilege_registration, wanted)),
            approval_required: is_required.and_then(|it| changed(&old.approval_required, it)),
        })
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.written(|applied| {
        let body = applied.snapshot.settings(&org).map(|settings| Settings::from(&*settings));
        Shown { body, tagged: Some(id), location: None }
    }))
}
