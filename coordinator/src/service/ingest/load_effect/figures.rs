//! Chooses the figures of a load, such as rows, people and sales, and reads their values before and
//! after it.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use futures::{StreamExt, future::join, stream};
use tagma_core::{
    LogIndex,
    business_event::BusinessEvent,
    catalog::{Catalog, Producer, ProducerId},
    number::Decimal,
    schema::{Name, TableKind, TableSchema},
    sql_text::{PEOPLE, quoted, string_literal},
};
use tagma_delivery::consent::ConsentColumn;
use tokio::time::{Instant, timeout_at};

use super::{
    budget::{EFFECT_TIMEOUT, QueryBudget},
    estimate::estimate,
    sales::SalesPlan,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            event_checks::stored_rows,
            internal_sql::select_with_guests,
            line_searches::mixes_currencies,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The number of figures that are read concurrently. Each needs up to two permits of the
/// concurrency limit for insights.
const CONCURRENT_FIGURES: usize = 3;

/// The rows whose effect is requested.
pub(crate) enum EffectSubject {
    /// The rows of these finished loads.
    Loads(Vec<ProducerId>),
    /// Rows that are not loaded yet, as an Arrow IPC stream. With `replaces`, they would become the
    /// table's whole contents, and with `covers`, a part of them.
    Rows {
        ipc: Bytes,
        replaces: bool,
        covers: bool,
    },
}

/// One figure, such as the number of rows, before and after a load. `None`: the value is unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LoadFigure {
    pub(crate) name: &'static str,
    /// For `sales` and `orders`, the business event that they belong to.
    pub(crate) event: Option<Name>,
    pub(crate) before: Option<Decimal>,
    pub(crate) after: Option<Decimal>,
    pub(crate) is_estimated: bool,
}

impl LoadFigure {
    /// A figure that counts an effect of the load itself, and so has no `before` value.
    pub(super) fn of_load(name: &'static str, count: u64) -> Self {
        Self {
            name,
            event: None,
            before: None,
            after: Some(Decimal::from(count.cast_signed())),
            is_estimated: false,
        }
    }
}

/// A query whose only row has a value for each of `names`.
struct FigureQuery {
    names: &'static [&'static str],
    event: Option<Name>,
    sql: String,
    /// The time limit, counted from the start of the first figure's query.
    timeout: Duration,
    /// What the load has added to each value, if that is known without a query. The earlier values
    /// then need not be read.
    known_change: Option<Decimal>,
}

/// The figures that the caller may see. One that fails or is too slow is omitted.
///
/// # Errors
/// NotFound for the table or a load; Invalid for malformed rows; Unavailable without a leader.
#[tagma_macros::boxed]
pub(in crate::service) async fn load_effect(
    context: &Context,
    table: &Name,
    subject: EffectSubject,
    at_least: Option<LogIndex>,
) -> Result<Vec<LoadFigure>> {
    let read = ReadRequest::at_least(at_least);
    let point = ReadPoint::resolve(context, &read).await?;
    let schema = point.named_table(table.as_str())?;
    let mut figures = match subject {
        EffectSubject::Loads(loads) => {
            let producers = producers(&context.catalog(), table, &loads)?;
            measure(context, &point, &schema, &producers).await?
        }
        EffectSubject::Rows {
            ipc,
            replaces,
            covers,
        } => {
            let deadline = Instant::now() + EFFECT_TIMEOUT;
            let queries = queries(context, &point, &schema, QueryBudget::FULL, &[])?;
            let mut figures = read_figures(context, &queries, Some(&point), None).await;
            let estimating = estimate(context, &point, table, ipc, replaces, covers, &mut figures);
            // Figures that are not estimated in time keep an unknown `after`.
            timeout_at(deadline, estimating).await.unwrap_or(Ok(()))?;
            figures
        }
    };
    for event in point.catalog.business_events_at(point.index) {
        let is_sales =
            |one: &LoadFigure| one.name == "sales" && one.event.as_ref() == Some(&event.name);
        if figures.iter().any(is_sales)
            && matches!(mixes_currencies(context, &point, event).await, Ok(true))
        {
            figures.retain(|one| !is_sales(one));
        }
    }
    Ok(figures)
}

fn producers(catalog: &Catalog, table: &Name, loads: &[ProducerId]) -> Result<Vec<Producer>> {
    let is_own = |one: &&Producer| one.load.as_ref().is_some_and(|load| load.table == *table);
    let mut producers = Vec::new();
    for load in BTreeSet::from_iter(loads) {
        let found = catalog.producers.get(load).filter(is_own).cloned();
        producers.push(found.ok_or_else(|| Error::unknown("load", &load.0.to_string(), None))?);
    }
    Ok(producers)
}

