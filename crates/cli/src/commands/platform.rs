//! The platform's catalogue, the settings of an org, and break-glass (UM-10, UM-23, APP-13).

use std::path::Path;

use bailiwick_admin::catalogue::{self, CatalogueError};
use bailiwick_admin::results::item::ItemView;
use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::{ObjectId, Revision, StoreCode};
use bailiwick_policy::object::{Override, Platform};
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{ApiError, At};
use serde::Serialize;
use serde_json::json;

use super::{ms, values};
use crate::api::CallError;
use crate::args::{BreakGlass, CatalogueVerb};
use crate::context::{Context, read, selection};
use crate::escape::safe_json_lines;
use crate::exit::CliError;
use crate::input::document::read_document;
use crate::input::{build, file_error, read_sets};
use crate::output::render::{Render, Text};
use crate::write::action::{Action, Plan};

/// The command for an allocation that ends by itself. It needs a reason.
pub(crate) async fn break_glass(
    context: &Context<'_>,
    args: &BreakGlass,
) -> Result<Vec<Command>, CliError> {
    require_reason(context)?;

    let stores = values("store", &args.stores)?;
    let command = |org, stores| Command::BreakGlass {
        org,
        stores,
        group: GroupRef::from(args.group.as_str()),
        lasts_ms: ms(args.lasts),
    };
    match &args.selector {
        Some(selector) => selection::commands(context, selector, command).await,
        None => Ok(vec![command(context.org().await?, stores)]),
    }
}

/// Shortens a store's break-glass access so that it expires at once.
pub(super) async fn end_break_glass(context: &Context<'_>, store: &str) -> Result<Plan, CliError> {
    require_reason(context)?;
    let org = context.org().await?;
    let store: StoreCode = build::value("store", store.trim_start_matches("store:"))?;

    let id = ObjectId::Store(org.clone(), store.clone());
    let (Item::Store { over: Some(running), .. }, _) =
        context.get_at(id, context.at_for_change()).await?
    else {
        return Err(CliError::Local(format!("store `{store}` has no break-glass access")));
    };

    let reads = vec![(ObjectId::Override(org.clone(), store.clone()), running.meta.revision)];
    let group = GroupRef::from(running.group.as_str());
    let command =
        Command::BreakGlass { org, stores: vec![store], group, lasts_ms: Override::ENDING_MS };
    Ok(Plan { reads, ..Plan::from(vec![command]) })
}

fn require_reason(context: &Context<'_>) -> Result<(), CliError> {
    if context.common.reason.as_deref().is_none_or(|reason| reason.trim().is_empty()) {
        return Err(CliError::Usage(
            "break-glass requires a reason: pass --reason TEXT".to_owned(),
        ));
    }
    Ok(())
}

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a CatalogueVerb) -> Action<'a> {
    match verb {
        CatalogueVerb::Show => Action::query(fetch_catalogue(context, context.at())),
        CatalogueVerb::Apply { file } => Action::command(async {
            let new =
                catalogue::load(&read_document(file)?).map_err(|error| refused(file, &error))?;
            let current = fetch_catalogue(context, context.at_for_change()).await?;
            catalogue::replace(new, &current).map_err(|error| refused(file, &error))
        }),
        CatalogueVerb::AllowHost { host, remove } => Action::command(async {
            let current = fetch_catalogue(context, context.at_for_change()).await?;
            Ok(catalogue::set_issuer_host(&current, host, !*remove))
        }),
        CatalogueVerb::ImportSets { file, layout } => Action::command(async {
            let current = fetch_catalogue(context, context.at_for_change()).await?;
            let merged = read_sets(file, layout, &current)?;
            let command = catalogue::replace(merged.platform, &current);
            command.map_err(|error| refused(file, &error))
        }),
    }
}

/// Adds the file's path and a suggested fix to an error.
fn refused(file: &Path, error: &CatalogueError) -> CliError {
    let hint = match error {
        CatalogueError::Invalid(_) => {
            "; run `bailiwick cluster catalogue show` to see the format".to_owned()
        }
        CatalogueError::Unreadable(_) | CatalogueError::UnknownField { .. } => String::new(),
        CatalogueError::Stale { current, .. } => format!(
            ": redo your changes on the output of `bailiwick cluster catalogue show`, or set `version` \
             to {current} to overwrite the current catalogue"
        ),
    };
    file_error(file, format!("{error}{hint}"))
}

async fn fetch_catalogue(context: &Context<'_>, at: At) -> Result<Platform, CliError> {
    match context.get_at(ObjectId::Platform, at).await?.0 {
        Item::Platform { platform } => Ok((*platform).clone()),
        _ => Err(CliError::Local("the cluster did not return a catalogue".to_owned())),
    }
}

/// The catalogue is printed in a form that can be applied again.
impl Render for Platform {
    fn render(&self, text: &mut Text) {
        text.lines(safe_json_lines(&json!(self)));
    }
}

/// The result of `org settings`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum SettingsView {
    Stored(Box<ItemView>),
    /// The organisation has never changed a setting.
    Defaults {
        contact: Option<String>,
        least_privilege_registration: bool,
        approval: &'static str,
        at_revision: Revision,
    },
}

impl Render for SettingsView {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Stored(settings) => settings.render(text),
            Self::Defaults { .. } => text.lines([
                "contact                       not set",
                "least_privilege_registration  no",
                "approval                      off",
            ]),
        }
    }
}

/// Reads the settings of the organisation, or the defaults if it has none.
pub(crate) async fn show_settings(context: &Context<'_>) -> Result<SettingsView, CliError> {
    let org = context.org().await?;
    match read::show(context, ObjectId::Settings(org.clone())).await {
        Err(CliError::Call(CallError::Api(error))) if error.code == ApiError::NOT_FOUND => {
            let (_, at_revision) = context.get(ObjectId::Org(org)).await?;
            Ok(SettingsView::Defaults {
                contact: None,
                least_privilege_registration: false,
                approval: "off",
                at_revision,
            })
        }
        stored => Ok(SettingsView::Stored(Box::new(stored?))),
    }
}
