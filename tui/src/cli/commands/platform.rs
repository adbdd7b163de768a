//! The platform's catalogue, the settings of an org, and break-glass (UM-10, UM-23, APP-13).

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object::Platform;
use bailiwick_policy::query::Item;
use bailiwick_rpc::api::{ApiError, At};
use serde_json::json;

use super::{ms, text_field, values};
use crate::api::{Api, CallError};
use crate::cli::args::{BreakGlass, CatalogueVerb};
use crate::cli::context::Context;
use crate::cli::exit::{CliError, Exit};
use crate::cli::import::standard_sets;
use crate::cli::out::{Out, safe_json_lines};
use crate::cli::read;

/// The command for an allocation that ends by itself. It needs a reason.
pub(crate) async fn break_glass<A: Api>(
    context: &Context<'_, A>,
    args: &BreakGlass,
) -> Result<Vec<Command>, CliError> {
    if context.common.reason.as_deref().is_none_or(|reason| reason.trim().is_empty()) {
        return Err(CliError::Usage("break-glass needs a reason: give --reason TEXT".to_owned()));
    }
    let stores: Vec<String> =
        args.stores.iter().map(|text| text.trim_start_matches("store:").to_owned()).collect();
    Ok(vec![Command::BreakGlass {
        stores: values("store", &stores)?,
        group: GroupRef::from(args.group.as_str()),
        lasts_ms: ms(args.lasts),
        org: context.org().await?,
    }])
}

/// The command that changes settings of the org; none if no setting is given.
pub fn settings(
    org: OrgCode,
    contact: Option<&str>,
    least: Option<bool>,
    approval: Option<bool>,
) -> Option<Command> {
    let said = contact.is_some() || least.is_some() || approval.is_some();
    let set = || Command::EditSettings {
        org,
        contact: text_field(contact),
        least_privilege_registration: least,
        approval_required: approval,
    };
    said.then(set)
}

/// The command that replaces the catalogue; none for subcommands that only read.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    verb: &CatalogueVerb,
) -> Result<Option<Vec<Command>>, CliError> {
    match verb {
        CatalogueVerb::Show => Ok(None),
        CatalogueVerb::Apply { file } => {
            let (platform, present) =
                (parse(file)?, present(context, context.at_for_change()).await?);
            // One that was printed before others changed the catalogue would take that back.
            if (1..present.version).contains(&platform.version) {
                let (old, new) = (platform.version, present.version);
                return Err(CliError::Local(format!(
                    "{}: it has version {old} of the catalogue, and version {new} is in force: make your changes in what `bailiwick catalogue show` prints now, or set its `version` to {new} to replace that",
                    file.display()
                )));
            }
            Ok(Some(vec![next(platform, &present)]))
        }
        CatalogueVerb::AllowHost { host, remove } => {
            let present = present(context, context.at_for_change()).await?;
            let mut hosts: BTreeSet<Arc<str>> = present.issuer_hosts.iter().cloned().collect();
            if *remove {
                hosts.remove(host.as_str())
            } else {
                hosts.insert(host.as_str().into())
            };
            Ok(Some(vec![next(
                Platform { issuer_hosts: hosts.into_iter().collect(), ..present.clone() },
                &present,
            )]))
        }
        CatalogueVerb::ImportSets { file, layout } => {
            let present = present(context, context.at_for_change()).await?;
            let merged = standard_sets::merged(file, layout, &present)?;
            Ok(Some(vec![next(merged.platform, &present)]))
        }
    }
}

/// The command that replaces the present catalogue.
fn next(mut platform: Platform, present: &Platform) -> Command {
    platform.version = present.version.saturating_add(1);
    platform.meta = Default::default();
    Command::SetPlatform { platform: Box::new(platform) }
}

fn parse(file: &Path) -> Result<Platform, CliError> {
    let failed = |why: String| CliError::Local(format!("{}: {why}", file.display()));
    let bytes = std::fs::read(file).map_err(|error| failed(error.to_string()))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        failed(format!("this is no catalogue: {error}; `bailiwick catalogue show` prints one"))
    })
}

async fn present<A: Api>(context: &Context<'_, A>, at: At) -> Result<Platform, CliError> {
    match context.get_at(ObjectId::Platform, at).await?.0 {
        Item::Platform { platform } => Ok((*platform).clone()),
        _other => Err(CliError::Local("the cluster shows no catalogue".to_owned())),
    }
}

/// Prints the catalogue in a form that can be applied again.
pub(crate) async fn show<A: Api>(
    context: &Context<'_, A>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let platform = json!(present(context, context.at()).await?);
    if out.json {
        out.value(&platform)?;
        return Ok(Exit::Done);
    }
    out.lines(safe_json_lines(&platform))?;
    Ok(Exit::Done)
}

/// Shows the settings of the org. If none were made, shows the defaults.
pub(crate) async fn show_settings<A: Api>(
    context: &Context<'_, A>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let org = context.org().await?;
    match read::show(context, ObjectId::Settings(org.clone()), out).await {
        Err(CliError::Call(CallError::Api(error))) if error.code == ApiError::NOT_FOUND => {
            let (_, revision) = context.get(ObjectId::Org(org)).await?;
            if out.json {
                out.value(&json!({"contact": null, "least_privilege_registration": false, "approval": "off", "at_revision": revision}))?;
            } else {
                out.line("contact                       none: nobody is named to turn to")?;
                out.line("least_privilege_registration  no")?;
                out.line("approval                      off")?;
            }
            Ok(Exit::Done)
        }
        shown => shown,
    }
}
