//! Runs a file of policy tests as checks of its caller.

use std::time::{Duration, Instant};

use bailiwick_admin::backend::CallError;
use bailiwick_admin::policy_file::{self, ApplyOptions};
use bailiwick_admin::policy_tests::{self, Checker, Outcome};
use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{
    ApiError, AssumedChecksReply, AssumedChecksRequest, At, CheckReply, CheckRequest, WhoCanReply,
    WhoCanRequest,
};
use bailiwick_rpc::identity::CallerIdentity;
use bytes::Bytes;

use super::{FileError, OrgView, YAML_BUDGET, to_call_error};
use crate::service::Service;

/// How long one check may wait for its revision.
const CHECK_WAIT: Duration = Duration::from_secs(5);

impl Service {
    /// Runs every test of a file, against the policy file that it assumes if it has one. The checks
    /// count neither as uses nor as denials.
    pub async fn run_policy_tests(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        at: At,
        file: Bytes,
        options: ApplyOptions,
    ) -> Result<Outcome, FileError> {
        let load = move |seen: &OrgView| {
            let sees_all = seen.viewer.sees_all(&seen.view.state, seen.org.as_str());
            let file = policy_tests::load(&file, YAML_BUDGET)?;
            let change = match &file.assume {
                Some(policy) => {
                    let policy = policy_file::load(policy.as_bytes(), YAML_BUDGET)?;
                    Some(policy_file::plan(policy, seen.visible_state(), &seen.org, options)?)
                }
                // Tests that pass without the change must not be taken for tests of it.
                None if options != ApplyOptions::default() => {
                    let message = "`prune` and `from_other_org` require `assume` in the body";
                    return Err(Error::BadRequest(message.to_owned()).into());
                }
                None => None,
            };
            Ok(([file], change, sees_all))
        };
        let (files, change, sees_all) =
            self.with_org_view(caller, org.clone(), at.clone(), load).await?;
        // This node has reached the requested state now, so no check needs to ask the leader.
        let at = if matches!(at, At::AtExactly(_)) { at } else { At::Local };
        let checker = ServiceChecker { service: self.clone(), caller: caller.clone(), sees_all };
        let report = match change {
            Some(change) => {
                policy_tests::run_assuming(&checker, &files, Some(&org), &at, &change).await
            }
            None => {
                policy_tests::run(&checker, &files, Some(&org), &at).await.map(Outcome::Finished)
            }
        };
        report.map_err(|aborted| {
            let error = match aborted.error {
                CallError::Api(error) => error,
                other => ApiError::new(ApiError::UNAVAILABLE, other.to_string()),
            };
            Error::from(error).into()
        })
    }
}

struct ServiceChecker {
    service: Service,
    caller: CallerIdentity,
    sees_all: bool,
}

impl Checker for ServiceChecker {
    async fn check(&self, request: CheckRequest) -> Result<CheckReply, CallError> {
        // A check of the latest revision never yields by itself.
        tokio::task::yield_now().await;
        let deadline = Instant::now() + CHECK_WAIT;
        self.service.check(&self.caller, request, deadline).await.map_err(to_call_error)
    }

    async fn check_assuming(
        &self,
        request: AssumedChecksRequest,
    ) -> Result<AssumedChecksReply, CallError> {
        let deadline = Instant::now() + CHECK_WAIT;
        self.service.check_assuming(&self.caller, request, deadline).await.map_err(to_call_error)
    }

    async fn who_can(&self, request: WhoCanRequest) -> Result<WhoCanReply, CallError> {
        self.service.read(&self.caller, request).await.map_err(to_call_error)
    }

    async fn has_partial_view(&self) -> bool {
        !self.sees_all
    }
}
