//! Brings calls that other dialects write differently into one form.

use std::mem::{replace, take as take_all};

use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    BinaryOperator, CaseWhen, Expr, Function, FunctionArgumentClause, FunctionArguments,
};

use super::error::{Error, place_of, refused};
use super::syntax::{
    argument, arguments, as_string, binary, call, nested, number, plain_name, rename, string, take,
};

/// Functions besides `array_…` and `list_…` whose first argument is an array.
const ARRAY_FUNCTIONS: [&str; 8] = [
    "arrays_overlap",
    "cardinality",
    "element_at",
    "flatten",
    "size",
    "slice",
    "unnest",
    "unnest_outer",
];

/// Moves values that are written outside the argument list into it.
pub(super) fn gather_arguments(function: &mut Function) -> Result<(), Error> {
    let (name, place) = (plain_name(&function.name), place_of(&function.name));
    // ClickHouse: quantile(0.9)(x).
    let mut parameters = FunctionArguments::None;
    if name.starts_with("quantile") {
        parameters = replace(&mut function.parameters, FunctionArguments::None);
    }
    let FunctionArguments::List(list) = &mut function.args else {
        return Ok(());
    };
    if let FunctionArguments::List(parameters) = parameters {
        list.args.extend(parameters.args);
    }
    for clause in take_all(&mut list.clauses) {
        match clause {
            FunctionArgumentClause::Separator(text) => list.args.push(argument(Expr::Value(text))),
            other => list.clauses.push(other),
        }
    }
    if function.within_group.is_empty() {
        return Ok(());
    }
    if ["listagg", "string_agg", "array_agg"].contains(&name.as_str()) {
        let order = take_all(&mut function.within_group);
        list.clauses.push(FunctionArgumentClause::OrderBy(order));
    } else if (name.contains("percentile") || name == "mode") && function.within_group.len() == 1 {
        let key = function.within_group.remove(0);
        list.args.insert(0, argument(key.expr));
        if key.options.asc == Some(false) {
            match (name.as_str(), arguments(function).as_deref_mut()) {
                ("percentile_cont", Some([_, fraction])) => {
                    **fraction = nested(binary(number(1), BinaryOperator::Minus, take(fraction)));
                }
                _ => return Err(refused(format!("DESC with `{name}`"), place, "use ASC")),
            }
        }
    }
    Ok(())
}

/// Rewrites a call whose meaning depends on the form of its arguments. Returns an expression that
/// replaces the whole call, if there is one.
pub(super) fn specialize(function: &mut Function) -> Option<Expr> {
    let name = plain_name(&function.name);
    let mut args = arguments(function)?;
    let renamed = match (name.as_str(), args.as_mut_slice()) {
        ("trunc", [_, unit]) if as_string(unit).is_some() => "trunc_date",
        ("date_add" | "timestampadd", [unit, _, _]) => {
            quote_unit(unit);
            "timestampadd"
        }
        // With a bare unit it is Spark's function, and with a string DuckDB's.
        ("datediff" | "timestampdiff", [unit @ Expr::Identifier(_), _, _]) => {
            quote_unit(unit);
            "timestampdiff"
        }
        ("json_length", [json, path]) if as_string(path).is_some_and(|p| p.starts_with('$')) => {
            let value = call("json_query", vec![take(json), take(path)]);
            return Some(call("json_length", vec![value]));
        }
        ("multiif", [pairs @ .., otherwise]) if pairs.len() >= 2 && pairs.len() % 2 == 0 => {
            return Some(case(pairs, take(otherwise)));
        }
        ("map" | "make_map", pairs) if pairs.len() % 2 == 0 => {
            let mut array = |first: usize| {
                let elements = pairs.iter_mut().skip(first).step_by(2);
                call(
                    "make_array",
                    elements.map(|element| take(element)).collect(),
                )
            };
            return Some(call("map_from_arrays", vec![array(0), array(1)]));
        }
        (_, [first, ..]) if takes_array(&name) => {
            **first = call("to_array", vec![take(first)]);
            return None;
        }
        _ => return None,
    };
    rename(function, renamed);
    None
}

fn takes_array(name: &str) -> bool {
    match name.strip_prefix("array_").or(name.strip_prefix("list_")) {
        Some(rest) => !["agg", "repeat", "prepend", "push_front"].contains(&rest),
        None => ARRAY_FUNCTIONS.contains(&name),
    }
}

fn quote_unit(unit: &mut Expr) {
    if let Expr::Identifier(name) = unit {
        *unit = string(name.value.clone());
    }
}

fn case(pairs: &mut [&mut Expr], otherwise: Expr) -> Expr {
    let conditions = pairs
        .as_chunks_mut::<2>()
        .0
        .iter_mut()
        .map(|pair| CaseWhen {
            condition: take(pair[0]),
            result: take(pair[1]),
        });
    Expr::Case {
        case_token: AttachedToken::empty(),
        end_token: AttachedToken::empty(),
        operand: None,
        conditions: conditions.collect(),
        else_result: Some(Box::new(otherwise)),
    }
}

/// Moves DISTINCT, ORDER BY, FILTER and OVER of a call to the SQL that replaces it.
pub(super) fn move_clauses(from: Function, to: &mut Expr) -> Result<(), Error> {
    let FunctionArguments::List(list) = from.args else {
        return Ok(());
    };
    let Expr::Function(to) = to else {
        let has_clause = list.duplicate_treatment.is_some()
            || !list.clauses.is_empty()
            || !from.within_group.is_empty()
            || from.filter.is_some()
            || from.over.is_some();
        if has_clause {
            let what = format!("DISTINCT, ORDER BY, FILTER or OVER with `{}`", from.name);
            return Err(refused(
                what,
                place_of(&from.name),
                "it is not an aggregate",
            ));
        }
        return Ok(());
    };
    if let FunctionArguments::List(own) = &mut to.args {
        own.duplicate_treatment = own.duplicate_treatment.or(list.duplicate_treatment);
        own.clauses = list.clauses;
    }
    to.filter = match (to.filter.take(), from.filter) {
        (Some(own), Some(other)) => Some(Box::new(binary(*own, BinaryOperator::And, *other))),
        (own, other) => own.or(other),
    };
    (to.over, to.null_treatment) = (from.over, from.null_treatment);
    (to.parameters, to.within_group) = (from.parameters, from.within_group);
    Ok(())
}
