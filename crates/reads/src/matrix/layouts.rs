//! Keeps the layouts of large matrices of users between requests.
//!
//! A client reads a whole matrix in one request per window. A layout reads every user, so computing
//! it for each window would take quadratic time.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use bailiwick_policy::report::matrix::{MatrixError, MatrixQuery, Span, UserLayout, Viewpoint};
use bailiwick_policy::state::OrgState;

/// The number of layouts that are kept, which is more than are usually being read at once.
const CAPACITY: usize = 8;

/// The most recently used layouts. Clones share them.
#[derive(Clone, Default)]
pub struct LayoutCache(Arc<Mutex<Entries>>);

/// The least recently used comes first.
type Entries = VecDeque<(Key, Arc<UserLayout>)>;

/// Everything that a layout depends on.
#[derive(PartialEq)]
struct Key {
    /// The query without its spans.
    query: MatrixQuery,
    current: Side,
    earlier: Option<Side>,
    unused: UnusedBuiltIns,
}

/// A viewpoint that does not keep its state alive.
struct Side {
    viewer: Viewer,
    revision: Revision,
    /// Compared by identity, because an erasure changes the users of past revisions too.
    org: Weak<OrgState>,
}

impl LayoutCache {
    /// Returns the layout of a query, and computes it unless it is cached.
    pub(super) fn get(
        &self,
        org: &OrgCode,
        query: &MatrixQuery,
        current: Viewpoint<'_>,
        earlier: Option<Viewpoint<'_>>,
        unused: &UnusedBuiltIns,
    ) -> Result<Arc<UserLayout>, MatrixError> {
        let key = Key {
            query: MatrixQuery { rows: Span::default(), columns: Span::default(), ..query.clone() },
            current: Side::new(org, current),
            earlier: earlier.map(|earlier| Side::new(org, earlier)),
            unused: unused.clone(),
        };
        if let Some(layout) = self.find(&key) {
            return Ok(layout);
        }

        // A small layout is cheap, and must not displace a large one.
        let layout = Arc::new(UserLayout::new(org, query, current, earlier, unused)?);
        if layout.column_total() > PAGE_ROWS_MAX {
            self.insert(key, layout.clone());
        }
        Ok(layout)
    }

    fn find(&self, key: &Key) -> Option<Arc<UserLayout>> {
        let mut entries = self.lock();
        entries.retain(|(known, _)| known.current.org.strong_count() > 0);

        let position = entries.iter().position(|(known, _)| known == key)?;
        let (key, layout) = entries.remove(position)?;
        entries.push_back((key, layout.clone()));
        Some(layout)
    }

    fn insert(&self, key: Key, layout: Arc<UserLayout>) {
        let mut entries = self.lock();
        if entries.len() >= CAPACITY {
            entries.pop_front();
        }
        entries.push_back((key, layout));
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Side {
    fn new(org: &OrgCode, Viewpoint { state, viewer }: Viewpoint<'_>) -> Self {
        Self {
            viewer: viewer.clone(),
            revision: state.revision,
            org: state.orgs.get(org).map(Arc::downgrade).unwrap_or_default(),
        }
    }
}

impl PartialEq for Side {
    fn eq(&self, other: &Self) -> bool {
        self.viewer == other.viewer
            && self.revision == other.revision
            && self.org.ptr_eq(&other.org)
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::ids::ObjectId;
    use bailiwick_policy::object::{CredentialKind, Meta, Object, Org, User, UserType};
    use bailiwick_policy::report::matrix::MatrixKind;
    use bailiwick_policy::state::State;

    use super::*;

    fn acme() -> OrgCode {
        "acme".parse().unwrap()
    }

    /// An organisation whose users need more than one window.
    fn large_org() -> State {
        let mut state = State::default();
        state.put(&Object::Org(Arc::new(Org {
            org: acme(),
            name: "Acme".parse().unwrap(),
            active: true,
            default_group: None,
            default_observe: false,
            default_trial: None,
            meta: Meta::default(),
        })));
        for number in 0..=PAGE_ROWS_MAX {
            state.put(&Object::User(Arc::new(User {
                org: acme(),
                id: format!("u{number}").parse().unwrap(),
                name: "Someone".parse().unwrap(),
                user_type: UserType::Standard,
                active: true,
                meta: Meta::default(),
                more: None,
            })));
        }
        state
    }

    fn viewer(kind: &CredentialKind) -> Viewer {
        Viewer { credential: "key".parse().unwrap(), label: "key".into(), principal: kind.into() }
    }

    #[test]
    fn only_windows_of_the_same_matrix_share_a_layout() {
        let cache = LayoutCache::default();
        let get = |state: &State, viewer: &Viewer, query: &MatrixQuery| {
            cache
                .get(&acme(), query, Viewpoint { state, viewer }, None, &UnusedBuiltIns::default())
                .unwrap()
        };
        let state = large_org();
        let operator = viewer(&CredentialKind::Operator);
        let query = MatrixQuery { kind: MatrixKind::UsersSets, ..MatrixQuery::default() };
        let first = get(&state, &operator, &query);

        let next = MatrixQuery { columns: Span { offset: 1_000, count: 1 }, ..query.clone() };
        assert!(Arc::ptr_eq(&first, &get(&state, &operator, &next)));

        let filtered = MatrixQuery { column_filter: "=u7".to_owned(), ..query.clone() };
        assert_eq!(get(&state, &operator, &filtered).column_total(), 1);

        let user = viewer(&CredentialKind::User { org: acme(), user: "u7".parse().unwrap() });
        assert!(get(&state, &user, &query).column_total() <= 1);

        let mut erased = state.clone();
        erased.remove(&ObjectId::User(acme(), "u7".parse().unwrap()));
        assert_eq!(get(&erased, &operator, &query).column_total(), PAGE_ROWS_MAX);
    }
}
