//! Spark's rules for text that meets another type, as in its `TypeCoercion` without ANSI mode.
//!
//! A comparison reads the text as the other type, and arithmetic reads it as a double. Values that
//! need a common type, as in `IN`, all become text.

use std::mem::take;
use std::sync::Arc;

use arrow::datatypes::DataType::{self, Decimal128, Float64, Int32, Int64};
use datafusion::common::{DFSchema, Result, ScalarValue, plan_err};
use datafusion::logical_expr::planner::{PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::{Case, Expr, ExprSchemable, LogicalPlan, Projection, cast, lit};
use sqlparser::ast::BinaryOperator as Op;

use super::conversions::Conversion::{SparkDouble, SparkText};
use super::conversions::ConversionPlanner;
use super::operators::Family::{self, Date, Float, Instant, Null, Number, Text};
use super::operators::{Planned, family, literal_text, typed};

const ARITHMETIC: [Op; 5] = [Op::Plus, Op::Minus, Op::Multiply, Op::Divide, Op::Modulo];
const COMPARISONS: [Op; 6] = [Op::Eq, Op::NotEq, Op::Lt, Op::LtEq, Op::Gt, Op::GtEq];

/// The operator that stands for Spark's `op`, if that converts text.
pub(crate) fn spark_operator(op: &Op) -> Option<Op> {
    let converts = ARITHMETIC.contains(op) || COMPARISONS.contains(op);
    converts.then(|| Op::Custom(format!("spark {op}")))
}

impl ConversionPlanner {
    /// Plans `expr` if it has a [`spark_operator`].
    pub(super) fn spark_operation(&self, mut expr: RawBinaryExpr, schema: &DFSchema) -> Planned {
        let is_custom = matches!(expr.op, Op::Custom(_));
        let is_marked = |op: &Op| is_custom && spark_operator(op).as_ref() == Some(&expr.op);
        if let Some(op) = COMPARISONS.into_iter().find(is_marked) {
            expr.op = op;
            self.compare(&mut expr.left, &mut expr.right, schema)?;
        } else if let Some(op) = ARITHMETIC.into_iter().find(is_marked) {
            expr.op = op;
            let of = |side| family_of(side, schema);
            let families = (of(&expr.left)?, of(&expr.right)?);
            if let (Text, Text | Number | Float | Null) | (Number | Float | Null, Text) = families {
                return self.doubles(expr, schema).map(PlannerResult::Planned);
            }
        }
        Ok(PlannerResult::Original(expr))
    }

    fn doubles(&self, expr: RawBinaryExpr, schema: &DFSchema) -> Result<Expr> {
        let left = cast(self.convert(expr.left, SparkDouble, schema)?, Float64);
        let right = cast(self.convert(expr.right, SparkDouble, schema)?, Float64);
        Ok(match expr.op {
            Op::Plus => left + right,
            Op::Minus => left - right,
            Op::Multiply => left * right,
            Op::Divide => left / self.call("nullif", vec![right, lit(0.0)])?,
            _ => left % self.call("nullif", vec![right, lit(0.0)])?,
        })
    }

    /// Reads a side that is text as the type of the other.
    fn compare(&self, left: &mut Expr, right: &mut Expr, schema: &DFSchema) -> Result<()> {
        let (text, wanted) = match (family_of(left, schema)?, family_of(right, schema)?) {
            (Text, _) => (left, spark_type(right, schema)?),
            (_, Text) => (right, spark_type(left, schema)?),
            _ => return Ok(()),
        };
        let literal = literal_text(text).map(|text| typed(text, family(&wanted), self.zone));
        let bytes = lit(wanted.primitive_width().unwrap_or(0) as i64);
        *text = match (literal, family(&wanted)) {
            (Some(Ok(literal)), _) => literal,
            (_, Date) => self.call("spark_date", vec![take(text)])?,
            (_, Instant) => self.call("spark_timestamp", vec![take(text)])?,
            (_, Number) => self.call("spark_int", vec![take(text), bytes])?,
            (_, Float) => self.call("spark_double", vec![take(text)])?,
            _ => return Ok(()),
        };
        Ok(())
    }

    /// Converts the operands of `IS DISTINCT FROM`, `IN`, `CASE` or `coalesce`.
    pub(super) fn spark_operands(&self, expr: &mut Expr, schema: &DFSchema) -> Result<()> {
        match expr {
            Expr::BinaryExpr(test) => self.compare(&mut test.left, &mut test.right, schema)?,
            Expr::InList(test) => {
                let values = test.list.iter_mut().chain([test.expr.as_mut()]);
                self.promote(values.collect(), Date, schema)?;
            }
            Expr::InSubquery(test) => {
                let rows = &mut test.subquery.subquery;
                let listed = Expr::from(rows.schema().qualified_field(0));
                if family_of(&listed, rows.schema())? == Text {
                    *test.expr = self.convert(take(&mut *test.expr), SparkText, schema)?;
                } else if family_of(&test.expr, schema)? == Text {
                    let text = self.convert(listed, SparkText, rows.schema())?;
                    let texts = Projection::try_new(vec![text.alias("__text")], Arc::clone(rows))?;
                    *rows = Arc::new(LogicalPlan::Projection(texts));
                }
            }
            Expr::Case(case) => self.case(case, schema)?,
            Expr::ScalarFunction(f) => self.promote(f.args.iter_mut().collect(), Number, schema)?,
            _ => {}
        }
        Ok(())
    }

    fn case(&self, case: &mut Case, schema: &DFSchema) -> Result<()> {
        if let Some(operand) = &mut case.expr {
            let is_text = family_of(operand, schema)? == Text;
            let wanted = spark_type(&case.when_then_expr[0].0, schema)?;
            for (value, _) in &mut case.when_then_expr {
                if is_text && spark_type(value, schema)? != wanted {
                    return plan_err!("`WHEN {value}` has another type: write CASE WHEN a = b");
                }
                self.compare(operand, value, schema)?;
            }
        }
        let results = case.when_then_expr.iter_mut().map(|(_, result)| result);
        let results = results.chain(&mut case.else_expr).map(Box::as_mut);
        self.promote(results.collect(), Date, schema)
    }

    /// Makes all `values` text if one is, except where literals only spell values of the family
    /// `kept`: tags of that kind rely on it.
    fn promote(&self, values: Vec<&mut Expr>, kept: Family, schema: &DFSchema) -> Result<()> {
        let print = |literal: Expr| literal.human_display().to_string();
        let read = |text: &str| typed(text, kept, self.zone).map(print);
        let mut has_text = false;
        let mut is_kept = true;
        for value in &values {
            let own = family_of(value, schema)?;
            let spells = |text: &str| read(text).is_ok_and(|printed| printed == text);
            has_text |= own == Text;
            is_kept &= own == kept || own == Null || literal_text(value).is_some_and(spells);
        }
        for value in values.into_iter().filter(|_| has_text && !is_kept) {
            *value = self.convert(take(value), SparkText, schema)?;
        }
        Ok(())
    }
}

fn family_of(expr: &Expr, schema: &DFSchema) -> Result<Family> {
    Ok(family(&expr.get_type(schema)?))
}

/// The type that Spark gives text which is compared with `other`.
fn spark_type(other: &Expr, schema: &DFSchema) -> Result<DataType> {
    Ok(match (other.as_literal(), other.get_type(schema)?) {
        (Some(ScalarValue::Int64(Some(number))), _) if i32::try_from(*number).is_ok() => Int32,
        (_, Decimal128(38, 0)) => Int64, // Tagma's sum of integers.
        (_, own) if own.is_decimal() => Float64,
        (_, own) if matches!(family(&own), Text | Null) => DataType::Utf8,
        (_, own) => own,
    })
}
