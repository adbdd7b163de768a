//! Tests of the console: home.
