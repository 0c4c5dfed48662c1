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

/// The number that a float such as `59.699999999999996` stands for: it has a float's 15 to 17
/// digits, and is within 10^-9 of a number other than 0 with at most 4 decimal places.
pub fn without_float_noise(number: Decimal) -> Option<Decimal> {
    let extra_places = number.scale().checked_sub(9).filter(|places| *places > 0)?;
    let digits = number.unscaled().unsigned_abs().checked_ilog10()? + 1;
    if !(15..=17).contains(&digits) {
        return None;
    }
    let unit = power_of_ten(u32::from(number.scale()) - 4)?;
    let nearest = (number.unscaled() + unit / 2).div_euclid(unit);
    let rounded = Decimal::new(nearest, 4).ok().filter(|_| nearest != 0)?;
    let noise = nearest * unit - number.unscaled();
    let shortest = (0..=4).find_map(|scale| rounded.rescale_exact(scale))?;
    (noise.abs() < power_of_ten(extra_places.into())?).then_some(shortest)
}

/// `number` with `scale` decimal places, unless that loses more than the noise of a float.
pub(crate) fn at_scale(number: Decimal, scale: u8) -> Option<Decimal> {
    let exact = number.rescale_exact(scale);
    exact.or_else(|| without_float_noise(number)?.rescale_exact(scale))
}

/// The value of `2`, `2.0` or `2E+00`. `2.000` can mean two thousand, unless `knows_point`.
pub(crate) fn exact_integer(text: &str, knows_point: bool) -> Option<i64> {
    if let Ok(plain) = text.parse() {
        return Some(plain);
    }
    let value = i64::try_from(at_scale(exact_number(text)?, 0)?.unscaled()).ok()?;
    let is_ambiguous = text.ends_with(".000") && (1..1_000).contains(&value.unsigned_abs());
    // Such a spelling comes from a float, which may have rounded a larger number.
    let is_exact = value.unsigned_abs() < (1 << f64::MANTISSA_DIGITS);
    (is_exact && (knows_point || !is_ambiguous)).then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_noise_of_a_float_is_rounded() {
        for (text, scale, expected) in [
            ("59.699999999999996", 2, Some("59.70")),
            ("-0.30000000000000004", 1, Some("-0.3")),
            ("0.09999999999999432", 1, Some("0.1")),
            ("59.699999999999996", 15, Some("59.699999999999996")),
            ("59.699999999999996", 0, None),
            ("33.333333333333336", 4, None),
            ("1.0000000001", 2, None),
            ("1.000000000000000001", 2, None),
            ("1.234567890123456e-12", 2, None),
        ] {
            let found = at_scale(exact_number(text).unwrap(), scale);
            assert_eq!(
                found.map(|one| one.to_string()).as_deref(),
                expected,
                "{text}"
            );
        }
    }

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
