//! Translates a user's query that names no dialect, where DataFusion's meaning is never the
//! intended one: the order of NULLs, the end of a day, and the functions that follow Spark.

use std::collections::BTreeSet;

use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArgumentClause, FunctionArguments, Ident,
    NamedWindowDefinition, NamedWindowExpr, NullTreatment, OrderByExpr, OrderByKind,
    OrderByOptions, Query, Select, SelectItem, WindowSpec, WindowType,
};
use tagma_core::meanings::MeaningChange;
use tagma_core::schema::Name;
use tagma_core::time::parse_date;

use super::calls::as_bool;
use super::portability::is_never_null;
use super::whole_days::{expand_comparisons, is_rewritten_for_days, mark_days};
use crate::guard::error::Error;
use crate::guard::rewrite::{Rewriter, limit_depth};
use crate::guard::syntax::{
    argument, arguments, as_string, call, case_when, nested, normalized, plain_name, rename,
    string, take,
};
use crate::guard::walk::{Node, Step, walk_expr, walk_query};

/// Window functions whose result is a score. A missing value gets none, because either end of the
/// order can be the best one.
const SCORES: [&str; 3] = ["cume_dist", "ntile", "percent_rank"];

/// What the translation can change in the result of a query.
#[derive(Default)]
pub(crate) struct DialectChanges {
    pub(crate) changes: BTreeSet<MeaningChange>,
    /// See [`tagma_core::sql_summary::SqlSummary::day_columns`].
    pub(crate) day_columns: BTreeSet<Name>,
}

#[derive(Default)]
struct Translator {
    found: DialectChanges,
    /// The enclosing `SELECT`s, the innermost last.
    selects: Vec<SelectClauses>,
    /// Limits the copies of arguments.
    rewriter: Rewriter,
}

/// What a score needs to know about its `SELECT`.
struct SelectClauses {
    windows: Vec<NamedWindowDefinition>,
    /// The expressions for which `WHERE` requires `IS NOT NULL`.
    present: Vec<Expr>,
}

/// Rewrites `query`.
pub(in crate::guard) fn translate_default(query: &mut Query) -> Result<DialectChanges, Error> {
    limit_depth(query)?;
    let mut translator = Translator::default();
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(query)) => translator.order_rows(query),
            Step::Enter(Node::Select(select)) => translator.enter_select(select)?,
            Step::Leave(Node::Select(_)) => drop(translator.selects.pop()),
            Step::Enter(Node::Expr(Expr::Function(function))) if is_score(function) => {
                translator.inline_window(function)?;
            }
            Step::Enter(Node::Expr(expr)) => expand_comparisons(expr, &mut translator.rewriter)?,
            Step::Leave(Node::Expr(expr)) => {
                read_shifted_date(expr);
                mark_days(expr, &mut translator.found)?;
                translator.score_only_values(expr)?;
                if let Expr::Function(function) = expr {
                    translator.order_in_call(function);
                }
                if is_redefined(expr) {
                    translator.found.changes.insert(MeaningChange::SqlFunction);
                    translator.redefine(expr)?;
                }
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(translator.found)
}

/// Reads the string in `'2026-03-01' - INTERVAL …` as a date. 神策's SQL shifts its variable so.
fn read_shifted_date(expr: &mut Expr) {
    if let Expr::BinaryOp { left, op, right } = expr
        && matches!(op, BinaryOperator::Plus | BinaryOperator::Minus)
        && matches!(**right, Expr::Interval(_))
        && as_string(left).is_some_and(|text| parse_date(text).is_ok())
    {
        **left = call("to_date", vec![take(left)]);
    }
}

/// Names a column after what was written, not after its translation.
fn name_columns(select: &mut Select) -> Result<(), Error> {
    for item in &mut select.projection {
        let SelectItem::UnnamedExpr(expr) = item else {
            continue;
        };
        let mut is_translated = false;
        walk_expr(expr, &mut |step| {
            if let Step::Enter(Node::Expr(part)) = step {
                is_translated |= is_redefined(part) || is_rewritten_for_days(part);
                is_translated |= matches!(part, Expr::Function(call) if is_score(call));
            }
            Ok(())
        })?;
        if is_translated {
            let alias = Ident::with_quote('"', expr.to_string());
            let expr = take(expr);
            *item = SelectItem::ExprWithAlias { expr, alias };
        }
    }
    Ok(())
}

