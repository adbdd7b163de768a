//! Text for people and programs: results, tables, sentences, files and mail.

pub(crate) mod bands;
pub(crate) mod file_format;
pub mod limit_table;
pub(crate) mod mail;
pub mod new_file;
pub(crate) mod out;
pub(crate) mod progress;
pub(crate) mod render;
pub mod sentence;
pub mod show;
pub(crate) mod table;
