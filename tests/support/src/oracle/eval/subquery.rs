//! Evaluates subqueries: filters the rows, then aggregates them per person.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    OneId, Value,
    segment::{Aggregate, ColumnRef, CompareOp, Literal, Rows, Scalar, Subquery},
};

use super::{
    Evaluator,
    number::parts,
    predicate::compare_values,
    scalar::Column,
    tree::scalar_parts,
    types::{Type, literal_type},
    wide::Wide,
};
use crate::oracle::OracleError;

/// The scale of an average: how many digits it adds to its argument's scale, and its minimum.
const AVERAGE: (u8, u8) = (4, 6);

/// The maximum number of digits of a number.
const DIGITS_MAX: u8 = 38;

impl Evaluator<'_> {
    pub(super) fn exists(&self, rows: &Rows, people: &[OneId]) -> Result<Column, OracleError> {
        let inner = self.about_rows(rows, people)?;
        let set = inner.row_set()?;
        let counting = inner.satisfying(rows.filter.as_ref())?;
        let found: BTreeSet<OneId> = counting.iter().map(|row| set.owner(*row)).collect();
        let truth = |person: &OneId| Value::Bool(found.contains(person));
        Ok(people.iter().map(truth).collect())
    }

    pub(super) fn subquery(
        &self,
        query: &Subquery,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        self.subquery_type(query)?;
        let inner = self.about_rows(&query.rows, people)?;
        let set = inner.row_set()?;
        let counting = inner.satisfying(query.rows.filter.as_ref())?;
        let values = match &query.argument {
            Some(argument) => {
                let found = inner.type_of(argument)?;
                inner.branch(argument, found, &inner.people, &counting)?
            }
            None => vec![Value::Bool(true); counting.len()],
        };
        let mut by_person: BTreeMap<OneId, Vec<Value>> = BTreeMap::new();
        let goes_by_time = matches!(query.aggregate, Aggregate::First | Aggregate::Last);
        for (row, value) in counting.iter().zip(values) {
            let has_place = !goes_by_time || !inner.is_timeless(&query.rows, *row)?;
            if has_place && !value.is_null() {
                by_person.entry(set.owner(*row)).or_default().push(value);
            }
        }
        let scale = self.subquery_scale(query)?;
        let answer = |person: &OneId| {
            let values = by_person.get(person).map_or(&[][..], Vec::as_slice);
            aggregated(query.aggregate, values, scale)
        };
        people.iter().map(answer).collect()
    }

    fn is_timeless(&self, rows: &Rows, row: OneId) -> Result<bool, OracleError> {
        let table = &self.world.tables[&rows.table];
        let Some(time) = &table.time else {
            return Ok(true);
        };
        let column = ColumnRef {
            table: Some(rows.table.clone()),
            name: time.clone(),
        };
        Ok(self.column_values(&column, &[row])?[0].is_null())
    }

    /// The rows for which the filter is TRUE. Conjuncts that cannot fail are evaluated first, so
    /// the others can fail only for the remaining rows.
    pub(super) fn satisfying(&self, filter: Option<&Scalar>) -> Result<Vec<OneId>, OracleError> {
        let mut parts = Vec::new();
        filter
            .into_iter()
            .for_each(|filter| conjuncts(filter, &mut parts));
        let mut rows = self.people.clone();
        let mut failing = Vec::new();
        for part in parts {
            self.type_of(part)?.meet(Type::Bool)?;
            if self.may_fail(part)? {
                failing.push(part);
                continue;
            }
            let truths = self.column(part, Type::Bool, &rows)?.into_iter();
            let mut truths = truths.map(|truth| truth == Value::Bool(true));
            rows.retain(|_| truths.next() == Some(true));
        }
        let mut holds = vec![true; rows.len()];
        for part in failing {
            let truths = self.branch(part, Type::Bool, &self.people, &rows)?;
            for (holds, truth) in holds.iter_mut().zip(truths) {
                *holds &= truth == Value::Bool(true);
            }
        }
        let mut holds = holds.into_iter();
        rows.retain(|_| holds.next() == Some(true));
        Ok(rows)
    }

    /// Whether a condition may fail for some row: it applies arithmetic, a conversion or the like
    /// to a column, or has a constant that fails.
    fn may_fail(&self, scalar: &Scalar) -> Result<bool, OracleError> {
        if !reads_rows(scalar) {
            let found = self.type_of(scalar)?;
            let anybody = self.people.first().copied().into_iter().collect::<Vec<_>>();
            return Ok(self.column(scalar, found, &anybody).is_err());
        }
        let computes = match scalar {
            Scalar::Column(column) => self.is_lifted(column)?,
            Scalar::Compare { left, right, .. } => self.lifts(&[left, right], Type::Null)?,
            Scalar::Between {
                value, low, high, ..
            } => self.lifts(&[value, low, high], Type::Null)?,
            Scalar::In { value, list, .. } => {
                let met = list.iter().map(literal_type);
                let met = met.fold(Type::Null, |met, one| match one {
                    Type::Timestamp => Type::Timestamp,
                    _ => met,
                });
                let has_no_midnight = |item: &Literal| match item {
                    Literal::Date(day) => self.midnight(*day).is_err(),
                    _ => false,
                };
                let is_instant = self.type_of(value)? == Type::Timestamp;
                self.lifts(&[value], met)? || (is_instant && list.iter().any(has_no_midnight))
            }
            Scalar::Like { .. }
            | Scalar::IsNull { .. }
            | Scalar::And(_)
            | Scalar::Or(_)
            | Scalar::Not(_)
            | Scalar::Lower(_)
            | Scalar::Prefix { .. }
            | Scalar::Contains { .. } => false,
            _ => true,
        };
        if computes {
            return Ok(true);
        }
        for part in scalar_parts(scalar) {
            if self.may_fail(part)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the operands mix dates and timestamps, so that a date is converted to its midnight.
    fn lifts(&self, operands: &[&Scalar], met: Type) -> Result<bool, OracleError> {
        let mut types = vec![met];
        for operand in operands {
            types.push(self.type_of(operand)?);
        }
        Ok(types.contains(&Type::Timestamp) && types.contains(&Type::Date))
    }

    pub(super) fn subquery_type(&self, query: &Subquery) -> Result<Type, OracleError> {
        let inner = self.about_rows(&query.rows, &[])?;
        let Some(argument) = &query.argument else {
            return Ok(Type::Number);
        };
        let found = inner.type_of(argument)?;
        let unfit = || OracleError::Mismatch(format!("{:?} of {found:?}", query.aggregate));
        match query.aggregate {
            Aggregate::Count | Aggregate::CountDistinct => Ok(Type::Number),
            Aggregate::Sum | Aggregate::Avg => found.meet(Type::Number),
            Aggregate::Min | Aggregate::Max if found == Type::Bool => Err(unfit()),
            Aggregate::First | Aggregate::Last
                if self.world.tables[&query.rows.table].time.is_none() =>
            {
                Err(unfit())
            }
            _ => Ok(found),
        }
    }

    pub(super) fn subquery_scale(&self, query: &Subquery) -> Result<u8, OracleError> {
        let Some(argument) = &query.argument else {
            return Ok(0);
        };
        let scale = self.about_rows(&query.rows, &[])?.scale_of(argument)?;
        Ok(match query.aggregate {
            Aggregate::Count | Aggregate::CountDistinct => 0,
            Aggregate::Avg => (scale + AVERAGE.0).max(AVERAGE.1).min(DIGITS_MAX),
            _ => scale,
        })
    }
}

fn reads_rows(scalar: &Scalar) -> bool {
    matches!(scalar, Scalar::Column(_)) || scalar_parts(scalar).into_iter().any(reads_rows)
}

fn conjuncts<'s>(scalar: &'s Scalar, into: &mut Vec<&'s Scalar>) {
    match scalar {
        Scalar::And(parts) => parts.iter().for_each(|part| conjuncts(part, into)),
        other => into.push(other),
    }
}

