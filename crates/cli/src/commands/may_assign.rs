//! The `user-group may-assign` commands.

use bailiwick_admin::results::memberships::MayAssignList;
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::model::memberships::EditMayAssign;
use bailiwick_policy::mutation::Mutation;
use bailiwick_rpc::api::MayAssignFilter;

use super::{bundle, require_names};
use crate::args::{AssignableGroups, MayAssignVerb};
use crate::context::Context;
use crate::context::rows::{self, RowsView};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::write::action::Action;

pub(super) fn action<'a>(context: &'a Context<'_>, verb: &'a MayAssignVerb) -> Action<'a> {
    match verb {
        MayAssignVerb::Set(args) => Action::command(edit(context, Verb::Set, args)),
        MayAssignVerb::Add(args) => Action::command(edit(context, Verb::Add, args)),
        MayAssignVerb::Remove(args) => Action::command(edit(context, Verb::Remove, args)),
        MayAssignVerb::List { group } => Action::query(list(context, group.as_deref())),
    }
}

async fn edit(
    context: &Context<'_>,
    verb: Verb,
    args: &AssignableGroups,
) -> Result<Command, CliError> {
    require_names(verb, &args.targets, "user group to assign")?;

    let targets = args.targets.iter().map(|target| target.trim().into()).collect();
    let request = EditMayAssign { group: args.group.trim().into(), verb, targets };
    Ok(Mutation::MayAssign { org: context.org().await?, request }.into_command())
}

async fn list(
    context: &Context<'_>,
    group: Option<&str>,
) -> Result<RowsView<MayAssignList>, CliError> {
    let group = match group {
        Some(name) => Some(bundle::user_group_id(context, &context.org().await?, name).await?),
        None => None,
    };
    rows::list(context, MayAssignFilter { group }).await
}

impl Render for MayAssignList {
    fn render(&self, text: &mut Text) {
        let groups = self.user_groups.iter();
        let rows = groups.map(|it| vec![it.group.clone(), it.may_assign.join(", ")]);
        text.sorted_table(&["group", "may_assign"], rows);
    }
}
