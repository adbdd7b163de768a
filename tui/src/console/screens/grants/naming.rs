//! The forms that name a new bundle and rename an existing one.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use bailiwick_policy::name::{Name, fold};

use super::{bundle, bundle_of, item_of, open_bundle};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::screens::{access_groups, bundles};
use crate::console::stage::Bundle;

/// Makes the ID of a bundle that is only staged. No ID that the cluster derives from a name has
/// `_`.
pub fn staged_id<T: std::str::FromStr>(name: &Name) -> Option<T> {
    let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(fold(name.as_str()));
    format!("new_{hash:x}").parse().ok()
}

/// Asks for the name of a new bundle, which starts with the grants of `like`.
pub(super) fn name_new(model: &mut Model, like: Option<Item>) {
    let note = if like.is_some() {
        "The copy starts with the same grants as the selected item."
    } else {
        "You set the grants next. Nothing is created until you confirm."
    };
    let title = format!("New {}", model.view.screen().noun.replace('-', " "));
    let mut form =
        Form::new(title, note, &[(fields::NAME, ""), (fields::DESCRIPTION, "")], stage_new);
    form.about = like;
    form.open(model);
}

pub(super) fn rename(model: &mut Model) {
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
    let name: Name = form.text(0).parse().map_err(|bad| format!("{bad}"))?;
    let Some(fresh) = blank_bundle(model, &name) else { return Ok(()) };
    if let Some(staged) = model.stage.cells(&fresh.id).map(|cells| cells.bundle.clone()) {
        open_bundle(model, staged);
        model.notify(Tone::Warn, "an item with this name is already pending: showing its grants");
        return Ok(());
    }
    // A clone has an ID of its own, and the grants of the original.
    let item = form.about.clone().unwrap_or_else(|| fresh.item.clone());
    let bundle = Bundle { is_new: true, item, ..fresh };
    let named = (Some(name), Some(form.text(1).into()));
    model.stage.edit(&bundle, |cells| (cells.name, cells.description) = named)?;
    open_bundle(model, bundle);
    model.notify(Tone::Plain, "staged: set the grants, then press p to preview");
    Ok(())
}

/// A bundle without grants, of the kind that the current view lists.
fn blank_bundle(model: &Model, name: &Name) -> Option<Bundle> {
    let sheets =
        [&access_groups::SHEET, &bundles::SET_SHEET, &bundles::CONTROL_SHEET, &bundles::ROLE_SHEET];
    let sheet = sheets.into_iter().find(|sheet| sheet.view == model.view)?;
    bundle_of(&item_of((sheet.blank)(model.org.clone()?, name.clone())?)?)
}

fn stage_name(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let Some(before) = &form.about else { return Ok(()) };
    let bundle = bundle(model)
        .filter(|bundle| id(&bundle.item) == id(before))
        .ok_or("the item is no longer in the list: nothing was staged")?;
    let name: Name = form.text(0).parse().map_err(|bad| format!("{bad}"))?;
    let description = form.text(1);
    // Only edited fields are staged, so that a concurrent change of the other field survives.
    let name = (bundle.is_new || name.as_str() != name_of(before)).then_some(name);
    let description = (description != value(before, "description")).then(|| description.into());
    let is_unchanged = name.is_none() && description.is_none();
    model.notify(
        Tone::Plain,
        if is_unchanged { "nothing changed" } else { "staged; press p to preview" },
    );
    model.stage.edit(&bundle, |cells| (cells.name, cells.description) = (name, description))?;
    Ok(())
}
