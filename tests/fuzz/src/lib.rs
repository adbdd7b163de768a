//! Fuzz targets for Bailiwick's own parsers. `scripts/fuzz` builds and runs them.
//!
//! A target takes arbitrary bytes, and panics if a property does not hold. Each module describes
//! its input format.

mod conditions;
mod csv_files;
mod framing;
mod import;
mod openapi;
mod paths;
mod templates;

// These modules import nothing from their crate, whose dependencies would double the build time.
#[path = "../../../crates/pdp/src/http/envoy.rs"]
pub mod envoy;
#[path = "../../../crates/pdp/src/http/grpc.rs"]
pub mod grpc;

/// Checks one input.
pub type Target = fn(&[u8]);

/// Each name also has a directory in `corpus` and a file in `dictionaries`.
pub const TARGETS: [(&str, Target); 6] = [
    ("conditions", conditions::check),
    ("csv", csv_files::check),
    ("grpc", framing::check),
    ("openapi", openapi::check),
    ("paths", paths::check),
    ("templates", templates::check),
];
