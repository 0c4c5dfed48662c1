//! The function calls of the dialect `postgres`.

use std::sync::LazyLock;

use sqlparser::ast::{BinaryOperator, Expr, Function, FunctionArg, FunctionArguments, Value};
use sqlparser::parser::Parser;

use super::expressions::{bare, cast_to, integer, marked, operation, type_literal};
use super::patterns::{check_matches, respell_regex, respell_replacement, strftime_pattern};
use super::query::Translator;
use super::session::VERSION;
use super::types::format_type_sql;
use crate::guard::aliases::{Alias, AliasTable};
use crate::guard::calls::move_clauses;
use crate::guard::dialect::TagmaDialect;
use crate::guard::error::{self, Error, Place, place_of, refused};
use crate::guard::syntax::{
    argument, arguments, as_string, binary, call, normalized, null, plain_name, rename, string,
    take,
};
use crate::session::postgres::{Kind, Mark, is_typed_function};

static FUNCTIONS: LazyLock<AliasTable> =
    LazyLock::new(|| AliasTable::new(include_str!("functions.txt")));

/// Settings that change no result, so that `set_config` can ignore them.
const IGNORED_SETTINGS: [&str; 4] = [
    "application_name",
    "extra_float_digits",
    "jit",
    "search_path",
];

/// Functions whose result has the type of an integer literal among the arguments.
const TYPED_BY_ARGUMENTS: &str =
    "abs array_agg coalesce generate_series greatest least max min nullif sum unnest";

/// The type of a function's result, if Tagma's function returns another one.
fn result_kind(name: &str) -> Option<Kind> {
    Some(match name {
        "array_length" | "array_lower" | "array_position" | "array_upper" | "cardinality"
        | "json_array_length" | "jsonb_array_length" | "ntile" | "regexp_count"
        | "width_bucket" => Kind::Int4,
        "div" | "factorial" => Kind::Numeric,
        "date_part" => Kind::Float8,
        "make_timestamp" => Kind::Timestamp,
        "make_time" => Kind::Time,
        _ => return None,
    })
}

fn at_time_zone(time: Expr, zone: Expr) -> Expr {
    marked(call("at_time_zone", vec![time, zone]))
}

/// The arguments of `make_interval` by position; `None` if one is unknown or repeated.
fn interval_arguments(args: &[FunctionArg]) -> Option<Vec<FunctionArg>> {
    const UNITS: [&str; 7] = ["years", "months", "weeks", "days", "hours", "mins", "secs"];
    let mut all: [Option<FunctionArg>; 7] = Default::default();
    for (mut position, mut own) in args.iter().cloned().enumerate() {
        if let FunctionArg::Named { name, arg, .. }
        | FunctionArg::ExprNamed {
            name: Expr::Identifier(name),
            arg,
            ..
        } = &own
        {
            position = UNITS.iter().position(|unit| *unit == normalized(name))?;
            own = FunctionArg::Unnamed(arg.clone());
        }
        *all.get_mut(position).filter(|slot| slot.is_none())? = Some(own);
    }
    Some(
        all.map(|own| own.unwrap_or_else(|| argument(integer(0))))
            .into(),
    )
}

