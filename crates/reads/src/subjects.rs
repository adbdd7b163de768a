//! Access reports: what a subject can do, and what it holds and how.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::request::{Reason, Subject};
use bailiwick_policy::ids::{OrgCode, lower_store_case};
use bailiwick_policy::report::what_can::{self, WhatCan};
use bailiwick_policy::scopes;
use bailiwick_policy::state::OrgState;
use bailiwick_policy::whoami::whoami;
use bailiwick_rpc::api::*;

use crate::page::{Cursor, page_at, page_offset, page_size};
use crate::{Callers, Context, Read, Snapshot};

impl Read for WhatCanRequest {
    fn callers(&self) -> Callers {
        Callers::Subjects
    }

    async fn serve(self, cx: Context) -> Result<WhatCanReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, what_can).await
    }
}

impl Read for ScopesRequest {
    fn callers(&self) -> Callers {
        Callers::Subjects
    }

    async fn serve(self, cx: Context) -> Result<ScopesReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, effective_scopes).await
    }
}

impl Read for HoldingsRequest {
    fn callers(&self) -> Callers {
        Callers::Subjects
    }

    async fn serve(self, cx: Context) -> Result<HoldingsReply, Error> {
        cx.evaluate(self.at.clone(), self, holdings).await
    }
}

/// Selects one page from the concatenation of several lists.
struct Pager {
    skip: usize,
    left: usize,
    total: usize,
}

impl Pager {
    fn trim<T>(&mut self, list: &mut Vec<T>) {
        self.total += list.len();
        let skip = self.skip.min(list.len());
        self.skip -= skip;
        let kept = self.left.min(list.len() - skip);
        self.left -= kept;
        *list = std::mem::take(list).into_iter().skip(skip).take(kept).collect();
    }

    /// Reduces `can` to one page, and returns the total number of rows.
    fn page(can: &mut WhatCan, skip: usize, rows: usize) -> usize {
        let mut pager = Self { skip, left: rows, total: 0 };
        let WhatCan { closed: _, endpoints, permissions, scopes, nodes, privileges } = can;
        pager.trim(endpoints);
        pager.trim(permissions);
        pager.trim(scopes);
        pager.trim(nodes);
        pager.trim(privileges);
        pager.total
    }
}

/// The requested subject, which defaults to the caller.
fn resolve_subject(viewer: &Viewer, requested: &str) -> Result<String, Error> {
    if !requested.is_empty() {
        Subject::parse(requested).map_err(Error::BadRequest)?;
        return Ok(lower_store_case(requested.to_owned()));
    }
    viewer.principal.subject().ok_or_else(|| {
        Error::BadRequest(
            "a subject is required: this credential belongs to neither a user nor an application"
                .to_owned(),
        )
    })
}

/// Resolves the requested org and subject. Those that the viewer may not query are reported as not
/// found (UM-2).
///
/// Visibility is evaluated on the latest view, which is at least as new as the snapshot: a lagging
/// node must not report as missing what other nodes know. A store or till must exist in the
/// snapshot.
pub(crate) fn resolve_org_and_subject(
    snapshot: &Snapshot,
    org: Option<OrgCode>,
    subject: &str,
) -> Result<(OrgCode, String), Error> {
    let viewer = &snapshot.caller.viewer;
    let org = org.or_else(|| viewer.org().cloned()).ok_or_else(Error::org_required)?;
    let text = resolve_subject(viewer, subject)?;
    let parsed = Subject::parse(&text).map_err(Error::BadRequest)?;

    let view = &snapshot.caller.latest;
    if !view.state.orgs.contains_key(&org) || viewer.org().is_some_and(|own| *own != org) {
        return Err(Error::org_not_found(org));
    }

    let exists = snapshot.state().orgs.get(&org).is_none_or(|org| has_subject(org, parsed));
    if !exists || !viewer.may_check(&view.state, org.as_str(), parsed, None) {
        return Err(Error::NotFound(format!("subject_unknown: `{text}` not found")));
    }
    Ok((org, text))
}

