//! The use case: decides which passes the shards make, and which values get a series.

use std::cmp::Reverse;

use tagma_core::{
    AsOf, LogIndex, Value,
    business_event::{BuyerType, ResolvedMetric},
    insight::{
        BuyerFilter, EventCell, EventFigure, EventMeasure, EventQuery, EventSpec, EventTally,
        SeriesKind, TallySpec,
    },
    message,
    segment::{Bound, Expr, ExpressionInput, Key, KeyCuts, Warning},
    time::{self, Zone, local_date},
};

use super::{
    calendar::{Range, out_of_range, ranges},
    coverage::{Coverage, align},
    event_plan,
    plan::{Operand, Pass, Plan, bind_error, invalid, omit_guests},
    series::{Series, SeriesBuilder},
    split::{is_event, split_tag},
    table_plan::TableRows,
};
use crate::{Error, Host, PreparedQuery, Result, Snapshot};

const GROUPS_DEFAULT: u32 = 10;

/// The result of an event analysis.
#[derive(Debug, Clone)]
pub struct EventAnalysis {
    /// The requested range.
    pub range: Range,
    /// The previous range, if it is compared.
    pub previous: Option<Range>,
    /// The time that the data covers, if the previous range is compared and there are rows.
    pub coverage: Option<Coverage>,
    /// All rows, for the measure or the first metric.
    pub all: Series,
    /// The largest values of the split, the other values, and the rows without a value or a match.
    pub groups: Vec<Series>,
    /// The guests' part of `all`, if any of their rows were counted.
    pub guests: Option<Series>,
    /// The results of each metric of the query.
    pub metrics: Vec<MetricSeries>,
    /// The time zone of the periods.
    pub zone: String,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about the expressions and the data.
    pub warnings: Vec<Warning>,
}

/// The results of one metric.
#[derive(Debug, Clone)]
pub struct MetricSeries {
    /// Its definition.
    pub metric: ResolvedMetric,
    /// All rows.
    pub all: Series,
    /// The same groups as in [`EventAnalysis::groups`].
    pub groups: Vec<Series>,
    /// As [`EventAnalysis::guests`].
    pub guests: Option<Series>,
}

/// A tally in which only `named` and NULL have a series.
struct Grouped {
    tally: EventTally,
    /// In the order of the result.
    named: Vec<Value>,
    warnings: Vec<Warning>,
}

/// Measures the rows of an audience by period, and by the values of a column or a tag.
///
/// # Errors
/// Those of counting; Invalid if the query breaks a rule or a limit; NotFound for an unknown name.
#[tagma_macros::boxed]
pub async fn analyze(
    host: &dyn Host,
    query: &EventQuery,
    audience: Option<ExpressionInput>,
) -> Result<EventAnalysis> {
    query.check().map_err(invalid)?;
    let audience = audience.map_or(Ok(Expr::All), ExpressionInput::read)?;
    let point = &*host.snapshot().await?;
    let metrics = query.resolve_metrics(&*point.names()).map_err(bind_error)?;
    // For the audit log, and to report errors and warnings as for any other expression.
    let mut exprs = Vec::from_iter(query.rows.iter().map(|rows| rows.expr.clone()));
    for expr in metrics.iter().flat_map(|own| query.metric_expressions(own)) {
        if !exprs.contains(&expr) {
            exprs.push(expr);
        }
    }
    let mut read = point.bind(&Vec::from_iter(exprs.iter().chain([&audience])))?;
    let tag = Vec::from_iter(query.split_tag.iter().map(ToString::to_string));
    point.add_tags(&mut read, &tag)?;
    let mut warnings = point.warnings(&read).await;
    let zone = time::zone(point.zone()).map_err(|error| Error::wrap(error.kind(), &error))?;
    let mut bound = point.bind_saved(&[&audience])?;
    let (mut plan, mut ranges, coverage) = plan(point, query, metrics, &mut bound, zone).await?;
    for output in &mut plan.outputs {
        output.mixes_currencies = mixes_currencies(point, query, output.metric.as_ref()).await?;
    }
    if audience != Expr::All || bound.within.is_some() {
        warnings.extend(keep_only_people(&mut plan.passes));
    }

    let _permit = point.admit().await?;
    let shards = point.prepare(&bound).await?;
    let size = match query.measure {
        EventMeasure::Average => Operand::Rows,
        _ => plan.outputs[0].operands[0].1,
    };
    let mut found = grouped(&*shards, query, plan.passes[0].spec.clone(), size).await?;
    let mut tallies = vec![found.tally];
    for other in &plan.passes[1..] {
        tallies.push(named_pass(&*shards, other.spec.clone(), &found.named).await?);
    }
    if query.split_buyers {
        for (own, tally) in plan.passes.iter().zip(&mut tallies) {
            tally.new_buyers = buyer_cells(&*shards, own, tally, BuyerType::New).await?;
            tally.returning_buyers = match remaining_cells(&own.spec, tally) {
                Some(cells) => cells,
                None => buyer_cells(&*shards, own, tally, BuyerType::Returning).await?,
            };
        }
    }
    // They report values that no person has, also outside a row scope.
    if bound.within.is_none() {
        warnings.append(&mut found.warnings);
    }

    let builder = SeriesBuilder {
        passes: &plan.passes,
        tallies: &tallies,
        ranges: &ranges,
        audience: &audience,
        named: &found.named,
        splits_buyers: query.split_buyers,
    };
    let mut metrics = Vec::new();
    for output in &plan.outputs {
        if let Some(metric) = output.metric.clone() {
            metrics.push(MetricSeries {
                metric,
                all: builder.series(output, SeriesKind::All)?,
                groups: builder.groups(output)?,
                guests: builder.guests(output)?,
            });
        }
    }
    let all = match metrics.first() {
        Some(first) => first.all.clone(),
        None => builder.series(&plan.outputs[0], SeriesKind::All)?,
    };
    let groups = match metrics.first() {
        Some(first) => first.groups.clone(),
        None => builder.groups(&plan.outputs[0])?,
    };
    Ok(EventAnalysis {
        all,
        groups,
        guests: builder.guests(&plan.outputs[0])?,
        metrics,
        coverage,
        range: ranges.pop().expect("the requested range is the last"),
        previous: ranges.pop(),
        zone: zone.name().to_owned(),
        index: point.index(),
        as_of: point.as_of(),
        warnings,
    })
}

