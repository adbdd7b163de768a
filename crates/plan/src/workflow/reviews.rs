//! The rules for access reviews.
//!
//! A revocation is planned as the ordinary command that removes the right, so the same rules apply
//! to it, and the decision is part of the same log entry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_model::ids::{OrgCode, ReviewId, Tick, UserId};
use bailiwick_model::limits::{REVIEW_RIGHTS_MAX, REVIEW_USERS_MAX};
use bailiwick_model::memberships::{PlaceMembers, PlacedMemberships, Placement};
use bailiwick_model::moment::moment;
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::name::{Name, check_text};
use bailiwick_model::not_found;
use bailiwick_model::object::{Record, RecordId, RecordValue, User, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::review::{
    Decision, Review, ReviewCommand, ReviewScope, ReviewStatus, ReviewedRight, ReviewedUser,
    RightKey, RightKind, SeenRight, Verdict,
};
use bailiwick_model::state::{OrgState, Person, State};

use crate::draft::Draft;
use crate::staff::placed_memberships;
use crate::{Origin, compound, org as org_of, quotas};

/// Who sends a command, and in which organisation.
struct Request<'a> {
    state: &'a State,
    org: &'a OrgState,
    viewer: Viewer,
    submission: Submission<'a>,
}

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
    code: &OrgCode,
    command: &ReviewCommand,
) -> Result<(), Rejection> {
    let state = draft.state;
    let viewer = Viewer::of_actor(state, submission.actor).ok_or_else(|| not_found::org(code))?;
    let request = Request { state, org: org_of(state, code)?, viewer, submission };

    match command {
        ReviewCommand::Create { id, name, place, due } => {
            request.create(draft, id, name.as_ref(), place, *due)
        }
        ReviewCommand::Decide { id, verdict, rights, comment } => {
            // An approval is also planned as the approver, who is not the reviewer.
            if !matches!(origin, Origin::Pending(_)) {
                request.check_reviewer(*verdict, rights)?;
            }
            request.decide(draft, id, *verdict, rights, comment.as_ref())
        }
        ReviewCommand::Close { id, undecided, is_last } => {
            request.close(draft, id, undecided, *is_last)
        }
        ReviewCommand::Delete { id, part: _ } => request.delete(draft, id),
    }
}

/// Continues what opening a review of many users has begun. Changes nothing once that is done.
pub(crate) fn continue_recording(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    id: &ReviewId,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    if let Some((_, review)) = org.records.review(id)
        && review.status == ReviewStatus::Open
    {
        record_rights(draft, org, review);
    }
    Ok(())
}

/// Stores the rights of a batch of users who have no record yet, so that the report keeps a right
/// that ends before anyone has decided on it.
fn record_rights(draft: &mut Draft<'_>, org: &OrgState, review: &Review) {
    let scope = ReviewScope::new(draft.state, org, review);
    let unrecorded = org.users.values().filter(|user| scope.stored(&user.id).is_none());
    let with_items =
        unrecorded.map(|user| (user, scope.items(&user.id))).filter(|(_, items)| !items.is_empty());
    for (user, items) in with_items.take(REVIEW_USERS_MAX) {
        let value = record(&review.id, &user.id, user.name.as_str().into(), items);
        draft.put(Record { org: user.org.clone(), value, meta: draft.new_meta() }.into());
    }
}

impl<'a> Request<'a> {
    fn create(
        &self,
        draft: &mut Draft<'_>,
        id: &ReviewId,
        name: Option<&Name>,
        place: &Place,
        due: Option<Tick>,
    ) -> Result<(), Rejection> {
        if !place.is_known(self.org) {
            return Err(not_found::place(place));
        }
        if self.org.records.review(id).is_some() {
            let message = format!("review `{id}` already exists: choose another ID");
            return Err(Rejection::new(RejectionCode::ReviewExists, message));
        }
        if let Some(due) = due.filter(|due| *due <= draft.now()) {
            let message = format!("the due date {} has passed: choose a later one", moment(due));
            return Err(Rejection::new(RejectionCode::BoundsInvalid, message));
        }

        let all = || self.org.records.reviews();
        let open = all().filter(|(_, review)| review.status == ReviewStatus::Open);
        let is_own = |(record, _): (&Record, &Review)| self.has_opened(record);
        quotas::OPEN_REVIEWS.check(self.state, self.org, &self.viewer, open.map(is_own))?;
        quotas::REVIEWS.check(self.state, self.org, &self.viewer, all().map(is_own))?;

        let review = Review {
            id: id.clone(),
            name: name.map_or(id.as_str(), Name::as_str).into(),
            place: place.clone(),
            due,
            status: ReviewStatus::Open,
        };
        record_rights(draft, self.org, &review);
        self.put(draft, RecordValue::Review(review));
        Ok(())
    }