impl Translator<'_> {
    /// Translates a call whose arguments are already translated.
    pub(super) fn function(&mut self, expr: &mut Expr) -> Result<(), Error> {
        let Expr::Function(function) = expr else {
            return Ok(());
        };
        let name = plain_name(&function.name);
        if TYPED_BY_ARGUMENTS.split(' ').any(|own| own == name) {
            arguments(function)
                .into_iter()
                .flatten()
                .for_each(type_literal);
        }
        if name.starts_with("regexp_")
            && let Some([text, pattern, rest @ ..]) = arguments(function).as_deref_mut()
        {
            let mut rest = rest.iter_mut();
            if name == "regexp_replace"
                && let Some(replacement) = rest.next()
            {
                respell_replacement(bare(replacement));
            }
            let mut flags = String::from_iter(rest.filter_map(|own| as_string(own)));
            if name == "regexp_count" || name == "regexp_split_to_array" {
                flags.push('g');
            }
            respell_regex(bare(pattern), flags.contains('m'));
            if name != "regexp_like" {
                check_matches(text, bare(pattern), &flags);
            }
        }
        if name == "count"
            && let Some([row]) = arguments(function).as_deref_mut()
            && let Expr::Tuple(values) = &mut **row
        {
            **row = call("struct", std::mem::take(values));
        }
        if name == "make_interval"
            && let FunctionArguments::List(list) = &mut function.args
            && let Some(args) = interval_arguments(&list.args)
        {
            list.args = args;
        }
        if name == "avg" {
            rename(function, "count");
            let count = self.rewriter.copy(&Expr::Function(function.clone()))?;
            rename(function, "sum");
            *expr = binary(marked(take(expr)), Mark::Mean.operator(), count);
            return Ok(());
        }
        let replacement = match self.special(&name, function)? {
            Some(replacement) => Some(replacement),
            None => self.redefined(&name, function)?,
        };
        if let Some(mut replacement) = replacement {
            if let Expr::Function(function) = take(expr) {
                move_clauses(function, &mut replacement)?;
            }
            *expr = replacement;
        } else if is_typed_function(&name) {
            *expr = marked(take(expr));
        }
        if let Some(kind) = result_kind(&name) {
            *expr = cast_to(take(expr), kind);
        } else if name == "generate_series" {
            *expr = call("unnest", vec![take(expr)]);
        }
        Ok(())
    }

    /// The SQL that replaces a call, where a template cannot express it.
    fn special(&mut self, name: &str, function: &mut Function) -> Result<Option<Expr>, Error> {
        let place = place_of(&function.name);
        let has_parentheses = !matches!(function.args, FunctionArguments::None);
        let mut args = match arguments(function) {
            Some(args) => args,
            None if has_parentheses => return Ok(None),
            None => Vec::new(),
        };
        let first = args.first_mut().map(|first| bare(first));
        let is_null = first.as_deref().is_some_and(is_null_literal);
        let text = first.as_deref().and_then(as_string).map(str::to_owned);
        Ok(Some(match (name, args.as_mut_slice(), text) {
            ("version", [], _) => {
                let own = env!("CARGO_PKG_VERSION");
                string(format!("PostgreSQL {VERSION} (Tagma {own})"))
            }
            ("current_user" | "session_user", [], _) => string(self.settings.user()),
            ("pg_backend_pid", [], _) => {
                let pid = self.settings.get("backend_pid");
                integer(pid.and_then(|pid| pid.parse().ok()).unwrap_or(0))
            }
            ("localtimestamp", [], _) => cast_to(call("now", Vec::new()), Kind::Timestamp),
            ("localtime", [], _) => cast_to(call("now", Vec::new()), Kind::Time),
            ("current_setting" | "set_config" | "to_regclass" | "to_regtype", ..) if is_null => {
                null()
            }
            ("current_setting", args, Some(setting)) => match self.settings.get(&setting) {
                Some(value) => string(value),
                None if args.len() == 2 => null(),
                None => {
                    let what = format!("the setting `{setting:.60}`");
                    return Err(refused(what, place, "pg_settings lists all settings"));
                }
            },
            ("set_config", [_, value, _], Some(setting))
                if IGNORED_SETTINGS.contains(&setting.as_str()) =>
            {
                take(value)
            }
            ("set_config", ..) => return Err(refused("`set_config`", place, "use SET")),
            ("to_regclass" | "to_regtype", [_], Some(object)) => {
                let kind = name.trim_start_matches("to_");
                self.object_oid(&object, kind).unwrap_or_else(null)
            }
            (_, args, text) => return self.value_call(name, args, text, place),
        }))
    }

    /// As [`Self::special`], for functions of values. `text` is a constant first argument.
    fn value_call(
        &mut self,
        name: &str,
        args: &mut [&mut Expr],
        text: Option<String>,
        place: Place,
    ) -> Result<Option<Expr>, Error> {
        Ok(Some(match (name, args, text) {
            ("date", [time], _) => cast_to(take(time), Kind::Date),
            ("timezone", [zone, time], _) => at_time_zone(take(time), take(zone)),
            ("date_trunc", [unit, time, zone], _) => {
                let instant = cast_to(take(time), Kind::Timestamptz);
                let clock = at_time_zone(instant, self.rewriter.copy(zone)?);
                at_time_zone(marked(call(name, vec![take(unit), clock])), take(zone))
            }
            ("age", [start], _) => marked(call(
                "postgres_age",
                vec![call("today", Vec::new()), take(start)],
            )),
            ("age", [end, start], _) => marked(call("postgres_age", vec![take(end), take(start)])),
            ("mod", [left, right], _) => operation(take(left), BinaryOperator::Modulo, take(right)),
            ("to_char" | "to_date" | "to_timestamp", [value, pattern], _)
                if !is_null_literal(pattern) =>
            {
                let instead = "write a constant such as 'YYYY-MM-DD HH24:MI:SS'";
                let is_output = name == "to_char";
                let pattern =
                    as_string(bare(pattern)).and_then(|own| strftime_pattern(own, is_output));
                let pattern = pattern.ok_or_else(|| refused("this pattern", place, instead))?;
                let name = if is_output { "postgres_format" } else { name };
                let result = marked(call(name, vec![take(value), string(pattern)]));
                if name == "to_timestamp" {
                    // A local time that occurs twice is the later one.
                    cast_to(cast_to(result, Kind::Timestamp), Kind::Timestamptz)
                } else {
                    result
                }
            }
            ("regexp_matches", ..) => {
                return Err(refused(
                    "`regexp_matches`",
                    place,
                    "use regexp_match or `~`",
                ));
            }
            ("format", [_, values @ ..], Some(pattern)) => {
                let instead = "use %s, %I, %L or %%, with one argument for each value";
                self.format(&pattern, values)?
                    .ok_or_else(|| refused("this pattern of `format`", place, instead))?
            }
            ("format_type", [of_type, modifier], _) => {
                let args = vec![take(of_type), take(modifier)];
                self.fill(&format_type_sql(), &["t", "m"], args)?
            }
            _ => return Ok(None),
        }))
    }

    /// `format(pattern, values…)`; `None` if the pattern is not supported or lacks a value.
    fn format(&mut self, pattern: &str, values: &mut [&mut Expr]) -> Result<Option<Expr>, Error> {
        let (mut parts, mut values, mut rest) = (Vec::new(), values.iter_mut(), pattern);
        while let Some((text, specifier)) = rest.split_once('%') {
            parts.push(string(text));
            let mut letters = specifier.chars();
            let letter = letters.next();
            rest = letters.as_str();
            if letter == Some('%') {
                parts.push(string("%"));
                continue;
            }
            let Some(value) = values.next() else {
                return Ok(None);
            };
            let value = marked(call("postgres_text", vec![take(value)]));
            let mut part = match letter {
                Some('s') => call("concat", vec![value]),
                Some('I') => call("quote_ident", vec![value]),
                Some('L') => call("quote_nullable", vec![value]),
                _ => return Ok(None),
            };
            self.function(&mut part)?;
            parts.push(part);
        }
        parts.push(string(rest));
        Ok(Some(call("concat", parts)))
    }

    /// Applies `functions.txt`. Returns the SQL that replaces the call, if any.
    fn redefined(&mut self, name: &str, function: &mut Function) -> Result<Option<Expr>, Error> {
        let count = arguments(function).map(|args| args.len());
        match count.and_then(|count| FUNCTIONS.find(name, count)) {
            Some(Alias::Name(to)) => rename(function, to),
            Some(Alias::Template(parameters, body)) => {
                let args = arguments(function).into_iter().flatten().map(take);
                let filled = self.rewriter.fill(body, parameters, args.collect());
                return filled.map(Some);
            }
            None => {}
        }
        Ok(None)
    }

    /// The expression `sql` with `args` in place of its parameters. It counts as a copy, because it
    /// can be large.
    pub(super) fn fill(
        &mut self,
        sql: &str,
        parameters: &[&str],
        args: Vec<Expr>,
    ) -> Result<Expr, Error> {
        let dialect = TagmaDialect::default();
        let parser = Parser::new(&dialect).try_with_sql(sql);
        let body = parser.and_then(|mut parser| parser.parse_expr());
        let body = self.rewriter.copy(&body.map_err(error::syntax)?)?;
        self.rewriter.fill(&body, parameters, args)
    }
}

pub(super) fn is_null_literal(expr: &Expr) -> bool {
    match expr {
        Expr::Value(own) => own.value == Value::Null,
        Expr::Cast { expr, .. } => is_null_literal(expr),
        Expr::BinaryOp { left, op, .. } => {
            matches!(Mark::of(op), Some(Mark::Cast(_))) && is_null_literal(left)
        }
        _ => false,
    }
}
