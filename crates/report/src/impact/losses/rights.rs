//! Compares what users and applications lose, apart from applications' endpoints, with usage marks.
//!
//! A mark says when a grant or a subject was last used, but not for what. So a loss is in use only
//! if a used grant is withdrawn, or if an active subject loses everything. Where a change takes
//! rights in any other way, such as by a rule, the subjects' activity is all that is known.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::evaluate::people::Principal;
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{AttachmentKind, Delta, Grants, Object, User};
use bailiwick_model::place::Place;
use bailiwick_model::report::calls::{Coverage, Gap};
use bailiwick_model::report::entitlements::What;
use bailiwick_model::report::impact::usage::{Evidence, Loss, LossUsage};
use bailiwick_model::report::usage::Used;
use bailiwick_model::report::wording::among;
use bailiwick_model::request::Subject;

use super::{Loser, Visibility};
use crate::cancel;
use crate::impact::Side;
use crate::usage::held_by;

/// Maximum number of withdrawn grants, and of losing users and applications, whose usage a preview
/// looks up.
// limits.md: requests
const MARKS_MAX: usize = 4_096;

/// The rights that the visible users and applications of an org lose.
#[derive(Default)]
pub(super) struct LostRights {
    withdrawn: Vec<Marked>,
    /// The subjects that are judged by their activity.
    subjects: Vec<(ObjectId, Marked)>,
    has_hidden_losers: bool,
    is_truncated: bool,
}

/// A grant or a subject that has a mark.
struct Marked {
    grant: Used,
    /// Whether all of it is lost.
    is_whole: bool,
    /// Since when it has certainly existed.
    since: Tick,
}

impl LostRights {
    pub(super) fn new(
        before: &Side<'_>,
        after: &Side<'_>,
        changes: &[&Delta],
        losers: &[&Loser],
        is_visible: &Visibility<'_>,
        reads_all: bool,
    ) -> Self {
        let losers = losers.iter().filter(|it| loses_unrecorded_right(it)).map(|it| &it.id);
        let (visible, hidden): (BTreeSet<&ObjectId>, BTreeSet<&ObjectId>) =
            losers.partition(|id| is_visible(id));

        let mut lost = Self { has_hidden_losers: !hidden.is_empty(), ..Self::default() };
        if visible.is_empty() {
            return lost;
        }

        let mut is_explained = changes.iter().all(|change| only_changes_grants(change));
        for (holder, since) in changed_holders(changes) {
            cancel::checkpoint();
            let is_subject = subject_of(&holder).is_some();
            if is_subject && (!visible.contains(&holder) || loses_everything(after, &holder)) {
                continue;
            }

            for marked in withdrawn(before, after, &holder, since) {
                // The mark of a bundle's grant also counts uses by other people, at other places.
                let place = place_of(&marked.grant).map(|place| place.id(&before.org.org.org));
                let is_shown = reads_all || (is_subject && place.is_none_or(|id| is_visible(&id)));
                is_explained &= is_shown;
                lost.withdrawn.extend(is_shown.then_some(marked));
            }
        }

        let is_explained = is_explained && !lost.withdrawn.is_empty();
        let unexplained =
            visible.into_iter().filter(|id| !is_explained || loses_everything(after, id));
        let subjects =
            unexplained.filter_map(|id| Some((id.clone(), activity(before, after, id)?)));
        lost.subjects = subjects.take(MARKS_MAX + 1).collect();

        lost.is_truncated = lost.withdrawn.len().max(lost.subjects.len()) > MARKS_MAX;
        lost.withdrawn.truncate(MARKS_MAX);
        lost.subjects.truncate(MARKS_MAX);
        lost
    }

    pub(super) fn is_empty(&self) -> bool {
        self.withdrawn.is_empty() && self.subjects.is_empty() && !self.has_hidden_losers
    }

    pub(super) fn grants(&self) -> Vec<Used> {
        let subjects = self.subjects.iter().map(|(_, marked)| marked);
        self.withdrawn.iter().chain(subjects).map(|marked| marked.grant.clone()).collect()
    }

