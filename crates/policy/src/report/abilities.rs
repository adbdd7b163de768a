//! What the caller may change and assign.
