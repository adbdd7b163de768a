//! The local limits in a document.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bailiwick_model::condition::Decimal;
use bailiwick_model::ids::RuleId;
use bailiwick_model::local_limits::{LocalLimit, LocalLimits};
use bailiwick_model::object::Meta;
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::convert::Difference;
use super::local_times::Period;
use super::parts::{Document, Part};
use super::times::{FileTime, beginning, bounds, end};
use super::{BadDocument, bad};

/// The limits of one rule at one place. A file always replaces them as a whole.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LimitsPart(Vec<LimitPart>);

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct LimitPart {
    up_to: Amount,
    #[serde(default, deserialize_with = "beginning", skip_serializing_if = "Option::is_none")]
    from: Option<FileTime>,
    #[serde(default, deserialize_with = "end", skip_serializing_if = "Option::is_none")]
    until: Option<FileTime>,
}

/// A number, or its text if a floating-point number would round it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Amount(Decimal);

/// A place without a list is refused, because a file that was cut off there would lift its limits.
impl Part for LimitsPart {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        let missing = "the list is missing: add its limits, or write `[]` to remove them";
        let part = in_file.ok_or_else(|| bad("", missing))?;

        let mut periods = BTreeSet::new();
        match part.0.iter().position(|limit| !periods.insert((limit.from, limit.until))) {
            Some(index) => Err(bad(index.to_string(), "another limit has the same period")),
            None => Ok(part),
        }
    }
}

impl Document {
    /// Sets the limits of one rule, unless they are as they should be.
    pub(super) fn put_limits(
        &self,
        org: &OrgState,
        id: &RuleId,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        let now = to.before.clock.max(to.before.tick);
        let present = org.local_limits(id).map(|it| it.as_of(now)).unwrap_or_default();

        let listed = self.limits.get(id);
        let is_listed = |place: &Place| listed.is_some_and(|places| places.contains_key(place));
        let mut wanted = present.filtered(|limit| !to.prunes && !is_listed(&limit.place));
        for (place, part) in listed.into_iter().flatten() {
            wanted.limits.extend(part.0.iter().map(|limit| limit.at(place)));
        }

        let wanted = wanted.as_of(now);
        if wanted == present {
            return Ok(());
        }
        if wanted.limits.is_empty() {
            to.remove(LocalLimits::object_id(&to.code, id));
            return Ok(());
        }
        to.put_object(wanted.into_stored(&to.code, id, Meta::default()))
    }
}

pub(super) fn limits_parts(org: &OrgState) -> BTreeMap<RuleId, BTreeMap<Place, LimitsPart>> {
    let mut parts: BTreeMap<RuleId, BTreeMap<Place, LimitsPart>> = BTreeMap::new();
    for (id, all) in org.all_local_limits() {
        let places = parts.entry(id.clone()).or_default();
        for LocalLimit { place, bounds, amount } in &all.limits {
            let [from, until] = [bounds.not_before, bounds.not_after].map(|at| at.map(Into::into));
            let part = LimitPart { up_to: Amount(*amount), from, until };
            places.entry(place.clone()).or_default().0.push(part);
        }
    }
    parts
}

impl LimitsPart {
    pub(super) fn periods(&mut self) -> impl Iterator<Item = Period<'_>> {
        self.0.iter_mut().map(|limit| [&mut limit.from, &mut limit.until])
    }
}

impl LimitPart {
    fn at(&self, place: &Place) -> LocalLimit {
        let bounds = bounds(self.from, self.until);
        LocalLimit { place: place.clone(), bounds, amount: self.up_to.0 }
    }
}

impl Serialize for Amount {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = self.0.to_string();
        match (text.parse::<i64>(), text.parse::<f64>()) {
            (Ok(integer), _) => serializer.serialize_i64(integer),
            (_, Ok(float)) if float.to_string() == text => serializer.serialize_f64(float),
            _inexact => serializer.serialize_str(&text),
        }
    }
}

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(AmountVisitor)
    }
}

struct AmountVisitor;

impl Visitor<'_> for AmountVisitor {
    type Value = Amount;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number such as 50 or 49.99, without a currency")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Amount, E> {
        let invalid = |()| E::invalid_value(serde::de::Unexpected::Str(text), &self);
        text.parse().map(Amount).map_err(invalid)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Amount, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Amount, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Amount, E> {
        self.visit_str(&number.to_string())
    }
}
