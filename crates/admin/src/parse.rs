//! Parsers for values as users write them: IDs, grants, durations and consistency levels.

mod domain;
mod error;

use std::time::Duration;

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::ids::{EndpointId, ResourceId, Revision};
use bailiwick_rpc::api::{At, FeedStart, Receipt};
use encoding_rs::Encoding;

pub use self::domain::*;
pub use self::error::ParseError;

/// Parses a consistency level: `local`, `max_staleness=D`, `at_least=RECEIPT`, `linearizable` or
/// `at_exactly=REV`.
pub fn parse_at(text: &str) -> Result<At, ParseError> {
    match text.split_once('=') {
        None if text == "local" => Ok(At::Local),
        None if text == "linearizable" => Ok(At::Linearizable),
        Some(("max_staleness", bound)) => {
            let bound = parse_duration(bound)?;
            Ok(At::MaxStaleness(u64::try_from(bound.as_millis()).unwrap_or(u64::MAX)))
        }
        Some(("at_least", receipt)) => {
            let receipt = Receipt(receipt.to_owned());
            if receipt.parts().is_none() {
                return Err(ParseError::Receipt(receipt.0));
            }
            Ok(At::AtLeast(receipt))
        }
        Some(("at_exactly", revision)) => match revision.parse() {
            Ok(revision) => Ok(At::AtExactly(Revision(revision))),
            Err(_) => Err(ParseError::Revision(revision.to_owned())),
        },
        _ => Err(ParseError::Consistency),
    }
}

/// Parses a position in the audit log: a receipt, or `oldest`.
pub fn parse_feed_start(text: &str) -> Result<FeedStart, ParseError> {
    let receipt = Receipt(text.to_owned());
    match receipt.parts() {
        Some(_) => Ok(FeedStart::After(receipt)),
        None if text == "oldest" => Ok(FeedStart::Oldest),
        None => Err(ParseError::FeedStart(receipt.0)),
    }
}

/// Parses the start of a watch: a revision or a receipt.
pub fn parse_start(text: &str) -> Result<(Revision, Option<Receipt>), ParseError> {
    if let Ok(revision) = text.parse() {
        return Ok((Revision(revision), None));
    }
    let receipt = Receipt(text.to_owned());
    match receipt.parts() {
        Some((_, _, revision)) => Ok((revision, Some(receipt))),
        None => Err(ParseError::RevisionOrReceipt(receipt.0)),
    }
}

/// Parses a whole number with the unit `ms`, `s` or `m`. A bare number is milliseconds.
pub fn parse_duration(text: &str) -> Result<Duration, ParseError> {
    let digits = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let unit = text.get(digits.len()..).unwrap_or_default();
    let invalid = || ParseError::Duration(text.to_owned());
    let number: u64 = digits.parse().map_err(|_| invalid())?;
    let scale = match unit {
        "" | "ms" => 1,
        "s" => 1_000,
        "m" | "min" => 60_000,
        _ => return Err(invalid()),
    };
    number.checked_mul(scale).map(Duration::from_millis).ok_or_else(invalid)
}

/// Parses a duration that is stored in whole seconds. A fraction of a second is refused instead of
/// being dropped. A bare number means milliseconds, so `60` needs a unit; `30000` is accepted.
pub fn parse_seconds(text: &str) -> Result<Duration, ParseError> {
    if text.parse::<u64>().is_ok_and(|number| !number.is_multiple_of(1_000)) {
        return Err(ParseError::MissingUnit(text.to_owned()));
    }
    match parse_duration(text) {
        Ok(duration) if duration.subsec_nanos() == 0 => Ok(duration),
        _ => Err(ParseError::Seconds(text.to_owned())),
    }
}

/// Parses `RESOURCE[:data|:config]=LEVELS`. A resource name may contain `:` and `=`, so both are
/// searched for from the right.
pub fn parse_grant(text: &str) -> Result<Grant, ParseError> {
    let (cell, levels) = text.rsplit_once('=').ok_or_else(|| ParseError::Grant(text.to_owned()))?;
    let levels: Levels = levels.parse().map_err(ParseError::value)?;
    let MatrixCell(resource, class) = parse_cell(cell)?;
    Ok(Grant { resource, class, levels, narrow: None })
}

