//! Scopes that an org defines, and custom entities with four scopes each (AC-10 to AC-13). Defining
//! a scope changes nobody's access until a control, an application or an endpoint refers to it.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::ids::*;
use bailiwick_model::name::{Name, abbreviate};
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::platform::{Platform, ScopeLevel};
use bailiwick_model::scopes::{all, canonical, find, generated};
use bailiwick_model::state::{OrgState, State};

use crate::draft::Draft;
use crate::invariants::Transition;
use crate::names::KnownNames;
use crate::org as org_of;

/// The other spellings of the ends of generated scopes (AC-13).
const ALIASES: [&str; 2] = ["_read_own", "_manage_own"];

/// Defines a scope of the org. A name that exists in any tier, under either spelling, is refused.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ScopeId,
    description: &Arc<str>,
    own: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    check_unknown(&draft.state.platform, state, id)?;
    let scope = Scope {
        org: org.clone(),
        id: id.clone(),
        description: description.clone(),
        own,
        meta: draft.new_meta(),
    };
    draft.put(Object::Scope(Arc::new(scope)));
    Ok(())
}

fn check_unknown(platform: &Platform, org: &OrgState, id: &ScopeId) -> Result<(), Rejection> {
    match find(platform, org, &canonical(org, id)) {
        None => Ok(()),
        Some(_) => Err(Rejection::new(
            RejectionCode::ScopeExists,
            format!("scope `{id}` already exists: use it, or choose another name"),
        )),
    }
}

/// Creates a custom entity. Refused if the entity or one of its scopes exists, or if the platform
/// has a domain with that name.
pub(crate) fn create_entity(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &EntityId,
    name: &Name,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if state.entities.contains_key(id) {
        return Err(Rejection::new(
            RejectionCode::ScopeExists,
            format!("entity `{id}` already exists"),
        ));
    }
    draft.put(Object::Entity(Arc::new(Entity {
        org: org.clone(),
        id: id.clone(),
        name: name.clone(),
        meta: draft.new_meta(),
    })));
    Ok(())
}

/// Checks that the scopes of a new entity don't exist yet. Their names begin with the entity's id,
/// and the part before the first dot must not be a domain of the platform (AC-13).
fn check_entity_scopes_new(
    platform: &Platform,
    org: &OrgState,
    id: &EntityId,
) -> Result<(), Rejection> {
    let domain = id.as_str().split('.').next().unwrap_or_default();
    if platform
        .domains
        .iter()
        .any(|other| other.id.as_str() == id.as_str() || other.id.as_str() == domain)
    {
        let message = format!(
            "`{domain}` is a platform domain and cannot be used for an entity: choose another ID"
        );
        return Err(Rejection::new(RejectionCode::ScopeExists, message));
    }

    if let Some(scope) = platform.scopes.iter().find(|scope| scope.entity == *id) {
        let message = format!(
            "`{id}` is a platform entity, covered by scope `{}`: choose another ID",
            scope.id
        );
        return Err(Rejection::new(RejectionCode::ScopeExists, message));
    }

    if ScopeLevel::ALL.iter().any(|level| generated(id, *level).is_none()) {
        let message =
            format!("the scope names of entity `{id}` would be too long: choose a shorter ID");
        return Err(Rejection::new(RejectionCode::TextInvalid, message));
    }

    let spellings = ScopeLevel::ALL.iter().map(|level| level.suffix()).chain(ALIASES);
    let taken = spellings.filter_map(|end| format!("{id}.{id}{end}").parse::<ScopeId>().ok());
    let taken: Vec<ScopeId> = taken
        .filter(|scope| org.scopes.contains_key(scope) || platform.scope(scope.as_str()).is_some())
        .collect();
    let message =
        format!("entity `{id}` would create scopes that already exist: choose another ID");
    Rejection::new(RejectionCode::ScopeExists, message).if_any(taken)
}

/// Checks that nothing refers to the scopes that changes remove, and that nobody has those that
/// they create.
///
/// A scope that the platform has dropped stays in controls and applications without effect (AC-10).
/// Creating it again would give it to all who have them.
pub(crate) fn validate_use(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let mut removed = BTreeSet::new();
    let mut created = BTreeSet::new();
    for change in changes {
        match (&change.before, &change.after) {
            (Some(object), None) => removed.extend(defined_by(object)),
            (None, Some(object)) => created.extend(defined_by(object)),
            (Some(_), Some(_)) | (None, None) => {}
        }
    }

    // Few changes create or remove scopes, and the checks below read all endpoints.
    if removed.is_empty() && created.is_empty() {
        return Ok(());
    }
    check_no_imitation(org, &created)?;

    super::action_tables::check_unused(org, &removed)?;
    let message =
        "this change removes scopes that are in use: remove them from these objects first";
    check_unreferenced(org.new, &removed, message.to_owned())?;

    let message =
        "these objects still refer to a dropped scope of the same name: remove it from them first";
    Rejection::new(RejectionCode::ScopeInUse, message).if_any(holders(org.old, &created))
}

/// The scopes that an object defines.
fn defined_by(object: &Object) -> Vec<ScopeId> {
    match object {
        Object::Scope(scope) => vec![scope.id.clone()],
        Object::Entity(entity) => of_entity(&entity.id),
        _other => Vec::new(),
    }
}

