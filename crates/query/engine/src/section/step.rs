//! The common step of a chunk's values, such as one second for timestamps or 100 for whole prices.

/// A divisor, prepared for exact division by multiplication (Warren, "Hacker's Delight", 10-16).
#[derive(Debug, Clone, Copy)]
pub(super) struct Step {
    value: u64,
    /// The inverse, modulo 2⁶⁴, of the odd part of `value`.
    inverse: u64,
    quotient_max: u64,
}

impl Step {
    /// `value` is at least 1.
    pub(super) fn new(value: u64) -> Self {
        let odd = value >> value.trailing_zeros();
        // An odd number is its own inverse modulo 8, and each Newton iteration doubles the correct
        // bits.
        let inverse = (0..5).fold(odd, |inverse, _| {
            inverse.wrapping_mul(2_u64.wrapping_sub(odd.wrapping_mul(inverse)))
        });
        Self {
            value,
            inverse,
            quotient_max: u64::MAX / value,
        }
    }

    /// The greatest common divisor of the distances from `min`, the largest of which is `span`.
    pub(super) fn common(raws: &[i64], min: i64, span: u64) -> Self {
        let mut step = Self::new(span.max(1));
        for raw in raws {
            let distance = raw.wrapping_sub(min).cast_unsigned();
            if step.value == 1 {
                break;
            }
            if step.divide(distance) > step.quotient_max {
                step = Self::new(gcd(step.value, distance));
            }
        }
        step
    }

    pub(super) fn value(self) -> u64 {
        self.value
    }

    /// The quotient of a multiple of the step. Any other number gives more than `quotient_max`.
    #[inline]
    pub(super) fn divide(self, multiple: u64) -> u64 {
        let scaled = multiple.wrapping_mul(self.inverse);
        scaled.rotate_right(self.value.trailing_zeros())
    }
}

fn gcd(mut a: u64, mut b: u64) -> u64 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}
