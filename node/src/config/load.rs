//! Merges the file, the environment and the flags into a configuration, and traces each error to
//! the place that caused it.

use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_path_to_error::Segment;
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use super::{ALIASES, Alias, Config, Overrides, Setting, Variables};

/// An unreadable or invalid configuration.
#[derive(Debug, thiserror::Error)]
#[error("{place}: {reason}")]
pub struct ConfigError {
    place: String,
    reason: String,
}

impl Config {
    /// Loads the configuration of this process from its flags, its environment and an optional
    /// file.
    pub fn of_process(file: Option<&Path>, flags: &Overrides) -> Result<Self, ConfigError> {
        Self::resolve(file, &Variables::of_process(), flags)
    }

    /// Loads a file and applies the overrides, ignoring the environment.
    pub fn load(file: &Path, overrides: &Overrides) -> Result<Self, ConfigError> {
        Self::resolve(Some(file), &Variables::default(), overrides)
    }

    /// Merges the three sources and validates the result.
    pub fn resolve(
        file: Option<&Path>,
        variables: &Variables,
        flags: &Overrides,
    ) -> Result<Self, ConfigError> {
        Self::resolve_with(file, variables, flags, Self::check)
    }

    /// Like [`Self::resolve`], and also verifies that the TLS files exist and may be read.
    pub fn resolve_for_serving(
        file: Option<&Path>,
        variables: &Variables,
        flags: &Overrides,
    ) -> Result<Self, ConfigError> {
        Self::resolve_with(file, variables, flags, |config| {
            config.check()?;
            config.check_tls_files()
        })
    }

    fn check_tls_files(&self) -> Result<(), String> {
        let files = [
            ("ca", Some(&self.tls.ca)),
            ("certificate", Some(&self.tls.certificate)),
            ("key", Some(&self.tls.key)),
            ("peer_ca", self.tls.peer_ca.as_ref()),
            ("peer_certificate", self.tls.peer_certificate.as_ref()),
            ("peer_key", self.tls.peer_key.as_ref()),
        ];
        for (key, path) in files.into_iter().filter_map(|(key, path)| Some((key, path?))) {
            if let Err(error) = std::fs::File::open(path) {
                return Err(format!("cannot read `tls.{key}` {path:?}: {error}"));
            }
        }
        self.tls.check_peer_ca()
    }

    fn resolve_with(
        file: Option<&Path>,
        variables: &Variables,
        flags: &Overrides,
        check: fn(&Self) -> Result<(), String>,
    ) -> Result<Self, ConfigError> {
        resolve(file, variables, flags, |config: &mut Self, merged| {
            config.raft.derive_omitted(merged.get("raft"), config.staleness_bound_ms);
            check(config)
        })
    }
}

/// Merges the three sources. `complete` validates the result, and quotes the keys that are wrong.
pub(super) fn resolve<T: DeserializeOwned>(
    file: Option<&Path>,
    variables: &Variables,
    flags: &impl Serialize,
    complete: impl FnOnce(&mut T, &Table) -> Result<(), String>,
) -> Result<T, ConfigError> {
    let mut sources =
        Sources { file, settings: Setting::below::<T>(Vec::new()), ..Sources::default() };
    sources.read_file()?;
    sources.apply(variables, flags)?;
    let mut config = serde_path_to_error::deserialize(Value::Table(sources.merged.clone()))
        .map_err(|error| sources.explain(&error))?;
    complete(&mut config, &sources.merged).map_err(|reason| {
        let keys = reason.split('`').skip(1).step_by(2);
        let paths: Vec<Vec<&str>> = keys.map(|key| key.split('.').collect()).collect();
        ConfigError { place: sources.locate_all(&paths), reason: reason.clone() }
    })?;
    Ok(config)
}

#[derive(Default)]
struct Sources<'a> {
    file: Option<&'a Path>,
    settings: Vec<Setting>,
    /// The contents of the file.
    text: String,
    merged: Table,
    /// The settings that a variable or a flag has set, each with a description of that source.
    overridden: Vec<(Setting, String)>,
}

