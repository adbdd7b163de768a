//! Access reviews as a viewer sees them: their progress, and their items page by page. An admin
//! sees only the users whom they manage.

mod progress;
mod query;

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_decide::authority::reviews::{sees_items, sees_review};
use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{ApplicationId, ObjectId, ReviewId, UserId};
use bailiwick_model::limits::REVIEW_PAGE_PLACES_MAX;
use bailiwick_model::object::{Record, User};
pub use bailiwick_model::report::reviews::usage::ObservedUsage;
pub use bailiwick_model::report::reviews::{
    Closing, ItemFilter, ItemStatus, Progress, ReviewItem, ReviewPage, ReviewSummary, Share, Target,
};
use bailiwick_model::review::{
    Review, ReviewScope, ReviewStatus, ReviewedRight, RightKey, RightKind,
};
use bailiwick_model::state::{OrgState, State};
use itertools::Either;

use crate::cancel;

/// The reviews that a viewer sees: the open ones, then the newest.
pub fn reviews(state: &State, viewer: &Viewer, org: &OrgState) -> Vec<ReviewSummary> {
    let mut all = summaries(state, viewer, org, |_| true);
    all.sort_by_key(|it| (it.review.status != ReviewStatus::Open, std::cmp::Reverse(it.opened_at)));
    all
}

/// The open reviews that a viewer sees.
pub fn open_reviews(state: &State, viewer: &Viewer, org: &OrgState) -> Vec<ReviewSummary> {
    summaries(state, viewer, org, |review| review.status == ReviewStatus::Open)
}

/// At most `max` items that pass a filter, starting after an item. The caller must add the last use
/// with [`ReviewPage::add_usage`]. Returns `None` if the viewer does not see the review.
pub fn review_page(
    state: &State,
    viewer: &Viewer,
    org: &OrgState,
    id: &ReviewId,
    filter: &ItemFilter,
    after: Option<&Target>,
    max: usize,
) -> Option<ReviewPage> {
    let reader = Reader::new(state, viewer, org, id)?;

    let mut page = ReviewPage::default();
    if after.is_none() {
        let counts = reader.counts();
        page.summary = Some(reader.summary(&counts));
        if reader.scope.is_some() {
            page.places = progress::by_place(org, &counts);
            if reader.rights.is_none_or(|rights| rights.reads_all()) {
                page.managers = progress::by_manager(state, org, id, &counts);
            }
        }
    }

    let matcher = query::Matcher::new(filter);
    let mut places = 0;
    for user in reader.users(after.map(|after| &after.user)).filter(|user| matcher.has_user(user)) {
        cancel::checkpoint();
        for item in reader.items(user) {
            let is_earlier = after.is_some_and(|after| {
                after.user == item.user && Some(&item.right.key) <= after.right.as_ref()
            });
            if is_earlier || !matcher.matches(&item) {
                continue;
            }
            if page.items.len() >= max || places >= REVIEW_PAGE_PLACES_MAX {
                page.next = page.items.last().map(ReviewItem::target);
                return Some(page);
            }
            places += item.right.places.len();
            page.items.push(item);
        }
    }
    Some(page)
}

/// The progress of each admin who can review someone, and under `None` that of the owners.
pub(super) fn reviewers(
    state: &State,
    viewer: &Viewer,
    org: &OrgState,
    id: &ReviewId,
) -> BTreeMap<Option<UserId>, Progress> {
    let Some(reader) = Reader::new(state, viewer, org, id) else { return BTreeMap::new() };
    progress::by_reviewer(state, org, id, &reader.counts())
}

fn summaries(
    state: &State,
    viewer: &Viewer,
    org: &OrgState,
    is_wanted: impl Fn(&Review) -> bool,
) -> Vec<ReviewSummary> {
    let wanted = org.records.reviews().filter(|(_, review)| is_wanted(review));
    let readers = wanted.filter_map(|(_, review)| Reader::new(state, viewer, org, &review.id));
    readers.map(|reader| reader.summary(&reader.counts())).collect()
}

/// One review, for one viewer.
struct Reader<'a> {
    org: &'a OrgState,
    record: &'a Record,
    review: &'a Review,
    /// `None` for an operator.
    rights: Option<AdminRights<'a>>,
    /// `None` once the review is closed.
    scope: Option<ReviewScope<'a>>,
}