    pub(super) fn assess(&self, marks: &[Option<Tick>], coverage: Coverage, usage: &mut LossUsage) {
        let (of_withdrawn, of_subjects) =
            marks.split_at_checked(self.withdrawn.len()).unwrap_or_default();
        for (marked, last) in self.withdrawn.iter().zip(of_withdrawn) {
            usage.losses.push(Loss {
                what: describe(&marked.grant),
                evidence: marked.evidence(*last, Evidence::PartlyLost, &coverage),
                last: *last,
                since: coverage.since.max(marked.since),
                ..Loss::default()
            });
        }
        usage.losses.extend(self.subject_losses(of_subjects, &coverage));

        let mut caveats = Vec::new();
        caveats.extend((!marks.is_empty()).then(|| coverage.describe(usage.now)));
        caveats.extend(self.has_hidden_losers.then(|| Gap::HiddenCallers.describe(usage.now)));
        caveats
            .extend(self.is_truncated.then(|| format!("only {MARKS_MAX} grants were looked up")));
        caveats.retain(|caveat| !usage.caveats.contains(caveat));

        // The clauses before these are about calls.
        if let Some(first) = caveats.first_mut().filter(|_| !usage.caveats.is_empty()) {
            *first = format!("for other rights, {first}");
        }
        usage.caveats.extend(caveats);
    }

    /// One loss for all subjects with the same evidence.
    fn subject_losses(&self, marks: &[Option<Tick>], coverage: &Coverage) -> Vec<Loss> {
        let mut losses: BTreeMap<Evidence, Loss> = BTreeMap::new();
        for ((id, marked), last) in self.subjects.iter().zip(marks) {
            let evidence = marked.evidence(*last, Evidence::Active, coverage);
            let loss =
                losses.entry(evidence).or_insert_with(|| Loss { evidence, ..Loss::default() });

            loss.last = loss.last.max(*last);
            loss.since = loss.since.max(coverage.since).max(marked.since);
            loss.subjects += 1;
            if loss.examples.len() < EXAMPLES_MAX {
                loss.examples.push(id.to_string().into());
            }
        }

        for loss in losses.values_mut() {
            loss.what = match loss.evidence {
                Evidence::Used => "all access".to_owned(),
                Evidence::Active => "lost rights".to_owned(),
                _no_use => {
                    let examples = std::mem::take(&mut loss.examples);
                    format!(
                        "the rights of {}",
                        among(&examples, std::mem::take(&mut loss.subjects))
                    )
                }
            };
        }
        losses.into_values().collect()
    }
}

impl Marked {
    /// `partial` is the evidence if it was used, but not all of it is lost.
    fn evidence(&self, last: Option<Tick>, partial: Evidence, coverage: &Coverage) -> Evidence {
        match last {
            Some(_) if self.is_whole => Evidence::Used,
            Some(_) => partial,
            None => Evidence::of_absence(coverage),
        }
    }
}

/// Whether a subject loses anything but the endpoints of an application, whose calls are recorded.
fn loses_unrecorded_right(loser: &Loser) -> bool {
    !matches!(loser.id, ObjectId::Application(..))
        || loser.lost.iter().any(|what| !matches!(what, What::Endpoint(_)))
}

/// Whether a change can take rights only by withdrawing grants that have marks.
fn only_changes_grants(change: &Delta) -> bool {
    fn standing(user: &User) -> impl PartialEq {
        (user.user_type, user.active, user.more().audience, &user.more().places)
    }

    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => standing(old) == standing(new),
        (Some(Object::UserGroup(old)), Some(Object::UserGroup(new))) => {
            old.audience == new.audience
        }
        (Some(Object::Control(old)), Some(Object::Control(new))) => old.audience == new.audience,
        (_, Some(Object::Attachment(it))) | (Some(Object::Attachment(it)), _) => {
            match it.grants() {
                Grants::GroupSets(..) | Grants::PlacedMemberships(..) | Grants::Identity(_) => true,
                Grants::Nothing => it.value.kind() != AttachmentKind::MayAssign,
                Grants::TemporaryPlaces(..)
                | Grants::Actions(_)
                | Grants::Modules(_)
                | Grants::Tokens(_) => false,
            }
        }
        _other => matches!(
            change.object(),
            Some(
                Object::User(_)
                    | Object::Application(_)
                    | Object::UserGroup(_)
                    | Object::Control(_)
                    | Object::Set(_)
                    | Object::Role(_)
                    | Object::Group(_)
                    | Object::Till(_)
                    | Object::Proposal(_)
                    | Object::Record(_)
                    | Object::Tombstone(_)
            )
        ),
    }
}

