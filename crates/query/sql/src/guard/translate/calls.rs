//! The function calls of a dialect.

use std::sync::LazyLock;

use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArguments, Interval, NullTreatment, Value, WindowType,
};
use tagma_core::sql_text::SqlDialect::{MySql, Spark};

use super::expressions::{convert, has_case};
use super::query::Translator;
use crate::guard::aliases::{Alias, AliasTable};
use crate::guard::calls::move_clauses;
use crate::guard::error::{Error, place_of, refused};
use crate::guard::functions::has_order;
use crate::guard::syntax::{
    argument, arguments, as_string, binary, call, case_when, column_of, plain_name, rename, string,
    take,
};
use crate::session::{Conversion, DIALECT_FUNCTIONS};

static TABLES: LazyLock<[AliasTable; 2]> = LazyLock::new(|| DIALECT_FUNCTIONS.map(AliasTable::new));

/// Functions that convert their first argument to a string.
const TEXT_FIRST: &str = "bit_length char_length character_length crc32 group_concat left length \
    lpad md5 mid octet_length regexp regexp_extract regexp_like regexp_replace regexp_substr \
    repeat replace reverse right rlike rpad sha1 sha2 split substr substring_index translate";

/// Functions that convert all their arguments to strings.
const TEXT_ALL: &str = "concat concat_ws find_in_set instr";

/// Spark's aggregates that follow the order of their input.
const ORDERED: &str = "array_agg collect_list collect_set first first_value last last_value";

fn is_in(names: &str, name: &str) -> bool {
    names.split(' ').any(|own| own == name)
}

impl Translator {
    /// Translates a call whose arguments are already translated.
    pub(super) fn function(&mut self, expr: &mut Expr) -> Result<(), Error> {
        let Expr::Function(function) = expr else {
            return Ok(());
        };
        let name = plain_name(&function.name);
        self.convert_arguments(&name, function);
        self.adjust_arguments(&name, function)?;
        let replacement = match self.special(&name, function)? {
            Some(replacement) => Some(replacement),
            None => self.redefined(&name, function)?,
        };
        if let Some(mut replacement) = replacement {
            if let Expr::Function(function) = take(expr) {
                move_clauses(function, &mut replacement)?;
            }
            *expr = replacement;
        }
        Ok(())
    }

    fn convert_arguments(&self, name: &str, function: &mut Function) {
        let has_window_order =
            matches!(&function.over, Some(WindowType::WindowSpec(own)) if !own.order_by.is_empty());
        let reads_order = self.dialect == Spark && !has_window_order && !has_order(function);
        let (count, conversion) = match name {
            _ if reads_order && is_in(ORDERED, name) => (1, Conversion::InputOrder),
            _ if is_in(TEXT_ALL, name) => (usize::MAX, self.text_conversion()),
            _ if is_in(TEXT_FIRST, name) => (1, self.text_conversion()),
            "locate" => (2, self.text_conversion()),
            "sum" | "avg" if self.dialect == MySql => (1, Conversion::MySqlNumber),
            _ => return,
        };
        for arg in arguments(function).into_iter().flatten().take(count) {
            convert(arg, conversion);
        }
    }

    /// Rewrites arguments that the dialect reads differently.
    fn adjust_arguments(&mut self, name: &str, function: &mut Function) -> Result<(), Error> {
        let place = place_of(&function.name);
        let Some(mut args) = arguments(function) else {
            return Ok(());
        };
        let first = match (self.dialect, name, args.as_mut_slice()) {
            (Spark, "first" | "first_value" | "last" | "last_value", [value, ignores_nulls]) => {
                let Some(ignores_nulls) = as_bool(ignores_nulls) else {
                    let what = format!("this second argument of `{name}`");
                    return Err(refused(what, place, "write TRUE or FALSE"));
                };
                let value = take(value);
                function.null_treatment = ignores_nulls.then_some(NullTreatment::IgnoreNulls);
                value
            }
            (MySql, "group_concat", all @ [_, _, ..]) => {
                let mut joined = call("concat", all.iter_mut().map(|arg| take(arg)).collect());
                self.function(&mut joined)?;
                joined
            }
            // A number of days keeps the time of day.
            (MySql, "adddate" | "subdate", [_, days]) if !matches!(**days, Expr::Interval(_)) => {
                **days = binary(take(days), BinaryOperator::Multiply, one_day());
                return Ok(());
            }
            (MySql, "date_format" | "from_unixtime", [_, pattern])
                if as_string(pattern).is_some_and(|text| !text.contains('%')) =>
            {
                let instead = "MySQL returns it unchanged, so write a pattern like '%Y-%m-%d'";
                return Err(refused("a date pattern without `%`", place, instead));
            }
            (MySql, "soundex", _) => {
                let instead = "MySQL's codes differ from the standard ones that Tagma computes";
                return Err(refused("`soundex`", place, instead));
            }
            _ => return Ok(()),
        };
        if let FunctionArguments::List(list) = &mut function.args {
            list.args = vec![argument(first)];
        }
        Ok(())
    }

