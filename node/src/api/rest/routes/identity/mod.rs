//! The operations on applications, credentials, issuers and directories.

pub(crate) mod applications;
pub(crate) mod credentials;
pub(crate) mod directories;
pub(crate) mod directory_links;
pub(crate) mod issuers;
pub(crate) mod keys;
