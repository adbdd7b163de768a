//! The outcome of a change, in its form on the wire.

use bailiwick_pdp::Error;
use bailiwick_policy::command::Actor;
use bailiwick_policy::execute::{Known, outcome_of};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::outcome::{Outcome, Rejection};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{At, OutcomeReply, Receipt, RejectionBody, SubmitReply};
use bailiwick_rpc::call::OutcomeRequest;

use crate::{Callers, Context, Cost, Read, redact};

impl Read for OutcomeRequest {
    fn callers(&self) -> Callers {
        Callers::Any
    }

    fn cost(&self) -> Cost {
        Cost::Remote
    }

    /// The outcome is that as of a read index which is taken after the request arrived.
    async fn serve(self, cx: Context) -> Result<OutcomeReply, Error> {
        let state = &cx.read(&At::Linearizable).await?.view.state;
        let actor = Actor::Credential(cx.viewer().credential.clone());
        Ok(match outcome_of(state, &actor, self.id) {
            Known::Applied(outcome) => {
                let reply = to_reply(cx.node().cluster, state, &outcome);
                OutcomeReply::Known(redact::reply(cx.viewer(), state, reply))
            }
            Known::NotApplied => OutcomeReply::NotApplied,
            Known::Expired => OutcomeReply::Expired,
        })
    }
}

/// The receipt for a revision of the cluster with this name and state.
pub fn receipt(cluster: &str, state: &State, revision: Revision) -> Receipt {
    Receipt::new(cluster, state.cluster.as_ref().map_or(0, |it| it.incarnation), revision)
}

/// Converts an outcome to its form on the wire.
pub fn to_reply(cluster: &str, state: &State, outcome: &Outcome) -> SubmitReply {
    match outcome {
        Outcome::Committed { revision, changed, warnings } => SubmitReply::Committed {
            receipt: receipt(cluster, state, *revision),
            revision: *revision,
            changed: *changed,
            warnings: warnings.iter().map(ToString::to_string).collect(),
        },
        Outcome::Rejected(rejection) => SubmitReply::Rejected(rejection_body(rejection)),
    }
}

pub fn rejection_body(rejection: &Rejection) -> RejectionBody {
    RejectionBody {
        code: rejection.code_name().to_owned(),
        message: rejection.message.to_string(),
        examples: rejection.examples.iter().map(ToString::to_string).collect(),
        count: rejection.count,
    }
}
