//! What awaits people's attention, for a program that tells them.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::{Notice, notices};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{NoticesReply, NoticesRequest};

use crate::audit::REPLY_BYTES_MAX;
use crate::{Callers, Context, Read, Snapshot};

/// An upper bound for the encoded size of a notice without its summary and details.
const NOTICE_BYTES: usize = 2_048;

impl Read for NoticesRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<NoticesReply, Error> {
        // A stale node would report again what has been settled.
        cx.evaluate(At::Linearizable, self, reply).await
    }
}

fn reply(snapshot: &Snapshot, request: NoticesRequest) -> Result<NoticesReply, Error> {
    let Snapshot { caller, now, .. } = snapshot;
    let state = snapshot.whole_state();
    let org = match request.org {
        org if caller.viewer.user().is_some() => Some(caller.resolve_whole_org(org)?),
        Some(org) if !state.orgs.contains_key(&org) => return Err(Error::org_not_found(org)),
        org => org,
    };

    let horizon = Tick(now.0.saturating_add(request.ahead_ms));
    let mut page = notices(state, &caller.viewer, org.as_ref(), *now, horizon);
    page.retain(|notice| request.after.as_ref().is_none_or(|after| notice.key() > *after));

    let count = count_fitting(&page);
    let has_more = count < page.len();
    page.truncate(count);
    Ok(NoticesReply::new(page, has_more))
}

/// Counts the leading notices that fit into one reply. The first always does.
fn count_fitting(notices: &[Notice]) -> usize {
    let mut bytes = 0;
    for (index, notice) in notices.iter().enumerate() {
        if bytes >= REPLY_BYTES_MAX {
            return index;
        }

        let details: usize = notice.details.iter().map(String::len).sum();
        bytes += NOTICE_BYTES + notice.summary.len() + details;
    }
    notices.len()
}
