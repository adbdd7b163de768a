//! A place as it is typed.

use std::fmt;
use std::str::FromStr;

use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::place::Place;

/// `org`, `KIND:CODE`, or a bare code, which only the cluster can resolve.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PlaceName {
    Typed(Place),
    Code(String),
}

impl FromStr for PlaceName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let code = text.trim();
        match text.parse::<Place>() {
            Ok(place) => Ok(Self::Typed(place)),
            Err(_) if code.parse::<StoreCode>().is_ok() => Ok(Self::Code(code.to_owned())),
            Err(error) => Err(error),
        }
    }
}

impl From<Place> for PlaceName {
    fn from(place: Place) -> Self {
        Self::Typed(place)
    }
}

impl fmt::Display for PlaceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Typed(place) => place.fmt(f),
            Self::Code(code) => f.pad(code),
        }
    }
}
