//! The attachments of the selected record, which are read separately from its list.

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::{Attachment, AttachmentValue, User};
use bailiwick_policy::report::attachments::kinds_of;
use bailiwick_rpc::api::AttachmentsRequest;

use crate::cli::attachments::target_of;
use crate::console::screens::prelude::*;
use crate::show;

/// The query key. Its number avoids those of the tabs, which count up from zero, and that of the
/// screen, which is the highest.
fn key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, u8::MAX - 1)
}

/// The query for the selected record, if that can have attachments.
pub(super) fn query(model: &Model) -> Option<Query> {
    let (org, target) = target_of(record(model)?)?;
    let request = AttachmentsRequest {
        org: Some(org),
        targets: vec![target],
        at: model.at(),
        ..AttachmentsRequest::default()
    };
    Some(Query::read(key(model), Read::Attachments(request), Fresh::OnChange))
}

/// The attached fields of a record; `None` until they have been read.
pub(super) fn fields(model: &Model, item: &Item) -> Option<AttachedFields> {
    let object = show::object_of(item.clone())?;
    let (Read::Attachments(request), Response::Attachments(all)) =
        model.requests.reply(key(model))?
    else {
        return None;
    };

    // The last reply may be about the record that was selected before.
    let values = all.iter().map(|attachment| &attachment.value);
    request.targets.contains(&object.id()).then(|| AttachedFields::new(&kinds_of(&object), values))
}

/// The placed memberships of the selected user. Empty until they have been read.
pub(super) fn placed_memberships<'a>(model: &'a Model, user: &User) -> Vec<&'a PlacedMembership> {
    let Some((_, Response::Attachments(all))) = model.requests.reply(key(model)) else {
        return Vec::new();
    };

    let of_user = all.iter().filter_map(|Attachment { target, value, .. }| match (target, value) {
        (ObjectId::User(_, id), AttachmentValue::PlacedMemberships(placed)) if *id == user.id => {
            Some(placed)
        }
        _other => None,
    });
    of_user.flatten().collect()
}

/// Whether the selected record is known to be managed by a directory.
pub fn is_linked(model: &Model) -> bool {
    record(model).and_then(|item| fields(model, item)).is_some_and(|it| it.link().is_some())
}

/// The permanent places of the selected user, as `--place` takes them.
pub fn permanent_places(model: &Model) -> String {
    record(model).and_then(|item| typed(model, item, "places")).unwrap_or_default()
}

/// Why the attachments of the selected record could not be read.
pub(super) fn failure(model: &Model) -> Option<String> {
    query(model)?;
    model.requests.error(key(model)).map(|error| format!("▲ some details are missing: {error}"))
}

/// An attached field as its flag takes it; `None` if the record has no such field.
pub(super) fn typed(model: &Model, item: &Item, name: &str) -> Option<String> {
    if let Item::User { user } = item
        && name == "places"
    {
        return Some(join_permanent_places(model, item, user));
    }

    let fields = fields(model, item)?;
    if name == "directory_places" {
        return Some(fields.directory()?.places.join(","));
    }

    Some(match show::fields(&fields).get(name)? {
        serde_json::Value::Bool(is_on) => if *is_on { "on" } else { "off" }.to_owned(),
        other => show::word(other),
    })
}

/// Joins a user's places with commas. Temporary places are left out, because an edit that names one
/// would make it permanent.
fn join_permanent_places(model: &Model, item: &Item, user: &User) -> String {
    let temporary = fields(model, item).and_then(|it| it.temporary_places).unwrap_or_default();
    let places = user.more().places.iter();
    let permanent = places.filter(|place| temporary.iter().all(|it| it.place != **place));
    permanent.map(ToString::to_string).collect::<Vec<_>>().join(",")
}