    /// The SQL that replaces a call, where it depends on the number or form of the arguments.
    fn special(&mut self, name: &str, function: &mut Function) -> Result<Option<Expr>, Error> {
        let Some(mut args) = arguments(function) else {
            return Ok(None);
        };
        match (self.dialect, name, args.as_mut_slice()) {
            (_, "count", all @ [_, _, ..]) => {
                let tests = self.null_tests(all)?;
                let row = call("struct", all.iter_mut().map(|arg| take(arg)).collect());
                Ok(tests.map(|tests| call(name, vec![case_when(tests, row)])))
            }
            (_, "concat", all) | (MySql, "greatest" | "least", all) => {
                let Some(condition) = self.null_tests(all)? else {
                    return Ok(None);
                };
                let value = call(name, all.iter_mut().map(|arg| take(arg)).collect());
                Ok(Some(case_when(condition, value)))
            }
            // Only a list needs a separator, and a column without a type stores it as JSON.
            (Spark, "concat_ws", [separator, value]) if is_converted_column(value) => {
                let list = call("to_array", vec![self.rewriter.copy(value)?]);
                let is_single = Expr::IsNull(Box::new(self.rewriter.copy(&list)?));
                let single = case_when(is_single, take(value));
                Ok(Some(call(name, vec![take(separator), list, single])))
            }
            (Spark, "date_part" | "datepart", [part, time]) => match as_string(part) {
                Some(part) => self.date_part(part, time),
                None => Ok(None),
            },
            // Like every comparison with a literal, it ignores case.
            (MySql, "nullif", [value, other]) if as_string(other).is_some_and(has_case) => {
                let copy = self.rewriter.copy(value)?;
                let mut differs = binary(copy, BinaryOperator::NotEq, take(other));
                self.expression(&mut differs)?;
                Ok(Some(case_when(differs, take(value))))
            }
            (MySql, "str_to_date", [text, pattern]) if as_string(pattern).is_some_and(is_date) => {
                let time = call(name, vec![take(text), take(pattern)]);
                Ok(Some(call("to_date", vec![time])))
            }
            _ => Ok(None),
        }
    }

    /// The condition that no argument is NULL, unless all are string literals.
    fn null_tests(&mut self, args: &[&mut Expr]) -> Result<Option<Expr>, Error> {
        let mut tests = Vec::new();
        for arg in args.iter().filter(|arg| as_string(arg).is_none()) {
            tests.push(Expr::IsNotNull(Box::new(self.rewriter.copy(arg)?)));
        }
        Ok(all_of(tests))
    }

    /// Applies the dialect's table of functions. Returns the SQL that replaces the call, if any.
    fn redefined(&mut self, name: &str, function: &mut Function) -> Result<Option<Expr>, Error> {
        let [spark, mysql] = &*TABLES;
        let table = if self.dialect == Spark { spark } else { mysql };
        let Some(count) = arguments(function).map(|args| args.len()) else {
            return Ok(None);
        };
        match (table.find(name, count), table.usage(name)) {
            (Some(Alias::Name(to)), _) => rename(function, to),
            (Some(Alias::Template(parameters, body)), _) => {
                let args = arguments(function).into_iter().flatten().map(take);
                let filled = self.rewriter.fill(body, parameters, args.collect());
                return filled.map(Some);
            }
            (None, Some(usage)) => {
                let what = format!("`{name}` with {count} arguments");
                let instead = format!("in the dialect {}, write {usage}", self.dialect.name());
                return Err(refused(what, place_of(&function.name), &instead));
            }
            (None, None) => {}
        }
        Ok(None)
    }
}

fn is_converted_column(expr: &Expr) -> bool {
    matches!(expr, Expr::BinaryOp { left, .. } if column_of(left).is_some())
}

/// The conjunction of `tests`, as a balanced tree: a call can have thousands of arguments.
fn all_of(mut tests: Vec<Expr>) -> Option<Expr> {
    if tests.len() < 2 {
        return tests.pop();
    }
    let right = all_of(tests.split_off(tests.len() / 2))?;
    Some(binary(all_of(tests)?, BinaryOperator::And, right))
}

pub(super) fn as_bool(expr: &Expr) -> Option<bool> {
    match expr {
        Expr::Value(value) => match value.value {
            Value::Boolean(value) => Some(value),
            _ => None,
        },
        _ => None,
    }
}

fn one_day() -> Expr {
    Expr::Interval(Interval {
        value: Box::new(string("1 day")),
        leading_field: None,
        leading_precision: None,
        last_field: None,
        fractional_seconds_precision: None,
    })
}

/// Whether a MySQL pattern has no field of the time of day.
fn is_date(pattern: &str) -> bool {
    let mut fields = pattern.split('%').skip(1);
    !fields.any(|field| field.starts_with(|letter| "HhIiklprSsTf".contains(letter)))
}
