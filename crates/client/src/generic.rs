//! `Client::call`, which sends any read.

use std::any::Any;

use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::codec::{CodecError, decode};
use futures::future::BoxFuture;
use serde_bytes::ByteBuf;

use crate::calls::call;
use crate::client::Client;
use crate::error::ClientError;
use crate::pool::Calling;

impl Client {
    /// Sends a read to any node. Nodes that do not know the read are skipped, and if no reachable
    /// node knows it, the error has the code `unsupported`.
    pub async fn call<C: Call>(&self, request: C) -> Result<C::Reply, ClientError> {
        if let Some(sending) = send_to_older_service(self, &request) {
            let reply = sending.await?.downcast().map_err(|_| {
                ClientError::Message(format!("the reply to `{}` has the wrong type", C::NAME))
            })?;
            return Ok(*reply);
        }
        self.call_by_name(&request).await
    }

    /// Sends a read to the call service.
    pub(crate) async fn call_by_name<C: Call>(&self, request: &C) -> Result<C::Reply, ClientError> {
        let invalid = |error: CodecError| ClientError::Message(error.to_string());
        let reply = self.call_encoded(C::NAME, encode_body(request).map_err(invalid)?).await?;
        decode(&reply).map_err(invalid)
    }

    /// Sends an encoded read to the call service.
    #[doc(hidden)]
    pub async fn call_encoded(&self, name: &str, body: ByteBuf) -> Result<ByteBuf, ClientError> {
        let name = name.to_owned();
        self.read::<Calling, _, _, _>(self.slow(), call!(call, name, body)).await
    }
}

type Sending<'a> = BoxFuture<'a, Result<Box<dyn Any + Send>, ClientError>>;

/// Starts a read that is older than the call service. Such a read keeps using its own service,
/// which released nodes offer too. This list does not grow.
fn send_to_older_service<'a>(client: &'a Client, request: &dyn Any) -> Option<Sending<'a>> {
    macro_rules! routes {
        ($($kind:ty => |$request:pat_param| $send:expr;)*) => {$(
            if let Some($request) = request.downcast_ref::<$kind>().cloned() {
                return Some(Box::pin(async move {
                    let reply: <$kind as Call>::Reply = $send.await?;
                    Ok(Box::new(reply) as Box<dyn Any + Send>)
                }));
            }
        )*};
    }
    routes! {
        AbilitiesRequest => |request| client.abilities(request);
        AssumedChecksRequest => |request| client.check_assuming(request);
        AttachmentsRequest => |request| client.attachments(request);
        AuditEntryRequest => |request| client.audit_entry(request.revision);
        AuditFeedRequest => |request| client.audit_feed(request);
        AuditQuery => |query| client.audit(query);
        CheckRequest => |request| client.check(request);
        DecisionHistoryRequest => |request| client.decision_history(request);
        DenialsRequest => |request| client.denials(request);
        DeniesRequest => |request| client.denies(request);
        DiffRequest => |request| client.diff(request.org, request.from, request.to);
        DirectoriesRequest => |request| client.directories(request);
        ExplainRequest => |request| client.explain(request.check);
        FaultsRequest => |request| client.faults_of_encoded(request.command);
        GetRequest => |request| client.get(request.id, request.at);
        HistoryRequest => |request| client.object_history(request.query);
        HoldersRequest => |request| client.holders(request);
        HoldingsRequest => |request| client.holdings(request);
        InverseRequest => |request| client.inverse(request.of);
        LintRequest => |request| client.lint(request.org);
        ListRequest => |request| client.list(request.query, request.at);
        MatrixRequest => |request| client.matrix(request);
        MemberRef => |member| client.member(member);
        OutcomeRequest => |request| client.outcome(request.id);
        OverviewRequest => |request| client.overview(request);
        PreviewRequest => |request| client.preview(request);
        ReviewRequest => |request| client.review(request);
        ReviewsRequest => |request| client.reviews(request);
        RevisionAtRequest => |request| client.revision_at(request);
        RightsRequest => |request| client.rights(request);
        SchedulesRequest => |request| client.schedules(request);
        ScopesRequest => |request| client.effective_scopes(request);
        StatusRequest => |request| client.status(request.hashes);
        SuggestRequest => |request| client.suggest(request);
        UsageRequest => |request| client.usage(request);
        VerifyAuditRequest => |_| client.verify_audit();
        VersionsRequest => |_| client.version_report();
        WatchRequest => |request| client.watch(request);
        WhatCanRequest => |request| client.what_can(request);
        WhoAmIRequest => |_| client.whoami();
        WhoCanRequest => |request| client.who_can(request);
    }
    None
}
