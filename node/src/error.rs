//! The error types of the node's subcommands.

use bailiwick_storage::{Fault, FaultKind, Health};

/// An error that ends a subcommand and is printed for the operator.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// A failure that a restart cannot fix, and that is not a storage fault.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NeedsOperator(pub String);

/// The storage fault behind an error, or else that error. Raft passes on only a fault's text, but
/// its kind decides how the process exits.
pub fn root_cause(health: &Health, error: impl Into<BoxError>) -> BoxError {
    health.fault().map_or_else(|| error.into(), BoxError::from)
}

/// The fault, if an error is damage to the state, which opening the storage again repairs.
pub fn damaged_state(error: &BoxError) -> Option<&Fault> {
    error.downcast_ref::<Fault>().filter(|fault| fault.kind == FaultKind::DamagedState)
}
