//! Gives [`Command`] one decoder for all formats. Its derived decoder is large, and would otherwise
//! be compiled again for each kind of reader, in each crate. An error keeps its message, but becomes
//! the format's custom error.
//!
//! A nested command comes through here again. erased-serde does not wrap a reader that it has wrapped
//! already, so the cost of a value does not grow with its depth.
//!
//! Because of `remote = "Self"`, serde derives inherent functions, which these implementations call.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::command::Command;

impl Serialize for Command {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Command {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        decode(&mut <dyn erased_serde::Deserializer<'de>>::erase(deserializer))
            .map_err(Error::custom)
    }
}

#[inline(never)]
fn decode(reader: &mut dyn erased_serde::Deserializer<'_>) -> erased_serde::Result<Command> {
    Command::deserialize(reader)
}
