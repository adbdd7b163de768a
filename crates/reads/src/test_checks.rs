//! The checks of policy tests.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::{assumed_size, test_at};
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_rpc::api::{TestChecksReply, TestChecksRequest};

use crate::{Callers, Context, Read, Snapshot};

impl Read for TestChecksRequest {
    /// [`test_at`] admits the credentials that may send checks.
    fn callers(&self) -> Callers {
        Callers::Any
    }

    fn size(&self) -> usize {
        assumed_size(&self.assumed) + size_of_val(self.times.as_slice())
    }

    async fn serve(self, cx: Context) -> Result<TestChecksReply, Error> {
        let assumes_change = !self.assumed.given.is_empty();
        let reply = cx.evaluate(self.assumed.at.clone(), self, reply).await?;

        // The metrics count every decision on the real policy, including those of tests.
        if !assumes_change {
            let codes =
                reply.assumed.answers.iter().map(|answer| answer.reply.reason_and_detail().0);
            for reason in codes.filter_map(DecisionReason::from_code) {
                cx.count_decision(reason);
            }
        }
        Ok(reply)
    }
}

fn reply(snapshot: &Snapshot, request: TestChecksRequest) -> Result<TestChecksReply, Error> {
    test_at(&snapshot.viewer()?, &request, &snapshot.read, snapshot.now)
}