    /// A decision needs a person, and one other than the holder of the right.
    fn check_reviewer(&self, verdict: Verdict, rights: &[SeenRight]) -> Result<(), Rejection> {
        let Some(own) = self.viewer.user() else { return Ok(()) };
        if self.org.attachments.is_service_account(&self.org.org.org, own) {
            let message = format!(
                "`user:{own}` is a service account, which cannot review rights: ask a person"
            );
            return Err(Rejection::new(RejectionCode::ServiceAccountForbidden, message));
        }
        if rights.iter().any(|right| right.user == *own) {
            let message = "you cannot review your own rights: ask another owner or a platform \
                           operator";
            return Err(Rejection::new(RejectionCode::SelfReview, message));
        }

        let credential = self.state.credentials.get(&self.viewer.credential);
        let holders = credential.map(|it| self.state.possible_holders(it)).unwrap_or_default();
        let is_holder = |right: &SeenRight| holders.contains(&Person::User(right.user.as_str()));
        if verdict == Verdict::Confirmed && rights.iter().any(is_holder) {
            let message = "you cannot confirm the rights of a user who created your credential, \
                           because they could be using it: ask another owner or a platform operator";
            return Err(Rejection::new(RejectionCode::SelfReview, message));
        }
        Ok(())
    }

    /// Records a verdict on some rights, and removes them if it is a revocation.
    fn decide(
        &self,
        draft: &mut Draft<'_>,
        id: &ReviewId,
        verdict: Verdict,
        rights: &[SeenRight],
        comment: Option<&Arc<str>>,
    ) -> Result<(), Rejection> {
        if rights.is_empty() {
            return Err(Rejection::new(RejectionCode::NothingNamed, "no rights specified"));
        }
        check_text(comment.map_or("", |comment| &**comment)).map_err(|why| {
            Rejection::new(RejectionCode::TextInvalid, format!("invalid comment: {why}"))
        })?;
        let by_user = self.by_user(rights)?;
        let (_, review) = self.open(id)?;
        let scope = ReviewScope::new(self.state, self.org, review);

        let meta = draft.new_meta();
        let decision = Decision {
            verdict,
            by: meta.updated_by,
            at: meta.updated_at,
            revision: meta.revision,
            comment: comment.cloned(),
        };

        let mut removals = Vec::new();
        let mut records = Vec::new();
        let mut remaining_memberships = BTreeMap::new();
        for (user, seen) in by_user {
            if verdict == Verdict::Revoked {
                let remaining = self.remaining_memberships(&scope, user, &seen);
                let (id, object) = placed_memberships::entry(draft, &user.org, &user.id, remaining);
                remaining_memberships.insert(id, object);
            }

            let rights = decide_rights(&scope, id, user, &seen, &decision, &mut removals)?;
            records.push(record(id, &user.id, user.name.as_str().into(), rights));
        }

        compound::plan_in_order(draft, self.submission, &removals)?;
        // Removing an ordinary member also ends their placed memberships outside the review.
        draft.rewrite(remaining_memberships);
        for record in records {
            self.put(draft, record);
        }
        Ok(())
    }

    /// The placed memberships that a user keeps when some rights are revoked.
    fn remaining_memberships(
        &self,
        scope: &ReviewScope<'_>,
        user: &User,
        revoked: &ByKey<'_>,
    ) -> PlacedMemberships {
        let mut remaining = self.org.attachments.placed_memberships(&user.id).clone();
        remaining.retain(|membership| {
            let key = RightKey { kind: RightKind::UserGroup, id: membership.group.clone().into() };
            !revoked.contains_key(&key) || !scope.overlaps(&membership.place)
        });
        remaining
    }

