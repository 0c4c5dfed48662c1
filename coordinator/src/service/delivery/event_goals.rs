//! Reads the conversions of a goal that is a business event.
//!
//! A refund belongs to its order, whenever it happens. Shards divide an order's refund lines among
//! its lines in proportion to their amounts, so the engine sees only lines with a net amount.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Float64Type, Int64Type, TimestampMicrosecondType},
};
use futures::{
    StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use tagma_core::{
    ToMessage,
    business_event::{
        AmountRead, Branch, BusinessEvent, EventRead, EventSource, EventView, Lines, Refunds,
        column,
        columns::{AMOUNT, IS_REFUND, NET_AMOUNT, OCCURRENCE, ORDER_AMOUNT, REFUND, SOURCE, TS},
        expand,
    },
    catalog::Catalog,
    event_notice::EventNotice,
    schema::{ColumnType, Name, TableKind, TableSchema},
    segment::BindError,
    time::{MICROS_PER_DAY, Zone, local_date, print_timestamp, zone},
};
use tagma_delivery::{GoalRow, spec::Goal};

use super::{
    changes::GoalTimes,
    goals::{SEQ, add_arrival_column, dated_times, decode, invalid, time_error, value_sql},
    people::PeopleReader,
    values::malformed,
};
use crate::{
    error::Result,
    service::{
        Context,
        read::{
            currencies::{check_amounts, mixed_amounts},
            event_notices::event_notices,
            unmatched_events::require_matched_orders,
        },
    },
};

/// How far before its period a goal's query starts. A line with only a date has the time of its
/// midnight, and a day can have more than 24 hours.
const DATE_MARGIN: i64 = 2 * MICROS_PER_DAY;

/// A goal as parts of an SQL query over the business event's columns.
struct GoalSql {
    filter: String,
    filter_columns: BTreeSet<Name>,
    value: String,
    has_amount: bool,
    from: String,
    until: String,
}

/// The goal's query over one source of its business event.
struct SourceQuery {
    sql: String,
    /// The tables that the query reads, which can be derived tables.
    tables: Vec<TableSchema>,
    /// The time zone of the source's dates; `None` if it has timestamps.
    date_zone: Option<Zone>,
}

/// The data-quality notices of a goal's business event; none if the goal is a plain table.
pub(crate) async fn goal_notices(
    context: &Context,
    table: Option<&str>,
) -> Result<Vec<EventNotice>> {
    let Some(name) = table.and_then(|table| Name::new(table).ok()) else {
        return Ok(Vec::new());
    };
    let reader = PeopleReader::latest(context.clone()).await?;
    let mut notices = event_notices(context, &reader.point, &BTreeSet::from([name])).await;
    notices.retain(|notice| !notice.is_empty());
    Ok(notices)
}

/// Whether a goal has its own `value` column, or amounts that the caller may see.
pub(crate) async fn goal_has_revenue(context: &Context, goal: &Goal) -> Result<bool> {
    let reader = PeopleReader::latest(context.clone()).await?;
    Ok(reader.goal_has_amounts(goal).await? || goal.value.is_some())
}

impl PeopleReader {
    /// The business event of this name, as the caller sees it.
    pub(super) fn business_event(&self, name: &str) -> Option<&BusinessEvent> {
        let catalog = &self.point.catalog;
        catalog.business_event_at(&name.to_lowercase(), self.point.index)
    }

    /// Whether the lines of a goal have amounts that the caller may see, all in one currency.
    ///
    /// # Errors
    /// Invalid if the goal's own `value` is an amount in several currencies.
    pub(super) async fn goal_has_amounts(&self, goal: &Goal) -> Result<bool> {
        let Some(event) = self.business_event(&goal.table) else {
            return Ok(false);
        };
        let own = self.goal_amounts(event, goal, goal.value.as_deref())?;
        check_amounts(&self.context, &self.point, own.as_slice()).await?;
        Ok(event.has_amount() && !self.goal_mixes_currencies(event, goal).await?)
    }

    async fn goal_mixes_currencies(&self, event: &BusinessEvent, goal: &Goal) -> Result<bool> {
        let read = self.goal_amounts(event, goal, Some(AMOUNT))?;
        let mixed = mixed_amounts(&self.context, &self.point, read.as_slice()).await?;
        Ok(mixed.is_some())
    }

    /// Describes the sum of the column `summed` over a goal's lines, for the check of currencies;
    /// `None` if the column is not an amount.
    fn goal_amounts(
        &self,
        event: &BusinessEvent,
        goal: &Goal,
        summed: Option<&str>,
    ) -> Result<Option<AmountRead>> {
        let selection = self.goal_selection(&event.name, goal)?;
        let filter = selection.filtered().map_err(invalid)?.filter;
        let summed = summed.and_then(|name| Name::new(name).ok());
        Ok(summed
            .and_then(|name| AmountRead::of_value(&event.name, &column(&name), filter.as_ref())))
    }

    /// As [`Self::goal_rows`], for a business event. Lines in several currencies have no amounts.
    pub(super) async fn event_goal_rows(
        &self,
        event: &BusinessEvent,
        goal: &Goal,
        from: i64,
        until: i64,
    ) -> Result<BoxStream<'static, Result<Vec<GoalRow>>>> {
        let reads = |own: &BusinessEvent| own.name == event.name;
        let planned = self.point.catalog.applied;
        require_matched_orders(&self.context, self.point.index, planned, &reads).await?;
        let changed = Arc::new(GoalTimes::read(self, goal, from..until).await?);
        let is_mixed = self.goal_mixes_currencies(event, goal).await?;
        let span = &changed.span;
        let queries = self.source_queries(event, goal, span.start, span.end, is_mixed)?;
        let mut tables = Vec::new();
        for name in event.tables() {
            let mut table = self.point.named_table(name.as_str())?;
            if table.kind != TableKind::Reference {
                add_arrival_column(&mut table);
            }
            tables.push(table);
        }
        let mut sources = Vec::new();
        for query in queries {
            let mut read = query.tables;
            read.retain(|own| tables.iter().all(|known| known.name != own.name));
            read.iter_mut().for_each(add_arrival_column);
            read.extend_from_slice(&tables);
            let batches = self.select_from(read, &query.sql).await?;
            let date_zone = query.date_zone;
            let catalog = self.context.catalog();
            let changed = Arc::clone(&changed);
            sources.push(batches.map(move |batch| lines(&batch?, &changed, date_zone, &catalog)));
        }
        let pages = stream::select_all(sources).map_ok(move |mut rows| {
            rows.retain(|row| row.time >= from && row.earliest < until);
            rows
        });
        Ok(pages.boxed())
    }

    fn source_queries(
        &self,
        event: &BusinessEvent,
        goal: &Goal,
        from: i64,
        until: i64,
        is_mixed: bool,
    ) -> Result<Vec<SourceQuery>> {
        let scope = self.point.catalog.event_scope(self.point.index);
        let unbound = |error: BindError| invalid(error.to_message());
        let view = event
            .view_schema(EventView::Lines, &scope)
            .map_err(unbound)?;
        let selection = self.goal_selection(&event.name, goal)?;
        let condition = selection.filtered().map_err(invalid)?.filter;
        let columns = condition.iter().flat_map(|one| one.columns());
        let filter = selection.filter_sql().map_err(invalid)?;
        let value_column = goal.value.as_deref().and_then(|name| Name::new(name).ok());
        let value = value_sql(&view, goal)?;
        let parts = GoalSql {
            filter: filter.unwrap_or_else(|| "TRUE".to_owned()),
            filter_columns: columns.map(|column| column.name.clone()).collect(),
            value: match value_column.as_ref().map(Name::as_str) {
                None | Some(NET_AMOUNT) => "_paid - _refunded".to_owned(),
                Some(REFUND) => "_refunded".to_owned(),
                Some(AMOUNT | ORDER_AMOUNT) if is_mixed => "0".to_owned(),
                Some(_) => format!("CASE WHEN NOT {IS_REFUND} THEN {value} END"),
            },
            has_amount: event.has_amount() && !is_mixed,
            from: print_timestamp(from - DATE_MARGIN),
            until: print_timestamp(until),
        };
        let mut read = if parts.has_amount {
            EventRead::new(
                &[TS, IS_REFUND, OCCURRENCE, AMOUNT, REFUND],
                Lines::WithRefunds,
            )
        } else {
            EventRead::new(&[TS, IS_REFUND], Lines::Counted)
        };
        read.columns.extend(parts.filter_columns.iter().cloned());
        read.columns.extend(value_column);
        let expansion = expand(event, &scope, &read).map_err(unbound)?;
        let mut queries = Vec::new();
        for branch in expansion.branches.iter().filter(|one| !one.is_refund) {
            let all = expansion.branches.iter();
            let own = all.filter(|one| one.source_number == branch.source_number);
            let tables = own.clone().map(|one| one.table.clone()).collect();
            let selects = Vec::from_iter(own.map(|one| one.sql(&expansion.columns, &[SEQ])));
            queries.push(SourceQuery {
                sql: parts.query(&event.sources[branch.source_number], &selects),
                tables,
                date_zone: self.date_zone(branch)?,
            });
        }
        Ok(queries)
    }

    fn date_zone(&self, branch: &Branch) -> Result<Option<Zone>> {
        let table = &branch.table;
        let is_dated = table.queried_type(&branch.time) == Some(ColumnType::Date);
        let name = table.timezone.as_ref().unwrap_or(&self.point.cluster_zone);
        is_dated.then(|| zone(name).map_err(time_error)).transpose()
    }
}

