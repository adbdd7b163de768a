//! Who can do what, what is held, and how: pages at one revision. A cursor names the revision, and its page is answered
//! from the view of it that is kept, or rebuilt from the audit; below what is kept it is `compacted`, never another answer.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::{PLACES_MAX, list_obligations, normalize_action};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decision::{Ask, Reason, Subject};
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::scopes;
use bailiwick_policy::view::Viewer;
use bailiwick_policy::whatcan::{self, WhatCan};
use bailiwick_policy::whoami::whoami;
use bailiwick_policy::whocan::{self, Able, PageOf, SubjectKind, SubjectlessRequest, WhoCan};
use bailiwick_rpc::api::*;

use super::access::Context;

/// Where a page begins: a revision, and what the page before ended with.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Cursor {
    revision: Revision,
    after: String,
}

impl Cursor {
    fn parse(text: &str) -> Result<Self, Error> {
        let parts = text
            .split_once('.')
            .and_then(|(revision, after)| Some((revision.parse().ok()?, after)));
        let (revision, after) = parts.ok_or_else(|| {
            Error::BadRequest(format!("cursor `{text}`: give it as the page before had it"))
        })?;
        Ok(Self { revision: Revision(revision), after: after.to_owned() })
    }

    fn text(revision: Revision, after: impl std::fmt::Display) -> String {
        format!("{revision}.{after}")
    }

    /// How many rows the pages before had.
    fn offset(&self) -> Result<usize, Error> {
        self.after.parse().map_err(|_no_number| {
            Error::BadRequest(format!(
                "cursor `{}.{}`: give it as the page before had it",
                self.revision, self.after
            ))
        })
    }
}

/// Which state a page is asked of.
fn page_at(cursor: Option<&Cursor>, at: &At) -> At {
    cursor.map_or_else(|| at.clone(), |cursor| At::AtExactly(cursor.revision))
}

/// Rows of a page.
fn rows(max: usize) -> usize {
    if max == 0 { REACH_PAGE_MAX } else { max.min(REACH_PAGE_MAX) }
}

/// Of lists that follow each other, the part that a page has.
struct Slice {
    skip: usize,
    left: usize,
    total: usize,
}

impl Slice {
    fn cut<T>(&mut self, list: &mut Vec<T>) {
        self.total += list.len();
        let skip = self.skip.min(list.len());
        self.skip -= skip;
        let kept = self.left.min(list.len() - skip);
        self.left -= kept;
        *list = std::mem::take(list).into_iter().skip(skip).take(kept).collect();
    }

    /// A page of all that somebody can, and how many rows there are.
    fn page(can: &mut WhatCan, skip: usize, rows: usize) -> usize {
        let mut slice = Self { skip, left: rows, total: 0 };
        let WhatCan { closed: _, endpoints, permissions, scopes, nodes, privileges } = can;
        slice.cut(endpoints);
        slice.cut(permissions);
        slice.cut(scopes);
        slice.cut(nodes);
        slice.cut(privileges);
        slice.total
    }
}

/// The subject that is asked about: the caller itself if none is named.
fn subject_of(viewer: &Viewer, asked: &str) -> Result<String, Error> {
    if !asked.is_empty() {
        Subject::parse(asked).map_err(Error::BadRequest)?;
        return Ok(asked.to_owned());
    }
    match &viewer.kind {
        CredentialKind::User { user, .. } => Ok(format!("user:{user}")),
        CredentialKind::Application { application, .. } => Ok(format!("application:{application}")),
        CredentialKind::Operator
        | CredentialKind::EnforcementPoint { .. }
        | CredentialKind::Invitation { .. } => Err(Error::BadRequest(
            "name the subject: this credential belongs to neither a user nor an application"
                .to_owned(),
        )),
    }
}

fn word(kind: SubjectKind) -> &'static str {
    match kind {
        SubjectKind::User => "user",
        SubjectKind::Application => "application",
        SubjectKind::Store => "store",
        SubjectKind::Till => "till",
    }
}

fn kind_of(text: &str) -> Result<SubjectKind, Error> {
    let found = SubjectKind::ALL.into_iter().find(|kind| word(*kind) == text);
    found.ok_or_else(|| {
        Error::BadRequest(format!(
            "`{text}` is no kind of subject: it is user, application, store or till"
        ))
    })
}

