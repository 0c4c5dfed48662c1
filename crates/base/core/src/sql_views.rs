//! SQL that carries the views of the business events that it reads.
//!
//! The coordinator puts `SET VIEW name = 'SELECT …';` before a query, and the SQL guard substitutes
//! each view after parsing. Workers therefore need no definitions of events, and the query keeps
//! its dialect, its column names and the positions in its errors.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    Message, ToMessage,
    business_event::{
        BusinessEvent, EventRead, EventView, Expansion, Lines, NULL_ONEID, columns::ORDER_AMOUNT,
        expand, has_guests,
    },
    meanings::has_new_meanings,
    message,
    schema::{ARRIVAL, Derivation, Name, TableSchema},
    segment::{BindError, Scope, nearest},
    sql_summary::SqlSummary,
    sql_text::{SqlDialect, string_literal},
};

const DECLARATION: &str = "SET VIEW ";
/// The start of the comment in a view that has a hash of its matched orders.
const MATCHES_COMMENT: &str = " /* matches ";

/// Precedes the name of a metric that is declared like a view, as `SELECT aggregate FROM event`.
pub const METRIC_PREFIX: &str = "metric:";

/// A query after the declarations of the views that it reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExpandedSql {
    /// The text to run. Without views, it is the query itself.
    pub sql: String,
    /// The business events that define those views.
    pub events: BTreeSet<Name>,
}

/// Declares the views of `events` that `sql` reads. `summary` is that of `sql`.
///
/// # Errors
/// If `sql` declares a view itself or sums `order_amount` over lines, or if a business event does
/// not fit the tables of `scope`.
pub fn declare_views(
    sql: &str,
    summary: &SqlSummary,
    events: &[BusinessEvent],
    scope: &dyn Scope,
) -> Result<ExpandedSql, Message> {
    declare_events(sql, summary, events, scope, Expansion::sql)
}

/// As [`declare_views`], for ad hoc SQL. Guests' rows, with a NULL `oneid`, are in the views of
/// business events, and in a view with the name of each table that keeps them.
///
/// # Errors
/// As [`declare_views`].
pub fn declare_guest_views(
    sql: &str,
    summary: &SqlSummary,
    events: &[BusinessEvent],
    scope: &dyn Scope,
) -> Result<ExpandedSql, Message> {
    let mut expanded = declare_events(sql, summary, events, scope, Expansion::sql_with_guests)?;
    for name in &summary.tables {
        let table = scope.table(name.as_str());
        if let Some(table) = table.filter(|table| has_guests(table, scope)) {
            let mut view = table_with_guests(&table);
            // Only Spark SQL reads nested types, and it quotes names with backticks.
            if !table.nested_types.is_empty() && SqlDialect::split(sql).0 == Some(SqlDialect::Spark)
            {
                view = SqlDialect::Spark.declare(&view.replace('"', "`"));
            }
            expanded.sql.insert_str(0, &declaration(name, &view));
        }
    }
    Ok(expanded)
}

/// The text that declares `view`, to be put before a query.
pub fn declaration(view: &dyn std::fmt::Display, query: &str) -> String {
    format!("{DECLARATION}{view} = {};\n", string_literal(query))
}

/// A query for the columns that SQL sees of a table, over the rows of its people and then of its
/// guests.
fn table_with_guests(table: &TableSchema) -> String {
    let mut names = Vec::from_iter(table.columns.iter().map(|column| column.name.as_str()));
    names.retain(|name| *name != ARRIVAL || !table.is_internal_column(name));
    for (alias, source) in [("ts", &table.time), ("event", &table.event)] {
        if source.is_some() && table.column(alias).is_none() {
            names.push(alias);
        }
    }
    let columns = String::from_iter(names.iter().map(|name| format!(", \"{name}\"")));
    format!(
        "SELECT \"oneid\"{columns} FROM \"{name}\" UNION ALL \
         SELECT {NULL_ONEID}{columns} FROM \"{prefix}{name}\"",
        name = table.name,
        prefix = Derivation::GUESTS_PREFIX
    )
}