/// Whether only the split keeps the currencies of a metric, or of the query's measure, apart.
///
/// # Errors
/// Invalid if not even the split does.
async fn mixes_currencies(
    point: &dyn Snapshot,
    query: &EventQuery,
    metric: Option<&ResolvedMetric>,
) -> Result<bool> {
    let mut reads = event_plan::amount_reads(query, metric);
    if point.mixed_amounts(&reads).await?.is_none() {
        return Ok(false);
    }
    for read in &mut reads {
        let split = query.split_column.as_ref();
        read.keys.extend(split.map(|column| column.name.clone()));
    }
    let problem = point.mixed_amounts(&reads).await?;
    problem.map_or(Ok(true), |problem| Err(invalid(problem)))
}

/// Plans a checked query, and adds the tag of a split to `audience`.
async fn plan(
    point: &dyn Snapshot,
    query: &EventQuery,
    metrics: Vec<ResolvedMetric>,
    audience: &mut Bound,
    zone: Zone,
) -> Result<(Plan, Vec<Range>, Option<Coverage>)> {
    let today = local_date(point.as_of().0, zone).map_err(out_of_range)?;
    let mut ranges = ranges(query, today)?;
    let table = query
        .selected()
        .filter(|rows| !is_event(point, &rows.table));
    let table = table.map(|rows| TableRows { point, rows });
    let clock = match &table {
        Some(table) => table.clock(query.time.as_ref(), zone)?,
        None => event_plan::clock(query, zone)?,
    };
    let mut coverage = None;
    if let [previous, current] = ranges.as_mut_slice() {
        let timed = clock
            .column
            .table
            .as_ref()
            .or(query.selected().map(|rows| &rows.table));
        let mut tables = Vec::from_iter(timed.cloned());
        for metric in &metrics {
            tables.extend(metric.measures.iter().map(|own| own.event.clone()));
        }
        tables.sort();
        tables.dedup();
        coverage = align(point, &tables, &clock, today, previous, current).await?;
    }
    let window = clock.window(&mut ranges)?;
    let mut plan = match &table {
        Some(table) => table.plan(query, &clock, &window)?,
        None => event_plan::plan(point, query, metrics, &window)?,
    };
    if let Some(tag) = &query.split_tag {
        let (split, named) = split_tag(point, tag, audience)?;
        for pass in &mut plan.passes {
            pass.spec.split = Some(split.clone());
            pass.split = Some(named.clone());
        }
    }
    Ok((plan, ranges, coverage))
}

/// Omits guests, and returns a warning for each table or event that has them.
fn keep_only_people(passes: &mut [Pass]) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for pass in passes {
        let warning = Warning::GuestsOmitted {
            table: pass.rows.table.clone(),
        };
        if omit_guests(&mut pass.spec) && !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    warnings
}

/// The part of the `tally` of a pass that belongs to one type of buyers.
async fn buyer_cells(
    shards: &dyn PreparedQuery,
    pass: &Pass,
    tally: &EventTally,
    wanted: BuyerType,
) -> Result<Vec<EventCell>> {
    match &pass.spec.buyers {
        Some(own) if own.wanted == wanted => Ok(tally.all.clone()),
        Some(_) => Ok(Vec::new()),
        None => Ok(named_pass(shards, pass.of_buyers(wanted), &[]).await?.all),
    }
}

