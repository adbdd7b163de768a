//! The gate in front of every operation: authentication, quotas, and authorization by the kind of
//! credential. Which objects a caller then sees or may change is decided by `bailiwick_policy`.

use std::sync::Arc;

use bailiwick_pdp::admission::{Permit, QUEUE_WAIT_MAX, Tenant, Turns, Work};
use bailiwick_pdp::authn::{
    Authenticated, follower_forbidden, invitation_forbidden, role_forbidden,
};
use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::task::urgently;
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::{PlatformRole, Principal};
use bailiwick_policy::decide::PolicyView;
use bailiwick_reads::{Caller, Callers};
use bailiwick_rpc::api::At;
use bailiwick_rpc::identity::{CallerIdentity, Source};
use bailiwick_rpc::transport::MessageMemory;

use super::{Inner, Service};

/// The kinds of credentials that may call an operation.
#[derive(Clone, Copy, Debug)]
pub(super) enum Access {
    /// Every valid credential but a follower's.
    Any,
    /// Users and operators.
    Browse,
    /// Users and operators, and applications asking about themselves.
    Subject,
    /// Users, operators and enforcement points, whose search right the handler verifies.
    /// Applications too, unless the search lists subjects.
    Search { lists_subjects: bool },
    /// Users and operators. Only operators may have the state hashed, which reads all of it.
    Status { hashes: bool },
    /// Users, operators, enforcement points and the metrics role.
    Metrics,
    /// Users, operators and the audit role, which sees the audit log as an operator does.
    Audit,
    /// Operators and the backup role.
    Backup,
    /// Followers, which may do nothing else.
    Follow,
    /// Operators, also on a stale node.
    Diagnostics,
    /// Operators. The text completes "only a platform operator may …".
    Operator(&'static str),
}

impl From<Callers> for Access {
    fn from(callers: Callers) -> Self {
        match callers {
            Callers::Any => Self::Any,
            Callers::Users => Self::Browse,
            Callers::Subjects => Self::Subject,
            Callers::Auditors => Self::Audit,
            Callers::Operators(action) => Self::Operator(action),
        }
    }
}

impl Access {
    /// Fails if this kind of credential may not call the operation. The order of the arms matters:
    /// each group sees only the principals that the groups above it have not decided.
    fn authorize(self, principal: &Principal) -> Result<(), Error> {
        let forbidden = |message: &str| Err(Error::Forbidden(message.to_owned()));
        match (self, principal) {
            // Only a follower may follow, not even an operator, and it may do nothing else.
            (Self::Follow, Principal::Follower { .. }) => Ok(()),
            (Self::Follow, _) => forbidden(
                "this is not a follower's key: create one with `bailiwick follower create`",
            ),
            (_, Principal::Follower { .. }) => Err(follower_forbidden()),

            // Operators may call everything else. A platform role may call only its own operation
            // and those that are open to any credential.
            (Self::Any, _)
            | (_, Principal::Operator)
            | (Self::Metrics, Principal::Platform(PlatformRole::Metrics))
            | (Self::Audit, Principal::Platform(PlatformRole::Audit))
            | (Self::Backup, Principal::Platform(PlatformRole::Backup)) => Ok(()),
            (_, Principal::Platform(role)) => Err(role_forbidden(*role)),

            // No credential of an organisation may call the platform's operations.
            (Self::Operator(action), _) => {
                forbidden(&format!("only a platform operator can {action}"))
            }
            (Self::Diagnostics, _) => {
                forbidden("only a platform operator can read the diagnostics of nodes")
            }
            (Self::Backup, _) => forbidden(
                "only a platform operator or a backup credential can take a backup, because it \
                 contains every organisation",
            ),
            (Self::Status { hashes: true }, _) => {
                forbidden("only a platform operator can request state hashes")
            }

            // Users may call all remaining operations, and other credentials only those listed.
            (_, Principal::User { .. })
            | (
                Self::Subject | Self::Search { lists_subjects: false },
                Principal::Application { .. } | Principal::Directory { .. },
            )
            | (Self::Metrics | Self::Search { .. }, Principal::EnforcementPoint { .. }) => Ok(()),
            (_, Principal::EnforcementPoint { .. }) => {
                forbidden("an enforcement point credential can only be used for checks")
            }
            (_, Principal::Application { .. } | Principal::Directory { .. }) => {
                forbidden("an application can only query its own identity, entitlements and access")
            }
            (_, Principal::Invitation { .. }) => Err(invitation_forbidden()),
        }
    }

