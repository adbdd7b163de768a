//! Authentication: finds the credential for a certificate or key, and the subject of a JWT.

mod claims;
pub mod jwks;
pub(crate) mod jwt;
pub mod seen_certificates;
pub mod sign_in;
mod signatures;

use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::{PlatformRole, Principal};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{CredentialId, Revision};
use bailiwick_policy::object::{Credential, CredentialKind, Secret};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::At;
use bailiwick_rpc::identity::{CallerIdentity, Source};

use crate::consistency::{NotReady, ReadError, ReadView};
use crate::freshness::wall_clock;
use crate::{Error, Pdp};

/// Interval at which a node verifies the credential of an open connection. Every request verifies
/// it too.
// limits.md: node
const CONNECTION_RECHECK_INTERVAL: Duration = Duration::from_secs(10);

/// What a follower tells a caller whose credential is not in its copy.
pub(crate) const UNKNOWN_TO_FOLLOWER: &str = "this follower does not accept this key or \
    certificate: use an application's key, or one of the enforcement points that `bailiwick \
    follower edit ID --enforcement-point` has set";

/// An authenticated caller. Only [`Pdp::authenticate`] creates one.
#[derive(Clone, Debug)]
pub struct Authenticated {
    viewer: Viewer,
    identity: CallerIdentity,
    /// The revision at which the credential was valid.
    revision: Revision,
}

impl Authenticated {
    /// Where the request comes from.
    pub fn source(&self) -> &Source {
        &self.identity.source
    }
}

impl Deref for Authenticated {
    type Target = Viewer;

    fn deref(&self) -> &Viewer {
        &self.viewer
    }
}

impl Pdp {
    /// Finds the caller's credential in the latest view, however stale that is.
    pub fn authenticate(&self, identity: &CallerIdentity) -> Result<Authenticated, Error> {
        let view = self.reader().latest();
        let valid = credentials(&view.state, identity).find_map(|credential| {
            Some((credential, Viewer::of_credential(&view.state, &credential.id)?))
        });
        let Some((credential, viewer)) = valid else {
            return Err(self.authentication_error(&view.state, identity));
        };

        if let Some(certificate) = &identity.certificate {
            self.seen_certificates().record(&credential.secret, certificate, wall_clock());
        }
        self.usage().record_credential(view.revision, &viewer);

        // A follower with a newer key must not look unused, or someone would revoke it.
        if matches!(viewer.principal, Principal::Follower { .. })
            && let Some(follower) = view.state.follower_of(credential)
        {
            let follower = Viewer { credential: follower.id.clone(), ..viewer.clone() };
            self.usage().record_credential(view.revision, &follower);
        }
        Ok(Authenticated { viewer, identity: identity.clone(), revision: view.revision })
    }

    /// The error for an identity that has no valid credential in `state`. Only a fresh node rejects
    /// the identity, because a lagging node may not know a credential that was just created.
    fn authentication_error(&self, state: &State, identity: &CallerIdentity) -> Error {
        if state.cluster.is_some() && self.reader().is_fresh() {
            return Error::Unauthenticated(explain_failure(state, identity));
        }

        if let (None, Err(NotReady::Corrupt(reason))) = (&state.cluster, self.reader().readiness())
        {
            return Error::Unavailable(reason.to_string());
        }

        Error::Unavailable(
            "cannot authenticate the credential because this node's state is stale: try \
             another node"
                .to_owned(),
        )
    }

    /// Returns a view that satisfies `at`, provided that the caller's credential is still valid.
    ///
    /// Waiting for the view can bring in the revocation of that credential, so it is verified
    /// after the wait. Without a deadline, a default wait applies.
    pub async fn read_as(
        &self,
        authenticated: &Authenticated,
        at: &At,
        deadline: Option<Instant>,
    ) -> Result<ReadView, ReadError> {
        let read = match deadline {
            Some(deadline) => self.reader().read_before(at, deadline).await?,
            None => self.reader().read(at).await?,
        };

        // A past view says nothing about whether the credential is valid now.
        if read.view.revision != authenticated.revision || matches!(at, At::AtExactly(_)) {
            self.reauthenticate(authenticated)?;
        }
        Ok(read)
    }

    /// Fails if the credential has become invalid since the caller was authenticated.
    pub fn reauthenticate(&self, authenticated: &Authenticated) -> Result<(), Error> {
        // An identity with both a token and a certificate can fall back to another credential.
        if self.authenticate(&authenticated.identity)?.credential == authenticated.credential {
            return Ok(());
        }
        Err(Error::Unauthenticated(format!(
            "credential `{}` was revoked or has expired",
            authenticated.credential
        )))
    }

