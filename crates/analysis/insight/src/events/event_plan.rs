//! Plans an analysis of business events. Measures of the same lines share one pass.

use tagma_core::{
    Message, Value, ValueType,
    business_event::{
        self, AmountRead, BuyerType, EventAggregate, EventMeasure as Measure, Lines,
        ResolvedMetric, columns,
    },
    insight::{BuyerFilter, EventFigure, EventMeasure, EventQuery, EventSpec, EventSplit},
    message,
    schema::{ColumnType, LineJoin, Name},
    segment::{
        BoundBranch, ColumnRef, Node, NodeKind, RowColumn, RowSource, Rows, Scalar, Scope,
        bind_branches, bind_order_branches,
    },
    time::{self, TimeError, Zone, local_date, local_midnight},
};

use super::{
    calendar::out_of_range,
    plan::{
        Clock, Operand, Output, Pass, Plan, Window, bind_error, conjunction, invalid, not_numeric,
    },
    split::{match_column, note_identifiers, shown_columns, split_type},
};
use crate::{Result, Snapshot};

/// The measures of one pass.
struct Selection {
    rows: Rows,
    buyers: Option<BuyerType>,
    measures: Vec<Measure>,
}

/// The time column of every business event.
pub(super) fn clock(query: &EventQuery, zone: Zone) -> Result<Clock> {
    let name = Name::new(columns::TS).expect("it consists of letters");
    if query.time.as_ref().is_some_and(|time| time.name != name) {
        return Err(invalid(message!(
            "events_event_time",
            "a business event defines its own time: remove `time`"
        )));
    }
    Ok(Clock {
        column: ColumnRef { table: None, name },
        zone: Some(zone),
    })
}

/// Plans a checked query with its resolved `metrics`, except for a split by a tag.
pub(super) fn plan(
    point: &dyn Snapshot,
    query: &EventQuery,
    metrics: Vec<ResolvedMetric>,
    window: &Window,
) -> Result<Plan> {
    let metrics = metrics.into_iter();
    let mut wanted = Vec::from_iter(metrics.map(|own| (own.measures.clone(), Some(own))));
    if let Some(rows) = query.selected().filter(|_| query.metrics.is_empty()) {
        wanted.push((measures_of(query, &rows.table), None));
    }
    let filter = query.selected().and_then(|rows| rows.filter.as_ref());
    let mut selections: Vec<Selection> = Vec::new();
    for measure in wanted.iter().flat_map(|(measures, _)| measures) {
        check_sum(measure, &*point.names()).map_err(invalid)?;
        let rows = Rows {
            table: measure.event.clone(),
            join: None,
            filter: conjunction(filter.into_iter().chain(&measure.filter)),
        };
        let buyers = measure.buyers;
        let mut known = selections.iter_mut();
        match known.find(|known| known.rows == rows && known.buyers == buyers) {
            Some(known) if known.measures.contains(measure) => {}
            Some(known) => known.measures.push(measure.clone()),
            None => selections.push(Selection {
                rows,
                buyers,
                measures: vec![measure.clone()],
            }),
        }
    }
    let mut passes = Vec::new();
    let mut planned = Vec::new();
    for (number, selection) in selections.iter().enumerate() {
        let (mut pass, operands) = selection.pass(point, query.split_column.as_ref(), window)?;
        if let Some(wanted) = selection.buyers {
            let first = first_occurrences(point, &selection.rows.table, window)?;
            pass.spec.buyers = Some(BuyerFilter { wanted, first });
        } else if query.split_buyers {
            pass.first = first_occurrences(point, &selection.rows.table, window)?;
        }
        let operands = operands.into_iter().map(|operand| (number, operand));
        planned.extend(selection.measures.iter().zip(operands));
        passes.push(pass);
    }
    let operand = |measure: &Measure| {
        let found = planned.iter().find(|(known, _)| *known == measure);
        found.expect("every measure is in a selection").1
    };
    let outputs = wanted.into_iter().map(|(measures, metric)| Output {
        metric,
        mixes_currencies: false,
        operands: measures.iter().map(operand).collect(),
    });
    Ok(Plan {
        passes,
        outputs: outputs.collect(),
    })
}

/// Checks that a measure does not count an order's amount once for each of its lines.
///
/// # Errors
/// It sums the built-in `order_amount`.
pub fn check_sum(measure: &Measure, scope: &dyn Scope) -> std::result::Result<(), Message> {
    if let EventAggregate::Sum(column) = &measure.aggregate
        && let Some(event) = scope.business_event(measure.event.as_str())
    {
        event.check_sum(column)?;
    }
    Ok(())
}

