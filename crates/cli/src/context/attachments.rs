//! Reads the attachments of objects, and adds edits of attachments to a change.

use std::collections::BTreeMap;

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::labels::{LabelEdits, LabelKey, LabelValue};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::{Attachment, AttachmentEdit, AttachmentKind, AttachmentValue};
use bailiwick_policy::report::attachments::kinds_of;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{At, AttachmentsRequest};

use crate::api::{Api, CallError};
use crate::exit::CliError;
use crate::input::build;
use crate::output::show::object_of;

/// The request for the attachments of one object.
pub fn request(org: &OrgCode, target: ObjectId, at: At) -> AttachmentsRequest {
    AttachmentsRequest {
        org: Some(org.clone()),
        targets: vec![target],
        at,
        ..AttachmentsRequest::default()
    }
}

/// Reads all pages of a request.
pub async fn read_all(
    api: &dyn Api,
    mut request: AttachmentsRequest,
) -> Result<Vec<Attachment>, CallError> {
    let mut all = Vec::new();
    loop {
        let reply = api.call(request.clone()).await?;
        all.extend(reply.attachments());
        if reply.next.is_none() {
            return Ok(all);
        }
        request.cursor = reply.next;
    }
}

/// The organisation and the ID of an item, if it can have attachments.
pub fn target_of(item: &Item) -> Option<(OrgCode, ObjectId)> {
    let object = object_of(item.clone()).filter(|object| !kinds_of(object).is_empty())?;
    Some((object.org()?.clone(), object.id()))
}

/// Reads the attached fields of each item, at the revision of the items.
pub(crate) async fn fields_of(
    api: &dyn Api,
    items: &[Item],
    revision: Revision,
) -> Result<Vec<AttachedFields>, CallError> {
    let mut by_org: BTreeMap<OrgCode, Vec<ObjectId>> = BTreeMap::new();
    for (org, target) in items.iter().filter_map(target_of) {
        by_org.entry(org).or_default().push(target);
    }
    let mut values: BTreeMap<ObjectId, Vec<AttachmentValue>> = BTreeMap::new();
    for (org, mut targets) in by_org {
        if targets.len() > PAGE_ROWS_MAX {
            targets.clear();
        }
        let (org, at) = (Some(org), At::AtExactly(revision));
        let request = AttachmentsRequest { org, targets, at, ..AttachmentsRequest::default() };
        for attachment in read_all(api, request).await? {
            values.entry(attachment.target).or_default().push(attachment.value);
        }
    }
    let fields = |item: &Item| match object_of(item.clone()) {
        Some(object) => {
            AttachedFields::new(&kinds_of(&object), values.get(&object.id()).into_iter().flatten())
        }
        None => AttachedFields::default(),
    };
    Ok(items.iter().map(fields).collect())
}

/// The edits of one object's attachments that the flags of a subcommand ask for.
pub(crate) struct Edits {
    target: ObjectId,
    /// Whether the same change creates the target, so that there is nothing to clear.
    is_new: bool,
    edits: Vec<AttachmentEdit>,
}

impl Edits {
    pub fn of_existing(target: ObjectId) -> Self {
        Self { target, is_new: false, edits: Vec::new() }
    }

    pub fn of_new(target: ObjectId) -> Self {
        Self { is_new: true, ..Self::of_existing(target) }
    }

    pub fn set(mut self, value: AttachmentValue) -> Self {
        self.edits.push(AttachmentEdit::Set { target: self.target.clone(), value });
        self
    }

    pub fn clear(mut self, kind: AttachmentKind) -> Self {
        if !self.is_new {
            self.edits.push(AttachmentEdit::Clear { target: self.target.clone(), kind });
        }
        self
    }

    /// Applies `--external-id`, whose empty value clears the ID.
    pub fn external_id(self, flag: Option<&str>) -> Result<Self, CliError> {
        Ok(match flag.map(str::trim) {
            None => self,
            Some("") => self.clear(AttachmentKind::ExternalId),
            Some(id) => self.set(AttachmentValue::ExternalId(build::value("--external-id", id)?)),
        })
    }

    /// Applies the values of `--label`.
    pub fn labels(mut self, flags: &[(LabelKey, Option<LabelValue>)]) -> Result<Self, CliError> {
        let mut edits = LabelEdits::new();
        for (key, value) in flags {
            if edits.insert(key.clone(), value.clone()).is_some_and(|other| other != *value) {
                let message = format!("--label: `{key}` is given twice: a label has one value");
                return Err(CliError::Usage(message));
            }
        }
        if !edits.is_empty() {
            self.edits.push(AttachmentEdit::Labels { target: self.target.clone(), edits });
        }
        Ok(self)
    }

    /// Applies a flag that turns an attachment on or off.
    pub fn switch(self, flag: Option<bool>, value: AttachmentValue) -> Self {
        match flag {
            None => self,
            Some(true) => self.set(value),
            Some(false) => self.clear(value.kind()),
        }
    }

    /// Combines a command and the edits into one change. Without edits, that is the command itself.
    pub fn after(self, org: OrgCode, commands: impl IntoIterator<Item = Command>) -> Command {
        let commands = Vec::from_iter(commands);
        Compound { org, commands, attachments: self.edits }.into_command()
    }
}