impl GoalSql {
    /// The SQL for the goal's lines in one source. `selects` are the queries for the source's
    /// counted lines and, if it has any, its refund lines.
    fn query(&self, source: &EventSource, selects: &[String]) -> String {
        let Self {
            filter,
            value,
            from,
            until,
            ..
        } = self;
        let [paid, mut refunded] = [AMOUNT, REFUND].map(|column| {
            let column = if self.has_amount { column } else { "0" };
            format!("CAST(coalesce({column}, 0) AS DOUBLE)")
        });
        let mut before = format!("{TS} >= TIMESTAMP '{from}'");
        let mut after = format!("{TS} < TIMESTAMP '{until}' AND {filter}");
        if selects.len() > 1 && source.has_key() {
            let order = format!("OVER (PARTITION BY oneid, {OCCURRENCE})");
            refunded = format!(
                "CASE WHEN {OCCURRENCE} IS NULL THEN {refunded} ELSE coalesce(sum({refunded}) \
                 {order} * {paid} / nullif(sum({paid}) {order}, 0), 0) END"
            );
            after += &format!(" AND (NOT {IS_REFUND} OR {OCCURRENCE} IS NULL)");
            if self.filters_refunds(source) {
                before += &format!(" AND {filter}");
            }
        }
        format!(
            "SELECT oneid, {value} AS goal_value, CAST({TS} AS TIMESTAMP) AS goal_time, {SEQ} AS \
             goal_arrival, _paid, _refunded, {IS_REFUND} FROM (SELECT *, {paid} AS _paid, \
             {refunded} AS _refunded FROM ({}) goal_lines WHERE {before}) net_lines WHERE {after}",
            selects.join(" UNION ALL ")
        )
    }

