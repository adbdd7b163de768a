//! What this release added to the public API of `bailiwick-client` and of the types that it exposes.
//! Earlier releases have the rest. Methods that take the engine's types, such as `State`, are not
//! part of that API. This file is frozen: if it stops compiling, so do programs that were written
//! against the release. The macros are in `tests/cases/compat/signatures.rs`.

#![allow(warnings, clippy::all, reason = "only compile errors are incompatibilities")]

use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;

use serde::Serialize;
use serde::de::DeserializeOwned;
use {bailiwick_policy as policy, bailiwick_rpc as rpc};

function!(policy::ids::RuleId::as_str(a: &policy::ids::RuleId) -> &str);
traits!(policy::ids::RuleId: Clone, Debug, DeserializeOwned, Display, Eq, FromStr, Hash, Ord, PartialEq, Send, Serialize, Sync);
fields!(policy::report::actions::ActionMatrix { places: Vec<policy::report::actions::LimitPlace>, dormant_rules: Vec<policy::ids::RuleId> });
fields!(policy::report::actions::ActionRight { rule: Option<policy::ids::RuleId>, bounds: policy::place::Bounds, at: Vec<policy::place::Place>, except: Vec<policy::place::Place> });
fields!(policy::report::actions::LimitPlace { place: policy::place::Place, name: String, within: Vec<policy::place::Place> });
function!(policy::report::actions::LimitPlace::new(a: policy::place::Place, b: String, c: Vec<policy::place::Place>) -> policy::report::actions::LimitPlace);
traits!(policy::report::actions::LimitPlace: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
function!(policy::report::actions::LimitPlace::is_in(a: &policy::report::actions::LimitPlace, b: &[policy::place::Place]) -> bool);
fields!(policy::report::fleet::Contact { is_outdated: bool, machine: policy::report::fleet::Machine, offline_seconds: Option<u64>, is_wiped: bool, key: Option<policy::ids::CredentialId> });
fields!(policy::report::fleet::CopyUser { id: policy::ids::UserId, name: String, standing: policy::report::fleet::Standing, until: policy::ids::Tick, is_blocked: bool });
traits!(policy::report::fleet::CopyUser: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(policy::report::fleet::FollowerRow { certificate_left_ms: Option<u64>, decides_until: Option<policy::ids::Tick>, is_revoked: bool, keys: Vec<policy::ids::CredentialId> });
fields!(policy::report::fleet::Machine { build: Option<String>, clock_error_ms: Option<i64>, lacks_hardware_clock: bool, certificate_expires: Option<policy::ids::Tick>, blocked: Vec<policy::ids::UserId>, blocked_count: u64 });
traits!(policy::report::fleet::Machine: Clone, Debug, Default, DeserializeOwned, Eq, Ord, PartialEq, Send, Serialize, Sync);
some_variants!(policy::report::fleet::Standing { Removed, Suspended, Moved, Changed, Unchanged, Unknown });
function!(policy::report::fleet::Standing::as_str(a: policy::report::fleet::Standing) -> &'static str);
traits!(policy::report::fleet::Standing: Clone, Copy, Debug, DeserializeOwned, Eq, Ord, PartialEq, Send, Serialize, Sync);
some_variants!(policy::report::overview::NoticeKind { UserSuspended });
constant!(rpc::api::ClusterVersion::V4: rpc::api::ClusterVersion);
fields!(rpc::api::RowsReply<String> { rows: Vec<String>, next: Option<String>, revision: policy::ids::Revision });
function!(rpc::api::RowsReply::new(a: Vec<String>, b: Option<String>, c: policy::ids::Revision) -> rpc::api::RowsReply<String>);
traits!(rpc::api::RowsReply<String>: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::api::RowsRequest<String> { org: Option<policy::ids::OrgCode>, filter: String, cursor: Option<String>, max: usize, at: rpc::api::At });
function!(rpc::api::RowsRequest::new(a: Option<policy::ids::OrgCode>, b: String, c: rpc::api::At) -> rpc::api::RowsRequest<String>);
traits!(rpc::api::RowsRequest<String>: Clone, Debug, Default, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::api::TestChecksReply { assumed: rpc::api::AssumedChecksReply, findings: Vec<rpc::api::TestFindings> });
traits!(rpc::api::TestChecksReply: Clone, Debug, Default, DeserializeOwned, Eq, From<rpc::api::AssumedChecksReply>, PartialEq, Send, Serialize, Sync);
fields!(rpc::api::TestChecksRequest { assumed: rpc::api::AssumedChecksRequest, times: Vec<Option<policy::ids::Tick>> });
traits!(rpc::api::TestChecksRequest: Clone, Debug, Default, DeserializeOwned, Eq, From<rpc::api::AssumedChecksRequest>, PartialEq, Send, Serialize, Sync);
fields!(rpc::api::TestFindings { property_faults: Vec<(String, String)>, reads_hours: bool, changes_at: Option<policy::ids::Tick> });
traits!(rpc::api::TestFindings: Clone, Debug, Default, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::ActionMatrixRequest { with_rules: bool });
function!(rpc::call::ActionMatrixRequest::with_rules(a: rpc::call::ActionMatrixRequest) -> rpc::call::ActionMatrixRequest);
fields!(rpc::call::ActionsRequest { with_rules: bool });
function!(rpc::call::ActionsRequest::with_rules(a: rpc::call::ActionsRequest) -> rpc::call::ActionsRequest);
fields!(rpc::call::FollowerCopy { users: Vec<policy::report::fleet::CopyUser>, users_total: u64, missed: Vec<policy::report::overview::ChangeSummary>, missed_total: u64 });
function!(rpc::call::FollowerCopy::new(a: Vec<policy::report::fleet::CopyUser>, b: u64, c: Vec<policy::report::overview::ChangeSummary>, d: u64) -> rpc::call::FollowerCopy);
traits!(rpc::call::FollowerCopy: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::FollowerReply { follower: policy::report::fleet::FollowerRow, copy: Option<rpc::call::FollowerCopy>, silent: Vec<u64> });
function!(rpc::call::FollowerReply::new(a: policy::report::fleet::FollowerRow, b: Option<rpc::call::FollowerCopy>, c: Vec<u64>) -> rpc::call::FollowerReply);
traits!(rpc::call::FollowerReply: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::FollowerRequest { org: Option<policy::ids::OrgCode>, id: policy::ids::CredentialId, at: rpc::api::At });
function!(rpc::call::FollowerRequest::new(a: Option<policy::ids::OrgCode>, b: policy::ids::CredentialId, c: rpc::api::At) -> rpc::call::FollowerRequest);
traits!(rpc::call::FollowerRequest: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::FollowersReply { revoked: Vec<policy::report::fleet::FollowerRow> });
function!(rpc::call::HistoryStartRequest::new() -> rpc::call::HistoryStartRequest);
traits!(rpc::call::HistoryStartRequest: Clone, Debug, Default, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::ScheduleObjects { ids: Vec<String>, total: u64 });
function!(rpc::call::ScheduleObjects::new(a: Vec<String>, b: u64) -> rpc::call::ScheduleObjects);
traits!(rpc::call::ScheduleObjects: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::ScheduleObjectsReply { schedules: rpc::api::SchedulesReply, objects: Vec<rpc::call::ScheduleObjects> });
function!(rpc::call::ScheduleObjectsReply::new(a: rpc::api::SchedulesReply, b: Vec<rpc::call::ScheduleObjects>) -> rpc::call::ScheduleObjectsReply);
traits!(rpc::call::ScheduleObjectsReply: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::ScheduleObjectsRequest { schedules: rpc::api::SchedulesRequest });
function!(rpc::call::ScheduleObjectsRequest::new(a: rpc::api::SchedulesRequest) -> rpc::call::ScheduleObjectsRequest);
traits!(rpc::call::ScheduleObjectsRequest: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);
fields!(rpc::call::UndeliveredRequest { org: Option<policy::ids::OrgCode>, first: Option<policy::ids::Revision>, last: policy::ids::Revision });
function!(rpc::call::UndeliveredRequest::new(a: Option<policy::ids::OrgCode>, b: Option<policy::ids::Revision>, c: policy::ids::Revision) -> rpc::call::UndeliveredRequest);
traits!(rpc::call::UndeliveredRequest: Clone, Debug, DeserializeOwned, Eq, PartialEq, Send, Serialize, Sync);

// These methods return hidden or opaque types.
const _: fn(&policy::report::actions::ActionRight) -> String = |right| right.rule_action().to_string();
const _: fn(&policy::report::actions::ActionRight) -> String = |right| right.words().to_string();
const _: fn(&rpc::call::FollowersReply) -> Option<&policy::report::fleet::FollowerRow> = |reply| reply.all().next();
