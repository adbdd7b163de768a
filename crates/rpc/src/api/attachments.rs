//! The messages of the read `attachments`.

use bailiwick_model::ids::{ObjectId, OrgCode, Revision};
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::object::Object;
use bailiwick_model::object::{Attachment, AttachmentKind};
use serde::{Deserialize, Serialize};

use super::{At, bounded};

/// A request for the read `attachments`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AttachmentsRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    /// The objects whose attachments are read, at most [`PAGE_ROWS_MAX`]. An empty list selects
    /// all objects. An object that doesn't exist, or is hidden from the caller, has none.
    #[serde(deserialize_with = "bounded::<PAGE_ROWS_MAX, _, _>")]
    pub targets: Vec<ObjectId>,
    /// Selects only the attachments of one kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<AttachmentKind>,
    /// The `next` of the previous page. It names a revision, which overrides `at`.
    pub cursor: Option<String>,
    /// The most attachments in the reply; 0 means a full page.
    pub max: usize,
    pub at: At,
}

/// A page of attachments.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AttachmentsReply {
    /// The attachments. One of a kind that this build does not know is a tombstone.
    pub objects: Vec<Object>,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
    pub staleness_ms: u64,
}

impl AttachmentsReply {
    /// The attachments of the kinds that this build knows.
    pub fn attachments(&self) -> impl Iterator<Item = Attachment> {
        self.objects.iter().filter_map(|object| object.attachment().cloned())
    }
}
