//! Reads all pages of a subject's rights at one revision, and compares two subjects (AC-14).
//!
//! `page` requests one page on behalf of the caller.

use bailiwick_policy::compare::compare_with_rules;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::what_can::WhatCan;
use bailiwick_rpc::api::{At, WhatCanReply, WhatCanRequest};
use bailiwick_rpc::call::{ActionsReply, ActionsRequest};

use crate::results::access::SubjectComparison;

/// Reads all pages of a subject's rights, or as many rows as `limit` allows.
pub async fn read_rights<E, F: Future<Output = Result<WhatCanReply, E>>>(
    page: &impl Fn(WhatCanRequest) -> F,
    mut request: WhatCanRequest,
    limit: Option<usize>,
) -> Result<WhatCanReply, E> {
    let (mut found, mut rows) = (WhatCanReply::default(), 0);
    while let Some(max) = page_size(limit, rows) {
        request.max = max;
        let reply = page(request.clone()).await?;
        (found.revision, found.staleness_ms, found.total) =
            (reply.revision, reply.staleness_ms, reply.total);
        let WhatCan { closed, endpoints, permissions, scopes, nodes, privileges } = reply.can;
        rows += endpoints.len() + permissions.len() + scopes.len() + nodes.len() + privileges.len();
        found.can.closed = closed.or(found.can.closed);
        found.can.endpoints.extend(endpoints);
        found.can.permissions.extend(permissions);
        found.can.scopes.extend(scopes);
        found.can.nodes.extend(nodes);
        found.can.privileges.extend(privileges);
        found.next = reply.next;
        request.cursor = found.next.clone();
        if found.next.is_none() {
            break;
        }
    }
    Ok(found)
}

/// Compares the subject of `request` with `second`, at one revision.
pub async fn compare<E, F, G>(
    page: &impl Fn(WhatCanRequest) -> F,
    actions: &impl Fn(ActionsRequest) -> G,
    request: WhatCanRequest,
    second: String,
) -> Result<SubjectComparison, E>
where
    F: Future<Output = Result<WhatCanReply, E>>,
    G: Future<Output = Result<ActionsReply, E>>,
{
    let subjects = [request.subject.clone(), second.clone()];
    let (first, revision) = read_with_navigation(page, request.clone()).await?;
    let first_actions = actions(actions_request(request.clone(), revision)).await?;

    let request = WhatCanRequest { subject: second, at: At::AtExactly(revision), ..request };
    let (second, _) = read_with_navigation(page, request.clone()).await?;
    let second_actions = actions(actions_request(request, revision)).await?;

    let comparison = compare_with_rules([&first, &second], [&first_actions, &second_actions]);
    Ok(SubjectComparison::new(subjects, comparison, revision))
}

/// The request for the actions of the same subject at the same place.
pub(crate) fn actions_request(of: WhatCanRequest, revision: Revision) -> ActionsRequest {
    ActionsRequest::new(of.org, of.subject, of.context.place, At::AtExactly(revision))
        .with_rules()
        .with_may_assign()
}

async fn read_with_navigation<E, F: Future<Output = Result<WhatCanReply, E>>>(
    page: &impl Fn(WhatCanRequest) -> F,
    request: WhatCanRequest,
) -> Result<(WhatCan, Revision), E> {
    let rights = read_rights(page, request.clone(), None).await?;
    let request = WhatCanRequest { nodes: true, at: At::AtExactly(rights.revision), ..request };
    let nodes = read_rights(page, request, None).await?.can.nodes;
    Ok((WhatCan { nodes, ..rights.can }, rights.revision))
}

/// The number of rows to request next, where 0 means a full page; `None` once the limit is reached.
fn page_size(limit: Option<usize>, received: usize) -> Option<usize> {
    match limit {
        None => Some(0),
        Some(limit) => (limit > received).then(|| limit - received),
    }
}
