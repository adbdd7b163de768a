//! Finds users and applications whose decisions change, now or later, and what changes for them.
//! Users with the same assignments are evaluated once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use crate::decide::evaluate::MatchedEndpoint;
use crate::decide::request::Subject;
use crate::model::ids::*;
use crate::model::object::*;
use crate::model::place::{Bounds, Place};
use crate::model::state::OrgState;
use crate::model::stored::{Delta, Grants, Stored};
use crate::report::actions::EntityWays;
use crate::report::entitlements::{Entitlement, Held};

use super::calls::Call;
use super::{Omitted, Side, among, prefix};

/// Users or applications with the same gains and losses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeopleRow {
    /// Number of these users or applications.
    pub subjects: u64,
    /// Some of them, as `type:id`.
    pub examples: Vec<Arc<str>>,
    /// Number of entitlements that each gains.
    pub gained: u64,
    /// Number of entitlements that each loses.
    pub lost: u64,
    /// Some of the entitlements gained.
    pub gained_examples: Vec<Entitlement>,
    /// Some of the entitlements lost.
    pub lost_examples: Vec<Entitlement>,
    /// Whether the access changes only later, when a time limit begins or ends.
    #[serde(default)]
    pub later: bool,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
}

impl PeopleRow {
    /// Describes the changes in sentences.
    pub fn lines(&self) -> Vec<String> {
        let later = if self.later { "later, " } else { "" };
        let mut lines = vec![format!(
            "{}{later}{}: {} gained, {} lost",
            prefix(self.org.as_ref()),
            among(&self.examples, self.subjects),
            self.gained,
            self.lost
        )];
        for (word, all, count) in
            [("lose", &self.lost_examples, self.lost), ("gain", &self.gained_examples, self.gained)]
        {
            let s = if self.subjects == 1 { "s" } else { "" };
            lines.extend(all.iter().map(|entitlement| format!("  {word}{s} {entitlement}")));
            let rest = count.saturating_sub(all.len() as u64);
            if rest > 0 {
                lines.push(format!("  {word}{s} {rest} more"));
            }
        }
        lines
    }
}

/// The entitlements lost, and those gained.
type Difference = (BTreeSet<Entitlement>, BTreeSet<Entitlement>);

/// Returns the rows of an org. Rows with the most subjects come first.
pub fn rows(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    changes: &[&Delta],
    omitted: &mut Omitted,
) -> Vec<PeopleRow> {
    let touched = Touched::by(before, after, calls, changes);
    let (old, new) = (before.org, after.org);
    let mut rows: BTreeMap<(bool, Difference), Vec<Arc<str>>> = BTreeMap::new();
    let mut note = |subject: Subject<'_>, differences: &[(bool, Difference)]| {
        differences
            .iter()
            .for_each(|one| rows.entry(one.clone()).or_default().push(subject.to_string().into()));
    };
    let mut judged = BTreeMap::new();
    for id in &touched.users {
        let subject = Subject::User(id.as_str());
        let alike = [old, new].map(|org| org.users.get(id).map(|user| assignments(org, user)));
        note(
            subject,
            judged
                .entry(alike)
                .or_insert_with(|| touched.differences(before, after, calls, subject)),
        );
    }
    for id in &touched.applications {
        let subject = Subject::Application(id.as_str());
        note(subject, &touched.differences(before, after, calls, subject));
    }
    let mut rows: Vec<PeopleRow> = rows
        .into_iter()
        .map(|((later, difference), subjects)| {
            row(after.code, later, &difference, &subjects, omitted)
        })
        .collect();
    rows.sort_by(|a, b| {
        (a.later, b.subjects, &a.examples).cmp(&(b.later, a.subjects, &b.examples))
    });
    rows
}

fn row(
    org: Option<&OrgCode>,
    later: bool,
    (lost, gained): &Difference,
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

/// One scope can give many actions, which would leave no room for other examples.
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
    )
}

/// Users and applications that changes may affect.
#[derive(Default)]
struct Touched {
    users: BTreeSet<UserId>,
    applications: BTreeSet<ApplicationId>,
    /// Places that have moved in the trees.
    moved: BTreeSet<Place>,
    /// The entities that have an action table with rows, or whose table changes.
    entities: BTreeSet<EntityId>,
}