/// Returns false for an unknown store or till. Other subjects are left to `may_check`.
fn has_subject(org: &OrgState, subject: Subject<'_>) -> bool {
    match subject {
        Subject::Store(code) => org.stores.contains_key(code),
        Subject::Till(id) => id
            .split_once('/')
            .and_then(|(store, till)| Some((store.parse().ok()?, till.parse().ok()?)))
            .is_some_and(|key| org.tills.contains_key(&key)),
        Subject::User(_) | Subject::Application(_) => true,
    }
}

/// A page of what a subject may do.
fn what_can(snapshot: &Snapshot, request: WhatCanRequest) -> Result<WhatCanReply, Error> {
    let skip = page_offset(request.cursor.as_deref())?;
    let (org, subject) = resolve_org_and_subject(snapshot, request.org, &request.subject)?;
    let view = &snapshot.read.view;
    let staleness_ms = snapshot.staleness_ms();

    let context = request.context.normalized();
    let place = context.place.as_deref();
    let is_hidden =
        place.is_some_and(|place| !snapshot.caller.viewer.knows_place(&view.state, place));
    let parsed = Subject::parse(&subject).map_err(Error::BadRequest)?;
    let mut can = if is_hidden {
        WhatCan { closed: Some(Reason::OutOfScope), ..WhatCan::default() }
    } else {
        what_can::what_can(&view.state, &view.index, org.as_str(), parsed, context.read())
    };
    if request.nodes {
        can = WhatCan { closed: can.closed, nodes: can.nodes, ..WhatCan::default() };
    }

    let rows = page_size(request.max);
    let total = Pager::page(&mut can, skip, rows);
    let end = skip.saturating_add(rows);
    let next = (end < total).then(|| Cursor::encode(view.revision, end));
    Ok(WhatCanReply { can, total: total as u64, next, revision: view.revision, staleness_ms })
}

/// A page of the scopes that a subject holds (AC-23).
fn effective_scopes(snapshot: &Snapshot, request: ScopesRequest) -> Result<ScopesReply, Error> {
    let skip = page_offset(request.cursor.as_deref())?;
    let (org, subject) = resolve_org_and_subject(snapshot, request.org, &request.subject)?;
    let parsed = Subject::parse(&subject).map_err(Error::BadRequest)?;

    let state = snapshot.state();
    let scopes = match (state.orgs.get(&org), parsed) {
        (Some(org), Subject::User(id)) => {
            org.users.get(id).map(|user| scopes::of_user(state, org, user))
        }
        (Some(org), Subject::Application(id)) => org
            .applications
            .get(id)
            .map(|application| scopes::of_application(state, org, application)),
        (Some(_), Subject::Store(_) | Subject::Till(_)) | (None, _) => None,
    };
    let mut scopes = scopes.unwrap_or_default();

    let mut pager = Pager { skip, left: page_size(request.max), total: 0 };
    let end = skip.saturating_add(pager.left);
    pager.trim(&mut scopes);

    let revision = snapshot.revision();
    let staleness_ms = snapshot.staleness_ms();
    let next = (end < pager.total).then(|| Cursor::encode(revision, end));
    Ok(ScopesReply { scopes, total: pager.total as u64, next, revision, staleness_ms })
}

/// Everything that a user or an application holds (APP-17).
fn holdings(snapshot: &Snapshot, request: HoldingsRequest) -> Result<HoldingsReply, Error> {
    let (org, subject) = resolve_org_and_subject(snapshot, request.org, &request.subject)?;
    let parsed = Subject::parse(&subject).map_err(Error::BadRequest)?;
    let held = whoami(snapshot.state(), &org, parsed).ok_or_else(|| {
        Error::BadRequest(format!(
            "`{subject}` has no entitlements of its own: specify a user or an application"
        ))
    })?;
    Ok(HoldingsReply { held, staleness_ms: snapshot.staleness_ms() })
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::report::what_can::NodeCan;

    use super::*;

    #[test]
    fn pages_of_concatenated_lists_contain_every_row_once() {
        let node = |n: usize| NodeCan { node: format!("n{n}").into(), full: true, limited: false };
        let whole =
            WhatCan { nodes: (0..5).map(node).collect(), scopes: Vec::new(), ..WhatCan::default() };
        let mut seen = Vec::new();
        for skip in [0, 2, 4] {
            let mut page = whole.clone();
            assert_eq!(Pager::page(&mut page, skip, 2), 5);
            seen.extend(page.nodes);
        }
        assert_eq!(seen, whole.nodes);
    }
}
