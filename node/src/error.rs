//! The error type of the node's subcommands.

/// An error that ends a subcommand and is printed for the operator.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;
