//! `--policy FILE`: answers queries from a policy file, with a node's own functions.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_pdp::Error;
use bailiwick_pdp::check::{assume_at, explain_at};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::RequestId;
use bailiwick_reads::{FixedHost, Read};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::api::{Api, CallError, Health, Message, SubmitOutcome};
use crate::args::{Cli, PolicyVerb, Subcommand, Verb};
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::input::document::read_document;
use crate::input::file_error;
use crate::output::out::Out;

const SUPPORTED: &str = "--policy works only with check, explain, who-can (without --during), \
                         what-can, and policy test, compare, matrix and lint: connect to a cluster \
                         for anything else";

pub(crate) async fn run(cli: &Cli, file: &Path, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let subcommand = match &cli.verb {
        Some(Verb::Subcommand(subcommand))
            if is_supported(subcommand) && cli.mode.is_direct(subcommand) =>
        {
            subcommand
        }
        _other => return Err(CliError::Usage(SUPPORTED.to_owned())),
    };
    let now = wall_clock();
    let Standalone { state, org, operator, .. } =
        Standalone::new(&read_document(file)?, cli.common.org.as_deref(), now)
            .map_err(|error| file_error(file, error))?;
    let viewer = Viewer::of_credential(&state, &operator).ok_or_else(unsupported)?;
    let host = FixedHost { view: Arc::new(PolicyView::new(state)), viewer, now };
    let context = Context {
        api: &Offline(bailiwick_reads::Context::new(host)),
        common: &cli.common,
        org: Some(org),
        read_only: true,
        terminal: None,
        proposing: None,
        scheduling: None,
    };
    crate::run::subcommand(&context, subcommand, out).await
}

fn is_supported(subcommand: &Subcommand) -> bool {
    match subcommand {
        Subcommand::WhoCan(args) => args.during.is_none(),
        Subcommand::Check(_)
        | Subcommand::Explain(_)
        | Subcommand::WhatCan(_)
        | Subcommand::Policy(
            PolicyVerb::Test(_)
            | PolicyVerb::Compare(_)
            | PolicyVerb::Matrix(_)
            | PolicyVerb::Lint(_),
        ) => true,
        _other => false,
    }
}

struct Offline(bailiwick_reads::Context);

/// Serves a check or a read of the policy in this process. `None` for a read that needs a node.
pub async fn serve(
    cx: bailiwick_reads::Context,
    mut request: Message,
) -> Result<Option<Message>, Error> {
    macro_rules! serve {
        ($kind:ty, |$request:ident| $reply:expr) => {
            match request.downcast::<$kind>() {
                Ok($request) => return Ok(Some(Box::<<$kind as Call>::Reply>::new($reply))),
                Err(other) => request = other,
            }
        };
    }
    macro_rules! serve_policy_reads {
        (policy { $($name:literal: $kind:ty => $reply:ty,)* } node $node:tt) => {
            $(serve!($kind, |read| Box::pin(read.serve(cx)).await?);)*
        };
    }
    bailiwick_rpc::with_calls!(serve_policy_reads);
    serve!(CheckRequest, |check| explain(&cx, &check).await?.reply);
    serve!(ExplainRequest, |it| explain(&cx, &it.check).await?);
    let Ok(checks) = request.downcast::<AssumedChecksRequest>() else { return Ok(None) };
    let read = cx.read(&checks.at).await?;
    Ok(Some(Box::new(assume_at(cx.viewer(), &checks, &read, cx.now())?)))
}

async fn explain(
    cx: &bailiwick_reads::Context,
    check: &CheckRequest,
) -> Result<ExplainReply, Error> {
    let snapshot = cx.snapshot(&check.at).await?;
    explain_at(&snapshot.viewer()?, check, &snapshot.read, snapshot.now, drop)
}

impl Api for Offline {
    fn call_named(
        &self,
        _: &'static str,
        request: Message,
    ) -> BoxFuture<'_, Result<Message, CallError>> {
        Box::pin(async move {
            let reply = serve(self.0.clone(), request).await;
            reply.map_err(|error| CallError::Api(error.into()))?.ok_or_else(unsupported)
        })
    }

    fn submit(&self, _: SubmitRequest) -> BoxFuture<'_, SubmitOutcome> {
        Box::pin(async move { SubmitOutcome::Failed(unsupported()) })
    }

    fn change_members(
        &self,
        _: MemberChangeRequest,
    ) -> BoxFuture<'_, Result<MemberChangeReply, CallError>> {
        Box::pin(async move { Err(unsupported()) })
    }

    fn upgrade(&self, _: UpgradeRequest) -> BoxFuture<'_, Result<UpgradeReply, CallError>> {
        Box::pin(async move { Err(unsupported()) })
    }

    fn backup(&self, _: BackupRequest) -> BoxFuture<'_, Result<BackupReply, CallError>> {
        Box::pin(async move { Err(unsupported()) })
    }

    fn health(&self) -> watch::Receiver<Health> {
        watch::channel(Health::default()).1
    }

    fn new_request_id(&self) -> RequestId {
        bailiwick_client::new_request_id()
    }

    fn ca(&self) -> PathBuf {
        PathBuf::new()
    }

    fn nodes(&self) -> Vec<String> {
        Vec::new()
    }

    fn jobs_directory(&self) -> Option<PathBuf> {
        None
    }
}

fn unsupported() -> CallError {
    CallError::new(ApiError::UNSUPPORTED, SUPPORTED)
}
