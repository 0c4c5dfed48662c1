//! From text to a query of the allowed forms.

use sqlparser::ast::{Expr, Query, Statement};
use tagma_core::meanings::MeaningChange;
use tagma_core::sql_text::{DEFAULT_DIALECT, SqlDialect, declare_default_dialect};
use tagma_core::sql_views::split_views;

use super::error::{self, Error, Place, refused};
use super::metadata::{self, TableList};
use super::syntax::{arguments, is_placeholder, null, plain_name, string};
use super::translate::{DialectChanges, portability_warnings, translate, translate_default};
use super::variables::{self, InStrings, Today};
use super::walk::{Node, Step, walk_query};
use super::{allowed, dialect, metrics, postgres, rewrite, script, size, tables, tokens, views};

/// Whether `sql` is one query of the allowed forms, whatever tables there are.
///
/// Call it on a thread with at least 16 MiB of stack.
///
/// # Errors
/// [`Error`] says what is not allowed, where, and what to write instead.
pub fn check_text(sql: &str) -> Result<(), Error> {
    read_query(sql).map(drop)
}

/// Checks what only SQL that a user has just written must satisfy. A stored tag keeps its result.
///
/// # Errors
/// It has an unknown placeholder or a date in a name, or workers of version 0.5.0 would read it
/// differently and `has_new_meanings` is false.
pub fn check_new_text(sql: &str, has_new_meanings: bool) -> Result<(), Error> {
    let has_dates = has_dates(sql, InStrings::AllBound)?;
    if has_dates && without_literals(sql, Today::ANY) != without_literals(sql, Today::OTHER) {
        let what = "a date variable in a name";
        return Err(refused(what, Place::default(), "write a fixed name"));
    }
    if has_new_meanings || !(has_dates || is_script(sql)) {
        return Ok(());
    }
    let instead = "finish the upgrade to feature level 9 first";
    Err(refused(
        "a date variable or a script",
        Place::default(),
        instead,
    ))
}

/// The query with NULL for each literal. A string can also be a name, as in `t.'a_${yyyy}'`.
fn without_literals(sql: &str, today: Today) -> Option<Box<Query>> {
    let sql = declare_default_dialect(split_views(sql).1);
    let mut query = parsed(&sql, today, &mut Vec::new()).ok()?.1;
    let walked = walk_query(&mut query, &mut |step| {
        if let Step::Leave(Node::Expr(literal @ (Expr::Value(_) | Expr::TypedString(_)))) = step {
            *literal = null();
        }
        Ok(())
    });
    walked.ok().map(|()| query)
}

fn has_dates(sql: &str, in_strings: InStrings) -> Result<bool, Error> {
    let sql = split_views(sql).1;
    let query = SqlDialect::declaration(sql).map_or(sql, |(_, query)| query);
    Ok(variables::bind(query, SqlDialect::split(sql).0, Today::ANY, in_strings)?.1)
}

/// Whether reading `sql` as a script changes it.
fn is_script(sql: &str) -> bool {
    let (dialect, query) = SqlDialect::split(sql);
    let as_written = || {
        let tokens = tokens::tokens(query, dialect, &mut Vec::new()).ok()?;
        let mut query = only_query(dialect::parse(tokens).ok()?).ok()?;
        rewrite::limit_depth(&mut query).ok().map(|()| query)
    };
    dialect == Some(SqlDialect::Spark)
        && parsed(sql, Today::ANY, &mut Vec::new()).is_ok_and(|own| Some(own.1) != as_written())
}

/// As [`read_query_on`], for a query that is only analyzed. It must not be run.
pub(crate) fn read_query(sql: &str) -> Result<Box<Query>, Error> {
    read_query_on(sql, Today::ANY)
}

/// Reads `sql` as one query of the allowed forms, rewritten for planning on the day `today`.
///
/// Call it on a thread with at least 16 MiB of stack.
///
/// # Errors
/// [`Error`] says what is not allowed, where, and what to write instead.
pub(crate) fn read_query_on(sql: &str, today: Today) -> Result<Box<Query>, Error> {
    let mut query = allowed_forms(sql, today)?;
    tables::check(&mut query)?;
    size::check(&mut query)?;
    Ok(query)
}

/// As [`read_query`], without the size limits that only planning needs.
pub(crate) fn read_allowed_forms(sql: &str) -> Result<Box<Query>, Error> {
    allowed_forms(sql, Today::ANY)
}

fn allowed_forms(sql: &str, today: Today) -> Result<Box<Query>, Error> {
    let (declared, sql) = split_views(sql);
    let mut query = rewritten(sql, today)?;
    views::inline(&mut query, &declared, today)?;
    allowed::check(&mut query, false)?;
    Ok(query)
}

/// An ad-hoc query in Tagma's own dialect, for analysis. It is not checked, and must not be run.
pub(crate) fn translate_ad_hoc_query(
    sql: &str,
    visible: &TableList<'_>,
) -> Result<Box<Query>, Error> {
    Ok(translated(sql, visible, Today::ANY)?.0.query)
}

/// A query that is not a tag's, rewritten for planning.
pub(crate) struct AdHocQuery {
    pub(crate) query: Box<Query>,
    /// Result columns whose type only PostgreSQL has, each with the OID of that type.
    /// `None` in another dialect.
    pub(crate) postgres_types: Option<Vec<(String, u32)>>,
}

/// As [`read_query_on`], and also allows `version()`, the dialect `postgres`, and an
/// `information_schema` that lists `visible`.
pub(crate) fn read_ad_hoc_query(
    sql: &str,
    visible: &TableList<'_>,
    today: Today,
) -> Result<AdHocQuery, Error> {
    if SqlDialect::declaration(split_views(sql).1).is_some() {
        check_new_text(sql, true)?;
    }
    let mut read = expanded(sql, visible, today)?;
    allowed::check(&mut read.query, false)?;
    Ok(read)
}

