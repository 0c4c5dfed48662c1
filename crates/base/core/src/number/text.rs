//! Formats and parses decimals as plain digits.

use std::{fmt, str::FromStr};

use super::{
    decimal::{DIGITS_MAX, Decimal},
    error::NumberError,
};

/// The number of digits that always fit a `u64`, which is parsed several times faster than an
/// `i128`.
const SHORT_DIGITS: usize = 19;

impl fmt::Display for Decimal {
    /// All digits of the scale, no exponent: `-0.50`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.unscaled() < 0 { "-" } else { "" };
        let digits = self.unscaled().unsigned_abs().to_string();
        let scale = usize::from(self.scale());
        if scale == 0 {
            return write!(f, "{sign}{digits}");
        }
        let padded = format!("{digits:0>width$}", width = scale + 1);
        let (whole, fraction) = padded.split_at(padded.len() - scale);
        write!(f, "{sign}{whole}.{fraction}")
    }
}

impl FromStr for Decimal {
    type Err = NumberError;

    /// `[+-]digits[.digits]`, a side of the point may be empty; the scale is as written.
    fn from_str(text: &str) -> Result<Self, NumberError> {
        let (negative, unsigned) = match text.as_bytes().first() {
            Some(b'-') => (true, &text[1..]),
            Some(b'+') => (false, &text[1..]),
            _ => (false, text),
        };
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all_digits = |part: &str| part.bytes().all(|b| b.is_ascii_digit());
        if whole.len() + fraction.len() == 0 || !all_digits(whole) || !all_digits(fraction) {
            return Err(NumberError::Text);
        }
        let scale = u32::try_from(fraction.len()).unwrap_or(u32::MAX);
        if scale > DIGITS_MAX {
            return Err(NumberError::Scale(scale));
        }
        let mut digits = whole.bytes().chain(fraction.bytes()).map(|b| b - b'0');
        let unscaled = match whole.len() + fraction.len() <= SHORT_DIGITS {
            true => i128::from(digits.fold(0, |u: u64, digit| u * 10 + u64::from(digit))),
            false => {
                let longer = |u: i128, digit: u8| u.checked_mul(10)?.checked_add(digit.into());
                let unscaled = digits.try_fold(0, longer);
                unscaled.ok_or(NumberError::Overflow)?
            }
        };
        Self::new(if negative { -unscaled } else { unscaled }, scale as u8)
    }
}
