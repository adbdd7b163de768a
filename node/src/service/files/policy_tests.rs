//! Runs a file of policy tests as checks of its caller.

use bailiwick_admin::backend::CallError;
use bailiwick_admin::policy_file::{self, ApplyOptions};
use bailiwick_admin::policy_tests::{self, Checker, Outcome};
use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{ApiError, At, TestChecksReply, TestChecksRequest};
use bailiwick_rpc::identity::CallerIdentity;
use bytes::Bytes;

use super::{FileError, OrgView, YAML_BUDGET, to_call_error};
use crate::service::Service;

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
            Ok(([file], change))
        };
        let (files, change) = self.with_org_view(caller, org.clone(), at.clone(), load).await?;
        // This node has reached the requested state now, so no check needs to ask the leader.
        let at = if matches!(at, At::AtExactly(_)) { at } else { At::Local };
        let checker = ServiceChecker { service: self.clone(), caller: caller.clone() };
        let report = policy_tests::run(&checker, &files, Some(&org), &at, change.as_deref()).await;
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
}

impl Checker for ServiceChecker {
    async fn check(&self, request: TestChecksRequest) -> Result<TestChecksReply, CallError> {
        self.service.read(&self.caller, request).await.map_err(to_call_error)
    }
}
