//! `matrix actions`: the limits of each user group.

use bailiwick_admin::results::actions::GroupActionReport;
use bailiwick_policy::report::actions::ActionMatrix;
use bailiwick_rpc::call::ActionMatrixRequest;
use serde::Serialize;

use crate::api::Api;
use crate::cli::context::Context;
use crate::cli::exit::CliError;
use crate::cli::render::{Render, Text};

#[derive(Serialize)]
pub(crate) struct ActionMatrixView {
    #[serde(flatten)]
    report: GroupActionReport,
    #[serde(skip)]
    matrix: ActionMatrix,
}

pub(crate) async fn read<A: Api>(context: &Context<'_, A>) -> Result<ActionMatrixView, CliError> {
    let request = ActionMatrixRequest::new(Some(context.org().await?), context.at());
    let reply = context.api.call(request).await?;
    Ok(ActionMatrixView { report: (&reply).into(), matrix: reply.matrix })
}

impl Render for ActionMatrixView {
    fn render(&self, text: &mut Text) {
        let ActionMatrix { actions, groups, .. } = &self.matrix;
        if groups.is_empty() {
            return text.note("no user group has an action of an action table");
        }
        let header =
            Vec::from_iter(["action"].into_iter().chain(groups.iter().map(|it| it.name.as_str())));
        let rows = actions.iter().map(|key @ (entity, action)| {
            [format!("{action} {entity}")]
                .into_iter()
                .chain(groups.iter().map(|it| it.cell(key)))
                .collect()
        });
        text.table(&header, rows);
        text.note("+N counts further tests, which --json and `entity actions show` list");
    }
}
