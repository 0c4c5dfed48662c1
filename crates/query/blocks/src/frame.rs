//! `Frame`: the rows between two operators.
//!
//! A filter or a join only lists the rows that it selects. A column is copied when it is first
//! read, so a column that only a condition needs, or that none does, is never copied.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use arrow::buffer::BooleanBuffer;
use arrow::error::ArrowError;
use hashbrown::HashMap;

use crate::Result;
use crate::bits::{gather, set_rows};
use crate::block::Block;
use crate::column::Column;
use crate::numbers::Numbers;

type Rows = Arc<Vec<u32>>;

/// Rows that are ordered by person. A clone shares its columns.
#[derive(Debug, Clone)]
pub struct Frame {
    rows: usize,
    people: Arc<LazyColumn>,
    pub(crate) columns: Vec<Arc<LazyColumn>>,
    /// The values of the expressions that are used several times, by their address.
    computed: Arc<Mutex<HashMap<usize, Column>>>,
}

#[derive(Debug)]
pub(crate) struct LazyColumn {
    source: Column,
    /// The rows of `source`; `None`: all.
    rows: Option<Rows>,
    taken: OnceLock<Column>,
}

impl LazyColumn {
    pub(crate) fn new(source: Column) -> Arc<Self> {
        Self::at(source, None)
    }

    fn at(source: Column, rows: Option<Rows>) -> Arc<Self> {
        let taken = OnceLock::new();
        Arc::new(Self {
            source,
            rows,
            taken,
        })
    }

    fn get(&self) -> Result<&Column> {
        let Some(rows) = &self.rows else {
            return Ok(&self.source);
        };
        if let Some(taken) = self.taken.get() {
            return Ok(taken);
        }
        let taken = self.source.take(rows)?;
        Ok(self.taken.get_or_init(|| taken))
    }

    /// `composed` has the earlier selections that have been combined with `rows`.
    fn selected(&self, rows: &Rows, composed: &mut Vec<(Rows, Rows)>) -> Arc<Self> {
        let (None, Some(earlier)) = (self.taken.get(), &self.rows) else {
            let source = self.taken.get().unwrap_or(&self.source);
            return Self::at(source.clone(), Some(Arc::clone(rows)));
        };
        let known = composed.iter().find(|(own, _)| Arc::ptr_eq(own, earlier));
        let both = known.map(|(_, both)| Arc::clone(both));
        let both = both.unwrap_or_else(|| {
            let both = Arc::new(gather(earlier, rows));
            composed.push((Arc::clone(earlier), Arc::clone(&both)));
            both
        });
        Self::at(self.source.clone(), Some(both))
    }
}

impl From<Block> for Frame {
    fn from(block: Block) -> Self {
        Self {
            rows: block.rows(),
            people: LazyColumn::new(Column::of_integers(block.people)),
            columns: block.columns.into_iter().map(LazyColumn::new).collect(),
            computed: Arc::default(),
        }
    }
}

impl Frame {
    /// The number of rows.
    pub fn rows(&self) -> usize {
        self.rows
    }

    /// The `oneid` of each row.
    ///
    /// # Errors
    /// None in practice.
    pub fn people(&self) -> Result<&Numbers> {
        let people = self.people.get()?.numbers();
        people.ok_or_else(|| ArrowError::SchemaError("a OneID is not a number".into()))
    }

    /// The column at `position`.
    ///
    /// # Errors
    /// As [`Column::take`].
    pub fn column(&self, position: usize) -> Result<&Column> {
        self.columns[position].get()
    }

    /// All of its columns.
    ///
    /// # Errors
    /// As [`Column::take`].
    pub fn to_block(&self) -> Result<Block> {
        let columns = self.columns.iter().map(|column| column.get().cloned());
        Ok(Block {
            people: self.people()?.clone(),
            columns: columns.collect::<Result<_>>()?,
        })
    }

    /// The rows of `mask`.
    #[must_use]
    pub fn filtered(&self, mask: &BooleanBuffer) -> Self {
        if mask.count_set_bits() == self.rows {
            return self.clone();
        }
        self.selected(set_rows(mask))
    }

    /// The rows at `rows`, whose people must ascend.
    #[must_use]
    pub fn selected(&self, rows: Vec<u32>) -> Self {
        let rows = Arc::new(rows);
        let mut composed = Vec::new();
        let people = self.people.selected(&rows, &mut composed);
        let columns = self.columns.iter();
        let columns = columns.map(|column| column.selected(&rows, &mut composed));
        Self {
            rows: rows.len(),
            people,
            columns: columns.collect(),
            computed: Arc::default(),
        }
    }

    /// The same rows with other columns.
    pub(crate) fn with_columns(&self, columns: Vec<Arc<LazyColumn>>) -> Self {
        Self {
            rows: self.rows,
            people: Arc::clone(&self.people),
            columns,
            computed: Arc::default(),
        }
    }

    /// The column of `oneid`s.
    pub(crate) fn person_column(&self) -> &Arc<LazyColumn> {
        &self.people
    }

    /// The result of `compute`, which runs once for each `address`.
    pub(crate) fn once(
        &self,
        address: usize,
        compute: impl FnOnce() -> Result<Column>,
    ) -> Result<Column> {
        let computed = || self.computed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = computed().get(&address) {
            return Ok(known.clone());
        }
        let column = compute()?;
        computed().insert(address, column.clone());
        Ok(column)
    }
}
