//! The language of the filter line: `zone:north status:active kingston`. The server filters the
//! lists. The console uses the same filter to count the marked rows that it hides.

use std::collections::BTreeMap;

use bailiwick_policy::ids::{GroupId, StoreCode, UserId};
use bailiwick_policy::name::{SEARCH_OR, fold, has_words};
use bailiwick_policy::report::list::{GroupFilter, Item, List};
use bailiwick_policy::selector::{Selector, UserSelector};

use super::model::Model;
use super::places::is_within;
use super::query::QueryKey;

/// The columns of a filter for stores, with their possible values.
pub const STORE_COLUMNS: &str = "LABEL:VALUE name:TEXT code:CODE zone:CODE concept:CODE (both \
    include descendants) group:ID|NAME (=ID explicit only) from:explicit|inherited \
    trial:ID|NAME|open status:active|suspended. \
    Values can be A,B or PREFIX* or LOW..HIGH or * (any), and ! negates a term, as in \
    zip:75000..79999,733* !franchisee:*";

/// The columns of a filter for users.
pub const USER_COLUMNS: &str = "place:CODE store:CODE zone:CODE set:NAME group:NAME role:NAME name:TEXT \
    email:TEXT type:owner|admin|standard status:active|suspended inactive:* (a set outside the \
    user's places). Quote a value with spaces. Values can be A,B or PREFIX*, and ! negates a term";

/// The filter of a matrix.
pub const MATRIX_NAMES: &str = "several names separated by commas; `=NAME` matches the whole name";

/// Splits a filter into the values of its columns and free text. `columns` names the columns that
/// exist, as in `zone:CODE status:…`. A column without a value is an error: a space after the
/// colon must not widen the filter.
pub fn split<'a>(
    text: &'a str,
    columns: &str,
) -> Result<(BTreeMap<&'a str, &'a str>, String), String> {
    let mut values = BTreeMap::new();
    let mut free_words = Vec::new();
    for word in split_words(text) {
        match word.split_once(':') {
            None => free_words.push(word),
            Some((column, _)) if !is_known_column(column, columns) => {
                return Err(format!("unknown filter column `{column}:`; use {columns}"));
            }
            Some((column, "")) => {
                return Err(format!("missing value after `{column}:`; use {columns}"));
            }
            Some((column, value)) => {
                values.insert(column, value.trim_matches('"'));
            }
        }
    }
    Ok((values, free_words.join(" ")))
}

/// Splits a text at whitespace that is outside double quotes.
fn split_words(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let ends_word = move |character: char| {
        is_quoted ^= character == '"';
        character.is_whitespace() && !is_quoted
    };
    text.split(ends_word).filter(|word| !word.is_empty())
}

fn is_known_column(column: &str, columns: &str) -> bool {
    columns
        .split_whitespace()
        .filter_map(|word| word.split_once(':'))
        .any(|(name, _)| name == column)
}

/// Parses a filter of stores: returns the list to ask for, and the text to search for. An empty one
/// matches all stores.
pub fn parse_stores(text: &str) -> Result<(List, String), String> {
    let all = List::Stores { zone: None, concept: None, group: None, active: None, below: true };
    let Some(selector) = parse_selector(text)? else { return Ok((all, String::new())) };
    Ok(selector.as_plain_stores().unwrap_or_else(|| (selector.narrow(all), String::new())))
}

/// Like [`parse_stores`], for the tills of all stores.
pub fn parse_tills(text: &str) -> Result<(List, String), String> {
    let list = List::Tills { store: None };
    let Some(selector) = parse_selector(text)? else { return Ok((list, String::new())) };

    // A status and free text need no selector. Any other column does.
    match selector.as_plain_stores() {
        Some((List::Stores { zone: None, concept: None, group: None, active, .. }, text)) => {
            if active.is_some() {
                Ok((List::Only { list: Box::new(list), active, kind: None }, text))
            } else {
                Ok((list, text))
            }
        }
        _ => Ok((selector.narrow(list), String::new())),
    }
}

/// Parses a filter of users.
pub fn parse_users(text: &str) -> Result<(List, String), String> {
    if text.trim().is_empty() || text.contains(SEARCH_OR) {
        return Ok((List::Users, text.trim().to_owned()));
    }

    let selector = text.parse::<UserSelector>().map_err(|error| error.to_string())?;
    Ok((selector.list(), String::new()))
}

/// The filter that matches each cell of a pasted column. As separate words, the cells would all have
/// to match the same row.
pub fn from_column(model: &Model, cells: &[&str]) -> String {
    let continues_term = model
        .filters
        .get(&model.view)
        .is_some_and(|input| !input.selected && input.value().ends_with([':', ',']));
    let values = || Vec::from_iter(cells.iter().map(|cell| quote(cell))).join(",");

    let column = match model.view.screen().filter {
        Some(STORE_COLUMNS | USER_COLUMNS) if continues_term => return values(),
        Some(MATRIX_NAMES) => return cells.join(","),
        Some(STORE_COLUMNS) => store_column(cells),
        Some(USER_COLUMNS) => user_column(cells),
        _ => None,
    };
    match column {
        Some(column) => format!("{column}:{}", values()),
        None => cells.join(&SEARCH_OR.to_string()),
    }
}

