//! The door for callers: the four services of `rpc::api`, each request judged by the credential as it is then.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Instant;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::plan::RULES;
use bailiwick_policy::query::ListQuery;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::*;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use futures::future::BoxFuture;
use serde_bytes::ByteBuf;
use tarpc::context::Context;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use crate::app::admission::{Place, Work};
use crate::app::write::now;
use crate::app::{App, CREDENTIAL_LOOK, only_redeemed, throttle};

/// Hands connections to the service they ask for.
pub struct CallersDoor(pub App);

impl Handler<CallerIdentity> for CallersDoor {
    /// Who calls, and the connection's place in their share.
    type Admitted = (Viewer, Place);

    fn services(&self) -> &[&'static str] {
        &SERVICES
    }

    fn admit(&self, _hello: &ClientHello, who: &CallerIdentity) -> Result<Self::Admitted, Refusal> {
        let viewer = self.0.viewer(who).map_err(|error| {
            Refusal::new(
                if error.code == ApiError::UNAVAILABLE {
                    RefusalCode::UNAVAILABLE
                } else {
                    RefusalCode::CREDENTIAL
                },
                error.message,
            )
        })?;
        let place = self.0.admission.stand(&viewer).ok_or_else(|| {
            Refusal::new(RefusalCode::BUSY, "the node has as many connections as it takes, from this credential, from its org or from all: close some, or try another node")
        })?;
        Ok((viewer, place))
    }

    fn serve(
        &self,
        mut connection: Connection<CallerIdentity>,
        (viewer, place): Self::Admitted,
    ) -> BoxFuture<'static, ()> {
        let app = self.0.clone();
        let caller =
            Caller { app: app.clone(), who: connection.who.clone(), rules: connection.hello.rules };
        let (ends, stop) = (connection.certificate_ends(), connection.stop.clone());
        Box::pin(async move {
            connection.memory = Some(app.admission.message_memory(&viewer));
            let patiently = match connection.hello.service.as_str() {
                // Its long answers are written by whoever serves it.
                "browse" => true,
                // A status takes as long as many checks. Operators need theirs when the node is busy, and programs are told none.
                "cluster" => matches!(viewer.kind, CredentialKind::User { .. }),
                _other => false,
            };
            let patient = patiently.then(|| app.admission.threads.messages.clone());
            let served = async move {
                let _stands = place;
                let metered =
                    throttle::metered(app.admission.throttle(&viewer), run(connection, caller));
                let mut serving = pin!(app.admission.in_turn(viewer.org(), patiently, metered));
                tokio::select! {
                    () = &mut serving => return,
                    () = refused(&app, &viewer.credential, ends) => stop.cancel(),
                }
                // A call under way may be the one that has ended the credential.
                serving.await;
            };
            match patient {
                Some(threads) => drop(AbortOnDropHandle::new(threads.spawn(served)).await),
                None => served.await,
            }
        })
    }
}

/// Waits until a credential lets nobody in any more, or its certificate has ended, at a number of seconds since 1970. Its
/// connections end then, and make room for others of the org.
async fn refused(app: &App, credential: &CredentialId, ends: Option<u64>) {
    loop {
        // Not at once: a caller who was let in a moment ago is told why by the answer to their first call.
        sleep(CREDENTIAL_LOOK).await;
        if !app.lets_in(credential) || ends.is_some_and(|at| now().0 / 1_000 >= at) {
            return;
        }
    }
}

/// Serves a connection until it ends.
async fn run(connection: Connection<CallerIdentity>, caller: Caller) {
    match connection.hello.service.as_str() {
        "check" => connection.run(Check::serve(caller)).await,
        "admin" => connection.run(Admin::serve(caller)).await,
        "browse" => connection.run(Browse::serve(caller)).await,
        // The door lets in only those that ask for a service of its list.
        _cluster => connection.run(Cluster::serve(caller)).await,
    }
}

/// One connection's caller.
#[derive(Clone)]
struct Caller {
    app: App,
    who: CallerIdentity,
    /// The rules that its program knows; 0 if it said nothing of them.
    rules: u32,
}

