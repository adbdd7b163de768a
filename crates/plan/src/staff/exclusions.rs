//! The rules for exclusions, which forbid holding certain bundles together. They are checked on the
//! resulting objects, so no kind of change bypasses them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::command::Actor;
use bailiwick_model::exclusion::{Bypass, BypassSearch, Conflict, Exclusions, Extents, Holder};
use bailiwick_model::group_sets::group_of_sets;
use bailiwick_model::ids::{ObjectId, Tick, UserGroupId, UserId};
use bailiwick_model::limits::{EXCLUSION_MEMBERS_MAX, EXCLUSIONS_MAX};
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Delta, Grants, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;

/// Validates the exclusions if they have changed, or if a member may have been removed.
pub(crate) fn validate(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let all = org.new.exclusions();
    if all.len() > EXCLUSIONS_MAX {
        return invalid(format!("an organisation can have at most {EXCLUSIONS_MAX} exclusions"));
    }

    for (id, exclusion) in all {
        let old = org.old.exclusions().get(id);
        if old == Some(exclusion) {
            continue;
        }

        let members = exclusion.members(&org.new.org.org);
        if !(2..=EXCLUSION_MEMBERS_MAX).contains(&members.len()) {
            return invalid(format!(
                "exclusion `{id}` must name between 2 and {EXCLUSION_MEMBERS_MAX} permission \
                 sets, user groups or roles"
            ));
        }

        // A member that the platform has dropped may stay.
        let mut added = members.iter().filter(|member| old.is_none_or(|old| !old.names(member)));
        if let Some(missing) = added.find(|member| !exists(org.after, member)) {
            return invalid(format!(
                "exclusion `{id}` names `{missing}`, which would not exist: use the ID of an \
                 existing object, or remove it from the exclusion first"
            ));
        }
    }
    check_no_member_removed(org, changes)
}

fn check_no_member_removed(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let all = org.new.exclusions();
    for removed in changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id) {
        if let Some((id, _)) = all.iter().find(|(_, exclusion)| exclusion.names(&removed))
            && !exists(org.after, &removed)
        {
            return invalid(format!(
                "exclusion `{id}` names `{removed}`, which would not exist: take it away from its \
                 holders instead, or have an owner edit the exclusion or force the removal"
            ));
        }
    }
    Ok(())
}

fn exists(state: &State, member: &ObjectId) -> bool {
    match member {
        ObjectId::Set(_, id) if state.platform.set(id.as_str()).is_some() => true,
        ObjectId::Role(_, id) if state.platform.role(id.as_str()).is_some() => true,
        custom => state.get(custom).is_some(),
    }
}

fn invalid(message: String) -> Result<(), Rejection> {
    Err(Rejection::new(RejectionCode::ExclusionInvalid, message))
}

/// Takes an object that is removed by force out of the exclusions, if the actor may edit them. An
/// exclusion with only one member left is removed too.
pub(crate) fn forget_member(draft: &mut Draft<'_>, actor: &Actor, member: &ObjectId) {
    let state = draft.state;
    let Some(org) = member.org().and_then(|code| state.orgs.get(code)) else { return };
    let code = &org.org.org;
    if !Viewer::of_actor(state, actor).is_some_and(|it| it.sees_all(state, code.as_str())) {
        return;
    }

    let mut all = org.exclusions().clone();
    for (id, exclusion) in org.exclusions().iter().filter(|(_, it)| it.names(member)) {
        let rest = exclusion.without(member);
        if rest.members(code).len() < 2 {
            all.remove(id);
            draft.warn(format!("exclusion `{id}` needs `{member}`, so it is removed too"));
        } else {
            all.insert(id.clone(), rest);
            draft.warn(format!("`{member}` is also removed from exclusion `{id}`"));
        }
    }

    let target = ObjectId::Org(code.clone());
    if all.is_empty() {
        draft.remove(&AttachmentKind::Exclusions.id(code, &target));
    } else {
        draft.attach(code, target, AttachmentValue::Exclusions(all));
    }
}

