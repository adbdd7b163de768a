//! Sets and removes local limits, and keeps the rules that are derived from them up to date (AC-30).
//!
//! Every other step of a plan writes rules as people wrote them. [`follow`] then adds what their
//! limits need, using the attachment to tell what it added before.

pub(crate) mod conversion;
pub(crate) mod files;
pub(crate) mod requests;
pub(crate) mod warnings;

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::access_rule::{AccessRule, RuleCommand, RuleTerms};
use bailiwick_model::codec::IdKind;
use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, OrgCode, RuleId};
use bailiwick_model::limits::{LOCAL_LIMITS_MAX, TICK_EXPIRIES_MAX};
use bailiwick_model::local_limits::{LimitCommand, LocalLimit, LocalLimits, copies, expand};
use bailiwick_model::moment::moment;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::not_found;
use bailiwick_model::object::{AttachmentValue, Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};

use super::rules::invalid;
use crate::Origin;
use crate::draft::Draft;
use crate::objects::list_items;
use crate::staff::exclusions::moved_places;
use crate::staff::user_groups::check_future_bounds;
use crate::staff::users;
use crate::workflow::deferred::Pending;

/// Sets or removes a place's limit.
pub(crate) fn plan(
    draft: &mut Draft<'_>,
    org: &OrgState,
    id: &RuleId,
    command: &LimitCommand,
    origin: Origin<'_>,
) -> Result<(), Rejection> {
    let now = draft.later(0);
    let rule = copies::general_rule(org, id, now).ok_or_else(|| not_found::rule(id))?;
    users::check_places_known(org, [command.place()])?;
    let command = &checked(draft, command)?;

    let mut limits = conversion::convert_copies(draft, org, &rule, command)?;
    let before = limits.clone();
    limits.apply(command, now);

    // A deferred command may be meant to follow another one, or have been overtaken by it.
    let is_deferred = matches!(origin, Origin::Scheduled(..) | Origin::Pending(_));
    let converts = before != org.local_limits(&rule.id).cloned().unwrap_or_default();
    if limits == before && !converts && !is_deferred {
        return Err(unchanged(&rule.id, command, &limits));
    }

    if let LimitCommand::Set(limit) = command {
        warn_of_schedules(draft, org, &rule.id, limit);
    }
    let target = AccessRule::object_id(&rule.org, &rule.id);
    draft.read(target.clone());
    draft.attach(&rule.org, target, AttachmentValue::Limits(limits));
    Ok(())
}

/// Expands each rule with limits that the draft's changes can affect.
pub(crate) fn follow(draft: &mut Draft<'_>, actor: &Actor) -> Result<(), Rejection> {
    let affected = affected_rules(draft.state, draft.changes());
    if affected.is_empty() {
        return Ok(());
    }

    let mut after = draft.state.clone();
    draft.changes().iter().for_each(|change| after.apply(change));
    let is_tick = after.clock != draft.state.clock;

    for (code, id) in &affected {
        // A tick only drops what has expired. It cannot be refused, so it may leave some of that.
        if !is_tick {
            expand_rule(draft, &mut after, code, id)
                .map_err(|fault| without_hidden_limits(draft.state, actor, code, fault))?;
        } else if draft.changes().len() < TICK_EXPIRIES_MAX {
            _ = expand_rule(draft, &mut after, code, id);
        }
    }
    Ok(())
}

/// A move by an admin can conflict with limits that they may not see.
fn without_hidden_limits(
    state: &State,
    actor: &Actor,
    org: &OrgCode,
    fault: Rejection,
) -> Rejection {
    if Viewer::of_actor(state, actor).is_none_or(|viewer| viewer.reads_all(state, org.as_str())) {
        return fault;
    }

    let message = "the move changes where local limits apply: ask an owner to make the change";
    Rejection::new(RejectionCode::DelegationExceedsOwn, message)
}

/// The rule as which people know each attachment of limits in some changes, and each derived rule.
pub(crate) fn written_ids(changes: &[Delta]) -> BTreeMap<ObjectId, ObjectId> {
    let mut ids = BTreeMap::new();
    for object in changes.iter().flat_map(|change| change.before.iter().chain(&change.after)) {
        let Some((org, (general, limits))) = object.org().zip(object.local_limits()) else {
            continue;
        };

        let derived = limits.derived.iter().map(|id| AccessRule::object_id(org, id));
        let parts = derived.chain([object.id()]);
        ids.extend(parts.map(|part| (part, AccessRule::object_id(org, &general))));
    }
    ids
}

/// Refuses a change of a derived rule, which the next expansion would reverse.
pub(crate) fn check_not_derived(org: &OrgState, id: &RuleId) -> Result<(), Rejection> {
    let Some(general) = org.derived_from(id.as_str()) else { return Ok(()) };
    let places = org.rules.get(id.as_str()).into_iter().flat_map(|rule| &rule.terms.at);

    let message = format!(
        "rule `{id}` is derived from the local limit of rule `{general}` at {}: change or remove \
         that limit instead, and in a policy file list it under `limits` instead of `rules`",
        list_items(places.map(ToString::to_string))
    );
    Err(Rejection::new(RejectionCode::RuleInvalid, message))
}

/// Refuses an exception of a place that has a limit. It could not be told from a derived one.
pub(crate) fn check_exceptions(
    org: &OrgState,
    id: &RuleId,
    written: &RuleTerms,
) -> Result<(), Rejection> {
    let limited = org.local_limits(id).map(LocalLimits::places).unwrap_or_default();
    let Some(place) = written.except.iter().find(|place| limited.contains(place)) else {
        return Ok(());
    };

    let fault = format!(
        "it cannot except {place}, which has a local limit: omit the exception, or remove the \
         limit first"
    );
    Err(invalid(id, fault))
}

