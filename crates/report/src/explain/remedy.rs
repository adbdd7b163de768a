//! The smallest changes that would allow what was denied. Each is tried on a copy of the state
//! before it is offered, so that none is offered in vain.
//!
//! No remedy creates a store, a till or an endpoint: an unknown one is usually a typing error.

use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, sees_bundles, visible};
use bailiwick_decide::evaluate::people::named_place;
use bailiwick_decide::evaluate::{self, MatchedEndpoint, Trace, codes};
use bailiwick_model::access::{Class, Grant, Levels, Narrow};
use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::codec::Compound;
use bailiwick_model::command::{Actor, Command, Envelope, GroupRef};
use bailiwick_model::ids::{CredentialId, EndpointId, GroupId, ObjectId, RequestId, ResourceId};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::Name;
use bailiwick_model::object::{
    Cluster, Credential, CredentialKind, Delta, Endpoint, Group, GroupKind, Meta, Object, Secret,
    Store,
};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::platform::Platform;
use bailiwick_model::report::explain::Remedy;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::request::{Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State};
use bailiwick_plan::{Plan, plan};

use crate::impact;

/// Commands of a remedy at most: org, store, till, group and cell may each need one.
const STEPS_MAX: usize = 5;

/// Id of the credential with which remedies are tried. It only exists in the copy of the state, so
/// it can't conflict with a real one.
const TRIAL_CREDENTIAL: &str = "explain..";

/// A command, with a description.
pub struct Fix {
    pub command: Command,
    /// What the command does and whom it affects.
    pub text: String,
}

/// Returns the remedies that permit any of the requests. For each way to remove the first obstacle,
/// further commands are added until the request is permitted.
pub fn remedies(state: &State, requests: &[Request<'_>]) -> Vec<Remedy> {
    let mut sized: Vec<(Size, Remedy)> = Vec::new();
    for request in requests {
        sized.extend(
            fixes(state, request).into_iter().filter_map(|fix| follow(state, request, fix)),
        );
    }

    sized.sort_by_key(|(size, _)| *size);
    let mut remedies: Vec<Remedy> = sized.into_iter().map(|(_, remedy)| remedy).collect();
    remedies.dedup_by(|next, kept| next.commands == kept.commands);
    remedies
}

/// Turns a remedy that a viewer may not apply into a proposal. Returns `None` if they cannot
/// propose it, or if it involves an object that they do not see.
pub fn as_request(state: &State, viewer: &Viewer, remedy: &Remedy) -> Option<Remedy> {
    // A plan's reads do not list the bundles that it assigns.
    let rights = viewer.admin_rights(state)?;
    if !remedy.commands.iter().flat_map(named_bundles).all(|kind| sees_bundles(&rights, *kind)) {
        return None;
    }
    let org = remedy.commands.first()?.org()?.clone();
    let commands = remedy.commands.clone();
    let command = Compound { org: org.clone(), commands, attachments: Vec::new() }.into_command();
    let proposal = Command::Propose { org, command: Box::new(command), lasts_ms: None };
    try_as(state, viewer.credential.clone(), &proposal)?;
    let reads = try_as(&with_an_operator(state)?, TRIAL_CREDENTIAL.parse().ok()?, &proposal)?.reads;
    let is_hidden = |id: &ObjectId| {
        !matches!(id, ObjectId::Platform | ObjectId::Org(_) | ObjectId::Settings(_))
            && state.get(id).is_some()
            && !visible(viewer, state, id)
    };
    (!reads.iter().any(|(id, _)| is_hidden(id)))
        .then(|| Remedy { text: format!("propose to {}", remedy.text), commands: vec![proposal] })
}

/// Returns the kinds of bundles that the text of a fix with this command names.
#[expect(clippy::wildcard_enum_match_arm, reason = "fixes use few of the commands")]
fn named_bundles(command: &Command) -> &'static [AdminModule] {
    match command {
        Command::Resume { .. } => &[],
        Command::AssignSets { .. } => &[AdminModule::PermissionSets],
        Command::AssignMembers { .. } => &[AdminModule::UserGroups],
        Command::AssignControls { .. } => &[AdminModule::AccessControls, AdminModule::UserGroups],
        Command::AssignUserRoles { .. } | Command::AssignRoles { .. } => &[AdminModule::Roles],
        _ if matches!(Mutation::from(command), Mutation::PlaceMembers { .. }) => {
            &[AdminModule::UserGroups]
        }
        _ => &[AdminModule::AccessGroups],
    }
}

