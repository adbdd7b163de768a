//! Labels: the keys and text values by which an organisation classifies its stores. They select
//! stores for lists and changes, and never affect a decision.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::limits::{LABEL_KEY_CHARS_MAX, LABEL_VALUE_CHARS_MAX};
use crate::name::{abbreviate, is_bidirectional_control, is_visible};

/// Precedes a key in a selector or a header, to tell it from a field of the store.
pub const LABEL_PREFIX: &str = "label.";

/// The labels of one store.
pub type Labels = BTreeMap<LabelKey, LabelValue>;

/// The labels to set, and with `None` to remove. Other labels stay as they are.
pub type LabelEdits = BTreeMap<LabelKey, Option<LabelValue>>;

/// Lower-case letters of any script, digits, `_` and `-`, starting with a letter or a digit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LabelKey(Arc<str>);

/// One line of text, without blanks at its ends. It is never read as a number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LabelValue(Arc<str>);

/// Why a text is not a label's key or value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidLabel(String);

impl fmt::Display for InvalidLabel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for InvalidLabel {}

impl LabelKey {
    /// The key for a column's header: `Postal Code` and `postalCode` become `postal_code`. Returns
    /// `None` if the header has no letter or digit.
    pub fn from_header(header: &str) -> Option<Self> {
        let (mut key, mut follows_lower_case) = (String::new(), false);
        for c in header.nfkc() {
            let is_letter = c.is_alphanumeric() || is_combining_mark(c);
            let starts_word = !is_letter || (follows_lower_case && c.is_uppercase());
            if starts_word && !key.is_empty() && !key.ends_with('_') {
                key.push('_');
            }
            if is_letter {
                key.extend(c.to_lowercase());
            }
            follows_lower_case = c.is_lowercase();
        }
        let key: String = key.chars().take(LABEL_KEY_CHARS_MAX).collect();
        let key = key.trim_end_matches('_');
        is_key(key).then(|| Self(key.into()))
    }

    /// The key that a user means by a text: the text itself if it is valid, or else its
    /// [header form](Self::from_header).
    pub fn meant_by(text: &str) -> Option<Self> {
        if is_key(text) { Some(Self(text.into())) } else { Self::from_header(text) }
    }
}

fn is_key(text: &str) -> bool {
    let is_allowed = |c: char| {
        (c.is_alphanumeric() && !c.is_uppercase()) || is_combining_mark(c) || matches!(c, '_' | '-')
    };
    text.starts_with(char::is_alphanumeric)
        && text.chars().all(is_allowed)
        && text.chars().count() <= LABEL_KEY_CHARS_MAX
}

impl FromStr for LabelKey {
    type Err = InvalidLabel;

    fn from_str(text: &str) -> Result<Self, InvalidLabel> {
        if is_key(text) {
            return Ok(Self(text.into()));
        }
        let example = Self::from_header(text);
        Err(InvalidLabel(format!(
            "invalid label key `{}`: use up to {LABEL_KEY_CHARS_MAX} lower-case letters, digits, \
             `_` and `-`, as in `{}`",
            abbreviate(text),
            example.as_ref().map_or("postal_code", Self::as_str)
        )))
    }
}

impl FromStr for LabelValue {
    type Err = InvalidLabel;

    fn from_str(text: &str) -> Result<Self, InvalidLabel> {
        let text = text.trim();
        let cause = if !is_visible(text) {
            "it must not be blank".to_owned()
        } else if text.chars().count() > LABEL_VALUE_CHARS_MAX {
            format!("shorten it to {LABEL_VALUE_CHARS_MAX} characters")
        } else if text.chars().any(|c| c.is_control() || is_bidirectional_control(c)) {
            "remove its line breaks and control characters".to_owned()
        } else {
            return Ok(Self(text.into()));
        };
        Err(InvalidLabel(format!("invalid label value `{}`: {cause}", abbreviate(text))))
    }
}

macro_rules! text_conversions {
    ($($name:ident),*) => {$(
        impl $name {
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl TryFrom<String> for $name {
            type Error = InvalidLabel;

            fn try_from(text: String) -> Result<Self, InvalidLabel> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(text: $name) -> Self {
                text.0.to_string()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }
    )*};
}

text_conversions!(LabelKey, LabelValue);

/// Parses `KEY=VALUE`, or `KEY=` to remove the label.
pub fn parse_edit(text: &str) -> Result<(LabelKey, Option<LabelValue>), InvalidLabel> {
    let Some((key, value)) = text.split_once('=') else {
        let text = abbreviate(text);
        return Err(InvalidLabel(format!("`{text}` is not KEY=VALUE, as in `state=TX`")));
    };
    let value = if value.trim().is_empty() { None } else { Some(value.parse()?) };
    Ok((key.trim().parse()?, value))
}

/// The labels after the edits.
pub fn edited(labels: &Labels, edits: &LabelEdits) -> Labels {
    let mut labels = labels.clone();
    for (key, value) in edits {
        match value {
            Some(value) => labels.insert(key.clone(), value.clone()),
            None => labels.remove(key),
        };
    }
    labels
}

/// The fewest edits that turn `before` into `after`.
pub fn difference(before: &Labels, after: &Labels) -> LabelEdits {
    let keys = before.keys().chain(after.keys());
    let changed = keys.filter(|key| before.get(*key) != after.get(*key));
    changed.map(|key| (key.clone(), after.get(key).cloned())).collect()
}

/// The total size of the keys and values.
pub fn size_in_bytes(labels: &Labels) -> usize {
    labels.iter().map(|(key, value)| key.0.len() + value.0.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn awkward_headers_become_keys() {
        for (header, key) in [
            ("Postal Code", "postal_code"),
            ("postalCode", "postal_code"),
            (" ZIP/Postal code (5) ", "zip_postal_code_5"),
            ("FRANCHISEE", "franchisee"),
            ("# of tills", "of_tills"),
            ("Re\u{301}gion", "région"),
            ("都道府県", "都道府県"),
            ("Floor\narea", "floor_area"),
        ] {
            assert_eq!(LabelKey::from_header(header), key.parse().ok(), "{header}");
        }
        assert_eq!(LabelKey::from_header("#"), None);
        let long = LabelKey::from_header(&"x".repeat(200)).unwrap();
        assert_eq!(long.as_str().len(), LABEL_KEY_CHARS_MAX);
    }

    #[test]
    fn an_edit_keeps_its_value_as_text() {
        let (key, value) = parse_edit("zip= 02134 ").unwrap();
        assert_eq!((key.as_str(), value.unwrap().as_str()), ("zip", "02134"));
        assert_eq!(parse_edit("note=a=b").unwrap().1.unwrap().as_str(), "a=b");
        assert_eq!(parse_edit("zip=").unwrap().1, None);
        assert!(parse_edit("Postal Code=1").unwrap_err().0.contains("as in `postal_code`"));
        for invalid in ["zip", "=1", "-a=1", "a.b=1", "a=b\nc", &format!("a={}", "x".repeat(256))] {
            assert!(parse_edit(invalid).is_err(), "{invalid}");
        }
    }
}