/// The amounts that a metric of the query sums, or else its measure, apart from any split.
pub(super) fn amount_reads(query: &EventQuery, metric: Option<&ResolvedMetric>) -> Vec<AmountRead> {
    let rows = query.selected();
    let measures = match metric {
        Some(metric) => metric.measures.clone(),
        None => rows.map_or_else(Vec::new, |rows| measures_of(query, &rows.table)),
    };
    let filter = rows.and_then(|rows| rows.filter.as_ref());
    let reads = measures.iter().filter_map(|one| one.amount_read(filter));
    reads.collect()
}

/// The operands of a query without metrics.
fn measures_of(query: &EventQuery, event: &Name) -> Vec<Measure> {
    let sum = query
        .column
        .iter()
        .map(|column| EventAggregate::Sum(column.name.clone()));
    let count = match query.measure {
        EventMeasure::Count | EventMeasure::Average => Some(EventAggregate::Occurrences),
        EventMeasure::People => Some(EventAggregate::People { at_least: 1 }),
        EventMeasure::Sum => None,
    };
    let measure = |aggregate| Measure {
        event: event.clone(),
        aggregate,
        filter: None,
        buyers: None,
    };
    sum.chain(count).map(measure).collect()
}

/// The branches that date each person's first occurrence, which no condition of the query affects.
fn first_occurrences(
    point: &dyn Snapshot,
    event: &Name,
    window: &Window,
) -> Result<Vec<EventSpec>> {
    let rows = Rows {
        table: event.clone(),
        join: None,
        filter: Some(window.before_end()),
    };
    let names = point.names();
    let branches = bind_order_branches(
        &rows,
        &[],
        Lines::Counted,
        false,
        &*names,
        point.as_of(),
        point.zone(),
    );
    let mut specs = Vec::new();
    for branch in branches.map_err(bind_error)? {
        let ranges = bounds(&branch.rows.sources[0], branch.time, window);
        specs.push(EventSpec {
            ranges: ranges.map_err(out_of_range)?,
            rows: branch.rows,
            time: branch.time,
            ..EventSpec::default()
        });
    }
    Ok(specs)
}

fn is_amount(column: &Name) -> bool {
    columns::AMOUNTS.contains(&column.as_str())
}

/// Whether one row per order gives the same result as its lines.
fn fits_orders(measure: &Measure) -> bool {
    match &measure.aggregate {
        EventAggregate::Occurrences | EventAggregate::People { .. } => true,
        EventAggregate::Sum(column) => is_amount(column),
        EventAggregate::Distinct(_) => false,
    }
}

/// The place of the column that marks adjustment lines, if the source has them.
fn adjustment_column(source: &mut RowSource) -> Option<usize> {
    source.table.derivation.as_ref()?;
    let name = source.table.column(LineJoin::IS_ADJUSTMENT)?.name.clone();
    Some(source.place(RowColumn {
        joined: false,
        lookup: None,
        name,
        column_type: ColumnType::Bool,
    }))
}

fn counts_occurrences(measure: &Measure) -> bool {
    match measure.aggregate {
        EventAggregate::Occurrences => true,
        EventAggregate::People { at_least } => at_least > 1,
        EventAggregate::Sum(_) | EventAggregate::Distinct(_) => false,
    }
}

impl Selection {
    /// The pass, and the operand of each measure.
    fn pass(
        &self,
        point: &dyn Snapshot,
        split: Option<&ColumnRef>,
        window: &Window,
    ) -> Result<(Pass, Vec<Operand>)> {
        if let Some(split) = split {
            split_type(point, &self.rows.table, &split.name)?;
        }
        let names = point.names();
        let event = names.business_event(self.rows.table.as_str());
        let splits_lines = split
            .zip(event)
            .is_some_and(|(split, event)| event.is_line_property(split.name.as_str()));
        let reads_orders =
            self.measures.iter().all(fits_orders) && !split.is_some_and(|own| is_amount(&own.name));
        let split = split.cloned().map(Scalar::Column);
        let values = self
            .measures
            .iter()
            .filter_map(|measure| match &measure.aggregate {
                EventAggregate::Sum(name) | EventAggregate::Distinct(name) => Some(name),
                EventAggregate::Occurrences | EventAggregate::People { .. } => None,
            });
        let values = Vec::from_iter(values.map(business_event::column).chain(split.clone()));
        let lines = if self.measures.iter().any(Measure::reads_refunds) {
            Lines::WithRefunds
        } else {
            Lines::Counted
        };
        let rows = window.restrict(&self.rows);
        let by_occurrence = self.measures.iter().any(counts_occurrences);
        let bind = if reads_orders {
            bind_order_branches
        } else {
            bind_branches
        };
        let branches = bind(
            &rows,
            &values,
            lines,
            by_occurrence,
            &*names,
            point.as_of(),
            point.zone(),
        );
        let branches = branches.map_err(bind_error)?;
        let has_key = branches
            .iter()
            .any(|branch| branch.rows.queries[0].occurrence.is_some());
        let mut specs = Vec::new();
        let mut operands = Vec::new();
        for branch in branches {
            let (mut spec, own) = self.spec(point, branch, has_key, window)?;
            if splits_lines {
                spec.adjustment = adjustment_column(&mut spec.rows.sources[0]);
            }
            specs.push(spec);
            operands = own;
        }
        sum_in_first_layer(&mut specs, &mut operands);
        let first = specs.remove(0);
        let pass = Pass {
            spec: EventSpec {
                others: specs,
                ..first
            },
            rows: self.rows.clone(),
            keeps_unmatched: false,
            split,
            first: Vec::new(),
        };
        Ok((pass, operands))
    }