/// How much a remedy changes. Remedies are sorted by the fields in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Size {
    /// The rights that are lost, counted for each store, user and application.
    lost: u64,
    /// Whether the subject ends up in a group that also grants every future endpoint.
    is_wildcard: bool,
    /// The rights that are gained, counted in the same way.
    gained: u64,
    commands: usize,
}

impl Size {
    fn new(commands: usize, is_wildcard: bool, impact: &Impact) -> Self {
        let stores =
            impact.rows.iter().map(|row| (row.stores, row.endpoints_lost, row.endpoints_gained));
        let all =
            stores.chain(impact.people.iter().map(|row| (row.subjects, row.lost, row.gained)));
        let (lost, gained) = all.fold((0, 0), |sums, (count, lost, gained)| {
            (sums.0 + count * lost, sums.1 + count * gained)
        });
        Self { lost, is_wildcard, gained, commands }
    }
}

/// The access group of a request's subject.
fn group_of<'a>(state: &'a State, request: &Request<'_>) -> Option<&'a Arc<Group>> {
    let org = state.orgs.get(request.org)?;
    if let Subject::Application(id) = request.subject {
        return org.groups.get(org.applications.get(id)?.group.as_ref()?);
    }
    Some(org.effective_group(store_of(org, request)?)?.0)
}

/// Says what a remedy grants besides the requested access, if anything.
fn side_effects(impact: &Impact) -> String {
    let endpoints = impact.rows.iter().map(|row| (row.endpoints_gained, "other endpoint"));
    let most = endpoints.chain(impact.people.iter().map(|row| (row.gained, "other right"))).max();
    match most {
        Some((count @ 2.., noun)) => format!("; also grants {}", impact::counted(count - 1, noun)),
        Some(_) | None => String::new(),
    }
}

fn follow(state: &State, request: &Request<'_>, first: Fix) -> Option<(Size, Remedy)> {
    // Where a second person has to approve it, it helps all the same.
    let start = with_an_operator(&without_approval(state, request.org))?;
    let mut tried = start.clone();
    // A denied request is repaired by the group in force, whatever a trial would say afterwards.
    let ignores_trial = evaluate::decide(state, request).verdict() != Verdict::Permit
        && state.orgs.get(request.org).is_some_and(|org| trial_of(org, request).is_some());
    let is_repaired = |state: &State| {
        permits(state, request)
            || ignores_trial && evaluate::decide(state, request).verdict() == Verdict::Permit
    };

    let mut steps = Vec::new();
    let mut next = Some(first);
    while steps.len() < STEPS_MAX {
        let fix = next?;
        step(&mut tried, &fix)?;
        steps.push(fix);
        if is_repaired(&tried) {
            let steps = needed(&start, request, steps);
            let texts: Vec<&str> = steps.iter().map(|fix| fix.text.as_str()).collect();
            let mut after = start.clone();
            let changes: Vec<Delta> =
                steps.iter().filter_map(|fix| step(&mut after, fix)).flatten().collect();
            let impact = impact::impact(&start, &after, &changes);
            let size = Size::new(
                steps.len(),
                group_of(&after, request).is_some_and(|group| group.wildcard),
                &impact,
            );
            // Whatever is resumed only gets back what it had.
            let restores = steps.iter().all(|fix| matches!(fix.command, Command::Resume { .. }));
            let text = texts.join(", then ")
                + &if restores { String::new() } else { side_effects(&impact) };
            let commands = steps.into_iter().map(|fix| fix.command).collect();
            return Some((size, Remedy { text, commands }));
        }
        next = fixes(&tried, request).into_iter().next();
    }
    None
}

/// Makes a change on a copy of the state. `None` if it would be refused.
fn step(tried: &mut State, fix: &Fix) -> Option<Vec<Delta>> {
    let plan = try_as(tried, TRIAL_CREDENTIAL.parse().ok()?, &fix.command)?;
    plan.changes.iter().for_each(|change| tried.apply(change));
    Some(plan.changes)
}

fn try_as(state: &State, credential: CredentialId, command: &Command) -> Option<Plan> {
    let envelope = Envelope {
        request_id: RequestId::default(),
        actor: Actor::Credential(credential),
        proposed_at: state.tick,
        reads: Vec::new(),
        reason: None,
        job: None,
        command: command.clone(),
    };
    plan(state, &envelope, state.tick).ok()
}

