//! Admits and serves the reads of `bailiwick_rpc::call`.

use std::time::Instant;

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::{QUEUE_WAIT_MAX, Tenant};
use bailiwick_reads::{Cost, Read};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::codec::{self, CodecError};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::limits::DEADLINE_MAX;
use bailiwick_rpc::transport::LARGE_BYTES;
use serde_bytes::ByteBuf;
use tokio::time::timeout;

use super::Service;
use super::revocations::are_revocations;

impl Service {
    /// Serves a read of the policy or of its audit log.
    pub async fn read<R: Read>(
        &self,
        caller: &CallerIdentity,
        request: R,
    ) -> Result<R::Reply, Error> {
        self.read_before(caller, request, Instant::now() + QUEUE_WAIT_MAX).await
    }

    /// Serves a preview for a caller without a deadline. It gets as much time as its confirmation.
    pub async fn preview_in_time(
        &self,
        caller: &CallerIdentity,
        request: PreviewRequest,
    ) -> Result<PreviewReply, Error> {
        match timeout(DEADLINE_MAX, self.read(caller, request)).await {
            Ok(reply) => reply,
            Err(_) => Err(Error::Unavailable(format!(
                "the preview did not finish within {} s: retry, or split the change",
                DEADLINE_MAX.as_secs()
            ))),
        }
    }

    /// Authenticates the caller, and serves a read under the quota for its cost. A lookup that has
    /// to wait for its quota is rejected before `deadline`.
    pub async fn read_before<R: Read>(
        &self,
        caller: &CallerIdentity,
        request: R,
        deadline: Instant,
    ) -> Result<R::Reply, Error> {
        let cx = self.admit(caller, request.callers().into(), request.size()).await?;

        match request.cost() {
            Cost::Free => request.serve(cx.into()).await,
            Cost::Lookup(at) => {
                let permit = self.0.pdp.admit_read(cx.viewer(), &at, 0, deadline).await?;
                permit.run(request.serve(cx.into())).await
            }
            Cost::Query => {
                let previewed = request.previewed_commands();
                if request.is_urgent() || are_revocations(&self.0, cx.tenant(), previewed).await {
                    cx.urgent_query(|cx| request.serve(cx.into())).await
                } else {
                    cx.query(|cx| request.serve(cx.into())).await
                }
            }
            Cost::Remote => cx.remote(|cx| request.serve(cx.into())).await,
        }
    }

    /// Serves the read with this name. The request and the reply are encoded.
    pub async fn call(
        &self,
        caller: &CallerIdentity,
        name: &str,
        body: ByteBuf,
        deadline: Instant,
    ) -> Result<ByteBuf, Error> {
        macro_rules! serve {
            ($kind:ty, |$request:pat_param| $reply:expr) => {
                if name == <$kind>::NAME {
                    // Boxed, so that this future is not as large as the largest read.
                    return Box::pin(async move {
                        let $request = self.decode::<$kind>(caller, body).await?;
                        let reply: <$kind as Call>::Reply = $reply.await?;
                        encode_body(&reply).map_err(invalid_message)
                    })
                    .await;
                }
            };
        }
        macro_rules! serve_policy_reads {
            (policy { $($name:literal: $kind:ty => $reply:ty,)* } node $node:tt) => {
                $(serve!($kind, |request| self.read_before(caller, request, deadline));)*
            };
        }

        bailiwick_rpc::with_calls!(serve_policy_reads);

        serve!(AssumedChecksRequest, |request| self.check_assuming(caller, request, deadline));
        serve!(AuditFeedRequest, |request| self.audit_feed(caller, request));
        serve!(DiagnosticsRequest, |_| self.diagnostics(caller));
        serve!(FailedNodesRequest, |_| self.failed_nodes(caller));
        serve!(LastBackupRequest, |_| self.last_backup(caller));
        serve!(MemberRef, |member| self.member(caller, member));
        serve!(StatusRequest, |request| self.cluster_status(caller, request.hashes));
        serve!(VerifyAuditRequest, |_| self.verify_audit(caller));
        serve!(VersionsRequest, |_| self.version_report(caller));
        serve!(WatchRequest, |request| self.watch(caller, request));

        let message = "the nodes' version does not support this request: upgrade them";
        Err(Error::Other(ApiError::new(ApiError::UNSUPPORTED, message)))
    }

    /// Decodes a request. As in the transport, a large one counts against the caller's memory
    /// quota, and is kept off the threads that serve checks.
    async fn decode<C: Call>(&self, caller: &CallerIdentity, body: ByteBuf) -> Result<C, Error> {
        if body.len() < LARGE_BYTES {
            return codec::decode(&body).map_err(invalid_message);
        }

        let authenticated = self.0.pdp.authenticate(caller)?;
        let admission = self.0.pdp.admission();
        let memory = admission.reserve_memory(Tenant::from_viewer(&authenticated), body.len())?;

        let decode = move || {
            let _memory = memory;
            codec::decode(&body).map_err(invalid_message)
        };
        admission.pool().run_blocking(decode).await?
    }
}

fn invalid_message(error: CodecError) -> Error {
    Error::BadRequest(error.to_string())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::testing::{Fixture, QUOTAS};
    use super::*;

    async fn call(fixture: &Fixture, name: &str, body: ByteBuf) -> Result<ByteBuf, Error> {
        let deadline = Instant::now() + Duration::from_secs(30);
        fixture.service.call(&fixture.operator, name, body, deadline).await
    }

    #[tokio::test]
    async fn every_declared_read_is_served_and_no_other() {
        let fixture = Fixture::new(QUOTAS).await;
        let checks = [CheckRequest::NAME, ExplainRequest::NAME];
        for name in NAMES.iter().filter(|name| !checks.contains(name)) {
            let error = call(&fixture, name, ByteBuf::new()).await.unwrap_err();
            assert_eq!(error.code(), ApiError::BAD_REQUEST, "{name}");
        }
        for name in checks.into_iter().chain(["newer"]) {
            let error = call(&fixture, name, ByteBuf::new()).await.unwrap_err();
            assert_eq!(error.code(), ApiError::UNSUPPORTED, "{name}");
        }
    }

    #[tokio::test]
    async fn a_call_of_any_size_gives_the_same_reply_as_a_typed_read() {
        let fixture = Fixture::new(QUOTAS).await;
        for count in [1, LARGE_BYTES / 8] {
            let calls = (0..count).map(|n| ("GET".to_owned(), format!("/a/{n}"), 1)).collect();
            let request = SuggestRequest { org: "acme".parse().ok(), calls, narrow: false };
            let reply = call(&fixture, "suggest", encode_body(&request).unwrap()).await.unwrap();
            let typed = fixture.service.read(&fixture.operator, request).await.unwrap();
            assert_eq!(typed.left_total, count as u64);
            assert_eq!(codec::decode(&reply), Ok(typed));
        }
    }

    #[tokio::test]
    async fn a_call_is_authorized_like_any_other_request() {
        let fixture = Fixture::new(QUOTAS).await;
        let body = encode_body(&LintRequest::new(None)).unwrap();
        let gateway = fixture.gateway().await.identity;
        let result = fixture.service.call(&gateway, "lint", body, Instant::now()).await;
        assert!(matches!(result, Err(Error::Forbidden(_))), "{result:?}");
    }
}
