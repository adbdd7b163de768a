//! `matrix actions`: the limits of each user group.

use bailiwick_admin::results::actions::GroupActionReport;
use bailiwick_policy::impact::among;
use bailiwick_policy::report::actions::{ActionMatrix, GroupActions};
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
    let request = ActionMatrixRequest::new(Some(context.org().await?), context.at()).with_rules();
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

        let rules = Vec::from_iter(groups.iter().flat_map(rule_rows));
        if rules.is_empty() {
            return text
                .note("+N counts further tests, which --json and `entity actions show` list");
        }
        text.line("");
        text.table(&["rule", "group", "action", "limit", "places"], rules);
        text.note("+N counts further tests, which --json and `rule list` show");
    }
}

/// A row for each rule of a group, which says where its limit applies.
fn rule_rows(group: &GroupActions) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for right in &group.rights {
        let Some(rule) = &right.rule else { continue };
        rows.push(vec![
            rule.to_string(),
            group.name.clone(),
            format!("{} {}", right.action, right.entity),
            right.limit.clone(),
            among(&right.places, right.places.len() as u64),
        ]);
    }
    rows
}
