//! Prepares log entries for a node that is not running, where there is no planner.

use bailiwick_model::command::Envelope;
use bailiwick_model::effects::{EntryId, Position};
use bailiwick_model::state::State;
use bailiwick_model::version::ClusterVersion;
use bailiwick_plan::execute::execute;

use crate::codec::{EncodedStep, Logged, StepError, decode_payload, encode_effects};
use crate::fault::Fault;
use crate::types::Payload;

/// Applies a payload to a state as the state machine would, but without the audit chain.
pub fn replay(state: &mut State, payload: &Payload) -> Result<(), Fault> {
    match decode_payload(payload)? {
        Logged::Command(envelope) if state.cluster_version == ClusterVersion::V1 => {
            execute(state, &envelope);
        }
        Logged::Effects(effects) if state.enter(effects.position) => {
            for step in &effects.steps {
                state.apply_step(step);
            }
        }
        Logged::Command(_) | Logged::Effects(_) => {}
    }
    Ok(())
}

/// Plans a command on `state`, and returns the entry with its effects. The entry also sets the
/// cluster version to that of `state`.
pub fn payload_for(state: &State, envelope: &Envelope) -> Result<Payload, StepError> {
    let version = state.cluster_version;
    let position = Position { id: EntryId(rand::random()), follows: state.last_entry, version };
    let mut state = state.clone();
    let step = execute(&mut state, envelope).step(&state);
    Ok(encode_effects(position, vec![EncodedStep::new(step)?]))
}
