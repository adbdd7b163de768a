//! The time zones, languages and currencies that an import normalised or did not recognise.

use bailiwick_policy::impact::counted;
use bailiwick_policy::name::abbreviate;
use schemars::JsonSchema;
use serde::Serialize;

use crate::locale::Setting;

/// How many unrecognised values of each column the text form lists.
const WARNINGS_LISTED: usize = 20;

/// A time zone, language or currency that is not in its standard form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "ImportValue")]
pub struct ValueNote {
    pub column: &'static str,
    /// The value as the file has it.
    pub value: String,
    /// What is stored instead. Null if the value is not recognised, and is stored as written.
    pub normalized: Option<String>,
    /// The first line with the value.
    pub line: u64,
    /// The number of rows with the value.
    pub rows: u64,
}

/// For each column, one line about all normalised values, and a warning for each unknown one.
pub(super) fn describe(notes: &[ValueNote]) -> Vec<String> {
    let mut lines = Vec::new();
    for setting in Setting::ALL {
        let column = setting.name();
        let (normalized, unknown): (Vec<&ValueNote>, Vec<&ValueNote>) = notes
            .iter()
            .filter(|note| note.column == column)
            .partition(|note| note.normalized.is_some());

        if let Some(ValueNote { value, normalized: Some(standard), line, .. }) = normalized.first()
        {
            let rows: u64 = normalized.iter().map(|note| note.rows).sum();
            lines.push(format!(
                "{rows} × {column} normalised, such as `{}` to `{standard}` on line {line}",
                abbreviate(value)
            ));
        }

        for ValueNote { value, line, rows, .. } in unknown.iter().take(WARNINGS_LISTED) {
            let Some(warning) = setting.warning(value) else { continue };
            let rows = counted(*rows, "row");
            lines.push(format!("warning: line {line}: {column}: {warning} ({rows})"));
        }
        if unknown.len() > WARNINGS_LISTED {
            let more = counted((unknown.len() - WARNINGS_LISTED) as u64, "more unknown value");
            lines.push(format!("warning: {column}: {more}, which the JSON output lists"));
        }
    }
    lines
}
