//! The table of reads. Each is a request type with a name and a reply type, and is served by the
//! one method of the [`Calls`](crate::services::Calls) service, so a new read needs no new method.

mod actions;
mod followers;
mod requests;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_bytes::ByteBuf;

use crate::api::*;
use crate::codec;
pub use actions::{ActionMatrixRequest, ActionsRequest};
pub use followers::FollowersReply;
pub use requests::*;

/// The name of the [`Calls`](crate::services::Calls) service.
pub const CALL_SERVICE: &str = "call";

/// Passes the table of reads to a macro, which needs the items of [`api`](crate::api) and
/// [`call`](crate::call) in scope. Names are part of the wire protocol.
///
/// `bailiwick-reads` implements the reads under `policy`. The node implements those under `node`.
/// Of those, `check` and `explain` are sent to the [`Check`](crate::services::Check) service.
#[macro_export]
macro_rules! with_calls {
    ($callback:ident) => {
        $callback! {
            policy {
                "abilities": AbilitiesRequest => AbilitiesReply,
                "action_matrix": ActionMatrixRequest => ActionMatrixReply,
                "actions": ActionsRequest => ActionsReply,
                "attachments": AttachmentsRequest => AttachmentsReply,
                "audit": AuditQuery => AuditReply,
                "audit_entry": AuditEntryRequest => AuditEntry,
                "audit_retention": RetentionRequest => RetentionReply,
                "calls": CallsRequest => CallsReply,
                "compare_matrix": CompareMatrixRequest
                    => bailiwick_model::report::matrix::comparison::MatrixComparison,
                "decision_history": DecisionHistoryRequest => DecisionHistoryReply,
                "deferred_preview": DeferredPreviewRequest => DeferredPreviewReply,
                "denials": DenialsRequest => DenialsReply,
                "diff": DiffRequest => DiffReply,
                "directories": DirectoriesRequest => DirectoriesReply,
                "effective_scopes": ScopesRequest => ScopesReply,
                "faults": FaultsRequest => FaultsReply,
                "follower": FollowerRequest => FollowerReply,
                "followers": FollowersRequest => FollowersReply,
                "get": GetRequest => GetReply,
                "group_usage": GroupUsageRequest => GroupUsage,
                "hidden_holders": HiddenHoldersRequest => u64,
                "history_start": HistoryStartRequest => Option<bailiwick_model::ids::Tick>,
                "holders": HoldersRequest => HoldersReply,
                "holdings": HoldingsRequest => HoldingsReply,
                "hours": RowsRequest<HoursFilter> => ObjectRowsReply,
                "inverse": InverseRequest => ByteBuf,
                "lint": LintRequest => LintReply,
                "lint_in_use": InUse<LintRequest> => LintReply,
                "list": ListRequest => ListReply,
                "list_in_use": InUse<ListRequest> => ListReply,
                "matrix": MatrixRequest => MatrixReply,
                "matrix_in_use": InUse<MatrixRequest> => MatrixReply,
                "may_assign": RowsRequest<MayAssignFilter> => RowsReply<MayAssignRow>,
                "names": NamesRequest => Vec<Vec<String>>,
                "notices": NoticesRequest => NoticesReply,
                "object_history": HistoryRequest => HistoryReply,
                "offline_access": OfflineAccessRequest => FollowersReply,
                "outcome": OutcomeRequest => OutcomeReply,
                "overview": OverviewRequest => OverviewReply,
                "overview_in_use": InUse<OverviewRequest> => OverviewReply,
                "placed_members": RowsRequest<PlacedMemberFilter> => RowsReply<PlacedMemberRow>,
                "preview": PreviewRequest => PreviewReply,
                "retired_ids": RetiredIdsRequest => Vec<String>,
                "review": ReviewRequest => ReviewReply,
                "reviews": ReviewsRequest => ReviewsReply,
                "revision_at": RevisionAtRequest => RevisionAtReply,
                "rights": RightsRequest => RightsReply,
                "rules": RowsRequest<RuleFilter> => ObjectRowsReply,
                "schedule_objects": ScheduleObjectsRequest => ScheduleObjectsReply,
                "schedules": SchedulesRequest => SchedulesReply,
                "selection": SelectionRequest => SelectionReply,
                "skipped": SkippedRequest => SkippedReply,
                "suggest": SuggestRequest => SuggestReply,
                "suggest_from_usage": UsageSuggestRequest => UsageSuggestReply,
                "summaries": SummariesRequest => SummariesReply,
                "tenures": TenuresRequest => TenuresReply,
                "test_checks": TestChecksRequest => TestChecksReply,
                "time_zones": TimeZonesRequest => TimeZonesReply,
                "undelivered": UndeliveredRequest => FollowersReply,
                "usage": UsageRequest => UsageReply,
                "what_can": WhatCanRequest => WhatCanReply,
                "who_can": WhoCanRequest => WhoCanReply,
                "whoami": WhoAmIRequest => WhoAmI,
                "zone_groups": ZoneGroupsRequest => ZoneGroupsReply,
            }
            node {
                "audit_feed": AuditFeedRequest => AuditFeedReply,
                "check": CheckRequest => CheckReply,
                "check_assuming": AssumedChecksRequest => AssumedChecksReply,
                "diagnostics": DiagnosticsRequest => Vec<NodeDiagnostics>,
                "explain": ExplainRequest => ExplainReply,
                "failed_nodes": FailedNodesRequest => Vec<FailedNode>,
                "last_backup": LastBackupRequest => Option<bailiwick_model::ids::Tick>,
                "member": MemberRef => MemberDetails,
                "status": StatusRequest => ClusterStatus,
                "verify_audit": VerifyAuditRequest => AuditVerification,
                "versions": VersionsRequest => VersionReport,
                "watch": WatchRequest => WatchReply,
            }
        }
    };
}

/// A request that changes nothing, and can therefore be repeated on any node. This trait is sealed.
pub trait Call: sealed::Sealed + Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The name of the read on the wire.
    const NAME: &'static str;
    /// The reply to the request.
    type Reply: Serialize + DeserializeOwned + Send + 'static;
}

mod sealed {
    pub trait Sealed {}
}

macro_rules! declare {
    ($($section:ident { $($name:literal: $request:ty => $reply:ty,)* })*) => {
        $($(
            impl sealed::Sealed for $request {}

            impl Call for $request {
                const NAME: &'static str = $name;
                type Reply = $reply;
            }
        )*)*

        /// The names of all reads.
        pub const NAMES: &[&str] = &[$($($name,)*)*];
    };
}
with_calls!(declare);

/// Encodes a request or a reply as the body of a call.
pub fn encode_body(message: &impl Serialize) -> Result<ByteBuf, codec::CodecError> {
    Ok(ByteBuf::from(Vec::from(codec::encode(message)?)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_read_has_its_own_name() {
        assert_eq!(BTreeSet::from_iter(NAMES).len(), NAMES.len());
    }

    #[test]
    fn a_request_without_fields_accepts_those_of_a_newer_client() {
        let newer = encode_body(&StatusRequest::new(true)).unwrap();
        assert_eq!(codec::decode(&newer), Ok(WhoAmIRequest::new()));
    }
}
