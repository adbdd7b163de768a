//! The `audit calls` command: which endpoints stores and applications have called.

use bailiwick_admin::results::calls::{CallsReport, EndpointUsage, describe_callers};
use bailiwick_rpc::api::CallsRequest;

use crate::args::Calls;
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::CliError;
use crate::output::render::{Render, Text};

pub(crate) async fn list(context: &Context<'_>, args: &Calls) -> Result<CallsReport, CliError> {
    let org = context.org().await?;
    let since = context.instant("--since", args.since.as_ref(), &Concerned::default()).await?;

    let request = CallsRequest::new(Some(org), args.callers.selection(), since, context.at());
    Ok(context.api.call(request).await?.into())
}

impl Render for CallsReport {
    fn render(&self, text: &mut Text) {
        if self.rows.is_empty() {
            text.note("no recorded calls");
        } else {
            text.table(&["last", "callers", "endpoint"], self.rows.iter().map(cells));
        }

        let selected = describe_callers(self.stores, self.applications);
        text.note(format!("{selected} selected: {}", self.coverage.summary));
    }
}

fn cells(row: &EndpointUsage) -> Vec<String> {
    let callers = match row.examples.as_slice() {
        [only] => only.clone(),
        _several => describe_callers(row.stores, row.applications),
    };
    vec![row.last.to_string(), callers, row.name.clone()]
}
