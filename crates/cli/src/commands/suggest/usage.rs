//! Suggests an access group from the calls that the nodes have recorded.

use bailiwick_admin::results::matrix::Value;
use bailiwick_admin::results::suggest::{
    GroupFromUsage, caveats, derived_description, describe_basis, describe_changes, suggested_name,
};
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::report::matrix::CellValue;
use bailiwick_policy::suggest::{EndpointUse, SuggestedCell};
use bailiwick_rpc::api::{UsageSuggestReply, UsageSuggestRequest};
use serde::Serialize;

use super::{Derived, Steps, since};
use crate::args::{LayoutFlags, Suggest};
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};

#[derive(Serialize)]
pub(super) struct View {
    #[serde(flatten)]
    group: GroupFromUsage,
    #[serde(flatten)]
    steps: Steps,
    #[serde(skip)]
    reply: UsageSuggestReply,
}

pub(super) async fn show(context: &Context<'_>, args: &Suggest) -> Result<View, CliError> {
    let reply = ask_cluster(context, args).await?;

    let name = args.name.clone().unwrap_or_else(|| suggested_name(&reply));
    let steps = Steps::new(context, args, &name, &reply.suggestion.grants);
    Ok(View { group: (&reply).into(), steps, reply })
}

pub(super) async fn derive(context: &Context<'_>, args: &Suggest) -> Result<Derived, CliError> {
    let reply = ask_cluster(context, args).await?;

    let description = derived_description(&reply);
    Ok(Derived { warnings: caveats(&reply), description, grants: reply.suggestion.grants })
}

async fn ask_cluster(context: &Context<'_>, args: &Suggest) -> Result<UsageSuggestReply, CliError> {
    if args.layout != LayoutFlags::default() {
        let message = "flags such as --map and --delimiter describe a file: add --log FILE";
        return Err(CliError::Usage(message.to_owned()));
    }

    let request = UsageSuggestRequest {
        org: Some(context.org().await?),
        callers: args.callers.selection(),
        since: since(context, args).await?,
        narrow: args.narrow,
        at: context.at(),
    };
    Ok(context.api.call(request).await?)
}

impl Render for View {
    fn render(&self, text: &mut Text) {
        let suggestion = &self.reply.suggestion;
        let present = self.reply.present.as_ref().map_or("no group", |group| group.name.as_str());

        text.line(describe_basis(&self.reply));
        text.line(format!("cells compared with {present}: {}", describe_changes(&self.reply)));
        if !suggestion.cells.is_empty() {
            text.line("");
            let header = ["cell", "present", "suggested", "change", "last"];
            text.table(&header, suggestion.cells.iter().map(cell_row));
        }

        if !suggestion.left.is_empty() {
            text.line("");
            text.line("no access group can permit:");
            text.table(&["endpoint", "reason", "last"], suggestion.left.iter().map(left_row));
        }
        if !suggestion.grants.is_empty() {
            self.steps.render(text);
        }
    }

    fn remarks(&self) -> Vec<String> {
        self.group.warnings.clone()
    }
}

fn cell_row(cell: &SuggestedCell) -> Vec<String> {
    let access = |value: &CellValue| Value::from(value.clone()).describe(cell.resource.as_str());
    let last = cell.calls.first().map(|calls| Timestamp(calls.last).to_string());

    vec![
        cell.name(),
        access(&cell.present),
        access(&cell.suggested),
        cell.change.as_str().to_owned(),
        last.unwrap_or_default(),
    ]
}

fn left_row((calls, reason): &(EndpointUse, String)) -> Vec<String> {
    vec![calls.endpoint.clone(), reason.clone(), Timestamp(calls.last).to_string()]
}
