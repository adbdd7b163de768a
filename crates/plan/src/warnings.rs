//! Collects the warnings of a plan.
//!
//! A warning about what a change does is derived here from the changed objects, so that it is the
//! same for a command, a file, an undo and a compound change. A command adds its own only to say
//! that it did less or more than was requested.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::out_of_reach;
use bailiwick_model::command::Actor;
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::object::Delta;
use bailiwick_model::state::State;

use super::access::{action_tables, groups, hours, limits, rules, trials};
use super::identity::{
    applications, directories, follower_keys, followers, issuer_options, issuers, sign_in_risks,
    sign_ins,
};
use super::invariants::Transition;
use super::places;
use super::staff::{
    exclusions, former_users, may_assign, periods, placed_memberships, sets, users,
};
use super::workflow::proposals;
use super::{Origin, Plan};

/// The command's own warnings, and those about its changes.
pub(super) fn of_plan(
    state: &State,
    Submission { actor, mutation, .. }: Submission<'_>,
    origin: Origin<'_>,
    plan: &Plan,
) -> Vec<Arc<str>> {
    match mutation {
        // Warnings name objects that the directory must not see.
        Mutation::Provision { .. } => return Vec::new(),
        Mutation::SignIn { request, .. } => {
            return sign_ins::warnings(state, request, &plan.changes);
        }
        _other => {}
    }

    let mut all = plan.warnings.clone();
    let Some(after) = &plan.after else { return deduplicated(all) };

    all.extend(proposals::warn_of_too_few_approvers(state, after, mutation));
    all.extend(users::warn_of_owner_resuming(state, actor, mutation));

    // A later part of a compound change can change the same objects again.
    if !matches!(origin, Origin::Part) {
        all.extend(of_changes(state, after, &plan.changes, actor));
        all.extend(former_users::warn_of_recreation(state, mutation, &plan.changes));
    }
    deduplicated(all)
}

/// Removes repeated warnings, which arise because an approved or scheduled change also brings those
/// of its own plan.
pub(super) fn deduplicated(mut warnings: Vec<Arc<str>>) -> Vec<Arc<str>> {
    let mut seen = BTreeSet::new();
    warnings.retain(|warning| seen.insert(warning.clone()));
    warnings
}

fn of_changes(before: &State, after: &State, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let written = &written_changes(changes);

    let mut all = Vec::new();
    all.extend(sign_ins::warn_of_own_end(before, after, actor));
    all.extend(out_of_reach::warnings(before, changes, actor));
    all.extend(out_of_reach::warn_of_lost_places(before, changes, actor));
    all.extend(periods::warnings(written, after.clock));
    all.extend(applications::warn_of_no_access(after, changes));
    all.extend(applications::warn_of_ineffective_groups(after, changes));
    all.extend(changes.iter().filter_map(super::attachments::warn_of_former_address));
    all.extend(issuers::warnings(changes));
    all.extend(followers::warnings(changes));
    all.extend(follower_keys::warn_of_retirement(changes));
    all.extend(exclusions::warn_of_violations(before, after, changes));
    all.extend(exclusions::warn_of_bypasses(before, after, changes, actor));
    all.extend(action_tables::warn_of_flaws(changes));
    all.extend(action_tables::warn_of_time_zones(before, after, changes));
    all.extend(issuer_options::warnings(before, after, changes));

    let Some(org) = Transition::of_changes(before, after, changes) else { return all };
    all.extend(groups::invalid_cell_warnings(org.old, org.new, changes));
    all.extend(groups::warn_of_cleared_default(org.old, org.new));
    all.extend(groups::warn_of_stores_without_group(after, org.new, changes));
    all.extend(trials::warnings(org, changes));
    all.extend(sets::no_effect::warnings(org.new, changes, after.clock));
    all.extend(rules::widening::warnings(org, written, actor));
    all.extend(rules::warnings(org, written, actor));
    all.extend(limits::warnings::warnings(org, written));
    all.extend(hours::warnings(org, written, actor));
    all.extend(may_assign::warnings(org.old, org.new, changes));
    all.extend(directories::warn_of_missing_external_ids(org, changes));
    all.extend(sign_in_risks::warnings(org, changes));
    all.extend(placed_memberships::warn_of_idle_places(org, changes));
    all.extend(placed_memberships::warnings(org, changes, actor));
    all.extend(places::warnings::of_divided_users(before, org, changes, actor));
    all
}
