//! Evaluates a scalar expression for many people, by dispatching on its operator.

use tagma_core::{OneId, Value, segment::Scalar};

use super::{Evaluator, types::Type};
use crate::oracle::OracleError;

/// One value for each evaluated person, in the same order.
pub(super) type Column = Vec<Value>;

impl Evaluator<'_> {
    /// The values of `scalar` for `people`, coerced to `want`, which must be compatible with its
    /// type.
    pub(super) fn column(
        &self,
        scalar: &Scalar,
        want: Type,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let constant = |value: Value| vec![value; people.len()];
        let column = match scalar {
            Scalar::Tag(name) => {
                let value = |person: &OneId| self.world.value(name, *person, self.index);
                people.iter().map(value).collect()
            }
            Scalar::VersionedTag(name, choice) => self.versioned_tag(name, *choice, people)?,
            Scalar::PathStep(path) => self.path_step(path, people)?,
            Scalar::Column(column) => self.column_values(column, people)?,
            Scalar::Subquery(query) => self.subquery(query, people)?,
            Scalar::Exists(rows) => self.exists(rows, people)?,
            Scalar::Sequence(sequence) => self.sequence(sequence, people)?,
            Scalar::FunnelStep(funnel) => self.funnel_step(funnel, people)?,
            Scalar::Growth {
                current,
                base,
                infinite,
            } => self.growth(current, base, *infinite, people)?,
            Scalar::Literal(literal) => constant(self.read(literal, want)?),
            Scalar::Now => constant(Value::Timestamp(self.as_of.0)),
            Scalar::Today => constant(Value::Date(self.local_day(self.as_of.0)?)),
            Scalar::Compare { op, left, right } => self.compare(*op, left, right, people)?,
            Scalar::In {
                value,
                list,
                negated,
            } => negate_if(*negated, self.is_in(value, list, people)?),
            Scalar::Between {
                value,
                low,
                high,
                negated,
            } => negate_if(*negated, self.between(value, low, high, people)?),
            Scalar::Like {
                value,
                pattern,
                negated,
            } => negate_if(*negated, self.like(value, pattern, people)?),
            Scalar::IsNull { value, negated } => self.is_null(value, *negated, people)?,
            Scalar::And(parts) => self.all_of(parts, people)?,
            Scalar::Or(parts) => negate(self.all_of_negated(parts, people)?),
            Scalar::Not(part) => negate(self.column(part, Type::Bool, people)?),
            Scalar::Arithmetic { op, left, right } => self.arithmetic(*op, left, right, people)?,
            Scalar::Shift { value, by } => self.shift(value, *by, people)?,
            Scalar::DateTrunc { unit, value } => self.date_trunc(*unit, value, people)?,
            Scalar::DaysBetween { from, to } => self.days_between(from, to, people)?,
            Scalar::DatePart { part, value } => self.date_part(*part, value, people)?,
            Scalar::DaysUntilAnniversary(value) => self.days_until_anniversary(value, people)?,
            Scalar::Lower(value) => self.lower(value, people)?,
            Scalar::Prefix { value, start } => {
                self.text_test(value, people, |text| text.starts_with(start.as_str()))?
            }
            Scalar::Contains { value, part } => {
                self.text_test(value, people, |text| text.contains(part.as_str()))?
            }
            Scalar::Has { value, texts, all } => self.has(value, texts, *all, people)?,
            Scalar::Case {
                branches,
                otherwise,
            } => {
                let chosen = self.case(branches, otherwise.as_deref(), want, people)?;
                self.at_common_scale(scalar, chosen)?
            }
            Scalar::Coalesce(parts) => {
                let chosen = self.coalesce(parts, want, people)?;
                self.at_common_scale(scalar, chosen)?
            }
        };
        self.as_wanted(column, want)
    }

    fn is_null(
        &self,
        value: &Scalar,
        negated: bool,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let values = self.column(value, self.type_of(value)?, people)?;
        let nulls = values.iter().map(|v| Value::Bool(v.is_null() != negated));
        Ok(nulls.collect())
    }

    /// If a timestamp is wanted, converts dates to their local midnights.
    fn as_wanted(&self, column: Column, want: Type) -> Result<Column, OracleError> {
        let convert = |value| match value {
            Value::Date(day) if want == Type::Timestamp => {
                Ok(Value::Timestamp(self.midnight(day)?))
            }
            other => Ok(other),
        };
        column.into_iter().map(convert).collect()
    }

    /// Three-valued AND: FALSE beats NULL beats TRUE.
    fn all_of(&self, parts: &[Scalar], people: &[OneId]) -> Result<Column, OracleError> {
        let mut result = vec![Value::Bool(true); people.len()];
        for part in parts {
            let column = self.column(part, Type::Bool, people)?;
            result = and_columns(result, column);
        }
        Ok(result)
    }

    /// The AND of the negated parts. Its negation is OR, as De Morgan's law holds in three-valued
    /// logic.
    fn all_of_negated(&self, parts: &[Scalar], people: &[OneId]) -> Result<Column, OracleError> {
        let mut result = vec![Value::Bool(true); people.len()];
        for part in parts {
            let column = self.column(part, Type::Bool, people)?;
            result = and_columns(result, negate(column));
        }
        Ok(result)
    }
}

pub(super) fn and_columns(left: Column, right: Column) -> Column {
    let and = |(a, b): (Value, Value)| match (&a, &b) {
        (Value::Bool(false), _) | (_, Value::Bool(false)) => Value::Bool(false),
        (Value::Bool(true), Value::Bool(true)) => Value::Bool(true),
        _ => Value::Null,
    };
    left.into_iter().zip(right).map(and).collect()
}

/// Three-valued NOT: NULL stays NULL.
pub(super) fn negate(column: Column) -> Column {
    let not = |value| match value {
        Value::Bool(truth) => Value::Bool(!truth),
        other => other,
    };
    column.into_iter().map(not).collect()
}

fn negate_if(negated: bool, column: Column) -> Column {
    if negated { negate(column) } else { column }
}