async fn measure(
    context: &Context,
    point: &ReadPoint,
    table: &TableSchema,
    loads: &[Producer],
) -> Result<Vec<LoadFigure>> {
    let indexes = loads
        .iter()
        .filter_map(|one| one.first_index.0.checked_sub(1));
    let since = indexes.min().map_or(point.index, LogIndex);
    let budget = QueryBudget {
        loaded_rows: loads.iter().map(|load| load.rows).sum(),
    };
    let queries = queries(context, point, table, budget, loads)?;
    let read = ReadRequest::at_index(since);
    let earlier = ReadPoint::resolve(context, &read).await.ok();
    let mut figures = read_figures(context, &queries, earlier.as_ref(), Some(point)).await;
    figures.retain(|figure| figure.after.is_some());
    let created: u64 = loads.iter().map(|load| load.created).sum();
    let people = figures.iter().find(|figure| figure.name == "people");
    if let Some((before, after)) = people.and_then(|people| people.before.zip(people.after)) {
        let merges = before.unscaled() + i128::from(created) - after.unscaled();
        let merges = u64::try_from(merges).unwrap_or(0);
        figures.push(LoadFigure::of_load("merges", merges));
    }
    let rejected = loads.iter().map(|load| load.rejected).sum();
    figures.push(LoadFigure::of_load("rejected", rejected));
    Ok(figures)
}

/// Runs `queries` concurrently at both snapshots, and returns their figures in order.
#[tagma_macros::boxed]
async fn read_figures(
    context: &Context,
    queries: &[FigureQuery],
    before: Option<&ReadPoint>,
    after: Option<&ReadPoint>,
) -> Vec<LoadFigure> {
    let start = Instant::now();
    let mut reads = Vec::new();
    for query in queries {
        reads.push(query.read(context, before, after, start + query.timeout));
    }
    let mut results = stream::iter(reads).buffered(CONCURRENT_FIGURES).boxed();
    let mut figures = Vec::new();
    while let Some(found) = results.next().await {
        figures.extend(found);
    }
    figures
}

impl FigureQuery {
    fn new(names: &'static [&'static str], sql: String, timeout: Duration) -> Self {
        Self {
            names,
            event: None,
            sql,
            timeout,
            known_change: None,
        }
    }

    #[tagma_macros::boxed]
    async fn read(
        &self,
        context: &Context,
        before: Option<&ReadPoint>,
        after: Option<&ReadPoint>,
        deadline: Instant,
    ) -> Vec<LoadFigure> {
        if let Some(change) = self.known_change.filter(|_| after.is_some()) {
            let new = self.values(context, after, deadline).await;
            let old = Vec::from_iter(new.iter().map_while(|value| value.sub(change).ok()));
            return self.figures(&old, &new);
        }
        let (old, new) = join(
            self.values(context, before, deadline),
            self.values(context, after, deadline),
        )
        .await;
        self.figures(&old, &new)
    }

    /// The query's values at `point`. Empty if there is no `point`, or the query fails or misses
    /// the deadline.
    async fn values(
        &self,
        context: &Context,
        point: Option<&ReadPoint>,
        deadline: Instant,
    ) -> Vec<Decimal> {
        let Some(point) = point else {
            return Vec::new();
        };
        let values = timeout_at(deadline, numbers(context, point, &self.sql)).await;
        values.ok().flatten().unwrap_or_default()
    }

    fn figures(&self, before: &[Decimal], after: &[Decimal]) -> Vec<LoadFigure> {
        let known = self.names.iter().take(before.len().max(after.len()));
        let figures = known.enumerate().map(|(position, &name)| LoadFigure {
            name,
            event: self.event.clone(),
            before: before.get(position).copied(),
            after: after.get(position).copied(),
            is_estimated: false,
        });
        figures.collect()
    }
}

/// Runs a query over people and guests, and returns its only row as numbers; `None` if it fails.
#[tagma_macros::boxed]
pub(super) async fn numbers(
    context: &Context,
    point: &ReadPoint,
    sql: &str,
) -> Option<Vec<Decimal>> {
    match select_with_guests(context, point, sql).await {
        Ok(rows) => {
            let values = rows.first()?.iter();
            values
                .map(|value| value.to_text().parse::<Decimal>().ok())
                .collect()
        }
        Err(error) => {
            // Log only the error's kind, because its message may quote values of the rows.
            tracing::debug!(kind = ?error.kind(), "a figure of a load cannot be read");
            None
        }
    }
}

