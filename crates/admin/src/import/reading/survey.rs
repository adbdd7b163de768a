//! Lists the columns of a file with a guess of what each holds, for a person to correct.

use bailiwick_policy::labels::LABEL_PREFIX;

use super::table::{self, Table};
use crate::import::error::RowError;
use crate::import::recognising::header::Header;
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::Layout;
use crate::import::spelling::is_password;
use crate::parse::ColumnMapping;

/// What an import does with a column of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnUse {
    Field(&'static str),
    Label,
    Skip,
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
        let table =
            table::read(bytes, kind.columns(), &Layout { survey: Some(kind), ..layout.clone() })?;
        let header = |layout| {
            Header::new(table.header.line, table.header.names.clone(), kind.columns(), layout)
        };
        let mut columns = uses(kind, &table.header);
        for (corrected, wanted) in corrections {
            for (name, column_use) in &mut columns {
                if name == corrected {
                    *column_use = *wanted;
                } else if column_use == wanted && matches!(wanted, ColumnUse::Field(_)) {
                    *column_use = ColumnUse::Skip;
                }
            }
        }

        let mut explicit = layout.clone();
        for ((name, wanted), (_, usual)) in columns.iter().zip(uses(kind, &header(layout))) {
            match *wanted {
                ColumnUse::Skip if name.is_empty() => continue,
                ColumnUse::Skip => {}
                _ if *wanted == usual => continue,
                ColumnUse::Field(field) => explicit
                    .maps
                    .push(ColumnMapping { ours: field.to_owned(), theirs: name.clone() }),
                ColumnUse::Label => explicit.labels.named.push(name.clone()),
            }
            explicit.ignored.push(name.clone());
        }
        let result = header(&explicit);
        let is_missing = |field: &&str| {
            result.index_of(field).is_none() && result.errors.iter().any(|it| it.column == *field)
        };
        let is_unused =
            |field: &&'static str| columns.iter().all(|(_, it)| *it != ColumnUse::Field(field));
        let missing =
            kind.columns().iter().map(|it| it.name).filter(is_missing).filter(is_unused).collect();
        Ok(Self { columns, layout: explicit, missing, table })
    }

    /// The line and the cells of each row. Passwords are hidden.
    pub fn rows(&self) -> impl Iterator<Item = (u64, Vec<&str>)> {
        self.table.records.iter().map(|record| {
            let cell =
                |(index, (header, _)): (usize, &(String, ColumnUse))| match record.cells.get(index)
                {
                    Some(_) if is_password(header) || self.table.may_expose_password(record) => {
                        "(hidden)"
                    }
                    text => text.unwrap_or_default(),
                };
            (record.line, self.columns.iter().enumerate().map(cell).collect())
        })
    }

    /// The index of the column that an error is about.
    pub fn column_of(&self, error: &str) -> Option<usize> {
        let by_field = self
            .columns
            .iter()
            .position(|(_, it)| matches!(it, ColumnUse::Field(field) if *field == error));
        by_field.or_else(|| self.columns.iter().position(|(header, _)| header == error))
    }
}

fn uses(kind: ImportKind, header: &Header) -> Vec<(String, ColumnUse)> {
    let column_use = |(index, name): (usize, &String)| {
        let field = header
            .indexes
            .iter()
            .find(|(_, read)| *read == index)
            .map(|(field, _)| ColumnUse::Field(field));
        let is_label = kind == ImportKind::Stores && name.starts_with(LABEL_PREFIX);
        (name.clone(), field.unwrap_or(if is_label { ColumnUse::Label } else { ColumnUse::Skip }))
    };
    header.names.iter().enumerate().map(column_use).collect()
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
    fn the_groups_of_an_export_are_not_made_explicit() {
        let found = survey("code,name,access_group,via\n1,One,POS,default\n", &[]);
        assert_eq!(uses(&found), [Field("code"), Field("name"), Skip, Skip]);
    }
}
