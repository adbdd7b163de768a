//! List filters on a follower, which has no service layer and no past revisions.

use std::time::Instant;

use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::api::At;
use bailiwick_rpc::identity::CallerIdentity;
use futures::future::BoxFuture;
use serde_json::json;

use crate::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use crate::authzen::{SearchReply, SearchRequest};
use crate::consistency::ReadError;
use crate::http::authzen::Searcher;
use crate::{Error, Pdp};

impl Searcher for Pdp {
    fn search<'a>(
        &'a self,
        caller: &'a CallerIdentity,
        request: SearchRequest,
    ) -> BoxFuture<'a, Result<SearchReply, Error>> {
        Box::pin(async move {
            let caller = self.admit_checks(caller, 1)?;
            let Some(subject) = request.filter_subject() else {
                let message = "a follower has only a part of the policy: send searches to a node";
                return Err(Error::Forbidden(message.to_owned()));
            };
            let org = request.org().or(caller.org()).cloned().ok_or_else(Error::org_required)?;
            let (at, pinned) = match request.at() {
                At::AtExactly(revision) => (At::Local, Some(revision)),
                other => (other, None),
            };
            let _permit =
                self.acquire(Tenant::from_viewer(&caller), Work::Query, QUEUE_WAIT_MAX).await?;
            let deadline = Instant::now() + QUEUE_WAIT_MAX;
            let read =
                self.read_for_subjects(&caller, org.as_str(), [subject], &at, deadline).await?;
            if pinned.is_some_and(|revision| revision != read.view.revision) {
                return Err(ReadError::Indeterminate(Reason::Compacted).into());
            }

            let now = self.reader().now();
            let earliest = self.reader().earliest_time();
            let pdp = self.clone();
            let run = move |time| request.run(&read, &caller, &org, time, pdp.usage());
            self.admission().pool().run_blocking(move || run_at_both(run, now, earliest)).await?
        })
    }
}

/// Fails if the filter depends on whether a jump of the clock was right.
fn run_at_both(
    run: impl Fn(Tick) -> Result<SearchReply, Error>,
    now: Tick,
    earliest: Option<Tick>,
) -> Result<SearchReply, Error> {
    let reply = run(now)?;
    if let Some(earliest) = earliest
        && json!(run(earliest)?) != json!(reply)
    {
        let message = "this filter depends on the time, and the follower's clock has jumped: \
                       correct it, or restore the connection";
        return Err(Error::Unavailable(message.to_owned()));
    }
    Ok(reply)
}
