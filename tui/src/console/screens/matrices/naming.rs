//! The forms that name a new bundle and rename an existing one.

use bailiwick_policy::matrix_cells::{BundleKind, Column, Creation};
use bailiwick_policy::name::{Name, fold};

use super::{describe, draft, grants};
use crate::cli::invocation::Parsed;
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;

/// The positions of the fields in both forms.
const NAME_LINE: usize = 0;
const DESCRIPTION_LINE: usize = 1;

pub const NEW: Binding = Binding::create(
    "new",
    "n",
    "Create",
    "Create an item: enter its name, then set its grants",
    |model, _| open_new_form(model, None),
)
.when(|model| {
    model.org.as_ref().map(|_| ()).ok_or("no organisation exists; press 1 to get started")
});

pub const NEW_LIKE: Binding =
    Binding::change("new-like", "N", "Clone", "Create a copy of the selected item", |model, _| {
        open_new_form(model, record(model).map(Item::key))
    })
    .when(|model| match record(model).ok_or("no row selected")? {
        Item::Group { group, .. } if group.wildcard => {
            Err("a group that grants all resources cannot be cloned")
        }
        _ => Ok(()),
    });

pub const EDIT: Binding =
    Binding::change("edit", "e", "Edit", "Edit the name and description", open_rename_form)
        .when(can_rename);

/// The kind of bundle that the current screen is about.
fn kind(model: &Model) -> BundleKind {
    match model.view {
        View::Groups => BundleKind::Group,
        View::Sets => BundleKind::Set,
        View::Controls => BundleKind::Control,
        View::Roles => BundleKind::Role,
        _ => grants::kind(model),
    }
}

/// The open bundle, or the one under the cursor.
fn bundle(model: &Model) -> Option<&Item> {
    if model.view == View::Grants { model.matrices.grants.item.as_ref() } else { record(model) }
}

/// How the open bundle is created, if it is new.
fn creation(model: &Model) -> Option<Creation> {
    let Column::New(kind, name) = grants::new_column(model, model.view)?.clone() else {
        return None;
    };
    let imported = Creation { kind, name, description: "".into(), like: None };
    let staged = model.matrices.draft.columns.get(&imported.column())?;
    Some(staged.creation.clone().unwrap_or(imported))
}

/// Checks that the bundle can be edited (AG-11).
fn can_rename(model: &Model) -> Result<(), &'static str> {
    match bundle(model) {
        Some(item) if grants::is_built_in(item) => Err("built-in items are read-only"),
        Some(_) => Ok(()),
        None => creation(model).map(drop).ok_or("no row selected"),
    }
}

/// Asks for the name of a new bundle, which starts with the grants of the one with the ID `like`.
fn open_new_form(model: &mut Model, like: Option<String>) {
    let note = if like.is_some() {
        "The copy starts with the same grants as the selected item."
    } else {
        "You set the grants next. Nothing is created until you confirm."
    };
    let title = format!("New {}", describe::noun(kind(model)).replace('-', " "));
    let lines = [(fields::NAME, ""), (fields::DESCRIPTION, "")];

    Form::new(title, note, &lines, move |model, form, _| {
        stage_new(model, form, like.clone(), None)
    })
    .open(model);
}

fn open_rename_form(model: &mut Model, _: &mut Effects) {
    let title = "Name and description";
    if let Some(item) = bundle(model).cloned() {
        let name = name_of(&item);
        let description = value(&item, "description");
        let lines = [(fields::NAME, name.as_str()), (fields::DESCRIPTION, description.as_str())];
        let form = Form::new(title, "The ID does not change.", &lines, stage_rename);
        Form { about: Some(item), ..form }.open(model);
    } else if let Some(Creation { kind, name, description, like }) = creation(model) {
        let lines = [(fields::NAME, name.as_str()), (fields::DESCRIPTION, &*description)];
        let old = Column::New(kind, name.clone());
        Form::new(title, "The grants do not change.", &lines, move |model, form, _| {
            stage_new(model, form, like.clone(), Some(&old))
        })
        .open(model);
    }
}

/// Stages a new bundle and opens its grants. It takes over the cells of the column `renamed`.
fn stage_new(
    model: &mut Model,
    form: &Form,
    like: Option<String>,
    renamed: Option<&Column>,
) -> Result<(), String> {
    draft::check_unsent(model)?;
    let kind = kind(model);
    let name: Name = form.text(NAME_LINE).parse().map_err(|error| format!("Name: {error}"))?;

    let draft = &mut model.matrices.draft;
    let is_taken = |column: &&Column| {
        matches!(column, Column::New(other, its) if *other == kind && fold(its.as_str()) == fold(name.as_str()))
            && Some(*column) != renamed
    };
    if let Some(staged) = draft.columns.keys().find(is_taken).cloned() {
        grants::open(model, staged);
        model.notify(Tone::Warn, "an item with this name is already pending: showing its grants");
        return Ok(());
    }

    let creation = Creation { kind, name, description: form.text(DESCRIPTION_LINE).into(), like };
    let column = creation.column();
    let cells = renamed.and_then(|old| draft.columns.remove(old)).unwrap_or_default().cells;
    let staged = draft.column_mut(column.clone(), column.as_str());
    staged.creation = Some(creation);
    staged.cells = cells;

    grants::open(model, column);
    model.notify(Tone::Plain, "staged: set the grants, then press p to preview");
    Ok(())
}

/// Stages only the edited fields, so that a concurrent change of the other one survives.
fn stage_rename(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let Some(item) = &form.about else { return Ok(()) };
    let flags = ["--name", "--description"].into_iter().zip(form.lines.iter().enumerate());
    let edited = flags.filter(|(_, (line, (_, initial)))| form.text(*line) != initial);
    let flags =
        Vec::from_iter(edited.map(|(flag, (line, _))| format!("{flag}={}", form.text(line))));
    if flags.is_empty() {
        model.notify(Tone::Plain, "nothing changed");
        return Ok(());
    }

    let mut words = vec![describe::noun(kind(model)).to_owned(), "edit".to_owned(), item.key()];
    words.extend(flags);
    if let Parsed::Command(command) = Invocation::parse(words).map_err(|error| error.to_string())? {
        command_line::ask(model, command, id(item), Some(Box::new(form.clone())));
    }
    Ok(())
}