/// The objects that exist and are changed, each with its last edit. Its grants may be that new.
fn changed_holders(changes: &[&Delta]) -> BTreeMap<ObjectId, Tick> {
    let mut holders: BTreeMap<ObjectId, Tick> = BTreeMap::new();
    for object in changes.iter().filter_map(|change| change.before.as_ref()) {
        let edited = holders.entry(object.id().subject()).or_default();
        *edited = object.meta().updated_at.max(*edited);
    }
    holders
}

/// The grants that an object loses, or keeps only for another period or at other places.
fn withdrawn(before: &Side<'_>, after: &Side<'_>, holder: &ObjectId, since: Tick) -> Vec<Marked> {
    let [had, has] = [before, after].map(|side| held_by(side.state, side.org, holder));
    let remaining = BTreeSet::from_iter(has.iter().map(|(grant, ..)| grant));
    let affected = BTreeSet::from_iter(had.difference(&has).map(|(grant, ..)| grant));

    let marked =
        |grant: &Used| Marked { grant: grant.clone(), is_whole: !remaining.contains(grant), since };
    affected.into_iter().map(marked).collect()
}

/// Names a grant by `type:id` references, as the rest of a preview does.
fn describe(grant: &Used) -> String {
    match grant {
        Used::Owner(user) => format!("user:{user} as owner"),
        Used::Membership(user, group) => format!("user:{user} in user-group:{group}"),
        Used::Set(user, set, place) => format!("permission-set:{set} of user:{user} at {place}"),
        Used::UserRole(user, role) => format!("role:{role} of user:{user}"),
        Used::ApplicationRole(id, role) => format!("role:{role} of application:{id}"),
        Used::ApplicationScope(id, scope) => format!("scope {scope} of application:{id}"),
        Used::Control(group, id) => format!("access-control:{id} of user-group:{group}"),
        Used::GroupSet(group, set, place) => {
            format!("permission-set:{set} of user-group:{group} at {place}")
        }
        Used::Scope(control, scope) => format!("scope {scope} in access-control:{control}"),
        Used::Permission(set, permission) => format!("{permission} in permission-set:{set}"),
        Used::Right(role, right) => format!("privilege {right} in role:{role}"),
        never_withdrawn => never_withdrawn.to_string(),
    }
}

/// The place below the org that a grant of a user names.
fn place_of(grant: &Used) -> Option<&Place> {
    if let Used::Set(_, _, place) = grant {
        Some(place).filter(|it| **it != Place::Org)
    } else {
        None
    }
}

fn subject_of(id: &ObjectId) -> Option<(Subject<'_>, Used)> {
    match id {
        ObjectId::User(_, id) => Some((Subject::User(id.as_str()), Used::User(id.clone()))),
        ObjectId::Application(_, id) => {
            Some((Subject::Application(id.as_str()), Used::Application(id.clone())))
        }
        _no_subject => None,
    }
}

fn activity(before: &Side<'_>, after: &Side<'_>, id: &ObjectId) -> Option<Marked> {
    let (_, grant) = subject_of(id)?;
    let since = before.state.get(id)?.meta().created_at;
    Some(Marked { grant, is_whole: loses_everything(after, id), since })
}

/// Whether every check of a subject is denied after the change.
fn loses_everything(after: &Side<'_>, id: &ObjectId) -> bool {
    let org = after.org;
    let principal = subject_of(id).and_then(|(subject, _)| Principal::find(org, subject).ok());
    !org.org.active
        || principal
            .is_none_or(|it| it.check_active(after.state, org.tokens_name_applications()).is_err())
}