fn permits(state: &State, request: &Request<'_>) -> bool {
    let decision = evaluate::decide(state, request);
    decision.verdict() == Verdict::Permit && decision.would_deny.is_none()
}

/// Leaves out memberships without which the request is permitted all the same. Other steps may be a
/// part of those after them.
fn needed(start: &State, request: &Request<'_>, mut steps: Vec<Fix>) -> Vec<Fix> {
    for at in (0..steps.len()).rev() {
        if !matches!(steps.get(at), Some(Fix { command: Command::AssignMembers { .. }, .. })) {
            continue;
        }
        let left = steps.remove(at);
        let mut tried = start.clone();
        let helps =
            steps.iter().all(|fix| step(&mut tried, fix).is_some()) && permits(&tried, request);
        if !helps {
            steps.insert(at, left);
        }
    }
    steps
}

/// Returns a copy of the state in which an organisation requires no approval.
pub fn without_approval(state: &State, org: &str) -> State {
    let mut copy = state.clone();
    if let Some(settings) =
        copy.orgs.get_mut(org).and_then(|it| Arc::make_mut(it).settings.as_mut())
    {
        Arc::make_mut(settings).approval_required = false;
    }
    copy
}

/// Returns a copy of the state with an additional platform operator, who may run every command.
fn with_an_operator(state: &State) -> Option<State> {
    let mut tried = state.clone();
    if tried.cluster.is_none() {
        let id = TRIAL_CREDENTIAL.into();
        tried.put(&Object::Cluster(Arc::new(Cluster {
            id,
            incarnation: 1,
            catalogue: 1,
            meta: Meta::default(),
            retired_nodes: Vec::new(),
        })));
    }
    tried.put(&Object::Credential(Arc::new(Credential {
        id: TRIAL_CREDENTIAL.parse().ok()?,
        label: TRIAL_CREDENTIAL.parse().ok()?,
        kind: CredentialKind::Operator,
        secret: Secret::TokenHash([0; 32]),
        revoked: false,
        meta: Meta::default(),
        bounds: Bounds::ALWAYS,
    })));
    Some(tried)
}

/// Returns the ways to remove the first obstacle. Those that affect the least come first.
fn fixes(state: &State, request: &Request<'_>) -> Vec<Fix> {
    let (decision, trace) = evaluate::evaluate(state, request);
    let Some(org) = trace.org else { return Vec::new() };
    if let Subject::User(_) | Subject::Application(_) = request.subject {
        // A suspended place must be resumed before any assignment can help.
        return match decision.reason {
            Reason::OrgSuspended => vec![resume_org(org)],
            Reason::StoreInactive => closing_place(org, request, &trace)
                .map(|place| reopen(org, &place))
                .into_iter()
                .collect(),
            _assignable => super::assign::fixes(state, org, request, &trace),
        };
    }
    match decision.would_deny.unwrap_or(decision.reason) {
        Reason::OrgSuspended => vec![resume_org(org)],
        Reason::StoreInactive => store_of(org, request)
            .and_then(|store| org.closed_by(store))
            .map(|place| reopen(org, &place))
            .into_iter()
            .collect(),
        Reason::TillSuspended => resume_till(org, request).into_iter().collect(),
        Reason::NoAccessGroup => {
            allocate(org, request).into_iter().chain(set_default(org, request)).collect()
        }
        Reason::ResourceNone
        | Reason::NeedsRead
        | Reason::NeedsWrite
        | Reason::EndpointExcluded => grants(org, request, decision.would_deny.is_some()),
        // The request is permitted, or no change to existing objects would permit it.
        _nothing_to_offer => Vec::new(),
    }
}

/// The access group that denies a request, or would.
#[derive(Clone, Copy)]
struct Denier<'a> {
    group: &'a Arc<Group>,
    /// Whether the group is on trial, or its store is open. No fix may then start to enforce it.
    is_observed: bool,
}

/// Returns the ways to give a store a missing grant.
fn grants(org: &OrgState, request: &Request<'_>, is_observed: bool) -> Vec<Fix> {
    let Some(store) = store_of(org, request) else { return Vec::new() };
    let group = if is_observed {
        org.observed_group(store).and_then(|id| org.groups.get(id))
    } else {
        org.effective_group(store).map(|(group, _)| group)
    };
    let Some(group) = group else { return Vec::new() };

    let denier = Denier { group, is_observed };
    let all = [
        admit(org, request, denier),
        edit_cell(org, request, denier),
        if is_observed { None } else { allocate(org, request) },
        copy_group(org, request, denier),
    ];
    all.into_iter().flatten().collect()
}

