//! A window of a permission matrix.
