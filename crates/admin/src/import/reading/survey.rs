//! Lists the columns of a file with a guess of what each holds, for a person to correct.

use bailiwick_policy::labels::LABEL_PREFIX;

use super::table::{self, Record, Table};
use crate::import::error::RowError;
use crate::import::recognising::header::Header;
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::{Layout, PlaceOptions};
use crate::import::spelling::is_password;
use crate::parse::ColumnMapping;

/// What an import does with a column of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnUse {
    Field(&'static str),
    /// A field from which the import also makes what is missing: codes from `name`, or the places
    /// in `zone` or `concept`.
    Creating(&'static str),
    Label,
    Skip,
}

impl ColumnUse {
    /// The uses that a column can have in a kind of file.
    pub fn all(kind: ImportKind) -> Vec<Self> {
        let creating: &[&str] = match kind {
            ImportKind::Stores => &["name", "zone", "concept"],
            ImportKind::Zones | ImportKind::Concepts => &["name"],
            _ => &[],
        };

        let mut all = vec![Self::Skip];
        all.extend((kind == ImportKind::Stores).then_some(Self::Label));
        for field in kind.columns().iter().map(|column| column.name) {
            all.push(Self::Field(field));
            all.extend(creating.contains(&field).then_some(Self::Creating(field)));
        }
        all
    }

    pub fn field(self) -> Option<&'static str> {
        match self {
            Self::Field(field) | Self::Creating(field) => Some(field),
            Self::Label | Self::Skip => None,
        }
    }
}

/// A file's columns and rows.
pub struct Survey {
    /// The use of each column, with its header.
    pub columns: Vec<(String, ColumnUse)>,
    /// The options that import the columns in that way.
    pub layout: Layout,
    /// The required fields that no column provides.
    pub missing: Vec<&'static str>,
    table: Table,
}

impl Survey {
    /// Reads a file. `corrections` replace the guesses for their headers, later ones last.
    pub fn new(
        kind: ImportKind,
        bytes: &[u8],
        layout: &Layout,
        corrections: &[(String, ColumnUse)],
    ) -> Result<Self, Vec<RowError>> {
        let guessing = Layout { survey: Some(kind), ..layout.clone() };
        let table = table::read(bytes, kind.columns(), &guessing)?;

        let mut columns = uses(kind, &table.header);
        for (header, column_use) in corrections {
            correct(&mut columns, header, *column_use);
        }

        let layout = explicit_layout(kind, &table, &columns, layout);
        let missing = missing_fields(kind, &reread_header(kind, &table, &layout), &columns);
        Ok(Self { columns, layout, missing, table })
    }

    /// The line and the cells of each row. Passwords are hidden.
    pub fn rows(&self) -> impl Iterator<Item = (u64, Vec<&str>)> {
        self.table.records.iter().map(|record| (record.line, self.displayed_cells(record)))
    }

    fn displayed_cells<'a>(&self, record: &'a Record) -> Vec<&'a str> {
        let hides_all = self.table.may_expose_password(record);

        let mut cells = Vec::new();
        for (index, (header, _)) in self.columns.iter().enumerate() {
            cells.push(match record.cells.get(index) {
                Some(_) if hides_all || is_password(header) => "(hidden)",
                text => text.unwrap_or_default(),
            });
        }
        cells
    }

    /// The index of the column that an error is about.
    pub fn column_of(&self, error: &str) -> Option<usize> {
        let uses = || self.columns.iter().map(|(_, column_use)| *column_use);
        let makes_codes = |it| error == "code" && it == ColumnUse::Creating("name");
        uses()
            .position(|it| it.field() == Some(error))
            .or_else(|| uses().position(makes_codes))
            .or_else(|| self.columns.iter().position(|(header, _)| header == error))
    }
}

/// Changes the use of a column. Any other column that provided the same field is then skipped.
fn correct(columns: &mut [(String, ColumnUse)], header: &str, wanted: ColumnUse) {
    for (name, column_use) in columns {
        if name.as_str() == header {
            *column_use = wanted;
        } else if wanted.field().is_some() && column_use.field() == wanted.field() {
            *column_use = ColumnUse::Skip;
        }
    }
}

