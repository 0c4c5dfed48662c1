//! Evaluates comparisons, IN, BETWEEN, and functions on strings and sets.

use std::cmp::Ordering;

use tagma_core::{
    OneId, Value,
    segment::{CompareOp, Literal, Scalar},
};

use super::{
    Evaluator,
    growth::is_growth,
    number,
    scalar::{Column, and_columns},
    text,
    tree::scalar_parts,
    types::{Type, literal_type},
};
use crate::oracle::OracleError;

impl Evaluator<'_> {
    pub(super) fn compare(
        &self,
        op: CompareOp,
        left: &Scalar,
        right: &Scalar,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let null = Scalar::Literal(Literal::Null);
        if *left == null || *right == null {
            let message = "a comparison with NULL: IS NULL is meant".to_owned();
            return Err(OracleError::Mismatch(message));
        }
        if is_growth(left) || is_growth(right) {
            return self.compare_growth(op, left, right, people);
        }
        let met = self.type_of(left)?.meet(self.type_of(right)?)?;
        let equality = matches!(op, CompareOp::Eq | CompareOp::NotEq);
        if !equality && (self.is_category(left) || self.is_category(right)) {
            return Err(OracleError::Mismatch("order of a category".to_owned()));
        }
        self.compare_as(op, [left, right], met, people)
    }

    /// Compares two operands as type `met`. A timestamp that is compared with a date counts as its
    /// local day.
    fn compare_as(
        &self,
        op: CompareOp,
        sides: [&Scalar; 2],
        met: Type,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let mut columns = Vec::new();
        for (own, other, op) in [
            (sides[0], sides[1], op),
            (sides[1], sides[0], op.mirrored()),
        ] {
            let mut column = self.column(own, met, people)?;
            // `<` and `>=` give the same result without truncating the timestamp to its day.
            if met == Type::Timestamp
                && !matches!(op, CompareOp::Lt | CompareOp::GtEq)
                && self.is_day(other)?
                && !self.is_day(own)?
            {
                let may_fail = is_stored(own) && is_stored(other);
                let start = |value: Value| match self.day_start(&value) {
                    Err(_) if !may_fail => Ok(value),
                    start => start,
                };
                column = column.into_iter().map(start).collect::<Result<_, _>>()?;
            }
            columns.push(column);
        }
        Ok(compare_columns(op, &columns[0], &columns[1]))
    }

    fn is_day(&self, scalar: &Scalar) -> Result<bool, OracleError> {
        Ok(match scalar {
            Scalar::Literal(text @ Literal::Text(_)) => self.read(text, Type::Date).is_ok(),
            other => self.type_of(other)? == Type::Date,
        })
    }

    fn day_start(&self, value: &Value) -> Result<Value, OracleError> {
        let Value::Timestamp(micros) = value else {
            return Ok(Value::Null);
        };
        Ok(Value::Timestamp(self.midnight(self.local_day(*micros)?)?))
    }

    fn is_category(&self, scalar: &Scalar) -> bool {
        let Scalar::Tag(name) = scalar else {
            return false;
        };
        let tag = self.world.tags.get(name);
        tag.is_some_and(|tag| tag.kind == tagma_core::schema::TagKind::Category)
    }

    /// SQL's IN: TRUE if an item is equal, else NULL if the value or an item is NULL, else FALSE.
    pub(super) fn is_in(
        &self,
        value: &Scalar,
        list: &[Literal],
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let found = self.type_of(value)?;
        let mut result = vec![Value::Bool(false); people.len()];
        for literal in list {
            let met = found.meet(literal_type(literal))?;
            let truths = if *literal == Literal::Null {
                vec![Value::Null; people.len()]
            } else if is_growth(value) {
                let literal = Scalar::Literal(literal.clone());
                self.compare_growth(CompareOp::Eq, value, &literal, people)?
            } else {
                let literal = Scalar::Literal(literal.clone());
                self.compare_as(CompareOp::Eq, [value, &literal], met, people)?
            };
            for (so_far, truth) in result.iter_mut().zip(truths) {
                match (&*so_far, &truth) {
                    (Value::Bool(true), _) => {}
                    (_, Value::Bool(true)) | (_, Value::Null) => *so_far = truth,
                    _ => {}
                }
            }
        }
        Ok(result)
    }

    /// `value >= low AND value <= high`.
    pub(super) fn between(
        &self,
        value: &Scalar,
        low: &Scalar,
        high: &Scalar,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let met = self.common([value, low, high].into_iter())?;
        if [value, low, high].iter().any(|part| self.is_category(part)) {
            return Err(OracleError::Mismatch("order of a category".to_owned()));
        }
        if [value, low, high].into_iter().any(is_growth) {
            let above = self.compare(CompareOp::GtEq, value, low, people)?;
            let below = self.compare(CompareOp::LtEq, value, high, people)?;
            return Ok(and_columns(above, below));
        }
        let above = self.compare_as(CompareOp::GtEq, [value, low], met, people)?;
        let below = self.compare_as(CompareOp::LtEq, [value, high], met, people)?;
        Ok(and_columns(above, below))
    }

    pub(super) fn like(
        &self,
        value: &Scalar,
        pattern: &str,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let pattern = text::pattern(pattern);
        self.text_test(value, people, |text| text::like(text, &pattern))
    }

    /// Applies `test` to each person's string; NULL where the string is NULL.
    pub(super) fn text_test(
        &self,
        value: &Scalar,
        people: &[OneId],
        test: impl Fn(&str) -> bool,
    ) -> Result<Column, OracleError> {
        let texts = self.texts(value, people)?.into_iter();
        let truth = |value| match value {
            Value::Text(text) => Value::Bool(test(&text)),
            _ => Value::Null,
        };
        Ok(texts.map(truth).collect())
    }

    /// Whether each person's set has one of `texts`, or each of them if `all`; NULL without a set.
    pub(super) fn has(
        &self,
        value: &Scalar,
        texts: &[String],
        all: bool,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        if !matches!(self.type_of(value)?, Type::Set | Type::Null) {
            return Err(OracleError::Mismatch("has_any over no set".to_owned()));
        }
        let sets = self.column(value, Type::Set, people)?.into_iter();
        let truth = |value| {
            let Value::Set(own) = value else {
                return Value::Null;
            };
            let found = texts.iter().filter(|text| own.contains(text)).count();
            Value::Bool(if all { found == texts.len() } else { found > 0 })
        };
        Ok(sets.map(truth).collect())
    }

    pub(super) fn lower(&self, value: &Scalar, people: &[OneId]) -> Result<Column, OracleError> {
        let texts = self.texts(value, people)?.into_iter();
        let lower = |value| match value {
            Value::Text(text) => Value::Text(text.to_lowercase()),
            other => other,
        };
        Ok(texts.map(lower).collect())
    }

    fn texts(&self, value: &Scalar, people: &[OneId]) -> Result<Column, OracleError> {
        self.type_of(value)?.meet(Type::Text)?;
        self.column(value, Type::Text, people)
    }
}

