//! Changes to credentials, and to the outside systems that hold them or vouch for users.

pub(crate) mod applications;
pub(crate) mod credential_terms;
pub(crate) mod credentials;
pub(crate) mod directories;
pub(crate) mod follower_keys;
pub(crate) mod followers;
pub(crate) mod issuer_options;
pub(crate) mod issuers;
pub(crate) mod provision;
pub(crate) mod sign_in_risks;
pub(crate) mod sign_ins;
