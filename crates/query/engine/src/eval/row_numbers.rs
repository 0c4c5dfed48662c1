//! Vectorized evaluation of conditions on the results of row subqueries.
//!
//! Operations run one at a time over columns of Int64, as in MonetDB/X100 (Boncz, Zukowski, Nes,
//! 2005). This module never fails. It gives up on strings, calendars, tags, numbers beyond Int64
//! and subquery errors, and [`tagma_core::segment::scalar`] then evaluates person by person. So
//! that module alone determines errors and their order.

use tagma_core::{
    Value,
    segment::{CompareOp, Node, NodeKind},
};

use super::{numbers::Numbers, rows::RowAnswers};
use crate::chunk::ChunkSet;

/// The number of people evaluated together, so that a condition's columns stay in the L1 cache.
pub(super) const BLOCK_PEOPLE: usize = 512;

/// People of one chunk who are evaluated together, and the chunk's row subquery results.
#[derive(Clone, Copy)]
pub(super) struct Block<'a> {
    pub(super) rows: &'a dyn RowAnswers,
    pub(super) positions: &'a [u16],
}

impl Block<'_> {
    /// Adds the block's people for whom the condition is TRUE to `people`. Returns `false`, and
    /// adds no one, if they must be evaluated one by one.
    pub(super) fn add_matching(self, condition: &Node, people: &mut ChunkSet) -> bool {
        let Some(truths) = self.eval(condition) else {
            return false;
        };
        let words = people.words_mut();
        for (position, truth) in self.positions.iter().zip(truths.values) {
            words[usize::from(*position) / 64] |= u64::from(truth == 1) << (position % 64);
        }
        true
    }

    fn eval(self, node: &Node) -> Option<Numbers> {
        let scale = node.value_type.scale();
        match &node.kind {
            NodeKind::Rows(query) => Some(match self.rows.totals(*query, self.positions) {
                Some(values) => Numbers::without_nulls(values, scale),
                None => Numbers::new(&self.answers(*query)?, scale),
            }),
            NodeKind::Literal(value) => {
                Some(self.constant(plain(value)?, value.value_type().scale()))
            }
            NodeKind::Compare { op, left, right } => {
                self.eval(left)?.compared(*op, self.eval(right)?)
            }
            NodeKind::Between {
                value,
                low,
                high,
                negated,
            } => {
                let value = self.eval(value)?;
                let above = value.clone().compared(CompareOp::GtEq, self.eval(low)?)?;
                let below = value.compared(CompareOp::LtEq, self.eval(high)?)?;
                Some(above.decided_by(false, &below).negated_if(*negated))
            }
            NodeKind::IsNull { value, negated } => {
                Some(self.eval(value)?.nulls().negated_if(*negated))
            }
            NodeKind::And(items) => self.connected(items, false),
            NodeKind::Or(items) => self.connected(items, true),
            NodeKind::Not(inner) => Some(self.eval(inner)?.negated_if(true)),
            NodeKind::Arithmetic { op, left, right } => {
                let result = self.eval(left)?.computed(*op, self.eval(right)?)?;
                result.at_scale(scale)
            }
            NodeKind::Case {
                branches,
                otherwise,
            } => self.case(branches, otherwise.as_deref(), scale),
            NodeKind::Coalesce(items) => {
                let mut items = items.iter();
                items.try_fold(self.constant(None, scale), |known, item| {
                    Some(known.coalesced(&self.eval(item)?.at_scale(scale)?))
                })
            }
            _ => None,
        }
    }

    fn answers(self, query: usize) -> Option<Vec<Option<i64>>> {
        let one = |position: &u16| plain(&self.rows.answer(query, Some(*position)).ok()?);
        let at_hand = self.rows.numbers(query, self.positions);
        at_hand.or_else(|| self.positions.iter().map(one).collect())
    }

    fn constant(self, value: Option<i64>, scale: u8) -> Numbers {
        Numbers::constant(value, scale, self.positions.len())
    }

    /// OR over `items` if `decisive` is true, else AND.
    fn connected(self, items: &[Node], decisive: bool) -> Option<Numbers> {
        let empty = self.constant(Some((!decisive).into()), 0);
        items.iter().try_fold(empty, |all, item| {
            Some(all.decided_by(decisive, &self.eval(item)?))
        })
    }

    /// Applies the branches from last to first, so that the first matching one wins.
    fn case(
        self,
        branches: &[(Node, Node)],
        otherwise: Option<&Node>,
        scale: u8,
    ) -> Option<Numbers> {
        let mut chosen = match otherwise {
            Some(value) => self.eval(value)?.at_scale(scale)?,
            None => self.constant(None, scale),
        };
        for (condition, value) in branches.iter().rev() {
            let (truths, values) = (self.eval(condition)?, self.eval(value)?.at_scale(scale)?);
            chosen.replace_where(&truths, &values);
        }
        Some(chosen)
    }
}

/// A value as [`Numbers`] stores it, with `Some(None)` for NULL. `None` for a string, a set or a
/// number beyond Int64.
fn plain(value: &Value) -> Option<Option<i64>> {
    Some(match value {
        Value::Null => None,
        Value::Bool(truth) => Some((*truth).into()),
        Value::Int(unscaled) | Value::Decimal { unscaled, .. } => {
            Some(i64::try_from(*unscaled).ok()?)
        }
        Value::Date(days) => Some((*days).into()),
        Value::Timestamp(micros) => Some(*micros),
        Value::Text(_) | Value::Set(_) => return None,
    })
}
