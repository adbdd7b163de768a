//! The connection to a real cluster. The client fails over, and finds out the outcome of a write before it answers.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bailiwick_client::health::ClusterHealth;
use bailiwick_client::{Client, ClientError, Committed, WriteOutcome, new_request_id};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::query::ListQuery;
use bailiwick_rpc::api::{
    ApiError, At, AuditEntry, AuditQuery, AuditReply, BackupReply, BackupRequest, CheckReply,
    CheckRequest, ClusterStatus, DeniesReply, DeniesRequest, DiffReply, ExplainReply, GetReply,
    HoldingsReply, HoldingsRequest, LintReply, ListReply, MemberChangeReply, MemberChangeRequest,
    OutcomeReply, PreviewReply, PreviewRequest, RowFault, ScopesReply, ScopesRequest,
    SubmitRequest, SuggestReply, SuggestRequest, UsageReply, UsageRequest, WatchReply,
    WatchRequest, WhatCanReply, WhatCanRequest, WhoAmI, WhoCanReply, WhoCanRequest, decode_command,
};
use tokio::sync::watch;

use crate::api::{Api, CallError, Health, Written};

/// A cluster that is called over the network.
pub struct Remote {
    client: Client,
    /// How long the client tries to make a write and to find out its outcome.
    write_timeout: Duration,
    /// How many milliseconds the cluster's clock is ahead of this machine's. A request id contains the time at which it was
    /// made, and the cluster refuses ids whose time is wrong.
    ahead_ms: Arc<AtomicI64>,
}

impl Remote {
    /// Creates the connection from a client.
    pub fn new(client: Client) -> Self {
        let write_timeout = client.config().write_timeout;
        Self { client, write_timeout, ahead_ms: Arc::default() }
    }
}

fn health_of(cluster: &ClusterHealth) -> Health {
    let reading = cluster.reading_from.and_then(|place| cluster.nodes.get(place));
    Health {
        node: reading.and_then(|node| node.id),
        address: reading.map(|node| node.addr.clone()).unwrap_or_default(),
        connected: cluster.is_connected(),
        failing_over: cluster.failing_over,
        leader: cluster.leader,
        down: cluster
            .nodes
            .iter()
            .filter(|node| node.up == Some(false))
            .filter_map(|node| node.id)
            .collect(),
    }
}

impl From<ClientError> for CallError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Api(error) => Self::Api(error),
            ClientError::NoNode { .. } => Self::NoNode(error.to_string()),
            ClientError::Refused { .. } | ClientError::Message(_) | ClientError::Setup(_) => {
                Self::Refused(error.to_string())
            }
        }
    }
}

impl Api for Remote {
    async fn check(&self, request: CheckRequest) -> Result<CheckReply, CallError> {
        Ok(self.client.check(request).await?)
    }

    async fn explain(&self, request: CheckRequest) -> Result<ExplainReply, CallError> {
        Ok(self.client.explain(request).await?)
    }

    async fn submit(&self, request: SubmitRequest) -> Written {
        match self.client.submit_request(request, self.write_timeout).await {
            Ok(WriteOutcome::Committed(Committed {
                receipt, revision, changed, warnings, ..
            })) => Written::Committed { receipt, revision, changed, warnings },
            Ok(WriteOutcome::Rejected(body)) => Written::Rejected(body),
            Ok(WriteOutcome::Unknown { message, .. }) => Written::Unknown(message),
            Err(error) => Written::Failed(error.into()),
        }
    }

    async fn preview(&self, request: PreviewRequest) -> Result<PreviewReply, CallError> {
        Ok(self.client.preview(request).await?)
    }

    async fn faults(&self, command: &Command) -> Result<(Revision, Vec<RowFault>), CallError> {
        Ok(self.client.faults(command).await?)
    }

    async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallError> {
        Ok(self.client.outcome(id).await?)
    }

