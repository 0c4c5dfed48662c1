//! `Join`: pairs rows with those of the same person, or with those of a table of nobody.
//!
//! The keys of the right side are numbered, and each left row finds its partners by that number.
//! A text key is translated once for each dictionary, and never compared for a row.

use std::sync::Arc;

use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::error::ArrowError;

use crate::bits::{gather, mask_where, set_rows};
use crate::column::{Column, Values};
use crate::expr::Expr;
use crate::frame::{Frame, LazyColumn};
use crate::numbering::Numbering;
use crate::numbers::Numbers;
use crate::order::Buckets;
use crate::{NONE, Result};

/// The maximum number of pairs for one frame, unless the sides have more rows than that.
const PAIRS_MAX: usize = 1 << 20;

/// Which rows a join returns, in the order of the left side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinKind {
    /// Each pair, with the columns of both.
    Inner,
    /// Also each left row without a partner.
    Left,
    /// Each left row that has a partner.
    Semi,
    /// Each that has none.
    Anti,
    /// Each left row, and whether it has a partner.
    Mark,
}

/// The condition and the result of a join.
#[derive(Debug, Clone)]
pub struct Join {
    /// What it returns.
    pub kind: JoinKind,
    /// Of the left side. They equal those of the right side, and have the same types.
    pub keys: Vec<Expr>,
    /// Whether NULL keys are equal.
    pub matches_null: bool,
    /// A further condition, on the columns of both sides.
    pub filter: Option<Expr>,
}

/// The right side of a join, ready to be searched.
#[derive(Debug)]
pub struct LookupTable {
    rows: Frame,
    numbering: Numbering,
    /// The row of each number, or [`NONE`], and then one more [`NONE`].
    row_of: Vec<u32>,
    /// Only if some number has several rows.
    repeated: Option<Buckets>,
}

/// The rows of both sides that belong together, in the order of the left ones.
struct Pairs {
    left: Vec<u32>,
    right: Vec<u32>,
}

impl LookupTable {
    /// `rows`, which are searched by `keys`.
    ///
    /// # Errors
    /// Those of the keys.
    pub fn new(rows: Frame, keys: &[Expr]) -> Result<Self> {
        let keys = keys.iter().map(|key| key.evaluate(&rows));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        let (numbering, numbers) = Numbering::new(&keys, rows.rows())?;
        let mut row_of = vec![NONE; numbering.count + 1];
        let mut repeats = false;
        for (number, row) in numbers.iter().zip(0..) {
            repeats |= std::mem::replace(&mut row_of[*number as usize], row) != NONE;
        }
        Ok(Self {
            repeated: repeats.then(|| Buckets::new(&numbers, numbering.count)),
            rows,
            numbering,
            row_of,
        })
    }

    /// Its column at `position` for each row of at least one key; NULL where it has no such key.
    /// Its own keys must be distinct.
    ///
    /// # Errors
    /// The keys have other types than its own.
    pub fn column_for(&self, keys: &[Column], position: usize) -> Result<Column> {
        let rows = keys[0].rows();
        if let [key] = keys
            && let Values::Texts(codes, dictionary) = &key.values
            && dictionary.size() < rows
        {
            let size = dictionary.size();
            let all = Numbers::of_codes(Vec::from_iter(0..size as u32), size);
            let all = Values::Texts(all, Arc::clone(dictionary));
            let all = Column::new(key.data_type.clone(), all, None);
            let found = self.column_for(&[all], position)?;
            let found = found.take(&codes.distances(0))?;
            let nulls = NullBuffer::union(found.nulls.as_ref(), key.nulls.as_ref());
            return Ok(Column { nulls, ..found });
        }
        let partners = self.any_partners(&self.numbering.find(keys, rows, false)?);
        self.rows.column(position)?.take_or_null(&partners)
    }

    /// For each of `numbers`, one of its rows or [`NONE`].
    fn any_partners(&self, numbers: &[u32]) -> Vec<u32> {
        let last = self.row_of.len() - 1;
        let rows = numbers.iter().map(|own| last.min(*own as usize));
        rows.map(|number| self.row_of[number]).collect()
    }

