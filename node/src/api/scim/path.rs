//! Parses attribute paths and filters, as far as they use only `eq` and `and`.

use bailiwick_policy::name::abbreviate;

use super::{GROUP_SCHEMA, USER_SCHEMA};

/// Maximum number of comparisons in a SCIM filter.
// limits.md: requests
const COMPARISONS_MAX: usize = 20;

/// A path such as `emails[type eq "work"].value`, with its names in lower case. An attribute of
/// another schema than the core ones keeps its URN, so it equals no known name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Path {
    pub attribute: String,
    /// The sub-attributes and values by which elements are selected.
    pub selector: Vec<(String, String)>,
    pub sub_attribute: Option<String>,
}

impl Path {
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut parser = Parser(text.trim());
        let path = parser.path()?;
        parser.end().map(|()| path)
    }
}

/// Parses a filter into the paths and values that must all be equal.
pub fn parse_filter(text: &str) -> Result<Vec<(Path, Option<String>)>, String> {
    let mut parser = Parser(text);
    let (mut comparisons, mut depth) = (Vec::new(), 0_usize);
    loop {
        // With `and` as the only operator, parentheses change nothing.
        while parser.eat('(') {
            depth += 1;
        }
        let path = parser.path()?;
        // `members[value eq "…"]` is complete without a comparison.
        let is_complete = !path.selector.is_empty() && path.sub_attribute.is_none();
        let value = if is_complete { None } else { Some(parser.compared_value()?) };
        comparisons.push((path, value));
        while depth > 0 && parser.eat(')') {
            depth -= 1;
        }
        if !parser.continues(comparisons.len())? {
            break;
        }
    }
    parser.end()?;
    if depth > 0 { Err(parser.expected("`)`")) } else { Ok(comparisons) }
}

/// The text that is left to parse.
struct Parser<'a>(&'a str);

impl<'a> Parser<'a> {
    fn path(&mut self) -> Result<Path, String> {
        let word = self.word().to_ascii_lowercase();
        let core = [USER_SCHEMA, GROUP_SCHEMA].into_iter().find_map(|schema| {
            word.strip_prefix(schema.to_ascii_lowercase().as_str())?.strip_prefix(':')
        });
        let name = core.unwrap_or(&word);
        if name.is_empty() {
            return Err(self.expected("an attribute name"));
        }
        let mut path = match name.split_once('.').filter(|_| !name.starts_with("urn:")) {
            Some((attribute, sub_attribute)) => Path {
                attribute: attribute.to_owned(),
                sub_attribute: Some(sub_attribute.to_owned()),
                selector: Vec::new(),
            },
            None => Path { attribute: name.to_owned(), ..Path::default() },
        };
        if path.sub_attribute.is_none() && self.eat('[') {
            loop {
                let name = self.word().to_ascii_lowercase();
                path.selector.push((name, self.compared_value()?));
                if !self.continues(path.selector.len())? {
                    break;
                }
            }
            if !self.eat(']') {
                return Err(self.expected("`and` or `]`"));
            }
            if self.eat('.') {
                path.sub_attribute = Some(self.word().to_ascii_lowercase());
            }
        }
        Ok(path)
    }

    /// Parses `eq VALUE`. The quotation marks around a single word are optional.
    fn compared_value(&mut self) -> Result<String, String> {
        if !self.keyword("eq") {
            return Err(self.expected("`eq`"));
        }
        self.0 = self.0.trim_start();
        if !self.0.starts_with('"') {
            let word = self.word();
            return if word.is_empty() { Err(self.expected("a value")) } else { Ok(word.into()) };
        }
        let mut strings = serde_json::Deserializer::from_str(self.0).into_iter::<String>();
        let Some(Ok(value)) = strings.next() else { return Err(self.expected("a JSON string")) };
        self.0 = self.0.get(strings.byte_offset()..).unwrap_or_default();
        Ok(value)
    }

    /// Parses the `and` after the given number of comparisons, if there is one.
    fn continues(&mut self, comparisons: usize) -> Result<bool, String> {
        let continues = self.keyword("and");
        if continues && comparisons >= COMPARISONS_MAX {
            return Err(format!("more than {COMPARISONS_MAX} comparisons"));
        }
        Ok(continues)
    }

    fn word(&mut self) -> &'a str {
        let text = self.0.trim_start();
        let end = text.find(|c: char| c.is_whitespace() || "[]()\"".contains(c));
        let (word, rest) = text.split_at_checked(end.unwrap_or(text.len())).unwrap_or((text, ""));
        self.0 = rest;
        word
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let mut ahead = Parser(self.0);
        let is_next = ahead.word().eq_ignore_ascii_case(keyword);
        if is_next {
            self.0 = ahead.0;
        }
        is_next
    }

    fn eat(&mut self, symbol: char) -> bool {
        let rest = self.0.trim_start().strip_prefix(symbol);
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    fn end(&self) -> Result<(), String> {
        if self.0.trim().is_empty() { Ok(()) } else { Err(self.expected("the end")) }
    }

    fn expected(&self, what: &str) -> String {
        match self.0.trim() {
            "" => format!("expected {what} at the end"),
            rest => format!("expected {what} at `{}`", abbreviate(rest)),
        }
    }
}
