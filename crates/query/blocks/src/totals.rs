//! `Totals`: groups across people, as partial results that the caller adds up.
//!
//! Each frame is grouped by itself. The partial results are grouped again as they accumulate, so
//! the same keys come back more than once only if there are too many groups to hold.

use crate::Result;
use crate::aggregate::{Aggregate, Fold, Grouping};
use crate::block::Block;
use crate::expr::Expr;
use crate::frame::Frame;

/// Partial results are combined when they have so many rows.
const PENDING_ROWS_MAX: usize = 1 << 16;

/// The state of a [`Grouping`] that is not by person.
#[derive(Debug, Clone)]
pub struct Totals {
    first: Grouping,
    second: Grouping,
    pending: Vec<Block>,
    /// Whether combining has removed enough rows so far.
    is_combining: bool,
}

impl Totals {
    /// `None` unless all aggregates are counts, sums, minima or maxima. A distinct aggregate treats
    /// equal values of two people as different.
    pub fn new(grouping: Grouping) -> Option<Self> {
        let keys = grouping.keys.len();
        let mut aggregates = Vec::with_capacity(grouping.aggregates.len());
        for (own, position) in grouping.aggregates.iter().zip(keys..) {
            aggregates.push(Aggregate {
                fold: match &own.fold {
                    Fold::Count | Fold::Sum => Fold::Sum,
                    Fold::Min | Fold::Max => own.fold.clone(),
                    _ => return None,
                },
                arguments: vec![Expr::input(position)],
                required: Some(0),
                filter: None,
                is_distinct: false,
                is_of_person: false,
                data_type: own.data_type.clone(),
            });
        }
        Some(Self {
            first: grouping,
            second: Grouping {
                is_by_person: false,
                keys: (0..keys).map(Expr::input).collect(),
                aggregates,
            },
            pending: Vec::new(),
            is_combining: true,
        })
    }

    /// Adds the rows of `frame`, or nothing if that fails.
    ///
    /// # Errors
    /// Those of the grouping's expressions.
    pub fn add(&mut self, frame: &Frame) -> Result<()> {
        if frame.rows() > 0 {
            self.pending.push(self.first.apply(frame)?.to_block()?);
        }
        Ok(())
    }

    /// Removes the partial results, if they are too many to hold. Their order is that of the first
    /// rows of their groups.
    pub fn take_surplus(&mut self) -> Vec<Block> {
        let rows = self.rows();
        if self.is_combining && rows >= PENDING_ROWS_MAX {
            self.combine();
            self.is_combining = self.rows() <= rows / 2;
        }
        if self.is_combining {
            return Vec::new();
        }
        std::mem::take(&mut self.pending)
    }

    /// Removes all partial results.
    pub fn take_all(&mut self) -> Vec<Block> {
        self.combine();
        std::mem::take(&mut self.pending)
    }

    fn rows(&self) -> usize {
        self.pending.iter().map(Block::rows).sum()
    }

    /// If a sum overflows, the results stay apart, and the caller's own sum reports that.
    fn combine(&mut self) {
        if self.pending.len() > 1
            && let Ok(all) = Block::concat(&self.pending)
            && let Ok(groups) = self.second.apply(&all.into())
            && let Ok(groups) = groups.to_block()
        {
            self.pending = vec![groups];
        }
    }
}