/// As [`read_ad_hoc_query`], and also allows `$1` and so on. With `has_text_arguments`, a string
/// replaces each of them that is an argument of a function.
pub(crate) fn read_with_placeholders(
    sql: &str,
    visible: &TableList<'_>,
    has_text_arguments: bool,
) -> Result<Box<Query>, Error> {
    let mut query = expanded(sql, visible, Today::ANY)?.query;
    metrics::replace_with_numbers(&mut query)?;
    allowed::check(&mut query, true)?;
    walk_query(&mut query, &mut |step| {
        if let Step::Enter(Node::Expr(Expr::Function(function))) = step
            && has_text_arguments
            && plain_name(&function.name) != "coalesce"
        {
            let args = arguments(function).into_iter().flatten();
            args.filter(|arg| is_placeholder(arg))
                .for_each(|arg| *arg = string("day"));
        }
        Ok(())
    })?;
    Ok(query)
}

/// An ad-hoc query in Tagma's own dialect, and its translator if it was in PostgreSQL's.
fn translated<'a>(
    sql: &str,
    visible: &'a TableList<'a>,
    today: Today,
) -> Result<(AdHocQuery, Option<postgres::Translator<'a>>), Error> {
    let (declared, sql) = split_views(sql);
    let (mut query, postgres_types, translator) = match postgres::declared_query(sql) {
        Some(sql) => {
            let (sql, _) = variables::bind(sql, None, today, InStrings::KnownBound)?;
            let (statements, mut translator) = postgres::parse(&sql, visible)?;
            let mut query = only_query(statements)?;
            let types = translator.translate(&mut query)?;
            rewrite::rewrite(&mut query)?;
            (query, Some(types), Some(translator))
        }
        None => (rewritten(sql, today)?, None, None),
    };
    metrics::expand(&mut query, &declared)?;
    views::inline(&mut query, &declared, today)?;
    let read = AdHocQuery {
        query,
        postgres_types,
    };
    Ok((read, translator))
}

/// An ad-hoc query with its views replaced by their rows.
fn expanded(sql: &str, visible: &TableList<'_>, today: Today) -> Result<AdHocQuery, Error> {
    let (mut read, translator) = translated(sql, visible, today)?;
    // Views count as tables, which bounds their expansion.
    tables::check(&mut read.query)?;
    size::check(&mut read.query)?;
    if let Some(translator) = translator {
        translator.expand_views(&mut read.query)?;
    }
    metadata::expand(&mut read.query, visible)?;
    Ok(read)
}

/// The warnings that follow from the text of `sql` alone; none if it cannot be parsed.
pub(crate) fn text_warnings(sql: &str) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Ok((None, mut query)) = parsed(split_views(sql).1, Today::ANY, &mut warnings)
        && rewrite::limit_depth(&mut query).is_ok()
    {
        warnings.extend(portability_warnings(&mut query).unwrap_or_default());
    }
    warnings
}

/// What the default dialect changes in `sql`, whether or not `sql` declares it.
pub(crate) fn default_dialect_changes(sql: &str) -> DialectChanges {
    let mut found = match parsed(split_views(sql).1, Today::ANY, &mut Vec::new()) {
        Ok((None, mut query)) => translate_default(&mut query).unwrap_or_default(),
        _ => DialectChanges::default(),
    };
    if has_dates(sql, InStrings::KnownBound) == Ok(true) {
        found.changes.insert(MeaningChange::DateVariable);
    }
    found
}

pub(super) fn rewritten(sql: &str, today: Today) -> Result<Box<Query>, Error> {
    let (dialect, mut query) = parsed(sql, today, &mut Vec::new())?;
    if let Some(dialect) = dialect {
        translate(&mut query, dialect)?;
    } else if sql.starts_with(DEFAULT_DIALECT) {
        translate_default(&mut query)?;
    }
    rewrite::rewrite(&mut query)?;
    Ok(query)
}

/// The declared dialect, and the query as it is written, with the values of its variables.
fn parsed(
    sql: &str,
    today: Today,
    warnings: &mut Vec<String>,
) -> Result<(Option<SqlDialect>, Box<Query>), Error> {
    let in_strings = match SqlDialect::declaration(sql) {
        Some(_) => InStrings::KnownBound,
        None => InStrings::Text,
    };
    let (dialect, sql) = match sql.strip_prefix(DEFAULT_DIALECT) {
        Some(query) => (None, query),
        None => SqlDialect::split(sql),
    };
    if let Some((name, _)) = SqlDialect::declaration(sql) {
        let reason = SqlDialect::from_name(name).err();
        let reason = reason.unwrap_or_else(|| "it declares two dialects: keep one".to_owned());
        return Err(Error::Syntax { reason });
    }
    let (sql, has_dates) = variables::bind(sql, dialect, today, in_strings)?;
    let tokens = tokens::tokens(&sql, dialect, warnings)?;
    let mut query = match dialect {
        Some(SqlDialect::Spark) => script::read(tokens)?,
        _ => only_query(dialect::parse(tokens).map_err(error::syntax)?)?,
    };
    if has_dates {
        rewrite::limit_depth(&mut query)?;
        variables::mark_clock(&mut query)?;
    }
    Ok((dialect, query))
}

fn only_query(mut statements: Vec<Statement>) -> Result<Box<Query>, Error> {
    if statements.len() > 1 {
        return Err(Error::NotOneQuery);
    }
    match statements.pop() {
        Some(Statement::Query(query)) => Ok(query),
        Some(other) => Err(error::not_a_query(&other)),
        None => Err(Error::Empty),
    }
}