/// `None` for the IDs of tills, which no column of a store has.
fn store_column(cells: &[&str]) -> Option<&'static str> {
    // A word such as `Dover` is a valid code too, but more likely a name.
    let is_word = |cell: &str| {
        cell.starts_with(char::is_uppercase) && cell.chars().skip(1).all(char::is_lowercase)
    };
    if cells.iter().all(|cell| cell.parse::<StoreCode>().is_ok() && !is_word(cell)) {
        return Some("store");
    }
    cells.iter().any(|cell| cell.contains(' ') || !cell.contains('/')).then_some("name")
}

/// `None` for names, which may be mixed with IDs and addresses.
fn user_column(cells: &[&str]) -> Option<&'static str> {
    if cells.iter().all(|cell| cell.contains('@')) {
        return Some("email");
    }
    cells.iter().all(|cell| cell.parse::<UserId>().is_ok()).then_some("id")
}

fn quote(value: &str) -> String {
    if value.contains([' ', ',']) { format!("\"{value}\"") } else { value.to_owned() }
}

/// Parses a selector of stores. A blank text has none.
fn parse_selector(text: &str) -> Result<Option<Selector>, String> {
    // The column `from` is not a field of a selector.
    let words = text.split(' ').map(|word| match word {
        "from:inherited" | "!from:explicit" => "group:inherited",
        "from:explicit" | "!from:inherited" => "!group:inherited",
        other => other,
    });
    let text = words.collect::<Vec<_>>().join(" ");
    if text.trim().is_empty() {
        return Ok(None);
    }

    text.parse::<Selector>().map(Some).map_err(|error| error.to_string())
}

/// Whether a filter of stores without a selector matches the store in a row. The text of the filter
/// must already be folded for searching.
pub fn matches((list, text): &(List, String), row: &Item, model: &Model) -> bool {
    let List::Stores { zone, concept, group, active, .. } = list else { return false };
    let Item::Store { store, group: effective, closed_by, .. } = row else { return false };

    let matches_zone = zone.as_ref().is_none_or(|wanted| {
        let own = store.zone.as_ref();
        own.is_some_and(|own| is_within(model, QueryKey::Zones, own.as_str(), wanted.as_str()))
    });
    let matches_concept = concept.as_ref().is_none_or(|wanted| {
        let own = store.concept.as_ref();
        own.is_some_and(|own| is_within(model, QueryKey::Concepts, own.as_str(), wanted.as_str()))
    });
    let matches_status = active.is_none_or(|active| closed_by.is_none() == active);
    if !(matches_zone && matches_concept && matches_status) {
        return false;
    }

    // A filter names an access group by its ID or by its name.
    let is_effective = |wanted: &GroupId| {
        effective
            .as_ref()
            .is_some_and(|(id, name)| id == wanted || fold(name) == fold(wanted.as_str()))
    };
    let matches_group = match group {
        None => true,
        Some(GroupFilter::Explicit(wanted)) => {
            store.group.as_ref().is_some_and(|own| own == wanted || is_effective(wanted))
        }
        Some(GroupFilter::Inheriting) => store.group.is_none(),
        Some(GroupFilter::Effective(wanted)) => is_effective(wanted),
    };

    matches_group && (has_words(store.code.as_str(), text) || has_words(store.name.as_str(), text))
}

/// Parses `active` or its opposite. Prefixes count, so that the list narrows while the word is
/// typed.
pub fn status(word: &str, opposite: &str) -> Result<bool, String> {
    let words = [("active", true), ("inactive", false), ("suspended", false)];
    let found = words.into_iter().find(|(name, _)| name.starts_with(word));
    found
        .map(|(_, active)| active)
        .ok_or_else(|| format!("invalid status `{word}`: expected `active` or `{opposite}`"))
}

/// Replaces the value of a column in the text of a filter, or removes the column.
pub fn with_column(text: &str, column: &str, value: Option<&str>) -> String {
    let head = format!("{column}:");
    let kept = split_words(text).filter(|word| !word.starts_with(&head)).map(str::to_owned);
    let new = value.map(|value| format!("{head}{value}"));
    new.into_iter().chain(kept).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::screens::records::only;

    #[test]
    fn a_filter_names_columns_and_free_text() {
        let (list, text) =
            parse_stores("zone:north group:=pos status:act market street").expect("it reads");
        let group = Some(GroupFilter::Explicit("pos".parse().expect("an id")));
        assert_eq!(
            list,
            List::Stores {
                zone: "north".parse().ok(),
                concept: None,
                group,
                active: Some(true),
                below: true
            }
        );
        assert_eq!(text, "market street");
    }

    #[test]
    fn an_unknown_column_is_an_error_with_the_remedy() {
        assert!(only(List::Users, "colour:red").expect_err("no such column").contains("kind:WORD"));
        assert!(only(List::Users, "zone:x").is_err());
        assert!(parse_stores("zone: west").expect_err("no value").contains("KEY:VALUE"));
        assert!(parse_stores("north-7zone:").is_err());
        assert_eq!(
            only(List::Users, "status:in till").map(|(_, text)| text),
            Ok("till".to_owned())
        );
    }

    #[test]
    fn the_column_from_is_a_filter() {
        assert_eq!(parse_stores("from:explicit zone:a"), parse_stores("!group:inherited zone:a"));
        assert_eq!(parse_stores("from:inherited"), parse_stores("group:inherited"));
    }

    #[test]
    fn a_column_is_replaced_in_place() {
        assert_eq!(with_column("zone:a kingston", "zone", Some("b")), "zone:b kingston");
        assert_eq!(with_column("zone:a kingston", "zone", None), "kingston");
        assert_eq!(with_column("group:\"a b\" kingston", "group", None), "kingston");
        assert_eq!(with_column("", "group", Some("pos")), "group:pos");
    }
}