/// Returns the users, groups or other objects that refer to something, before or after the change.
fn holders<'a, K: Ord, V: Ord + Clone>(
    sides: [&'a OrdMap<K, OrdSet<V>>; 2],
    of: &K,
) -> impl Iterator<Item = V> + use<'a, K, V> {
    sides.map(|side| side.get(of)).into_iter().flatten().flatten().cloned()
}

impl Touched {
    fn by(before: &Side<'_>, after: &Side<'_>, calls: &[Call<'_>], changes: &[&Delta]) -> Self {
        let (old, new) = (before.org, after.org);
        let mut touched = Self::default();
        let (mut all, mut catalogue) = (false, false);
        for object in
            changes.iter().filter_map(|change| change.after.as_ref().or(change.before.as_ref()))
        {
            match object {
                Stored::User(user) => touched.users.extend([user.id.clone()]),
                Stored::UserGroup(group) => {
                    touched.users.extend(holders([&old.group_users, &new.group_users], &group.id))
                }
                Stored::Control(control) => {
                    let groups = holders([&old.control_groups, &new.control_groups], &control.id);
                    touched.users.extend(
                        groups.flat_map(|group| {
                            holders([&old.group_users, &new.group_users], &group)
                        }),
                    );
                }
                Stored::Set(set) => touched
                    .users
                    .extend([old, new].into_iter().flat_map(|org| org.set_holders(&set.id))),
                Stored::Attachment(attachment) => match attachment.grants() {
                    Grants::GroupSets(group, _) => {
                        touched.users.extend(holders([&old.group_users, &new.group_users], group))
                    }
                    Grants::TemporaryPlaces(user, _) => touched.users.extend([user.clone()]),
                    Grants::Actions(_) | Grants::Modules(_) => all = true,
                    // These change how a subject is recognised, not what it may do. The plan warns
                    // of them instead.
                    Grants::Identity(_) | Grants::Tokens(_) => {}
                    Grants::Nothing => {}
                },
                Stored::Tombstone(_)
                | Stored::Record(_)
                | Stored::Erasure(_)
                | Stored::AuditRetention(_) => {}
                Stored::Role(role) => {
                    touched.users.extend(holders([&old.role_users, &new.role_users], &role.id));
                    touched.applications.extend(holders(
                        [&old.role_applications, &new.role_applications],
                        &role.id,
                    ));
                }
                Stored::Application(application) => {
                    touched.applications.extend([application.id.clone()])
                }
                Stored::Credential(credential) => {
                    if let CredentialKind::Application { application, .. } = &credential.kind {
                        touched.applications.extend([application.clone()]);
                    }
                }
                Stored::Group(group) => touched
                    .applications
                    .extend(holders([&old.group_applications, &new.group_applications], &group.id)),
                Stored::Store(store) => {
                    let place = |org: &OrgState| {
                        org.stores
                            .get(&store.code)
                            .map(|store| (store.zone.clone(), store.concept.clone()))
                    };
                    touched.moved.extend(
                        (place(old) != place(new)).then(|| Place::Store(store.code.clone())),
                    );
                }
                Stored::Zone(zone) => {
                    let parent =
                        |org: &OrgState| org.zones.get(&zone.code).map(|zone| zone.parent.clone());
                    for org in [old, new].into_iter().filter(|_| parent(old) != parent(new)) {
                        touched
                            .moved
                            .extend(org.zones_below(&zone.code).into_iter().map(Place::Zone));
                        touched.moved.extend(
                            org.stores_in(&Place::Zone(zone.code.clone()))
                                .into_iter()
                                .map(Place::Store),
                        );
                    }
                }
                Stored::Concept(concept) => {
                    let parent = |org: &OrgState| {
                        org.concepts.get(&concept.code).map(|concept| concept.parent.clone())
                    };
                    for org in [old, new].into_iter().filter(|_| parent(old) != parent(new)) {
                        touched.moved.extend(
                            org.concepts_below(&concept.code).into_iter().map(Place::Concept),
                        );
                        touched.moved.extend(
                            org.stores_in(&Place::Concept(concept.code.clone()))
                                .into_iter()
                                .map(Place::Store),
                        );
                    }
                }
                // With these, an application is let in without a key, or no longer.
                Stored::Settings(_)
                    if old.tokens_name_applications() != new.tokens_name_applications() =>
                {
                    touched.applications.extend(
                        [old, new].into_iter().flat_map(|org| org.applications.keys().cloned()),
                    );
                }
                Stored::Org(_) => all |= old.org.active != new.org.active,
                Stored::Endpoint(_) | Stored::Resource(_) => catalogue = true,
                Stored::Scope(_) | Stored::Entity(_) | Stored::Platform(_) | Stored::Clock(_) => {
                    all = true
                }
                Stored::Cluster(_)
                | Stored::Till(_)
                | Stored::Override(_)
                | Stored::Settings(_)
                | Stored::Proposal(_) => {}
            }
        }
        for (org, other) in [(old, new), (new, old)] {
            let tables = org.tables().filter(|(id, table)| {
                !table.rows.is_empty()
                    || other.attachments.action_table(&other.org.org, id) != Some(table)
            });
            touched.entities.extend(tables.map(|(id, _)| id.clone()));
        }
        // A place that is created, removed, opened or closed is reported as a place instead.
        let is_open =
            |org: &OrgState, place: &Place| place.is_known(org).then(|| org.is_place_open(place));
        touched.moved.retain(|place| is_open(old, place) == is_open(new, place));
        // If an endpoint has no other routes than its resource, only owners and holders of access
        // groups can call it.
        let for_people = |called: MatchedEndpoint<'_>| {
            matches!(called, MatchedEndpoint::Platform(_)) || called.routes().is_some()
        };
        let changed =
            calls.iter().filter(|call| !call.is_same()).flat_map(|call| [call.before, call.after]);
        let everybody = all || !touched.moved.is_empty() || changed.flatten().any(for_people);
        for org in [old, new].into_iter().filter(|_| everybody || catalogue) {
            let users =
                org.users.values().filter(|user| everybody || user.user_type == UserType::Owner);
            touched.users.extend(users.map(|user| user.id.clone()));
            let applications = org
                .applications
                .values()
                .filter(|application| everybody || application.group.is_some());
            touched.applications.extend(applications.map(|application| application.id.clone()));
        }
        touched
    }

