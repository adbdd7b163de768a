//! The `access-group trial` commands.

use bailiwick_admin::backend::Reader;
use bailiwick_admin::results::trials::{TrialList, TrialRow};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::list::List;
use bailiwick_policy::trial::{EndTrial, TrialEnd};
use bailiwick_policy::version::ClusterVersion;

use super::allocate;
use crate::args::{StoreChoice, Trial, TrialVerb};
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::write::action::Action;

pub(super) fn action<'a>(context: &'a Context<'_>, verb: &'a TrialVerb) -> Action<'a> {
    match verb {
        TrialVerb::List => Action::query(list(context)),
        TrialVerb::Enforce(args) => Action::commands(commands(context, args, TrialEnd::Enforce)),
        TrialVerb::Drop(args) => Action::commands(commands(context, args, TrialEnd::Drop)),
    }
}

/// Fails below the cluster version that has trials. The leader may then be of release 9dcfe096,
/// which would open the stores instead.
pub(super) async fn require_support(context: &Context<'_>) -> Result<(), CliError> {
    let version = context.cluster_version().await?;
    version.require(ClusterVersion::V6).map_err(|it| CliError::Local(it.message.to_string()))
}

async fn list(context: &Context<'_>) -> Result<TrialList, CliError> {
    let org = context.org().await?;
    let listed = context.list(Some(org), List::Groups { active: None }, "", None).await?;
    if listed.items.is_empty() {
        return Err(CliError::Local(context.none().await.to_owned()));
    }
    Ok(TrialList::new(&listed.items, listed.revision))
}

/// One command for the whole trial, or one for each batch of the given stores.
async fn commands(
    context: &Context<'_>,
    args: &Trial,
    end: TrialEnd,
) -> Result<Vec<Command>, CliError> {
    require_support(context).await?;
    let org = context.org().await?;
    let command = |stores: Option<Vec<StoreCode>>| {
        EndTrial { group: args.group.as_str().into(), end, stores }.into_command(&org)
    };
    if args.choice == StoreChoice::default() {
        return Ok(vec![command(None)]);
    }

    let (stores, tills) = allocate::resolve(context, &args.choice).await?;
    if let Some((store, till)) = tills.first() {
        return Err(CliError::Usage(format!(
            "`{store}/{till}` is a till, which has its store's trial: name the store instead"
        )));
    }
    Ok(stores.chunks(ALLOCATE_STORES_MAX).map(|batch| command(Some(batch.to_vec()))).collect())
}

impl Render for TrialList {
    fn render(&self, text: &mut Text) {
        if self.rows.is_empty() {
            return text.note("no trials: start one with `bailiwick store allocate --observe`");
        }

        let mut columns = vec!["group", "name", "stores", "default"];
        columns.extend(self.rows.iter().any(|row| row.open > 0).then_some("open"));
        let cells = |row: &TrialRow| show::cells(&show::fields(row), &columns);
        text.sorted_table(&columns, self.rows.iter().map(cells));
    }
}
