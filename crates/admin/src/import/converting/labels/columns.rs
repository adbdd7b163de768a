//! Finds the columns that become labels, and describes them.

use bailiwick_policy::impact::counted;
use bailiwick_policy::labels::{LABEL_PREFIX, LabelKey};
use bailiwick_policy::limits::LABELS_MAX;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::selector::FIELD_KEYS;

use crate::import::converting::notes::Notes;
use crate::import::reading::table::Table;
use crate::import::recognising::columns::TRIAL;
use crate::import::recognising::header::Header;
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::syntax::OptionSyntax;
use crate::import::spelling::{did_you_mean, have_same_letters, is_password, letters};

/// The columns of a store export that describe the store's state, which no label should copy.
const STATE_COLUMNS: [&str; 5] = ["active", "access_group", "via", "observing", "break_glass"];

pub(super) struct LabelColumn {
    pub key: LabelKey,
    pub index: usize,
    pub header: String,
    /// Whether the column is also read as a text field, so that its cells are already decoded.
    pub is_decoded: bool,
}

/// The named columns, then those that the header or the option for all columns selects.
pub(super) fn find(header: &Header, layout: &Layout) -> Result<Vec<LabelColumn>, String> {
    let mut columns = Vec::new();
    for option in &layout.labels.named {
        columns.push(resolve_option(header, option, layout.syntax)?);
    }
    for (index, name) in spare_columns(header, layout) {
        let is_wanted = layout.labels.all || name.starts_with(LABEL_PREFIX);
        if is_wanted && columns.iter().all(|column| column.index != index) {
            columns.push(column(header, index, key_of(name, layout.syntax)?));
        }
        if columns.len() > LABELS_MAX {
            break;
        }
    }

    if columns.len() > LABELS_MAX {
        return Err(format!(
            "a store can have at most {LABELS_MAX} labels, but more columns would become labels: \
             name those that you need with {}",
            layout.syntax.option("label", "HEADER")
        ));
    }
    check_unique_keys(&columns, layout.syntax)?;
    Ok(columns)
}

fn check_unique_keys(columns: &[LabelColumn], syntax: OptionSyntax) -> Result<(), String> {
    for (position, one) in columns.iter().enumerate() {
        if let Some(other) = columns.iter().take(position).find(|other| other.key == one.key) {
            return Err(format!(
                "`{}` and `{}` would both become the label `{}`: rename one of the columns, or \
                 give it another key with {}",
                abbreviate(&other.header),
                abbreviate(&one.header),
                one.key,
                syntax.option("label", &format!("KEY={}", one.header))
            ));
        }
    }
    Ok(())
}

/// Notes which columns became labels, and offers to keep the remaining ones.
pub(super) fn note(table: &Table, columns: &[LabelColumn], layout: &Layout, notes: &mut Notes) {
    notes.unused_columns.retain(|name| columns.iter().all(|column| column.header != *name));
    notes.labels = columns.iter().map(|it| (it.key.to_string(), it.header.clone())).collect();

    for column in columns {
        if FIELD_KEYS.contains(&column.key.as_str()) {
            let key = &column.key;
            notes.assumed.push(format!(
                "`{key}:` selects by the store's own {key}: select by the label with \
                 `{LABEL_PREFIX}{key}:`"
            ));
        }
        notes.assumed.extend(lost_zeros(table, column));
    }

    if layout.labels.is_empty() {
        notes.hints.extend(keep_as_labels_hint(&table.header, columns, layout));
    }
}

fn keep_as_labels_hint(header: &Header, labels: &[LabelColumn], layout: &Layout) -> Option<String> {
    let (_, name) = spare_columns(header, layout)
        .find(|(index, _)| labels.iter().all(|label| label.index != *index))?;

    let all = match layout.syntax {
        OptionSyntax::Flags => "--all-labels",
        OptionSyntax::QueryParameters => "all_labels=true",
        OptionSyntax::Form => return None,
    };
    let one = layout.syntax.option("label", name);
    Some(format!("to keep ignored columns as labels, add `{all}` or {one}"))
}

