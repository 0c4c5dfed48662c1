//! `Join`: pairs rows with those of the same person, or with those of a table of nobody.
//!
//! The keys of the right side are numbered, and each left row finds its partners by that number.
//! A text key is translated once for each dictionary, and never compared for a row.

use std::sync::{Arc, Mutex, PoisonError};

use arrow::buffer::BooleanBuffer;
use arrow::error::ArrowError;

use crate::bits::gather;
use crate::column::Column;
use crate::expr::Expr;
use crate::frame::{Frame, LazyColumn, Mapping};
use crate::memo::Memo;
use crate::numbering::Numbering;
use crate::order::Buckets;
use crate::simd::{Lane, mask_where, set_rows};
use crate::{NONE, Result};

/// The maximum number of pairs for one frame, unless the sides have more rows than that.
const PAIRS_MAX: usize = 1 << 20;
/// A large frame may have so many pairs for each left row.
const PAIRS_PER_ROW: usize = 32;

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
    /// Whether each person's pairs may come in any order.
    pub ignores_order: bool,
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

/// A table of nobody, which all frames search.
#[derive(Debug)]
pub struct SharedTable {
    table: Arc<LookupTable>,
    /// Whether a key has a row.
    matches: KeyFunction,
    columns: Vec<Arc<KeyFunction>>,
}

/// What a table with one distinct key has for each value of that key.
#[derive(Debug)]
struct KeyFunction {
    table: Arc<LookupTable>,
    /// The position of a column; `None`: whether there is a row.
    column: Option<usize>,
    memo: Mutex<Memo>,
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
        let partners = self.partners_of(keys)?;
        self.rows.column(position)?.take_or_null(&partners)
    }

    fn partners_of(&self, keys: &[Column]) -> Result<Vec<u32>> {
        Ok(self.any_partners(&self.numbering.find(keys, keys[0].rows(), false)?))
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
        if count > PAIRS_MAX.max(PAIRS_PER_ROW * numbers.len() + self.rows.rows()) {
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
        if !mask_where(&rows, |row| row == NONE).has_true() {
            return Ok(self.rows.selected(rows).columns);
        }
        let columns = 0..self.rows.columns.len();
        let columns = columns.map(|own| self.rows.column(own)?.take_or_null(&rows));
        columns.map(|column| column.map(LazyColumn::new)).collect()
    }
}

impl From<LookupTable> for SharedTable {
    fn from(table: LookupTable) -> Self {
        let table = Arc::new(table);
        let function = |column| KeyFunction {
            table: Arc::clone(&table),
            column,
            memo: Mutex::default(),
        };
        let columns = (0..table.rows.columns.len()).map(|own| Arc::new(function(Some(own))));
        Self {
            matches: function(None),
            columns: columns.collect(),
            table,
        }
    }
}

impl Mapping for KeyFunction {
    fn apply(&self, key: &Column) -> Result<Column> {
        let of_rows = |key: Column| match self.column {
            Some(position) => self.table.column_for(&[key], position),
            None => {
                let found = mask_where(&self.table.partners_of(&[key])?, |row| row != NONE);
                Ok(Column::of_bools(found, None))
            }
        };
        let mut memo = self.memo.lock().unwrap_or_else(PoisonError::into_inner);
        let known = memo.apply(key, &of_rows)?;
        known.map_or_else(|| of_rows(key.clone()), Ok)
    }
}

impl Join {
    /// With one distinct key, each column of the table is a function of it, and is read lazily.
    pub(crate) fn with_table(&self, left: &Frame, right: &SharedTable) -> Result<Frame> {
        let is_function = self.keys.len() == 1 && right.table.repeated.is_none();
        let reads_right = matches!(self.kind, JoinKind::Inner | JoinKind::Left);
        if !is_function || !reads_right || self.filter.is_some() || self.matches_null {
            return self.apply(left, &right.table);
        }
        let keys = Expr::project(&self.keys, left)?;
        let mut matched = None;
        if self.kind == JoinKind::Inner {
            matched = Some(right.matches.apply(keys.column(0)?)?.true_rows());
        }
        let mut both = left.clone();
        for function in &right.columns {
            both.columns.push(keys.columns[0].mapped(function.clone())?);
        }
        Ok(matched.map_or_else(|| both.clone(), |rows| both.filtered(&rows)))
    }

    /// `right` has the same people, and these `keys`. The side with fewer rows is numbered.
    pub(crate) fn with_rows(&self, left: &Frame, right: Frame, keys: &[Expr]) -> Result<Frame> {
        if self.kind != JoinKind::Inner || !self.ignores_order || right.rows() <= left.rows() {
            return self.apply(left, &LookupTable::new(right, keys)?);
        }
        let swapped = Self {
            keys: keys.to_vec(),
            filter: None,
            ..*self
        };
        let mut both = swapped.apply(&right, &LookupTable::new(left.clone(), &self.keys)?)?;
        both.columns.rotate_left(right.columns.len());
        let both = both.with_columns(both.columns.clone());
        Expr::filter(self.filter.as_slice(), both)
    }

    fn apply(&self, left: &Frame, right: &LookupTable) -> Result<Frame> {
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
                let kept = left.filtered(&matched);
                let partners = u32::filtered(&rows, &matched, kept.rows());
                joined(kept, right, partners)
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
