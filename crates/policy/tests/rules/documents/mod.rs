//! Policy files.

pub(crate) mod document;
pub(crate) mod document_files;
pub(crate) mod document_omissions;
