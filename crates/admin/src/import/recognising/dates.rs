//! Reads dates as people and spreadsheets write them, without guessing the order of day and month.

use bailiwick_policy::name::abbreviate;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::syntax::OptionSyntax;

/// A day with the name of its month, for `strptime`.
const MONTH_NAME_FORMATS: [&str; 4] = ["%d %b", "%d %B", "%b %d", "%B %d"];
/// The times that spreadsheets and databases append to a date.
const MIDNIGHTS: [&str; 8] = [
    "T00:00:00",
    " 00:00:00.000",
    " 00:00:00",
    " 0:00:00",
    " 00:00",
    " 0:00",
    " 12:00:00 AM",
    " 12:00 AM",
];
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/// Whether the day or the month comes first in a date such as `01/02/2027`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DateOrder {
    Dmy,
    Mdy,
}

impl DateOrder {
    pub const ALL: [Self; 2] = [Self::Dmy, Self::Mdy];

    /// The name in options.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dmy => "dmy",
            Self::Mdy => "mdy",
        }
    }

    /// Reads a date in digits that ends with the year.
    fn read(self, words: &[String]) -> Option<Date> {
        match self {
            Self::Dmy => with_year_last("%d %m", words),
            Self::Mdy => with_year_last("%m %d", words),
        }
    }
}

/// Parses the dates of one file.
pub(crate) struct DateParser {
    /// The order that the user has specified.
    specified: Option<DateOrder>,
    /// The only order in which all dates of the file are valid.
    pub inferred: Option<DateOrder>,
    syntax: OptionSyntax,
}

impl DateParser {
    pub fn new<'a>(
        texts: impl Iterator<Item = &'a str>,
        specified: Option<DateOrder>,
        syntax: OptionSyntax,
    ) -> Self {
        let mut orders = texts.filter_map(only_valid_order);
        let first = orders.next().filter(|_| specified.is_none());
        let inferred = first.filter(|first| orders.all(|order| order == *first));
        Self { specified, inferred, syntax }
    }

    pub fn parse(&self, text: &str) -> Result<Date, String> {
        let words = split_words(text);
        if let Some(date) = unambiguous(&words) {
            return Ok(date);
        }

        let quoted = abbreviate(text);
        let readings = DateOrder::ALL.map(|order| order.read(&words));
        if readings == [None, None] {
            return Err(format!(
                "invalid date `{quoted}`: expected a day such as 2027-01-15, 15/01/2027 or 15 Jan \
                 2027"
            ));
        }
        if let Some(order) = self.specified {
            let option = self.option(order);
            let mismatch = || format!("`{quoted}` does not match {option}: correct one of them");
            return order.read(&words).ok_or_else(mismatch);
        }

        let cause = match (readings, self.inferred.and_then(|order| order.read(&words))) {
            _ if has_short_year(&words) => "its year has only two digits".to_owned(),
            (_, Some(date)) => return Ok(date),
            ([Some(one), Some(other)], None) if one == other => return Ok(one),
            ([Some(one), Some(other)], None) => {
                format!("it can be {} or {}", one.strftime("%-d %B"), other.strftime("%-d %B"))
            }
            _ => {
                return Err(format!(
                    "`{quoted}` has its day and month in another order than other dates in the \
                     file: write all dates in the same way"
                ));
            }
        };
        Err(format!(
            "ambiguous date `{quoted}`: {cause}; add {} if the day comes first, or {}",
            self.option(DateOrder::Dmy),
            self.option(DateOrder::Mdy)
        ))
    }

    fn option(&self, order: DateOrder) -> String {
        self.syntax.option("date-order", order.name())
    }
}

fn only_valid_order(text: &str) -> Option<DateOrder> {
    let words = split_words(text);
    match DateOrder::ALL.map(|order| order.read(&words)) {
        [Some(_), None] => Some(DateOrder::Dmy),
        [None, Some(_)] => Some(DateOrder::Mdy),
        _both_or_neither => None,
    }
}

/// The parts of a date, without a weekday, an ordinal suffix or a time of midnight.
fn split_words(text: &str) -> Vec<String> {
    let date = MIDNIGHTS.iter().find_map(|time| text.strip_suffix(time)).unwrap_or(text);
    let date = date.to_lowercase();

    date.split(|c: char| c.is_whitespace() || "/-.,".contains(c))
        .filter(|word| !word.is_empty() && !WEEKDAYS.iter().any(|day| word.starts_with(day)))
        .map(|word| normalize_word(word).to_owned())
        .collect()
}

fn normalize_word(word: &str) -> &str {
    if word == "sept" {
        return "sep";
    }
    let day = ["st", "nd", "rd", "th"].iter().find_map(|suffix| word.strip_suffix(suffix));
    day.filter(|day| day.parse::<u8>().is_ok()).unwrap_or(word)
}

/// Reads a date that starts with its year, or names its month.
fn unambiguous(words: &[String]) -> Option<Date> {
    match words {
        [digits] if digits.len() == 8 && digits.starts_with("20") => digits.parse().ok(),
        [year, ..] if year.len() == 4 && year.parse::<u16>().is_ok() => {
            Date::strptime("%Y %m %d", words.join(" ")).ok().filter(|_| words.len() == 3)
        }
        _ => MONTH_NAME_FORMATS.iter().find_map(|format| with_year_last(format, words)),
    }
}

fn with_year_last(day_and_month: &str, words: &[String]) -> Option<Date> {
    let year = match words {
        [_, _, year] if year.len() == 2 => "%y",
        [_, _, year] if year.len() == 4 => "%Y",
        _ => return None,
    };
    Date::strptime(format!("{day_and_month} {year}"), words.join(" ")).ok()
}

fn has_short_year(words: &[String]) -> bool {
    words.last().is_some_and(|year| year.len() == 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first date of a file, or its error.
    fn first(texts: &[&str], order: Option<DateOrder>) -> String {
        let parser = DateParser::new(texts.iter().copied(), order, OptionSyntax::Flags);
        parser.parse(texts[0]).map_or_else(|error| error, |date| date.to_string())
    }

    #[test]
    fn a_date_with_one_reading_is_accepted() {
        for text in [
            "2027-08-15",
            "2027/8/15",
            "20270815",
            "2027-08-15 00:00:00",
            "15/08/2027",
            "15.8.2027",
            "8/15/2027 12:00:00 AM",
            "15-Aug-27",
            "August 15, 2027",
            "Sunday, 15th August 2027",
        ] {
            assert_eq!(first(&[text], None), "2027-08-15", "{text}");
        }
    }

    #[test]
    fn the_order_comes_from_the_option_or_from_the_other_dates() {
        assert_eq!(first(&["01/02/2027", "15/02/2027"], None), "2027-02-01");
        assert_eq!(first(&["01/02/2027", "02/15/2027"], None), "2027-01-02");
        assert_eq!(first(&["1/2/27"], Some(DateOrder::Dmy)), "2027-02-01");
        assert!(first(&["15/02/2027"], Some(DateOrder::Mdy)).contains("does not match"));
    }

    #[test]
    fn an_error_names_its_cause() {
        for (texts, cause) in [
            (vec!["01/02/2027", "2027-02-15"], "it can be 1 February or 2 January"),
            (vec!["27-01-15"], "its year has only two digits"),
            (vec!["15/02/2027", "02/15/2027"], "in another order"),
            (vec!["31/02/2027"], "invalid date"),
            (vec!["2027-02-15 17:00"], "invalid date"),
            (vec!["46402"], "invalid date"),
        ] {
            let error = first(&texts, None);
            assert!(error.contains(cause), "{error}");
        }
    }
}
