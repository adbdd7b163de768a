//! What this release added to the public API of `bailiwick-client` and of the types that it exposes.
//! Earlier releases have the rest. Methods that take the engine's types, such as `State`, are not
//! part of that API. This file is frozen: if it stops compiling, so do programs that were written
//! against the release. The macros are in `tests/cases/compat/signatures.rs`.

#![allow(warnings, clippy::all, reason = "only compile errors are incompatibilities")]

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use bailiwick_policy::model;
use {bailiwick_policy as policy, bailiwick_rpc as rpc};

fields!(policy::report::actions::ActionRight { assigns: Option<policy::ids::UserGroupId> });
fields!(policy::report::fleet::FollowerRow { is_hidden: bool });
fields!(policy::report::fleet::Machine { process: Option<u64> });
fields!(rpc::call::ActionsRequest { with_may_assign: bool });
function!(rpc::call::ActionsRequest::with_may_assign(a: rpc::call::ActionsRequest) -> rpc::call::ActionsRequest);
fields!(rpc::call::HiddenHoldersRequest { holders: rpc::api::HoldersRequest });
function!(rpc::call::HiddenHoldersRequest::new(a: rpc::api::HoldersRequest) -> rpc::call::HiddenHoldersRequest);
traits!(rpc::call::HiddenHoldersRequest: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
function!(rpc::call::LastBackupRequest::new() -> rpc::call::LastBackupRequest);
traits!(rpc::call::LastBackupRequest: Clone, Debug, Default, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::OfflineAccessRequest { org: Option<policy::ids::OrgCode>, user: policy::ids::UserId });
function!(rpc::call::OfflineAccessRequest::new(a: Option<policy::ids::OrgCode>, b: policy::ids::UserId) -> rpc::call::OfflineAccessRequest);
traits!(rpc::call::OfflineAccessRequest: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);

// The policy's types are now those of `bailiwick-model`, and both paths name the same type.
const _: fn(model::command::Command) -> policy::command::Command = |value| value;
const _: fn(model::ids::OrgCode) -> policy::ids::OrgCode = |value| value;
const _: fn(model::object::Object) -> policy::object::Object = |value| value;
const _: fn(model::outcome::Rejection) -> policy::outcome::Rejection = |value| value;
const _: fn(model::place::Place) -> policy::place::Place = |value| value;
const _: fn(model::report::fleet::FollowerRow) -> policy::report::fleet::FollowerRow = |value| value;
