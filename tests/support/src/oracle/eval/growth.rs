//! Growth: current ÷ base, compared as `current op k × base`. It is NULL if the base is not above
//! 0, except that with `infinite` a positive current value then exceeds every number.

use tagma_core::{
    OneId, Value,
    segment::{ArithmeticOp, CompareOp, Scalar},
};

use super::{
    Evaluator,
    number::{calculate, result_scale},
    predicate::compare_values,
    scalar::Column,
    types::Type,
};
use crate::oracle::OracleError;

pub(super) fn is_growth(scalar: &Scalar) -> bool {
    matches!(scalar, Scalar::Growth { .. })
}

fn is_positive(value: &Value) -> bool {
    compare_values(CompareOp::Gt, value, &Value::Int(0)) == Value::Bool(true)
}

impl Evaluator<'_> {
    /// The quotient for people whose base is positive, and NULL for the others.
    pub(super) fn growth(
        &self,
        current: &Scalar,
        base: &Scalar,
        infinite: bool,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        if infinite {
            return Err(OracleError::Mismatch("infinity as a number".to_owned()));
        }
        self.numbers(&[current, base])?;
        let bases = self.column(base, Type::Number, people)?;
        let grown = |place: &usize| is_positive(&bases[*place]);
        let places: Vec<usize> = (0..people.len()).filter(grown).collect();
        let asked = self.pick(people, &places);
        let currents = self.branch(current, Type::Number, people, &asked)?;
        let mut result = vec![Value::Null; people.len()];
        for (place, current) in places.into_iter().zip(currents) {
            result[place] = calculate(ArithmeticOp::Div, &current, &bases[place])?;
        }
        Ok(result)
    }

    /// Evaluates a comparison in which exactly one side is a growth ratio.
    pub(super) fn compare_growth(
        &self,
        op: CompareOp,
        left: &Scalar,
        right: &Scalar,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let (growth, op, factor) = match (is_growth(left), is_growth(right)) {
            (true, false) => (left, op, right),
            (false, true) => (right, turned(op), left),
            _ => return Err(OracleError::Mismatch("growth meets growth".to_owned())),
        };
        let Scalar::Growth {
            current,
            base,
            infinite,
        } = growth
        else {
            return Err(OracleError::Mismatch("no growth".to_owned()));
        };
        self.numbers(&[current, base, factor])?;
        let scales = (self.scale_of(factor)?, self.scale_of(base)?);
        result_scale(ArithmeticOp::Mul, scales.0, scales.1)?;
        let bases = self.column(base, Type::Number, people)?;
        let has_base = |place: &usize| is_positive(&bases[*place]);
        let (based, others): (Vec<usize>, Vec<usize>) = (0..people.len()).partition(has_base);
        let mut result = vec![Value::Null; people.len()];
        let asked = self.pick(people, &based);
        let currents = self.branch(current, Type::Number, people, &asked)?;
        let factors = self.branch(factor, Type::Number, people, &asked)?;
        for ((place, current), factor) in based.into_iter().zip(currents).zip(factors) {
            let wanted = calculate(ArithmeticOp::Mul, &factor, &bases[place])?;
            result[place] = compare_values(op, &current, &wanted);
        }
        if !infinite {
            return Ok(result);
        }
        let asked = self.pick(people, &others);
        let currents = self.branch(current, Type::Number, people, &asked)?;
        let currents = others.into_iter().zip(currents);
        let grown = currents.filter(|(_, current)| is_positive(current));
        let grown: Vec<usize> = grown.map(|(place, _)| place).collect();
        let asked = self.pick(people, &grown);
        let factors = self.branch(factor, Type::Number, people, &asked)?;
        let is_greater = matches!(op, CompareOp::Gt | CompareOp::GtEq | CompareOp::NotEq);
        for (place, factor) in grown.into_iter().zip(factors) {
            if !factor.is_null() {
                result[place] = Value::Bool(is_greater);
            }
        }
        Ok(result)
    }

    fn numbers(&self, parts: &[&Scalar]) -> Result<(), OracleError> {
        for part in parts {
            self.type_of(part)?.meet(Type::Number)?;
        }
        Ok(())
    }
}

/// The operator that gives the same result with the operands swapped.
fn turned(op: CompareOp) -> CompareOp {
    match op {
        CompareOp::Lt => CompareOp::Gt,
        CompareOp::LtEq => CompareOp::GtEq,
        CompareOp::Gt => CompareOp::Lt,
        CompareOp::GtEq => CompareOp::LtEq,
        same => same,
    }
}
