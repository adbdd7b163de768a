//! An organisation's key figures.