fn trial_of<'a>(org: &'a OrgState, request: &Request<'_>) -> Option<&'a GroupId> {
    org.trial_of(store_of(org, request)?)
}

fn resume_org(org: &OrgState) -> Fix {
    Fix {
        command: Command::Resume { target: ObjectId::Org(org.org.org.clone()) },
        text: format!("resume organisation `{}`", org.org.org),
    }
}

fn store_of<'a>(org: &'a OrgState, request: &Request<'_>) -> Option<&'a Arc<Store>> {
    codes(request.subject).and_then(|(store, _)| org.stores.get(store))
}

/// Returns the suspended place that blocks a user's or an application's request. If the request
/// names no place, considers each place at which a grant would apply, and chooses the one that needs
/// the fewest resumptions.
pub(super) fn closing_place(
    org: &OrgState,
    request: &Request<'_>,
    trace: &Trace<'_>,
) -> Option<Place> {
    let accepts_closed = true;
    let places: Vec<Place> = match request.context.place {
        Some(text) => named_place(org, text, accepts_closed).into_iter().collect(),
        None => {
            let attempts = trace.outcomes.iter().flat_map(|outcomes| &outcomes.attempts);
            attempts
                .filter(|attempt| attempt.reason == Reason::StoreInactive)
                .flat_map(|attempt| attempt.reach.places(org))
                .collect()
        }
    };

    let closed = places
        .iter()
        .filter_map(|place| Some((closing_count(org, place), org.place_closed_by(place)?)));
    closed.min_by_key(|(count, _)| *count).map(|(_, by)| by)
}

/// Returns how many suspended places close a place: itself and those above it.
fn closing_count(org: &OrgState, place: &Place) -> usize {
    let (zone, concept, active) = match place {
        Place::Org => (None, None, true),
        Place::Zone(code) => (Some(code), None, true),
        Place::Concept(code) => (None, Some(code), true),
        Place::Store(code) => org.stores.get(code).map_or((None, None, true), |store| {
            (store.zone.as_ref(), store.concept.as_ref(), store.active)
        }),
    };
    let zones = org
        .zones_above(zone)
        .filter(|code| org.zones.get(*code).is_some_and(|zone| zone.suspended));
    let concepts = org
        .concepts_above(concept)
        .filter(|code| org.concepts.get(*code).is_some_and(|concept| concept.suspended));
    zones.count() + concepts.count() + usize::from(!active)
}

fn reopen(org: &OrgState, place: &Place) -> Fix {
    Fix {
        command: Command::Resume { target: place.id(&org.org.org) },
        text: format!("resume {} `{}`", place.level(), place.code()),
    }
}

fn resume_till(org: &OrgState, request: &Request<'_>) -> Option<Fix> {
    let store = store_of(org, request)?;
    let till = codes(request.subject)?.1?.parse().ok()?;
    let till = org.tills.get(&(store.code.clone(), till))?;
    Some(Fix {
        command: Command::Resume {
            target: ObjectId::Till(till.org.clone(), till.store.clone(), till.code.clone()),
        },
        text: format!("resume till `{}/{}`", till.store, till.code),
    })
}

/// Returns the org's own endpoint that the request calls.
fn endpoint<'a>(org: &'a OrgState, request: &Request<'_>) -> Option<&'a Arc<Endpoint>> {
    // Endpoints of the platform have no cell, so they are left out.
    match MatchedEndpoint::find(Platform::blank(), org, request.method(), request.path()).ok()? {
        MatchedEndpoint::Own(endpoint) => Some(endpoint),
        MatchedEndpoint::Platform(_) => None,
    }
}

fn cell(org: &OrgState, request: &Request<'_>) -> Option<(ResourceId, Class, Levels)> {
    let endpoint = endpoint(org, request)?;
    Some((endpoint.resource.clone()?, endpoint.class, endpoint.needed()))
}

