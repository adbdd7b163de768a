//! The rules for the sub-modules that an organisation defines.

use bailiwick_model::ids::{ModuleId, ObjectId};
use bailiwick_model::limits::CUSTOM_MODULES_MAX;
use bailiwick_model::name::{abbreviate, check_text, fold, is_visible};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::{ADMINISTRATION, Actions};

use crate::invariants::Transition;
use crate::names::KnownNames;

/// Validates the custom sub-modules, if they have changed.
pub(crate) fn validate(org: Transition<'_>) -> Result<(), Rejection> {
    let old = org.old.custom_modules();
    let new = org.new.custom_modules();
    if old == new {
        return Ok(());
    }
    if new.len() > CUSTOM_MODULES_MAX {
        let message =
            format!("an organisation can have at most {CUSTOM_MODULES_MAX} custom sub-modules");
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let all = org.new.modules(&org.after.platform);
    for (id, offered) in new.iter().filter(|(id, offered)| old.get(*id) != Some(*offered)) {
        let folded = fold(id.as_str());
        let is_taken = org.after.platform.module(id.as_str()).is_some()
            || all.iter().any(|other| other.id != *id && fold(other.id.as_str()) == folded);

        let problem = match id.as_str().split_once('/') {
            _ if offered.is_empty() => "it must offer at least one action",
            _ if folded.starts_with(&fold(ADMINISTRATION)) => "this module is reserved",
            _ if is_taken => "another sub-module has this name: choose a different one",
            Some((module, name)) if is_part(module) && is_part(name) => continue,
            Some(_) | None => "expected MODULE/SUB-MODULE without a colon, such as `Till/Refunds`",
        };
        let message = format!("invalid sub-module `{id}`: {problem}");
        return Err(Rejection::new(RejectionCode::TextInvalid, message));
    }

    // Only new names are checked for their appearance: a stored one may be older than these rules.
    let ids = all.iter().map(|module| module.id.as_str());
    let known = KnownNames::new(ids.flat_map(|id| [id, module_of(id)]));
    for id in new.keys().filter(|id| !old.contains_key(*id)) {
        check_appearance(id.as_str(), &known).map_err(|problem| {
            let message = format!("invalid sub-module `{}`: {problem}", abbreviate(id.as_str()));
            Rejection::new(RejectionCode::TextInvalid, message)
        })?;
    }

    check_unused(org)
}

/// Whether a text can stand on one side of the slash in `MODULE/SUB-MODULE`.
fn is_part(text: &str) -> bool {
    !text.is_empty() && text.trim() == text && !text.contains(':')
}

/// Checks that a reader cannot mistake a new sub-module, or its module, for another one.
fn check_appearance(id: &str, known: &KnownNames<'_>) -> Result<(), String> {
    check_text(id).map_err(|why| format!("it {why}"))?;
    if !id.splitn(2, '/').all(is_visible) {
        return Err("the module and the sub-module must have visible names".to_owned());
    }

    let original = known.imitated_by(id).or_else(|| known.imitated_by(module_of(id)));
    original.map_or(Ok(()), |original| {
        Err(format!(
            "it looks like `{original}`, but has different characters: retype it, or choose \
             another name"
        ))
    })
}

fn module_of(id: &str) -> &str {
    id.split_once('/').map_or(id, |(module, _)| module)
}

/// Rejects the removal of an action that a permission set or an endpoint still names.
fn check_unused(org: Transition<'_>) -> Result<(), Rejection> {
    let platform = &org.after.platform;
    let is_withdrawn = |module: &ModuleId, actions: Actions| {
        let [had, has] = [org.old, org.new]
            .map(|it| it.offered(platform, module.as_str()).unwrap_or(Actions::empty()));
        (had - has).intersects(actions)
    };

    let code = || org.new.org.org.clone();
    let sets = org
        .new
        .sets
        .values()
        .filter(|set| set.grants.iter().any(|it| is_withdrawn(&it.module, it.actions)));
    let endpoints = org.new.endpoints.values().filter(|endpoint| {
        let mut permissions = endpoint.routes.iter().flat_map(|routes| &routes.permissions);
        permissions.any(|it| is_withdrawn(&it.module, it.action.into()))
    });
    let sets = sets.map(|set| ObjectId::Set(code(), set.id.clone()));
    let endpoints = endpoints.map(|endpoint| ObjectId::Endpoint(code(), endpoint.id.clone()));

    let message =
        "this change withdraws actions that are in use: remove them from these objects first";
    Rejection::new(RejectionCode::PermissionUnavailable, message).if_any(sets.chain(endpoints))
}