    /// Records the undecided rights of a batch of users. The last batch closes the review.
    fn close(
        &self,
        draft: &mut Draft<'_>,
        id: &ReviewId,
        undecided: &[SeenRight],
        is_last: bool,
    ) -> Result<(), Rejection> {
        // Only owners and operators see the items of removed users.
        if !self.viewer.sees_all(self.state, self.org.org.org.as_str()) {
            self.by_user(undecided)?;
        }
        let seen = by_user_id(undecided)?;
        let (stored_review, review) = self.open(id)?;
        self.check_may_close(stored_review, review)?;

        let scope = ReviewScope::new(self.state, self.org, review);
        let users: Vec<&UserId> =
            if is_last { scope.users(None).collect() } else { seen.keys().copied().collect() };

        let mut written = 0;
        let mut undecided_counts: BTreeMap<&UserId, usize> = BTreeMap::new();
        for user in users {
            let mut items = scope.items(user);
            for item in items.iter_mut().filter(|item| item.awaits_decision()) {
                *undecided_counts.entry(user).or_default() += 1;
                let seen = seen.get(user).and_then(|seen| seen.get(&item.key));
                item.last_use = seen.map_or(item.last_use, |seen| seen.last_use);
            }

            let stored = scope.stored(user);
            if stored.map_or(&[][..], |stored| &stored.rights) != items.as_slice() {
                written += 1;
                check_users_written(id, written)?;
                self.replace_items(draft, id, user, stored, items);
            }
        }

        if is_last {
            self.warn_of_undecided(draft, id, undecided_counts);
            let closed = Review { status: ReviewStatus::Closed, ..review.clone() };
            self.put(draft, RecordValue::Review(closed));
        }
        Ok(())
    }

    /// Owners can close a review, and so can the admin who opened it and still reaches its place.
    fn check_may_close(&self, record: &Record, review: &Review) -> Result<(), Rejection> {
        if let Some(rights) = self.viewer.admin_rights(self.state).filter(|it| !it.is_owner())
            && !(self.has_opened(record) && rights.reaches(&review.place))
        {
            let message = format!(
                "only an owner, or the admin who opened it, can close review `{}`: ask an owner",
                review.id
            );
            return Err(Rejection::new(RejectionCode::OwnerOnly, message));
        }
        Ok(())
    }

    /// Replaces a user's items in a review. A removed user keeps the name in `stored`.
    fn replace_items(
        &self,
        draft: &mut Draft<'_>,
        id: &ReviewId,
        user: &UserId,
        stored: Option<&ReviewedUser>,
        items: Vec<ReviewedRight>,
    ) {
        if items.is_empty() {
            return self.remove(draft, &RecordId::ReviewedUser(id.clone(), user.clone()));
        }

        let name = self.org.users.get(user).map(|user| Arc::from(user.name.as_str()));
        let name = name.or(stored.map(|stored| stored.name.clone())).unwrap_or_default();
        self.put(draft, record(id, user, name, items));
    }

    /// Says why rights stay undecided: an admin's list omits those that only others can decide.
    fn warn_of_undecided(
        &self,
        draft: &mut Draft<'_>,
        id: &ReviewId,
        by_user: BTreeMap<&UserId, usize>,
    ) {
        let admin = self.viewer.admin_rights(self.state);

        let mut by_cause: BTreeMap<&str, usize> = BTreeMap::new();
        for (user, count) in by_user {
            let items =
                RecordId::ReviewedUser(id.clone(), user.clone()).object_id(&self.org.org.org);
            let cause = match &admin {
                Some(admin) if admin.user.id == *user => {
                    "of your own, which someone else must decide"
                }
                Some(admin) if !admin.is_owner() && !visible(&self.viewer, self.state, &items) => {
                    "of users whom you do not manage, which an owner can decide"
                }
                Some(_) | None => "that the review lists as undecided",
            };
            *by_cause.entry(cause).or_default() += count;
        }

        let rights = match by_cause.values().sum::<usize>() {
            0 => return,
            1 => "1 right stays".to_owned(),
            total => format!("{total} rights stay"),
        };
        let causes =
            Vec::from_iter(by_cause.iter().map(|(cause, count)| format!("{count} {cause}")));
        draft.warn(format!("{rights} undecided, and in force: {}", causes.join("; ")));
    }

