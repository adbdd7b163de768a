//! What awaits people's attention, for a program that tells them.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::notices;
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
    let (caller, state, now) = (&snapshot.caller, snapshot.whole_state(), snapshot.now);
    let org = match request.org {
        org if caller.viewer.user().is_some() => Some(caller.resolve_whole_org(org)?),
        Some(org) if !state.orgs.contains_key(&org) => return Err(Error::org_not_found(org)),
        org => org,
    };
    let horizon = Tick(now.0.saturating_add(request.ahead_ms));
    let mut page = notices(state, &caller.viewer, org.as_ref(), now, horizon);
    page.retain(|notice| request.after.as_ref().is_none_or(|after| notice.key() > *after));
    let mut bytes = 0;
    let fitting = page.iter().take_while(|notice| {
        let has_room = bytes < REPLY_BYTES_MAX;
        bytes += NOTICE_BYTES
            + notice.summary.len()
            + notice.details.iter().map(String::len).sum::<usize>();
        has_room
    });
    let count = fitting.count();
    let has_more = count < page.len();
    page.truncate(count);
    Ok(NoticesReply::new(page, has_more))
}