/// Identifies a cell of an access group's matrix.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MatrixCell(pub ResourceId, pub Class);

/// Parses `RESOURCE[:data|:config]`.
pub fn parse_cell(text: &str) -> Result<MatrixCell, ParseError> {
    let (resource, class) = match text.rsplit_once(':') {
        Some((resource, class)) => match class.parse::<Class>() {
            Ok(class) => (resource, class),
            Err(_) => (text, Class::Data),
        },
        None => (text, Class::Data),
    };
    Ok(MatrixCell(resource.trim().parse().map_err(ParseError::value)?, class))
}

/// The endpoints that a matrix cell is limited to, or that it excludes (AG-6).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Narrowing {
    pub resource: ResourceId,
    pub class: Class,
    pub endpoints: Vec<EndpointId>,
}

/// Parses `RESOURCE[:data|:config]=METHOD /path,METHOD /path`. Names and paths may contain `=` and
/// `,`, so these separate only if a method and a space follow.
pub fn parse_narrowing(text: &str) -> Result<Narrowing, ParseError> {
    let at = text
        .match_indices('=')
        .map(|(at, _)| at)
        .find(|at| text.get(at + 1..).is_some_and(starts_with_method))
        .ok_or_else(|| ParseError::Narrowing(text.to_owned()))?;
    let (cell, list) = (text.get(..at).unwrap_or_default(), text.get(at + 1..).unwrap_or_default());
    let MatrixCell(resource, class) = parse_cell(cell)?;
    let mut parts: Vec<String> = Vec::new();
    for part in list.split(',') {
        match parts.last_mut() {
            Some(last) if !starts_with_method(part) => {
                last.push(',');
                last.push_str(part);
            }
            Some(_) | None => parts.push(part.to_owned()),
        }
    }
    let endpoints = parts.iter().map(|part| parse_endpoint(part)).collect::<Result<_, _>>()?;
    Ok(Narrowing { resource, class, endpoints })
}

fn starts_with_method(text: &str) -> bool {
    let method = text.trim_start().split_once(' ').map(|(method, _)| method);
    method
        .is_some_and(|method| !method.is_empty() && method.bytes().all(|b| b.is_ascii_alphabetic()))
}

/// Parses `METHOD /path`.
pub fn parse_endpoint(text: &str) -> Result<EndpointId, ParseError> {
    let (method, path) =
        text.trim().split_once(' ').ok_or_else(|| ParseError::Endpoint(text.to_owned()))?;
    let template = bailiwick_policy::path::template(path.trim())
        .map_err(|error| ParseError::Value(format!("{path}: {error}")))?;
    let id = format!("{} {}", method.to_ascii_uppercase(), template.canonical);
    id.parse().map_err(ParseError::value)
}

/// Maps one of Bailiwick's columns to a differently named column of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ColumnMapping {
    /// Bailiwick's name for the column, in lower case.
    pub ours: String,
    /// The name in the file's header.
    pub theirs: String,
}

/// Parses `COLUMN=HEADER`.
pub fn parse_map(text: &str) -> Result<ColumnMapping, ParseError> {
    match text.split_once('=') {
        Some((ours, theirs)) if !ours.trim().is_empty() && !theirs.trim().is_empty() => {
            Ok(ColumnMapping {
                ours: ours.trim().to_ascii_lowercase(),
                theirs: theirs.trim().to_owned(),
            })
        }
        Some(_) | None => Err(ParseError::Mapping),
    }
}

/// The value of a column in the rows that have none.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ColumnDefault {
    /// Bailiwick's name for the column.
    pub column: String,
    pub value: String,
}

/// Parses `COLUMN=VALUE`.
pub fn parse_default(text: &str) -> Result<ColumnDefault, ParseError> {
    match text.split_once('=').map(|(column, value)| (column.trim(), value.trim())) {
        Some((column, value)) if !column.is_empty() && !value.is_empty() => {
            Ok(ColumnDefault { column: column.to_owned(), value: value.to_owned() })
        }
        Some(_) | None => Err(ParseError::ColumnDefault),
    }
}

