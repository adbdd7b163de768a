//! Hands each mutation to the function that computes its changes.

use bailiwick_model::command::Command;
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::outcome::{Rejection, RejectionCode};

use super::access::{catalogue, controls, groups, hours, platform, rules, scopes, trials};
use super::draft::Draft;
use super::identity::{applications, credential_terms, credentials, issuers, provision, sign_ins};
use super::staff::{
    exclusions, former_users, group_sets, may_assign, placed_memberships, reassignment, roles,
    sets, user_groups, users, widening,
};
use super::workflow::{proposals, reviews, schedules, undo};
use super::{
    Origin, audit_retention, compound, erasure, matrix_cells, orgs, places, policy_files, removals,
    time,
};

pub(super) fn plan(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
) -> Result<(), Rejection> {
    match submission.mutation {
        Mutation::Basic(command) => plan_basic(draft, submission, command),
        Mutation::Apply { org, changes } => policy_files::apply(draft, org, changes),
        Mutation::Revert { of, changes } => undo::revert(draft, *of, changes),
        Mutation::Propose { org, proposed, lasts_ms } => {
            proposals::propose(draft, submission, org, proposed, *lasts_ms)
        }
        Mutation::Compound { org, parts, edits } => {
            compound::plan(draft, submission, org, parts, edits)
        }
        Mutation::Expiring { command, until } => {
            plan_basic(draft, submission, command)?;
            credential_terms::set_expiry(draft, *until)
        }
        Mutation::Provision { org, request } => {
            provision::plan(draft, submission.actor, org, request)
        }
        Mutation::SetUsersActive { org, users, active, missing } => {
            users::set_active(draft, org, users, *active, *missing)
        }
        Mutation::SignIn { org, request, session } => sign_ins::plan(draft, org, request, *session),
        Mutation::EraseUser { org, id } => erasure::plan(draft, org, id),
        Mutation::ReadmitUser { org, identifier } => former_users::readmit(draft, org, identifier),
        Mutation::AssignGroupSets { org, request } => group_sets::assign(draft, org, request),
        Mutation::Rule { org, id, request } => rules::plan(draft, org, id, request, origin),
        Mutation::Hours { org, place, request } => hours::plan(draft, org, place, request),
        Mutation::PlaceMembers { org, request } => placed_memberships::plan(draft, org, request),
        Mutation::MayAssign { org, request } => may_assign::plan(draft, org, request),
        Mutation::EndTrial { org, request } => trials::end(draft, org, request),
        Mutation::EditCells { org, request } => matrix_cells::plan(draft, submission, org, request),
        Mutation::Widen { org, request } => widening::plan(draft, org, request),
        Mutation::Reassign { org, request } => reassignment::plan(draft, org, request),
        Mutation::Schedule { org, scheduled, due, time_zone } => {
            schedules::create(draft, submission, origin, org, scheduled, *due, time_zone.as_ref())
        }
        Mutation::CancelSchedule { org, id } => {
            schedules::cancel(draft, submission, origin, org, *id)
        }
        Mutation::RunSchedule { org, id } => schedules::run(draft, org, *id),
        Mutation::FailSchedule { org, id, failure } => schedules::fail(draft, org, *id, failure),
        Mutation::Review { org, request } => reviews::plan(draft, submission, origin, org, request),
        Mutation::RecordReview { org, id } => reviews::continue_recording(draft, org, id),
        Mutation::SetAuditRetention { days } => audit_retention::set(draft, *days),
        Mutation::PruneAudit { floor, newest } => audit_retention::prune(draft, *floor, *newest),
    }
}

