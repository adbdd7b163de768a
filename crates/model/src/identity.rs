//! Credentials, and the outside systems that hold them or vouch for users.

pub mod credential;
pub mod directory;
pub mod follower;
pub mod former_user;
pub mod issuer;
pub mod provider_session;
pub mod sign_in;
