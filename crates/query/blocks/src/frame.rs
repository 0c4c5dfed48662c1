//! `Frame`: the rows between two operators.
//!
//! A filter or a join only lists the rows that it selects. A column is copied when it is first
//! read, so a column that only a condition needs, or that none does, is never copied.

use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use arrow::buffer::BooleanBuffer;
use arrow::error::ArrowError;
use hashbrown::HashMap;

use crate::Result;
use crate::block::Block;
use crate::column::Column;
use crate::numbers::Numbers;
use crate::selection::Selection;
use crate::simd::count_rows;

type Rows = Arc<Selection>;

/// A function of each row of one column.
pub(crate) trait Mapping: fmt::Debug + Send + Sync {
    fn apply(&self, column: &Column) -> Result<Column>;
}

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
    /// If set, its values are this function of those rows.
    mapping: Option<Arc<dyn Mapping>>,
    taken: OnceLock<Column>,
}

impl LazyColumn {
    pub(crate) fn new(source: Column) -> Arc<Self> {
        Self::at(source, None, None)
    }

    fn at(source: Column, rows: Option<Rows>, mapping: Option<Arc<dyn Mapping>>) -> Arc<Self> {
        Arc::new(Self {
            source,
            rows,
            mapping,
            taken: OnceLock::new(),
        })
    }

    /// `mapping` of its values.
    pub(crate) fn mapped(&self, mapping: Arc<dyn Mapping>) -> Result<Arc<Self>> {
        if self.mapping.is_some() || self.taken.get().is_some() {
            return Ok(Self::at(self.get()?.clone(), None, Some(mapping)));
        }
        Ok(Self::at(
            self.source.clone(),
            self.rows.clone(),
            Some(mapping),
        ))
    }

    fn get(&self) -> Result<&Column> {
        if let Some(taken) = self.taken.get() {
            return Ok(taken);
        }
        let taken = match (&self.rows, &self.mapping) {
            (None, None) => return Ok(&self.source),
            (None, Some(mapping)) => mapping.apply(&self.source)?,
            (Some(rows), None) => self.source.selected(rows)?,
            (Some(rows), Some(mapping)) => mapping.apply(&self.source.selected(rows)?)?,
        };
        Ok(self.taken.get_or_init(|| taken))
    }

    /// `composed` has the earlier selections that have been combined with `rows`.
    fn selected(&self, rows: &Rows, composed: &mut Vec<(Rows, Rows)>) -> Arc<Self> {
        if let Some(taken) = self.taken.get() {
            return Self::at(taken.clone(), Some(Arc::clone(rows)), None);
        }
        let both = self.rows.as_ref().map_or(Arc::clone(rows), |earlier| {
            let known = composed.iter().find(|(own, _)| Arc::ptr_eq(own, earlier));
            let both = known.map(|(_, both)| Arc::clone(both));
            both.unwrap_or_else(|| {
                let both = Arc::new(Selection::within(earlier, rows));
                composed.push((Arc::clone(earlier), Arc::clone(&both)));
                both
            })
        });
        Self::at(self.source.clone(), Some(both), self.mapping.clone())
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
        let count = count_rows(mask);
        if count == self.rows {
            return self.clone();
        }
        self.at(Selection::of_mask(mask.clone(), count))
    }

    /// The rows at `rows`, whose people must ascend.
    #[must_use]
    pub fn selected(&self, rows: Vec<u32>) -> Self {
        self.at(Selection::of_rows(rows))
    }

    fn at(&self, rows: Selection) -> Self {
        let rows = Arc::new(rows);
        let mut composed = Vec::new();
        let people = self.people.selected(&rows, &mut composed);
        let columns = self.columns.iter();
        let columns = columns.map(|column| column.selected(&rows, &mut composed));
        Self {
            rows: rows.count(),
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
