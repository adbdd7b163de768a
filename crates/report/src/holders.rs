//! Lists everyone who may do something anywhere within a place, with where, through what and until
//! when.
//!
//! [`who_can`] lists the subjects that are permitted at the place as a whole. That is complete for
//! applications, stores and tills. A user may be permitted in only a part of the place, so `users`
//! also checks the places that the user's assignments name.

mod affected;
pub mod filter;
pub mod period;
mod relevance;
mod requested;
mod rules;
mod sources;
mod users;

use std::sync::Arc;

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_decide::evaluate::people::named_place;
use bailiwick_decide::index::Index;
use bailiwick_decide::selection::Target;
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::object::User;
use bailiwick_model::place::Place;
pub use bailiwick_model::report::holders::{HeldGrant, Holder, NamedPlace, Source};
use bailiwick_model::request::{Context, Subject};
use bailiwick_model::state::{OrgState, State};

use self::sources::Describer;
use self::users::{UserSearch, candidates_after};
use super::who_can::{PageOf, PermittedSubject, SubjectKind, SubjectlessRequest, who_can};

pub use self::requested::RequestedAccess;
pub use self::users::candidate_users;

/// A page ends early once its rows name this many places, so that it fits into one message.
const PAGE_PLACES: usize = 20_000;

/// A page of the subjects that may do something.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Holders {
    /// The subjects, by kind and then by ID.
    pub rows: Vec<Holder>,
    /// The value of `after` for the next page. `None` if no subject follows.
    pub next: Option<Arc<str>>,
    /// The number of subjects of each requested kind. Only the first page has it, and only for a
    /// viewer who sees the whole organisation.
    pub totals: Vec<(SubjectKind, u64)>,
}

impl SubjectKind {
    /// The prefix of a subject of this kind.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Application => "application",
            Self::Store => "store",
            Self::Till => "till",
        }
    }

    /// The subject of this kind with exactly this ID.
    pub fn with_id(self, id: &str) -> Subject<'_> {
        match self {
            Self::User => Subject::User(id),
            Self::Application => Subject::Application(id),
            Self::Store => Subject::Store(id),
            Self::Till => Subject::Till(id),
        }
    }

    /// Parses the prefix of a subject.
    pub fn from_prefix(text: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|kind| kind.prefix() == text).ok_or_else(|| {
            format!("invalid subject kind `{text}`: expected user, application, store or till")
        })
    }
}

/// Returns a page of the subjects that the viewer sees and that are permitted anywhere within the
/// request's place, or within the organisation if it names none.
///
/// The page is empty if the place is hidden from the viewer. Fails if the cursor is invalid, or if
/// the place or the sub-module does not exist.
pub fn holders(
    state: &State,
    index: &Index,
    viewer: &Viewer,
    request: &SubjectlessRequest<'_>,
    page: &PageOf,
) -> Result<Holders, String> {
    let place = request.context.place;
    let Some(org) = state.orgs.get(request.org) else { return Ok(Holders::default()) };
    if place.is_some_and(|place| !viewer.knows_place(state, place)) {
        return Ok(Holders::default());
    }
    let by_token = request.context.by_token || org.tokens_name_applications();
    let request =
        SubjectlessRequest { context: Context { by_token, ..request.context }, ..*request };
    // This rejects an invalid cursor, place or sub-module, whichever kinds are requested.
    let probe = PageOf { kind: Some(SubjectKind::Application), rows: 1, after: page.after.clone() };
    who_can(state, index, &request, &probe)?;
    let within = place.and_then(|text| named_place(org, text, true).ok()).unwrap_or(Place::Org);

    let search = Search {
        state,
        index,
        org,
        viewer,
        request,
        users: UserSearch::new(state, index, org, request, within.clone()),
        reads_all: viewer.reads_all(state, request.org),
    };
    let kinds: Vec<SubjectKind> =
        page.kind.map_or_else(|| SubjectKind::ALL.to_vec(), |kind| vec![kind]);
    let wanted = page.rows.clamp(1, PAGE_ROWS_MAX);
    // One subject more than requested shows whether another page follows.
    let found = search.subjects(&kinds, page.after.as_deref(), wanted + 1)?;

    let describer = Describer::new(state, org, Some(viewer), request, within);
    let mut rows = Vec::new();
    let mut places = 0;
    for subject in found.iter().take(wanted) {
        let row = match subject {
            Found::User(user) => describer.user(user, &search.users.permits(user)),
            Found::Other(permitted) => describer.other(permitted),
        };
        places += row.grants.iter().map(|grant| grant.places.len()).sum::<usize>();
        rows.push(row);
        if places > PAGE_PLACES {
            break;
        }
    }
    let has_more = found.len() > rows.len();
    let next = rows.last().filter(|_| has_more).map(|last| last.subject.as_str().into());
    let mut totals = Vec::new();
    if search.reads_all && page.after.is_none() {
        for kind in kinds {
            totals.push((kind, search.total(kind)?));
        }
    }
    Ok(Holders { rows, next, totals })
}

