//! Tests of the console: changes.