impl Sources<'_> {
    fn read_file(&mut self) -> Result<(), ConfigError> {
        let Some(file) = self.file else { return Ok(()) };
        let place = self.whole();
        let fail = |reason: String| ConfigError { place: place.clone(), reason };
        self.text =
            bailiwick_text::read(file).map_err(|error| fail(format!("cannot be read: {error}")))?;
        self.merged = toml::from_str(&self.text).map_err(|error| {
            let hint =
                error.span().and_then(|at| bailiwick_text::explain_error(&self.text, at.start));
            fail(hint.unwrap_or_else(|| describe_syntax_error(&error, &self.text)))
        })?;
        ALIASES.iter().try_for_each(|alias| rename(&mut self.merged, alias)).map_err(fail)
    }

    fn apply(&mut self, variables: &Variables, flags: &impl Serialize) -> Result<(), ConfigError> {
        let flags = Table::try_from(flags).map_err(|error| ConfigError {
            place: "command line".to_owned(),
            reason: error.to_string(),
        })?;
        for setting in self.settings.clone() {
            let variable = format!("environment variable `{}`", setting.variable());
            let flag = || format!("flag `--{}`", setting.key().replace('_', "-"));
            // clap fills an absent flag from its variable, so a flag counts only if it differs.
            let (place, value) = match (flags.get(&setting.key()), variables.value_of(&setting)) {
                (None, None) => continue,
                (None, Some(value)) => (variable, value),
                (Some(given), Some(Ok(value))) if *given == value => (variable, Ok(value)),
                (Some(given), _) => (flag(), Ok(given.clone())),
            };
            let value = value.map_err(|reason| ConfigError { place: place.clone(), reason })?;
            // If the file has another type where a table belongs, deserialising reports that.
            if let Some((key, tables)) = setting.path.split_last()
                && let Some(table) = create_tables(&mut self.merged, tables)
            {
                table.insert((*key).to_owned(), value);
            }
            self.overridden.push((setting, place));
        }
        Ok(())
    }

    /// Converts an error of deserialising the merged table.
    fn explain(&self, error: &serde_path_to_error::Error<toml::de::Error>) -> ConfigError {
        let segments: Vec<String> = error
            .path()
            .iter()
            .filter_map(|segment| match segment {
                Segment::Map { key } => Some(key.clone()),
                Segment::Seq { index } => Some(index.to_string()),
                Segment::Enum { .. } | Segment::Unknown => None,
            })
            .collect();
        let path: Vec<&str> = segments.iter().map(String::as_str).collect();
        let message = error.inner().message();
        if let Some(reason) = self.explain_missing(&path, message) {
            return ConfigError { place: self.whole(), reason };
        }
        let reason = format!("`{}`: {message}", error.path());
        ConfigError { place: self.locate_all(&[path]), reason }
    }

    /// If serde's message is about a required setting below `table`, says how to set it.
    fn explain_missing(&self, table: &[&str], message: &str) -> Option<String> {
        let key = message.strip_prefix("missing field `")?.strip_suffix('`')?;
        let path: Vec<&str> = table.iter().copied().chain([key]).collect();
        let setting = self.settings.iter().find(|setting| setting.path.starts_with(&path))?;
        let remedy = match self.file {
            Some(_) => "add it to the file",
            None => "pass --config FILE",
        };
        Some(format!("`{}` is required: {remedy}, or set `{}`", setting.key(), setting.variable()))
    }

    /// Describes where these keys were set. Anything that is not a key is ignored.
    fn locate_all(&self, paths: &[Vec<&str>]) -> String {
        let mut places = Vec::new();
        for place in paths.iter().filter_map(|path| self.locate(path)) {
            if !places.contains(&place) {
                places.push(place);
            }
        }
        if places.is_empty() { self.whole() } else { places.join(" and ") }
    }

    fn locate(&self, path: &[&str]) -> Option<String> {
        match self.overridden.iter().find(|(setting, _)| path.starts_with(&setting.path)) {
            Some((_, place)) => Some(place.clone()),
            None => Some(format!("{}, line {}", self.whole(), line_of(&self.text, path)?)),
        }
    }

    /// Describes the configuration as a whole.
    fn whole(&self) -> String {
        match self.file {
            Some(file) => format!("configuration file `{}`", file.display()),
            None => "configuration".to_owned(),
        }
    }
}

/// The parser's own text quotes the line, which may be a URL with a password.
fn describe_syntax_error(error: &toml::de::Error, text: &str) -> String {
    let quoted = error.to_string();
    match error.span().filter(|_| quoted.contains('@')) {
        Some(at) => {
            format!("line {}: {}", bailiwick_text::line_at(text, at.start), error.message())
        }
        None => quoted,
    }
}

/// Returns the table at `path`, creating it if needed, or `None` if another type is in the way.
fn create_tables<'a>(root: &'a mut Table, path: &[&str]) -> Option<&'a mut Table> {
    path.iter().try_fold(root, |table, key| {
        table.entry(*key).or_insert_with(|| Value::Table(Table::new())).as_table_mut()
    })
}

/// Replaces an alias by its documented name, so that a variable overrides either.
fn rename(root: &mut Table, Alias { table, name, alias }: &Alias) -> Result<(), String> {
    let table = table.iter().try_fold(root, |table, key| table.get_mut(*key)?.as_table_mut());
    if let Some(table) = table
        && let Some(value) = table.remove(*alias)
        && table.insert((*name).to_owned(), value).is_some()
    {
        return Err(format!("both `{name}` and its alias `{alias}` are set: keep only `{name}`"));
    }
    Ok(())
}

/// The line on which a document sets a key, under its name or its alias. Array indices in `path`
/// are decimal numbers.
fn line_of(text: &str, path: &[&str]) -> Option<usize> {
    let root = DeValue::Table(DeTable::parse(text).ok()?.into_inner());
    let (mut value, mut offset) = (&root, 0);
    for key in path {
        let alias = || ALIASES.iter().find(|alias| alias.name == *key).map(|alias| alias.alias);
        let child = value
            .get(*key)
            .or_else(|| value.get(alias()?))
            .or_else(|| value.get(key.parse::<usize>().ok()?))?;
        (value, offset) = (child.get_ref(), child.span().start);
    }
    Some(bailiwick_text::line_at(text, offset))
}
