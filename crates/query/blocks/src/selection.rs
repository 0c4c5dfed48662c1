//! `Selection`: some rows of a column, as a filter or a join has found them.

use std::sync::{Arc, OnceLock};

use arrow::buffer::BooleanBuffer;

use crate::bits::{gather, gather_bits};
use crate::simd::{Lane, deposited_bits, filtered_bits, set_rows};

/// With fewer rows than one in so many, reading each costs less than a pass over all.
const DENSE_RATIO: usize = 12;

/// Rows in any order, or those of a mask.
#[derive(Debug)]
pub(crate) struct Selection {
    form: Form,
    count: usize,
    /// They are listed only if that is needed.
    rows: OnceLock<Vec<u32>>,
}

#[derive(Debug)]
enum Form {
    Listed,
    Mask(BooleanBuffer),
    /// The second selects among the rows of the first.
    Nested(Arc<Selection>, Arc<Selection>),
}

impl Selection {
    pub(crate) fn of_rows(rows: Vec<u32>) -> Self {
        Self {
            form: Form::Listed,
            count: rows.len(),
            rows: rows.into(),
        }
    }

    /// The `count` set bits of `mask`.
    pub(crate) fn of_mask(mask: BooleanBuffer, count: usize) -> Self {
        Self {
            form: Form::Mask(mask),
            count,
            rows: OnceLock::new(),
        }
    }

    /// The rows that `later` selects among those of `earlier`.
    pub(crate) fn within(earlier: &Arc<Self>, later: &Arc<Self>) -> Self {
        if let (Form::Mask(all), Form::Mask(kept)) = (&earlier.form, &later.form)
            && let Some(mask) = deposited_bits(kept, all)
        {
            return Self::of_mask(mask, later.count);
        }
        Self {
            form: Form::Nested(Arc::clone(earlier), Arc::clone(later)),
            count: later.count,
            rows: OnceLock::new(),
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.count
    }

    pub(crate) fn rows(&self) -> &[u32] {
        self.rows.get_or_init(|| match &self.form {
            Form::Listed => Vec::new(),
            Form::Mask(mask) => set_rows(mask),
            Form::Nested(earlier, later) => later.values(earlier.rows()),
        })
    }

    /// Its rows of `values`.
    pub(crate) fn values<T: Lane>(&self, values: &[T]) -> Vec<T> {
        match self.dense_mask() {
            Some(mask) => T::filtered(values, mask, self.count),
            None => gather(values, self.rows()),
        }
    }

    /// Its rows of `bits`.
    pub(crate) fn bits(&self, bits: &BooleanBuffer) -> BooleanBuffer {
        let mask = self.dense_mask();
        let filtered = mask.and_then(|mask| filtered_bits(bits, mask, self.count));
        filtered.unwrap_or_else(|| gather_bits(bits, self.rows()))
    }

    fn dense_mask(&self) -> Option<&BooleanBuffer> {
        match &self.form {
            Form::Mask(mask) if self.count * DENSE_RATIO >= mask.len() => Some(mask),
            _ => None,
        }
    }
}
