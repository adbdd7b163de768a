//! Decimal numbers. The constants of tests have a fixed precision, and the numbers in requests have
//! any. Comparing a number with a constant is exact.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use super::parse::as_text;

/// The most digits after the point.
const DIGITS: usize = 18;
const ONE: i128 = 10_i128.pow(DIGITS as u32);
/// Constants have at most 19 digits before the point, like a 64-bit integer.
const LIMIT: i128 = 10_i128.pow(19) * ONE;

/// A constant of a test: a multiple of 10^-18.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Decimal(i128);

/// Any number that JSON can express.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Number {
    /// The number, rounded down. One that is out of range is clamped to just beyond all constants.
    floor: Decimal,
    /// The number as it was written, if it differs from `floor`.
    unrounded: Option<Arc<str>>,
}

impl Decimal {
    /// The lowest integer that a test can have.
    pub(super) const LOWEST: Self = Self(ONE - LIMIT);

    /// The constant itself, and a number on either side of it that is nearer than any other
    /// constant.
    pub(super) fn with_neighbours(self) -> [Number; 3] {
        [Number::just_above(Self(self.0 - 1)), self.into(), Number::just_above(self)]
    }
}

impl Number {
    /// The equal constant, unless the number has too many digits to be one.
    pub fn to_decimal(&self) -> Option<Decimal> {
        self.unrounded.is_none().then_some(self.floor)
    }

    pub fn to_integer(&self) -> Option<i64> {
        let Decimal(steps) = self.to_decimal()?;
        i64::try_from(steps / ONE).ok().filter(|_| steps % ONE == 0)
    }

    pub(super) fn compare(&self, constant: Decimal) -> Ordering {
        let remainder = if self.unrounded.is_some() { Ordering::Greater } else { Ordering::Equal };
        self.floor.cmp(&constant).then(remainder)
    }

    /// The order of two numbers. `None` if it depends on digits that no constant can have.
    pub(super) fn order(&self, other: &Self) -> Option<Ordering> {
        let is_exact = self.unrounded.is_none() || other.unrounded.is_none();
        let key = |number: &Self| (number.floor, number.unrounded.is_some());
        let order = key(self).cmp(&key(other));

        (order.is_ne() || is_exact || self == other).then_some(order)
    }

    pub(super) fn distance(&self, constant: Decimal) -> u128 {
        self.floor.0.abs_diff(constant.0)
    }

    /// The bytes of text that the number retains.
    pub(super) fn text_bytes(&self) -> usize {
        self.unrounded.as_deref().map_or(0, str::len)
    }

    /// A sample from between a constant and the next one. It is never displayed.
    fn just_above(floor: Decimal) -> Self {
        Self { floor, unrounded: Some(Arc::default()) }
    }
}

impl From<Decimal> for Number {
    fn from(floor: Decimal) -> Self {
        Self { floor, unrounded: None }
    }
}

impl From<i64> for Number {
    fn from(integer: i64) -> Self {
        Decimal(i128::from(integer) * ONE).into()
    }
}

impl FromStr for Decimal {
    type Err = ();

    /// Parses a number as JSON writes it. Fails if it would have to be rounded.
    fn from_str(text: &str) -> Result<Self, ()> {
        text.parse::<Number>()?.to_decimal().ok_or(())
    }
}

as_text!(Decimal, "a number such as 50 or 49.99", to_string, parse_constant);

fn parse_constant(text: &str) -> Result<Decimal, &'static str> {
    text.parse().map_err(|()| "expected a number such as 50 or 49.99, without a currency")
}

impl FromStr for Number {
    type Err = ();

    /// Parses a number as JSON writes it.
    fn from_str(text: &str) -> Result<Self, ()> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
        let has_leading_zero = whole.len() > 1 && whole.starts_with('0');
        if !is_digits(whole) || !is_digits(fraction) || has_leading_zero {
            return Err(());
        }

        let (steps, is_exact) = count_steps(whole, fraction, parse_exponent(exponent)?);
        let floor = if text.starts_with('-') { -steps - i128::from(!is_exact) } else { steps };
        Ok(Self { floor: Decimal(floor), unrounded: (!is_exact).then(|| text.into()) })
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Saturates, since no request has enough digits to make up for a larger exponent.
fn parse_exponent(text: &str) -> Result<i64, ()> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    if !is_digits(digits) {
        return Err(());
    }
    let size = i64::from(digits.parse().unwrap_or(u32::MAX));
    Ok(if text.starts_with('-') { -size } else { size })
}

/// How often 10^-18 fits into an unsigned number, up to [`LIMIT`], and whether that is all of it.
fn count_steps(whole: &str, fraction: &str, exponent: i64) -> (i128, bool) {
    let mut digits_left = (whole.len() + DIGITS) as i64 + exponent;
    let mut steps: i128 = 0;
    let mut has_remainder = false;
    for digit in whole.bytes().chain(fraction.bytes()) {
        if digits_left > 0 {
            steps = (steps * 10 + i128::from(digit - b'0')).min(LIMIT);
            digits_left -= 1;
        } else {
            has_remainder |= digit != b'0';
        }
    }

    let zeros = u32::try_from(digits_left.max(0)).unwrap_or(u32::MAX);
    let steps = steps.saturating_mul(10_i128.saturating_pow(zeros)).min(LIMIT);
    (steps, steps < LIMIT && !has_remainder)
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, size) = (if self.0 < 0 { "-" } else { "" }, self.0.abs());
        let text = format!("{sign}{}.{:0DIGITS$}", size / ONE, size % ONE);
        f.pad(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.unrounded {
            Some(text) => f.pad(text),
            None => self.floor.fmt(f),
        }
    }
}
