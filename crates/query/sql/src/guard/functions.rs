//! Which functions may be called, and how.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use sqlparser::ast::{
    Function, FunctionArg, FunctionArgExpr, FunctionArgumentClause, FunctionArguments, Ident,
    ObjectNamePart,
};
use tagma_core::segment::nearest;

use super::aliases;
use super::error::{Error, Place, place_of, refused};
use super::metrics::METRIC;
use super::spark::is_input_order;
use crate::session::{UNSUPPORTED, aggregate_names, scalar_names, window_names};

struct Names {
    all: BTreeSet<String>,
    aggregates: BTreeSet<String>,
    windows: BTreeSet<String>,
}

/// A table of constants.
static NAMES: LazyLock<Names> = LazyLock::new(|| {
    let aggregates: BTreeSet<String> = aggregate_names().into_iter().collect();
    let windows: BTreeSet<String> = window_names().into_iter().collect();
    let mut all: BTreeSet<String> = scalar_names().into_iter().collect();
    all.extend(aggregates.iter().cloned());
    all.extend(windows.iter().cloned());
    all.extend(["unnest", "unnest_outer"].map(String::from));
    Names {
        all,
        aggregates,
        windows,
    }
});

/// Aggregates whose result depends on the order of rows.
const ORDERED: [&str; 2] = ["first_value", "last_value"];

/// A call: known name, plain arguments.
pub(super) fn check(function: &Function) -> Result<(), Error> {
    let place = place_of(&function.name);
    let [ObjectNamePart::Identifier(Ident { value, .. })] = function.name.0.as_slice() else {
        return Err(unknown(&function.name.to_string(), place));
    };
    let name = value.to_lowercase();
    if !NAMES.all.contains(&name) {
        let what = format!("this call of `{name}`");
        return Err(match aliases::TABLE.usage(&name) {
            Some(usage) => refused(what, place, &format!("write {usage}")),
            None if name == "multiif" => refused(what, place, "write multiIf(c1, a, c2, b, other)"),
            None if name == METRIC => {
                let instead = "write metric(NAME) or metric(EVENT.NAME) without FILTER or OVER, \
                               and only in ad hoc SQL";
                refused(what, place, instead)
            }
            None if name == "map" => refused(what, place, "write map(k1, v1, k2, v2)"),
            None => unknown(&name, place),
        });
    }
    check_form(function, &name, place)?;
    check_arguments(function, place)?;
    check_use(function, &name, place)
}

fn check_form(function: &Function, name: &str, place: Place) -> Result<(), Error> {
    let forms = [
        (function.uses_odbc_syntax, "{fn …}"),
        (
            !matches!(function.parameters, FunctionArguments::None),
            "a second argument list",
        ),
        (!function.within_group.is_empty(), "WITHIN GROUP"),
    ];
    match forms.iter().find(|(present, _)| *present) {
        Some((_, what)) => {
            let what = format!("{what} with `{name}`");
            Err(refused(what, place, "write name(arguments)"))
        }
        None => Ok(()),
    }
}

fn check_arguments(function: &Function, place: Place) -> Result<(), Error> {
    let list = match &function.args {
        FunctionArguments::None => return Ok(()),
        FunctionArguments::Subquery(_) => {
            return Err(refused(
                "a subquery as an argument",
                place,
                "put it in parentheses",
            ));
        }
        FunctionArguments::List(list) => list,
    };
    for arg in &list.args {
        let FunctionArg::Unnamed(FunctionArgExpr::Expr(_) | FunctionArgExpr::Wildcard) = arg else {
            return Err(refused(
                format!("the argument `{arg}`"),
                place,
                "use positional arguments",
            ));
        };
    }
    for clause in &list.clauses {
        match clause {
            FunctionArgumentClause::OrderBy(_)
            | FunctionArgumentClause::IgnoreOrRespectNulls(_) => {}
            other => {
                return Err(refused(
                    format!("`{other}`"),
                    place,
                    "only ORDER BY may follow the arguments",
                ));
            }
        }
    }
    Ok(())
}

fn check_use(function: &Function, name: &str, place: Place) -> Result<(), Error> {
    let windowed = function.over.is_some();
    let is_aggregate = NAMES.aggregates.contains(name);
    if windowed && !is_aggregate && !NAMES.windows.contains(name) {
        return Err(refused(
            format!("OVER with `{name}`"),
            place,
            "it is not a window function",
        ));
    }
    if !windowed && !is_aggregate && NAMES.windows.contains(name) {
        return Err(refused(
            format!("`{name}` without OVER"),
            place,
            "add OVER (ORDER BY …), or OVER (PARTITION BY oneid …) to compute it per person",
        ));
    }
    if !windowed && ORDERED.contains(&name) && !has_order(function) {
        let what = format!("`{name}` without ORDER BY");
        return Err(refused(what, place, "add ORDER BY to define the row order"));
    }
    Ok(())
}

/// Whether the call has an ORDER BY, or takes that of its subquery.
pub(super) fn has_order(function: &Function) -> bool {
    let FunctionArguments::List(list) = &function.args else {
        return false;
    };
    let is_marked = matches!(&list.args[..], [FunctionArg::Unnamed(FunctionArgExpr::Expr(value))]
        if is_input_order(value));
    let mut clauses = list.clauses.iter();
    is_marked || clauses.any(|c| matches!(c, FunctionArgumentClause::OrderBy(_)))
}

fn unknown(name: &str, place: Place) -> Error {
    let mut unsupported = UNSUPPORTED.lines().filter_map(|line| line.split_once(": "));
    let reason = unsupported.find(|(names, _)| names.split(' ').any(|own| own == name));
    let known = NAMES.all.iter().map(String::as_str);
    let known = known.chain(aliases::TABLE.names());
    let hint = match (reason, nearest(name, known)) {
        (Some((_, reason)), _) => format!(": {reason}"),
        (None, Some(near)) => format!("; did you mean `{near}`?"),
        (None, None) => "; docs/reference/sql-functions.md lists all functions".into(),
    };
    Error::UnknownFunction {
        name: name.to_string(),
        place,
        hint,
    }
}