    /// Returns how a subject's access changes, now and at each moment when one of its time limits
    /// begins or ends. Each difference is reported once.
    fn differences(
        &self,
        before: &Side<'_>,
        after: &Side<'_>,
        calls: &[Call<'_>],
        subject: Subject<'_>,
    ) -> Vec<(bool, Difference)> {
        let clock = before.state.clock.max(after.state.clock);
        let bounds = [before, after].into_iter().flat_map(|side| bounds(side, subject));
        let moments: BTreeSet<Tick> = bounds
            .flat_map(|bounds| bounds.moments().collect::<Vec<_>>())
            .filter(|moment| *moment > clock)
            .collect();
        let mut told = Difference::default();
        let mut all = Vec::new();
        for moment in [None].into_iter().chain(moments.into_iter().map(Some)) {
            let [was, is] = [before, after].map(|side| {
                let user = match subject {
                    Subject::User(id) => side.org.users.get(id),
                    Subject::Application(_) | Subject::Store(_) | Subject::Till(_) => None,
                };
                let user = user.map(|user| ObjectId::User(user.org.clone(), user.id.clone()));
                side.state.projected(moment.unwrap_or(side.state.clock), user)
            });
            let (lost, gained) =
                self.difference(&before.within(&was), &after.within(&is), calls, subject);
            let fresh = (&lost - &told.0, &gained - &told.1);
            if fresh != Difference::default() {
                all.push((moment.is_some(), fresh));
            }
            told.0.extend(lost);
            told.1.extend(gained);
        }
        all
    }

    fn difference(
        &self,
        before: &Side<'_>,
        after: &Side<'_>,
        calls: &[Call<'_>],
        subject: Subject<'_>,
    ) -> Difference {
        let [was, is] = [before, after].map(|side| Held::by_subject(side.state, side.org, subject));
        let owned = [&was, &is].map(|held| held.as_ref().is_some_and(|held| held.is_owner));
        if let [true, false] | [false, true] = owned {
            let [lost, gained] =
                owned.map(|owner| owner.then(Entitlement::everything).into_iter().collect());
            return (lost, gained);
        }
        let [facts_before, facts_after] = [&was, &is].map(|held| {
            let at = |held| self.moved.iter().flat_map(move |place| Held::facts_at(held, place));
            held.iter()
                .flat_map(|held| held.facts().into_iter().chain(at(held)))
                .collect::<BTreeSet<_>>()
        });
        let mut lost = BTreeSet::from_iter(self.missing(&facts_before, &facts_after, after.org));
        let mut gained = BTreeSet::from_iter(self.missing(&facts_after, &facts_before, before.org));
        for call in calls {
            let sides = [was.as_ref().zip(call.before), is.as_ref().zip(call.after)];
            let is_local = sides.iter().flatten().any(|(held, it)| held.has_local_privilege(it));
            let [could, can] = sides.map(|side| {
                let Some((held, called)) = side else { return BTreeSet::new() };
                let calls = held.endpoint(call.id, &called);
                let moved = self.moved.iter().take_while(|_| is_local);
                let mut all = BTreeSet::from_iter(moved.filter_map(|it| held.call_at(&calls, it)));
                all.extend(calls);
                all
            });
            lost.extend(self.missing(&could, &can, after.org));
            gained.extend(self.missing(&can, &could, before.org));
        }
        for entity in &self.entities {
            let could = EntityWays::new(before.state, before.org, was.as_ref(), entity);
            let can = EntityWays::new(after.state, after.org, is.as_ref(), entity);
            lost.extend(could.beyond(&can, &self.moved));
            gained.extend(can.beyond(&could, &self.moved));
        }
        // If something is now held at more places or with fewer obligations, nothing is lost.
        lost.retain(|one| !gained.iter().any(|now| now.covers(after.org, one)));
        // A scope that no longer gives access to its entity isn't a gain either.
        gained.retain(|one| {
            !lost.iter().any(|was| was.what != one.what && was.covers(after.org, one))
        });
        (lost, gained)
    }

    /// The entitlements that `others` lack. A store that moves into or out of a place with the same
    /// entitlement keeps it, although it is listed only on one side.
    fn missing<'a>(
        &'a self,
        all: &'a BTreeSet<Entitlement>,
        others: &'a BTreeSet<Entitlement>,
        org_of_others: &'a OrgState,
    ) -> impl Iterator<Item = Entitlement> {
        let is_kept = move |one: &Entitlement| {
            matches!(one.place, Place::Store(_))
                && self.moved.contains(&one.place)
                && others.iter().any(|other| other.covers(org_of_others, one))
        };
        all.difference(others).filter(move |one| !is_kept(one)).cloned()
    }
}

/// The bounds of all that a subject is assigned, and of an application's keys.
fn bounds(side: &Side<'_>, subject: Subject<'_>) -> Vec<Bounds> {
    match subject {
        Subject::User(id) => side.org.users.get(id).map_or_else(Vec::new, |user| {
            let more = user.more();
            let groups = more
                .groups
                .iter()
                .filter_map(|membership| side.org.user_groups.get(&membership.group));
            let controls = groups.flat_map(|group| group.controls.iter().map(|grant| grant.bounds));
            let own = more
                .groups
                .iter()
                .map(|membership| membership.bounds)
                .chain(side.org.sets_of(user).map(|set| set.bounds))
                .chain(side.org.temporary_places(&user.id).iter().map(|place| place.bounds));
            controls.chain(own).chain(more.roles.iter().map(|grant| grant.bounds)).collect()
        }),
        Subject::Application(id) => {
            side.org.applications.get(id).map_or_else(Vec::new, |application| {
                side.state
                    .keys_of(application)
                    .map(|key| key.bounds)
                    .chain(application.roles.iter().map(|grant| grant.bounds))
                    .collect()
            })
        }
        Subject::Store(_) | Subject::Till(_) => Vec::new(),
    }
}
