//! Calls one node and no other. Tests judge the answer of that node, so there is no second attempt
//! as in the client.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::report::list::{List, ListQuery};
use bailiwick_policy::version::RULES;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::codec::{context_within, decode};
use bailiwick_rpc::connect::{Connected, connect};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::services::{AdminClient, CallsClient, CheckClient, ClusterClient};
use bailiwick_rpc::tls::{KeyFiles, caller_client_config, server_name_of};
use bailiwick_rpc::token::Token;
use tokio::sync::Mutex;

use super::ask::new_id;
use super::wait::{BOUND, until};

/// How long a call may take.
const DEADLINE: Duration = Duration::from_secs(15);

/// How a caller authenticates.
#[derive(Clone, Debug)]
pub enum Credential {
    /// By a certificate.
    Certificate(KeyFiles),
    /// By a token.
    Token(Token),
}

/// Why a call has no answer.
#[derive(Clone, Debug)]
pub enum CallFailed {
    /// The node answered with an error.
    Api(ApiError),
    /// There is no connection, or it broke.
    Lost(String),
}

impl CallFailed {
    /// The error code, if the node answered with one.
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Api(error) => Some(&error.code),
            Self::Lost(_) => None,
        }
    }
}

impl fmt::Display for CallFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Api(error) => error.fmt(f),
            Self::Lost(why) => f.write_str(why),
        }
    }
}

/// Calls one node. It connects when needed, and again after a connection broke.
pub struct Caller {
    addr: String,
    tls: Arc<rustls::ClientConfig>,
    token: Option<Token>,
    rules: u32,
    deadline: Duration,
    check: Mutex<Option<CheckClient>>,
    admin: Mutex<Option<AdminClient>>,
    calls: Mutex<Option<CallsClient>>,
    cluster: Mutex<Option<ClusterClient>>,
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Caller({})", self.addr)
    }
}

/// Calls a method of a service's client, and drops a connection that broke.
macro_rules! call {
    ($self:ident, $slot:ident, $client:ident, $service:literal, $method:ident($($arg:expr),*)) => {{
        let client = {
            let mut slot = $self.$slot.lock().await;
            match &*slot {
                Some(client) => client.clone(),
                None => {
                    let connected = $self.connect($service).await?;
                    let client = $client::new(connected.client_config(), connected.transport()).spawn();
                    slot.insert(client).clone()
                }
            }
        };
        match client.$method(context_within($self.deadline) $(, $arg)*).await {
            Ok(answer) => answer.map_err(CallFailed::Api),
            Err(why) => {
                *$self.$slot.lock().await = None;
                Err(CallFailed::Lost(format!("`{}`: {why}", $self.addr)))
            }
        }
    }};
}

impl Caller {
    /// A caller of the node at `addr`.
    pub fn new(addr: &str, ca: &Path, credential: &Credential) -> Self {
        let (own, token) = match credential {
            Credential::Certificate(files) => (Some(files), None),
            Credential::Token(token) => (None, Some(token.clone())),
        };
        Self {
            addr: addr.to_owned(),
            tls: caller_client_config(ca, own).expect("certificates of ours can be read"),
            token,
            rules: RULES,
            deadline: DEADLINE,
            check: Mutex::default(),
            admin: Mutex::default(),
            calls: Mutex::default(),
            cluster: Mutex::default(),
        }
    }

    /// The same, as a program that knows other rules.
    pub fn with_rules(self, rules: u32) -> Self {
        Self { rules, ..self }
    }

    /// Another caller of the same node, for calls that are answered only at their deadline.
    pub fn impatient(&self) -> Self {
        Self {
            addr: self.addr.clone(),
            tls: self.tls.clone(),
            token: self.token.clone(),
            rules: self.rules,
            deadline: Duration::from_secs(2),
            check: Mutex::default(),
            admin: Mutex::default(),
            calls: Mutex::default(),
            cluster: Mutex::default(),
        }
    }

    /// The address of the node.
    pub fn addr(&self) -> &str {
        &self.addr
    }

    /// Drops all connections. They lead to the old process of a node that was started again.
    pub async fn forget(&self) {
        *self.check.lock().await = None;
        *self.admin.lock().await = None;
        *self.calls.lock().await = None;
        *self.cluster.lock().await = None;
    }

    /// A new connection for a service.
    pub async fn connect(&self, service: &str) -> Result<Connected, CallFailed> {
        let hello =
            ClientHello { rules: self.rules, ..ClientHello::new(service, "bailiwick-tests") }
                .with_token(self.token.clone());
        let name = server_name_of(&self.addr).map_err(|why| CallFailed::Lost(why.to_string()))?;
        connect(&Tcp, &self.addr, self.tls.clone(), name, &hello)
            .await
            .map_err(|why| CallFailed::Lost(why.to_string()))
    }

    /// Sends a read to the call service.
    async fn read<C: Call>(&self, request: C) -> Result<C::Reply, CallFailed> {
        let body = encode_body(&request).expect("a request of ours can be encoded");
        let reply = call!(self, calls, CallsClient, "call", call(C::NAME.to_owned(), body))?;
        Ok(decode(&reply).expect("a reply of the read's type"))
    }

    /// Decides one check.
    pub async fn check(&self, request: CheckRequest) -> Result<CheckReply, CallFailed> {
        call!(self, check, CheckClient, "check", check(request))
    }

