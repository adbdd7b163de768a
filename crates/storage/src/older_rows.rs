//! Transfers the older audit rows that a snapshot omits, from a peer to below this node's floor.
//! The receiver accepts only rows whose hash chain ends where its own begins.

use std::sync::Arc;

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use tokio::sync::oneshot;

use crate::audit::AuditReader;
use crate::chain::Verifier;
use crate::codec::strict;
use crate::fault::{Fault, FaultKind};
use crate::keys;
use crate::keys::audit::{Chained, Head};
use crate::state::Shared;
use crate::state::persist::Request;

const PLACE: &str = "older audit log entries";
/// The maximum size of a slice's rows. A larger row forms a slice by itself.
const SLICE_BYTES: u64 = if cfg!(test) { 4 << 10 } else { 2 << 20 };

/// Consecutive rows, as they are sent.
#[derive(Serialize, Deserialize)]
struct Slice {
    floor: Revision,
    #[serde(with = "serde_bytes")]
    head: Head,
    values: Vec<ByteBuf>,
}

/// Verified rows.
pub(crate) struct OlderRows {
    /// The floor that they establish.
    pub floor: (Revision, Head),
    pub rows: Vec<Arc<Chained>>,
    /// The revision after the last of them.
    pub end: Revision,
    /// The revision up to which erasures have been applied to them.
    pub as_of: Revision,
}

impl AuditReader {
    /// Encodes the newest rows before `end`, for a node that has applied revision `as_of`.
    pub fn encode_older(&self, end: Revision, as_of: Revision) -> Result<Vec<u8>, Fault> {
        if !self.has_reached(as_of) {
            let cause = format_args!("this node has not reached revision {as_of}");
            return Err(Fault::new(FaultKind::Missing, PLACE, cause));
        }

        let last = Revision(end.0.saturating_sub(1));
        let (floor, head) = self.newest(last, SLICE_BYTES)?;

        let mut values = Vec::new();
        self.values((floor, head), last, as_of, &mut |_, value| {
            values.push(value.to_vec().into());
            Ok(())
        })?;
        Ok(strict::to_named(&Slice { floor, head, values }))
    }

    fn verify_older(&self, encoded: &[u8], as_of: Revision) -> Result<OlderRows, Fault> {
        let Slice { floor, head, values } = strict::from_slice(PLACE, encoded)?;
        let (end, own_head) = self.start()?;
        let revisions = floor.0.max(1)..end.0;
        if values.is_empty() || end.0.saturating_sub(revisions.start) != values.len() as u64 {
            let cause = format_args!("the entries do not end before revision {end}");
            return Err(Fault::corrupt(PLACE, cause));
        }

        let mut verifier = Verifier::new(floor, head);
        let mut rows = Vec::new();
        for (revision, value) in revisions.zip(&values) {
            let key = keys::audit::key(Revision(revision));
            verifier.link(&key, value)?;
            rows.push(Arc::new(keys::audit::decode(&key, value)?));
        }

        verifier.settle_with(|erasure| self.stored(erasure))?;
        verifier.finish(&own_head)?;
        Ok(OlderRows { floor: (floor, head), rows, end, as_of })
    }
}

/// Verifies and stores the result of [`AuditReader::encode_older`]. Returns `false` if this node's
/// log has changed in a way that requires fetching the rows again.
pub(crate) async fn prepend(
    shared: &Shared,
    encoded: Vec<u8>,
    as_of: Revision,
) -> Result<bool, Fault> {
    let audit = shared.audit.clone();
    let older = shared.driver.run("audit verifier", move || audit.verify_older(&encoded, as_of));

    let (tx, rx) = oneshot::channel();
    shared.persister.send(Request::Prepend(Box::new(older.await?), tx)).await?;
    Ok(rx.await.unwrap_or(false))
}
