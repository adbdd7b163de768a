//! Deserializes a document strictly: unknown fields are errors, except for extension keys.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{MapAccessDeserializer, StringDeserializer};
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// A field that the YAML library adds to a value whose location is requested, and then ignores.
const LOCATION_MARKER: &str = "__serde_saphyr_private_spanned";

/// A document without unknown fields.
pub(super) struct Strict<T>(pub T);

/// Whether a top-level key is the user's own. As in Compose files, it can hold anchors.
pub(super) fn is_extension(key: &str) -> bool {
    key.starts_with("x-")
}

/// Formats the path of an ignored field, without the segments that stand for `Option`s.
pub(crate) fn field_path(path: &serde_ignored::Path<'_>) -> String {
    path.to_string().replace(".?", "")
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Strict<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut unknown: Option<D::Error> = None;
        let root: Result<Root<T>, D::Error> = serde_ignored::deserialize(deserializer, |path| {
            let path = field_path(&path);
            if unknown.is_none() && !is_extension(&path) && !path.ends_with(LOCATION_MARKER) {
                // The parser gives an error that is created here the location of the current key.
                unknown = Some(<D::Error as Error>::unknown_field(&path, &[]));
            }
        });
        unknown.map_or(root, Err).map(|root| Self(root.0))
    }
}

/// A top-level mapping without its extension keys.
struct Root<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Root<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(RootVisitor::<T>(PhantomData)).map(Self)
    }
}

struct RootVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for RootVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a mapping")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(WithoutExtensions(map)))
    }
}

struct WithoutExtensions<A>(A);

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutExtensions<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.0.next_key::<String>()? {
            if !is_extension(&key) {
                return seed.deserialize(StringDeserializer::<A::Error>::new(key)).map(Some);
            }
            self.0.next_value::<IgnoredAny>()?;
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.0.next_value_seed(seed)
    }
}
