//! Reads whole access reviews, and turns a selection of their items into batches of commands.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, ReviewId, UserId};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::{REVIEW_RIGHTS_MAX, REVIEW_USERS_MAX};
use bailiwick_policy::report::reviews::{ItemFilter, ReviewItem, Target};
use bailiwick_policy::review::{ReviewCommand, ReviewStatus, SeenRight, Verdict};
use bailiwick_rpc::api::{ReviewReply, ReviewRequest};

/// The commands of a change, and what it leaves out.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batched {
    pub commands: Vec<Command>,
    pub warnings: Vec<String>,
}

/// Why a selection cannot be decided.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SelectionError {
    #[error("review `{0}` is closed, and cannot change: open a new review")]
    Closed(ReviewId),
    #[error(
        "`{target}` matches no right in review `{id}` that you can decide on: `review show {id}` \
         lists them, and your own rights are reviewed by someone else"
    )]
    NoMatch { id: ReviewId, target: Target },
}

impl SelectionError {
    /// The code with which the cluster would reject the decision.
    pub fn rejection_code(&self) -> &'static str {
        match self {
            Self::Closed(_) => "review_closed",
            Self::NoMatch { .. } => "right_not_held",
        }
    }
}

/// Reads pages at one revision until there are `limit` items, and joins them. `next` then tells
/// whether more may follow.
pub async fn read<E, Reply: Future<Output = Result<ReviewReply, E>>>(
    page: impl Fn(ReviewRequest) -> Reply,
    mut request: ReviewRequest,
    limit: usize,
) -> Result<ReviewReply, E> {
    // The filter on usage thins out the pages, so it reads full ones.
    let is_thinned = request.filter.unused_days.is_some();
    let wanted = |found: usize| if is_thinned { 0 } else { limit.saturating_sub(found).max(1) };
    request.max = wanted(0);
    let mut all = page(request.clone()).await?;
    while all.next.is_some() && all.page.items.len() < limit {
        (request.cursor, request.max) = (all.next.take(), wanted(all.page.items.len()));
        let reply = page(request.clone()).await?;
        all.page.items.extend(reply.page.items);
        all.next = reply.next;
        all.usage_since = all.usage_since.max(reply.usage_since);
        all.has_usage_gaps |= reply.has_usage_gaps;
    }
    Ok(all)
}

/// Decides the items that `filter` has selected. An earlier decision is replaced only if a target
/// names that very right.
pub fn decide(
    org: &OrgCode,
    id: &ReviewId,
    verdict: Verdict,
    filter: &ItemFilter,
    selected: &ReviewReply,
    comment: Option<&str>,
) -> Result<Batched, SelectionError> {
    if selected.page.summary.as_ref().is_some_and(|it| it.review.status != ReviewStatus::Open) {
        return Err(SelectionError::Closed(id.clone()));
    }
    let mut held = BTreeMap::<&UserId, Vec<&ReviewItem>>::new();
    for item in selected.page.items.iter().filter(|item| item.right.is_held()) {
        held.entry(&item.user).or_default().push(item);
    }
    let is_narrowed =
        filter.right.is_some() || filter.unused_days.is_some() || !filter.text.is_empty();
    let mut named = BTreeSet::new();
    for target in &filter.targets {
        let items = held.get(&target.user).into_iter().flatten();
        let matching: Vec<_> = items.filter(|item| target.includes(item)).collect();
        if matching.is_empty() && !is_narrowed {
            return Err(SelectionError::NoMatch { id: id.clone(), target: target.clone() });
        }
        if target.right.is_some() {
            named.extend(matching.iter().map(|item| item.target()));
        }
    }
    let is_wanted =
        |item: &&ReviewItem| item.right.decision.is_none() || named.contains(&item.target());
    let is_blocked = |item: &&ReviewItem| {
        item.is_own || (verdict == Verdict::Revoked && item.directory.is_some())
    };
    let (mut skipped, mut items): (Vec<&ReviewItem>, Vec<&ReviewItem>) =
        held.into_values().flatten().filter(is_wanted).partition(is_blocked);
    // If nothing else remains, the cluster rejects them and gives its reason.
    if items.is_empty() {
        items = std::mem::take(&mut skipped);
    }
    let comment: Option<Arc<str>> = comment.filter(|it| !it.trim().is_empty()).map(Arc::from);
    let command = |batch: &[&ReviewItem]| {
        let rights = batch.iter().copied().map(SeenRight::from).collect();
        ReviewCommand::Decide { id: id.clone(), verdict, rights, comment: comment.clone() }
            .into_command(org)
    };
    let commands = items.chunks(REVIEW_RIGHTS_MAX).map(command).collect();
    Ok(Batched { commands, warnings: skip_warnings(&skipped) })
}

