//! Finds the problems of a business event's orders, and the rows of a child table that wait for
//! their parent.

use tagma_core::{
    ErrorKind, Message, ToMessage, business_event::BusinessEvent, event_notice::OrderProblem,
    message, schema::Name, sql_text::count_in,
};

use super::{
    global_sql::SqlSnapshot,
    internal_sql::{select, select_unscoped},
    order_queries::{OrderQuery, order_queries, waiting_sql},
    point::{ReadPoint, ReadRequest},
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// The problems in a business event's orders, for all people and guests. It can be expensive,
/// because it may join whole tables.
///
/// # Errors
/// Invalid if the event does not fit its tables; those of the workers.
#[tagma_macros::boxed]
pub(super) async fn order_problems(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Result<Vec<OrderProblem>> {
    let mut problems = Vec::new();
    for query in queries_of(point, event)? {
        problems.extend(run(context, point, &query).await?);
    }
    problems.sort();
    problems.dedup();
    Ok(problems)
}

fn queries_of(point: &ReadPoint, event: &BusinessEvent) -> Result<Vec<OrderQuery>> {
    let scope = point.catalog.event_scope(point.index);
    let rows_of = |table: &Name| point.whole.rows_of(table).rows;
    order_queries(event, &scope, &rows_of)
        .map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))
}

async fn run(
    context: &Context,
    point: &ReadPoint,
    query: &OrderQuery,
) -> Result<Vec<OrderProblem>> {
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    snapshot.published.clear();
    snapshot.manifests.clear();
    if let Some(precheck) = &query.precheck {
        snapshot.declare(precheck.derived.clone());
        let rows = select_unscoped(context, point, &snapshot, &precheck.sql).await?;
        if precheck.found(&rows).is_empty() {
            return Ok(Vec::new());
        }
    }
    snapshot.declare(query.derived.clone());
    let rows = select_unscoped(context, point, &snapshot, &query.sql).await?;
    Ok(query.found(&rows))
}

/// The warning about a child table that has rows whose parent has not arrived.
#[tagma_macros::boxed]
pub(in crate::service) async fn waiting_warning(
    context: &Context,
    table: &Name,
) -> Option<Message> {
    let catalog = context.catalog();
    let child = catalog.table_at(table.as_str(), catalog.applied)?;
    let parent = child.parent_key().and(child.parent.as_ref())?;
    let read = ReadRequest::default();
    let point = ReadPoint::resolve(context, &read).await.ok()?;
    let rows = select(context, &point, &waiting_sql(table)).await.ok()?;
    let rows = match count_in(rows.first()?, 0) {
        0 => return None,
        count => count,
    };
    Some(message!(
        "table_waiting_rows",
        "table `{table}` has {rows} {noun} waiting for a row of `{parent}`: queries omit waiting \
         rows until their parent is loaded",
        table,
        rows,
        noun = if rows == 1 { "row" } else { "rows" },
        parent = parent.table
    ))
}