fn plan_basic(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    command: &Command,
) -> Result<(), Rejection> {
    match command {
        Command::InitCluster { cluster, operator } => orgs::init_cluster(draft, cluster, operator)?,
        Command::CreateOrg { org, name, owner, owner_name } => {
            orgs::create(draft, org, name, owner, owner_name)?
        }
        Command::EditOrg { org, name } => orgs::edit(draft, org, name)?,
        Command::SetDefault { org, group, observe } => {
            orgs::set_default(draft, org, group.as_ref(), *observe)?
        }
        Command::Suspend { target } => orgs::set_active(draft, target, false)?,
        Command::Resume { target } => orgs::set_active(draft, target, true)?,
        Command::PutZones { org, rows, .. } => places::put_tree(draft, command, org, rows)?,
        Command::PutConcepts { org, rows, .. } => places::put_tree(draft, command, org, rows)?,
        Command::PutStores { org, mode, rows } => places::put_stores(draft, org, *mode, rows)?,
        Command::PutTills { org, mode, rows } => places::put_tills(draft, org, *mode, rows)?,
        Command::CreateResource { org, id, description } => {
            catalogue::create_resource(draft, org, id, description)?
        }
        Command::PutEndpoints { org, mode, rows } => {
            catalogue::put_endpoints(draft, org, *mode, rows)?
        }
        Command::SetStoresActive { org, stores, active } => {
            orgs::set_stores_active(draft, org, stores, *active)?
        }
        Command::MoveTill { org, store, till, to } => {
            removals::move_till(draft, org, store, till, to)?
        }
        Command::Remove { target, force } => {
            removals::remove(draft, target, *force)?;
            if *force {
                exclusions::forget_member(draft, submission.actor, target);
            }
            draft.can_be_undone()?;
        }
        Command::CreateGroup { org, name, description, grants } => {
            groups::create(draft, org, name, description, grants)?
        }
        Command::EditGroup { org, group, name, description, cells, widen } => {
            groups::edit(draft, org, group, name.as_ref(), description.as_ref(), cells, widen)?;
        }
        Command::DeactivateGroup { org, group } => groups::deactivate(draft, org, group)?,
        Command::ReactivateGroup { org, group } => groups::reactivate(draft, org, group)?,
        Command::Allocate { org, stores, tills, group, observe } => {
            groups::allocate(draft, org, stores, tills, group.as_ref(), *observe)?;
        }
        Command::PutAllocations { org, rows } => groups::put_allocations(draft, org, rows)?,
        Command::CreateCredential { id, label, kind, secret } => {
            credentials::create(draft, id, label, kind, secret)?
        }
        Command::RevokeCredential { id } => credentials::revoke(draft, id, submission.actor)?,
        Command::RetireNode { node } => orgs::retire_node(draft, *node)?,
        Command::RestoreCluster { incarnation, retired_nodes, operator } => {
            orgs::restore_cluster(draft, *incarnation, retired_nodes, operator.as_ref())?;
        }
        Command::CreateScope { org, id, description, own } => {
            scopes::create(draft, org, id, description, *own)?
        }
        Command::CreateEntity { org, id, name } => scopes::create_entity(draft, org, id, name)?,
        Command::CreateControl { org, name, description, audience, scopes } => {
            controls::create(draft, org, name, description, *audience, scopes)?;
        }
        Command::EditControl { org, control, name, description, verb, scopes, audience } => {
            let edit = controls::Edit {
                name: name.as_ref(),
                description: description.as_ref(),
                verb: *verb,
                scopes,
                audience: *audience,
            };
            controls::edit(draft, org, control, &edit)?;
        }
        Command::CreateUserGroup { org, name, description, audience } => {
            user_groups::create(draft, org, name, description, *audience)?;
        }
        Command::EditUserGroup { org, group, name, description } => {
            user_groups::edit(draft, org, group, name.as_ref(), description.as_ref())?;
        }
        Command::AssignControls { org, group, verb, controls, users } => {
            user_groups::assign_controls(draft, org, group, *verb, controls, users)?;
        }
        Command::AssignMembers { org, group, verb, users, bounds, applications } => {
            user_groups::assign_members(draft, org, group, *verb, users, *bounds, applications)?;
        }
        Command::PutUsers { org, mode, rows } => users::put(draft, org, *mode, rows)?,
        Command::CreateSet { org, name, description, grants, clone_of } => {
            sets::create(draft, org, name, description, grants, clone_of.as_ref())?;
        }
        Command::EditSet { org, set, name, description, grants } => {
            sets::edit(draft, org, set, name.as_ref(), description.as_ref(), grants)?;
        }
        Command::AssignSets { org, user, verb, sets, permissions } => {
            sets::assign(draft, org, user, *verb, sets, permissions)?
        }
        Command::AssignUserRoles { org, user, verb, roles } => {
            roles::assign_to_user(draft, org, user, *verb, roles)?
        }
        Command::CreateRole { org, id, name, description, rights } => {
            roles::create(draft, org, id, name, description, rights)?
        }
        Command::EditRole { org, role, name, description, verb, rights } => {
            roles::edit(draft, org, role, name.as_ref(), description.as_ref(), *verb, rights)?;
        }
        Command::CreateEndpointPrivilege { org, id } => {
            return Err(roles::no_endpoint_privilege(draft, org, id));
        }
        Command::RegisterApplication { .. } => applications::register(draft, command)?,
        Command::EditApplication { .. } => applications::edit(draft, command)?,
        Command::AssignRoles { org, application, verb, roles } => {
            applications::assign(draft, org, application, *verb, roles)?
        }
        Command::RotateKey { org, application, key, overlap_ms } => {
            applications::rotate_key(draft, org, application, key, *overlap_ms)?
        }
        Command::EditSettings { org, contact, least_privilege_registration, approval_required } => {
            users::edit_settings(
                draft,
                org,
                contact,
                *least_privilege_registration,
                *approval_required,
            )?;
        }
        Command::PutIssuer { org, issuer } => issuers::put(draft, org, issuer)?,
        Command::RemoveIssuer { org, issuer } => issuers::remove(draft, org, issuer)?,
        Command::BreakGlass { org, stores, group, lasts_ms } => {
            let reason = submission.reason.map(|reason| &**reason);
            time::break_glass(draft, org, stores, group, *lasts_ms, reason)?;
        }
        Command::Invite { org, user, id, secret, lasts_ms } => {
            users::invite(draft, org, user, id, secret, *lasts_ms)?
        }
        Command::RedeemInvitation { id, label, secret } => {
            users::redeem(draft, id, label, secret, submission.actor)?
        }
        Command::SetPlatform { platform } => platform::set(draft, platform)?,
        Command::Tick { to } => time::tick(draft, *to),
        Command::Apply { .. } | Command::Revert { .. } | Command::Propose { .. } => {
            let message = "the change is nested too deeply: submit it directly";
            return Err(Rejection::new(RejectionCode::WrongKind, message));
        }
        Command::Approve { org, proposal } => {
            proposals::approve(draft, submission, org, *proposal)?
        }
        Command::Decline { org, proposal } => {
            proposals::decline(draft, submission, org, *proposal)?
        }
        Command::Withdraw { org, proposal } => {
            proposals::withdraw(draft, submission, org, *proposal)?
        }
    }
    Ok(())
}
