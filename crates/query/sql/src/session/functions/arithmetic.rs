//! `+ - * / %` over integers and decimals: exact up to 38 digits, then an error.
//!
//! `/` has nine digits after the point, truncated, and a zero divisor gives NULL. In the dialect
//! `postgres`, two integers give an integer, `/` of a float gives a float, and a zero divisor is an
//! error. There, quotients and long products are rounded to at most 20 places.

use std::fmt;

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, Float64Array};
use arrow::compute::{CastOptions, cast, cast_with_options};
use arrow::datatypes::{DataType, Float64Type, i256};
use datafusion::common::{DataFusionError, Result};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::planner::RawBinaryExpr;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use std::sync::Arc;
use tagma_core::number::{Decimal, NumberError, division_scale, product_scale};

use super::numbers::{
    DIGITS, coerced, decimal, decimals, digits_and_scale, number_error, unscaled,
};
use super::small_operands::{SmallOperand, aligned_sum};
use crate::session::postgres::{NUMERIC_SCALE, SIGNIFICANT_DIGITS_MIN};

/// Characters of an expression that an error names.
const SHOWN_CHARS: usize = 200;

/// An operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(in crate::session) enum Op {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Add => "+",
            Self::Subtract => "-",
            Self::Multiply => "*",
            Self::Divide => "/",
            Self::Modulo => "%",
        })
    }
}

/// `expr` as exact arithmetic.
pub(in crate::session) fn arithmetic(op: Op, expr: RawBinaryExpr) -> Result<Expr> {
    let text = format!("{} {op} {}", expr.left, expr.right);
    let function = Arithmetic {
        op,
        is_postgres: false,
        rejects_zero: false,
        text: text.chars().take(SHOWN_CHARS).collect(),
        signature: Signature::user_defined(Volatility::Immutable),
    };
    Ok(Expr::ScalarFunction(ScalarFunction::new_udf(
        Arc::new(ScalarUDF::new_from_impl(function)),
        vec![expr.left, expr.right],
    )))
}

/// `expr` with PostgreSQL's types of results, if it is exact arithmetic.
pub(in crate::session) fn as_postgres(mut expr: Expr, rejects_zero: bool) -> Expr {
    if let Expr::ScalarFunction(call) = &mut expr
        && let Some(own) = call.func.inner().downcast_ref::<Arithmetic>()
    {
        let function = Arithmetic {
            is_postgres: true,
            rejects_zero: rejects_zero && matches!(own.op, Op::Divide | Op::Modulo),
            ..own.clone()
        };
        call.func = Arc::new(ScalarUDF::new_from_impl(function));
    }
    expr
}