    /// Deletes the records of a batch of users, and the review itself once none is left.
    fn delete(&self, draft: &mut Draft<'_>, id: &ReviewId) -> Result<(), Rejection> {
        let (_, review) = self.find(id)?;
        if review.status == ReviewStatus::Open {
            let message = format!("review `{id}` is still open: close it first");
            return Err(Rejection::new(RejectionCode::ReviewOpen, message));
        }

        let mut users = self.org.records.reviewed_users(id, None);
        for stored in users.by_ref().take(REVIEW_USERS_MAX) {
            self.remove(draft, &RecordId::ReviewedUser(id.clone(), stored.user.clone()));
        }

        if users.next().is_some() {
            let deleting = Review { status: ReviewStatus::Deleting, ..review.clone() };
            self.put(draft, RecordValue::Review(deleting));
        } else {
            self.remove(draft, &RecordId::Review(id.clone()));
            draft
                .warn(format!("the report of review `{id}` cannot be exported once it is deleted"));
        }
        Ok(())
    }

    /// Groups rights by user. Unknown users are rejected before the review is looked up, as hidden
    /// ones are, so that the two cannot be told apart.
    fn by_user<'s>(&self, rights: &'s [SeenRight]) -> Result<ByUser<'a, 's>, Rejection> {
        let mut all = Vec::new();
        for (id, seen) in by_user_id(rights)? {
            all.push((&**self.org.users.get(id).ok_or_else(|| not_found::user(id))?, seen));
        }
        Ok(all)
    }

    fn has_opened(&self, review: &Record) -> bool {
        let id = review.value.id().object_id(&review.org);
        self.state.creating_user(self.org, &id, &review.meta)
            == self.viewer.user().map(UserId::as_str)
    }

    fn find(&self, id: &ReviewId) -> Result<(&'a Record, &'a Review), Rejection> {
        let object = RecordId::Review(id.clone()).object_id(&self.org.org.org);
        let found = self.org.records.review(id);
        found
            .filter(|_| visible(&self.viewer, self.state, &object))
            .ok_or_else(|| not_found::review(id))
    }

    fn open(&self, id: &ReviewId) -> Result<(&'a Record, &'a Review), Rejection> {
        let (record, review) = self.find(id)?;
        if review.status == ReviewStatus::Open {
            return Ok((record, review));
        }
        let message = format!("review `{id}` is closed, and cannot change: open a new review");
        Err(Rejection::new(RejectionCode::ReviewClosed, message))
    }

    fn put(&self, draft: &mut Draft<'_>, value: RecordValue) {
        draft.put(Record { org: self.org.org.org.clone(), value, meta: draft.new_meta() }.into());
    }

    fn remove(&self, draft: &mut Draft<'_>, id: &RecordId) {
        draft.remove(&id.object_id(&self.org.org.org));
    }
}

type ByKey<'s> = BTreeMap<&'s RightKey, &'s SeenRight>;
type ByUser<'a, 's> = Vec<(&'a User, ByKey<'s>)>;

