//! The forms that name a new bundle and rename an existing one.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use bailiwick_policy::name::{Name, fold};

use super::{bundle, bundle_of, item_of, open_bundle};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::screens::{access_groups, bundles};
use crate::console::stage::Bundle;

/// The positions of the fields in both forms.
const NAME_LINE: usize = 0;
const DESCRIPTION_LINE: usize = 1;

/// Makes the ID of a bundle that is only staged. It cannot collide with an ID that the cluster
/// derives from a name, because those never contain `_`.
pub fn staged_id<T: std::str::FromStr>(name: &Name) -> Option<T> {
    let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(fold(name.as_str()));
    format!("new_{hash:x}").parse().ok()
}

/// Asks for the name of a new bundle, which starts with the grants of `original`.
pub(super) fn open_new_form(model: &mut Model, original: Option<Item>) {
    let note = if original.is_some() {
        "The copy starts with the same grants as the selected item."
    } else {
        "You set the grants next. Nothing is created until you confirm."
    };
    let title = format!("New {}", model.view.screen().noun.replace('-', " "));
    let lines = [(fields::NAME, ""), (fields::DESCRIPTION, "")];

    let mut form = Form::new(title, note, &lines, stage_new);
    form.about = original;
    form.open(model);
}

pub(super) fn open_rename_form(model: &mut Model) {
    let Some(bundle) = bundle(model) else { return };

    // Start from the staged name and description, if there are any.
    let staged = model.stage.cells(&bundle.id);
    let name = staged
        .and_then(|cells| cells.name.as_ref())
        .map_or_else(|| bundle.name.to_string(), ToString::to_string);
    let description = staged
        .and_then(|cells| cells.description.as_ref())
        .map_or_else(|| value(&bundle.item, "description"), ToString::to_string);

    let note = if bundle.is_new { "The grants do not change." } else { "The ID does not change." };
    let lines = [(fields::NAME, name.as_str()), (fields::DESCRIPTION, description.as_str())];
    let mut form = Form::new("Name and description", note, &lines, stage_name);
    form.about = Some(bundle.item);
    form.open(model);
}

/// Stages a new bundle and opens its sheet.
fn stage_new(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let name = parse_name(form)?;
    let Some(blank) = blank_bundle(model, &name) else { return Ok(()) };

    if let Some(staged) = model.stage.cells(&blank.id).map(|cells| cells.bundle.clone()) {
        open_bundle(model, staged);
        model.notify(Tone::Warn, "an item with this name is already pending: showing its grants");
        return Ok(());
    }

    // A clone has an ID of its own, and the grants of the original.
    let item = form.about.clone().unwrap_or_else(|| blank.item.clone());
    let bundle = Bundle { is_new: true, item, ..blank };
    model.stage.edit(&bundle, |cells| {
        cells.name = Some(name);
        cells.description = Some(form.text(DESCRIPTION_LINE).into());
    })?;
    open_bundle(model, bundle);
    model.notify(Tone::Plain, "staged: set the grants, then press p to preview");
    Ok(())
}

/// A bundle without grants, of the kind that the current view lists.
fn blank_bundle(model: &Model, name: &Name) -> Option<Bundle> {
    let sheets =
        [&access_groups::SHEET, &bundles::SET_SHEET, &bundles::CONTROL_SHEET, &bundles::ROLE_SHEET];
    let sheet = sheets.into_iter().find(|sheet| sheet.view == model.view)?;

    let object = (sheet.blank)(model.org.clone()?, name.clone())?;
    bundle_of(&item_of(object)?)
}

fn parse_name(form: &Form) -> Result<Name, String> {
    form.text(NAME_LINE).parse().map_err(|error| format!("{error}"))
}

fn stage_name(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let Some(before) = &form.about else { return Ok(()) };
    let bundle = bundle(model)
        .filter(|bundle| id(&bundle.item) == id(before))
        .ok_or("the item is no longer in the list: nothing was staged")?;
    let name = parse_name(form)?;
    let description = form.text(DESCRIPTION_LINE);
    // Only edited fields are staged, so that a concurrent change of the other field survives.
    let name = (bundle.is_new || name.as_str() != name_of(before)).then_some(name);
    let description = (description != value(before, "description")).then(|| description.into());

    let is_unchanged = name.is_none() && description.is_none();
    model.notify(
        Tone::Plain,
        if is_unchanged { "nothing changed" } else { "staged; press p to preview" },
    );
    model.stage.edit(&bundle, |cells| {
        cells.name = name;
        cells.description = description;
    })?;
    Ok(())
}
