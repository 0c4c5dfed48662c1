//! Sums of people: exact, whatever the order of rows.

use tagma_core::number::{Decimal, NumberError, avg};
use tagma_core::segment::scalar::EvalError;
use tagma_core::{Value, ValueType};

/// Sums by position, each the total of up to three parts. Most fit into 32 bits, which keeps a
/// chunk in the processor's cache. A wider part is empty until a number overflows the narrower one.
#[derive(Debug)]
pub(super) struct Sums {
    small: Vec<i32>,
    medium: Vec<i64>,
    wide: Vec<Sum>,
}

impl Sums {
    pub(super) fn new(people: usize) -> Self {
        Self {
            small: vec![0; people],
            medium: Vec::new(),
            wide: Vec::new(),
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        self.small.clear();
        self.small.resize(people, 0);
        self.medium = Vec::new();
        self.wide = Vec::new();
    }

    #[inline]
    pub(super) fn add(&mut self, place: usize, number: i128) {
        let small = i32::try_from(number).ok();
        match small.and_then(|number| number.checked_add(self.small[place])) {
            Some(sum) => self.small[place] = sum,
            None => self.add_large(place, number),
        }
    }

    /// Adds each of `numbers` to the sum at its place.
    pub(super) fn add_rows(&mut self, numbers: &[i64], places: &[u32]) {
        let mut small = self.small.as_mut_slice();
        for (number, place) in numbers.iter().zip(places) {
            let place = *place as usize;
            // A sum that wraps does not fit into 32 bits either.
            match i32::try_from(number.wrapping_add(small[place].into())) {
                Ok(sum) => small[place] = sum,
                Err(_) => {
                    self.add_large(place, (*number).into());
                    small = self.small.as_mut_slice();
                }
            }
        }
    }

    #[inline(never)]
    fn add_large(&mut self, place: usize, number: i128) {
        self.medium.resize(self.small.len(), 0);
        let medium = i64::try_from(number).ok();
        match medium.and_then(|number| number.checked_add(self.medium[place])) {
            Some(sum) => self.medium[place] = sum,
            None => {
                self.wide.resize(self.small.len(), Sum::default());
                self.wide[place].add(number);
            }
        }
    }

    pub(super) fn of(&self, place: usize) -> Sum {
        let mut sum = self.wide.get(place).copied().unwrap_or_default();
        sum.add(self.medium.get(place).copied().unwrap_or(0).into());
        sum.add(self.small[place].into());
        sum
    }

    /// The sums at `places`; `None` if any sum may exceed Int64.
    pub(super) fn narrow(&self, places: &[u16]) -> Option<Vec<i64>> {
        if !self.wide.is_empty() {
            return None;
        }
        let places = places.iter().map(|place| usize::from(*place));
        let mut sums = Vec::from_iter(places.clone().map(|place| i64::from(self.small[place])));
        if !self.medium.is_empty() {
            for (sum, place) in sums.iter_mut().zip(places) {
                *sum = sum.checked_add(self.medium[place])?;
            }
        }
        Some(sums)
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.small) + size_of_val(&*self.medium) + size_of_val(&*self.wide)
    }
}

/// A sum of Int128s that does not overflow before it is told.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Sum {
    /// Modulo 2^128.
    low: i128,
    /// How often that wrapped, upwards less downwards.
    wraps: i64,
}

impl Sum {
    fn add(&mut self, number: i128) {
        let (low, wrapped) = self.low.overflowing_add(number);
        self.low = low;
        self.wraps += match (wrapped, number < 0) {
            (false, _) => 0,
            (true, false) => 1,
            (true, true) => -1,
        };
    }

    fn exact(self, scale: u8) -> Result<Decimal, NumberError> {
        match self.wraps {
            0 => Decimal::new(self.low, scale),
            _ => Err(NumberError::Overflow),
        }
    }

    /// The sum of numbers with `scale`.
    pub(super) fn total(self, value_type: ValueType, text: &str) -> Result<Value, EvalError> {
        let sum = self.exact(value_type.scale());
        let sum = sum.map_err(|source| too_long(text, source))?;
        Ok(number(sum, value_type))
    }