impl Translator {
    fn enter_select(&mut self, select: &mut Select) -> Result<(), Error> {
        let mut present = Vec::new();
        let mut conditions = Vec::from_iter(&select.selection);
        while let Some(condition) = conditions.pop() {
            match condition {
                Expr::IsNotNull(value) => present.push((**value).clone()),
                Expr::BinaryOp { left, op, right } if *op == BinaryOperator::And => {
                    conditions.extend([&**left, &**right]);
                }
                _ => {}
            }
        }
        let windows = select.named_window.clone();
        self.selects.push(SelectClauses { windows, present });
        for window in &mut select.named_window {
            if let NamedWindowExpr::WindowSpec(window) = &mut window.1 {
                self.order(&mut window.order_by);
            }
        }
        name_columns(select)
    }

    /// Replaces the name of a window with its definition.
    fn inline_window(&mut self, function: &mut Function) -> Result<(), Error> {
        let (Some(WindowType::NamedWindow(name)), Some(select)) =
            (&function.over, self.selects.last())
        else {
            return Ok(());
        };
        let mut windows = select.windows.iter();
        let found = windows.find(|window| normalized(&window.0) == normalized(name));
        if let Some(NamedWindowDefinition(_, NamedWindowExpr::WindowSpec(window))) = found {
            let keys = window.order_by.iter().map(|key| &key.expr);
            for expr in keys.chain(&window.partition_by) {
                self.rewriter.copy(expr)?;
            }
            function.over = Some(WindowType::WindowSpec(window.clone()));
        }
        Ok(())
    }

    /// Leaves the rows without a value out of a score, unless its order says where NULL goes.
    fn score_only_values(&mut self, expr: &mut Expr) -> Result<(), Error> {
        let Some(window) = score_window(expr) else {
            return Ok(());
        };
        let Some(key) = window.order_by.first_mut() else {
            return Ok(());
        };
        if key.options.nulls_first.is_some() {
            return Ok(());
        }
        key.options.nulls_first = Some(false);
        let select = self.selects.last();
        if is_never_null(&key.expr) || select.is_some_and(|own| own.present.contains(&key.expr)) {
            return Ok(());
        }
        let has_value = Expr::IsNotNull(Box::new(nested(self.rewriter.copy(&key.expr)?)));
        window.partition_by.push(self.rewriter.copy(&has_value)?);
        let mut score = take(expr);
        if let Expr::Function(function) = &mut score {
            self.order_in_call(function);
        }
        *expr = case_when(has_value, score);
        self.found.changes.insert(MeaningChange::NullOrder);
        Ok(())
    }

    fn order_rows(&mut self, query: &mut Query) {
        match query.order_by.as_mut().map(|by| &mut by.kind) {
            Some(OrderByKind::Expressions(keys)) => self.order(keys),
            Some(OrderByKind::All(options)) => {
                let is_moved = put_nulls_last(options);
                self.found
                    .changes
                    .extend(is_moved.then_some(MeaningChange::NullOrder));
            }
            None => {}
        }
    }

    fn order_in_call(&mut self, function: &mut Function) {
        if let Some(WindowType::WindowSpec(window)) = &mut function.over {
            self.order(&mut window.order_by);
        }
        if let FunctionArguments::List(list) = &mut function.args {
            for clause in &mut list.clauses {
                if let FunctionArgumentClause::OrderBy(keys) = clause {
                    self.order(keys);
                }
            }
        }
    }

    fn order(&mut self, keys: &mut [OrderByExpr]) {
        for key in keys {
            // A constant is the position of a column.
            let may_be_null = matches!(key.expr, Expr::Value(_)) || !is_never_null(&key.expr);
            if put_nulls_last(&mut key.options) && may_be_null {
                self.found.changes.insert(MeaningChange::NullOrder);
            }
        }
    }

