//! The functions and conditional expressions whose meaning in PostgreSQL depends on types.

use std::mem::take;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::TreeNode;
use datafusion::common::{Result, ScalarValue, plan_err};
use datafusion::functions_aggregate::min_max::max_udaf;
use datafusion::logical_expr::expr::{Case, ScalarFunction};
use datafusion::logical_expr::planner::RawBinaryExpr;
use datafusion::logical_expr::{Expr, ExprSchemable, WindowFunctionDefinition, cast, lit};
use sqlparser::ast::BinaryOperator;

use super::kinds::Kind::{
    self, Date, Float4, Float8, Int2, Int4, Int8, Interval, Numeric, Other, Text, Timestamp,
    Timestamptz, Unknown,
};
use super::kinds::{Typer, literal_text, mark_varying_places, places};
use crate::session::functions::Op;

const OF_NUMBERS: &str =
    "abs acos asin ceil ceiling exp floor ln log log10 pow power round sign sqrt trunc";
const OF_TIMES: &str =
    "at_time_zone date_bin date_part date_trunc generate_series postgres_age postgres_format";
const STATISTICS: &str = "stddev stddev_pop stddev_samp var_pop var_samp variance";
const OTHERS: &str = "coalesce concat concat_ws greatest lag lead least nullif substr sum";

pub(super) fn is_in(names: &str, name: &str) -> bool {
    names.split(' ').any(|own| own == name)
}

/// Whether a call of this function needs a mark.
pub(crate) fn is_typed_function(name: &str) -> bool {
    [OF_NUMBERS, OF_TIMES, STATISTICS, OTHERS]
        .iter()
        .any(|names| is_in(names, name))
}

/// The name and the arguments of any call; both are empty for another expression.
pub(super) fn call_of(expr: &Expr) -> (&str, &[Expr]) {
    match expr {
        Expr::ScalarFunction(call) => (call.name(), &call.args),
        Expr::AggregateFunction(call) => (call.func.name(), &call.params.args),
        Expr::WindowFunction(call) => (call.fun.name(), &call.params.args),
        _ => ("", &[]),
    }
}

/// The operands from which `expr` takes its result, or its elements, unchanged.
pub(super) fn alternatives(expr: &Expr) -> Vec<&Expr> {
    const OF_FIRST: &str = "array_agg array_element first_value json_get_json lag last_value lead \
        max min nth_value nullif to_array";
    if let Expr::Case(case) = expr {
        let results = case.when_then_expr.iter().map(|(_, then)| &**then);
        return results.chain(case.else_expr.as_deref()).collect();
    }
    match call_of(expr) {
        ("coalesce" | "greatest" | "least", args) => args.iter().collect(),
        ("lag" | "lead", [value, _, default]) => vec![value, default],
        (name, [first, ..]) if is_in(OF_FIRST, name) => vec![first],
        _ => Vec::new(),
    }
}

fn is_null(expr: &Expr) -> bool {
    match expr {
        Expr::Cast(own) => is_null(&own.expr),
        other => other.as_literal().is_some_and(ScalarValue::is_null),
    }
}

