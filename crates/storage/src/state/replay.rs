//! Applies entries to a stored state in memory only, for a database that is open read-only.

use std::sync::Arc;

use bailiwick_decide::index::Index;

use super::apply::{Applied, Applier};
use super::generations::CurrentEngine;
use super::load::Loaded;
use crate::audit::{AuditReader, PendingRows};
use crate::engine::Engine;
use crate::fault::Fault;
use crate::health::Health;
use crate::open::{first_view, resume_erasures};
use crate::types::Entry;
use crate::views::{View, Views};

/// Returns the state after the entries, and its audit log. The new rows and redactions stay
/// pending, because no persister runs.
pub(crate) fn replay(
    engine: &Arc<dyn Engine>,
    loaded: &Loaded,
    entries: &[Entry],
) -> Result<(Arc<View>, AuditReader), Fault> {
    let index = Index::build(&loaded.state);
    let views = Views::new(first_view(loaded, &index));
    let pending = Arc::new(PendingRows::default());
    resume_erasures(&**engine, &views, &pending)?;
    let engine = Arc::new(CurrentEngine::new(engine.clone()));
    let audit = AuditReader::new(engine, pending.clone(), views.clone(), Health::default());

    let mut applier = Applier::new(loaded.state.clone(), index, &loaded.mark, audit.clone());
    let Applied { write_set, view, .. } = applier.apply_all(entries)?;

    pending.add(&write_set.rows);
    for (job, _) in write_set.erasures {
        pending.redactions.add(job);
    }
    views.publish_and_invalidate(view);
    Ok((views.load(), audit))
}