/// Parses a CSV delimiter: `tab`, or an ASCII punctuation character other than `"`.
pub fn parse_delimiter(text: &str) -> Result<u8, ParseError> {
    match text.as_bytes() {
        b"tab" | b"\\t" | b"\t" => Ok(b'\t'),
        [byte] if byte.is_ascii_punctuation() && *byte != b'"' => Ok(*byte),
        _ => Err(ParseError::Delimiter),
    }
}

/// Parses the WHATWG label of a text encoding.
pub fn parse_encoding(text: &str) -> Result<&'static Encoding, ParseError> {
    Encoding::for_label(text.as_bytes()).ok_or(ParseError::Encoding)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consistency_levels_as_written() {
        assert_eq!(parse_at("local"), Ok(At::Local));
        assert_eq!(parse_at("max_staleness=2s"), Ok(At::MaxStaleness(2_000)));
        assert_eq!(parse_at("at_least=c.1.12"), Ok(At::AtLeast(Receipt("c.1.12".to_owned()))));
        assert_eq!(parse_at("linearizable"), Ok(At::Linearizable));
        assert_eq!(parse_at("at_exactly=7"), Ok(At::AtExactly(Revision(7))));
        for invalid in
            ["", "locally", "max_staleness=soon", "at_least=12", "at_exactly=x", "linearizable=1"]
        {
            assert!(parse_at(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_watch_starts_at_a_revision_or_a_receipt() {
        assert_eq!(parse_start("12"), Ok((Revision(12), None)));
        assert_eq!(parse_start("c.1.12"), Ok((Revision(12), Some(Receipt("c.1.12".to_owned())))));
        assert!(parse_start("c.12").is_err());
    }

    #[test]
    fn a_bare_duration_is_milliseconds() {
        assert_eq!(parse_duration("250"), Ok(Duration::from_millis(250)));
        assert_eq!(parse_duration("2m"), Ok(Duration::from_secs(120)));
        for invalid in ["", "s", "1h", "-1s", "1.5s", "18446744073709551615m"] {
            assert!(parse_duration(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn seconds_need_a_unit_and_lose_no_fraction() {
        for (text, seconds) in
            [("0", 0), ("0s", 0), ("60s", 60), ("2m", 120), ("2000ms", 2), ("30000", 30)]
        {
            assert_eq!(parse_seconds(text), Ok(Duration::from_secs(seconds)));
        }
        let code = |text| parse_seconds(text).unwrap_err().code();
        assert_eq!(["60", "+60", "1500"].map(code), ["missing_unit"; 3]);
        assert_eq!(["500ms", "1500ms", "soon", ""].map(code), ["invalid_duration"; 4]);
    }

    #[test]
    fn ag_6_narrowings_as_written() {
        let read = |text: &str| {
            parse_narrowing(text).map(|n| {
                (
                    n.resource.to_string(),
                    n.class,
                    n.endpoints.iter().map(ToString::to_string).collect::<Vec<_>>(),
                )
            })
        };
        let endpoints = |all: &[&str]| all.iter().map(|e| (*e).to_owned()).collect::<Vec<_>>();
        assert_eq!(
            read("Customer:Data=get /v2/x,POST /v2/{id}"),
            Ok(("Customer".to_owned(), Class::Data, endpoints(&["GET /v2/x", "POST /v2/{}"])))
        );
        assert_eq!(
            read("a=b:config=GET /v2/x,y=1"),
            Ok(("a=b".to_owned(), Class::Config, endpoints(&["GET /v2/x,y=1"])))
        );
        for invalid in ["Customer", "Customer=", "Customer=GET", "=GET /x", "Customer=/v2/x"] {
            assert!(read(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn ag_5_cells_are_sets() {
        let cell =
            |text: &str| parse_grant(text).map(|g| (g.resource.to_string(), g.class, g.levels));
        assert_eq!(cell("Customer=W"), Ok(("Customer".to_owned(), Class::Data, Levels::W)));
        assert_eq!(cell("Store:config=r"), Ok(("Store".to_owned(), Class::Config, Levels::R)));
        assert_eq!(cell("a:b=c=RW"), Ok(("a:b=c".to_owned(), Class::Data, Levels::all())));
        assert_eq!(cell("Points=none"), Ok(("Points".to_owned(), Class::Data, Levels::empty())));
        assert!(cell("Points").is_err() && cell("=R").is_err() && cell("Points=X").is_err());
    }
}