/// The part of `tally` that belongs to neither guests nor new buyers. In each cell, a person is
/// either new or returning. `None` if a figure does not add up across people.
fn remaining_cells(spec: &EventSpec, tally: &EventTally) -> Option<Vec<EventCell>> {
    if spec
        .figures
        .iter()
        .any(|own| matches!(own, EventFigure::Distinct(_)))
    {
        return None;
    }
    let mut cells = tally.all.clone();
    for part in [&tally.guests, &tally.new_buyers] {
        for (cell, own) in cells.iter_mut().zip(part) {
            if [cell.sum, own.sum].contains(&EventCell::OVERFLOW) {
                return None;
            }
            *cell = EventCell {
                rows: cell.rows.checked_sub(own.rows)?,
                nulls: cell.nulls.checked_sub(own.nulls)?,
                people: cell.people.checked_sub(own.people)?,
                sum: cell.sum.checked_sub(own.sum)?,
            };
        }
    }
    Some(cells)
}

/// One pass is enough unless the split has too many values to keep all their periods, or the
/// results of the other values do not add up, as with distinct people. `size` ranks the values.
async fn grouped(
    shards: &dyn PreparedQuery,
    query: &EventQuery,
    spec: EventSpec,
    size: Operand,
) -> Result<Grouped> {
    let (mut tally, warnings) = pass(shards, &spec).await?;
    let has_periods = !tally.has_too_many;
    if !has_periods {
        let totals = totals_of(&spec);
        tally = pass(shards, &totals).await?.0;
        if tally.has_too_many {
            return Err(too_many(&totals));
        }
    }
    let mut named = ranked(&tally, size, 1 + spec.figures.len());
    let groups = query.groups.unwrap_or(GROUPS_DEFAULT) as usize;
    let others = named.split_off(groups.min(named.len()));
    if !has_periods || (!spec.is_additive() && others.len() > 1) {
        tally = named_pass(shards, spec, &named).await?;
    } else {
        for series in others.iter().filter_map(|value| tally.groups.get(value)) {
            EventCell::add_series(&mut tally.other, series);
        }
    }
    Ok(Grouped {
        tally,
        named,
        warnings,
    })
}

/// The same request with one period per range.
fn totals_of(spec: &EventSpec) -> EventSpec {
    let ends = |bounds: &Vec<i64>| vec![bounds[0], bounds[bounds.len() - 1]];
    EventSpec {
        ranges: spec.ranges.iter().map(ends).collect(),
        others: spec.others.iter().map(totals_of).collect(),
        buyers: spec.buyers.as_ref().map(|own| BuyerFilter {
            wanted: own.wanted,
            first: own.first.iter().map(totals_of).collect(),
        }),
        ..spec.clone()
    }
}

fn too_many(spec: &EventSpec) -> Error {
    if spec
        .figures
        .iter()
        .any(|own| matches!(own, EventFigure::Distinct(_)))
    {
        return invalid(message!(
            "events_too_many_distinct",
            "a metric has too many distinct values: filter the rows, remove the split, or use SQL"
        ));
    }
    invalid(message!(
        "events_too_many_values",
        "the split has more than {limit} distinct values: choose another, or filter the rows",
        limit = spec.values_max(),
    ))
}

async fn named_pass(
    shards: &dyn PreparedQuery,
    mut spec: EventSpec,
    named: &[Value],
) -> Result<EventTally> {
    spec.named = Some(named.to_vec());
    let (tally, _) = pass(shards, &spec).await?;
    if tally.has_too_many {
        return Err(too_many(&spec));
    }
    Ok(tally)
}

/// The values by their descending total in the requested range, and then in ascending order. Those
/// that have rows only in the previous range come last.
fn ranked(tally: &EventTally, size: Operand, layers: usize) -> Vec<Value> {
    let groups = tally.groups.iter().filter(|(value, _)| !value.is_null());
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, series)| {
        let width = series.len() / layers;
        let (total, rows) = size.read(series, width, width.saturating_sub(1));
        Reverse((rows > 0, total))
    });
    groups.into_iter().map(|(value, _)| value.clone()).collect()
}

async fn pass(shards: &dyn PreparedQuery, spec: &EventSpec) -> Result<(EventTally, Vec<Warning>)> {
    let keys = KeyCuts {
        events: Some(Box::new(spec.clone())),
        ..KeyCuts::new(Key::OneId, Vec::new())
    };
    let spec = TallySpec {
        keys: Some(keys),
        ..TallySpec::default()
    };
    let (tally, warnings) = shards.tally(&spec).await?;
    let mut events = tally.events.unwrap_or_default();
    events.count_distinct();
    Ok((events, warnings))
}