/// A page for a viewer who sees a part of the org: of those that may, the ones that are seen. Neither a count nor a cursor
/// tells of the others. At a place that the viewer doesn't know, there are none.
fn seen_who_can(
    view: &PolicyView,
    viewer: &Viewer,
    deed: &SubjectlessRequest<'_>,
    page: &PageOf,
) -> Result<WhoCan, String> {
    if deed.context.place.is_some_and(|place| !viewer.knows_place(&view.state, place)) {
        return Ok(WhoCan::default());
    }
    let seen = |able: &Able| {
        Subject::parse(&able.subject)
            .is_ok_and(|subject| viewer.may_check(&view.state, deed.org, subject, None))
    };
    let mut whole = WhoCan::default();
    let mut after = page.after.clone();
    loop {
        let found = whocan::who_can(
            &view.state,
            &view.index,
            deed,
            &PageOf { kind: page.kind, after, rows: REACH_PAGE_MAX },
        )?;
        whole.rows.extend(found.rows.into_iter().filter(seen));
        after = found.next;
        if whole.rows.len() > page.rows || after.is_none() {
            break;
        }
    }
    if whole.rows.len() > page.rows {
        whole.rows.truncate(page.rows);
        whole.next = whole.rows.last().map(|last| last.subject.clone());
    }
    Ok(whole)
}

/// The org and the subject that are asked about, if this viewer may: else they aren't there (UM-2). Judged by the present
/// view, and only once the one that was asked for is there: a node that lags must not deny what others know. A store or till
/// has to be there in `asked`, the view that the question is about.
fn about(
    cx: &Context,
    org: Option<OrgCode>,
    subject: &str,
    asked: &PolicyView,
) -> Result<(OrgCode, String), Error> {
    let viewer = cx.viewer();
    let org = org.or_else(|| viewer.org().cloned()).ok_or_else(Error::org_required)?;
    let text = subject_of(viewer, subject)?;
    let parsed = Subject::parse(&text).map_err(Error::BadRequest)?;
    let view = cx.latest();
    if !view.state.orgs.contains_key(&org) || viewer.org().is_some_and(|own| *own != org) {
        return Err(Error::org_not_found(org));
    }
    let is_there = asked.state.orgs.get(&org).is_none_or(|org| match parsed {
        Subject::Store(code) => org.stores.contains_key(code),
        Subject::Till(id) => id
            .split_once('/')
            .and_then(|(store, till)| Some((store.parse().ok()?, till.parse().ok()?)))
            .is_some_and(|key| org.tills.contains_key(&key)),
        Subject::User(_) | Subject::Application(_) => true,
    });
    if !is_there || !viewer.may_check(&view.state, org.as_str(), parsed, None) {
        return Err(Error::NotFound(format!("subject_unknown: there is no `{text}`")));
    }
    Ok((org, text))
}

/// A page of who may do something: of those that the viewer sees.
pub(super) async fn who_can(cx: Context, request: WhoCanRequest) -> Result<WhoCanReply, Error> {
    let action = normalize_action(&request.action).into_owned();
    Ask::parse(&action, &request.resource).map_err(Error::BadRequest)?;
    let kind = request.kind.as_deref().map(kind_of).transpose()?;
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;
    let (read, viewer) = cx.read_with_viewer(&page_at(cursor.as_ref(), &request.at)).await?;
    let org = cx.resolve_org(request.org.clone())?;
    let staleness_ms = read.staleness_ms();
    let task = cx.run_blocking(move || {
        let view = read.view;
        let ask = Ask::parse(&action, &request.resource).map_err(Error::BadRequest)?;
        let deed = SubjectlessRequest { org: org.as_str(), ask, context: request.context.read() };
        let page = PageOf {
            kind,
            after: cursor.map(|cursor| cursor.after.into()),
            rows: rows(request.max),
        };
        let found = if viewer.sees_all(&view.state, org.as_str()) {
            whocan::who_can(&view.state, &view.index, &deed, &page)
        } else {
            seen_who_can(&view, &viewer, &deed, &page)
        };
        let found = found.map_err(Error::BadRequest)?;
        let row = |able: &Able| {
            let subject = Subject::parse(&able.subject).map_err(Error::BadRequest)?;
            let (obligations, places) =
                list_obligations(able.decision, &view.state, &deed.by(subject));
            Ok::<_, Error>(AbleRow {
                subject: able.subject.to_string(),
                reason: able.decision.reason.as_str().to_owned(),
                obligations,
                places,
                would_deny: able.decision.would_deny.map(|reason| reason.as_str().to_owned()),
            })
        };
        let (mut rows, mut next, mut named) = (Vec::with_capacity(found.rows.len()), found.next, 0);
        for able in &found.rows {
            let row: AbleRow = row(able)?;
            named += row.places.len();
            rows.push(row);
            if named > PLACES_MAX {
                // A shorter page: the next one goes on from here.
                next = Some(able.subject.clone());
                break;
            }
        }
        Ok(WhoCanReply {
            rows,
            next: next.map(|after| Cursor::text(view.revision, after)),
            totals: found
                .totals
                .into_iter()
                .map(|(kind, count)| (word(kind).to_owned(), count))
                .collect(),
            revision: view.revision,
            staleness_ms,
        })
    });
    task.await
}