/// Adds the options with which an import, which does not guess, uses the columns in this way.
fn explicit_layout(
    kind: ImportKind,
    table: &Table,
    columns: &[(String, ColumnUse)],
    layout: &Layout,
) -> Layout {
    let usual_uses = uses(kind, &reread_header(kind, table, layout));

    let creates = |field| columns.iter().any(|(_, it)| *it == ColumnUse::Creating(field));
    let places = PlaceOptions {
        code_from_name: creates("name"),
        create_zones: creates("zone"),
        create_concepts: creates("concept"),
    };

    let mut explicit = Layout { places, ..layout.clone() };
    for ((name, wanted), (_, usual)) in columns.iter().zip(usual_uses) {
        match *wanted {
            ColumnUse::Skip if name.is_empty() => continue,
            ColumnUse::Skip => {}
            _ if *wanted == usual => continue,
            ColumnUse::Field(field) | ColumnUse::Creating(field) => {
                explicit.maps.push(ColumnMapping { ours: field.to_owned(), theirs: name.clone() });
            }
            ColumnUse::Label => explicit.labels.named.push(name.clone()),
        }
        explicit.ignored.push(name.clone());
    }
    explicit
}

fn reread_header(kind: ImportKind, table: &Table, layout: &Layout) -> Header {
    Header::new(table.header.line, table.header.names.clone(), kind.columns(), layout)
}

fn missing_fields(
    kind: ImportKind,
    header: &Header,
    columns: &[(String, ColumnUse)],
) -> Vec<&'static str> {
    let mut missing = Vec::new();
    for field in kind.columns().iter().map(|column| column.name) {
        let has_error = header.errors.iter().any(|error| error.column == field);
        let is_assigned = columns.iter().any(|(_, it)| it.field() == Some(field));
        if header.index_of(field).is_none() && has_error && !is_assigned {
            missing.push(field);
        }
    }
    missing
}

fn uses(kind: ImportKind, header: &Header) -> Vec<(String, ColumnUse)> {
    let mut columns = Vec::new();
    for (index, name) in header.names.iter().enumerate() {
        let column_use = match header.column_at(index) {
            Some(field) => ColumnUse::Field(field),
            None if kind == ImportKind::Stores && name.starts_with(LABEL_PREFIX) => {
                ColumnUse::Label
            }
            None => ColumnUse::Skip,
        };
        columns.push((name.clone(), column_use));
    }
    columns
}

#[cfg(test)]
mod tests {
    use super::ColumnUse::{Field, Label, Skip};
    use super::*;

    fn survey(text: &str, corrections: &[(&str, ColumnUse)]) -> Survey {
        let corrections: Vec<_> =
            corrections.iter().map(|(name, it)| ((*name).to_owned(), *it)).collect();
        Survey::new(ImportKind::Stores, text.as_bytes(), &Layout::default(), &corrections)
            .expect("a table")
    }

    fn uses(survey: &Survey) -> Vec<ColumnUse> {
        survey.columns.iter().map(|(_, it)| *it).collect()
    }

    #[test]
    fn usual_headers_are_guessed_below_a_title() {
        let found = survey(
            "New stores\nStore No;Store Name;Region;Access Group;Tills;Town\n1;One;north;POS;2;Ely\n",
            &[],
        );
        let fields = ["code", "name", "zone", "access_group", "tills"].map(Field);
        assert_eq!((uses(&found), found.missing.len()), ([&fields[..], &[Skip]].concat(), 0));
        assert_eq!(
            found.rows().collect::<Vec<_>>(),
            [(3, vec!["1", "One", "north", "POS", "2", "Ely"])]
        );
    }

    #[test]
    fn unknown_headers_are_listed_and_can_be_corrected() {
        let text = "Filiale;Bezeichnung;Name;Password\n1;Eins;Meier;secret\n";
        assert_eq!(survey(text, &[]).missing, ["code"]);
        let found = survey(
            text,
            &[("Filiale", Field("code")), ("Bezeichnung", Field("name")), ("Name", Label)],
        );
        assert_eq!(
            (uses(&found), found.missing.len()),
            (vec![Field("code"), Field("name"), Label, Skip], 0)
        );
        assert_eq!(found.rows().collect::<Vec<_>>(), [(2, vec!["1", "Eins", "Meier", "(hidden)"])]);
    }

    #[test]
    fn one_column_can_give_both_the_name_and_the_code() {
        let corrections =
            [("Shop", ColumnUse::Creating("name")), ("Region", ColumnUse::Creating("zone"))];
        let found = survey("Shop,Region\nOld Town,Far North\n", &corrections);

        let expected =
            PlaceOptions { code_from_name: true, create_zones: true, create_concepts: false };
        assert_eq!((found.layout.places, found.missing.len()), (expected, 0));
        assert_eq!(found.column_of("code"), Some(0));
    }

    #[test]
    fn the_groups_of_an_export_are_not_made_explicit() {
        let found = survey("code,name,access_group,via\n1,One,POS,default\n", &[]);
        assert_eq!(uses(&found), [Field("code"), Field("name"), Skip, Skip]);
    }
}