    fn pairs(&self, numbers: &[u32]) -> Result<Pairs> {
        let Some(buckets) = &self.repeated else {
            let partners = self.any_partners(numbers);
            let left = set_rows(&mask_where(&partners, |row| row != NONE));
            let right = gather(&partners, &left);
            return Ok(Pairs { left, right });
        };
        let count: usize = numbers.iter().map(|own| buckets.of(*own).len()).sum();
        if count > PAIRS_MAX.max(numbers.len() + self.rows.rows()) {
            let reason = "a join has too many pairs for a block";
            return Err(ArrowError::MemoryError(reason.into()));
        }
        let mut left = Vec::with_capacity(count);
        let mut right = Vec::with_capacity(count);
        for (number, row) in numbers.iter().zip(0..) {
            for partner in buckets.of(*number) {
                left.push(row);
                right.push(*partner);
            }
        }
        Ok(Pairs { left, right })
    }

    /// Its columns at `rows`, which may be [`NONE`].
    fn columns_at(&self, rows: Vec<u32>) -> Result<Vec<Arc<LazyColumn>>> {
        if !rows.contains(&NONE) {
            return Ok(self.rows.selected(rows).columns);
        }
        let columns = 0..self.rows.columns.len();
        let columns = columns.map(|own| self.rows.column(own)?.take_or_null(&rows));
        columns.map(|column| column.map(LazyColumn::new)).collect()
    }
}

impl Join {
    pub(crate) fn apply(&self, left: &Frame, right: &LookupTable) -> Result<Frame> {
        let keys = self.keys.iter().map(|key| key.evaluate(left));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        let numbering = &right.numbering;
        let numbers = numbering.find(&keys, left.rows(), self.matches_null)?;
        let reads_right = matches!(self.kind, JoinKind::Inner | JoinKind::Left);
        if self.filter.is_none() && (!reads_right || right.repeated.is_none()) {
            return self.with_partners(left, right, right.any_partners(&numbers));
        }
        let mut pairs = right.pairs(&numbers)?;
        if let Some(filter) = &self.filter {
            let both = joined(
                left.selected(pairs.left.clone()),
                right,
                pairs.right.clone(),
            )?;
            let passed = set_rows(&filter.evaluate(&both)?.true_rows());
            pairs.left = gather(&pairs.left, &passed);
            pairs.right = gather(&pairs.right, &passed);
        }
        if self.kind == JoinKind::Left {
            pairs = pairs.with_unmatched(left.rows());
        }
        if reads_right {
            return joined(left.selected(pairs.left), right, pairs.right);
        }
        let mut partners = vec![NONE; left.rows()];
        for (row, partner) in pairs.left.iter().zip(pairs.right) {
            partners[*row as usize] = partner;
        }
        self.with_partners(left, right, partners)
    }

    /// The result, if each left row has at most one partner that matters.
    fn with_partners(&self, left: &Frame, right: &LookupTable, rows: Vec<u32>) -> Result<Frame> {
        let matched: BooleanBuffer = mask_where(&rows, |row| row != NONE);
        match self.kind {
            JoinKind::Inner if matched.has_false() => {
                let kept = set_rows(&matched);
                let partners = gather(&rows, &kept);
                joined(left.selected(kept), right, partners)
            }
            JoinKind::Inner | JoinKind::Left => joined(left.clone(), right, rows),
            JoinKind::Semi => Ok(left.filtered(&matched)),
            JoinKind::Anti => Ok(left.filtered(&!&matched)),
            JoinKind::Mark => {
                let mark = LazyColumn::new(Column::of_bools(matched, None));
                Ok(left.with_columns([left.columns.clone(), vec![mark]].concat()))
            }
        }
    }
}

/// Each row of `left` with the columns of its partner.
fn joined(left: Frame, right: &LookupTable, partners: Vec<u32>) -> Result<Frame> {
    let columns = [left.columns.clone(), right.columns_at(partners)?].concat();
    Ok(left.with_columns(columns))
}

impl Pairs {
    /// Adds a pair with [`NONE`] for each of `rows` left rows that is in none.
    fn with_unmatched(self, rows: usize) -> Self {
        let mut left = Vec::with_capacity(rows + self.left.len());
        let mut right = Vec::with_capacity(left.capacity());
        let mut pairs = self.left.into_iter().zip(self.right).peekable();
        for row in 0..rows as u32 {
            let before = right.len();
            while let Some((_, partner)) = pairs.next_if(|(own, _)| *own == row) {
                right.push(partner);
            }
            if right.len() == before {
                right.push(NONE);
            }
            left.resize(right.len(), row);
        }
        Self { left, right }
    }
}
