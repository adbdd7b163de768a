//! Everyone who may do something within a place, with where, through what and until when.