/// Rejects changes that give anyone a new conflict, or that extend one.
pub(crate) fn check(
    before: &State,
    after: &State,
    changes: &[Delta],
    now: Tick,
) -> Result<(), Rejection> {
    for (old, new) in orgs_with_exclusions(before, after, changes) {
        let moved = moved_places(changes);
        let mut subjects = affected_subjects(new, changes);
        if !moved.is_empty() {
            subjects.extend(new.exclusions().values().flat_map(|it| it.possible_violators(new)));
        }

        let mut refused: BTreeMap<Growth, Vec<ObjectId>> = BTreeMap::new();
        for subject in subjects {
            if let Some(growth) = find_growth(old, new, &subject, &moved, now) {
                refused.entry(growth).or_default().push(subject);
            }
        }
        if let Some((growth, subjects)) = refused.first_key_value() {
            return Err(growth.rejection().with_examples(subjects));
        }
    }
    Ok(())
}

/// What a change does to one subject's violations.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Growth {
    New(Conflict),
    Extended(Conflict),
}

impl Growth {
    fn rejection(&self) -> Rejection {
        let message = match self {
            Self::New(conflict) => {
                format!("{conflict}: take one away first, or let it end before the other starts")
            }
            Self::Extended(conflict) => format!(
                "{conflict}, and this change extends an existing violation to more places or a \
                 longer period: take one away first"
            ),
        };
        Rejection::new(RejectionCode::ExclusionViolated, message)
    }
}

/// Finds a conflict that a change creates or extends for a subject.
fn find_growth(
    old: &OrgState,
    new: &OrgState,
    subject: &ObjectId,
    moved: &[Place],
    now: Tick,
) -> Option<Growth> {
    let holder = Holder::find(new, subject)?;
    let has = Extents::new(new, holder, new.exclusions(), now);
    if has.is_empty() {
        return None;
    }
    let had =
        Extents::new(old, Holder::find(old, subject).unwrap_or_default(), new.exclusions(), now);

    // Only pairs that were forbidden before count: a change that adds an exclusion may also bring
    // holders who violate it, as applying an export does. The pairs are compared, not the
    // exclusions, so that renaming an exclusion is no way around it.
    let forbidden = holder.conflicts(new, old.exclusions(), now);
    let conflict = has
        .grown_since(&had, moved)
        .into_iter()
        .find(|grown| forbidden.iter().any(|it| it.members == grown.members))?;
    Some(if had.has(&conflict) { Growth::Extended(conflict) } else { Growth::New(conflict) })
}

/// Names those who already violate a new or changed exclusion.
pub(crate) fn warn_of_violations(
    before: &State,
    after: &State,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for (old, new) in orgs_with_exclusions(before, after, changes) {
        for (id, exclusion) in new.exclusions() {
            if old.exclusions().get(id) == Some(exclusion) {
                continue;
            }

            let only = Exclusions::from([(id.clone(), exclusion.clone())]);
            let violations = new.violations(&only, after.tick).into_iter();
            let subjects: BTreeSet<String> = violations.map(|(it, _)| it.to_string()).collect();
            if !subjects.is_empty() {
                let names = list_items(&subjects);
                let warning = format!(
                    "exclusion `{id}` is already violated by {names}: they keep their access until \
                     you take it away, and the lint report lists them"
                );
                warnings.push(warning.into());
            }
        }
    }
    warnings
}

/// Names those who gain the rights of two members of an exclusion without holding both members.
pub(crate) fn warn_of_bypasses(
    before: &State,
    after: &State,
    changes: &[Delta],
    actor: &Actor,
) -> Vec<Arc<str>> {
    let mut gained: BTreeMap<Bypass, Vec<ObjectId>> = BTreeMap::new();
    for (old, new) in orgs_with_exclusions(before, after, changes) {
        let subjects = possible_bypassers(new, changes);
        if subjects.is_empty() {
            continue;
        }

        let mut had = BypassSearch::new(before, old, new.exclusions(), after.tick);
        let mut has = BypassSearch::new(after, new, new.exclusions(), after.tick);
        for subject in subjects {
            let bypasses = has.find(&subject);
            if bypasses.is_empty() {
                continue;
            }
            for bypass in bypasses.difference(&had.find(&subject)) {
                gained.entry(bypass.clone()).or_default().push(subject.clone());
            }
        }
    }

    let mut warnings = Vec::new();
    for (bypass, subjects) in gained {
        let names = visible_names(after, actor, &subjects);
        let warning = format!(
            "{names} will have {bypass}, by other means: take one side away, or add what grants it \
             to the exclusion"
        );
        warnings.push(warning.into());
    }
    warnings
}