/// Checks that a reader cannot mistake a new scope for another one.
fn check_no_imitation(org: Transition<'_>, new: &BTreeSet<ScopeId>) -> Result<(), Rejection> {
    if org.after.replays_version_1() {
        return Ok(());
    }

    let scopes = all(&org.after.platform, org.new);
    let known = KnownNames::new(scopes.iter().map(ScopeId::as_str));
    for id in new {
        if let Some(original) = known.imitated_by(id.as_str()) {
            let message = format!(
                "scope `{}` looks like `{}`, but has different characters: retype it, or choose \
                 another name",
                abbreviate(id.as_str()),
                abbreviate(original)
            );
            return Err(Rejection::new(RejectionCode::ScopeExists, message));
        }
    }
    Ok(())
}

/// The scopes that an entity brings.
fn of_entity(id: &EntityId) -> Vec<ScopeId> {
    ScopeLevel::ALL.into_iter().filter_map(|level| generated(id, level)).collect()
}

/// The controls and the applications that name any of these scopes.
fn holders(org: &OrgState, scopes: &BTreeSet<ScopeId>) -> impl Iterator<Item = String> {
    let names = |list: &[ScopeId]| list.iter().any(|id| scopes.contains(id));
    let controls = org
        .controls
        .values()
        .filter(move |control| names(&control.scopes))
        .map(|control| format!("access-control:{}", control.id));
    let applications = org
        .applications
        .values()
        .filter(move |application| names(&application.scopes))
        .map(|application| format!("application:{}", application.id));
    controls.chain(applications)
}

/// Returns scopes by their canonical names, sorted and without duplicates. Fails if one is unknown
/// (AC-11, AC-13). Scopes in `present` may no longer exist: they stay until they are removed.
pub(crate) fn resolve(
    state: &State,
    org: &OrgState,
    named: &[ScopeId],
    present: &[ScopeId],
) -> Result<Vec<ScopeId>, Rejection> {
    let all: BTreeSet<ScopeId> = named.iter().map(|id| canonical(org, id)).collect();
    let unknown =
        all.iter().filter(|id| find(&state.platform, org, id).is_none() && !present.contains(id));
    let unknown: Vec<&ScopeId> = unknown.collect();
    match unknown.as_slice() {
        [] => Ok(all.into_iter().collect()),
        [one] => Err(Rejection::new(
            RejectionCode::ScopeUnknown,
            format!("scope `{one}` not found: create it first"),
        )),
        several => {
            let message = format!("{} scopes not found: create them first", several.len());
            Err(Rejection::new(RejectionCode::ScopeUnknown, message).with_examples(several))
        }
    }
}

/// Removes a scope of the org that nothing refers to.
///
/// There is no `force`, because any automatic removal of references could be wrong. An endpoint
/// that needs all of several scopes would be easier to access without this one, and a control with
/// only this scope would become empty.
pub(crate) fn remove(draft: &Draft<'_>, org: &OrgCode, id: &ScopeId) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !state.scopes.contains_key(id) {
        return Err(match find(&draft.state.platform, state, &canonical(state, id)) {
            Some(_) => Rejection::new(
                RejectionCode::BuiltinImmutable,
                format!(
                    "scope `{id}` belongs to the platform or to an entity, and cannot be removed \
                     separately"
                ),
            ),
            None => Rejection::new(RejectionCode::ScopeUnknown, format!("scope `{id}` not found")),
        });
    }

    let message = format!("scope `{id}` is in use: remove it from these objects first");
    check_unreferenced(state, &BTreeSet::from([id.clone()]), message)
}

/// Removes a custom entity with its four scopes, if nothing refers to these. There is no `force`,
/// for the same reasons as in `remove`.
pub(crate) fn remove_entity(
    draft: &Draft<'_>,
    org: &OrgCode,
    id: &EntityId,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !state.entities.contains_key(id) {
        return Err(Rejection::new(
            RejectionCode::EntityUnknown,
            format!("entity `{id}` not found"),
        ));
    }

    let message =
        format!("scopes of entity `{id}` are in use: remove them from these objects first");
    check_unreferenced(state, &of_entity(id).into_iter().collect(), message)
}

/// Checks that no control, application or endpoint names one of these scopes.
fn check_unreferenced(
    org: &OrgState,
    scopes: &BTreeSet<ScopeId>,
    message: String,
) -> Result<(), Rejection> {
    let names = |list: &[ScopeId]| list.iter().any(|id| scopes.contains(id));
    let endpoints = org
        .endpoints
        .values()
        .filter(|endpoint| endpoint.routes.as_ref().is_some_and(|routes| names(&routes.scopes)));
    let all =
        holders(org, scopes).chain(endpoints.map(|endpoint| format!("endpoint:{}", endpoint.id)));
    Rejection::new(RejectionCode::ScopeInUse, message).if_any(all)
}

/// Checks that a new scope doesn't exist in any tier, and that an existing one hasn't changed which
/// instances it covers (AC-16).
pub(crate) fn validate(org: Transition<'_>, scope: &Scope) -> Result<(), Rejection> {
    match org.old.scopes.get(&scope.id) {
        Some(old) if old.own == scope.own => Ok(()),
        Some(_) => Err(Rejection::new(
            RejectionCode::ScopeExists,
            format!("the definition of scope `{}` cannot be changed", scope.id),
        )),
        None => check_unknown(&org.after.platform, org.old, &scope.id),
    }
}

/// Checks that the scopes of a new entity don't exist in any tier.
pub(crate) fn validate_entity(org: Transition<'_>, entity: &Entity) -> Result<(), Rejection> {
    if org.old.entities.contains_key(&entity.id) {
        Ok(())
    } else {
        check_entity_scopes_new(&org.after.platform, org.old, &entity.id)
    }
}