/// The body of [`declare_views`], with `query` converting a business event's expansion to SQL.
fn declare_events(
    sql: &str,
    summary: &SqlSummary,
    events: &[BusinessEvent],
    scope: &dyn Scope,
    query: fn(&Expansion) -> String,
) -> Result<ExpandedSql, Message> {
    if sql.starts_with(DECLARATION) {
        return Err(message!(
            "sql_declares_view",
            "SQL cannot declare a view: use WITH, or define a business event"
        ));
    }
    let mut expanded = ExpandedSql::default();
    for event in events {
        for view in [event.name.clone(), event.occurrences_view()] {
            if !summary.tables.contains(&view) {
                continue;
            }
            let text = if view == event.name {
                let lines = lines(event, summary, scope).map_err(|error| error.to_message())?;
                if repeats_orders(&lines, summary, scope) {
                    event.check_sum(&Name::new(ORDER_AMOUNT).expect("a valid name"))?;
                }
                Ok(query(&lines))
            } else {
                event.view_query(EventView::Occurrences, scope, query)
            };
            let mut text = text.map_err(|error| error.to_message())?;
            if event.uses_related_tables() {
                // Append a hash, so that the text changes whenever the derived tables that it names
                // do.
                let mut sources = event.sources.clone();
                let matches = sources
                    .iter_mut()
                    .map(|one| std::mem::take(&mut one.matched));
                let matches = Vec::from_iter(matches);
                text += &format!(" /* {:016x} */", digest(&sources));
                if matches.iter().any(|one| !one.is_empty()) {
                    text += &format!("{MATCHES_COMMENT}{:016x} */", digest(&matches));
                }
            }
            expanded.sql += &declaration(&view, &text);
            expanded.events.insert(event.name.clone());
        }
    }
    expanded.sql += sql;
    Ok(expanded)
}

/// Whether a query adds up the amount of an order once for each of its `lines`.
fn repeats_orders(lines: &Expansion, summary: &SqlSummary, scope: &dyn Scope) -> bool {
    let names = summary.tables.iter();
    let mut tables = names.filter_map(|name| scope.table(name.as_str()));
    summary.sums_order_amount
        && has_new_meanings(scope.level())
        && lines.branches.iter().any(|branch| branch.has_several_lines)
        && tables.all(|table| table.column(ORDER_AMOUNT).is_none())
}

/// Expanded SQL without the hashes of matched orders, which change with the rows.
pub fn without_matched_orders(sql: &str) -> String {
    let mut parts = sql.split(MATCHES_COMMENT);
    let first = parts.next();
    let later = parts.map(|part| part.split_once(" */").map_or(part, |(_, rest)| rest));
    first.into_iter().chain(later).collect()
}

/// A stable hash of the sources of an event, or of their matched orders.
fn digest(value: &impl serde::Serialize) -> u64 {
    let bytes = rmp_serde::to_vec_named(value).expect("sources can be serialized");
    bytes.into_iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

/// The expansion of a business event's view, without the columns, lookups and refund lines that the
/// query in `summary` does not read.
fn lines(
    event: &BusinessEvent,
    summary: &SqlSummary,
    scope: &dyn Scope,
) -> Result<Expansion, BindError> {
    let schema = event.view_schema(EventView::Lines, scope)?;
    let known = || schema.columns.iter().map(|column| column.name.as_str());
    let mut named = Vec::new();
    if summary.reads_unnamed_columns {
        named.extend(known());
    }
    for name in &summary.columns {
        // The planner can correct a misspelled name only if the view has the intended column.
        let exact = known().find(|known| *known == name.as_str());
        named.extend(exact.or_else(|| nearest(name.as_str(), known())));
    }
    if summary.columns.contains(ORDER_AMOUNT) && event.has_amount() {
        named.push(ORDER_AMOUNT);
    }
    let has_refunds =
        summary.reads_unnamed_columns || summary.tables_with_refunds.contains(&event.name);
    let lines = if has_refunds {
        Lines::WithRefunds
    } else {
        Lines::Counted
    };
    expand(event, scope, &EventRead::new(&named, lines))
}

/// The SQL of each view that `sql` declares, and the query after the declarations.
pub fn split_views(mut sql: &str) -> (BTreeMap<&str, String>, &str) {
    let mut views = BTreeMap::new();
    while let Some((name, literal, rest)) = first_declaration(sql) {
        views.insert(name, literal.replace("''", "'"));
        sql = rest;
    }
    (views, sql)
}

/// The view's name, the contents of its string literal, and the remaining text.
fn first_declaration(sql: &str) -> Option<(&str, &str, &str)> {
    let (name, text) = sql.strip_prefix(DECLARATION)?.split_once(" = '")?;
    let mut end = text.find('\'')?;
    while let Some(rest) = text[end..].strip_prefix("''") {
        end += 2 + rest.find('\'')?;
    }
    Some((name, &text[..end], text[end..].strip_prefix("';\n")?))
}