/// Validates the attachment. Expanding it has checked the limits against their rule.
pub(crate) fn validate(target: &ObjectId, all: &LocalLimits) -> Result<(), Rejection> {
    let count = all.limits.len();
    if count > LOCAL_LIMITS_MAX {
        let message = format!(
            "`{target}` would have {count} local limits, but the maximum is {LOCAL_LIMITS_MAX}: \
             remove some, or give one limit to a zone or a concept"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    all.limits.iter().try_for_each(|limit| users::validate_bounds(limit.bounds))
}

/// Checks a new limit's period, and drops a start that has passed.
fn checked(draft: &mut Draft<'_>, command: &LimitCommand) -> Result<LimitCommand, Rejection> {
    let LimitCommand::Set(limit) = command else { return Ok(command.clone()) };
    check_future_bounds(draft, limit.bounds)?;
    Ok(LimitCommand::Set(limit.as_of(draft.later(0))))
}

fn unchanged(id: &RuleId, command: &LimitCommand, all: &LocalLimits) -> Rejection {
    let place = command.place();
    let own = all.filtered(|limit| limit.place == *place).limits;

    let message = match command {
        LimitCommand::Set(limit) => format!("the limit is already {limit}"),
        LimitCommand::Remove { .. } if own.is_empty() => {
            format!("rule `{id}` has no limit at {place}")
        }
        LimitCommand::Remove { .. } => format!(
            "rule `{id}` has no limit at {place} with that period: name that of {}",
            list_items(own)
        ),
    };
    Rejection::new(RejectionCode::LimitUnchanged, message)
}

/// Warns of the pending schedules that change limits within a new limit's place before it ends.
fn warn_of_schedules(draft: &mut Draft<'_>, org: &OrgState, id: &RuleId, limit: &LocalLimit) {
    let own = LimitCommand::Set(limit.clone());
    let mut schedules = Vec::new();
    for work in Pending::all(org) {
        let Pending::Schedule(_, schedule) = work else { continue };
        if let Mutation::Rule { id: named, request: RuleCommand::Limit(other), .. } =
            work.mutation()
            && other != own
            && org.written_id(&named) == id
            && limit.place.may_meet(org, other.place())
            && (limit.place == *other.place() || !other.place().covers(org, &limit.place))
            && limit.bounds.not_after.is_none_or(|end| schedule.due < end)
        {
            schedules.push(format!(
                "{} at {} on {}",
                work.id(),
                other.place(),
                moment(schedule.due)
            ));
        }
    }

    if !schedules.is_empty() {
        let schedules = list_items(schedules);
        draft.warn(format!("these schedules can override the limit of {limit}: {schedules}"));
    }
}

/// The rules that have or get limits, and whose expansion some changes can affect.
fn affected_rules(state: &State, changes: &[Delta]) -> BTreeSet<(OrgCode, RuleId)> {
    let mut changed = BTreeSet::new();
    let mut rearranged = BTreeSet::new();
    for change in changes {
        match change.object() {
            Some(Object::Rule(_) | Object::Attachment(_)) => changed.extend(change.id()),
            Some(Object::Clock(clock)) => changed.extend(state.flipping(clock.tick).cloned()),
            Some(Object::Store(_) | Object::Zone(_) | Object::Concept(_))
                if change.after.is_none()
                    || !moved_places(std::slice::from_ref(change)).is_empty() =>
            {
                rearranged.extend(change.org());
            }
            _other => {}
        }
    }

    let mut rules = BTreeSet::from_iter(changed.iter().filter_map(|id| limited_rule(state, id)));
    for org in rearranged.into_iter().filter_map(|code| state.orgs.get(code)) {
        rules.extend(org.all_local_limits().map(|(id, _)| (org.org.org.clone(), id.clone())));
    }
    rules
}

/// The rule with limits that an object is, belongs to, or is derived from.
fn limited_rule(state: &State, id: &ObjectId) -> Option<(OrgCode, RuleId)> {
    let org = state.orgs.get(id.org()?)?;
    let rule = match id.classify() {
        IdKind::Rule(rule) => {
            Some(org.written_id(&rule).clone()).filter(|it| org.local_limits(it).is_some())?
        }
        IdKind::Attachment(_, target) => match target.classify() {
            IdKind::Rule(rule) => rule,
            _other => return None,
        },
        _other => return None,
    };
    Some((org.org.org.clone(), rule))
}

/// Expands one rule. `after` is the result of the draft, and is kept so.
fn expand_rule(
    draft: &mut Draft<'_>,
    after: &mut State,
    code: &OrgCode,
    id: &RuleId,
) -> Result<(), Rejection> {
    let (Some(old), Some(new)) = (draft.state.orgs.get(code), after.orgs.get(code)) else {
        return Ok(());
    };
    let Some(mut limits) = new.local_limits(id).cloned() else { return Ok(()) };
    limits.limits.retain(|limit| limit.place.is_known(new) || !limit.place.is_known(old));

    let rewrites = expand(new, id, limits, after.clock, &draft.new_meta())
        .map_err(|fault| invalid(id, fault))?;
    after.rewrite(&rewrites);
    draft.rewrite(rewrites);

    // Readers of a commit tell the derived parts of its changes by the attachment.
    let is_part = |change: &Delta| {
        matches!(change.object(), Some(Object::Rule(rule))
            if rule.org == *code && old.written_id(&rule.id) == id)
    };
    if draft.changes().iter().any(is_part) {
        draft.touch(&LocalLimits::object_id(code, id));
    }
    Ok(())
}
