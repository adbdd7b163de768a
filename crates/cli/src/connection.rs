//! Finds the cluster and the credential, signs in, and calls the nodes.

pub(crate) mod environment;
pub(crate) mod last_change;
pub(crate) mod login;
pub(crate) mod profiles;
pub(crate) mod remote;
pub(crate) mod settings;
pub(crate) mod sso;