enum Found<'a> {
    User(&'a Arc<User>),
    Other(PermittedSubject),
}

struct Search<'a> {
    state: &'a State,
    index: &'a Index,
    org: &'a OrgState,
    viewer: &'a Viewer,
    request: SubjectlessRequest<'a>,
    users: UserSearch<'a>,
    reads_all: bool,
}

impl<'a> Search<'a> {
    /// Returns up to `limit` visible subjects that follow `after`.
    fn subjects(
        &self,
        kinds: &[SubjectKind],
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<Found<'a>>, String> {
        let mut found = Vec::new();
        for kind in kinds {
            let lacking = limit.saturating_sub(found.len());
            if lacking == 0 {
                break;
            }
            if *kind == SubjectKind::User {
                found.extend(self.users_after(after, lacking).into_iter().map(Found::User));
            } else {
                found.extend(self.others(*kind, after, lacking)?.into_iter().map(Found::Other));
            }
        }
        Ok(found)
    }

    fn users_after(&self, after: Option<&str>, limit: usize) -> Vec<&'a Arc<User>> {
        self.candidates(after)
            .filter(|user| self.users.is_permitted(user))
            .filter(|user| self.sees(Subject::User(user.id.as_str())))
            .take(limit)
            .collect()
    }

    fn candidates(&self, after: Option<&str>) -> Box<dyn Iterator<Item = &'a Arc<User>> + 'a> {
        let target = Target::plain(Some(self.request.ask), self.request.context);
        candidates_after(self.state, self.org, &target, after)
    }

    fn others(
        &self,
        kind: SubjectKind,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<PermittedSubject>, String> {
        let rows = if self.reads_all { limit } else { PAGE_ROWS_MAX };
        let mut found = Vec::new();
        let mut after = after.map(Arc::from);
        loop {
            let page = PageOf { kind: Some(kind), after, rows };
            let page = who_can(self.state, self.index, &self.request, &page)?;
            let is_visible = |permitted: &PermittedSubject| {
                Subject::parse(&permitted.subject).is_ok_and(|subject| self.sees(subject))
            };
            found.extend(page.rows.into_iter().filter(is_visible));
            after = page.next;
            if found.len() >= limit || after.is_none() {
                found.truncate(limit);
                return Ok(found);
            }
        }
    }

    fn total(&self, kind: SubjectKind) -> Result<u64, String> {
        if kind == SubjectKind::User {
            let users = self.candidates(None);
            return Ok(users.filter(|user| self.users.is_permitted(user)).count() as u64);
        }
        let page = PageOf { kind: Some(kind), after: None, rows: 1 };
        let totals = who_can(self.state, self.index, &self.request, &page)?.totals;
        Ok(totals.iter().map(|(_, count)| count).sum())
    }

    fn sees(&self, subject: Subject<'_>) -> bool {
        self.reads_all || self.viewer.may_check(self.state, self.request.org, subject, None)
    }
}
