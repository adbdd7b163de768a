//! Recognises a store's time zone, language and currency as people and other systems write them.
//!
//! The policy refuses an unknown time zone. It accepts any short text as a language or a currency,
//! so one that is not recognised is a reason for a warning.

mod codes;

use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::command::{Field, StoreRow};
use bailiwick_policy::condition::check_time_zone;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::StoreDetails;
use serde::{Deserialize, Serialize};

/// A regional setting of a store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Setting {
    TimeZone,
    Language,
    Currency,
}

impl Setting {
    pub const ALL: [Self; 3] = [Self::TimeZone, Self::Language, Self::Currency];

    /// The name of its column and of its JSON field.
    pub fn name(self) -> &'static str {
        match self {
            Self::TimeZone => "time_zone",
            Self::Language => "language",
            Self::Currency => "currency",
        }
    }

    /// The standard form of a value; `None` if it is unknown or ambiguous.
    pub fn normalize(self, text: &str) -> Option<String> {
        match self {
            Self::TimeZone => time_zone(text.trim()),
            Self::Language => language(text.trim()),
            Self::Currency => currency(text.trim()),
        }
    }

    /// The warning for a value that is not recognised, unless the policy refuses it.
    pub fn warning(self, text: &str) -> Option<String> {
        let expected = match self {
            Self::TimeZone => return None,
            Self::Language => "a BCP 47 language tag, such as `en-GB`",
            Self::Currency => "an ISO 4217 currency code, such as `GBP`",
        };
        Some(format!("`{}` is not {expected}, and is stored as written", abbreviate(text)))
    }

    /// The setting's field in a row.
    pub fn field(self, row: &mut StoreRow) -> &mut Field<Arc<str>> {
        match self {
            Self::TimeZone => &mut row.time_zone,
            Self::Language => &mut row.language,
            Self::Currency => &mut row.currency,
        }
    }

    /// The setting's value in a store.
    pub fn value_in(self, details: &StoreDetails) -> Option<&str> {
        match self {
            Self::TimeZone => details.time_zone.as_deref(),
            Self::Language => details.language.as_deref(),
            Self::Currency => details.currency.as_deref(),
        }
    }
}

/// The time zone that a name in a file stands for, written as `EST=America/New_York`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TimeZoneAlias {
    name: String,
    zone: String,
}

impl TimeZoneAlias {
    pub(crate) fn zone_of(&self, text: &str) -> Option<&str> {
        self.name.eq_ignore_ascii_case(text.trim()).then_some(&self.zone)
    }
}

impl FromStr for TimeZoneAlias {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some((name, zone)) = text.rsplit_once('=') else {
            return Err("expected NAME=ZONE, such as `EST=America/New_York`".to_owned());
        };
        let zone = time_zone(zone.trim()).unwrap_or_else(|| zone.to_owned());
        check_time_zone(&zone)?;
        Ok(Self { name: name.trim().to_owned(), zone })
    }
}

/// Normalises the settings of one store, except those that it already has in this spelling.
/// Returns a warning for each value that is not recognised.
pub fn normalize_store(row: &mut StoreRow, current: Option<&StoreDetails>) -> Vec<String> {
    let mut warnings = Vec::new();
    for setting in Setting::ALL {
        let Field::To(value) = setting.field(row) else { continue };
        if current.and_then(|details| setting.value_in(details)) == Some(&**value) {
            continue;
        }
        match setting.normalize(value) {
            Some(standard) => *value = standard.into(),
            None => warnings.extend(setting.warning(value)),
        }
    }
    warnings
}

