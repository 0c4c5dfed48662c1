//! `+ − × ÷` and averages. Sums, differences and products are exact; quotients and averages are
//! truncated toward zero.

use ethnum::U256;

use super::{
    decimal::{DIGITS_MAX, Decimal, power_of_ten, product},
    error::NumberError,
};

/// Scale of every quotient.
const DIVISION_SCALE: u8 = 9;

/// Scale of `a ÷ b`, whatever the operands' scales: 9.
pub fn division_scale() -> u8 {
    DIVISION_SCALE
}

/// Scale of `a × b`, or `None` where it would be beyond 38.
pub fn product_scale(left: u8, right: u8) -> Option<u8> {
    let scale = left.checked_add(right)?;
    (u32::from(scale) <= DIGITS_MAX).then_some(scale)
}

#[allow(
    clippy::should_implement_trait,
    reason = "they can fail, and the names are SQL's"
)]
impl Decimal {
    /// Exact sum, at the greater scale.
    ///
    /// # Errors
    /// [`NumberError::Overflow`] beyond 38 digits.
    pub fn add(self, other: Self) -> Result<Self, NumberError> {
        let scale = self.scale().max(other.scale());
        if self.scale() == other.scale() {
            let sum = self.unscaled().checked_add(other.unscaled());
            return Self::new(sum.ok_or(NumberError::Overflow)?, scale);
        }
        let (left, right) = (self.magnitude_at(scale)?, other.magnitude_at(scale)?);
        let (left_negative, right_negative) = (self.unscaled() < 0, other.unscaled() < 0);
        // Each magnitude has at most 76 digits, so their sum fits.
        if left_negative == right_negative {
            return Self::signed(left_negative, left + right, scale);
        }
        let is_negative = if left < right {
            right_negative
        } else {
            left_negative
        };
        Self::signed(is_negative, left.abs_diff(right), scale)
    }

    /// Exact difference, at the greater scale.
    ///
    /// # Errors
    /// [`NumberError::Overflow`] beyond 38 digits.
    pub fn sub(self, other: Self) -> Result<Self, NumberError> {
        self.add(other.neg())
    }

    /// Exact product, at the sum of the scales.
    ///
    /// # Errors
    /// [`NumberError::Overflow`] where digits or scale go beyond 38.
    pub fn mul(self, other: Self) -> Result<Self, NumberError> {
        let scale = product_scale(self.scale(), other.scale()).ok_or(NumberError::Overflow)?;
        let size = product(
            self.unscaled().unsigned_abs(),
            other.unscaled().unsigned_abs(),
        );
        let negative = (self.unscaled() < 0) != (other.unscaled() < 0);
        Self::signed(negative, size, scale)
    }

    /// Quotient at scale 9, truncated toward zero; `None` for a divisor 0.
    ///
    /// # Errors
    /// [`NumberError::Overflow`] beyond 38 digits.
    pub fn div(self, other: Self) -> Result<Option<Self>, NumberError> {
        if other.is_zero() {
            return Ok(None);
        }
        let factor = |scale: u8| {
            let power = power_of_ten(u32::from(scale)).ok_or(NumberError::Overflow)?;
            Ok::<_, NumberError>(power.unsigned_abs())
        };
        let numerator = product(self.unscaled().unsigned_abs(), factor(other.scale())?);
        let divisor = product(other.unscaled().unsigned_abs(), factor(self.scale())?);
        let negative = (self.unscaled() < 0) != (other.unscaled() < 0);
        let size = quotient(numerator, divisor, DIVISION_SCALE)?;
        Self::signed(negative, size, DIVISION_SCALE).map(Some)
    }

    /// The negated number; always exact.
    pub fn neg(self) -> Self {
        Self::new(-self.unscaled(), self.scale()).unwrap_or(self)
    }
}

/// `numerator ÷ divisor` with `digits` more digits, truncated. The divisor must not be 0.
fn quotient(numerator: U256, divisor: U256, digits: u8) -> Result<U256, NumberError> {
    if let Some(scaled) = numerator.checked_mul(U256::new(10_u128.pow(digits.into()))) {
        return Ok(scaled / divisor);
    }
    let (mut result, mut rest) = numerator.div_rem(divisor);
    for _ in 0..digits {
        // The rest is below the divisor, which has at most 76 digits.
        let (digit, remainder) = (rest * 10).div_rem(divisor);
        rest = remainder;
        let shifted = result.checked_mul(U256::new(10));
        result = shifted
            .and_then(|own| own.checked_add(digit))
            .ok_or(NumberError::Overflow)?;
    }
    Ok(result)
}

/// The scale of an average of numbers with `scale`: 4 more digits, at least 6, at most 38.
pub fn avg_scale(scale: u8) -> u8 {
    scale.saturating_add(4).clamp(6, DIGITS_MAX as u8)
}

/// `sum ÷ count` at [`avg_scale`], truncated toward zero.
/// `None` for a count of 0.
///
/// # Errors
/// [`NumberError::Overflow`] beyond 38 digits.
pub fn avg(sum: Decimal, count: u64) -> Result<Option<Decimal>, NumberError> {
    if count == 0 {
        return Ok(None);
    }
    let scale = avg_scale(sum.scale());
    let size = sum.magnitude_at(scale)? / U256::from(count);
    Decimal::signed(sum.unscaled() < 0, size, scale).map(Some)
}