    /// Whether refund lines have every column that the goal's condition reads, such as the category
    /// of a returned product.
    fn filters_refunds(&self, source: &EventSource) -> bool {
        let properties = match &source.refunds {
            Some(Refunds::Table(refunds)) => Vec::from_iter(&refunds.properties),
            Some(_) => Vec::from_iter(&source.properties),
            // Without `refunds`, only the source's own lines can be refunds.
            None => Vec::from_iter(source.all_properties()),
        };
        let mut columns = self.filter_columns.iter();
        columns.all(|name| name.as_str() == SOURCE || properties.iter().any(|own| own.0 == *name))
    }
}

/// Decodes the result of [`GoalSql::query`].
fn lines(
    batch: &RecordBatch,
    changed: &GoalTimes,
    date_zone: Option<Zone>,
    catalog: &Catalog,
) -> Result<Vec<GoalRow>> {
    let times = batch.column(2).as_primitive::<TimestampMicrosecondType>();
    let arrivals = batch.column(3).as_primitive::<Int64Type>();
    // The result of a division is a decimal.
    let floats = |column| cast(batch.column(column), &DataType::Float64).map_err(malformed);
    let paid = floats(4)?;
    let paid = paid.as_primitive::<Float64Type>();
    let refunded = floats(5)?;
    let refunded = refunded.as_primitive::<Float64Type>();
    let is_refund = batch.column(6).as_boolean();
    let mut lines = decode(batch, changed, &|row| {
        let time = times.value(row);
        let Some(zone) = date_zone else {
            return Ok((time, time));
        };
        let day = local_date(time, zone).map_err(time_error)?;
        dated_times(day, arrivals.value(row), zone, catalog)
    })?;
    for (row, line) in lines.iter_mut().enumerate() {
        line.paid = paid.value(row);
        line.net = line.paid - refunded.value(row);
        line.is_refund = is_refund.value(row);
    }
    Ok(lines)
}
