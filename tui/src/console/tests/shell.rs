//! Tests of the console: shell.
