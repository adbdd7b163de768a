//! Finds users and applications whose decisions change, now or later, and combines those for whom
//! the same changes. Users who are alike in what a change concerns are evaluated once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::{ApplicationId, ObjectId, OrgCode, UserId};
use bailiwick_model::object::{Delta, User};
use bailiwick_model::report::entitlements::Entitlement;
pub use bailiwick_model::report::impact::PeopleRow;
use bailiwick_model::request::Subject;
use bailiwick_model::state::OrgState;

use super::actions::{Action, PlaceChanges};
use super::calls::Call;
use super::difference::{Compared, Comparer, Difference};
use super::hours::ChangedHours;
use super::losses::Loser;
use super::moves::{Moves, users_at_reopened_places};
use super::touched::Touched;
use super::{Notes, Omitted, Side, action_holders};

/// The subjects of each difference. The flag says whether the difference arises only later.
type Differences<'a> = BTreeMap<(bool, Difference), Subjects<'a>>;

/// The subjects of one row.
#[derive(Default)]
struct Subjects<'a> {
    users: Vec<&'a UserId>,
    applications: Vec<&'a ApplicationId>,
}

impl Subjects<'_> {
    /// Returns the subjects as `type:id`: the users by ID, then the applications.
    fn into_names(mut self) -> Vec<Arc<str>> {
        self.users.sort();
        let users = self.users.iter().map(|id| Subject::User(id.as_str()));
        let applications = self.applications.iter().map(|id| Subject::Application(id.as_str()));
        users.chain(applications).map(|subject| Arc::from(subject.to_string())).collect()
    }
}

/// Returns the rows of an org. Rows with the most subjects come first.
pub(super) fn rows(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    changes: &[&Delta],
    omitted: &mut Omitted,
    notes: &mut Notes,
) -> Vec<PeopleRow> {
    let orgs = [before.org, after.org];
    let mut moves = Moves::new(orgs, changes);
    let hours = ChangedHours::new(before, after, changes, &moves);
    let actions = Action::all(before, after);

    // Find the subjects whose assignments may grant something else. All other users hold the same
    // on both sides, so for them only the changed actions are compared.
    let mut touched = Touched::from_changes(before, after, calls, changes);
    if !moves.is_empty() || !hours.is_empty() || actions.iter().any(|action| action.is_edited) {
        moves.find_resized(orgs, changes);
        touched.users.extend(moves.affected_users(after.org));
    }

    let places = PlaceChanges { moves: &moves, hours: &hours };
    let mut changed = Vec::from_iter(&actions);
    changed.retain(|action| action.is_edited || action.rules().any(|rule| places.affect(rule)));

    // Divide the users into classes, each of which gains and loses the same.
    let mut classes = Vec::new();
    for users in alike_users(orgs, &touched.users) {
        classes.push((users, Compared::Everything));
    }
    if !changed.is_empty() {
        for users in action_holders::classes(after, &changed, places, &touched.users) {
            classes.push((users, Compared::ChangedActions));
        }
    }

    let comparer = Comparer {
        before: *before,
        after: *after,
        calls,
        places,
        actions: &actions,
        changed: &changed,
    };
    let differences = group_by_difference(&comparer, classes, &touched.applications, notes);

    // A place that reopens gets a `PlacesRow` instead of rows for its users. But the grants that
    // apply there again can narrow their lists.
    let other_users = &users_at_reopened_places(orgs, changes) - &touched.users;
    notes.narrowed_lists.extend(narrowed_lists(&comparer, &other_users));

    notes.administrators.extend(administrators(before.org, &differences));
    notes.losers.extend(losers(&before.org.org.org, &differences));

    let inexact = actions.iter().filter(|action| action.may_be_overstated());
    notes.overstated.extend(inexact.map(|action| action.name.clone()));
    sorted_rows(after, differences, omitted, notes)
}

/// Compares one user of each class, and each application. Adds their narrowed lists to `notes`.
fn group_by_difference<'a>(
    comparer: &Comparer<'_>,
    classes: Vec<(Vec<&'a UserId>, Compared)>,
    applications: &'a BTreeSet<ApplicationId>,
    notes: &mut Notes,
) -> Differences<'a> {
    let mut differences = Differences::new();
    for (users, compared) in classes {
        let Some(first) = users.first() else { continue };
        let effect = comparer.effect_on(Subject::User(first.as_str()), compared);
        notes.narrowed_lists.extend(effect.narrowed_lists);
        for difference in effect.differences {
            differences.entry(difference).or_default().users.extend(users.iter().copied());
        }
    }

    for id in applications {
        let effect = comparer.effect_on(Subject::Application(id.as_str()), Compared::Everything);
        notes.narrowed_lists.extend(effect.narrowed_lists);
        for difference in effect.differences {
            differences.entry(difference).or_default().applications.push(id);
        }
    }
    differences
}

