//! Plans an analysis of a table's rows.

use tagma_core::{
    ErrorKind,
    insight::{EventMeasure, EventQuery, EventSpec, EventSplit},
    message,
    number::FLOAT_SCALE,
    schema::ColumnType,
    segment::{
        Aggregate, ColumnRef, Expr, Node, RowColumn, RowFigure, RowPlan, RowSource, Rows, Scalar,
        Subquery, bind_many,
    },
    time::Zone,
};

use super::{
    plan::{Clock, Operand, Output, Pass, Plan, Window, bind_error, invalid, not_numeric},
    split::{check_split, match_column, note_identifiers},
};
use crate::{Error, Result, Snapshot};

/// The rows of an analysis, for resolving its columns.
pub(super) struct TableRows<'a> {
    pub(super) point: &'a dyn Snapshot,
    pub(super) rows: &'a Rows,
}

impl TableRows<'_> {
    /// The time column that a query names, or else the table's.
    pub(super) fn clock(&self, named: Option<&ColumnRef>, zone: Zone) -> Result<Clock> {
        let table = self.point.named_table(self.rows.table.as_str())?;
        let declared = table.time.map(|name| ColumnRef {
            table: Some(self.rows.table.clone()),
            name,
        });
        let Some(column) = named.or(declared.as_ref()) else {
            return Err(invalid(message!(
                "events_no_time",
                "table `{table}` has no time column: set `time` to a date or timestamp column",
                table = self.rows.table,
            )));
        };
        let column = self.column(column)?;
        if !matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp) {
            return Err(invalid(message!(
                "events_time_type",
                "the time column `{column}` must be a date or a timestamp",
                column = column.name,
            )));
        }
        Ok(Clock {
            column: self.reference(&column),
            zone: (column.column_type == ColumnType::Timestamp).then_some(zone),
        })
    }

    /// Plans a checked query, except for a split by a tag.
    pub(super) fn plan(&self, query: &EventQuery, clock: &Clock, window: &Window) -> Result<Plan> {
        if query.split_buyers {
            return Err(invalid(message!(
                "events_buyers_need_event",
                "`{table}` is a table: only a business event has new and returning buyers",
                table = self.rows.table,
            )));
        }
        let catalog = self.point.catalog();
        let guests = catalog.guests_of(&self.rows.table, self.point.index());
        let mut selected = self.bind(Scalar::Exists(Box::new(window.restrict(self.rows))))?;
        let source = &mut selected.sources[0];
        let time = source.place(self.column(&clock.column)?);
        // A condition on the reference table selects among the matches, as it does in a segment.
        let keeps_unmatched =
            source.join.is_some() && source.columns.iter().all(|column| !column.joined);
        let number = query.column.as_ref().map(|column| self.number(column));
        let (value, scale) = number.transpose()?.unzip();
        let value = value.map(|column| source.place(column));
        let split = query.split_column.as_ref().map(|column| self.split(column));
        let split = split.transpose()?.map(|column| source.place(column));
        if keeps_unmatched {
            join_to_lookup(source);
        }
        let named = split.map(|place| Scalar::Column(self.reference(&source.columns[place])));
        let matched = split.and_then(|place| match_column(source, place));
        let spec = EventSpec {
            rows: selected,
            time,
            value,
            split: split.map(EventSplit::Column),
            matched,
            ranges: window.bounds.clone(),
            counts_people: query.measure == EventMeasure::People,
            counts_guests: guests.is_some(),
            ..EventSpec::default()
        };
        let sum = Operand::Sum {
            layer: 0,
            scale: scale.unwrap_or(0),
        };
        let operands = match query.measure {
            EventMeasure::Count => vec![(0, Operand::Rows)],
            EventMeasure::People => vec![(0, Operand::People)],
            EventMeasure::Sum => vec![(0, sum)],
            EventMeasure::Average => vec![(0, sum), (0, Operand::RowsWithValue)],
        };
        Ok(Plan {
            passes: vec![Pass {
                spec,
                rows: self.rows.clone(),
                keeps_unmatched,
                split: named,
                first: Vec::new(),
            }],
            outputs: vec![Output {
                metric: None,
                mixes_currencies: false,
                operands,
            }],
        })
    }

    /// The plan of one subquery alone. The row scope applies through the audience.
    fn bind(&self, subquery: Scalar) -> Result<RowPlan> {
        let point = self.point;
        let expr = Expr::Leaf(Scalar::IsNull {
            value: Box::new(subquery),
            negated: true,
        });
        let bound = bind_many(&[&expr], &*point.names(), point.as_of(), point.zone());
        Ok(bound.map_err(bind_error)?.rows)
    }

    /// A source with only the stored column that a name or an alias means, and its value.
    fn read(&self, column: &ColumnRef) -> Result<(RowSource, Node)> {
        let mut plan = self.bind(Scalar::Subquery(Box::new(Subquery {
            aggregate: Aggregate::Count,
            argument: Some(Scalar::Column(column.clone())),
            rows: Rows {
                filter: None,
                ..self.rows.clone()
            },
        })))?;
        match (plan.sources.pop(), plan.queries.pop().map(|own| own.figure)) {
            (Some(source), Some(RowFigure::Aggregate(_, Some(node)))) => Ok((source, node)),
            _ => Err(Error::new(
                ErrorKind::Internal,
                "a bound subquery has no column",
            )),
        }
    }

    fn column(&self, column: &ColumnRef) -> Result<RowColumn> {
        Ok(self.read(column)?.0.columns.remove(0))
    }

    /// The column in an expression, with its table if there are two.
    fn reference(&self, column: &RowColumn) -> ColumnRef {
        let table = match &self.rows.join {
            Some(join) if column.joined => Some(join.table.clone()),
            Some(_) => Some(self.rows.table.clone()),
            None => None,
        };
        ColumnRef {
            table,
            name: column.name.clone(),
        }
    }

    /// A numeric column, with its number of digits after the point.
    fn number(&self, named: &ColumnRef) -> Result<(RowColumn, u8)> {
        let (mut source, node) = self.read(named)?;
        let scale = match source.columns[0].column_type {
            ColumnType::Int => 0,
            ColumnType::Decimal { scale, .. } => scale,
            ColumnType::Float => FLOAT_SCALE,
            _ => return Err(not_numeric(&source.columns[0].name)),
        };
        note_identifiers(self.point, &source, &node);
        Ok((source.columns.remove(0), scale))
    }

    /// A column that can split the rows.
    pub(super) fn split(&self, named: &ColumnRef) -> Result<RowColumn> {
        let (mut source, node) = self.read(named)?;
        // The alias `ts` wraps a date in its midnight, but the split reads the stored column.
        let stored = node.operands().pop().unwrap_or(&node);
        check_split(self.point, &source, stored, &source.columns[0].name)?;
        Ok(source.columns.remove(0))
    }
}

/// Makes the JOIN a left join, or removes it if none of its columns are read.
fn join_to_lookup(source: &mut RowSource) {
    let mut join = source.join.take();
    for column in source.columns.iter_mut().filter(|column| column.joined) {
        column.lookup = Some(0);
        source.lookups.extend(join.take());
    }
}