impl Caller {
    /// Whom the proof lets in. A node that lags says so, for it may not know of a credential that was revoked.
    async fn viewer(&self) -> Result<Viewer, ApiError> {
        self.app.fresh_viewer(&self.who).await
    }

    /// The same for a check, whose answer says by itself that this node can't tell.
    fn checker(&self) -> Result<Viewer, ApiError> {
        self.app.viewer(&self.who)
    }

    /// The same for how the cluster is, which operators ask when it is ill. Also returns whether the caller is one.
    async fn watcher(&self, hashes: bool) -> Result<(Place, bool), ApiError> {
        let viewer = self.app.viewer(&self.who)?;
        match &viewer.kind {
            CredentialKind::Operator => Ok((Place::default(), true)),
            // Each node reads its whole state for it.
            _other if hashes => {
                self.app.admission.throttle(&viewer).inspect(|throttle| throttle.forbidden());
                Err(ApiError::new(
                    ApiError::FORBIDDEN,
                    "only an operator of the platform may have the state hashed",
                ))
            }
            _other => Ok((
                self.app.admission.enter(&self.browser().await?, 0, Work::Remote).await?,
                false,
            )),
        }
    }

    /// Somebody who may look around: not an enforcement point, which checks and searches nothing.
    async fn browser(&self) -> Result<Viewer, ApiError> {
        let viewer = self.viewer().await?;
        match &viewer.kind {
            CredentialKind::Operator | CredentialKind::User { .. } => Ok(viewer),
            CredentialKind::EnforcementPoint { .. } => Err(ApiError::new(
                ApiError::FORBIDDEN,
                "an enforcement point may check and nothing else",
            )),
            CredentialKind::Application { .. } => Err(ApiError::new(
                ApiError::FORBIDDEN,
                "an application may ask what it is, what it holds and what it may do, and nothing else",
            )),
            CredentialKind::Invitation { .. } => Err(only_redeemed()),
        }
    }

    /// Answers a question that takes no time, unless it is about an older state: making that goes on, also if the caller goes away.
    async fn ask_at<T, F>(
        &self,
        viewer: Viewer,
        at: &At,
        bytes: usize,
        deadline: Instant,
        question: impl FnOnce(App, Viewer) -> F,
    ) -> Result<T, ApiError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, ApiError>> + Send + 'static,
    {
        if let At::AtExactly(_) = at {
            return self.app.ask(viewer, bytes, question).await;
        }
        let _place = self.app.admit_check(&viewer, at, bytes, deadline).await?;
        question(self.app.clone(), viewer).await
    }

    /// Somebody who may ask about a subject: whether about this one is then judged.
    async fn asker(&self) -> Result<Viewer, ApiError> {
        let viewer = self.viewer().await?;
        match &viewer.kind {
            CredentialKind::Application { .. } => Ok(viewer),
            CredentialKind::Operator
            | CredentialKind::User { .. }
            | CredentialKind::EnforcementPoint { .. }
            | CredentialKind::Invitation { .. } => self.browser().await,
        }
    }
}

/// A node's status as the caller sees it. What it has answered counts for all orgs, and only operators are told.
fn seen(status: NodeStatus, is_operator: bool) -> NodeStatus {
    if is_operator {
        status
    } else {
        NodeStatus { decisions: BTreeMap::new(), writes: 0, ..status }
    }
}

/// The bytes that a check brings, apart from changes that are taken as made.
fn weight(request: &CheckRequest) -> usize {
    let CheckRequest { org, subject, action, resource, context, at, given: _, is_test: _ } =
        request;
    weight_of_state(at)
        + org.as_ref().map_or(0, String::len)
        + subject.len()
        + action.len()
        + resource.len()
        + weight_of_context(context)
}

fn weight_of_state(at: &At) -> usize {
    if let At::AtLeast(receipt) = at { receipt.0.len() } else { 0 }
}

fn weight_of_context(context: &CheckContext) -> usize {
    let CheckContext { place, instance: _, created_by, assigned_to, body_type, by_token: _ } =
        context;
    [place, created_by, assigned_to, body_type].into_iter().flatten().map(String::len).sum()
}