    /// Translates a call for which [`is_redefined`] holds.
    fn redefine(&mut self, expr: &mut Expr) -> Result<(), Error> {
        match expr {
            Expr::Substring {
                expr: text,
                substring_from,
                substring_for,
                ..
            } => {
                let bounds = [substring_from.take(), substring_for.take()];
                let mut args = vec![take(text)];
                args.extend(bounds.into_iter().flatten().map(|bound| *bound));
                *expr = call("spark_substr", args);
            }
            Expr::Function(function) => match plain_name(&function.name).as_str() {
                "mid" => rename(function, "spark_substr"),
                "split" => rename(function, "string_split"),
                "regexp_replace" => self.replace_all(function)?,
                _ => skip_nulls(function),
            },
            _ => {}
        }
        Ok(())
    }

    /// Without flags, `regexp_replace` replaces all matches. A group's number ends at its digits.
    fn replace_all(&mut self, function: &mut Function) -> Result<(), Error> {
        if let Some([_, pattern, to, ..]) = arguments(function).as_deref_mut()
            && as_string(to).is_some_and(has_unbraced_group)
        {
            let pattern = self.rewriter.copy(pattern)?;
            **to = call("spark_replacement", vec![take(to), pattern]);
        }
        if let FunctionArguments::List(list) = &mut function.args
            && list.args.len() == 3
        {
            list.args.push(argument(string("g")));
        }
        Ok(())
    }
}

fn is_score(function: &Function) -> bool {
    SCORES.contains(&plain_name(&function.name).as_str())
}

/// The window of a call of one of [`SCORES`].
fn score_window(expr: &mut Expr) -> Option<&mut WindowSpec> {
    match expr {
        Expr::Function(function) if is_score(function) => match &mut function.over {
            Some(WindowType::WindowSpec(window)) => Some(window),
            _ => None,
        },
        _ => None,
    }
}

/// Returns whether that moves them.
fn put_nulls_last(options: &mut OrderByOptions) -> bool {
    let is_moved = options.nulls_first.is_none() && options.asc == Some(false);
    if is_moved {
        options.nulls_first = Some(false);
    }
    is_moved
}

/// Whether DataFusion may give this call another result than the intended one.
fn is_redefined(expr: &mut Expr) -> bool {
    let function = match expr {
        Expr::Substring { substring_from, .. } => {
            return substring_from.as_deref().is_some_and(may_count_from_end);
        }
        Expr::Function(function) => function,
        _ => return false,
    };
    let name = plain_name(&function.name);
    let args = arguments(function).unwrap_or_default();
    match (name.as_str(), args.as_slice()) {
        ("mid", [_, start, ..]) => may_count_from_end(start),
        // As regular expressions, these would match everywhere or at no character.
        ("split", [_, at]) => matches!(as_string(at), Some("." | "|" | "$" | "^")),
        ("regexp_replace", [_, _, _]) => true,
        ("regexp_replace", [_, _, to, _]) => as_string(to).is_some_and(has_unbraced_group),
        ("first" | "first_value" | "last" | "last_value", [_, skips]) => as_bool(skips).is_some(),
        _ => false,
    }
}

fn may_count_from_end(start: &Expr) -> bool {
    let Expr::Value(value) = start else {
        return true;
    };
    !value
        .to_string()
        .parse::<u64>()
        .is_ok_and(|first| first > 0)
}

/// Whether a replacement has `$1` directly before a letter, a digit or `_`.
fn has_unbraced_group(replacement: &str) -> bool {
    replacement.as_bytes().windows(3).any(|bytes| {
        bytes[0] == b'$'
            && bytes[1].is_ascii_digit()
            && (bytes[2].is_ascii_alphanumeric() || bytes[2] == b'_')
    })
}

/// `last_value(x, true)` as `last_value(x) IGNORE NULLS`.
fn skip_nulls(function: &mut Function) {
    let skips = arguments(function).and_then(|args| as_bool(args.last()?));
    if skips == Some(true) {
        function.null_treatment = Some(NullTreatment::IgnoreNulls);
    }
    if let FunctionArguments::List(list) = &mut function.args {
        list.args.truncate(1);
    }
}