/// The active group that would permit the request. One that also grants what the `present` group
/// does comes first, then the one with the fewest grants, and a wildcard last of all.
fn permitting<'a>(
    org: &'a OrgState,
    request: &Request<'_>,
    present: Option<&Group>,
) -> Option<&'a Arc<Group>> {
    let endpoint = endpoint(org, request)?;
    let (resource, class, needed) = cell(org, request)?;
    let permits = |group: &Group| {
        group.levels(&resource, class).intersects(needed)
            && group.admits(&resource, class, &endpoint.id)
    };
    org.groups.values().filter(|group| group.active && permits(group)).min_by_key(|group| {
        let levels: u32 = group.grants.iter().map(|grant| grant.levels.bits().count_ones()).sum();
        (group.wildcard, present.is_some_and(|present| !covers(group, present)), levels, &group.id)
    })
}

/// Says which group is replaced, and whether something is lost by that.
pub(super) fn describe_replacement(group: &Group, present: Option<&Group>) -> String {
    present.map_or_else(String::new, |present| {
        let loses = if covers(group, present) { "" } else { ", which removes some current grants" };
        format!(" instead of `{}`{loses}", present.name)
    })
}

/// Returns whether a group grants all that another one does.
pub(super) fn covers(group: &Group, other: &Group) -> bool {
    let has = |grant: &Grant| {
        let cell = group.cell(&grant.resource, grant.class);
        cell.is_some_and(|cell| {
            cell.levels.contains(grant.levels)
                && (cell.narrow.is_none() || cell.narrow == grant.narrow)
        })
    };
    group.wildcard || !other.wildcard && other.grants.iter().all(has)
}

fn allocate(org: &OrgState, request: &Request<'_>) -> Option<Fix> {
    let store = store_of(org, request)?;
    let present = org.effective_group(store).map(|(present, _)| present);
    let group = permitting(org, request, present.map(|present| &**present))?;
    let instead = describe_replacement(group, present.map(|present| &**present));
    Some(Fix {
        command: Command::Allocate {
            org: store.org.clone(),
            stores: vec![store.code.clone()],
            tills: Vec::new(),
            group: Some(GroupRef::from(group.id.clone())),
            observe: false,
        },
        text: format!("allocate group `{}` to store `{}`{instead}", group.name, store.code),
    })
}

fn set_default(org: &OrgState, request: &Request<'_>) -> Option<Fix> {
    let group = permitting(org, request, None)?;
    let inheriting = org.members.get(&None).map_or(0, |members| members.stores);
    Some(Fix {
        command: Command::SetDefault {
            org: org.org.org.clone(),
            group: Some(GroupRef::from(group.id.clone())),
            observe: false,
        },
        text: format!(
            "set `{}` as the default group (affects {})",
            group.name,
            counted(inheriting)
        ),
    })
}

/// The lowest level that satisfies an endpoint.
fn least_level(needed: Levels) -> Levels {
    if needed.contains(Levels::R) { Levels::R } else { Levels::W }
}

/// Adds the missing level to a cell that covers the endpoint.
fn edit_cell(org: &OrgState, request: &Request<'_>, denier: Denier<'_>) -> Option<Fix> {
    let (resource, class, needed) = cell(org, request)?;
    let group = denier.group;
    if !group.admits(&resource, class, &endpoint(org, request)?.id) {
        return None;
    }

    let least = least_level(needed);
    let narrow = group.cell(&resource, class).and_then(|cell| cell.narrow.clone());
    let grant = Grant { levels: group.levels(&resource, class) | least, resource, class, narrow };
    let text = format!("set {} {} to {}", grant.resource, grant.class, grant.levels);
    put_cell(org, denier, grant, Vec::new(), &text)
}

