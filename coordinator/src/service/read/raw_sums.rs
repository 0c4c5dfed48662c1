//! Warnings about sums over a table that include rows, such as cancelled orders, which a purchase
//! event excludes.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex,
    business_event::{BusinessEvent, EventKind, EventSource},
    catalog::Catalog,
    schema::Name,
    segment::{Aggregate, RowFigure, RowPlan, Scalar, Warning},
    sql_summary::SqlSummary,
};

/// Warns about each table whose amounts `sql` sums without reading a purchase event's status.
/// `summary` is that of `sql`.
pub(in crate::service) fn sums_in_sql(
    catalog: &Catalog,
    index: LogIndex,
    sql: &str,
    summary: &SqlSummary,
) -> BTreeSet<Warning> {
    let mut warnings = BTreeSet::new();
    for (event, source) in purchase_sources(catalog, index) {
        let views = [event.name.clone(), event.occurrences_view()];
        let reads_event = views.iter().any(|view| summary.tables.contains(view));
        let is_summed = |column: &Name| summary.selected_columns.contains(column);
        let is_read = |column: &Name| summary.columns.contains(column);
        for table in &summary.tables {
            if !reads_event && ignores_status(source, table, &is_summed, &is_read) && calls_sum(sql)
            {
                warnings.insert(warning(event, table));
            }
        }
    }
    warnings
}

/// As [`sums_in_sql`], for the subqueries of segment expressions.
pub(in crate::service) fn sums_in_plan(
    catalog: &Catalog,
    index: LogIndex,
    plan: &RowPlan,
) -> BTreeSet<Warning> {
    let mut warnings = BTreeSet::new();
    for query in &plan.queries {
        if !matches!(query.figure, RowFigure::Aggregate(Aggregate::Sum, _)) {
            continue;
        }
        let rows = &plan.sources[query.source];
        let table = &rows.table.name;
        let is_read = |column: &Name| rows.stored_columns().any(|read| read == column);
        for (event, source) in purchase_sources(catalog, index) {
            if !plan.events.contains(&event.name)
                && ignores_status(source, table, &is_read, &is_read)
            {
                warnings.insert(warning(event, table));
            }
        }
    }
    warnings
}

/// The sources of confirmed purchase events.
fn purchase_sources(catalog: &Catalog, index: LogIndex) -> Vec<(&BusinessEvent, &EventSource)> {
    let mut sources = Vec::new();
    for event in catalog.business_events_at(index) {
        if event.confirmed && event.kind == EventKind::Purchase {
            sources.extend(event.sources.iter().map(|source| (event, source)));
        }
    }
    sources
}

/// Whether a query uses an amount of a source that is in `table`, but not the source's status.
fn ignores_status(
    source: &EventSource,
    table: &Name,
    is_summed: &dyn Fn(&Name) -> bool,
    is_read: &dyn Fn(&Name) -> bool,
) -> bool {
    let Some(status) = &source.status else {
        return false;
    };
    let mut amounts: Vec<&Scalar> = Vec::new();
    if source.table == *table {
        amounts.extend(source.amount.iter().chain(&source.total));
    }
    if let Some(lines) = &source.lines
        && lines.table.as_ref().unwrap_or(&source.table) == table
    {
        amounts.extend(&lines.amount);
    }
    let has_all_columns = |value: &Scalar| {
        let columns = value.columns();
        !columns.is_empty() && columns.iter().all(|column| is_summed(&column.name))
    };
    let of_status = status.value.columns();
    amounts.into_iter().any(has_all_columns)
        && !of_status.iter().any(|column| is_read(&column.name))
}

fn calls_sum(sql: &str) -> bool {
    let text = sql.to_lowercase();
    let mut rests = text.split("sum").skip(1);
    rests.any(|rest| rest.trim_start().starts_with('('))
}

fn warning(event: &BusinessEvent, table: &Name) -> Warning {
    Warning::SumBesideEvent {
        table: table.clone(),
        event: event.name.clone(),
    }
}

#[cfg(test)]
mod tests {
    use tagma_sql::analyse::summarize;

    use super::*;
    use crate::testing::documents;

    #[test]
    fn only_a_sum_that_ignores_the_status_gets_a_warning() {
        let documents = documents(
            "{business_event: purchase, kind: purchase, sources: [{table: orders, amount: paid, \
             status: {value: state, counted: [paid], cancelled: [closed]}}, \
             {table: carts, status: {value: state, counted: [paid], cancelled: [closed]}, \
             lines: {table: items, amount: price}}]}",
        );
        let mut catalog = Catalog::default();
        for event in documents.business_events {
            let history = catalog.business_events.entry(event.name.clone());
            history.or_default().set(LogIndex(1), Some(event));
        }
        for (sql, count) in [
            ("SELECT SUM (paid) FROM orders", 1),
            ("SELECT sum(paid) FROM orders WHERE state = 'paid'", 0),
            ("SELECT sum(quantity) FROM orders", 0),
            ("SELECT paid FROM orders", 0),
            ("SELECT sum(price) FROM items", 1),
            (
                "SELECT sum(price) FROM items JOIN carts USING (id) WHERE state = 'paid'",
                0,
            ),
            ("SELECT sum(amount) FROM purchase", 0),
        ] {
            let warnings = sums_in_sql(&catalog, LogIndex(1), sql, &summarize(sql));
            assert_eq!(warnings.len(), count, "{sql}");
        }
    }
}