/// The columns that are neither read nor ignored, and that may become labels.
fn spare_columns<'a>(
    header: &'a Header,
    layout: &'a Layout,
) -> impl Iterator<Item = (usize, &'a str)> {
    let is_export = STATE_COLUMNS.iter().all(|state| header.names.iter().any(|name| name == state));
    let names = header.names.iter().map(String::as_str).enumerate();
    names.filter(move |(index, name)| {
        let is_read = header.reads(*index);
        let is_state = is_export && (STATE_COLUMNS.contains(name) || *name == TRIAL);
        !(name.is_empty() || is_read || is_state || is_password(name) || layout.ignores(name))
    })
}

/// Resolves `HEADER` or `KEY=HEADER`. A header may itself contain `=`.
fn resolve_option(
    header: &Header,
    option: &str,
    syntax: OptionSyntax,
) -> Result<LabelColumn, String> {
    let invalid = |cause: String| format!("{}: {cause}", syntax.option("label", option));
    let is_header = header.names.iter().any(|name| name == option);
    let (key, wanted) = match option.split_once('=') {
        Some((key, wanted)) if !is_header => (Some(key), wanted.trim()),
        _ => (None, option.trim()),
    };

    let (index, name) = find_header(header, wanted).map_err(invalid)?;
    let key = match key {
        Some(key) => key.trim().parse::<LabelKey>().map_err(|error| invalid(error.to_string()))?,
        None => key_of(name, syntax)?,
    };
    Ok(column(header, index, key))
}

/// The index and the name of the only column with this name. Without an exact match, case and
/// punctuation are ignored.
fn find_header<'a>(header: &'a Header, wanted: &str) -> Result<(usize, &'a str), String> {
    let names = || header.names.iter().map(String::as_str);
    let has_exact = names().any(|name| name == wanted);
    let is_meant =
        |name: &str| if has_exact { name == wanted } else { have_same_letters(name, wanted) };

    let mut found = names().enumerate().filter(|(_, name)| !name.is_empty() && is_meant(name));
    match (found.next(), found.next()) {
        (Some((_, name)), _) if is_password(name) => {
            Err("passwords are never imported: remove the option".to_owned())
        }
        (Some(only), None) => Ok(only),
        (Some(_), Some(_)) => Err("the column appears more than once in the header".to_owned()),
        (None, _) => {
            let listed: Vec<String> =
                names().take(20).map(|name| format!("`{}`", abbreviate(name))).collect();
            let guess = did_you_mean(wanted, names());
            Err(format!("column not found; the header contains {}{guess}", listed.join(", ")))
        }
    }
}

fn key_of(name: &str, syntax: OptionSyntax) -> Result<LabelKey, String> {
    LabelKey::meant_by(name.strip_prefix(LABEL_PREFIX).unwrap_or(name)).ok_or_else(|| {
        format!(
            "cannot derive a label's key from the header `{}`: add {} or {}",
            abbreviate(name),
            syntax.option("label", &format!("KEY={name}")),
            syntax.option("ignore", name)
        )
    })
}

fn column(header: &Header, index: usize, key: LabelKey) -> LabelColumn {
    let mut text_fields = ImportKind::Stores.columns().iter().filter(|field| !field.numeric);
    LabelColumn {
        key,
        index,
        header: header.names.get(index).cloned().unwrap_or_default(),
        is_decoded: text_fields.any(|field| header.index_of(field.name) == Some(index)),
    }
}

/// Warns of five-digit postal codes whose leading zeros a spreadsheet seems to have removed.
fn lost_zeros(table: &Table, column: &LabelColumn) -> Option<String> {
    let name = letters(&column.header);
    ["zip", "postal", "postcode"].iter().find(|word| name.contains(**word))?;

    let cells = table.records.iter().filter_map(|it| Some((it.line, it.cells.get(column.index)?)));
    let numbers = cells.filter(|(_, cell)| cell.bytes().all(|byte| byte.is_ascii_digit()));
    let (whole, short): (Vec<_>, Vec<_>) = numbers
        .filter(|(_, cell)| (3..=5).contains(&cell.len()))
        .partition(|(_, it)| it.len() == 5);

    let (line, example) = short.first().filter(|_| whole.len() >= short.len())?;
    Some(format!(
        "`{}` has {} of fewer than five digits, such as `{example}` on line {line}: if a \
         spreadsheet removed leading zeros, format the column as Text and restore them",
        abbreviate(&column.header),
        counted(short.len() as u64, "code")
    ))
}