impl Check for Caller {
    async fn check(self, context: Context, request: CheckRequest) -> Result<CheckReply, ApiError> {
        if !request.given.is_empty() {
            return Err(ApiError::new(
                ApiError::BAD_REQUEST,
                "only an explanation takes changes as made",
            ));
        }
        let (at, bytes) = (request.at.clone(), weight(&request));
        self.ask_at(self.checker()?, &at, bytes, context.deadline, move |app, viewer| async move {
            app.check(&viewer, &request, context.deadline, None).await
        })
        .await
    }

    async fn check_many(
        self,
        context: Context,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, ApiError> {
        let checks = request
            .checks
            .iter()
            .map(|(subject, action, resource)| subject.len() + action.len() + resource.len());
        let bytes = checks.chain(request.contexts.iter().map(weight_of_context)).sum::<usize>()
            + weight_of_state(&request.at);
        let at = request.at.clone();
        self.ask_at(self.checker()?, &at, bytes, context.deadline, move |app, viewer| async move {
            app.check_many(&viewer, &request, context.deadline).await
        })
        .await
    }

    async fn explain(
        self,
        context: Context,
        request: CheckRequest,
    ) -> Result<ExplainReply, ApiError> {
        let bytes =
            weight(&request) + request.given.iter().map(|command| command.len()).sum::<usize>();
        self.app
            .ask(self.checker()?, bytes, move |app, viewer| async move {
                app.explain(&viewer, &request, context.deadline).await
            })
            .await
    }
}

impl Admin for Caller {
    async fn submit(
        self,
        context: Context,
        request: SubmitRequest,
    ) -> Result<SubmitReply, ApiError> {
        let viewer = self.viewer().await?;
        // It was held back for so long that its sender may have asked for its outcome already.
        if context.deadline <= Instant::now() {
            return Err(ApiError::new(
                ApiError::UNAVAILABLE,
                "the change was read after its deadline: nothing was done; try again with the same id",
            ));
        }
        // Only operators may send it.
        if viewer.org().is_none()
            && self.rules < RULES
            && matches!(decode_command(&request.command), Ok(Command::SetPlatform { .. }))
        {
            // It sends the catalogue whole, without the parts that it doesn't know.
            let message = "this program is older than the node, and would take away what it doesn't know of the platform's catalogue: update it";
            return Err(ApiError::new(ApiError::BAD_REQUEST, message));
        }
        self.app.submit(&viewer, request).await
    }

    async fn outcome(self, _: Context, request_id: RequestId) -> Result<OutcomeReply, ApiError> {
        let viewer = self.viewer().await?;
        let _place = self.app.admission.enter(&viewer, 0, Work::Remote).await?;
        self.app.outcome(&viewer, request_id).await
    }

    async fn preview(self, _: Context, request: PreviewRequest) -> Result<PreviewReply, ApiError> {
        let bytes = request.commands.iter().map(|command| command.len()).sum();
        self.app
            .ask(self.browser().await?, bytes, |app, viewer| async move {
                app.preview(&viewer, request).await
            })
            .await
    }

    async fn faults(
        self,
        _: Context,
        command: ByteBuf,
    ) -> Result<(Revision, Vec<RowFault>), ApiError> {
        self.app
            .ask(self.browser().await?, command.len(), |app, viewer| async move {
                app.faults(&viewer, command).await
            })
            .await
    }

    async fn inverse(self, _: Context, of: Revision) -> Result<ByteBuf, ApiError> {
        self.app
            .ask(self.browser().await?, 0, move |app, viewer| async move {
                app.inverse(&viewer, of).await
            })
            .await
    }
}

impl Browse for Caller {
    async fn whoami(self, _: Context) -> Result<WhoAmI, ApiError> {
        Ok(self.app.whoami(&self.viewer().await?).await)
    }

