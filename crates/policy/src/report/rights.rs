//! The rights of one subject, with where, through what and until when.
