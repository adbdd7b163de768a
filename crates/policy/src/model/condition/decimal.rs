//! Exact decimal numbers. The type is this small because tests only compare numbers, and because
//! comparing conditions needs the neighbours of each bound.

use std::fmt;
use std::str::FromStr;

/// The most digits after the point.
const DIGITS: usize = 18;
const ONE: i128 = 10_i128.pow(DIGITS as u32);
/// Numbers have at most 19 digits before the point, like a 64-bit integer.
const LIMIT: i128 = 10_i128.pow(19) * ONE;

/// A multiple of 10^-18.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Decimal(i128);

impl Decimal {
    /// The number itself, and the nearest ones below and above it.
    pub(super) fn with_neighbours(self) -> [Self; 3] {
        [self.0 - 1, self.0, self.0 + 1].map(Self)
    }

    pub(super) fn distance(self, other: Self) -> u128 {
        self.0.abs_diff(other.0)
    }

    pub fn to_integer(self) -> Option<i64> {
        i64::try_from(self.0 / ONE).ok().filter(|_| self.0 % ONE == 0)
    }
}

impl From<i64> for Decimal {
    fn from(integer: i64) -> Self {
        Self(i128::from(integer) * ONE)
    }
}

impl FromStr for Decimal {
    type Err = ();

    /// Parses a number as JSON writes it. Fails if it would have to be rounded.
    fn from_str(text: &str) -> Result<Self, ()> {
        let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
        if whole.is_empty() || fraction.is_empty() || (whole.len() > 1 && whole.starts_with('0')) {
            return Err(());
        }
        let fraction = fraction.trim_end_matches('0');
        let append =
            |sum: i128, digit: char| sum.checked_mul(10)?.checked_add(digit.to_digit(10)?.into());
        let mantissa = whole.chars().chain(fraction.chars()).try_fold(0, append).ok_or(())?;
        let exponent: i16 = exponent.parse().map_err(drop)?;
        let shift = DIGITS as i64 + i64::from(exponent) - fraction.len() as i64;
        let scale = 10_i128.checked_pow(shift.try_into().map_err(drop)?).ok_or(())?;
        mantissa
            .checked_mul(scale)
            .filter(|size| *size < LIMIT)
            .map(|size| Self(sign * size))
            .ok_or(())
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, size) = (if self.0 < 0 { "-" } else { "" }, self.0.abs());
        let text = format!("{sign}{}.{:0DIGITS$}", size / ONE, size % ONE);
        f.pad(text.trim_end_matches('0').trim_end_matches('.'))
    }
}
