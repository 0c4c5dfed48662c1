//! SQL that carries the views of the business events that it reads.
//!
//! The coordinator puts `SET VIEW name = 'SELECT …';` before a query, and the SQL guard substitutes
//! each view after parsing. Workers therefore need no definitions of events, and the query keeps
//! its dialect, its column names and the positions in its errors.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    Message, ToMessage,
    business_event::{BusinessEvent, EventRead, EventView, Lines, expand},
    message,
    schema::Name,
    segment::{BindError, Scope, nearest},
    sql_summary::SqlSummary,
    sql_text::string_literal,
};

const DECLARATION: &str = "SET VIEW ";

/// A query after the declarations of the views that it reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExpandedSql {
    /// The text to run. Without `events`, it is the query itself.
    pub sql: String,
    /// The events of those views.
    pub events: BTreeSet<Name>,
}

/// Declares the views of `events` that `sql` reads. `summary` is that of `sql`.
///
/// # Errors
/// `sql` declares a view itself, or an event does not fit the tables of `scope`.
pub fn declare_views(
    sql: &str,
    summary: &SqlSummary,
    events: &[BusinessEvent],
    scope: &dyn Scope,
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
            let query = if view == event.name {
                lines_sql(event, summary, scope)
            } else {
                event.view_sql(EventView::Occurrences, scope)
            };
            let query = string_literal(&query.map_err(|error| error.to_message())?);
            expanded.sql += &format!("{DECLARATION}{view} = {query};\n");
            expanded.events.insert(event.name.clone());
        }
    }
    expanded.sql += sql;
    Ok(expanded)
}

/// The event's view without the columns, lookups and refund lines that a query cannot read.
fn lines_sql(
    event: &BusinessEvent,
    summary: &SqlSummary,
    scope: &dyn Scope,
) -> Result<String, BindError> {
    if summary.reads_unnamed_columns {
        return event.view_sql(EventView::Lines, scope);
    }
    let schema = event.view_schema(EventView::Lines, scope)?;
    let known = || schema.columns.iter().map(|column| column.name.as_str());
    // The planner can correct a misspelled name only if the view has the intended column.
    let named = summary.columns.iter().filter_map(|name| {
        let exact = known().find(|known| *known == name.as_str());
        exact.or_else(|| nearest(name.as_str(), known()))
    });
    let lines = if summary.tables_with_refunds.contains(&event.name) {
        Lines::WithRefunds
    } else {
        Lines::Counted
    };
    let read = EventRead::new(&Vec::from_iter(named), lines);
    Ok(expand(event, scope, &read)?.sql())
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