/// The queries for the figures of finished `loads`, or of unsent rows. All describe the whole
/// population, so a caller who may not count it gets none.
fn queries(
    context: &Context,
    point: &ReadPoint,
    table: &TableSchema,
    budget: QueryBudget,
    loads: &[Producer],
) -> Result<Vec<FigureQuery>> {
    if !context.caller.sees_statistics() {
        return Ok(Vec::new());
    }
    let catalog = &point.catalog;
    let stored = catalog.rows_of(&table.name).rows;
    let timeout = budget.timeout(stored);
    let sql = format!("SELECT count(*) FROM {}", quoted(&table.name));
    let mut queries = vec![FigureQuery::new(&["rows"], sql, timeout)];
    if table.kind.is_of_people() && table.parent.is_none() {
        let ordinals = catalog.people.next_ordinal.iter();
        let people: u64 = ordinals.map(|count| u64::from(*count)).sum();
        let sql = format!("SELECT count(*) FROM {PEOPLE}");
        queries.push(FigureQuery {
            known_change: added_people(catalog, loads),
            ..FigureQuery::new(&["people"], sql, budget.timeout(people))
        });
    }
    for event in catalog.business_events_at(point.index) {
        if event.has_amount() && event.tables().contains(&table.name) {
            queries.push(sales_query(point, event, &table.name, budget));
        }
    }
    let mut refusing = Vec::new();
    for column in ConsentColumn::all(&context.catalog())? {
        if column.table == table.name && !column.is_ignored {
            refusing.push(refusing_sql(table, &column));
        }
    }
    if !refusing.is_empty() && budget.allows_grouping(stored) {
        let people = refusing.join(" UNION ALL ");
        let sql = format!("SELECT count(DISTINCT oneid) FROM ({people}) AS refusing");
        queries.push(FigureQuery::new(&["refusals"], sql, timeout));
    }
    Ok(queries)
}

/// The number of people that `loads` have created. `None` if that may not be the whole change:
/// people were merged or removed since the loads began, or created after they ended.
fn added_people(catalog: &Catalog, loads: &[Producer]) -> Option<Decimal> {
    let written = || {
        loads
            .iter()
            .filter(|load| load.first_index > LogIndex::ZERO)
    };
    let first = written().map(|load| load.first_index).min()?;
    let last = written().map(|load| load.last_index).max()?;
    let changes = &catalog.input_changes;
    let is_known = changes.last_of_rows([]) < first && changes.last_of_people() <= last;
    let created: u64 = loads.iter().map(|load| load.created).sum();
    is_known.then(|| Decimal::from(created.cast_signed()))
}

/// The query for a business event's sales and orders. Counting orders groups the event's lines, so
/// with a small budget it reads only the sales.
fn sales_query(
    point: &ReadPoint,
    event: &BusinessEvent,
    table: &Name,
    budget: QueryBudget,
) -> FigureQuery {
    let stored = stored_rows(&point.catalog, event);
    let timeout = budget.timeout(stored);
    let query = if budget.allows_grouping(stored) {
        let view = quoted(&event.occurrences_view());
        let sql = format!("SELECT coalesce(sum(amount), 0), count(*) FROM {view}");
        FigureQuery::new(&["sales", "orders"], sql, timeout)
    } else {
        let view = quoted(&event.name);
        let sql = format!("SELECT coalesce(sum(amount), 0) FROM {view}");
        FigureQuery::new(&["sales"], sql, timeout)
    };
    let plan = SalesPlan::new(event, &point.catalog.event_scope(point.index), table);
    FigureQuery {
        event: Some(event.name.clone()),
        known_change: plan.and_then(|plan| plan.changes_nothing().then_some(Decimal::ZERO)),
        ..query
    }
}

/// SQL that selects the people whose newest value in a consent column is neither empty nor an
/// agreement.
fn refusing_sql(table: &TableSchema, consent: &ConsentColumn) -> String {
    let column = quoted(&consent.column);
    let mut order = format!("{column} IS NULL");
    let time = table.time.as_ref().or(table.version.as_ref());
    if let Some(time) = time.filter(|_| table.kind != TableKind::Attributes) {
        order += &format!(", {} DESC NULLS LAST", quoted(time));
    }
    let mut agreeing = Vec::from_iter(consent.agreeing_values().into_iter().map(string_literal));
    agreeing.push(string_literal(""));
    format!(
        "SELECT oneid FROM (SELECT oneid, coalesce(lower(trim(CAST({column} AS VARCHAR))), '') AS \
         consent, row_number() OVER (PARTITION BY oneid ORDER BY {order}) AS recency FROM {}) AS \
         consents WHERE recency = 1 AND consent NOT IN ({})",
        quoted(&table.name),
        agreeing.join(", ")
    )
}