impl Typer<'_> {
    /// Gives PostgreSQL's meaning to an expression that was planned as Tagma's own.
    pub(super) fn typed(&self, expr: Expr) -> Result<Expr> {
        let expr = self.with_converted_operands(expr)?;
        let mut common = Unknown;
        let mut scales = Vec::new();
        for value in alternatives(&expr).into_iter().filter(|own| !is_null(own)) {
            let kind = self.kind(value)?;
            if common.max(kind) != Other && common.common(kind) == Other {
                let types = format!("{common:?} and {kind:?}").to_lowercase();
                return plan_err!("the alternatives have the types {types}: CAST them to one type");
            }
            common = common.common(kind);
            scales.extend(places(&value.get_type(self.schema)?));
        }
        if common == Numeric && scales.iter().min() != scales.iter().max() {
            return Ok(mark_varying_places(expr));
        }
        Ok(expr)
    }

    fn with_converted_operands(&self, mut expr: Expr) -> Result<Expr> {
        let mut result = None;
        match &mut expr {
            Expr::ScalarFunction(call) => {
                return self.function(ScalarFunction::new_udf(
                    call.func.clone(),
                    take(&mut call.args),
                ));
            }
            Expr::AggregateFunction(call) => {
                result = self.aggregate(call.func.name(), &mut call.params.args)?
            }
            Expr::WindowFunction(call) => {
                result = self.aggregate(call.fun.name(), &mut call.params.args)?
            }
            // The planner names a call that is spelled with an alias of its function.
            Expr::Alias(alias) => return self.typed(take(&mut *alias.expr)),
            Expr::Case(case) => self.case(case)?,
            Expr::InList(own) => {
                self.unify(own.list.iter_mut().chain([&mut *own.expr]).collect(), true)?;
            }
            Expr::BinaryExpr(own) => {
                self.unify(vec![&mut *own.left, &mut *own.right], true)?;
            }
            _ => {}
        }
        match result {
            Some(kind @ (Float4 | Float8)) => self.convert(self.float_sum(expr)?, kind),
            Some(kind) => self.convert(expr, kind),
            None => Ok(expr),
        }
    }

    /// Adds floats as decimals, whose sum does not depend on the order of the rows. The largest
    /// value shows whether the decimals have enough places.
    fn float_sum(&self, mut sum: Expr) -> Result<Expr> {
        let mut largest = sum.clone();
        let (value, size) = match (&mut sum, &mut largest) {
            (Expr::AggregateFunction(sum), Expr::AggregateFunction(largest)) => {
                largest.func = max_udaf();
                (&mut sum.params.args[0], &mut largest.params.args[0])
            }
            (Expr::WindowFunction(sum), Expr::WindowFunction(largest)) => {
                largest.fun = WindowFunctionDefinition::AggregateUDF(max_udaf());
                (&mut sum.params.args[0], &mut largest.params.args[0])
            }
            _ => return Ok(sum),
        };
        *value = self.call("postgres_numeric", vec![take(value)])?;
        *size = self.call("postgres_math", vec![lit("abs"), take(size)])?;
        // Copies of nested sums would grow exponentially.
        let is_nested = largest.exists(|part| {
            Ok(literal_text(part) == Some("sum")
                || matches!(
                    part,
                    Expr::ScalarSubquery(_) | Expr::InSubquery(_) | Expr::Exists(_)
                ))
        })?;
        let sum = self.convert(sum, Float8)?;
        if is_nested {
            return Ok(sum);
        }
        self.call("postgres_math", vec![lit("sum"), sum, largest])
    }

    /// DataFusion casts the default of `lag` to the type of the value, which must hold it.
    fn widen_to_default(&self, value: &mut Expr, default: &mut Expr) -> Result<()> {
        if self.kind(default)? > Int8 {
            self.unify(vec![&mut *value, &mut *default], false)?;
        }
        if let DataType::Decimal128(_, places) = default.get_type(self.schema)?
            && matches!(value.get_type(self.schema)?, DataType::Decimal128(_, own) if own < places)
        {
            *value = mark_varying_places(cast(take(value), DataType::Decimal128(38, places)));
        }
        Ok(())
    }

    fn case(&self, case: &mut Case) -> Result<()> {
        if let Some(operand) = case.expr.as_deref_mut() {
            let tested = case.when_then_expr.iter_mut().map(|(when, _)| &mut **when);
            self.unify(tested.chain([operand]).collect(), true)?;
        }
        let results = case.when_then_expr.iter_mut().map(|(_, then)| &mut **then);
        self.unify(
            results.chain(case.else_expr.as_deref_mut()).collect(),
            false,
        )?;
        Ok(())
    }

    /// Converts the argument, and returns the type of the result if it differs from Tagma's.
    fn aggregate(&self, name: &str, args: &mut [Expr]) -> Result<Option<Kind>> {
        if let ("lag" | "lead", [value, _, default]) = (name, &mut *args) {
            self.widen_to_default(value, default)?;
        }
        let [value] = args else {
            return Ok(None);
        };
        Ok(match (name, self.kind(value)?) {
            ("sum", Int2 | Int4) => Some(Int8),
            ("sum", kind @ (Float4 | Float8)) => Some(kind),
            ("lag" | "lead", _) => None,
            (_, kind) => kind.is_exact().then_some(Numeric),
        })
    }

    fn function(&self, mut call: ScalarFunction) -> Result<Expr> {
        let name = call.name().to_owned();
        if is_in(OF_NUMBERS, &name) && !call.args.is_empty() {
            return self.of_numbers(&name, call);
        }
        if is_in(OF_TIMES, &name) {
            return self.of_times(&name, call.args);
        }
        match (name.as_str(), call.args.as_mut_slice()) {
            ("coalesce" | "greatest" | "least" | "nullif", args) => {
                let kind = self.unify(args.iter_mut().collect(), false)?;
                if kind == Interval && name != "coalesce" {
                    return plan_err!("`{name}` cannot compare intervals: write a CASE");
                }
            }
            ("bitand" | "bitor", [left, right]) => {
                let kind = self.kind(left)?.max(self.kind(right)?).clamp(Int2, Int8);
                return self.convert(Expr::ScalarFunction(call), kind);
            }
            ("json_as_text", _) => return plan_err!("use -> instead of a subscript of this JSON"),
            ("postgres_text", [value]) => return self.text(take(value)),
            ("concat" | "concat_ws", args) => {
                for arg in args {
                    if !matches!(self.kind(arg)?, Unknown | Text) {
                        *arg = self.text(take(arg))?;
                    }
                }
            }
            ("substr", [text, start])
                if literal_text(start).is_some() || self.kind(start)? == Text =>
            {
                return self.call("postgres_substring", vec![take(text), take(start)]);
            }
            _ => {}
        }
        Ok(Expr::ScalarFunction(call))
    }

    fn of_numbers(&self, name: &str, mut call: ScalarFunction) -> Result<Expr> {
        if let ("round" | "trunc", [value, digits]) = (name, call.args.as_mut_slice()) {
            *value = self.convert(take(value), Numeric)?;
            *digits = self.convert(take(digits), Int8)?;
            let places = match digits.as_literal() {
                Some(ScalarValue::Int64(Some(places))) => (*places).clamp(0, 37) as i8,
                _ => 0,
            };
            return Ok(cast(
                Expr::ScalarFunction(call),
                DataType::Decimal128(38, places),
            ));
        }
        let kind = self.unify(call.args.iter_mut().collect(), false)?;
        let result = match name {
            "abs" if kind.is_number() => kind,
            "acos" | "asin" => Float8,
            "log" if call.args.len() == 2 => Numeric,
            _ if kind == Numeric => Numeric,
            _ => Float8,
        };
        if name == "sign" || (result.is_exact() && is_in("abs ceil floor round trunc", name)) {
            return self.convert(Expr::ScalarFunction(call), result);
        }
        let mut args = vec![lit(name)];
        for arg in call.args {
            args.push(self.convert(arg, Float8)?);
        }
        self.convert(self.call("postgres_math", args)?, result)
    }

    /// Converts times to one type of timestamp. Dates alone become instants.
    fn timestamps(&self, mut times: Vec<Expr>) -> Result<Vec<Expr>> {
        if self.unify(times.iter_mut().collect(), false)? == Timestamp {
            return Ok(times);
        }
        times
            .into_iter()
            .map(|time| self.convert(time, Timestamptz))
            .collect()
    }

    fn of_times(&self, name: &str, mut args: Vec<Expr>) -> Result<Expr> {
        let (function, times, last) = match (name, args.as_mut_slice()) {
            ("date_part", [field, time]) => return self.part(&unit(field)?, take(time)),
            ("at_time_zone", [time, zone]) => {
                let is_clock = self.kind(time)? == Timestamp;
                let function = if is_clock {
                    "postgres_instant"
                } else {
                    "postgres_clock"
                };
                (function, vec![take(time)], Some(take(zone)))
            }
            ("date_trunc", [field, time]) => {
                ("postgres_trunc", vec![take(time)], Some(lit(unit(field)?)))
            }
            ("date_bin", [width, time, origin]) => {
                let width = self.convert(take(width), Interval)?;
                ("postgres_bin", vec![take(time), take(origin)], Some(width))
            }
            ("generate_series", [first, last, step])
                if self
                    .kind(first)?
                    .max(self.kind(last)?)
                    .max(self.kind(step)?)
                    >= Date =>
            {
                let step = self.convert(take(step), Interval)?;
                ("postgres_series", vec![take(first), take(last)], Some(step))
            }
            ("generate_series", _) => return self.series(args),
            ("postgres_age", [end, start]) => ("postgres_age", vec![take(end), take(start)], None),
            ("postgres_format", [time, pattern]) => {
                ("postgres_format", vec![take(time)], Some(take(pattern)))
            }
            _ => return plan_err!("`{name}` does not accept {} arguments", args.len()),
        };
        let mut args = self.timestamps(times)?;
        args.extend(last);
        self.call(function, args)
    }

    fn series(&self, mut args: Vec<Expr>) -> Result<Expr> {
        let element = match self.unify(args.iter_mut().collect(), false)? {
            Int2 | Int4 => DataType::Int32,
            Numeric => DataType::Decimal128(20, 0),
            _ => return self.call("generate_series", args),
        };
        Ok(cast(
            self.call("generate_series", args)?,
            DataType::new_list(element, true),
        ))
    }

    /// `extract(field FROM time)`.
    fn part(&self, field: &str, mut time: Expr) -> Result<Expr> {
        let kind = self.kind(&time)?;
        if kind < Date || matches!(kind, Text | Other) {
            time = self.convert(time, Timestamptz)?;
        }
        let (field, places) = match field {
            "epoch" => (field, 6),
            "second" => ("microsecond", 6),
            "millisecond" => ("microsecond", 3),
            _ => (field, 0),
        };
        let left = self.call("postgres_part", vec![time, lit(field)])?;
        if places == 0 {
            return self.convert(left, Numeric);
        }
        let right = lit(ScalarValue::Decimal128(Some(1), 6, places));
        let op = BinaryOperator::Multiply;
        let part = self.numbers(Op::Multiply, RawBinaryExpr { op, left, right }, Numeric)?;
        Ok(if kind == Date {
            cast(part, DataType::Decimal128(20, 0))
        } else {
            part
        })
    }
}

/// A unit of time, in lowercase and singular.
fn unit(field: &Expr) -> Result<String> {
    match literal_text(field) {
        Some(text) => Ok(text.to_lowercase().trim_end_matches('s').to_owned()),
        None => plan_err!("a unit of time must be a string literal, such as 'day'"),
    }
}
