//! The released types and methods that reveal an encoding. They exist for programs that were
//! written against a release, are frozen, and delegate to the engine's types wherever they can.

pub mod action_table;
pub mod attachment;
mod commands;
mod objects;
pub mod record;

pub use commands::{Compound, Extended};
pub use objects::{Change, Object};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Converts between a released type and the engine's, which have the same JSON form. Returns `None`
/// if the released type cannot express the value.
fn to_released<T: DeserializeOwned>(value: &impl Serialize) -> Option<T> {
    serde_json::from_str(&serde_json::to_string(value).ok()?).ok()
}

fn from_released<T: DeserializeOwned>(value: &impl Serialize) -> T {
    to_released(value).expect("the engine's types include the released ones")
}