/// A page of what a subject may do.
pub(super) async fn what_can(cx: Context, request: WhatCanRequest) -> Result<WhatCanReply, Error> {
    let viewer = cx.viewer();
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;
    let skip = cursor.as_ref().map_or(Ok(0), Cursor::offset)?;
    let read = cx.read(&page_at(cursor.as_ref(), &request.at)).await?;
    let (org, subject) = about(&cx, request.org.clone(), &request.subject, &read.view)?;
    let is_hidden = request
        .context
        .place
        .as_deref()
        .is_some_and(|place| !viewer.knows_place(&read.view.state, place));
    let staleness_ms = read.staleness_ms();
    let task = cx.run_blocking(move || {
        let view = read.view;
        let parsed = Subject::parse(&subject).map_err(Error::BadRequest)?;
        let mut can = if is_hidden {
            WhatCan { closed: Some(Reason::OutOfScope), ..WhatCan::default() }
        } else {
            whatcan::what_can(
                &view.state,
                &view.index,
                org.as_str(),
                parsed,
                request.context.read(),
            )
        };
        if request.nodes {
            can = WhatCan { closed: can.closed, nodes: can.nodes, ..WhatCan::default() };
        }
        let rows = rows(request.max);
        let total = Slice::page(&mut can, skip, rows);
        let end = skip.saturating_add(rows);
        let next = (end < total).then(|| Cursor::text(view.revision, end));
        Ok(WhatCanReply { can, total: total as u64, next, revision: view.revision, staleness_ms })
    });
    task.await
}

/// A page of the scopes that a subject holds (AC-23).
pub(super) async fn effective_scopes(
    cx: Context,
    request: ScopesRequest,
) -> Result<ScopesReply, Error> {
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;
    let skip = cursor.as_ref().map_or(Ok(0), Cursor::offset)?;
    let read = cx.read(&page_at(cursor.as_ref(), &request.at)).await?;
    let (org, subject) = about(&cx, request.org.clone(), &request.subject, &read.view)?;
    let revision = read.view.revision;
    let task = cx.run_blocking(move || {
        let state = &read.view.state;
        let scopes =
            match (state.orgs.get(&org), Subject::parse(&subject).map_err(Error::BadRequest)?) {
                (Some(of), Subject::User(id)) => {
                    of.users.get(id).map(|user| scopes::of_user(state, of, user))
                }
                (Some(of), Subject::Application(id)) => of
                    .applications
                    .get(id)
                    .map(|application| scopes::of_application(state, of, application)),
                (Some(_), Subject::Store(_) | Subject::Till(_)) | (None, _) => None,
            };
        Ok((scopes.unwrap_or_default(), read.staleness_ms()))
    });
    let (mut scopes, staleness_ms) = task.await?;
    let mut slice = Slice { skip, left: rows(request.max), total: 0 };
    let end = skip.saturating_add(slice.left);
    slice.cut(&mut scopes);
    let next = (end < slice.total).then(|| Cursor::text(revision, end));
    Ok(ScopesReply { scopes, total: slice.total as u64, next, revision, staleness_ms })
}

/// All that a user or an application holds (APP-17).
pub(super) async fn holdings(
    cx: Context,
    request: HoldingsRequest,
) -> Result<HoldingsReply, Error> {
    let read = cx.read(&request.at).await?;
    let (org, subject) = about(&cx, request.org.clone(), &request.subject, &read.view)?;
    let parsed = Subject::parse(&subject).map_err(Error::BadRequest)?;
    let held = whoami(&read.view.state, &org, parsed).ok_or_else(|| {
        Error::BadRequest(format!("`{subject}` holds nothing by itself: users and applications do"))
    })?;
    Ok(HoldingsReply { held, staleness_ms: read.staleness_ms() })
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::whatcan::NodeCan;

    use super::*;

    #[test]
    fn a_cursor_names_its_revision_and_comes_back() {
        let cursor = Cursor { revision: Revision(7), after: "till:north-7/t.1".to_owned() };
        assert_eq!(
            Cursor::parse(&Cursor::text(cursor.revision, &cursor.after)).ok(),
            Some(cursor.clone())
        );
        assert!(cursor.offset().is_err());
        assert_eq!(Cursor::parse("7.250").and_then(|cursor| cursor.offset()).ok(), Some(250));
        for wrong in ["", "7", "x.1", ".1"] {
            assert!(Cursor::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn pages_of_lists_that_follow_each_other_have_every_row_once() {
        let node = |n: usize| NodeCan { node: format!("n{n}").into(), full: true, limited: false };
        let whole =
            WhatCan { nodes: (0..5).map(node).collect(), scopes: Vec::new(), ..WhatCan::default() };
        let mut seen = Vec::new();
        for skip in [0, 2, 4] {
            let mut page = whole.clone();
            assert_eq!(Slice::page(&mut page, skip, 2), 5);
            seen.extend(page.nodes);
        }
        assert_eq!(seen, whole.nodes);
    }
}
