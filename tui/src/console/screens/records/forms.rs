//! Forms and commands about the selected record.

use super::attached;
use crate::console::command_line::command_path;
use crate::console::screens::marks;
use crate::console::screens::prelude::*;
use crate::show;

/// Stands for the record's key in the command line that [`ask`], [`fill`] and [`edit`] show.
pub const IT: &str = "{}";

fn with_key<'a>(words: &[&'a str], key: &'a str) -> Vec<&'a str> {
    words.iter().map(|word| if *word == IT { key } else { *word }).collect()
}

/// Runs the subcommand that `build` returns for the key of the record under the cursor.
pub fn ask(model: &mut Model, words: &[&str], build: impl FnOnce(String) -> Subcommand) {
    let Some(item) = record(model) else { return };
    let key = item.key();
    let object = id(item);

    let command = Invocation::shown_as(build(key.clone()), &with_key(words, &key));
    command_line::ask(model, command, object, None);
}

/// Opens the form that creates a record of the current screen. See [`Form::command`].
pub fn create<const N: usize>(
    model: &mut Model,
    note: &'static str,
    lines: [(FormField, &str); N],
    build: impl Fn([FormEntry; N]) -> Result<Subcommand, String> + Send + Sync + 'static,
) {
    let noun = model.view.screen().noun;
    let title = format!("New {}", noun.replace('-', " "));
    Form::command(title, note, &command_path(noun, "create"), lines, build).open(model);
}

/// Opens a form about the record under the cursor. `build` also receives the record's key.
pub fn fill<const N: usize, I: Into<Invocation>>(
    model: &mut Model,
    title: &str,
    note: &'static str,
    words: &[&str],
    lines: [(FormField, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<I, String> + Send + Sync + 'static,
) {
    let Some(item) = record(model) else { return };
    form_about(item, title, note, words, lines, build).open(model);
}

/// Like [`fill`], for the marked users if there are any. `build` receives their IDs with commas.
pub fn fill_for_users<const N: usize>(
    model: &mut Model,
    title: &str,
    note: &'static str,
    words: &[&str],
    lines: [(FormField, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<Subcommand, String> + Send + Sync + 'static,
) {
    let users: Vec<&Item> = marks::chosen(model).collect();
    let form = match users.as_slice() {
        [] => return,
        [user] => form_about(user, title, note, words, lines, build),
        [first, ..] => {
            let ids = users.iter().map(|user| user.key()).collect::<Vec<_>>().join(",");
            let title = format!("{title}: {} marked users", users.len());
            let words = with_key(words, &ids);

            let key = ids.clone();
            let build = move |entries| build(key.clone(), entries);
            let form = Form::command(title, note, &words, lines, build);
            Form { about: Some((*first).clone()), ..form }
        }
    };
    form.open(model);
}

/// Opens a form that edits the record under the cursor. Each line has a field, and the name of the
/// record's value that it starts with. `build` receives only the lines that were changed.
pub fn edit<const N: usize>(
    model: &mut Model,
    note: &'static str,
    words: &[&str],
    lines: [(FormField, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<Subcommand, String> + Send + Sync + 'static,
) {
    let Some(item) = record(model).or_else(|| model.item()) else { return };

    let texts = lines.map(|(field, name)| {
        (field, attached::typed(model, item, name).unwrap_or_else(|| typed(item, name)))
    });
    let lines = texts.each_ref().map(|(field, text)| (*field, text.as_str()));

    Form { only_changed: true, ..form_about(item, "Edit", note, words, lines, build) }.open(model);
}

/// A form about a record. `build` also receives the record's key.
pub fn form_about<const N: usize, I: Into<Invocation>>(
    item: &Item,
    title: &str,
    note: &'static str,
    words: &[&str],
    lines: [(FormField, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<I, String> + Send + Sync + 'static,
) -> Form {
    let title = format!("{title}: {}", name_of(item));
    let key = item.key();
    let words = with_key(words, &key);

    let build = {
        let key = key.clone();
        move |entries| build(key.clone(), entries)
    };
    Form { about: Some(item.clone()), ..Form::command(title, note, &words, lines, build) }
}

/// Formats a field of a record as its flag takes it. Several values are separated without spaces.
pub fn typed(item: &Item, name: &str) -> String {
    match show::item(item).get(name) {
        Some(serde_json::Value::Array(values)) => {
            let separator = if name == "external_ids" { ";" } else { "," };
            values.iter().map(show::word).collect::<Vec<_>>().join(separator)
        }
        value => value.map(show::word).unwrap_or_default(),
    }
}

/// The first ID in a field that lists the grants of the chosen record; `None` if it is empty.
pub fn first_held(model: &Model, name: &str) -> Option<String> {
    let grants = value(marks::chosen(model).next()?, name);
    grants.split([' ', ',']).next().filter(|first| !first.is_empty()).map(str::to_owned)
}
