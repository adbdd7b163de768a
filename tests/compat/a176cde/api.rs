//! The items of this release's client API that 4a0de200 renamed or moved. The items that both
//! releases share are in that release's `api.rs`. This file is frozen.

#![allow(warnings, clippy::all, reason = "only compile errors are incompatibilities")]

use std::fmt::Debug;
use std::time::Duration;

use {bailiwick_client as client, bailiwick_rpc as rpc};

function!(client::Client::patience(a: &client::Client) -> client::Patience);
function!(async client::Client::carry(a: &client::Client, b: rpc::api::SubmitRequest, c: Duration) -> Result<client::WriteOutcome, client::ClientError>);
literal!(client::Patience { whole: Duration, attempt: Duration, measures: bool });
paths!(client::Patience, client::client::Patience);
traits!(client::Patience: Clone, Copy, Debug, Eq, PartialEq, Send, Sync);
paths!(client::pool::Slot);
paths!(rpc::insight::AUDIT_PAGE_MAX);
paths!(rpc::insight::AbleRow);
paths!(rpc::insight::AuditEntry);
paths!(rpc::insight::AuditQuery);
paths!(rpc::insight::AuditReply);
paths!(rpc::insight::DENIES_MAX);
paths!(rpc::insight::DeniesReply);
paths!(rpc::insight::DeniesRequest);
paths!(rpc::insight::DenyRow);
paths!(rpc::insight::DiffReply);
paths!(rpc::insight::HoldingsReply);
paths!(rpc::insight::HoldingsRequest);
paths!(rpc::insight::LINT_MAX);
paths!(rpc::insight::LintReply);
paths!(rpc::insight::Proposed);
paths!(rpc::insight::REACH_PAGE_MAX);
paths!(rpc::insight::SUGGEST_CALLS_MAX);
paths!(rpc::insight::SUGGEST_LEFT_MAX);
paths!(rpc::insight::ScopesReply);
paths!(rpc::insight::ScopesRequest);
paths!(rpc::insight::SuggestReply);
paths!(rpc::insight::SuggestRequest);
paths!(rpc::insight::WhatCanReply);
paths!(rpc::insight::WhatCanRequest);
paths!(rpc::insight::WhoCanReply);
paths!(rpc::insight::WhoCanRequest);
