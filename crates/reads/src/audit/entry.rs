//! One audit entry: its changes, the entry that undid it, and the command that would undo it.

use bailiwick_pdp::Error;
use bailiwick_policy::audit::{restores, undoes, undone_by};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::plan;
use bailiwick_policy::report::history::audit_part;
use bailiwick_rpc::api::{ApiError, AuditEntry, encode_command};
use bailiwick_rpc::call::{AuditEntryRequest, InverseRequest};
use bailiwick_rpc::limits::FRAME_BYTES_MAX;
use serde_bytes::ByteBuf;

use super::{
    AuditLog, AuditPage, AuditSubject, BATCH_ROWS, Order, restrict_to_org, take_fitting,
    wait_for_revision, weight,
};
use crate::{Callers, Context, Read, redact};

/// The largest undo command: a frame, less the rest of the request that submits it.
const UNDO_BYTES_MAX: usize = FRAME_BYTES_MAX - 64 * 1024;

impl Read for AuditEntryRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<AuditEntry, Error> {
        entry(cx, None, self.revision).await
    }
}

impl Read for InverseRequest {
    async fn serve(self, cx: Context) -> Result<ByteBuf, Error> {
        inverse(cx, None, self.of).await
    }
}

/// An entry with as many of its changes as fit into one reply, restricted to `org` if that is
/// given.
pub async fn entry(
    cx: Context,
    org: Option<OrgCode>,
    revision: Revision,
) -> Result<AuditEntry, Error> {
    let (row, _is_complete) = visible_row(&cx, org.as_ref(), revision).await?;
    let changes = take_fitting(row.changes.iter().cloned());
    let entry = AuditEntry::from_row(&row, &cx.latest().state);
    let (undone_by, _weight) = cx.read_audit(move |audit| find_undo(audit, &row)).await?;
    Ok(AuditEntry { changes, undone_by, ..entry })
}

/// The command that would undo an entry, which must belong to `org` if that is given. Whether the
/// command is allowed is decided when it is planned.
pub async fn inverse(cx: Context, org: Option<OrgCode>, of: Revision) -> Result<ByteBuf, Error> {
    let (row, is_complete) = visible_row(&cx, org.as_ref(), of).await?;
    ensure_undoable(&cx, org.as_ref(), &row, is_complete).await?;

    let changes = plan::inverse_changes(&row).into_iter().map(redact::secrets).collect();
    let command = Command::Revert { of: row.revision, changes };
    let bytes = encode_command(&command)?;
    if bytes.len() > UNDO_BYTES_MAX {
        return Err(Error::BadRequest(format!(
            "audit log entry {of} is too large to undo ({} bytes): revert its changes in smaller \
             steps",
            bytes.len()
        )));
    }
    Ok(bytes)
}

/// Refuses an entry whose inverse cannot be built from the part that the caller sees.
async fn ensure_undoable(
    cx: &Context,
    org: Option<&OrgCode>,
    row: &AuditRow,
    is_complete: bool,
) -> Result<(), Error> {
    let of = row.revision;
    if org.is_some() && row.org.as_ref() != org {
        return Err(Error::Forbidden(format!(
            "cannot undo audit log entry {of} (`{}`) for one organisation: it belongs to the \
             whole platform",
            row.command
        )));
    }

    if !is_complete {
        return Err(Error::Forbidden(format!(
            "cannot undo audit log entry {of}: you can see only part of it; ask an owner to undo \
             it"
        )));
    }

    if row.changes.is_empty() {
        return Err(Error::BadRequest(format!(
            "cannot undo audit log entry {of} (`{}`): it records a cluster operation, which \
             changed no objects",
            row.command
        )));
    }

    if let Some(erasure) = cx.read_audit(move |audit| audit.redacted_by(of)).await? {
        return Err(Error::BadRequest(format!(
            "cannot undo audit log entry {of} (`{}`): it was redacted when a user was erased at \
             revision {erasure}; revert its changes manually",
            row.command
        )));
    }
    Ok(())
}

/// The part of an entry that the caller may see, and whether that is all of it. With `org`, even an
/// operator sees only what that organisation does.
async fn visible_row(
    cx: &Context,
    org: Option<&OrgCode>,
    revision: Revision,
) -> Result<(AuditRow, bool), Error> {
    cx.caller().ensure_own_org(org)?;
    wait_for_revision(cx, revision).await?;

    let read = move |audit: &dyn AuditLog| Ok((audit.first_from(revision)?, audit.floor()?));
    let (row, floor) = cx.read_audit(read).await?;
    let mut row = row.filter(|row| row.revision == revision);
    if let Some(org) = org.or(cx.viewer().org()) {
        row = row.and_then(|row| restrict_to_org(row, org));
    }

    let total =
        row.as_ref().map_or(0, |row| row.changes.iter().filter(|it| !it.is_internal()).count());
    match row.and_then(|row| audit_part(cx.viewer(), &cx.latest().state, row)) {
        Some(row) => {
            let is_complete = row.changes.len() == total;
            Ok((row, is_complete))
        }
        None if revision < floor && revision > Revision(0) => Err(Error::Other(ApiError::new(
            ApiError::COMPACTED,
            format!(
                "audit log entry {revision} has been pruned: the oldest retained entry is {floor}"
            ),
        ))),
        None => Err(Error::NotFound(format!("audit log entry {revision} not found"))),
    }
}

/// Finds the entry that undid `row`. Also returns the weight of the entries read to find it.
///
/// An undo changes every object that it can restore, so it is among the next entries about any one
/// of them. Some objects cannot be restored: a removed user, for example, stays removed.
pub(super) fn find_undo(
    audit: &dyn AuditLog,
    row: &AuditRow,
) -> Result<(Option<Revision>, usize), Error> {
    let changes = plan::inverse_changes(row);
    let mut restored = changes.iter().rev().filter_map(Delta::id);
    let Some(object) =
        restored.find(|id| !matches!(id, ObjectId::Proposal(..) | ObjectId::Override(..)))
    else {
        return Ok((None, 0));
    };

    let page = AuditPage {
        from: Revision(row.revision.0.saturating_add(1)),
        order: Order::Up,
        max: BATCH_ROWS,
    };

    let mut undoing = Vec::new();
    let mut read = 0;
    for candidate in audit.about(&[AuditSubject::Object(object)], page)? {
        let candidate = candidate?;
        read += weight(&candidate);
        let Some(of) =
            undoes(&candidate).filter(|of| (row.revision..candidate.revision).contains(of))
        else {
            continue;
        };

        let later = if of == row.revision { None } else { audit.first_from(of)? };
        read += later.as_ref().map_or(0, weight);
        if restores(&candidate, later.as_ref().unwrap_or(row)) {
            undoing.push((candidate.revision, of));
        }
    }

    Ok((undone_by(row.revision, &undoing), read))
}
