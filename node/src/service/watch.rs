//! Long polling for the changes after a revision.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Revision;
use bailiwick_reads::watch::read_events;
use bailiwick_rpc::api::*;
use tokio::time::{Instant, timeout_at};

use super::access::Context;
use super::write::receipt;

pub(super) async fn watch(cx: Context, request: WatchRequest) -> Result<WatchReply, Error> {
    cx.caller().ensure_own_org(request.org.as_ref())?;
    let from = request.from.unwrap_or_else(|| cx.latest().revision);
    let reply = match lost_position(&cx, &request, from).await? {
        Some(head) => WatchReply { next: head, compacted: Some(head), ..WatchReply::default() },
        None => wait_for_events(&cx, &request, from).await?,
    };
    // The credential may have been revoked during the wait.
    cx.reauthenticate()?;
    Ok(WatchReply { receipt: Some(receipt(&cx.service, reply.next)), ..reply })
}

/// Returns the current revision if the watcher's position is not in this cluster's history, as
/// after a restore from a backup.
async fn lost_position(
    cx: &Context,
    request: &WatchRequest,
    from: Revision,
) -> Result<Option<Revision>, Error> {
    let reader = cx.service.pdp.reader();
    let is_unknown = || {
        from > cx.latest().revision
            || request.receipt.as_ref().is_some_and(|receipt| reader.revision_of(receipt).is_err())
    };
    if !is_unknown() {
        return Ok(None);
    }
    // This node may only be lagging.
    let read = cx.clone().remote(|cx| async move { cx.read(&At::Linearizable).await }).await?;
    Ok(is_unknown().then_some(read.view.revision))
}

async fn wait_for_events(
    cx: &Context,
    request: &WatchRequest,
    from: Revision,
) -> Result<WatchReply, Error> {
    let deadline = Instant::now() + Duration::from_millis(request.wait_ms.min(WATCH_WAIT_MS_MAX));
    let (org, max) = (&request.org, request.max);
    let mut progress = cx.service.views.subscribe();
    let mut next = from;
    loop {
        let head = cx.latest().revision;
        if head > next {
            let reply =
                cx.clone().query(|cx| read_events(cx.into(), org.clone(), next, max)).await?;
            if !reply.events.is_empty() || reply.compacted.is_some() {
                return Ok(reply);
            }
            // None of these entries is visible to the caller, so continue after them.
            next = reply.next;
            if next < head && Instant::now() >= deadline {
                break;
            }
        }
        let changed = timeout_at(deadline, progress.wait_for(|(_, revision)| *revision > next));
        if !matches!(cx.service.pdp.reader().until_shutdown(changed).await?, Ok(Ok(_))) {
            break;
        }
    }
    Ok(WatchReply { next, ..WatchReply::default() })
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::PutMode;
    use bailiwick_reads::watch::scan_events;
    use bailiwick_storage::engine::Space;

    use super::super::audit::StoredLog;
    use super::super::testing::MemoryStore;

    #[tokio::test]
    async fn a_watch_of_an_org_skips_other_orgs_entries_without_reading_them() {
        let mut memory = MemoryStore::new().await;
        let start = memory.view().revision;
        let first = memory.stores("acme", PutMode::Create, 0..1, "Store").await;
        let rivals = memory.stores("rival", PutMode::Create, 0..1, "Store").await;
        let second = memory.stores("acme", PutMode::Edit, 0..1, "Name").await;
        let head = memory.stores("rival", PutMode::Edit, 0..1, "Name").await;
        let watch = |org: Option<&str>, after, max| {
            let org = org.map(|org| org.parse().unwrap());
            scan_events(
                &StoredLog(&memory.store.audit),
                &memory.view(),
                &memory.operator(),
                org.as_ref(),
                after,
                max,
            )
            .map(|reply| {
                assert_eq!(reply.compacted, None);
                (reply.events.iter().map(|event| event.revision).collect::<Vec<_>>(), reply.next)
            })
        };
        assert_eq!(watch(None, start, 10).unwrap(), (vec![first, rivals, second, head], head));

        // Corrupt the other org's entry, so that any watch that reads it fails.
        let nth = usize::try_from(rivals.0 - 1).unwrap();
        memory.disk.state().unwrap().rot(Space::Audit, nth, 20);
        assert!(watch(None, start, 10).is_err());
        assert_eq!(watch(Some("acme"), start, 10).unwrap(), (vec![first, second], head));
        assert_eq!(
            watch(Some("acme"), start, 1).unwrap(),
            (vec![first], first),
            "the rest comes with the next request"
        );
        assert_eq!(watch(Some("acme"), first, 10).unwrap(), (vec![second], head));
        assert_eq!(watch(Some("acme"), second, 10).unwrap(), (vec![], head), "nothing of this org");
    }
}
