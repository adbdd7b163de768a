//! Whole jobs, done by keys as an operator would do them.

pub(crate) mod access_jobs;
pub(crate) mod copy_jobs;
pub(crate) mod first_day;
pub(crate) mod jobs;
pub(crate) mod limit_jobs;
pub(crate) mod oversight_jobs;
pub(crate) mod people_jobs;
pub(crate) mod preview_jobs;
pub(crate) mod role_jobs;
pub(crate) mod stores_jobs;
pub(crate) mod workflows;