/// Returns the users who gain an administrative right.
fn administrators(org_before: &OrgState, differences: &Differences<'_>) -> Vec<ObjectId> {
    let gaining = differences.iter().filter(|((_, it), _)| it.gains_administration(org_before));
    let users = gaining.flat_map(|(_, subjects)| &subjects.users);
    users.map(|id| ObjectId::User(org_before.org.org.clone(), UserId::clone(id))).collect()
}

/// Returns the users and applications who lose anything, once for each difference.
fn losers(org: &OrgCode, differences: &Differences<'_>) -> Vec<Loser> {
    let mut losers = Vec::new();
    for ((_, difference), subjects) in differences.iter().filter(|((_, it), _)| !it.lost.is_empty())
    {
        let users = subjects.users.iter().map(|id| ObjectId::User(org.clone(), UserId::clone(id)));
        let applications = subjects
            .applications
            .iter()
            .map(|id| ObjectId::Application(org.clone(), ApplicationId::clone(id)));

        let lost = Arc::new(BTreeSet::from_iter(difference.lost.iter().map(|it| it.what.clone())));
        losers.extend(users.chain(applications).map(|id| Loser { id, lost: lost.clone() }));
    }
    losers
}

/// Returns the lists that the change narrows for any of these users.
fn narrowed_lists(comparer: &Comparer<'_>, users: &BTreeSet<UserId>) -> BTreeSet<String> {
    let classes = alike_users([comparer.before.org, comparer.after.org], users);

    let mut lists = BTreeSet::new();
    for user in classes.iter().filter_map(|class| class.first()) {
        let effect = comparer.effect_on(Subject::User(user.as_str()), Compared::Everything);
        lists.extend(effect.narrowed_lists);
    }
    lists
}

/// Returns a row for each difference: immediate ones first, and then by the number of subjects.
fn sorted_rows(
    after: &Side<'_>,
    differences: Differences<'_>,
    omitted: &mut Omitted,
    notes: &mut Notes,
) -> Vec<PeopleRow> {
    let mut rows = Vec::new();
    for ((later, difference), subjects) in differences {
        let row = row(after.code, later, &difference, &subjects.into_names(), omitted);
        rows.push((row, difference));
    }
    rows.sort_by(|(a, _), (b, _)| {
        (a.later, b.subjects, &a.examples).cmp(&(b.later, a.subjects, &b.examples))
    });

    for (_, difference) in &rows {
        notes.examples.add_row(difference, &after.state.platform);
    }
    rows.into_iter().map(|(row, _)| row).collect()
}

/// Divides users into classes that have the same assignments, both before and after the change.
fn alike_users<'a>(orgs: [&OrgState; 2], users: &'a BTreeSet<UserId>) -> Vec<Vec<&'a UserId>> {
    let mut classes: BTreeMap<_, Vec<&UserId>> = BTreeMap::new();
    for id in users {
        let class = orgs.map(|org| org.users.get(id).map(|user| assignments(org, user)));
        classes.entry(class).or_default().push(id);
    }
    classes.into_values().collect()
}

fn row(
    org: Option<&OrgCode>,
    later: bool,
    Difference { lost, gained }: &Difference,
    subjects: &[Arc<str>],
    omitted: &mut Omitted,
) -> PeopleRow {
    PeopleRow {
        subjects: subjects.len() as u64,
        examples: omitted.examples(subjects),
        gained: gained.len() as u64,
        lost: lost.len() as u64,
        gained_examples: omitted.examples(actions_last(gained)),
        lost_examples: omitted.examples(actions_last(lost)),
        later,
        org: org.cloned(),
    }
}

/// The order of the examples in a digest, which must never change.
fn actions_last(all: &BTreeSet<Entitlement>) -> Vec<&Entitlement> {
    let mut sorted = Vec::from_iter(all);
    sorted.sort_by_key(|one| one.what.is_action());
    sorted
}

/// All that decisions read of a user.
fn assignments<'a>(org: &'a OrgState, user: &'a User) -> impl Ord {
    let more = user.more();
    (
        user.user_type,
        user.active,
        more.audience,
        &more.places,
        &more.groups,
        &more.sets,
        &more.roles,
        org.temporary_places(&user.id),
        org.attachments.placed_memberships(&user.id),
    )
}
