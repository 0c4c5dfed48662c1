//! `Numbering`: gives each combination of keys a small number, by which it indexes an array.
//!
//! Codes, and numbers in a small range, are their own numbers. Only other keys are hashed.

use std::sync::Arc;

use arrow::buffer::ScalarBuffer;
use arrow::error::ArrowError;
use hashbrown::HashMap;

use crate::bits::replace_where;
use crate::column::{Column, Values};
use crate::dictionary::Dictionary;
use crate::numbers::Numbers;
use crate::order::ascending;
use crate::simd::{bounds_of, zipped};
use crate::{NONE, Result};

/// An array has at most so many entries for each row, and so many more. It stays in the cache.
const ENTRIES_PER_ROW: usize = 16;
const ENTRIES_MIN: usize = 32_768;

/// The numbers of some rows' keys. NULL is a value of its own.
#[derive(Debug)]
pub(crate) struct Numbering {
    keys: Vec<KeyNumbers>,
    /// All numbers are below it.
    pub(crate) count: usize,
}

#[derive(Debug)]
struct KeyNumbers {
    form: KeyForm,
    values: IntegerNumbers,
    /// The number of NULL, or [`NONE`].
    null: u32,
    count: usize,
    /// The numbers of the pairs of earlier keys and this one, if they are too many for an array.
    pairs: Option<IntegerNumbers>,
}

#[derive(Debug)]
enum KeyForm {
    /// Its integers mean the same in any column.
    Integers,
    Codes(Arc<Dictionary>),
    /// Its integers are ranks among the numbered rows.
    Ranks,
}

#[derive(Debug)]
enum IntegerNumbers {
    /// The distance from the first of these bounds.
    Range(i64, i64),
    Hashed(HashMap<i64, u32>),
}

impl Numbering {
    /// The numbering of `keys`, which have `rows` rows, and the number of each row.
    pub(crate) fn new(keys: &[Column], rows: usize) -> Result<(Self, ScalarBuffer<u32>)> {
        let limit = ENTRIES_PER_ROW * rows + ENTRIES_MIN;
        let mut numbering = Self {
            keys: Vec::with_capacity(keys.len()),
            count: 1,
        };
        let mut numbers = None;
        for column in keys {
            let (mut key, own) = KeyNumbers::new(column, limit)?;
            let product = numbering.count * key.count;
            numbers = Some(match numbers {
                None => own,
                Some(earlier) if key.count == 1 => earlier,
                Some(earlier) if product <= limit => combined(&earlier, &own, key.count),
                Some(earlier) => {
                    let (pairs, numbers) = IntegerNumbers::hashed(&pairs(&earlier, &own).values());
                    key.pairs = Some(pairs);
                    numbers
                }
            });
            numbering.count = key.pairs.as_ref().map_or(product, IntegerNumbers::count);
            numbering.keys.push(key);
        }
        Ok((numbering, numbers.unwrap_or_else(|| vec![0; rows].into())))
    }

    /// The numbers of other rows with `keys` of the same types. It is [`NONE`] for keys that have
    /// no number, and for NULL unless `matches_null`.
    pub(crate) fn find(
        &self,
        keys: &[Column],
        rows: usize,
        matches_null: bool,
    ) -> Result<ScalarBuffer<u32>> {
        let mut numbers = None;
        for (key, column) in self.keys.iter().zip(keys) {
            let own = key.find(column, matches_null)?.into();
            numbers = Some(match (numbers, &key.pairs) {
                (None, _) => own,
                (Some(earlier), None) => combined(&earlier, &own, key.count),
                (Some(earlier), Some(known)) => known.find_each(&pairs(&earlier, &own)).into(),
            });
        }
        Ok(numbers.unwrap_or_else(|| vec![0; rows].into()))
    }
}

fn combined(
    earlier: &ScalarBuffer<u32>,
    own: &ScalarBuffer<u32>,
    count: usize,
) -> ScalarBuffer<u32> {
    let both = zipped(earlier, own, |earlier, own| {
        let number = earlier.wrapping_mul(count as u32).wrapping_add(own);
        let is_missing = (earlier == NONE) | (own == NONE);
        if is_missing { NONE } else { number }
    });
    both.into()
}

