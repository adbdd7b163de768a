//! The rules for the labels of stores.

use bailiwick_model::ids::{ObjectId, OrgCode};
use bailiwick_model::labels::{LabelEdits, Labels, edited, size_in_bytes};
use bailiwick_model::limits::{LABELS_BYTES_MAX, LABELS_MAX};
use bailiwick_model::object::{Attachment, AttachmentKind, AttachmentValue, Meta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

/// Applies edits to the labels of a store in a scratch state.
pub(super) fn edit(
    state: &mut State,
    org: &OrgCode,
    target: &ObjectId,
    edits: &LabelEdits,
    meta: Meta,
) {
    let id = AttachmentKind::Labels.id(org, target);
    let labels = edited(&stored_labels(state.get(&id).as_ref()), edits);
    match to_stored(org, target, labels, meta) {
        Some(object) => state.put(&object),
        None => state.remove(&id),
    }
}

/// The stored form of labels; `None` if there are none.
pub(super) fn to_stored(
    org: &OrgCode,
    target: &ObjectId,
    labels: Labels,
    meta: Meta,
) -> Option<Object> {
    (!labels.is_empty()).then(|| {
        let value = AttachmentValue::Labels(labels);
        Attachment { org: org.clone(), target: target.clone(), value, meta }.into()
    })
}

/// The labels in a stored object. Empty unless it is a store's attachment of them.
pub(super) fn stored_labels(object: Option<&Object>) -> Labels {
    object.and_then(|object| object.attachment()?.labels()).cloned().unwrap_or_default()
}

pub(super) fn validate(target: &ObjectId, labels: &Labels) -> Result<(), Rejection> {
    let count = labels.len();
    if count == 0 {
        let message = format!("no labels specified for `{target}`");
        return Err(Rejection::new(RejectionCode::NothingNamed, message));
    }
    if count > LABELS_MAX {
        let message = format!(
            "`{target}` would have {count} labels, but the maximum is {LABELS_MAX}: remove some"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let bytes = size_in_bytes(labels);
    if bytes > LABELS_BYTES_MAX {
        let message = format!(
            "the labels of `{target}` would have {bytes} bytes, but the maximum is \
             {LABELS_BYTES_MAX}: remove or shorten some"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}
