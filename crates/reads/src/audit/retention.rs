//! How long the audit log is kept.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{RetentionReply, RetentionRequest};

use crate::{Callers, Context, Read};

impl Read for RetentionRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<RetentionReply, Error> {
        let retention = cx.snapshot(&At::Linearizable).await?.state().retention();
        Ok(RetentionReply::new(retention.days, retention.floor.map(|floor| floor.revision)))
    }
}