fn pairs(earlier: &[u32], own: &[u32]) -> Numbers {
    let pair = |earlier: u32, own: u32| (u64::from(earlier) << 32 | u64::from(own)).cast_signed();
    Numbers::bounded(zipped(earlier, own, pair), i64::MIN, i64::MAX)
}

/// Integers that are equal where the values of `column` are.
fn integers(column: &Column) -> Result<(Numbers, KeyForm)> {
    let signed = |(numbers, greatest): (Vec<u64>, u64)| {
        let numbers = Vec::from_iter(numbers.into_iter().map(u64::cast_signed));
        Numbers::bounded(numbers, 0, greatest.cast_signed())
    };
    Ok(match &column.values {
        Values::Numbers(numbers) => (numbers.clone(), KeyForm::Integers),
        Values::Texts(codes, own) => (codes.clone(), KeyForm::Codes(Arc::clone(own))),
        Values::Bools(_) => (signed(ascending(column)?), KeyForm::Integers),
        Values::Other(_) => (signed(ascending(column)?), KeyForm::Ranks),
    })
}

impl KeyNumbers {
    fn new(column: &Column, limit: usize) -> Result<(Self, ScalarBuffer<u32>)> {
        let (integers, form) = integers(column)?;
        let (values, mut numbers) = IntegerNumbers::new(&integers, limit);
        let mut count = values.count();
        let mut null = NONE;
        if let Some(nulls) = &column.nulls {
            null = count as u32;
            count += 1;
            let mut with_nulls = numbers.to_vec();
            replace_where(&mut with_nulls, &!nulls.inner(), |_| null);
            numbers = with_nulls.into();
        }
        let key = Self {
            form,
            values,
            null,
            count,
            pairs: None,
        };
        Ok((key, numbers))
    }

    fn find(&self, column: &Column, matches_null: bool) -> Result<Vec<u32>> {
        let (integers, form) = integers(column)?;
        let mut numbers = match (&self.form, form) {
            (KeyForm::Integers, KeyForm::Integers) => self.values.find_each(&integers),
            (KeyForm::Codes(known), KeyForm::Codes(own)) => {
                let codes = integers.looked_up(&own.codes_in(known), 0);
                self.values
                    .find_each(&Numbers::of_codes(codes, NONE as usize + 1))
            }
            _ => {
                let reason = format!("a join cannot compare keys of type {}", column.data_type);
                return Err(ArrowError::NotYetImplemented(reason));
            }
        };
        if let Some(nulls) = &column.nulls {
            let null = if matches_null { self.null } else { NONE };
            replace_where(&mut numbers, &!nulls.inner(), |_| null);
        }
        Ok(numbers)
    }
}

impl IntegerNumbers {
    /// It has fewer than `limit` numbers, unless more are distinct.
    fn new(integers: &Numbers, limit: usize) -> (Self, ScalarBuffer<u32>) {
        let is_small = |(min, max): (i64, i64)| max.abs_diff(min) < limit as u64;
        let (mut min, mut max) = integers.bounds();
        if !is_small((min, max)) {
            // The bounds may be those of many more rows.
            let values = integers.values();
            (min, max) = bounds_of(&values);
            if !is_small((min, max)) {
                return Self::hashed(&values);
            }
        }
        (Self::Range(min, max), integers.distances(min))
    }

    fn hashed(values: &[i64]) -> (Self, ScalarBuffer<u32>) {
        let mut known = HashMap::with_capacity(values.len());
        let numbers = values.iter().map(|value| {
            let next = known.len() as u32;
            *known.entry(*value).or_insert(next)
        });
        let numbers = numbers.collect();
        (Self::Hashed(known), numbers)
    }

    fn count(&self) -> usize {
        match self {
            Self::Range(min, max) => max.abs_diff(*min) as usize + 1,
            Self::Hashed(known) => known.len().max(1),
        }
    }

    fn find_each(&self, values: &Numbers) -> Vec<u32> {
        match *self {
            Self::Range(min, max) => values.map(|value| {
                let distance = value.wrapping_sub(min).cast_unsigned();
                let is_inside = distance <= max.abs_diff(min);
                if is_inside { distance as u32 } else { NONE }
            }),
            Self::Hashed(ref known) => {
                let number = |value: &i64| known.get(value).copied().unwrap_or(NONE);
                values.values().iter().map(number).collect()
            }
        }
    }
}