    /// Whether a stale node serves the operation, although it may have missed a revocation.
    /// Monitoring is needed most when the cluster has no leader.
    fn tolerates_staleness(self, principal: &Principal) -> bool {
        match self {
            Self::Metrics | Self::Diagnostics => true,
            Self::Status { .. } => *principal == Principal::Operator,
            Self::Any
            | Self::Browse
            | Self::Subject
            | Self::Search { .. }
            | Self::Audit
            | Self::Backup
            | Self::Follow
            | Self::Operator(_) => false,
        }
    }
}

impl Service {
    /// Admits a request of the given size. Forbidden requests count against the rate too.
    pub(super) async fn admit(
        &self,
        caller: &CallerIdentity,
        access: Access,
        bytes: usize,
    ) -> Result<Context, Error> {
        let pdp = &self.0.pdp;
        let authenticated = pdp.authenticate(caller)?;
        let memory = pdp.admission().admit_request(Tenant::from_viewer(&authenticated), bytes)?;
        access.authorize(&authenticated.principal)?;

        // A stale node may have missed the revocation of this credential.
        if !access.tolerates_staleness(&authenticated.principal) {
            pdp.read_as(&authenticated, &At::Local, None).await?;
        }

        // The audit role sees the audit log as an operator does. `authorize` has refused the other
        // platform roles.
        let mut viewer = Viewer::clone(&authenticated);
        if matches!((access, &viewer.principal), (Access::Audit, Principal::Platform(_))) {
            viewer.principal = Principal::Operator;
        }

        Ok(Context { service: self.0.clone(), authenticated, viewer, _memory: Arc::new(memory) })
    }
}

/// An admitted request. It holds the request's memory until the last clone is dropped.
#[derive(Clone)]
pub(super) struct Context {
    pub service: Arc<Inner>,
    authenticated: Authenticated,
    /// Whose rights filter the reply.
    viewer: Viewer,
    _memory: Arc<Permit>,
}

impl Context {
    pub fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    pub fn source(&self) -> &Source {
        self.authenticated.source()
    }

    pub fn tenant(&self) -> Tenant<'_> {
        Tenant::from_viewer(&self.authenticated)
    }

    /// Runs a slow read on the background pool, within the tenant's limit on concurrent queries.
    pub async fn query<T, F>(self, handler: impl FnOnce(Self) -> F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        self.query_as(Work::Query, handler).await
    }

    /// Like [`Self::query`], for a read that a revocation waits for. It has a quota of its own.
    pub async fn urgent_query<T, F>(self, handler: impl FnOnce(Self) -> F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        self.query_as(Work::UrgentQuery, move |cx| urgently(handler(cx))).await
    }

    async fn query_as<T, F>(self, work: Work, handler: impl FnOnce(Self) -> F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        let permit = self.service.pdp.acquire(self.tenant(), work, QUEUE_WAIT_MAX).await?;
        let reply = permit.run(handler(self.clone())).await?;
        // A query can wait at several points, and then read data from after a revocation.
        self.reauthenticate()?;
        Ok(reply)
    }

    /// Runs a handler that calls other nodes, within the tenant's limit on such calls.
    pub async fn remote<T, F>(self, handler: impl FnOnce(Self) -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let _permit = self.service.pdp.acquire(self.tenant(), Work::Remote, QUEUE_WAIT_MAX).await?;
        handler(self).await
    }

    /// Runs CPU-bound work on the background pool.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.service.pdp.admission().pool().run_blocking(work).await?
    }

    /// Returns a view that satisfies `at`, provided that the credential is still valid then.
    pub async fn read(&self, at: &At) -> Result<ReadView, Error> {
        Ok(self.service.pdp.read_as(&self.authenticated, at, None).await?)
    }

    /// Returns a view that satisfies `at`, and the viewer whose rights filter it.
    pub async fn read_with_viewer(&self, at: &At) -> Result<(ReadView, Viewer), Error> {
        let read = self.read(at).await?;
        let viewer = self.service.pdp.viewer_at(self.viewer(), at, &read.view)?.into_owned();
        Ok((read, viewer))
    }

    /// The latest view, without waiting.
    pub fn latest(&self) -> Arc<PolicyView> {
        self.service.views.policy()
    }

    /// Fails if the credential has become invalid since the request was admitted.
    pub fn reauthenticate(&self) -> Result<(), Error> {
        self.service.pdp.reauthenticate(&self.authenticated)
    }

    /// The caller, with the rights that it has now.
    pub fn caller(&self) -> Caller {
        Caller { viewer: self.viewer.clone(), latest: self.latest() }
    }
}

/// An admitted connection. It counts against the connection quota until it is dropped.
pub struct Session {
    pdp: Pdp,
    authenticated: Authenticated,
    /// Whether the preface tells the client how to recognise a stale answer.
    knows_stale_answers: bool,
    _quota: Permit,
}

impl Session {
    pub(super) fn open(pdp: &Pdp, caller: &CallerIdentity) -> Result<Self, Error> {
        let authenticated = pdp.authenticate(caller)?;
        let quota = pdp.admission().acquire_connection(Tenant::from_viewer(&authenticated))?;
        let knows_stale_answers = pdp.reader().stale_after_ms().is_some();
        Ok(Self { pdp: pdp.clone(), authenticated, knows_stale_answers, _quota: quota })
    }

    /// The memory that the connection's messages may take.
    pub fn message_memory(&self) -> MessageMemory {
        self.pdp.message_memory(&self.authenticated)
    }

    /// Schedules the connection among those of its organisation.
    pub fn turns(&self) -> Turns {
        self.pdp.admission().turns(Tenant::from_viewer(&self.authenticated))
    }

    /// Waits until the credential is no longer valid, the client certificate has expired, or the
    /// client must reconnect to learn that answers can be stale.
    /// `certificate_expiry` is in seconds since the Unix epoch.
    pub async fn expired(&self, certificate_expiry: Option<u64>) {
        let credential = || Some(self.authenticated.credential.clone());
        tokio::select! {
            () = self.pdp.connection_expired(credential, certificate_expiry) => {}
            () = self.pdp.reader().stale_answers_enabled(), if !self.knows_stale_answers => {}
        }
    }
}
