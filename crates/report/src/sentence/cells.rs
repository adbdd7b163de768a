//! Words edits of matrix cells as instructions.

use bailiwick_model::command::{Assign, Verb};
use bailiwick_model::matrix_cells::{BundleKind, CellEdit, Column, EditCells, Row};
use bailiwick_model::report::wording::counted;

use super::kind::Kind;
use super::{Writer, listed};

impl Writer<'_> {
    pub(super) fn cells(&self, request: &EditCells) -> String {
        let (created, edited): (Vec<&Column>, Vec<&Column>) = (request.columns.iter())
            .map(|edit| &edit.column)
            .partition(|column| matches!(column, Column::New(..)));
        let cells = request.cells().filter(|(column, _)| !matches!(column, Column::New(..)));

        let mut parts = Vec::new();
        match *Vec::from_iter(cells) {
            [] => {}
            [(column, cell)] => parts.push(self.cell(column, cell)),
            ref several => {
                let count = counted(several.len() as u64, "cell");
                let name = |column: &&Column| self.name(kind_of(column), column.as_str());
                parts.push(format!("change {count} of {}", listed(&edited, noun(&edited), name)));
            }
        }
        if !created.is_empty() {
            let name = |column: &&Column| format!("{} {}", kind_of(column).noun(), column.as_str());
            parts.push(format!("create {}", listed(&created, noun(&created), name)));
        }
        if !request.scopes.is_empty() {
            let scopes = listed(&request.scopes, "scope", |id| format!("scope {id}"));
            parts.push(format!("create {scopes}"));
        }

        if parts.is_empty() { "change no cells".to_owned() } else { parts.join(", and ") }
    }

    fn cell(&self, column: &Column, CellEdit { row, value, .. }: &CellEdit) -> String {
        let column = self.name(kind_of(column), column.as_str());
        let verb = if value.is_granted() { Verb::Add } else { Verb::Remove };
        let assign = |kind, bundle| self.assign(&column, verb, kind, &[bundle]);

        match row {
            Row::Set(id, place) => {
                assign(Kind::Set, Assign::new(id.clone()).at(Vec::from_iter(place.clone())))
            }
            Row::Control(id) => assign(Kind::Control, Assign::new(id.clone())),
            Row::Role(id) => assign(Kind::Role, Assign::new(id.clone())),
            _ if !value.is_granted() => format!("remove {row} from {column}"),
            Row::Resource(..) | Row::Module(_) => {
                format!("set {row} to {} in {column}", row.describe(*value))
            }
            _held => format!("add {row} to {column}"),
        }
    }
}

/// What all of the columns are called.
fn noun(columns: &[&Column]) -> &'static str {
    let nouns = columns.iter().map(|column| kind_of(column).noun());
    nouns.reduce(|one, other| if one == other { one } else { "column" }).unwrap_or("column")
}

fn kind_of(column: &Column) -> Kind {
    match column {
        Column::Group(_) | Column::New(BundleKind::Group, _) => Kind::AccessGroup,
        Column::Set(_) | Column::New(BundleKind::Set, _) => Kind::Set,
        Column::Control(_) | Column::New(BundleKind::Control, _) => Kind::Control,
        Column::Role(_) | Column::New(BundleKind::Role, _) => Kind::Role,
        Column::User(_) => Kind::User,
        Column::UserGroup(_) => Kind::UserGroup,
        Column::Application(_) => Kind::Application,
    }
}
