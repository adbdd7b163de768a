//! Parses the text of a selector. Spaces separate terms and commas separate alternatives, except
//! between double quotes.

use crate::ids::GroupId;
use crate::labels::{LABEL_PREFIX, LabelKey};
use crate::limits::SELECTOR_CHARS_MAX;
use crate::name::{abbreviate, fold};
use crate::report::list::GroupFilter;
use crate::selector::pattern::Pattern;
use crate::selector::{Condition, Field, SelectorError, Term, TrialFilter};

/// The conditions of a selector for one kind of object.
pub trait Grammar: Sized {
    /// What to write instead of an empty selector.
    const ALL: &'static str;

    fn text(text: String) -> Self;

    /// `values` still have their quotes.
    fn keyed(key: &str, values: Vec<&str>) -> Result<Self, String>;
}

pub fn terms<C: Grammar>(text: &str) -> Result<Vec<Term<C>>, SelectorError> {
    let error = |message: &str| Err(SelectorError(message.to_owned()));
    if text.chars().count() > SELECTOR_CHARS_MAX {
        return error(&format!(
            "the selector is too long: use at most {SELECTOR_CHARS_MAX} characters"
        ));
    }
    if !text.matches('"').count().is_multiple_of(2) {
        return error("the selector has an unclosed quote: add the closing `\"`");
    }
    let mut words = split(text, char::is_whitespace);
    words.retain(|word| !word.is_empty());
    check_no_operator(&words).map_err(SelectorError)?;
    let terms: Result<Vec<_>, _> = words.into_iter().map(term).collect();
    let terms = terms.map_err(SelectorError)?;
    if terms.is_empty() {
        return error(&format!("the selector is empty: use {}", C::ALL));
    }
    Ok(terms)
}

/// As a plain word, the `AND` in `state:TX AND format:express` would select Midland and Garland.
fn check_no_operator(words: &[&str]) -> Result<(), String> {
    for (word, next) in words.iter().zip(words.iter().skip(1)) {
        let remedy = match fold(word).as_str() {
            _ if split_once(next, ":").is_none() => continue,
            "and" | "&&" => "omit it, because all terms must match",
            "or" | "||" => "list alternatives with commas, as in `state:TX,OK`",
            "not" => "put `!` before the term, as in `!state:TX`",
            _plain => continue,
        };
        return Err(format!("`{word}` is not an operator: {remedy}"));
    }
    Ok(())
}

fn term<C: Grammar>(word: &str) -> Result<Term<C>, String> {
    let (is_negated, rest) = word.strip_prefix('!').map_or((false, word), |rest| (true, rest));
    let condition = match split_once(rest, ":") {
        Some((key, values)) => C::keyed(&unquote(key), alternatives(key, values)?)?,
        None => C::text(text(rest)?),
    };
    Ok(Term { is_negated, condition })
}

/// Refuses the operators of other filter languages, which would otherwise silently match nothing.
fn text(word: &str) -> Result<String, String> {
    let word_shown = abbreviate(word);
    if split(word, |c| matches!(c, '=' | '<' | '>' | '*')).len() > 1 {
        return Err(format!(
            "invalid term `{word_shown}`: write KEY:VALUE, !KEY:VALUE, KEY:PREFIX* or \
             KEY:LOW..HIGH, or put text in double quotes"
        ));
    }
    match unquote(word) {
        text if text.trim().is_empty() => {
            Err("a term is empty: write it without spaces, as in `!state:TX`".to_owned())
        }
        text => Ok(text),
    }
}

fn alternatives<'a>(key: &str, values: &'a str) -> Result<Vec<&'a str>, String> {
    let key_shown = abbreviate(key);
    if let Some(key) = key.strip_prefix('-') {
        return Err(format!(
            "invalid key `{key_shown}`: to negate, write `!{}:…`",
            abbreviate(key)
        ));
    }
    let values = split(values, |c| c == ',');
    if values.iter().any(|value| unquote(value).trim().is_empty()) {
        return Err(format!(
            "missing value after `{key_shown}:`: write KEY:VALUE,VALUE without spaces"
        ));
    }
    if let Some(value) = values.iter().skip(1).find(|value| is_term(value)) {
        return Err(format!(
            "invalid value `{}`: separate terms with spaces and write each key once, as in \
             `state:TX,OK format:express`, or put the value in double quotes",
            abbreviate(value)
        ));
    }
    if let Some((first, second)) = values.iter().zip(values.iter().skip(1)).find(is_grouped_bound) {
        return Err(format!(
            "ambiguous range `{first},{second}`: write the number without a comma, or, for two \
             alternatives, swap them"
        ));
    }
    Ok(values)
}

impl Grammar for Condition {
    const ALL: &'static str = "`code:*` to select all stores";

    fn text(text: String) -> Self {
        Self::Text(text)
    }

    fn keyed(key: &str, values: Vec<&str>) -> Result<Self, String> {
        let values = values.into_iter();
        let field = match fold(key).as_str() {
            "status" => return values.map(status).collect::<Result<_, _>>().map(Condition::Status),
            "group" => return values.map(group).collect::<Result<_, _>>().map(Condition::Group),
            "trial" => return values.map(trial).collect::<Result<_, _>>().map(Condition::Trial),
            "code" => Field::Code,
            "store" => Field::Store,
            "name" => Field::Name,
            "zone" => Field::Zone,
            "concept" => Field::Concept,
            _label => match LabelKey::meant_by(key.strip_prefix(LABEL_PREFIX).unwrap_or(key)) {
                Some(key) => Field::Label(key),
                None => return Err(format!("invalid key `{}`: write KEY:VALUE", abbreviate(key))),
            },
        };
        Ok(Condition::Field(field, values.map(pattern).collect::<Result<_, _>>()?))
    }
}