/// Lists subjects, without naming those that the actor does not see.
pub(crate) fn visible_names(state: &State, actor: &Actor, subjects: &[ObjectId]) -> String {
    const HIDDEN: &str = "subjects that you cannot see";
    let viewer = Viewer::of_actor(state, actor);
    let seen =
        subjects.iter().filter(|id| viewer.as_ref().is_some_and(|it| visible(it, state, id)));
    let seen: Vec<&ObjectId> = seen.collect();

    let names = list_items(&seen);
    match seen.len() {
        0 => HIDDEN.to_owned(),
        count if count < subjects.len() => format!("{names}, and {HIDDEN}"),
        _all => names,
    }
}

/// The changed organisations that have exclusions, before and after.
fn orgs_with_exclusions<'a>(
    before: &'a State,
    after: &'a State,
    changes: &[Delta],
) -> Vec<(&'a OrgState, &'a OrgState)> {
    let codes = BTreeSet::from_iter(changes.iter().filter_map(Delta::org));
    let sides =
        codes.into_iter().filter_map(|it| Some((&**before.orgs.get(it)?, &**after.orgs.get(it)?)));
    sides.filter(|(_, new)| !new.exclusions().is_empty()).collect()
}

/// Whether only the tests of a rule change, which cannot violate an exclusion.
fn changes_only_tests(old: &AccessRule, new: &AccessRule) -> bool {
    new.terms == RuleTerms { tests: new.terms.tests.clone(), ..old.terms.clone() }
}

/// The groups whose members can bypass an exclusion through the new tests of a rule. There are none
/// unless two groups have its action, so most edits examine no member.
fn groups_sharing_action(org: &OrgState, rule: &AccessRule) -> Vec<UserGroupId> {
    let RuleTerms { group, allow, .. } = &rule.terms;
    let is_separated = |id: &UserGroupId| {
        let member = ObjectId::UserGroup(rule.org.clone(), id.clone());
        org.exclusions().values().any(|exclusion| exclusion.names(&member))
    };

    let rules = org.rules.of_action(&allow.entity, &allow.action);
    let mut groups =
        Vec::from_iter(rules.map(|it| it.terms.group.clone()).filter(|it| it != group));
    if org.table_for(&allow.entity).is_some() {
        groups.extend(org.control_groups.values().flatten().cloned());
    }

    // A narrower rule makes others include it, and a wider one includes others.
    let includes_others = groups.iter().any(is_separated);
    groups.retain(|_| is_separated(group));
    groups.extend(includes_others.then(|| group.clone()));
    groups
}

/// The users and applications whose assignments or places the changes can add to.
fn affected_subjects(org: &OrgState, changes: &[Delta]) -> BTreeSet<ObjectId> {
    let mut users: BTreeSet<UserId> = BTreeSet::new();
    let mut groups: BTreeSet<UserGroupId> = BTreeSet::new();
    let mut applications = BTreeSet::new();
    for change in changes {
        match (&change.before, &change.after) {
            (_, Some(Object::User(user))) => _ = users.insert(user.id.clone()),
            (_, Some(Object::Application(it))) => _ = applications.insert(it.id.clone()),
            (Some(Object::UserGroup(old)), Some(Object::UserGroup(new)))
                if old.controls != new.controls =>
            {
                groups.insert(new.id.clone());
            }
            (Some(Object::Rule(old)), Some(Object::Rule(new))) if changes_only_tests(old, new) => {}
            (_, Some(Object::Rule(rule))) => _ = groups.insert(rule.terms.group.clone()),
            (_, Some(object)) | (Some(object), None) => {
                groups.extend(group_of_sets(object));
                if let Grants::TemporaryPlaces(user, _) | Grants::PlacedMemberships(user, _) =
                    object.attached_grants()
                {
                    users.insert(user.clone());
                }
            }
            (None, None) => {}
        }
    }
    users.extend(groups.iter().flat_map(|id| org.members_of(id)));

    let code = &org.org.org;
    let users = users.into_iter().map(|id| ObjectId::User(code.clone(), id));
    let applications = applications.into_iter().map(|id| ObjectId::Application(code.clone(), id));
    users.chain(applications).collect()
}