/// Accepts a name in any letter case, alone or beside its offset: `(GMT+01:00) Europe/Paris`.
fn time_zone(text: &str) -> Option<String> {
    let find = |name: &str| jiff::tz::db().get(name).ok()?.iana_name().map(str::to_owned);
    let is_offset = |word: &str| {
        let word = word.to_ascii_uppercase();
        let rest = word.trim_start_matches("GMT").trim_start_matches("UTC");
        rest.chars().all(|c| c.is_ascii_digit() || "+-−:.".contains(c))
    };
    find(text).or_else(|| {
        let words = text.split(|c: char| c.is_whitespace() || "()[],".contains(c));
        let name = words.filter(|word| !is_offset(word)).collect::<Vec<_>>().join("_");
        // Beside an offset, an abbreviation such as `EST` may stand for several zones.
        find(&name.replace("_/_", "/")).filter(|name| name.contains('/'))
    })
}

/// Accepts a code in any letter case, with punctuation or a symbol around it.
fn currency(text: &str) -> Option<String> {
    // Every other common symbol is shared by several currencies.
    if text == "€" {
        return Some("EUR".to_owned());
    }
    let code = text.trim_matches(|c: char| !c.is_alphanumeric()).to_ascii_uppercase();
    codes::CURRENCIES.split(' ').any(|known| known == code).then_some(code)
}

/// Accepts a tag in any letter case, or a POSIX locale: `en_GB.UTF-8`.
fn language(text: &str) -> Option<String> {
    let lower = text.to_ascii_lowercase();
    let tag = lower.trim_end_matches(".utf-8").trim_end_matches(".utf8");
    let mut subtags = tag.trim_end_matches(['.', ',', ';']).split(['-', '_']);
    let primary = subtags.next()?;
    let mut standard = codes::LANGUAGES.split(' ').find(|known| *known == primary)?.to_owned();
    let mut is_extension = false;
    for subtag in subtags {
        if !(1..=8).contains(&subtag.len()) || !subtag.bytes().all(|b| b.is_ascii_alphanumeric()) {
            return None;
        }
        is_extension |= subtag.len() == 1;
        // A region is in upper case, and a script starts with a capital.
        let capitals = match subtag.len() {
            2 if !is_extension => 2,
            4 if !is_extension => 1,
            _ => 0,
        };
        let (start, rest) = subtag.split_at_checked(capitals)?;
        standard.push_str(&format!("-{}{rest}", start.to_ascii_uppercase()));
    }
    Some(standard)
}

#[cfg(test)]
mod tests {
    use super::Setting::{Currency, Language, TimeZone};

    #[test]
    fn unambiguous_values_are_normalised() {
        for (setting, text, expected) in [
            (TimeZone, "Europe/Lisbon", "Europe/Lisbon"),
            (TimeZone, "europe/LISBON", "Europe/Lisbon"),
            (TimeZone, "GMT+2:00 Europe/Riga", "Europe/Riga"),
            (TimeZone, "(UTC-05:00) America/New York", "America/New_York"),
            (TimeZone, "Asia/Tokyo (GMT +9)", "Asia/Tokyo"),
            (TimeZone, "Etc/GMT+1", "Etc/GMT+1"),
            (TimeZone, "utc", "UTC"),
            (Currency, "nok", "NOK"),
            (Currency, "CHF.", "CHF"),
            (Currency, "GBP (£)", "GBP"),
            (Currency, "€", "EUR"),
            (Language, "PT_br.UTF-8", "pt-BR"),
            (Language, "zh-hant-tw", "zh-Hant-TW"),
            (Language, "es-419", "es-419"),
            (Language, "de-DE-u-CO-phonebk", "de-DE-u-co-phonebk"),
        ] {
            assert_eq!(setting.normalize(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn unknown_and_ambiguous_values_are_not_guessed() {
        for (setting, texts) in [
            (TimeZone, ["Moon/Tycho", "GMT+1", "GMT+10 EST", "Europe/Riga Europe/Oslo", ""]),
            (Currency, ["$", "£", "Euro", "ABC", ""]),
            (Language, ["English", "xx", "en-", "en, fr", ""]),
        ] {
            for text in texts {
                assert_eq!(setting.normalize(text), None, "{text}");
            }
        }
    }
}
