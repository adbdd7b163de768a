//! Nobody gains administration or a working credential, loses a name or is removed, and no safeguard
//! goes, unless the preview's risk said so.
//!
//! The risk comes from the changed objects and the impact. This oracle reads neither: it asks
//! authorization and authentication before the change and after its final effect.

use bailiwick_fixtures::world::id;
use bailiwick_policy::authority::rights::{AdminModule, AdminRights};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{ObjectId, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{CredentialKind, UserType};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_policy::risk::{Category, Risk};
use bailiwick_policy::state::{EMAIL, State};

use super::{Step, Verdict, ensure, previews, work};
use crate::histories::STORE_PLACES;

pub fn judge(step: &Step<'_>) -> Verdict {
    if *step.actor == Actor::System || matches!(step.mutation, Mutation::SignIn { .. }) {
        return Ok(());
    }
    let Ok((after, _)) = previews::final_effect(step) else { return Ok(()) };

    // The time that passes until a schedule runs is not its effect.
    let users = step.before.state.orgs["acme"].users.keys();
    let before = step.before.state.projected(after.clock, users.map(user_id));
    let risk = step.preview.hazards.risk(&step.preview.impact, |_| true);

    judge_users(&risk, &before, &after)?;
    judge_credentials(&risk, &before, &after)?;
    judge_safeguards(&risk, &before, &step.after.state, &after)
}

fn judge_users(risk: &Risk, before: &State, after: &State) -> Verdict {
    let [old, new] = [before, after].map(|state| &state.orgs["acme"]);
    for user in new.users.keys().filter(|user| gains_administration(before, after, user)) {
        expect(risk, Category::Administration, Some(&user_id(user)))?;
    }

    for user in old.users.values() {
        let object = user_id(&user.id);
        if !new.users.contains_key(&user.id) {
            expect(risk, Category::Irreversible, None)?;
            continue;
        }

        let loses_address = user.more().email.as_ref().is_some_and(|email| {
            new.named(EMAIL, email).is_none_or(|named| **named != *user.id.as_str())
        });
        let loses_external_id = old.attachments.external_id(&object).is_some_and(|external| {
            new.attachments.with_external_id(external.as_str()).all(|named| *named != object)
        });
        if loses_address || loses_external_id {
            expect(risk, Category::Identity, Some(&object))?;
        }
    }
    Ok(())
}

/// Compares at the stores that are open on both sides, since an impact reports others as places.
fn gains_administration(before: &State, after: &State, user: &UserId) -> bool {
    let [old, new] = [before, after].map(|state| &state.orgs["acme"]);
    let [had, has] = [before, after].map(|it| AdminRights::for_user(it, "acme", user.as_str()));
    let Some(has) = has.filter(|_| old.org.active && new.org.active) else { return false };
    let is_gained = |holds: &dyn Fn(&AdminRights<'_>) -> bool| {
        holds(&has) && !had.is_some_and(|had| holds(&had))
    };

    let mut places = Vec::from_iter(STORE_PLACES.map(id::<Place>));
    places.retain(|place| {
        [old, new].iter().all(|org| place.is_known(org) && org.is_place_open(place))
    });
    places.iter().any(|place| {
        is_gained(&|rights| rights.user.user_type != UserType::Standard && rights.reaches(place))
            || AdminModule::ALL.into_iter().any(|module| {
                let mut actions = Action::ALL.into_iter();
                actions.any(|action| is_gained(&|rights| rights.holds(module, action, place)))
            })
    })
}

fn judge_credentials(risk: &Risk, before: &State, after: &State) -> Verdict {
    for credential in after.credentials.values() {
        let [did, does] =
            [before, after].map(|state| Viewer::of_credential(state, &credential.id).is_some());
        let is_operator = credential.kind == CredentialKind::Operator;
        let is_invitation = matches!(credential.kind, CredentialKind::Invitation { .. });

        if does && !did {
            expect(
                risk,
                if is_operator { Category::Administration } else { Category::SignIn },
                None,
            )?;
        } else if did && credential.revoked && !is_invitation {
            expect(risk, Category::Irreversible, None)?;
        }
    }
    Ok(())
}

/// `submitted` is the state right after the step, in which no schedule has run yet.
fn judge_safeguards(risk: &Risk, before: &State, submitted: &State, after: &State) -> Verdict {
    let [old, new] = [before, after].map(|state| &state.orgs["acme"]);
    let pending = work::schedules(submitted);

    let loses_safeguard = (old.approval_required() && !new.approval_required())
        || old.exclusions().keys().any(|id| !new.exclusions().contains_key(id))
        || work::schedules(before).iter().any(|schedule| !pending.contains(schedule));
    if loses_safeguard { expect(risk, Category::Safeguard, None) } else { Ok(()) }
}

fn expect(risk: &Risk, category: Category, subject: Option<&ObjectId>) -> Verdict {
    let mut hazards = risk.hazards.iter().filter(|hazard| hazard.kind.category() == category);
    let is_reported = hazards.any(|hazard| {
        let is_abridged = hazard.count > hazard.examples.len() as u64;
        is_abridged || subject.is_none_or(|id| hazard.examples.contains(&id.to_string().into()))
    });
    ensure(is_reported, || format!("the risk omits {category:?} for {subject:?}: {risk:?}"))
}

fn user_id(user: &UserId) -> ObjectId {
    ObjectId::User(id("acme"), user.clone())
}