    /// The viewer whose rights filter `view`. For a past revision this depends on the caller's
    /// current rights too.
    pub fn viewer_at<'v>(
        &self,
        viewer: &'v Viewer,
        at: &At,
        view: &PolicyView,
    ) -> Result<Cow<'v, Viewer>, Error> {
        if !matches!(at, At::AtExactly(_)) {
            return Ok(Cow::Borrowed(viewer));
        }
        past_viewer(viewer, &self.reader().latest().state, view).map(Cow::Owned)
    }

    /// Waits until a connection must be closed because its credential has become invalid or its
    /// client certificate has expired. `certificate_expiry` is in seconds since the Unix epoch.
    pub async fn connection_expired(
        &self,
        credential: impl Fn() -> Option<CredentialId>,
        certificate_expiry: Option<u64>,
    ) {
        loop {
            // Sleeping first lets the first request of a new connection report the reason.
            tokio::time::sleep(CONNECTION_RECHECK_INTERVAL).await;

            let is_expired = certificate_expiry.is_some_and(|at| wall_clock().0 / 1_000 >= at);
            let is_invalid = credential().is_some_and(|id| {
                Viewer::of_credential(&self.reader().latest().state, &id).is_none()
            });
            if is_expired || is_invalid {
                return;
            }
        }
    }
}

/// The viewer whose rights filter a past view. They depend on the caller's current rights too.
pub fn past_viewer(viewer: &Viewer, latest: &State, past: &PolicyView) -> Result<Viewer, Error> {
    viewer.at(latest, &past.state).ok_or_else(|| {
        Error::Forbidden(format!(
            "your permissions have changed since revision {}: query the current revision, or ask \
             an owner to run this query",
            past.revision
        ))
    })
}

/// The error for an invitation code that is used for anything but signing in.
pub fn invitation_forbidden() -> Error {
    Error::Forbidden(
        "an invitation code can only be used to sign in with `bailiwick login`".to_owned(),
    )
}

/// The error for a follower's key that is used for anything but following.
pub fn follower_forbidden() -> Error {
    Error::Forbidden("a follower's key can only be used with `bailiwick-node follow`".to_owned())
}

/// The error for a platform role that is used for another task than its own.
pub fn role_forbidden(role: PlatformRole) -> Error {
    Error::Forbidden(format!("this credential can only {}", role.task()))
}

/// The credentials that an identity matches, valid or not, in order of precedence: by its token,
/// by the names in its certificate, and by that certificate's registered fingerprint.
fn credentials<'a>(
    state: &'a State,
    identity: &'a CallerIdentity,
) -> impl Iterator<Item = &'a Arc<Credential>> {
    let find_by_secret = |secret: Secret| state.credential_with(&secret);
    let by_token = identity.token_hash.map(Secret::TokenHash).and_then(find_by_secret);
    let registered = identity
        .certificate_fingerprint
        .map(Secret::CertificateFingerprint)
        .and_then(find_by_secret);

    let names = identity.certificate.iter().flat_map(|certificate| &certificate.names);
    let named = names.filter_map(|name| state.credential_named(name)).filter(move |named| {
        !registered.is_some_and(|registered| overrides(state, registered, named))
    });

    by_token.into_iter().chain(named).chain(registered)
}

/// Whether the registration of a certificate, even a revoked one, excludes a name in it.
/// Certificates are public, so an owner's registration must not affect a name outside the owner's
/// organisation.
fn overrides(state: &State, registered: &Credential, named: &Credential) -> bool {
    state.issuing_user(registered).is_none() || registered.kind.org() == named.kind.org()
}

/// Whether a state is a follower's copy, which has only one organisation.
pub(crate) fn is_copy(state: &State) -> bool {
    state.orgs.values().next().is_some_and(|org| org.extent.is_some())
}

fn explain_failure(state: &State, identity: &CallerIdentity) -> String {
    // A revoked credential is reported like an unknown one.
    let known = credentials(state, identity).find(|credential| !credential.revoked);
    match known {
        Some(credential) => explain_inactive(state, credential),
        None if is_copy(state) => UNKNOWN_TO_FOLLOWER.to_owned(),
        None if identity.token_hash.is_none() => {
            "this certificate is not registered as a credential: register it with `credential \
             create … --with-certificate FILE`, or bind one of its names with `--with-name NAME`. \
             If no operator can connect, run `bailiwick-node operator rescue` on a node"
                .to_owned()
        }
        None => "this certificate or token is not a valid credential: it was revoked or already \
            used, has expired, or belongs to another cluster. Sign in again with `login --sso`, \
            or ask for a new invitation code (`user invite`) and `login` with it. If someone else \
            may have used your code, have your credentials revoked first"
            .to_owned(),
    }
}

fn explain_inactive(state: &State, credential: &Credential) -> String {
    let Credential { id, bounds, kind, .. } = credential;
    if state.is_retired_key(credential) {
        return format!("key `{id}` is retired: use the follower's newest key");
    }
    if state.has_lost_issuer(credential) {
        return format!("sign-in `{id}` has ended, because its issuer was removed or changed");
    }

    if bounds.not_after.is_some_and(|until| until <= state.clock) {
        let is_sign_in = state.sign_in_of(credential).is_some();
        let remedy =
            if is_sign_in { "sign in again with `login --sso`" } else { "ask for a new one" };
        return format!("credential `{id}` has expired: {remedy}");
    }
    if !bounds.hold(state.clock) {
        return format!("credential `{id}` is not valid yet");
    }

    match kind {
        CredentialKind::Application { application, .. } => {
            format!("credential `{id}`: application `{application}` is suspended or was removed")
        }
        CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
            format!("credential `{id}`: user `{user}` is suspended or was removed")
        }
        CredentialKind::Operator | CredentialKind::EnforcementPoint { .. } => {
            format!("credential `{id}`: its organisation was removed")
        }
    }
}
