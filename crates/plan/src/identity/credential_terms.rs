//! The rules for credential lifetimes, platform roles and certificate names.

use std::sync::Arc;

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::codec::{platform_role, reserved_org};
use bailiwick_model::command::Actor;
use bailiwick_model::credential::{CertificateName, Principal};
use bailiwick_model::ids::{CredentialId, OrgCode, Tick};
use bailiwick_model::moment::moment;
use bailiwick_model::name::Name;
use bailiwick_model::object::{CredentialKind, Object, Secret};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

use crate::draft::Draft;

/// The first time that RFC 3339 cannot express.
const YEAR_10000: Tick = Tick(253_402_300_800_000);

/// Makes the credential that the draft creates expire.
pub(crate) fn set_expiry(draft: &mut Draft<'_>, until: Tick) -> Result<(), Rejection> {
    if until <= draft.later(0) {
        let message = format!(
            "the credential would have expired already, at {}: choose a longer lifetime",
            moment(until)
        );
        return Err(Rejection::new(RejectionCode::LifetimeInvalid, message));
    }
    if until >= YEAR_10000 {
        let message = "the lifetime ends after the year 9999: omit it for no expiry";
        return Err(Rejection::new(RejectionCode::LifetimeInvalid, message));
    }

    for change in draft.take_changes() {
        let Some(mut object) = change.after else { continue };
        if let (None, Object::Credential(credential)) = (&change.before, &mut object) {
            Arc::make_mut(credential).bounds.not_after = Some(until);
        }
        draft.put(object);
    }
    Ok(())
}

/// Whether a credential of this kind can be created as a platform role.
pub(crate) fn is_role(state: &State, kind: &CredentialKind) -> bool {
    !state.replays_version_1()
        && platform_role(kind).is_some()
        && !state.orgs.contains_key(reserved_org())
}

/// Rejects the organisation code under which platform roles are stored.
pub(crate) fn check_not_reserved(state: &State, org: &OrgCode) -> Result<(), Rejection> {
    if !state.replays_version_1() && org == reserved_org() {
        let message = format!("organisation code `{org}` is reserved: choose another one");
        return Err(Rejection::new(RejectionCode::OrgExists, message));
    }
    Ok(())
}

/// Only operators can bind names. All organisations share the CA, so an owner could otherwise bind
/// the name of another organisation's gateway, whose checks would then use the owner's policy.
pub(crate) fn check_bindings(draft: &Draft<'_>, actor: &Actor) -> Result<(), Rejection> {
    let mut created = draft.changes().iter().filter(|change| change.before.is_none());
    let name = created.find_map(|change| match &change.after {
        Some(Object::Credential(new)) => CertificateName::bound_by(&new.label, &new.secret),
        _ => None,
    });
    let Some(name) = name.filter(|_| !draft.state.replays_version_1()) else { return Ok(()) };

    match Viewer::of_actor(draft.state, actor) {
        Some(viewer) if viewer.principal != Principal::Operator => {
            let message = format!(
                "only a platform operator can bind a credential to `{name}`, because all \
                 organisations share the CA: ask an operator, or register the certificate itself"
            );
            Err(Rejection::new(RejectionCode::Forbidden, message))
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns whether a new credential binds a name whose earlier credential was revoked. Unlike other
/// secrets, a name can be used again, because it outlives the certificates that were issued for it.
pub(crate) fn check_rebinding(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    secret: &Secret,
) -> Result<bool, Rejection> {
    let state = draft.state;
    let name = CertificateName::bound_by(label, secret).filter(|_| !state.replays_version_1());
    let Some((name, earlier)) = name.zip(state.credential_with(secret)) else { return Ok(false) };
    if state.credentials.contains_key(id) {
        return Ok(false);
    }

    if !earlier.revoked {
        let message = format!("`{name}` is already bound to a credential: revoke that one first");
        return Err(Rejection::new(RejectionCode::CredentialExists, message));
    }

    draft.warn(format!(
        "`{name}` was bound to a credential that is revoked: every unexpired certificate with \
         this name is accepted again"
    ));
    Ok(true)
}
