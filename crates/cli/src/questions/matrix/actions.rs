//! `policy matrix actions`: the limits of each user group.

use std::path::Path;

use bailiwick_admin::export::rows_to_csv;
use bailiwick_admin::results::actions::GroupActionReport;
use bailiwick_policy::impact::among;
use bailiwick_policy::report::actions::{ActionMatrix, GroupActions};
use bailiwick_rpc::call::ActionMatrixRequest;
use serde::Serialize;

use super::{Content, MatrixOutput, marked, write_error};
use crate::context::Context;
use crate::exit::CliError;
use crate::output::file_format::{self, CSV};
use crate::output::limit_table::{self, Line};
use crate::output::new_file;
use crate::output::render::{Render, Text};

#[derive(Serialize)]
pub(crate) struct ActionMatrixView {
    #[serde(flatten)]
    report: GroupActionReport,
    #[serde(skip)]
    matrix: ActionMatrix,
}

pub(crate) async fn read(context: &Context<'_>) -> Result<ActionMatrixView, CliError> {
    let request = ActionMatrixRequest::new(Some(context.org().await?), context.at()).with_rules();
    let reply = context.api.call(request).await?;
    Ok(ActionMatrixView { report: (&reply).into(), matrix: reply.matrix })
}

/// Saves a row for each action and place, and a column for each group.
pub(crate) async fn save(context: &Context<'_>, path: &Path) -> Result<MatrixOutput, CliError> {
    file_format::extension(path, CSV)?;
    let request = ActionMatrixRequest::new(Some(context.org().await?), context.at()).with_rules();
    let reply = context.api.call(request).await?;
    let lines = limit_table::lines(&reply.matrix);

    let content = Content::Saved {
        file: path.display().to_string(),
        rows: lines.len(),
        columns: reply.matrix.groups.len(),
        revision: reply.revision,
    };

    let mut rows = vec![header(&reply.matrix).into_iter().map(str::to_owned).collect()];
    rows.extend(lines.into_iter().map(matrix_row));
    let csv = rows_to_csv(&rows).map_err(|error| CliError::Local(error.to_string()))?;
    let text = marked(String::from_utf8_lossy(&csv).into_owned());

    new_file::private(path, &text).map_err(|error| write_error(path, &error))?;
    Ok(MatrixOutput { content, remarks: Vec::new() })
}

impl Render for ActionMatrixView {
    fn render(&self, text: &mut Text) {
        let groups = &self.matrix.groups;
        if groups.is_empty() {
            return text.note("no user group has a limit: create one with `bailiwick rule create`");
        }

        let lines = limit_table::lines(&self.matrix);
        text.table(&header(&self.matrix), lines.into_iter().map(matrix_row));

        text.line("");
        text.table(&["group", "action", "from", "limit"], groups.iter().flat_map(limit_rows));
    }
}

fn header(matrix: &ActionMatrix) -> Vec<&str> {
    let groups = matrix.groups.iter().map(|group| group.name.as_str());
    ["action", "place"].into_iter().chain(groups).collect()
}

fn matrix_row(line: Line) -> Vec<String> {
    let (entity, action) = line.action;
    let mut row = vec![format!("{action} {entity}"), line.place.name];
    row.extend(line.cells.into_iter().map(|cell| cell.map(|it| it.text).unwrap_or_default()));
    row
}

/// A row for each limit of a group, with the conditions that its cell omits.
fn limit_rows(group: &GroupActions) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for right in &group.rights {
        let origin = match right.written_rule() {
            Some(rule) if right.limit_of.is_some() => {
                format!("{rule} at {}", among(&right.at, right.at.len() as u64))
            }
            Some(rule) => rule.to_string(),
            None => format!("table row {}", right.row),
        };
        let action = format!("{} {}", right.action, right.entity);
        rows.push(vec![group.name.clone(), action, origin, right.words().to_string()]);
    }
    rows
}
