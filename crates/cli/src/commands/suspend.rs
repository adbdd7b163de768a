//! Suspends and resumes objects of any kind (AG-37, AG-38).

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;

use crate::args::Target;
use crate::context::{Context, selection};
use crate::exit::CliError;
use crate::input::build;

/// The commands that suspend, or resume.
pub(crate) async fn commands(
    context: &Context<'_>,
    target: &Target,
    active: bool,
) -> Result<Vec<Command>, CliError> {
    let target = match target {
        // An org is named in full; all other objects belong to the org of the call.
        Target::Org { id } => ObjectId::Org(build::value("org", id)?),
        Target::Zone { id } => ObjectId::Zone(context.org().await?, build::value("zone", id)?),
        Target::Concept { id } => {
            ObjectId::Concept(context.org().await?, build::value("concept", id)?)
        }
        Target::Store { selector: Some(selector), .. } => {
            let command = |org, stores| Command::SetStoresActive { org, stores, active };
            return selection::commands(context, selector, command).await;
        }
        Target::Store { id, selector: None } => {
            let id = id.as_deref().unwrap_or_default();
            ObjectId::Store(context.org().await?, build::value("store", id)?)
        }
        Target::User { id } => {
            ObjectId::User(context.org().await?, context.names().user(id).await?)
        }
        Target::Application { id } => {
            ObjectId::Application(context.org().await?, build::value("application", id)?)
        }
        Target::Till { id } => {
            let (store, till) = build::till(id)?;
            ObjectId::Till(context.org().await?, store, till)
        }
    };
    Ok(vec![if active { Command::Resume { target } } else { Command::Suspend { target } }])
}