    async fn whoami(&self) -> Result<WhoAmI, CallError> {
        let who = self.client.whoami().await?;
        if let Some(now) = who.now {
            self.ahead_ms.store(
                now.0.wrapping_sub(new_request_id().made_at().0).cast_signed(),
                Ordering::Relaxed,
            );
        }
        Ok(who)
    }

    async fn list(&self, query: ListQuery, at: At) -> Result<ListReply, CallError> {
        Ok(self.client.list(query, at).await?)
    }

    async fn get(&self, id: ObjectId, at: At) -> Result<GetReply, CallError> {
        Ok(self.client.get(id, at).await?)
    }

    async fn watch(&self, request: WatchRequest) -> Result<WatchReply, CallError> {
        Ok(self.client.watch(request).await?)
    }

    async fn inverse(&self, of: Revision) -> Result<Command, CallError> {
        let older = |error| {
            CallError::Api(ApiError::new(
                ApiError::BAD_REQUEST,
                format!("this program can't read what undoes r{of}: update it ({error})"),
            ))
        };
        decode_command(&self.client.inverse(of).await?).map_err(older)
    }

    async fn audit(&self, query: AuditQuery) -> Result<AuditReply, CallError> {
        Ok(self.client.audit(query).await?)
    }

    async fn audit_entry(&self, revision: Revision) -> Result<AuditEntry, CallError> {
        Ok(self.client.audit_entry(revision).await?)
    }

    async fn diff(
        &self,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, CallError> {
        Ok(self.client.diff(org, from, to).await?)
    }

    async fn denies(&self, request: DeniesRequest) -> Result<DeniesReply, CallError> {
        Ok(self.client.denies(request).await?)
    }

    async fn suggest(&self, request: SuggestRequest) -> Result<SuggestReply, CallError> {
        Ok(self.client.suggest(request).await?)
    }

    async fn usage(&self, request: UsageRequest) -> Result<UsageReply, CallError> {
        Ok(self.client.usage(request).await?)
    }

    async fn lint(&self, org: Option<OrgCode>) -> Result<LintReply, CallError> {
        Ok(self.client.lint(org).await?)
    }

    async fn who_can(&self, request: WhoCanRequest) -> Result<WhoCanReply, CallError> {
        Ok(self.client.who_can(request).await?)
    }

    async fn what_can(&self, request: WhatCanRequest) -> Result<WhatCanReply, CallError> {
        Ok(self.client.what_can(request).await?)
    }

    async fn effective_scopes(&self, request: ScopesRequest) -> Result<ScopesReply, CallError> {
        Ok(self.client.effective_scopes(request).await?)
    }

    async fn holdings(&self, request: HoldingsRequest) -> Result<HoldingsReply, CallError> {
        Ok(self.client.holdings(request).await?)
    }

    async fn cluster_status(&self, hashes: bool) -> Result<ClusterStatus, CallError> {
        Ok(self.client.status(hashes).await?)
    }

    async fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, CallError> {
        Ok(self.client.change_members(request).await?)
    }

    async fn backup(&self, request: BackupRequest) -> Result<BackupReply, CallError> {
        Ok(self.client.backup(request).await?)
    }

    fn health(&self) -> watch::Receiver<Health> {
        let mut cluster = self.client.health();
        let (sender, receiver) = watch::channel(health_of(&cluster.borrow_and_update()));
        // The client publishes its health after each call; pass it on only if something that the console shows has changed.
        // The task ends with either side.
        tokio::spawn(async move {
            while cluster.changed().await.is_ok() {
                let now = health_of(&cluster.borrow_and_update());
                sender.send_if_modified(|shown| std::mem::replace(shown, now.clone()) != now);
                if sender.is_closed() {
                    return;
                }
            }
        });
        receiver
    }

    fn new_request_id(&self) -> RequestId {
        let fresh = new_request_id();
        fresh.remade_at(Tick(
            fresh.made_at().0.saturating_add_signed(self.ahead_ms.load(Ordering::Relaxed)),
        ))
    }

    fn ca(&self) -> PathBuf {
        self.client.config().ca.clone()
    }
}