/// Whether a value can differ between people or rows.
fn is_stored(scalar: &Scalar) -> bool {
    let is_read = matches!(
        scalar,
        Scalar::Tag(_) | Scalar::VersionedTag(..) | Scalar::Column(_) | Scalar::Subquery(_)
    );
    is_read || scalar_parts(scalar).into_iter().any(is_stored)
}

fn compare_columns(op: CompareOp, left: &[Value], right: &[Value]) -> Column {
    let pairs = left.iter().zip(right);
    pairs.map(|(a, b)| compare_values(op, a, b)).collect()
}

pub(super) fn compare_values(op: CompareOp, left: &Value, right: &Value) -> Value {
    if left.is_null() || right.is_null() {
        return Value::Null;
    }
    let order = match (left, right) {
        (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
        (Value::Text(a), Value::Text(b)) => a.as_bytes().cmp(b.as_bytes()),
        (Value::Date(a), Value::Date(b)) => a.cmp(b),
        (Value::Timestamp(a), Value::Timestamp(b)) => a.cmp(b),
        (a, b) => number::compare(a, b),
    };
    Value::Bool(match op {
        CompareOp::Eq => order == Ordering::Equal,
        CompareOp::NotEq => order != Ordering::Equal,
        CompareOp::Lt => order == Ordering::Less,
        CompareOp::LtEq => order != Ordering::Greater,
        CompareOp::Gt => order == Ordering::Greater,
        CompareOp::GtEq => order != Ordering::Less,
    })
}