/// Closes a review, given all its items. The batches name those that are not stored as they are
/// now: the undecided ones, and those with a note on what happened after their decision.
pub fn close(org: &OrgCode, id: &ReviewId, items: &[ReviewItem]) -> Vec<Command> {
    let is_unstored = |it: &&ReviewItem| it.right.decision.is_none() || it.right.note.is_some();
    let unstored: Vec<SeenRight> = items.iter().filter(is_unstored).map(SeenRight::from).collect();
    let mut batches: Vec<&[SeenRight]> = unstored.chunks(REVIEW_RIGHTS_MAX).collect();
    let last = batches.pop().unwrap_or_default();
    let command = |batch: &[SeenRight], is_last: bool| {
        let undecided = batch.to_vec();
        ReviewCommand::Close { id: id.clone(), undecided, is_last }.into_command(org)
    };
    batches.into_iter().map(|batch| command(batch, false)).chain([command(last, true)]).collect()
}

/// Deletes the closed review whose first page is given.
pub fn delete(org: &OrgCode, id: &ReviewId, first: &ReviewReply) -> Vec<Command> {
    let users = first.page.summary.as_ref().map_or(0, |summary| summary.progress.users);
    let parts = users.div_ceil(REVIEW_USERS_MAX as u64).max(1);
    (0..parts)
        .map(|part| ReviewCommand::Delete { id: id.clone(), part }.into_command(org))
        .collect()
}

fn skip_warnings(skipped: &[&ReviewItem]) -> Vec<String> {
    let mut by_directory = BTreeMap::new();
    for item in skipped {
        let directory = item.directory.as_ref().filter(|_| !item.is_own);
        *by_directory.entry(directory).or_insert(0) += 1;
    }
    let mut warnings = Vec::new();
    for (directory, count) in by_directory {
        warnings.push(match directory {
            None => format!(
                "skipped {} of your own: another owner or a platform operator must review yours",
                counted(count, "right")
            ),
            Some(directory) => format!(
                "skipped {} that directory `{directory}` manages: revoke such memberships there",
                counted(count, "membership")
            ),
        });
    }
    warnings
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::ids::{Revision, Tick};
    use bailiwick_policy::review::{Decision, LastUse, Note, ReviewedRight};

    use super::*;

    fn item(user: &str, is_confirmed: bool, note: Option<Note>) -> ReviewItem {
        let (verdict, by, revision) = (Verdict::Confirmed, "user:ann".into(), Revision(7));
        let decision = Decision { verdict, by, at: Tick(1), revision, comment: None };
        let right = ReviewedRight {
            key: "role:media".parse().unwrap(),
            name: "Media".into(),
            places: Vec::new(),
            more_places: 0,
            until: None,
            details: "".into(),
            fingerprint: "f".into(),
            last_use: LastUse::Unknown,
            decision: is_confirmed.then_some(decision),
            note,
        };
        let (user, user_name) = (user.parse().unwrap(), user.into());
        ReviewItem { user, user_name, right, is_own: false, directory: None }
    }

    #[test]
    fn closing_names_undecided_rights_and_those_that_ended_after_their_confirmation() {
        let (org, id): (OrgCode, ReviewId) = ("acme".parse().unwrap(), "q4".parse().unwrap());
        let ended = Some(Note::Ended(Revision(7)));
        let items = [item("new", false, None), item("left", true, ended), item("kept", true, None)];
        let undecided = items.iter().take(2).map(SeenRight::from).collect();
        let expected = ReviewCommand::Close { id: id.clone(), undecided, is_last: true };
        assert_eq!(close(&org, &id, &items), [expected.into_command(&org)]);
    }
}