fn by_user_id(rights: &[SeenRight]) -> Result<BTreeMap<&UserId, ByKey<'_>>, Rejection> {
    if rights.len() > REVIEW_RIGHTS_MAX {
        let message = format!(
            "the change has {} rights, but the maximum is {REVIEW_RIGHTS_MAX}: send them in \
             batches",
            rights.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    let mut grouped = BTreeMap::<&UserId, ByKey<'_>>::new();
    for seen in rights {
        grouped.entry(&seen.user).or_default().insert(&seen.right, seen);
    }
    Ok(grouped)
}

fn check_users_written(id: &ReviewId, count: usize) -> Result<(), Rejection> {
    if count <= REVIEW_USERS_MAX {
        return Ok(());
    }
    let message = format!(
        "review `{id}` has undecided or changed rights of more than {REVIEW_USERS_MAX} users that \
         are not recorded yet: have an owner run `review close`, which records them in batches"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

/// The item that the reviewer saw, if the user still has that right unchanged.
fn current<'i>(
    items: &'i [ReviewedRight],
    id: &ReviewId,
    seen: &SeenRight,
) -> Result<&'i ReviewedRight, Rejection> {
    let SeenRight { user, right, fingerprint, .. } = seen;
    let Some(item) = items.iter().find(|item| item.key == *right && item.is_held()) else {
        let message = format!("`user:{user}` does not have `{right}` within review `{id}`");
        return Err(Rejection::new(RejectionCode::RightNotHeld, message));
    };
    if item.fingerprint != *fingerprint {
        let message =
            format!("`{right}` of `user:{user}` has changed since it was shown: review it again");
        return Err(Rejection::new(RejectionCode::Conflict, message));
    }
    Ok(item)
}

/// Returns a user's recorded rights after a decision on those in `seen`. Adds the commands that
/// carry out a revocation to `removals`.
fn decide_rights(
    scope: &ReviewScope<'_>,
    id: &ReviewId,
    user: &User,
    seen: &ByKey<'_>,
    decision: &Decision,
    removals: &mut Vec<Mutation>,
) -> Result<Vec<ReviewedRight>, Rejection> {
    let items = scope.items(&user.id);
    let mut stored = scope.stored(&user.id).map(|it| it.rights.clone()).unwrap_or_default();

    for seen in seen.values() {
        let item = current(&items, id, seen)?;
        if item.verdict() == Some(decision.verdict) {
            continue;
        }
        if decision.verdict == Verdict::Revoked {
            removals.push(removal(scope, user, &item.key));
        }

        stored.retain(|right| right.key != item.key);
        stored.push(ReviewedRight {
            last_use: seen.last_use,
            decision: Some(decision.clone()),
            note: None,
            ..item.clone()
        });
    }

    stored.sort_by(|a, b| a.key.cmp(&b.key));
    Ok(stored)
}

/// The ordinary command that takes a right away. A permission set stays at its other places.
fn removal(scope: &ReviewScope<'_>, holder: &User, right: &RightKey) -> Mutation {
    let org = holder.org.clone();
    let user = holder.id.clone();
    let verb = Verb::Remove;
    let bundle = Assign::new(right.id.clone());

    let assignments = scope.held(holder).remove(right).unwrap_or_default();
    let places: BTreeSet<Place> = assignments.into_iter().flat_map(|(places, _)| places).collect();
    let places = Vec::from_iter(places);

    if scope.covers_only_placed(holder, right) {
        let group = bundle.bundle;
        let request = PlaceMembers { group, users: vec![user], places, change: Placement::Remove };
        return Mutation::PlaceMembers { org, request };
    }

    Mutation::Basic(match right.kind {
        RightKind::PermissionSet => {
            let sets = vec![bundle.at(places)];
            Command::AssignSets { org, user, verb, sets, permissions: Vec::new() }
        }
        RightKind::UserGroup => Command::AssignMembers {
            org,
            group: bundle.bundle,
            verb,
            users: vec![user],
            bounds: Bounds::ALWAYS,
            applications: Vec::new(),
        },
        RightKind::Role => Command::AssignUserRoles { org, user, verb, roles: vec![bundle] },
        RightKind::UserType => {
            let mut row = UserRow { user_type: Some(UserType::Standard), ..UserRow::new(user) };
            // Only an owner can be without places, and has held their other rights everywhere.
            if holder.more().places.is_empty() {
                row.places = Field::To(vec![Place::Org]);
            }
            Command::PutUsers { org, mode: PutMode::Edit, rows: vec![row] }
        }
    })
}

fn record(id: &ReviewId, user: &UserId, name: Arc<str>, rights: Vec<ReviewedRight>) -> RecordValue {
    RecordValue::ReviewedUser(ReviewedUser { review: id.clone(), user: user.clone(), name, rights })
}