    /// Decides several at one revision.
    pub async fn check_many(
        &self,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, CallFailed> {
        call!(self, check, CheckClient, "check", check_many(request))
    }

    /// Decides one check, and explains the decision.
    pub async fn explain(&self, request: CheckRequest) -> Result<ExplainReply, CallFailed> {
        call!(self, check, CheckClient, "check", explain(request))
    }

    /// Submits a command.
    pub async fn submit(&self, request: SubmitRequest) -> Result<SubmitReply, CallFailed> {
        call!(self, admin, AdminClient, "admin", submit(request))
    }

    /// Makes a change that must be accepted; returns its receipt and revision. If leadership moves
    /// meanwhile, asks again with the same id, so that it is made once.
    pub async fn change(&self, command: &Command) -> (Receipt, Revision) {
        let request = request(new_id(), command);
        until(&format!("`{}` through `{}`", command.name(), self.addr), BOUND, async || {
            let answer = self.submit(request.clone()).await;
            match &answer {
                Ok(SubmitReply::Committed { receipt, revision, .. }) => {
                    return Ok((receipt.clone(), *revision));
                }
                Ok(SubmitReply::Unknown { .. }) => {}
                Err(CallFailed::Lost(_)) => self.forget().await,
                Err(why) if why.code() == Some(ApiError::UNAVAILABLE) => {}
                Ok(_) | Err(_) => {
                    panic!("`{}` through `{}`: {answer:?}", command.name(), self.addr)
                }
            }
            Err(format!("{answer:?}"))
        })
        .await
    }

    /// Tries a change that must be rejected; returns the rejection.
    pub async fn refused(&self, command: &Command) -> RejectionBody {
        match self.submit(request(new_id(), command)).await {
            Ok(SubmitReply::Rejected(rejection)) => rejection,
            other => {
                panic!("`{}` through `{}` should be rejected: {other:?}", command.name(), self.addr)
            }
        }
    }

    /// The outcome of a request.
    pub async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallFailed> {
        self.read(OutcomeRequest::new(id)).await
    }

    /// The effect of commands, without running them.
    pub async fn preview(&self, request: PreviewRequest) -> Result<PreviewReply, CallFailed> {
        self.read(request).await
    }

    /// The command that would undo an entry.
    pub async fn inverse(&self, of: Revision) -> Result<serde_bytes::ByteBuf, CallFailed> {
        self.read(InverseRequest::new(of)).await
    }

    /// The caller's identity, as the node sees it.
    pub async fn whoami(&self) -> Result<WhoAmI, CallFailed> {
        self.read(WhoAmIRequest::new()).await
    }

    /// Some rows of a list.
    pub async fn list(&self, query: ListQuery, at: At) -> Result<ListReply, CallFailed> {
        self.read(ListRequest::new(query, at)).await
    }

    /// The first rows of a list of an org.
    pub async fn rows(&self, org: &str, list: List, at: At) -> Result<ListReply, CallFailed> {
        self.list(
            ListQuery {
                org: org.parse().ok(),
                list,
                text: String::new(),
                anchor: Default::default(),
                limit: 1_000,
            },
            at,
        )
        .await
    }

    /// One object.
    pub async fn get(&self, id: ObjectId, at: At) -> Result<GetReply, CallFailed> {
        self.read(GetRequest::new(id, at)).await
    }

    /// A page of the audit.
    pub async fn audit(&self, query: AuditQuery) -> Result<AuditReply, CallFailed> {
        self.read(query).await
    }

    /// One entry of the audit.
    pub async fn audit_entry(&self, revision: Revision) -> Result<AuditEntry, CallFailed> {
        self.read(AuditEntryRequest::new(revision)).await
    }

    /// What differs between two revisions of an org, and whose access does.
    pub async fn diff(
        &self,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, CallFailed> {
        self.read(DiffRequest::new(org, from, to)).await
    }

    /// The findings of the lint.
    pub async fn lint(&self, org: Option<OrgCode>) -> Result<LintReply, CallFailed> {
        self.read(LintRequest::new(org)).await
    }

    /// A page of who may do something.
    pub async fn who_can(&self, request: WhoCanRequest) -> Result<WhoCanReply, CallFailed> {
        self.read(request).await
    }

    /// A page of what a subject may do.
    pub async fn what_can(&self, request: WhatCanRequest) -> Result<WhatCanReply, CallFailed> {
        self.read(request).await
    }

    /// A page of the scopes that a subject holds.
    pub async fn effective_scopes(
        &self,
        request: ScopesRequest,
    ) -> Result<ScopesReply, CallFailed> {
        self.read(request).await
    }

    /// Everything that gives a subject access.
    pub async fn holdings(&self, request: HoldingsRequest) -> Result<HoldingsReply, CallFailed> {
        self.read(request).await
    }

    /// Waits for changes.
    pub async fn watch(&self, request: WatchRequest) -> Result<WatchReply, CallFailed> {
        self.read(request).await
    }

    /// The status of every member, as this node sees it.
    pub async fn cluster_status(&self, hashes: bool) -> Result<ClusterStatus, CallFailed> {
        self.read(StatusRequest::new(hashes)).await
    }

    /// Changes the cluster's members.
    pub async fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, CallFailed> {
        call!(self, cluster, ClusterClient, "cluster", change_members(request))
    }

    /// The status of this node.
    pub async fn status(&self, hashes: bool) -> Result<NodeStatus, CallFailed> {
        call!(self, cluster, ClusterClient, "cluster", node(hashes))
    }
}

/// A request to submit a command, with no optional fields.
pub fn request(request_id: RequestId, command: &Command) -> SubmitRequest {
    let command = encode_command(command).expect("a command of ours can be encoded");
    SubmitRequest { request_id, command, reads: Vec::new(), expect: None, reason: None, job: None }
}
