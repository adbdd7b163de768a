//! Tests of the console: matrices.
