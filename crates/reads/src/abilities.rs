//! What the caller may change and assign.

use bailiwick_pdp::Error;
use bailiwick_policy::report::abilities::abilities;
use bailiwick_rpc::api::{AbilitiesReply, AbilitiesRequest, At};

use crate::{Context, Read, Snapshot};

impl Read for AbilitiesRequest {
    async fn serve(self, cx: Context) -> Result<AbilitiesReply, Error> {
        cx.evaluate(At::Local, self, reply).await
    }
}

fn reply(snapshot: &Snapshot, _: AbilitiesRequest) -> Result<AbilitiesReply, Error> {
    Ok(AbilitiesReply { abilities: abilities(snapshot.whole_state(), &snapshot.viewer()?) })
}