    async fn list(self, _: Context, query: ListQuery, at: At) -> Result<ListReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, move |app, viewer| async move {
                app.list(&viewer, query, &at).await
            })
            .await
    }

    async fn get(self, context: Context, id: ObjectId, at: At) -> Result<GetReply, ApiError> {
        let when = at.clone();
        self.ask_at(
            self.browser().await?,
            &when,
            0,
            context.deadline,
            move |app, viewer| async move { app.get(&viewer, &id, &at).await },
        )
        .await
    }

    async fn watch(self, _: Context, request: WatchRequest) -> Result<WatchReply, ApiError> {
        let viewer = self.browser().await?;
        let _place = self
            .app
            .admission
            .hold(&viewer, request.receipt.as_ref().map_or(0, |receipt| receipt.0.len()))?;
        let reply = self.app.watch(&viewer, &request).await?;
        // Its credential may have ended while it waited.
        self.app.viewer(&self.who)?;
        Ok(WatchReply { receipt: Some(self.app.receipt(reply.next)), ..reply })
    }

    async fn audit(self, _: Context, query: AuditQuery) -> Result<AuditReply, ApiError> {
        self.app
            .ask(
                self.browser().await?,
                0,
                |app, viewer| async move { app.audit(&viewer, query).await },
            )
            .await
    }

    async fn audit_entry(self, _: Context, revision: Revision) -> Result<AuditEntry, ApiError> {
        self.app
            .ask(self.browser().await?, 0, move |app, viewer| async move {
                app.audit_entry(&viewer, revision).await
            })
            .await
    }

    async fn diff(
        self,
        _: Context,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, move |app, viewer| async move {
                app.diff(&viewer, org, from, to).await
            })
            .await
    }

    async fn denies(self, _: Context, request: DeniesRequest) -> Result<DeniesReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, |app, viewer| async move {
                app.denies(&viewer, request).await
            })
            .await
    }

    async fn suggest(self, _: Context, request: SuggestRequest) -> Result<SuggestReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, |app, viewer| async move {
                app.suggest(&viewer, request).await
            })
            .await
    }

    async fn who_can(self, _: Context, request: WhoCanRequest) -> Result<WhoCanReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, |app, viewer| async move {
                app.who_can(&viewer, request).await
            })
            .await
    }

    async fn what_can(self, _: Context, request: WhatCanRequest) -> Result<WhatCanReply, ApiError> {
        self.app
            .ask(self.asker().await?, 0, |app, viewer| async move {
                app.what_can(&viewer, request).await
            })
            .await
    }

    async fn effective_scopes(
        self,
        _: Context,
        request: ScopesRequest,
    ) -> Result<ScopesReply, ApiError> {
        self.app
            .ask(self.asker().await?, 0, |app, viewer| async move {
                app.effective_scopes(&viewer, request).await
            })
            .await
    }

    async fn holdings(
        self,
        _: Context,
        request: HoldingsRequest,
    ) -> Result<HoldingsReply, ApiError> {
        self.app
            .ask(self.asker().await?, 0, |app, viewer| async move {
                app.holdings(&viewer, request).await
            })
            .await
    }

    async fn usage(self, _: Context, request: UsageRequest) -> Result<UsageReply, ApiError> {
        self.app
            .ask(self.browser().await?, 0, |app, viewer| async move {
                app.usage(&viewer, request).await
            })
            .await
    }

    async fn lint(self, _: Context, org: Option<OrgCode>) -> Result<LintReply, ApiError> {
        self.app
            .ask(
                self.browser().await?,
                0,
                |app, viewer| async move { app.lint(&viewer, org).await },
            )
            .await
    }
}

impl Cluster for Caller {
    async fn status(self, _: Context, hashes: bool) -> Result<ClusterStatus, ApiError> {
        let (_place, is_operator) = self.watcher(hashes).await?;
        let status = if is_operator {
            self.app.cluster_status(hashes).await
        } else {
            self.app.recent_cluster_status().await
        };
        Ok(ClusterStatus {
            nodes: status.nodes.into_iter().map(|node| seen(node, is_operator)).collect(),
            ..status
        })
    }

    async fn node(self, _: Context, hashes: bool) -> Result<NodeStatus, ApiError> {
        let (_place, is_operator) = self.watcher(hashes).await?;
        Ok(seen(self.app.node_status(hashes).await, is_operator))
    }

    async fn change_members(
        self,
        _: Context,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        self.app.change_members(&self.viewer().await?, request).await
    }

    async fn backup(self, _: Context, request: BackupRequest) -> Result<BackupReply, ApiError> {
        self.app.backup(&self.viewer().await?, &request).await
    }
}
