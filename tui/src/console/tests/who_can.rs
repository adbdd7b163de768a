//! Tests of the console: who_can.