    /// The average of `count` numbers with `scale`, of type `value_type`; NULL of none.
    pub(super) fn average(
        self,
        (count, scale): (u64, u8),
        value_type: ValueType,
        text: &str,
    ) -> Result<Value, EvalError> {
        let average = self.exact(scale).and_then(|sum| avg(sum, count));
        let average = average.map_err(|source| too_long(text, source))?;
        Ok(average.map_or(Value::Null, |average| number(average, value_type)))
    }
}

fn number(number: Decimal, value_type: ValueType) -> Value {
    let (unscaled, scale) = (number.unscaled(), number.scale());
    match value_type {
        ValueType::Decimal(_) => Value::Decimal { unscaled, scale },
        _ => Value::Int(unscaled),
    }
}

/// Characters of a question that an error quotes: it may be as long as a segment.
const SHOWN: usize = 120;

fn too_long(text: &str, source: NumberError) -> EvalError {
    let end = text.char_indices().nth(SHOWN).map(|(end, _)| end);
    let operation = match end {
        Some(end) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    };
    EvalError::Number { operation, source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_may_pass_int128_on_their_way() {
        let greatest = 10_i128.pow(38) - 1;
        let mut sum = Sum::default();
        for number in [greatest, greatest, greatest, -greatest, -greatest] {
            sum.add(number);
        }
        assert_eq!(sum.total(ValueType::Int, "s"), Ok(Value::Int(greatest)));
        sum.add(1);
        let error = sum.total(ValueType::Int, "(SELECT sum(x) FROM t)");
        let error = error.expect_err("39 digits").to_string();
        assert_eq!(error, "`(SELECT sum(x) FROM t)` cannot be computed exactly");
        let mut less = Sum::default();
        for number in [-greatest, -greatest, greatest, 5] {
            less.add(number);
        }
        assert_eq!(
            less.total(ValueType::Int, "s"),
            Ok(Value::Int(5 - greatest))
        );
    }

    #[test]
    fn a_sum_is_exact_however_it_is_held() {
        let most = i128::from(i64::MAX);
        let people = [
            &[5, -7][..],
            &[i32::MAX.into(), 1, 1 << 40, -2],
            &[most, 1],
            &[most, most, -3],
            &[-most * 9, 4, most * 9],
        ];
        let mut sums = Sums::new(people.len());
        for (place, numbers) in people.iter().enumerate() {
            numbers.iter().for_each(|number| sums.add(place, *number));
            let total = sums.of(place).total(ValueType::Int, "s");
            assert_eq!(total, Ok(Value::Int(numbers.iter().sum())));
            let narrow = (place < 2).then(|| vec![numbers.iter().sum::<i128>() as i64]);
            assert_eq!(sums.narrow(&[place as u16]), narrow);
        }
    }

    #[test]
    fn rows_are_summed_exactly_at_the_ends_of_each_width() {
        let ends = [i32::MIN.into(), i32::MAX.into(), i64::MIN, i64::MAX, -1, 1];
        let numbers = Vec::from_iter((0..36_usize).flat_map(|at| [ends[at / 6], ends[at % 6]]));
        let places = Vec::from_iter((0..72_u32).map(|row| row / 2));
        let mut sums = Sums::new(36);
        sums.add_rows(&numbers, &places);
        sums.add_rows(&numbers, &places);
        for place in 0..36 {
            let expected = 2 * (i128::from(ends[place / 6]) + i128::from(ends[place % 6]));
            let total = sums.of(place).total(ValueType::Int, "s");
            assert_eq!(total, Ok(Value::Int(expected)), "person {place}");
        }
    }

    #[test]
    fn averages_are_cut_and_null_without_numbers() {
        let mut sum = Sum::default();
        let value_type = ValueType::Decimal(6);
        assert_eq!(sum.average((0, 2), value_type, "a"), Ok(Value::Null));
        for number in [100, 50, 50] {
            sum.add(number);
        }
        let unscaled = 666_666;
        let expected = Value::Decimal { unscaled, scale: 6 };
        assert_eq!(sum.average((3, 2), value_type, "a"), Ok(expected));
    }
}