impl<'a> Reader<'a> {
    fn new(state: &'a State, viewer: &Viewer, org: &'a OrgState, id: &ReviewId) -> Option<Self> {
        let (record, review) = org.records.review(id)?;
        let rights = viewer.admin_rights(state).filter(|_| viewer.sees_org(org.org.org.as_str()));
        let is_visible = viewer.principal == Principal::Operator
            || rights.is_some_and(|rights| sees_review(&rights, id));
        if !is_visible {
            return None;
        }
        let is_open = review.status == ReviewStatus::Open;
        let scope = is_open.then(|| ReviewScope::new(state, org, review));
        Some(Self { org, record, review, rights, scope })
    }

    /// The visible users who may have items, in order, from an ID on.
    fn users(&self, first: Option<&UserId>) -> impl Iterator<Item = &'a UserId> + use<'a> {
        let all = match &self.scope {
            Some(scope) => Either::Left(scope.users(first)),
            None => Either::Right(
                self.org.records.reviewed_users(&self.review.id, first).map(|it| &it.user),
            ),
        };
        let rights = self.rights;
        all.filter(move |user| rights.is_none_or(|rights| sees_items(&rights, user)))
    }

    fn items(&self, id: &UserId) -> Vec<ReviewItem> {
        let stored = self.org.records.reviewed_user(&self.review.id, id);
        let (rights, user) = match &self.scope {
            Some(scope) => (scope.items(id), self.org.users.get(id)),
            None => (stored.map(|stored| stored.rights.clone()).unwrap_or_default(), None),
        };
        let name = user.map(|user| Arc::from(user.name.as_str()));
        let name = name.or(stored.map(|stored| stored.name.clone())).unwrap_or_default();
        let item = |right: ReviewedRight| ReviewItem {
            user: id.clone(),
            user_name: name.clone(),
            is_own: self.rights.is_some_and(|rights| rights.user.id == *id),
            directory: user.and_then(|user| self.directory(user, &right.key)),
            right,
        };
        rights.into_iter().map(item).collect()
    }

    /// A directory owns an ordinary membership if both the group and the user are linked to it.
    fn directory(&self, user: &User, right: &RightKey) -> Option<ApplicationId> {
        if right.kind != RightKind::UserGroup
            || self.scope.as_ref()?.covers_only_placed(user, right)
        {
            return None;
        }
        let org = &self.org.org.org;
        let attachments = &self.org.attachments;
        let group = attachments.link(&ObjectId::UserGroup(org.clone(), right.id.parse().ok()?))?;
        let user = attachments.link(&ObjectId::User(org.clone(), user.id.clone()))?;
        (group.directory == user.directory).then(|| group.directory.clone())
    }

    /// The progress of each visible user who has items.
    fn counts(&self) -> Vec<(&'a UserId, Progress)> {
        let count = |id: &UserId| match (
            &self.scope,
            self.org.records.reviewed_user(&self.review.id, id),
        ) {
            (Some(scope), Some(_)) => Progress::from_rights(&scope.items(id)),
            // Without a record, all rights are undecided and need not be described.
            (Some(scope), None) => {
                Progress::undecided(self.org.users.get(id).map_or(0, |it| scope.held(it).len()))
            }
            (None, stored) => {
                Progress::from_rights(stored.map_or(&[][..], |stored| &stored.rights))
            }
        };
        let is_stored = |id| self.org.records.reviewed_user(&self.review.id, id).is_some();
        self.users(None)
            .map(|id| (id, count(id)))
            .filter(|(id, it)| it.total() > 0 || is_stored(id))
            .collect()
    }

    fn summary(&self, counts: &[(&UserId, Progress)]) -> ReviewSummary {
        let meta = &self.record.meta;
        let mut progress = Progress::default();
        counts.iter().for_each(|(_, of_user)| progress.add(*of_user));
        ReviewSummary {
            review: self.review.clone(),
            opened_by: meta.created_by.clone(),
            opened_at: meta.created_at,
            closed: (self.review.status == ReviewStatus::Closed).then(|| Closing {
                by: meta.updated_by.clone(),
                at: meta.updated_at,
                revision: meta.revision,
            }),
            progress,
        }
    }
}
