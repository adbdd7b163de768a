//! The questions about access: who may do what, and why.

mod answers;
pub mod check;
pub(crate) mod compare;
pub(crate) mod holders;
pub(crate) mod matrix;
pub mod tenures;
pub(crate) mod who_can;
pub(crate) mod whoami;
pub(crate) mod words;
