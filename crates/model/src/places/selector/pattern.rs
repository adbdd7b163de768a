//! Compares one value with one alternative of a selector, ignoring case and accents.

use crate::name::search_form;

#[derive(Clone, Debug)]
pub enum Pattern {
    Equal {
        literal: String,
        folded: String,
    },
    /// An empty prefix matches every value.
    Prefix(String),
    /// Inclusive bounds for the number with which a value starts, such as a ZIP+4 code's first
    /// part.
    Numbers(f64, f64),
    /// Inclusive bounds in alphabetical order. The upper one includes the values that it starts.
    Texts(String, String),
}

impl Pattern {
    pub fn equal(literal: String) -> Self {
        Self::Equal { folded: search_form(&literal), literal }
    }

    pub fn prefix(text: &str) -> Self {
        // Folding trims, but `"New "*` must not match `Newark`.
        let space = if text.ends_with(' ') { " " } else { "" };
        Self::Prefix(search_form(text) + space)
    }

    /// An empty bound leaves that end open. The error is the remedy.
    pub fn range(low: &str, high: &str) -> Result<Self, &'static str> {
        let number = |text: &str, open: f64| match leading_number(text) {
            _ if text.is_empty() => Some(open),
            Some((number, "")) => Some(number),
            _text => None,
        };
        let (range, is_ordered) = match (number(low, f64::MIN), number(high, f64::MAX)) {
            _ if low.is_empty() && high.is_empty() => return Err("a range needs a bound"),
            (Some(low), Some(high)) => (Self::Numbers(low, high), low <= high),
            _texts => {
                let (low, high) = (search_form(low), search_form(high));
                let is_ordered = low <= high || low.starts_with(&high);
                (Self::Texts(low, high), is_ordered)
            }
        };
        if is_ordered { Ok(range) } else { Err("put the lower bound first") }
    }

    /// The text as it was typed, if the pattern tests for equality.
    pub fn literal(&self) -> Option<&str> {
        if let Self::Equal { literal, .. } = self { Some(literal) } else { None }
    }

    /// `value` must be in its [`search_form`].
    pub fn matches(&self, value: &str) -> bool {
        match self {
            Self::Equal { folded, .. } => value == folded,
            Self::Prefix(prefix) => value.starts_with(prefix),
            Self::Numbers(low, high) => {
                leading_number(value).is_some_and(|(number, _)| (*low..=*high).contains(&number))
            }
            Self::Texts(low, high) => {
                low.as_str() <= value && (value <= high.as_str() || value.starts_with(high))
            }
        }
    }

    /// Whether this is a range of numbers, and the value's number may go on after its first digits,
    /// as in `1,250`, `1 250` or `2k`.
    pub fn cannot_read(&self, value: &str) -> bool {
        let rest = leading_number(value).filter(|_| matches!(self, Self::Numbers(..)));
        let Some((_, rest)) = rest else { return false };
        let digits = |text: &str| text.chars().take_while(char::is_ascii_digit).count();
        let is_grouped = rest.strip_prefix([' ', '.', '\'', '’']).is_some_and(|it| digits(it) == 3);
        is_grouped || rest.strip_prefix(',').is_some_and(|it| digits(it) > 0) || rest == "k"
    }

    /// Like [`Self::matches`], except that a part of the value is enough for equality.
    pub fn matches_part(&self, value: &str) -> bool {
        match self {
            Self::Equal { folded, .. } => value.contains(folded),
            Self::Prefix(_) | Self::Numbers(..) | Self::Texts(..) => self.matches(value),
        }
    }
}

/// The decimal number at the start of a text, and the rest.
fn leading_number(text: &str) -> Option<(f64, &str)> {
    fn after_digits(text: &str) -> Option<&str> {
        let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
        (rest.len() < text.len()).then_some(rest)
    }
    let rest = after_digits(text.strip_prefix('-').unwrap_or(text))?;
    let rest = rest.strip_prefix('.').and_then(after_digits).unwrap_or(rest);
    Some((text.strip_suffix(rest)?.parse().ok()?, rest))
}
