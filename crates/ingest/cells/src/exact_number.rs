//! Numbers whose spelling differs from their column's type, although their value fits it.

use tagma_core::number::{Decimal, power_of_ten};

/// Spreadsheets write numbers with an exponent from this one on, and drop their last digits.
pub const ROUNDED_EXPONENT_MIN: u32 = 11;

/// The value of `12.5` or `1.25E+03`. `None` for other text, for a code such as `12e4`, and for a
/// number that has probably lost digits, such as `1.38E+17`.
pub fn exact_number(text: &str) -> Option<Decimal> {
    if let Ok(plain) = text.parse() {
        return Some(plain);
    }
    let (digits, power) = text.split_once(['e', 'E'])?;
    if !digits.contains('.') && !power.starts_with(['+', '-']) {
        return None;
    }
    let mantissa: Decimal = digits.parse().ok()?;
    let exponent = i64::from(power.parse::<i16>().ok()?);
    let scale = i64::from(mantissa.scale()) - exponent;
    if scale >= 0 {
        return Decimal::new(mantissa.unscaled(), u8::try_from(scale).ok()?).ok();
    }
    if exponent >= i64::from(ROUNDED_EXPONENT_MIN) {
        return None;
    }
    let factor = power_of_ten(u32::try_from(-scale).ok()?)?;
    Decimal::new(mantissa.unscaled().checked_mul(factor)?, 0).ok()
}

/// The value of `2`, `2.0` or `2E+00`. `2.000` can mean two thousand, unless `knows_point`.
pub(crate) fn exact_integer(text: &str, knows_point: bool) -> Option<i64> {
    if let Ok(plain) = text.parse() {
        return Some(plain);
    }
    let value = i64::try_from(exact_number(text)?.rescale_exact(0)?.unscaled()).ok()?;
    let is_ambiguous = text.ends_with(".000") && (1..1_000).contains(&value.unsigned_abs());
    // Such a spelling comes from a float, which may have rounded a larger number.
    let is_exact = value.unsigned_abs() < (1 << f64::MANTISSA_DIGITS);
    (is_exact && (knows_point || !is_ambiguous)).then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_spellings_with_one_exact_value_are_integers() {
        for (text, expected) in [
            ("2.0", Some(2)),
            ("-1.25E+03", Some(-1_250)),
            ("1.23456789012E+11", Some(123_456_789_012)),
            ("2.5", None),
            ("1e-05", None),
            ("2.000", None),
            ("12e4", None),
            ("1.38E+17", None),
            ("9007199254740992.0", None),
            ("1.0e-32768", None),
        ] {
            assert_eq!(exact_integer(text, false), expected, "{text}");
        }
        assert_eq!(exact_number("1e-05").unwrap().to_string(), "0.00001");
    }
}
