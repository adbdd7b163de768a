//! Forms that run a subcommand. Each has a function that turns its lines into typed arguments.

use std::fmt::{self, Debug, Display};
use std::sync::Arc;

use bailiwick_policy::report::list::Item;

use super::form::Form;
use super::form::field::{Argument, FormField, Kind};
use super::form::fields::REVOKE_NOW;
use crate::cli::invocation::Invocation;
use crate::console::command_line;
use crate::console::effect::Effects;
use crate::console::model::Model;
use crate::console::query::QueryKey;
use crate::console::screens::{labels, records};
use crate::parse::parse_switch;
use crate::show;

/// A line of a submitted form.
pub struct Entry {
    field: FormField,
    /// `None` if the line is empty or, in a form that edits a record, unchanged.
    pub text: Option<String>,
}

type Build = dyn Fn(&Form) -> Result<Invocation, String> + Send + Sync;

/// Builds the typed subcommand of a form.
#[derive(Clone)]
pub struct Builder(Arc<Build>);

impl Debug for Builder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Builder")
    }
}

impl Form {
    /// A form that runs the subcommand that `build` returns for its lines. `words` start the
    /// equivalent command line that is shown to the user.
    pub fn command<const N: usize, I: Into<Invocation>>(
        title: impl Into<String>,
        note: &'static str,
        words: &[&str],
        lines: [(FormField, &str); N],
        build: impl Fn([Entry; N]) -> Result<I, String> + Send + Sync + 'static,
    ) -> Self {
        let build = move |form: &Form| build(std::array::from_fn(|at| form.entry(at))).map(I::into);
        Self {
            words: words.iter().map(|word| (*word).to_owned()).collect(),
            builder: Some(Builder(Arc::new(build))),
            ..Self::new(title, note, &lines, submit)
        }
    }

    /// Why the subcommand can't be built from the present texts.
    pub(super) fn build_error(&self) -> Option<String> {
        let Builder(build) = self.builder.as_ref()?;
        build(self).err()
    }

    fn entry(&self, at: usize) -> Entry {
        let initial = self.lines.get(at).map_or("", |(_, text)| text);
        let text = self.text(at);
        let is_given = if self.only_changed { text != initial } else { !text.is_empty() };

        Entry { field: self.field(at), text: is_given.then(|| text.to_owned()) }
    }

    /// The line of a field. If the form has none, it counts as empty.
    pub fn entry_for(&self, field: FormField) -> Entry {
        self.entry(self.lines.iter().position(|(own, _)| *own == field).unwrap_or(usize::MAX))
    }

    /// A field with its flag, as in `--until=30d`, unless it is empty or has no flag.
    pub fn flag(&self, field: FormField) -> Option<String> {
        let Argument::Flag(flag) = field.argument else { return None };

        self.entry_for(field).text.map(|text| format!("{flag}={text}"))
    }

    fn entries(&self) -> impl Iterator<Item = Entry> {
        (0..self.lines.len()).map(|at| self.entry(at))
    }

    /// The equivalent command line.
    fn shown_words(&self) -> Vec<String> {
        let mut words = self.words.clone();
        let mut positional = Vec::new();
        for (entry, (field, initial)) in self.entries().zip(&self.lines) {
            let values = entry.shown_values(initial);
            words.extend(field.flag_if_empty.filter(|_| values.is_empty()).map(str::to_owned));
            match field.argument {
                Argument::Positional => positional.extend(values),
                Argument::Flag(flag) => {
                    words.extend(values.iter().map(|value| format!("{flag}={value}")))
                }
                Argument::Switch(flag) => {
                    let is_on =
                        values.iter().any(|value| parse_switch(value).is_ok_and(|is_on| is_on));
                    words.extend(is_on.then(|| flag.to_owned()));
                }
            }
        }

        // A value that starts with a hyphen would be taken for a flag.
        if positional.iter().any(|text| text.starts_with('-')) {
            words.push("--".to_owned());
        }
        words.extend(positional);
        words
    }
}

impl Entry {
    /// The text of a line that must not be empty.
    pub fn required(self) -> Result<String, String> {
        self.text.ok_or_else(|| format!("{} is required", self.field.label))
    }

    /// The comma-separated parts of the line.
    pub fn list(&self) -> Vec<String> {
        self.text.iter().flat_map(|text| text.split(',')).map(str::to_owned).collect()
    }

    /// Parses the line, if it is given.
    pub fn parse<T, E: Display>(
        &self,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Option<T>, String> {
        self.text.as_deref().map(|text| self.label_error(parse(text))).transpose()
    }

    /// Parses a line that must not be empty.
    pub fn parse_required<T, E: Display>(
        &self,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<T, String> {
        self.parse(parse)?.ok_or_else(|| format!("{} is required", self.field.label))
    }

    /// Parses each comma-separated part of the line.
    pub fn parse_list<T, E: Display>(
        &self,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Vec<T>, String> {
        self.list().iter().map(|part| self.label_error(parse(part))).collect()
    }

    /// The values of the line in the equivalent command line. `initial` is its initial text.
    fn shown_values(&self, initial: &str) -> Vec<String> {
        match (self.field.kind, self.text.as_deref()) {
            (Kind::Labels, text) => {
                let edits = labels::edits(initial, text.unwrap_or_default()).unwrap_or_default();
                let edits = edits.into_iter().map(|(key, value)| (key, value.map(String::from)));
                edits.map(|(key, value)| format!("{key}={}", value.unwrap_or_default())).collect()
            }
            (_, None) | (Kind::Choice(_), Some(REVOKE_NOW)) => Vec::new(),
            _ if self.field.is_list && self.field.argument == Argument::Positional => self.list(),
            (_, Some(text)) => vec![text.to_owned()],
        }
    }

    /// Prefixes a parse error with the field's label, by which the form finds the field.
    fn label_error<T, E: Display>(&self, parsed: Result<T, E>) -> Result<T, String> {
        parsed.map_err(|error| format!("{}: {error}", self.field.label))
    }
}

/// A parser that accepts the given names.
pub fn one_of<T: Clone, const N: usize>(
    choices: [(&'static str, T); N],
) -> impl Fn(&str) -> Result<T, String> {
    move |text| match choices.iter().find(|(name, _)| *name == text) {
        Some((_, value)) => Ok(value.clone()),
        None => {
            Err(format!("expected one of {}", choices.each_ref().map(|(name, _)| *name).join(", ")))
        }
    }
}

fn submit(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let Some(Builder(build)) = &form.builder else { return Ok(()) };

    // Replacing a whole list would undo what others have changed in it since the form was opened.
    let replaces_list = form.only_changed
        && form.entries().any(|entry| entry.text.is_some() && entry.field.is_replacing);
    if replaces_list && form.about.as_ref().is_some_and(|record| is_outdated(model, record)) {
        return Err(
            "this item has changed since you opened the form: press esc, then e to reload \
            it"
            .to_owned(),
        );
    }

    let command = Invocation { words: form.shown_words(), ..build(form)? };
    let about = form.about.as_ref().and_then(records::id);
    command_line::ask(model, command, about, Some(Box::new(form.clone())));
    Ok(())
}

/// Whether a record has changed since a form was opened for it.
fn is_outdated(model: &Model, before: &Item) -> bool {
    model.rows(QueryKey::Rows(model.view, 0)).iter().any(|now| {
        now.key() == before.key() && show::object_of(now.clone()) != show::object_of(before.clone())
    })
}
