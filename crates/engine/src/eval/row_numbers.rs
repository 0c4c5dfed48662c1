//! Conditions on the answers about people's rows, computed for many people at a time.
//!
//! One operation after the other over columns of Int64, as in MonetDB/X100 (Boncz, Zukowski, Nes,
//! 2005). It never fails, it gives up: on texts, calendars and tags, on a number beyond Int64, on
//! an answer that is an error. Then [`tagma_core::segment::scalar`] decides, person by person, so
//! errors and their order are that module's alone.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use tagma_core::{
    Value,
    number::division_scale,
    segment::{ArithmeticOp, CompareOp, Node, NodeKind},
};

use super::rows::RowAnswers;

/// People who are computed together: the columns of a condition stay in the first-level cache.
pub(super) const BLOCK_PEOPLE: usize = 512;

/// Some people of a chunk.
#[derive(Clone, Copy)]
pub(super) struct Block<'a> {
    pub(super) rows: &'a dyn RowAnswers,
    pub(super) positions: &'a [u16],
}

/// A value for each person of a block: bools as 0 and 1, days, microseconds, digits of decimals.
#[derive(Debug, Clone)]
struct Numbers {
    values: Vec<Option<i64>>,
    /// Digits after the point.
    scale: u8,
}

const TRUE: Option<i64> = Some(1);
const FALSE: Option<i64> = Some(0);

impl Block<'_> {
    /// Those for whom the condition is TRUE; `None` where they must be asked one by one.
    pub(super) fn matching(self, condition: &Node) -> Option<impl Iterator<Item = u16>> {
        let truths = self.positions.iter().zip(self.eval(condition)?.values);
        Some(truths.filter_map(|(position, truth)| (truth == TRUE).then_some(*position)))
    }

    fn eval(self, node: &Node) -> Option<Numbers> {
        let scale = node.value_type.scale();
        match &node.kind {
            NodeKind::Rows(query) => Some(Numbers {
                values: self.answers(*query)?,
                scale,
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
                Some(above.decided_by(FALSE, &below).negated_if(*negated))
            }
            NodeKind::IsNull { value, negated } => {
                let is_null = |value: Option<i64>| Some(i64::from(value.is_none() != *negated));
                Some(self.eval(value)?.truths(is_null))
            }
            NodeKind::And(items) => self.connected(items, FALSE, TRUE),
            NodeKind::Or(items) => self.connected(items, TRUE, FALSE),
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
                    Some(known.with(&self.eval(item)?.at_scale(scale)?, Option::or))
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
        let values = vec![value; self.positions.len()];
        Numbers { values, scale }
    }

    /// AND or OR: what one `decisive` operand makes it, and what it is without operands.
    fn connected(
        self,
        items: &[Node],
        decisive: Option<i64>,
        empty: Option<i64>,
    ) -> Option<Numbers> {
        items.iter().try_fold(self.constant(empty, 0), |all, item| {
            Some(all.decided_by(decisive, &self.eval(item)?))
        })
    }

    /// From the last branch to the first, which so has the last word.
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
            let branch = truths.values.into_iter().zip(values.values);
            for (chosen, (truth, value)) in chosen.values.iter_mut().zip(branch) {
                *chosen = if truth == TRUE { value } else { *chosen };
            }
        }
        Some(chosen)
    }
}

impl Numbers {
    fn truths(mut self, of: impl Fn(Option<i64>) -> Option<i64>) -> Self {
        self.values.iter_mut().for_each(|value| *value = of(*value));
        Self { scale: 0, ..self }
    }

    fn with(mut self, other: &Self, of: impl Fn(Option<i64>, Option<i64>) -> Option<i64>) -> Self {
        for (value, other) in self.values.iter_mut().zip(&other.values) {
            *value = of(*value, *other);
        }
        self
    }

    /// NULL where either is; `None` where `of` is for somebody.
    fn checked(mut self, other: &Self, of: impl Fn(i64, i64) -> Option<i64>) -> Option<Self> {
        for (value, other) in self.values.iter_mut().zip(&other.values) {
            *value = match value.zip(*other) {
                Some((left, right)) => Some(of(left, right)?),
                None => None,
            };
        }
        Some(self)
    }

    /// The same numbers with no fewer digits after the point.
    fn at_scale(mut self, scale: u8) -> Option<Self> {
        let factor = 10_i64.checked_pow(scale.checked_sub(self.scale)?.into())?;
        if factor > 1 {
            for value in self.values.iter_mut().flatten() {
                *value = value.checked_mul(factor)?;
            }
        }
        Some(Self { scale, ..self })
    }

    /// Both at the greater scale.
    fn aligned(self, other: Self) -> Option<(Self, Self)> {
        let scale = self.scale.max(other.scale);
        Some((self.at_scale(scale)?, other.at_scale(scale)?))
    }

    fn compared(self, op: CompareOp, other: Self) -> Option<Self> {
        // A table, not branches: which way a comparison goes cannot be predicted.
        let truths = [Less, Equal, Greater].map(|order| i64::from(op.holds(order)));
        let truth = |order: Ordering| truths[(order as i8 + 1) as usize];
        let (left, right) = self.aligned(other)?;
        let truths = left.with(&right, |left, right| Some(truth(left?.cmp(&right?))));
        Some(Self { scale: 0, ..truths })
    }

    /// Three-valued: `decisive` if one is, else NULL if one is.
    fn decided_by(self, decisive: Option<i64>, other: &Self) -> Self {
        self.with(other, |left, right| {
            match left == decisive || right == decisive {
                true => decisive,
                false => left.and(right),
            }
        })
    }

    fn negated_if(self, negated: bool) -> Self {
        self.truths(|truth| Some(truth? ^ i64::from(negated)))
    }

    fn computed(self, op: ArithmeticOp, other: Self) -> Option<Self> {
        match op {
            ArithmeticOp::Add => {
                let (left, right) = self.aligned(other)?;
                left.checked(&right, i64::checked_add)
            }
            ArithmeticOp::Sub => {
                let (left, right) = self.aligned(other)?;
                left.checked(&right, i64::checked_sub)
            }
            ArithmeticOp::Mul => Some(Self {
                scale: self.scale.checked_add(other.scale)?,
                ..self.checked(&other, i64::checked_mul)?
            }),
            ArithmeticOp::Div => self.divided(other),
        }
    }

    /// Truncated toward zero; NULL for a divisor 0.
    fn divided(self, divisors: Self) -> Option<Self> {
        let (dividends, mut divisors) = self.aligned(divisors)?;
        for divisor in &mut divisors.values {
            divisor.take_if(|divisor| *divisor == 0);
        }
        let scale = division_scale();
        let factor = 10_i64.checked_pow(scale.into())?;
        let quotients = dividends.checked(&divisors, |dividend, divisor| {
            // A 64-bit division is one instruction; a wider one is a call.
            if let Some(scaled) = dividend.checked_mul(factor) {
                return scaled.checked_div(divisor);
            }
            i64::try_from(i128::from(dividend) * i128::from(factor) / i128::from(divisor)).ok()
        })?;
        Some(Self { scale, ..quotients })
    }
}

/// A value as [`Numbers`] hold it; `None` where they cannot.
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
