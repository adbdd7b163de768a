//! Decides access requests: may this subject do this, here? These steps are taken in order, and the
//! first one that gives an answer ends the decision:
//!
//! 1. The node has a state that it may answer from. This step is taken by the node, not by this
//!    crate.
//! 2. The org must exist and be active.
//! 3. So must the user or the application. An application that has keys needs a valid one, unless
//!    an identity provider's token names it.
//! 4. The path must be well formed and match an endpoint. An open endpoint is permitted to
//!    everybody. A sub-module must be in the catalogue.
//! 5. The endpoint must not be one that applications can never call.
//! 6. The place must exist and be open. Administration goes on at closed places.
//! 7. Any grant permits: for a till its access group; for users and applications their scopes,
//!    permission sets, roles and access group.
//! 8. Otherwise the request is denied, and the reason names the grant that came nearest to
//!    permitting it.
//!
//! `evaluate` takes these steps over the state, slowly, and keeps a trace of them. Checks use
//! `index`, which gives the same answers without disk access, allocation or locks. Only the first
//! use of a grant or an endpoint in a while is recorded, and a new caller's name is then copied.
//!
//! Most of a check's time is spent waiting for memory. So the memory of the store's bucket is
//! prefetched first, the endpoint is matched meanwhile, and only then the bucket is read. A batch
//! takes each of these steps for 32 requests before the next step. That leaves time to prefetch a
//! bucket's head first, and then only the entry that is needed.
//!
//! `authority` decides what administrators may see and change. `catalogue` has the built-in scopes,
//! roles and permission sets.

pub mod authority;
pub mod catalogue;
pub mod evaluate;
pub mod index;
pub mod names;
pub mod reason;
pub mod recent_uses;
mod seed;
pub mod selection;
mod view;

pub use bailiwick_model::request;
use bailiwick_model::request::{Decision, Request};

use index::{Index, Use};
use recent_uses::RecentUses;
pub use view::PolicyView;

/// Requests of a batch that are processed together: enough to hide a memory access behind the work
/// for the others.
const CHUNK_REQUESTS: usize = 32;

/// Answers one request.
pub fn decide(index: &Index, request: &Request<'_>) -> Decision {
    if !Index::is_store_or_till_call(request) {
        return index.decide(request, &index.start_person_check(request));
    }

    let mut check = index.start_till_check(request);
    check.prefetch();
    check.match_endpoint(request);
    index.finish(&check)
}

/// Answers one request, and returns whether the answer used a grant whose use wasn't recorded
/// lately. The use is then recorded. So is every permitted call of a store or an application.
pub fn decide_noting(
    index: &Index,
    request: &Request<'_>,
    recent: &RecentUses,
) -> (Decision, bool) {
    if !Index::is_store_or_till_call(request) {
        let pending = index.start_person_check(request);
        let home = pending.caller_key(request).map(|key| recent.calls().home(key));

        let (decision, usage) = index.decide_noting(request, &pending);
        if let Some(home) = home {
            index.note_call(home, request, pending.endpoint, decision);
        }
        return (decision, is_new(usage, || recent.is_new(request, pending.trace())));
    }

    // The endpoint is matched while the store's bucket and calls are being fetched from memory.
    let mut check = index.start_till_check(request);
    let home = recent.calls().home(check.caller_key());
    check.prefetch();
    check.match_endpoint(request);

    let (decision, usage) = index.finish_noting(&check);
    index.note_call(home, request, check.endpoint, decision);
    (decision, is_new(usage, || recent.is_new(request, check.trace())))
}

/// Returns whether a use is new: by the marks in the index, or by the recent uses if there are no
/// marks.
#[inline(always)]
fn is_new(usage: Use, ask_recent_uses: impl FnOnce() -> bool) -> bool {
    match usage {
        Use::Seen => false,
        Use::New => true,
        Use::Untracked => ask_recent_uses(),
    }
}

/// Answers requests in their order, appending to `out`.
pub fn decide_batch(index: &Index, requests: &[Request<'_>], out: &mut Vec<Decision>) {
    out.reserve(requests.len());
    for chunk in requests.chunks(CHUNK_REQUESTS) {
        // Other requests have no bucket to prefetch.
        if !chunk.iter().all(Index::is_store_or_till_call) {
            out.extend(chunk.iter().map(|request| decide(index, request)));
            continue;
        }

        // Each loop prefetches the memory that the next one reads.
        let mut checks = [const { None }; CHUNK_REQUESTS];
        for (check, request) in checks.iter_mut().zip(chunk) {
            *check = Some(index.start_till_check(request));
        }
        for check in checks.iter().flatten() {
            check.prefetch_head();
        }
        for (check, request) in checks.iter_mut().flatten().zip(chunk) {
            check.match_endpoint(request);
            check.prefetch_entry();
        }

        out.extend(checks.iter().flatten().map(|check| index.finish(check)));
    }
}
