//! Tests of the console: details.