/// Whether it is a division that fails for a zero divisor.
pub(in crate::session) fn rejects_zero(function: &ScalarUDF) -> bool {
    function
        .inner()
        .downcast_ref::<Arithmetic>()
        .is_some_and(|own| own.rejects_zero)
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Arithmetic {
    op: Op,
    is_postgres: bool,
    rejects_zero: bool,
    /// As an error names it.
    text: String,
    signature: Signature,
}

impl Arithmetic {
    /// Digits and scale of the result.
    fn result(&self, left: (u8, u8), right: (u8, u8)) -> Result<(u8, u8)> {
        let scale = left.1.max(right.1);
        if self.rounds(left.1, right.1) {
            return Ok((DIGITS, NUMERIC_SCALE));
        }
        let whole = (left.0 - left.1).max(right.0 - right.1);
        Ok(match self.op {
            Op::Add | Op::Subtract => ((whole + scale + 1).min(DIGITS), scale),
            Op::Modulo => ((whole + scale).min(DIGITS), scale),
            Op::Divide => (DIGITS, division_scale()),
            Op::Multiply => {
                let scale = product_scale(left.1, right.1).ok_or_else(|| {
                    DataFusionError::Plan(format!(
                        "`{}` has more than 38 digits after the decimal point: CAST an operand to \
                         a smaller scale",
                        self.text
                    ))
                })?;
                ((left.0 + right.0).min(DIGITS), scale)
            }
        })
    }

    /// Whether the result for operands with these scales is rounded.
    fn rounds(&self, left: u8, right: u8) -> bool {
        let is_long = self.op == Op::Multiply && left + right > NUMERIC_SCALE;
        self.is_postgres && (is_long || self.op == Op::Divide)
    }

    /// Fails if a zero divisor has made a result NULL, where that is an error.
    fn checked(
        &self,
        results: ArrayRef,
        left: &dyn Array,
        right: &dyn Array,
    ) -> Result<ColumnarValue> {
        let is_by_zero = |row| results.is_null(row) && left.is_valid(row) && right.is_valid(row);
        if self.rejects_zero && results.null_count() > 0 && (0..results.len()).any(is_by_zero) {
            let reason = "division by zero: divide by nullif(x, 0) to get NULL instead";
            return Err(DataFusionError::Execution(reason.into()));
        }
        Ok(ColumnarValue::Array(results))
    }

    /// The type of the result if it is not a decimal.
    fn postgres_type(&self, left: &DataType, right: &DataType) -> Option<DataType> {
        match (left, self.op, right) {
            _ if !self.is_postgres => None,
            (DataType::Int64, _, DataType::Int64) => Some(DataType::Int64),
            (DataType::Float64, Op::Divide, _) | (_, Op::Divide, DataType::Float64) => {
                Some(DataType::Float64)
            }
            _ => None,
        }
    }

    /// The unscaled results for operands of any size.
    fn by_rows(&self, left: &ArrayRef, right: &ArrayRef, rounds: bool) -> Result<Decimal128Array> {
        let (_, left_scale) = digits_and_scale(left.data_type())?;
        let (_, right_scale) = digits_and_scale(right.data_type())?;
        let left = unscaled(left, &self.text)?;
        let right = unscaled(right, &self.text)?;
        let mut results = Decimal128Array::builder(left.len());
        for row in 0..left.len() {
            if left.is_null(row) || right.is_null(row) {
                results.append_null();
                continue;
            }
            let l = decimal(left.value(row), left_scale, &self.text)?;
            let r = decimal(right.value(row), right_scale, &self.text)?;
            let result = if rounds {
                rounded(l, self.op, r, &self.text)?
            } else {
                self.apply(l, r).map_err(|e| number_error(e, &self.text))?
            };
            results.append_option(result.map(Decimal::unscaled));
        }
        Ok(results.finish())
    }

    fn apply(&self, left: Decimal, right: Decimal) -> Result<Option<Decimal>, NumberError> {
        match self.op {
            Op::Add => left.add(right).map(Some),
            Op::Subtract => left.sub(right).map(Some),
            Op::Multiply => left.mul(right).map(Some),
            Op::Divide => left.div(right),
            Op::Modulo => remainder(left, right),
        }
    }
}

/// The places of a quotient in PostgreSQL, which aims at 16 significant digits and estimates the
/// size from the first digits of the operands in base 10,000.
fn quotient_places(left: Decimal, right: Decimal) -> u8 {
    let [dividend, divisor] = [left, right].map(|own| {
        let size = own.unscaled().unsigned_abs().max(1);
        let weight = (size.ilog10().cast_signed() - i32::from(own.scale())).div_euclid(4);
        let shift = i32::from(own.scale()) + 4 * weight;
        let unit = 10_u128.pow(shift.unsigned_abs());
        (weight, if shift < 0 { size * unit } else { size / unit })
    });
    let weight = dividend.0 - divisor.0 - i32::from(dividend.1 <= divisor.1);
    let places = (16 - 4 * weight).max(i32::from(left.scale().max(right.scale())));
    places.min(i32::from(NUMERIC_SCALE)) as u8
}

/// A product or a quotient with [`NUMERIC_SCALE`] places; `None` for a divisor 0.
fn rounded(left: Decimal, op: Op, right: Decimal, text: &str) -> Result<Option<Decimal>> {
    let ten_to = |power: u8| i256::from_i128(10).wrapping_pow(power.into());
    let overflow = || {
        DataFusionError::Execution(format!(
            "`{text}` exceeds 1e18: CAST an operand to double precision"
        ))
    };
    let [l, r] = [left, right].map(|own| i256::from_i128(own.unscaled().abs()));
    let mut places = NUMERIC_SCALE;
    let (dividend, divisor) = match op {
        Op::Divide if right.is_zero() => return Ok(None),
        Op::Divide => {
            places = quotient_places(left, right);
            let dividend = l.checked_mul(ten_to(places + right.scale()));
            (dividend.ok_or_else(overflow)?, r * ten_to(left.scale()))
        }
        _ => (l * r, ten_to(left.scale() + right.scale() - places)),
    };
    let size = dividend
        .checked_add(divisor / i256::from_i128(2))
        .and_then(|own| (own / divisor).to_i128())
        .and_then(|own| own.checked_mul(10_i128.pow(u32::from(NUMERIC_SCALE - places))))
        .ok_or_else(overflow)?;
    if size < 10_i128.pow(u32::from(SIGNIFICANT_DIGITS_MIN - 1)) && dividend % divisor != i256::ZERO
    {
        return Err(DataFusionError::Execution(format!(
            "`{text}` is too small for {NUMERIC_SCALE} decimal places: CAST an operand to double \
             precision"
        )));
    }
    let sign = left.unscaled().signum() * right.unscaled().signum();
    Decimal::new(sign * size, NUMERIC_SCALE)
        .map(Some)
        .map_err(|_| overflow())
}

/// The remainder with the dividend's sign; `None` for a divisor 0.
fn remainder(left: Decimal, right: Decimal) -> Result<Option<Decimal>, NumberError> {
    if right.is_zero() {
        return Ok(None);
    }
    let scale = left.scale().max(right.scale());
    let (left, right) = (left.rescale(scale)?, right.rescale(scale)?);
    Decimal::new(left.unscaled() % right.unscaled(), scale).map(Some)
}

fn float_quotients(left: &ArrayRef, right: &ArrayRef) -> Result<ArrayRef> {
    let left = cast(left, &DataType::Float64)?;
    let right = cast(right, &DataType::Float64)?;
    let left = left.as_primitive::<Float64Type>().iter();
    let pairs = left.zip(right.as_primitive::<Float64Type>());
    let quotients = pairs.map(|(left, right)| Some(left? / right.filter(|right| *right != 0.0)?));
    Ok(Arc::new(quotients.collect::<Float64Array>()))
}

/// Whether it is an operator's function. Those of one operator differ only in error messages.
pub(crate) fn is_arithmetic(function: &ScalarUDF) -> bool {
    function.inner().downcast_ref::<Arithmetic>().is_some()
}

impl ScalarUDFImpl for Arithmetic {
    fn name(&self) -> &str {
        let names = match self.op {
            Op::Divide if self.rejects_zero => return "checked_divided_by",
            Op::Modulo if self.rejects_zero => return "checked_modulo",
            Op::Add => ["plus", "postgres_plus"],
            Op::Subtract => ["minus", "postgres_minus"],
            Op::Multiply => ["times", "postgres_times"],
            Op::Divide => ["divided_by", "postgres_divided_by"],
            Op::Modulo => ["modulo", "postgres_modulo"],
        };
        names[usize::from(self.is_postgres)]
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let types = arg_types.iter().map(|t| {
            if self.is_postgres && t.is_integer() {
                return Ok(DataType::Int64);
            }
            coerced(t).ok_or_else(|| {
                DataFusionError::Plan(format!("`{}`: {t} is not a number", self.text))
            })
        });
        types.collect()
    }

    fn return_type(&self, arg_types: &[DataType]) -> Result<DataType> {
        let [left, right] = arg_types else {
            return Err(DataFusionError::Internal(
                "an operator requires two operands".into(),
            ));
        };
        if let Some(data_type) = self.postgres_type(left, right) {
            return Ok(data_type);
        }
        let (digits, scale) = self.result(digits_and_scale(left)?, digits_and_scale(right)?)?;
        Ok(DataType::Decimal128(digits, scale.cast_signed()))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [left, right] = args.args.as_slice() else {
            return Err(DataFusionError::Internal(
                "an operator requires two operands".into(),
            ));
        };
        let left = left.to_array(args.number_rows)?;
        let right = right.to_array(args.number_rows)?;
        let postgres_type = self.postgres_type(left.data_type(), right.data_type());
        if postgres_type == Some(DataType::Float64) {
            return self.checked(float_quotients(&left, &right)?, &left, &right);
        }
        let (left_digits, left_scale) = digits_and_scale(left.data_type())?;
        let (right_digits, right_scale) = digits_and_scale(right.data_type())?;
        // A quotient of integers is truncated.
        let (digits, scale) = match postgres_type {
            Some(_) if self.op == Op::Divide => (DIGITS, division_scale()),
            _ => self.result((left_digits, left_scale), (right_digits, right_scale))?,
        };
        let rounds = postgres_type.is_none() && self.rounds(left_scale, right_scale);
        let by_columns = || SmallOperand::new(&left)?.apply(self.op, &SmallOperand::new(&right)?);
        let quickly = || aligned_sum(&left, self.op, &right).or_else(by_columns);
        let results = match (!rounds).then(quickly).flatten() {
            Some(results) => results,
            None => self.by_rows(&left, &right, rounds)?,
        };
        let mut results = decimals(results, digits, scale)?;
        if let Some(integer) = postgres_type {
            let options = CastOptions {
                safe: false,
                ..CastOptions::default()
            };
            results = cast_with_options(&results, &integer, &options)?;
        }
        self.checked(results, &left, &right)
    }
}