    /// The request for a branch whose values are the measured columns, and then the split. All
    /// branches have the same operands.
    fn spec(
        &self,
        point: &dyn Snapshot,
        branch: BoundBranch,
        has_key: bool,
        window: &Window,
    ) -> Result<(EventSpec, Vec<Operand>)> {
        let ranges = bounds(&branch.rows.sources[0], branch.time, window);
        let mut spec = EventSpec {
            rows: branch.rows,
            time: branch.time,
            ranges: ranges.map_err(out_of_range)?,
            is_refund: branch.is_refund,
            counts_guests: branch.has_guests && self.buyers.is_none(),
            ..EventSpec::default()
        };
        let mut values = branch.values.into_iter();
        let mut operands = Vec::new();
        for measure in &self.measures {
            let mut value = || {
                let mut node = values.next().expect("each measured column was bound");
                if branch.is_refund && !measure.reads_refunds() {
                    node.kind = NodeKind::Literal(Value::Null);
                }
                node
            };
            let layer = spec.figures.len() + 1;
            let count = Operand::Count { layer };
            let (operand, figure) = match &measure.aggregate {
                EventAggregate::Occurrences if has_key => (count, Some(EventFigure::Occurrences)),
                EventAggregate::Occurrences => (Operand::Rows, None),
                EventAggregate::People { at_least: 0 | 1 } => (Operand::People, None),
                EventAggregate::People { at_least } => {
                    (count, Some(EventFigure::Repeaters(*at_least)))
                }
                EventAggregate::Distinct(_) => (count, Some(EventFigure::Distinct(value()))),
                EventAggregate::Sum(name) => {
                    let node = value();
                    let scale = scale_of(&node).ok_or_else(|| not_numeric(name))?;
                    note_identifiers(point, &spec.rows.sources[0], &node);
                    (Operand::Sum { layer, scale }, Some(EventFigure::Sum(node)))
                }
            };
            spec.counts_people |= operand == Operand::People;
            spec.figures.extend(figure);
            operands.push(operand);
        }
        if let Some(split) = values.next() {
            let mut places = shown_columns(&split).into_iter();
            spec.matched = places.find_map(|place| match_column(&mut spec.rows.sources[0], place));
            spec.split = Some(match split.kind {
                NodeKind::Column(place) => EventSplit::Column(place),
                _ => EventSplit::Computed(split),
            });
        }
        Ok((spec, operands))
    }
}

/// If the only measure is the sum of a column, it needs no layer of its own. That halves the cells
/// that shards return, as in the same query over a table.
fn sum_in_first_layer(specs: &mut [EventSpec], operands: &mut [Operand]) {
    let [Operand::Sum { layer, .. }] = operands else {
        return;
    };
    let places = specs.iter().map(|spec| match spec.figures[..] {
        [
            EventFigure::Sum(Node {
                kind: NodeKind::Column(place),
                ..
            }),
        ] => Some(place),
        _ => None,
    });
    let Some(places) = places.collect::<Option<Vec<_>>>() else {
        return;
    };
    for (spec, place) in specs.iter_mut().zip(places) {
        spec.value = Some(place);
        spec.figures.clear();
    }
    *layer = 0;
}

fn scale_of(number: &Node) -> Option<u8> {
    match number.value_type {
        ValueType::Int | ValueType::Null => Some(0),
        ValueType::Decimal(scale) => Some(scale),
        _ => None,
    }
}

/// The bounds in the unit of a source's time. A date stands for its midnight in the table's zone.
fn bounds(
    source: &RowSource,
    time: usize,
    window: &Window,
) -> std::result::Result<Vec<Vec<i64>>, TimeError> {
    let mut bounds = window.bounds.clone();
    if source.columns[time].column_type == ColumnType::Date {
        let zone = source
            .table
            .timezone
            .as_deref()
            .map_or(Ok(Zone::UTC), time::zone)?;
        for bound in bounds.iter_mut().flatten() {
            let day = local_date(*bound, zone)?;
            *bound = i64::from(day) + i64::from(local_midnight(day, zone)? < *bound);
        }
    }
    Ok(bounds)
}
