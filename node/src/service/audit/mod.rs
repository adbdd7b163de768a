//! This node's audit log: access for reads, the feed's long poll, and verification.

mod feed;
#[cfg(test)]
mod history_tests;
pub(super) mod verify;

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_reads::audit as reads;
use bailiwick_rpc::api::{At, AuditEntry};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_storage::{AuditPage, AuditReader, AuditSubject, Fault, Order};
use serde_bytes::ByteBuf;
use tokio::sync::Semaphore;

use super::Service;
use super::access::Access;

/// Concurrent readers of the audit log on this node. A single entry can take megabytes.
const READERS_MAX: usize = 4;

/// The audit log, with a limit on concurrent readers.
pub(super) struct AuditLog {
    reader: AuditReader,
    pool: BackgroundPool,
    readers: Arc<Semaphore>,
}

impl AuditLog {
    pub fn new(reader: AuditReader, pool: BackgroundPool) -> Self {
        Self { reader, pool, readers: Arc::new(Semaphore::new(READERS_MAX)) }
    }

    /// Reads on the background pool.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&AuditReader) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Error> {
        let reader = self.reader.clone();
        let result = self.pool.run_limited(&self.readers, move || read(&reader)).await?;
        result.map_err(unavailable)
    }

    /// Reads the entry of a change that was just made. Previews count as readers, and the reply to
    /// a revocation must not wait for them.
    pub async fn read_for_write<T: Send + 'static>(
        &self,
        read: impl FnOnce(&AuditReader) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Error> {
        let reader = self.reader.clone();
        let result = self.pool.run_for_write(move || read(&reader)).await?;
        result.map_err(unavailable)
    }
}

impl Service {
    /// One audit log entry, restricted to what an organisation sees.
    pub async fn org_audit_entry(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        revision: Revision,
    ) -> Result<AuditEntry, Error> {
        let cx = self.admit(caller, Access::Audit, 0).await?;
        cx.query(|cx| reads::entry(cx.into(), Some(org), revision)).await
    }

    /// The command that would undo an audit log entry, which must belong to the organisation.
    pub async fn org_inverse(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        of: Revision,
    ) -> Result<ByteBuf, Error> {
        let cx = self.admit(caller, Access::Browse, 0).await?;
        cx.query(|cx| reads::inverse(cx.into(), Some(org), of)).await
    }

    /// Fails unless the organisation exists. Its audit log would otherwise only look empty.
    pub async fn ensure_org_exists(
        &self,
        caller: &CallerIdentity,
        org: &OrgCode,
    ) -> Result<(), Error> {
        let cx = self.admit(caller, Access::Audit, 0).await?;
        if !cx.latest().state.orgs.contains_key(org) {
            // This node may only be lagging.
            cx.clone().remote(|cx| async move { cx.read(&At::Linearizable).await }).await?;
        }
        cx.caller().resolve_org(Some(org.clone())).map(drop)
    }
}

/// The audit log on disk, as reads see it.
pub(super) struct StoredLog<'a>(pub &'a AuditReader);

impl reads::AuditLog for StoredLog<'_> {
    fn about(
        &self,
        subjects: &[reads::AuditSubject],
        page: reads::AuditPage,
    ) -> Result<reads::AuditRows<'_>, Error> {
        let key = |subject| match subject {
            reads::AuditSubject::Org(org) => AuditSubject::Org(org),
            reads::AuditSubject::Actor(actor) => AuditSubject::Actor(actor),
            reads::AuditSubject::Object(id) => AuditSubject::Object(id),
            reads::AuditSubject::Relations(id) => AuditSubject::Relations(id),
            reads::AuditSubject::GroupAssignments(id) => AuditSubject::GroupAssignments(id),
        };
        let subjects: Vec<_> = subjects.iter().cloned().map(key).collect();
        let order = match page.order {
            reads::Order::Up => Order::Ascending,
            reads::Order::Down => Order::Descending,
        };
        let page = AuditPage { from: page.from, order, max: page.max };
        let rows = self.0.about(&subjects, page).map_err(unavailable)?;
        Ok(Box::new(rows.map(|row| row.map_err(unavailable))))
    }

    fn floor(&self) -> Result<Revision, Error> {
        self.0.floor().map_err(unavailable)
    }

    fn head_at(&self, revision: Revision) -> Result<Option<[u8; 32]>, Error> {
        self.0.head_at(revision).map_err(unavailable)
    }

    fn redacted_by(&self, revision: Revision) -> Result<Option<Revision>, Error> {
        self.0.redacted_by(revision).map_err(unavailable)
    }
}

fn unavailable(fault: Fault) -> Error {
    Error::Unavailable(fault.to_string())
}
