//! Followers, which decide in a store without the cluster.

pub(crate) mod dismissal;
pub(crate) mod enrolment;
pub(crate) mod followers;
pub(crate) mod shops;