/// Aggregates non-null values, which are in order of time and then arrival.
fn aggregated(aggregate: Aggregate, values: &[Value], scale: u8) -> Result<Value, OracleError> {
    let first_that = |op: CompareOp| {
        let better = |a: &Value, b: &Value| compare_values(op, b, a) == Value::Bool(true);
        let best = values
            .iter()
            .reduce(|a, b| if better(a, b) { b } else { a });
        best.cloned().unwrap_or(Value::Null)
    };
    Ok(match aggregate {
        Aggregate::Count => Value::Int(values.len() as i128),
        Aggregate::CountDistinct => {
            Value::Int(values.iter().collect::<BTreeSet<_>>().len() as i128)
        }
        Aggregate::Sum => number(&sum(values), scale)?,
        Aggregate::Avg if values.is_empty() => Value::Null,
        Aggregate::Avg => {
            let sum = sum(values);
            // If the sum overflows 38 digits, the average is an error too.
            sum.narrow().ok_or(OracleError::Overflow)?;
            let own = values
                .iter()
                .filter_map(parts)
                .map(|(_, scale)| scale)
                .max();
            let digits = u32::from(scale - own.unwrap_or(0));
            let count = Wide::new(values.len() as i128);
            let average = sum.times_ten_to(digits).divided_by(&count);
            number(&average.ok_or(OracleError::Overflow)?, scale)?
        }
        Aggregate::Min => first_that(CompareOp::Lt),
        Aggregate::Max => first_that(CompareOp::Gt),
        Aggregate::First => values.first().cloned().unwrap_or(Value::Null),
        Aggregate::Last => values.last().cloned().unwrap_or(Value::Null),
        Aggregate::Metric => return Err(OracleError::Mismatch("a table has no metrics".into())),
    })
}

/// The unscaled sum of numbers that have the same scale.
fn sum(values: &[Value]) -> Wide {
    let digits = values.iter().filter_map(parts);
    digits.fold(Wide::new(0), |sum, (digits, _)| {
        sum.plus(&Wide::new(digits))
    })
}

fn number(digits: &Wide, scale: u8) -> Result<Value, OracleError> {
    let unscaled = digits.narrow().ok_or(OracleError::Overflow)?;
    Ok(match scale {
        0 => Value::Int(unscaled),
        scale => Value::Decimal { unscaled, scale },
    })
}