/// The users and applications to whom the changes can give further rights.
fn possible_bypassers(org: &OrgState, changes: &[Delta]) -> BTreeSet<ObjectId> {
    let code = &org.org.org;
    let mut subjects = affected_subjects(org, changes);
    let mut users: BTreeSet<UserId> = BTreeSet::new();
    let mut groups: BTreeSet<UserGroupId> = BTreeSet::new();
    for change in changes {
        match (&change.before, &change.after) {
            (Some(Object::Set(old)), Some(Object::Set(new))) if old.grants != new.grants => {
                users.extend(org.set_holders(&new.id));
            }
            (Some(Object::Control(old)), Some(Object::Control(new)))
                if old.scopes != new.scopes =>
            {
                groups.extend(org.control_groups.get(&new.id).into_iter().flatten().cloned());
            }
            (Some(Object::Role(old)), Some(Object::Role(new))) if old.rights != new.rights => {
                users.extend(org.role_users.get(&new.id).into_iter().flatten().cloned());
                let holders = org.role_applications.get(&new.id).into_iter().flatten();
                subjects.extend(holders.map(|id| ObjectId::Application(code.clone(), id.clone())));
            }
            (_, Some(Object::Rule(rule))) => {
                groups.extend(groups_sharing_action(org, rule));
            }
            _other => {}
        }

        match change.attachment_key() {
            Some((AttachmentKind::MayAssign, ObjectId::UserGroup(_, id))) => _ = groups.insert(id),
            Some((AttachmentKind::ActionTable, _)) if !org.rules.is_empty() => {
                groups.extend(org.control_groups.values().flatten().cloned());
            }
            _other => {}
        }
    }
    users.extend(groups.iter().flat_map(|id| org.members_of(id)));

    // A move can make separate places overlap.
    let depends_on_places = org.exclusions().values().any(|it| it.overlapping_places_only);
    if depends_on_places && !moved_places(changes).is_empty() {
        users.extend(users_assigned_in_trees(org));
    }
    subjects.extend(users.into_iter().map(|id| ObjectId::User(code.clone(), id)));
    subjects
}

/// The users with an assignment at a zone or a concept. Whether stores overlap with each other, or
/// with the org, does not depend on where they lie.
fn users_assigned_in_trees(org: &OrgState) -> Vec<UserId> {
    let mut users = Vec::new();
    for group in org.user_groups.keys() {
        if org.places_granted_by(group).flat_map(|(places, _)| places).any(is_zone_or_concept) {
            users.extend(org.members_of(group));
        }
    }

    for (id, placed) in org.attachments.all_placed_memberships() {
        let own = org.users.get(id).into_iter().flat_map(|user| &user.more().places);
        if placed.iter().map(|it| &it.place).chain(own).any(is_zone_or_concept) {
            users.push(id.clone());
        }
    }

    for user in org.set_users.values().flatten().filter_map(|id| org.users.get(id)) {
        if user.more().sets.iter().flat_map(|grant| &grant.places).any(is_zone_or_concept) {
            users.push(user.id.clone());
        }
    }
    users
}

fn is_zone_or_concept(place: &Place) -> bool {
    matches!(place, Place::Zone(_) | Place::Concept(_))
}

/// The places that get another parent, and with it other assignments.
pub(crate) fn moved_places(changes: &[Delta]) -> Vec<Place> {
    changes.iter().filter_map(moved_place).collect()
}

fn moved_place(change: &Delta) -> Option<Place> {
    match (change.before.as_ref()?, change.after.as_ref()?) {
        (Object::Store(old), Object::Store(new))
            if old.zone != new.zone || old.concept != new.concept =>
        {
            Some(Place::Store(new.code.clone()))
        }
        (Object::Zone(old), Object::Zone(new)) if old.parent != new.parent => {
            Some(Place::Zone(new.code.clone()))
        }
        (Object::Concept(old), Object::Concept(new)) if old.parent != new.parent => {
            Some(Place::Concept(new.code.clone()))
        }
        _unmoved => None,
    }
}