/// Gives the store a copy of its group that also grants the request, and as little else as a cell
/// can.
fn copy_group(org: &OrgState, request: &Request<'_>, denier: Denier<'_>) -> Option<Fix> {
    let store = store_of(org, request)?;
    let endpoint = endpoint(org, request)?;
    let (resource, class, needed) = cell(org, request)?;
    let present = denier.group;
    if !present.admits(&resource, class, &endpoint.id) {
        return None;
    }

    let least = least_level(needed);
    let cell = match present.cell(&resource, class).filter(|cell| !cell.levels.is_empty()) {
        Some(cell) => Grant { levels: cell.levels | least, ..cell.clone() },
        None => Grant {
            resource,
            class,
            levels: least,
            narrow: Some(Narrow::Only(vec![endpoint.id.clone()])),
        },
    };
    let others =
        present.grants.iter().filter(|it| (&it.resource, it.class) != (&cell.resource, cell.class));

    let name: Name = format!("{} with {}", present.name, cell.resource).parse().ok()?;
    let added = if cell.narrow.is_some() {
        format!("`{}`", endpoint.id)
    } else {
        format!("{least} on {} {class}", cell.resource)
    };
    let action = if denier.is_observed { "put it on trial at" } else { "allocate it to" };
    let text = format!(
        "create group `{name}` as a copy of `{}` with {added}, and {action} store `{}`",
        present.name, store.code
    );

    let code = &store.org;
    let commands = vec![
        Command::CreateGroup {
            org: code.clone(),
            name: name.clone(),
            description: "".into(),
            grants: others.cloned().chain([cell.clone()]).collect(),
        },
        Command::Allocate {
            org: code.clone(),
            stores: vec![store.code.clone()],
            tills: Vec::new(),
            group: Some(GroupRef::from(name.as_str())),
            observe: denier.is_observed,
        },
    ];
    Some(Fix {
        command: Compound { org: code.clone(), commands, attachments: Vec::new() }.into_command(),
        text,
    })
}

/// Changes a cell so that it permits the endpoint, and no other one that it does not permit yet.
/// Returns `None` if [`edit_cell`] does just that.
fn admit(org: &OrgState, request: &Request<'_>, denier: Denier<'_>) -> Option<Fix> {
    let endpoint = endpoint(org, request)?;
    let (resource, class, needed) = cell(org, request)?;
    let present = denier.group.cell(&resource, class).cloned();
    let present = present.unwrap_or_else(|| Grant::whole(resource.clone(), class, Levels::empty()));

    let mut grant = Grant { narrow: widened(&present, &endpoint.id), ..present.clone() };
    if !present.levels.intersects(needed) {
        grant.levels |= least_level(needed);

        let mut endpoints = permitted(org, &present);
        let gains_others = permitted(org, &grant).len() > endpoints.len() + 1;
        if gains_others {
            endpoints.push(endpoint.id.clone());
            grant.narrow = Some(Narrow::Only(endpoints).in_order());
        } else if present.admits(&endpoint.id) {
            return None;
        }
    }

    let widen = if grant.narrow.is_none() { vec![(resource, class)] } else { Vec::new() };
    let text = format!("allow `{}` in {} {}", endpoint.id, grant.resource, grant.class);
    put_cell(org, denier, grant, widen, &text)
}

/// The narrowing of a cell once it also covers an endpoint.
fn widened(cell: &Grant, endpoint: &EndpointId) -> Option<Narrow> {
    match cell.narrow.clone()? {
        Narrow::Only(mut endpoints) => {
            endpoints.push(endpoint.clone());
            Some(Narrow::Only(endpoints).in_order())
        }
        Narrow::Except(mut endpoints) => {
            endpoints.retain(|id| id != endpoint);
            (!endpoints.is_empty()).then_some(Narrow::Except(endpoints))
        }
    }
}

/// The endpoints of the catalogue that a cell permits.
fn permitted(org: &OrgState, cell: &Grant) -> Vec<EndpointId> {
    let ids = org.resource_endpoints.get(&cell.resource).into_iter().flatten();
    let permits = |id: &&EndpointId| {
        org.endpoints.get(*id).is_some_and(|endpoint| {
            endpoint.is_of(cell) && cell.levels.intersects(endpoint.needed()) && cell.admits(id)
        })
    };
    ids.filter(permits).cloned().collect()
}

/// Replaces a cell of a group. Returns `None` for a built-in group.
fn put_cell(
    org: &OrgState,
    Denier { group, is_observed }: Denier<'_>,
    grant: Grant,
    widen: Vec<(ResourceId, Class)>,
    text: &str,
) -> Option<Fix> {
    let reach = match org.stores_explicit(&group.id) + org.stores_inherited(&group.id) {
        0 if is_observed => "on trial".to_owned(),
        stores => format!("affects {}", counted(stores)),
    };

    (group.kind == GroupKind::Custom).then(|| Fix {
        text: format!("{text} in group `{}` ({reach})", group.name),
        command: Command::EditGroup {
            org: group.org.clone(),
            group: GroupRef::from(group.id.clone()),
            name: None,
            description: None,
            cells: vec![grant],
            widen,
        },
    })
}

fn counted(stores: u64) -> String {
    if stores == 1 { "1 store".to_owned() } else { format!("{stores} stores") }
}
