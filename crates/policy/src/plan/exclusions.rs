//! The rules for exclusions. They are checked on the resulting objects, so every route is covered.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::invariants::Transition;
use super::objects::list_names;
use crate::limits::{EXCLUSION_MEMBERS_MAX, EXCLUSIONS_MAX};
use crate::model::exclusion::Exclusions;
use crate::model::ids::{ObjectId, Tick};
use crate::model::outcome::{NewerCode, Rejection};
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Grants, Stored};

/// Validates the exclusions if they have changed, or if a member may have been removed.
pub(super) fn validate(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let all = org.new.exclusions();
    let removes_bundle = |change: &Delta| {
        change.after.is_none()
            && matches!(
                change.before,
                Some(Stored::Set(_) | Stored::UserGroup(_) | Stored::Role(_))
            )
    };
    if all == org.old.exclusions() && !changes.iter().any(removes_bundle) {
        return Ok(());
    }
    let invalid = |message: String| Err(Rejection::new(NewerCode::ExclusionInvalid, message));
    if all.len() > EXCLUSIONS_MAX {
        return invalid(format!("an organisation can have at most {EXCLUSIONS_MAX} exclusions"));
    }
    let exists = |member: &&ObjectId| match member {
        ObjectId::Set(_, id) if org.after.platform.set(id.as_str()).is_some() => true,
        ObjectId::Role(_, id) if org.after.platform.role(id.as_str()).is_some() => true,
        custom => org.after.get(custom).is_some(),
    };
    for (id, exclusion) in all {
        let members = exclusion.members(&org.new.org.org);
        if !(2..=EXCLUSION_MEMBERS_MAX).contains(&members.len()) {
            return invalid(format!(
                "exclusion `{id}` must name between 2 and {EXCLUSION_MEMBERS_MAX} permission \
                 sets, user groups or roles"
            ));
        }
        if let Some(missing) = members.iter().find(|member| !exists(member)) {
            return invalid(format!(
                "exclusion `{id}` names `{missing}`, which would not exist: use the ID of an \
                 existing object, or remove it from the exclusion first"
            ));
        }
    }
    Ok(())
}

/// Rejects changes that give anyone a new conflict, or that extend one.
pub(super) fn check(
    before: &State,
    after: &State,
    changes: &[Delta],
    now: Tick,
) -> Result<(), Rejection> {
    for (old, new) in orgs(before, after, changes) {
        let all = new.exclusions();
        let mut added = Vec::new();
        for subject in affected(new, changes) {
            let has = new.conflicts(all, &subject, now);
            if !has.is_empty() {
                let had = old.conflicts(all, &subject, now);
                let fresh = has.into_iter().find(|it| !it.is_within(new, &had));
                added.extend(fresh.map(|conflict| (subject.clone(), conflict)));
            }
        }
        if let Some((_, first)) = added.first() {
            let subjects = added
                .iter()
                .filter(|(_, it)| it.is_between_same(first))
                .map(|(subject, _)| subject);
            let message =
                format!("{first}: take one away first, or let it end before the other starts");
            return Err(
                Rejection::new(NewerCode::ExclusionViolated, message).with_examples(subjects)
            );
        }
    }
    Ok(())
}

/// Names those who already violate a new or changed exclusion.
pub(super) fn warn_of_violations(
    before: &State,
    after: &State,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for (old, new) in orgs(before, after, changes) {
        for (id, exclusion) in new.exclusions() {
            if old.exclusions().get(id) == Some(exclusion) {
                continue;
            }
            let only = Exclusions::from([(id.clone(), exclusion.clone())]);
            let violations = new.violations(&only, after.tick).into_iter();
            let subjects: BTreeSet<String> = violations.map(|(it, _)| it.to_string()).collect();
            if !subjects.is_empty() {
                let names = list_names(&Vec::from_iter(subjects.iter().map(String::as_str)));
                let warning = format!(
                    "exclusion `{id}` is already violated by {names}: they keep their access until \
                     you take it away, and `lint` lists them"
                );
                warnings.push(warning.into());
            }
        }
    }
    warnings
}

/// The changed organisations that have exclusions, before and after.
fn orgs<'a>(
    before: &'a State,
    after: &'a State,
    changes: &[Delta],
) -> Vec<(&'a OrgState, &'a OrgState)> {
    let codes = BTreeSet::from_iter(changes.iter().filter_map(Delta::org));
    let sides =
        codes.into_iter().filter_map(|it| Some((&**before.orgs.get(it)?, &**after.orgs.get(it)?)));
    sides.filter(|(_, new)| !new.exclusions().is_empty()).collect()
}

/// The subjects whose conflicts the changes can add to.
fn affected(org: &OrgState, changes: &[Delta]) -> BTreeSet<ObjectId> {
    let (mut subjects, mut has_moves) = (BTreeSet::new(), false);
    for change in changes {
        match (&change.before, &change.after) {
            (_, Some(subject @ (Stored::User(_) | Stored::Application(_)))) => {
                subjects.insert(subject.id());
            }
            (_, Some(Stored::Attachment(attachment))) => {
                if let Grants::GroupSets(group, _) = attachment.grants() {
                    let members = org.group_users.get(group).into_iter().flatten();
                    subjects
                        .extend(members.map(|id| ObjectId::User(org.org.org.clone(), id.clone())));
                }
            }
            (Some(Stored::Store(old)), Some(Stored::Store(new))) => {
                has_moves |= (&old.zone, &old.concept) != (&new.zone, &new.concept);
            }
            (Some(_), Some(Stored::Zone(_) | Stored::Concept(_))) => has_moves = true,
            _other => {}
        }
    }
    let by_place = org.exclusions().values().filter(|it| has_moves && it.overlapping_places_only);
    subjects.extend(by_place.flat_map(|exclusion| exclusion.holders(org)));
    subjects
}
