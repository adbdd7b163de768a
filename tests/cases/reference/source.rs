//! Finds facts in the code that no public API lists: doc comments, constants and field names.

use std::collections::BTreeSet;

use bailiwick_tests::tidy;
use serde::de::value::Error;
use serde::de::{DeserializeOwned, Deserializer, Error as _, Visitor};

/// A constant or a field, with what precedes it.
pub struct Item {
    pub name: String,
    /// What follows the name and its colon, such as `usize = 50`.
    pub definition: String,
    /// The first paragraph of the doc comment, on one line.
    pub summary: String,
    /// The attributes and the `// limits.md:` marker, one per line.
    pub attributes: String,
    pub is_public: bool,
}

impl Item {
    /// The key under which serde reads this field.
    pub fn key(&self) -> &str {
        let mut prefixes = ["rename = \"", "deserialize = \""].into_iter();
        let renamed = prefixes.find_map(|prefix| self.attributes.split_once(prefix));
        renamed.and_then(|(_, rest)| rest.split('"').next()).unwrap_or(&self.name)
    }
}

/// Reads a source file, without its test module.
pub fn read(path: &str) -> String {
    let text = std::fs::read_to_string(tidy::root().join(path))
        .unwrap_or_else(|error| panic!("{path}: {error}"));
    without_tests(&text).to_owned()
}

/// The paths and contents of the source files under these directories, without tests.
pub fn read_all(directories: &[&str]) -> Vec<(String, String)> {
    let is_source = |path: &str| {
        directories.iter().any(|directory| path.starts_with(directory))
            && path.contains("/src/")
            && path.ends_with(".rs")
            && !path.contains("/tests")
            && !path.ends_with("/testing.rs")
    };
    let files = tidy::files().into_iter().filter(|(path, _)| is_source(path));
    files.map(|(path, text)| (path, without_tests(&text).to_owned())).collect()
}

/// The constants that are declared on one line.
pub fn constants(source: &str) -> Vec<Item> {
    items(source, |line| line.split_once("const ")?.1.strip_suffix(';'))
}

/// The fields of the structs in a piece of source code.
pub fn fields(source: &str) -> Vec<Item> {
    items(source, |line| line.trim_start_matches("pub ").strip_suffix(','))
}

/// The bodies of the items whose first line satisfies `is_start`. Relies on rustfmt's indentation.
pub fn bodies(source: &str, is_start: impl Fn(&str) -> bool) -> Vec<String> {
    let (mut lines, mut found) = (source.lines(), Vec::new());
    while let Some(start) = lines.find(|line| !line.ends_with(';') && is_start(line.trim())) {
        let end = format!("{}}}", &start[..start.len() - start.trim_start().len()]);
        found.push(lines.by_ref().take_while(|line| *line != end).collect::<Vec<_>>().join("\n"));
    }
    found
}

/// The body of the one item whose first line ends with `header` and a brace.
pub fn body(source: &str, header: &str) -> String {
    let found = bodies(source, |line| line.ends_with(&format!("{header} {{")));
    let [body] = found.try_into().unwrap_or_else(|_| panic!("expected one `{header}`"));
    body
}

/// The string literals outside comments, with continued lines joined.
pub fn literals(source: &str) -> Vec<String> {
    let code = source.lines().map(str::trim).filter(|line| !line.starts_with("//"));
    let code = code.collect::<Vec<_>>().join("\n");
    let code = code.replace("\\\n", "").replace("\\\"", "'").replace("'\"'", "");
    code.split('"').skip(1).step_by(2).map(str::to_owned).collect()
}

/// The string literals that look like error codes.
pub fn codes(source: &str) -> BTreeSet<String> {
    let is_code = |text: &String| {
        !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
    };
    literals(source).into_iter().filter(is_code).collect()
}

/// The field names or variant names that a type accepts, including aliases.
pub fn accepted_names<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut names: &[&str] = &[];
    assert!(T::deserialize(NameProbe(&mut names)).is_err());
    names
}

/// A deserializer that records the names that it is asked for, and then fails.
struct NameProbe<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for NameProbe<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("the probe has no data"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_struct(name, variants, visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map identifier ignored_any
    }
}

fn without_tests(source: &str) -> &str {
    source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default()
}

/// `declaration` returns `NAME: DEFINITION` if a line declares an item.
fn items(source: &str, declaration: impl Fn(&str) -> Option<&str>) -> Vec<Item> {
    let (mut doc, mut attributes, mut found) = (Vec::new(), String::new(), Vec::new());
    for line in source.lines().map(str::trim) {
        if let Some(text) = line.strip_prefix("///") {
            doc.push(text.trim());
        } else if line.starts_with("#[") || line.starts_with("// limits.md:") {
            attributes.extend([line, "\n"]);
        } else if !line.starts_with("//") {
            let (doc, attributes) = (std::mem::take(&mut doc), std::mem::take(&mut attributes));
            if let Some((name, definition)) = declaration(line).and_then(|d| d.split_once(": ")) {
                found.push(Item {
                    name: name.to_owned(),
                    definition: definition.to_owned(),
                    summary: doc.split(|line| line.is_empty()).next().unwrap_or_default().join(" "),
                    attributes,
                    is_public: line.starts_with("pub "),
                });
            }
        }
    }
    found
}