/// Whether an alternative is meant as another term, as in `state:TX,format:express`. It would match
/// nothing, so that the selector would silently select all stores of Texas.
fn is_term(value: &str) -> bool {
    value.trim_start_matches('!').starts_with(char::is_alphabetic)
        && split(value, |c| matches!(c, ':' | '=')).len() > 1
}

/// Whether two alternatives are meant as one bound, as in `1,250..`, which would select from 250 on.
fn is_grouped_bound((first, second): &(&&str, &&str)) -> bool {
    let is_number = |text: &str, min: usize| {
        (min..=3).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
    };
    match (first.split_once(".."), second.split_once("..")) {
        (Some((_, high)), None) => {
            is_number(high, 1)
                && is_number(second, 3)
                && (first.starts_with("..") || second.starts_with('0'))
        }
        (None, Some((low, high))) => {
            is_number(first, 1) && is_number(low, 3) && (high.is_empty() || low.starts_with('0'))
        }
        _other => false,
    }
}

pub fn pattern(value: &str) -> Result<Pattern, String> {
    let invalid = |remedy: &str| Err(format!("invalid value `{}`: {remedy}", abbreviate(value)));
    let (stem, is_prefix) = value.strip_suffix('*').map_or((value, false), |stem| (stem, true));
    let range = split_once(stem, "..");
    if stem.starts_with(['<', '>', '=', '!']) {
        return invalid("write LOW.. or ..HIGH for a range, and `!` before the key to negate");
    }
    if split_once(stem, "*").is_some() || (is_prefix && range.is_some()) {
        return invalid("`*` can only end a prefix; put the value in double quotes to match it");
    }
    match range {
        Some((low, high)) if split_once(high, "..").is_some() || high.starts_with('.') => {
            invalid(&format!("write a range with two dots, as in `{}..HIGH`", abbreviate(low)))
        }
        Some((low, high)) => Pattern::range(&unquote(low), &unquote(high)).or_else(invalid),
        None if is_prefix => Ok(Pattern::prefix(&unquote(stem))),
        None => Ok(Pattern::equal(unquote(stem))),
    }
}

/// A prefix is enough, so that a list narrows while the word is typed.
pub fn status(value: &str) -> Result<bool, String> {
    let word = fold(&unquote(value));
    let words = [("active", true), ("inactive", false), ("suspended", false)];
    let found = words.into_iter().find(|(name, _)| name.starts_with(&word));
    found.map(|(_, is_active)| is_active).ok_or_else(|| {
        format!("invalid status `{}`: expected `active` or `suspended`", abbreviate(value))
    })
}

fn group(value: &str) -> Result<GroupFilter, String> {
    let id = |text: &str| {
        unquote(text).parse::<GroupId>().map_err(|_| {
            format!(
                "invalid access group `{}`: expected an ID, =ID or `inherited`; `bailiwick \
                 access-group list` shows the IDs",
                abbreviate(value)
            )
        })
    };
    match value.strip_prefix('=') {
        Some(explicit) => id(explicit).map(GroupFilter::Explicit),
        None if value == "inherited" => Ok(GroupFilter::Inheriting),
        None => id(value).map(GroupFilter::Effective),
    }
}

/// In double quotes, `open` is the ID or the name of a group.
fn trial(value: &str) -> Result<TrialFilter, String> {
    match value {
        "*" => Ok(TrialFilter::Any),
        "open" => Ok(TrialFilter::Open),
        group => unquote(group).parse().map(TrialFilter::Group).map_err(|_| {
            format!(
                "invalid trial `{}`: expected the ID of an access group, `*` or `open`",
                abbreviate(value)
            )
        }),
    }
}

/// Splits at the separators that are not between quotes.
fn split(text: &str, is_separator: impl Fn(char) -> bool) -> Vec<&str> {
    let mut is_quoted = false;
    let separates = |c: char| {
        is_quoted ^= c == '"';
        !is_quoted && is_separator(c)
    };
    text.split(separates).collect()
}

/// Splits at the first separator that is not between quotes.
fn split_once<'a>(text: &'a str, separator: &str) -> Option<(&'a str, &'a str)> {
    let mut is_quoted = false;
    text.char_indices().find_map(|(at, c)| {
        is_quoted ^= c == '"';
        let (head, tail) = text.split_at_checked(at).filter(|_| !is_quoted)?;
        Some((head, tail.strip_prefix(separator)?))
    })
}

/// Removes quotes. Between quotes, two of them stand for one.
fn unquote(text: &str) -> String {
    let (mut plain, mut is_quoted, mut chars) = (String::new(), false, text.chars().peekable());
    while let Some(c) = chars.next() {
        if c != '"' || (is_quoted && chars.next_if_eq(&'"').is_some()) {
            plain.push(c);
        } else {
            is_quoted = !is_quoted;
        }
    }
    plain
}
