//! The tarpc API: admits connections, and passes their requests to the service layer.

mod previous_release;
mod sign_in;
#[cfg(test)]
pub(crate) mod testing;

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::version::RULES;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::CALL_SERVICE;
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::identity::{CallerIdentity, Source};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_rpc::services::{Admin, Calls, Check, Cluster, Versions};
use futures::future::BoxFuture;
use serde_bytes::ByteBuf;
use tarpc::context::Context;

use crate::service::{Service, Session};

/// Admits client connections and serves the tarpc service that each one asks for.
pub struct RpcApi(pub Service);

impl Handler<CallerIdentity> for RpcApi {
    /// `None` for the sign-in service, which takes no credential.
    type Admitted = Option<Session>;

    fn services(&self) -> &[&'static str] {
        &[
            "check",
            "admin",
            "cluster",
            VERSIONS_SERVICE,
            SIGN_IN_SERVICE,
            CALL_SERVICE,
            previous_release::BROWSE_SERVICE,
            previous_release::REPORTS_SERVICE,
        ]
    }

    fn cluster_id(&self) -> Option<ClusterId> {
        self.0.cluster_id()
    }

    fn stale_after_ms(&self) -> Option<u64> {
        self.0.stale_after_ms()
    }

    fn admit(&self, hello: &ClientHello, who: &CallerIdentity) -> Result<Option<Session>, Refusal> {
        // Such a client would misread replies, and drop the parts of objects that it does not know.
        if hello.rules < RULES {
            let message = "this client is older than the node supports: upgrade the client";
            return Err(Refusal::new(RefusalCode::PROTOCOL, message));
        }
        if hello.service == SIGN_IN_SERVICE {
            return Ok(None);
        }

        self.0.open_session(who).map(Some).map_err(|error| {
            let code = match error {
                Error::Unavailable(_) => RefusalCode::UNAVAILABLE,
                Error::Overloaded(_) => RefusalCode::BUSY,
                _ => RefusalCode::CREDENTIAL,
            };
            Refusal::new(code, error.to_string())
        })
    }

    fn serve(
        &self,
        mut connection: Connection<CallerIdentity>,
        session: Option<Session>,
    ) -> BoxFuture<'static, ()> {
        // A connection without a credential has no session, and may only use single sign-on.
        let Some(session) = session else {
            return Box::pin(sign_in::serve(self.0.clone(), connection));
        };
        connection.memory = Some(session.message_memory());

        let turns = session.turns();
        let request_turns = turns.clone();
        connection.should_yield = Some(Arc::new(move || {
            request_turns.record_request();
            request_turns.should_yield()
        }));

        let adapter = Adapter {
            service: self.0.clone(),
            caller: CallerIdentity {
                source: Source::at(&connection.from),
                ..connection.who.clone()
            },
        };

        // Serve until the client disconnects or the session ends, as it does after a revocation.
        let expiry = connection.certificate_ends();
        let stop = connection.stop.clone();
        Box::pin(async move {
            let mut serving = turns.run(Box::pin(adapter.serve_connection(connection)));
            tokio::select! {
                () = &mut serving => return,
                () = session.expired(expiry) => stop.cancel(),
            }
            // A request in flight may be the one that revoked the credential.
            serving.await;
        })
    }
}

/// Serves the requests of one connection.
#[derive(Clone)]
struct Adapter {
    service: Service,
    caller: CallerIdentity,
}

impl Adapter {
    async fn serve_connection(self, connection: Connection<CallerIdentity>) {
        match connection.hello.service.as_str() {
            "check" => connection.run(Check::serve(self)).await,
            CALL_SERVICE => connection.run(Calls::serve(self)).await,
            // This also serves `Admin`, `Cluster` and `Versions`. The listener has refused any name
            // that `services` does not list.
            _ => connection.run(previous_release::Server(self)).await,
        }
    }
}

impl Calls for Adapter {
    async fn call(
        self,
        context: Context,
        name: String,
        body: ByteBuf,
    ) -> Result<ByteBuf, ApiError> {
        Ok(self.service.call(&self.caller, &name, body, context.deadline).await?)
    }
}

impl Check for Adapter {
    async fn check(self, context: Context, request: CheckRequest) -> Result<CheckReply, ApiError> {
        Ok(self.service.check(&self.caller, request, context.deadline).await?)
    }

    async fn check_many(
        self,
        context: Context,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, ApiError> {
        Ok(self.service.check_many(&self.caller, request, context.deadline).await?)
    }

    async fn explain(
        self,
        context: Context,
        request: CheckRequest,
    ) -> Result<ExplainReply, ApiError> {
        Ok(self.service.explain(&self.caller, request, context.deadline).await?)
    }
}

impl Admin for Adapter {
    async fn submit(
        self,
        context: Context,
        request: SubmitRequest,
    ) -> Result<SubmitReply, ApiError> {
        Ok(self.service.submit(&self.caller, request, context.deadline).await?)
    }
}

impl Cluster for Adapter {
    async fn node(self, _: Context, hashes: bool) -> Result<NodeStatus, ApiError> {
        Ok(self.service.node_status(&self.caller, hashes).await?)
    }

    async fn change_members(
        self,
        _: Context,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        Ok(self.service.change_members(&self.caller, request).await?)
    }

    async fn backup(self, _: Context, request: BackupRequest) -> Result<BackupReply, ApiError> {
        Ok(self.service.backup(&self.caller, request).await?)
    }
}

impl Versions for Adapter {
    async fn upgrade(self, _: Context, request: UpgradeRequest) -> Result<UpgradeReply, ApiError> {
        Ok(self.service.upgrade(&self.caller, request).await?)
    }
}
