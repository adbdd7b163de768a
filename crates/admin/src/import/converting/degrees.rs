//! Parses coordinates to degrees × 10⁷ without floating point, so that the result is the same on
//! every platform.

use std::borrow::Cow;

use bailiwick_policy::name::abbreviate;

/// The largest latitude, in degrees.
pub const LATITUDE: i64 = 90;
/// The largest longitude, in degrees.
pub const LONGITUDE: i64 = 180;

const SCALE: i64 = 10_000_000;
const DIGITS: usize = 7;

/// A text that is not a valid latitude or longitude.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid {axis} `{text}`: expected decimal degrees between -{limit} and {limit}")]
pub struct InvalidDegrees {
    text: String,
    axis: &'static str,
    limit: i64,
}

/// Parses a decimal with a point or a comma, or in a spreadsheet's scientific notation. Rounds to
/// seven decimals, half away from zero.
pub fn parse(text: &str, limit: i64) -> Result<i32, InvalidDegrees> {
    let text = &*expand_exponent(text);
    let (sign, digits) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };

    let magnitude = parse_scaled(digits).filter(|magnitude| *magnitude <= limit * SCALE);
    magnitude.and_then(|magnitude| i32::try_from(sign * magnitude).ok()).ok_or_else(|| {
        let axis = if limit == LATITUDE { "latitude" } else { "longitude" };
        InvalidDegrees { text: abbreviate(text), axis, limit }
    })
}

/// Parses a decimal without a sign, multiplied by [`SCALE`] and rounded.
fn parse_scaled(digits: &str) -> Option<i64> {
    let (whole, fraction) = digits.split_once(['.', ',']).unwrap_or((digits, ""));
    let is_empty = whole.is_empty() && fraction.is_empty();
    if is_empty || !has_only_digits(whole) || !has_only_digits(fraction) || whole.len() > 6 {
        return None;
    }

    let whole: i64 = if whole.is_empty() { 0 } else { whole.parse().ok()? };
    let mut value = whole * SCALE;
    let mut weight = SCALE;
    for digit in fraction.bytes().take(DIGITS) {
        weight /= 10;
        value += i64::from(digit - b'0') * weight;
    }

    let rounds_up = fraction.as_bytes().get(DIGITS).is_some_and(|digit| *digit >= b'5');
    Some(value + i64::from(rounds_up))
}

fn has_only_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Expands `1.23E-05` to `0.0000123`, and replaces a typographic minus sign with `-`.
fn expand_exponent(text: &str) -> Cow<'_, str> {
    if let Some(rest) = text.strip_prefix('−') {
        return Cow::Owned(format!("-{}", expand_exponent(rest)));
    }
    let Some((number, power)) =
        text.split_once('E').and_then(|(number, power)| Some((number, power.parse::<i8>().ok()?)))
    else {
        return Cow::Borrowed(text);
    };

    let (sign, number) = number.strip_prefix('-').map_or(("", number), |number| ("-", number));
    let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, ""));
    // Spreadsheets write one digit before the point. The caller refuses other forms.
    if whole.len() != 1 || !has_only_digits(fraction) {
        return Cow::Borrowed(text);
    }

    match usize::from(power.unsigned_abs()) {
        0 => Cow::Owned(format!("{sign}{whole}.{fraction}")),
        zeros if power < 0 => {
            Cow::Owned(format!("{sign}0.{}{whole}{fraction}", "0".repeat(zeros - 1)))
        }
        places => {
            let (more, rest) = fraction.split_at(places.min(fraction.len()));
            Cow::Owned(format!("{sign}{whole}{more}{}.{rest}", "0".repeat(places - more.len())))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_40_latitudes() {
        assert_eq!(parse("54.4345", LATITUDE), Ok(544_345_000));
        assert_eq!(parse("-37.9265315", LATITUDE), Ok(-379_265_315));
        assert_eq!(parse("145.01114104467587", LONGITUDE), Ok(1_450_111_410));
        assert_eq!(parse("-.5", LATITUDE), Ok(-5_000_000));
        assert_eq!(parse("90", LATITUDE), Ok(900_000_000));
        assert_eq!(
            (parse("-54,4345", LATITUDE), parse("−54.4", LATITUDE)),
            (Ok(-544_345_000), Ok(-544_000_000))
        );
        let short =
            ["-1.23E-05", "1.5E+02", "1,5E+00", "-1.23456E+01"].map(|text| parse(text, LONGITUDE));
        assert_eq!(short, [-123, 1_500_000_000, 15_000_000, -123_456_000].map(Ok));
        for invalid in [
            "",
            "-",
            ".",
            "505.925",
            "90.00000005",
            "1e1",
            "NaN",
            "1,234,5",
            "12E-1",
            "1.5E+02",
            "1E",
            "1.-5E+01",
            "--1",
            "5 N",
            "99999999999",
        ] {
            assert!(parse(invalid, LATITUDE).is_err(), "{invalid}");
        }
    }
}
