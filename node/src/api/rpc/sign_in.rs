//! The RPC service for single sign-on, whose connections carry no credential.

use std::pin::pin;

use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{ApiError, SignInIssuer, SignInReply, SignInRequest, SignOutReply};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::server::Connection;
use bailiwick_rpc::services::SingleSignOn;
use bailiwick_rpc::token::Token;
use tarpc::context::Context;

use crate::service::Service;

pub(super) async fn serve(service: Service, mut connection: Connection<CallerIdentity>) {
    let session = service.open_anonymous_session();
    connection.memory = Some(session.message_memory());
    let (adapter, stop) =
        (Adapter { service, from: connection.from.clone() }, connection.stop.clone());
    let mut serving = pin!(connection.run(SingleSignOn::serve(adapter)));
    loop {
        tokio::select! {
            () = &mut serving => return,
            () = session.evicted() => return,
            () = session.expired(), if !stop.is_cancelled() => stop.cancel(),
        }
    }
}

#[derive(Clone)]
struct Adapter {
    service: Service,
    /// The caller's address.
    from: String,
}

impl SingleSignOn for Adapter {
    async fn issuers(self, _: Context, org: OrgCode) -> Result<Vec<SignInIssuer>, ApiError> {
        Ok(self.service.sign_in_issuers(&self.from, org).await?)
    }

    async fn sign_in(self, _: Context, request: SignInRequest) -> Result<SignInReply, ApiError> {
        Ok(self.service.sign_in(&self.from, request).await?)
    }

    async fn refresh(self, _: Context, request: SignInRequest) -> Result<SignInReply, ApiError> {
        Ok(self.service.refresh_sign_in(&self.from, request).await?)
    }

    async fn sign_out(self, _: Context, token: Token) -> Result<SignOutReply, ApiError> {
        Ok(self.service.sign_out(&self.from, token).await?)
    }
}
