//! Joins the orders of a window to their lines, and adds the adjustment lines.
//!
//! [`LineJoin`] specifies the result. A batch of lines that all have an order keeps its columns
//! without a copy. Of the orders, only the requested columns are gathered.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, UInt32Array, new_null_array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::take;
use arrow::datatypes::DataType;
use datafusion::common::Result;
use tagma_core::schema::{Derivation, HIDDEN_COLUMNS, LineJoin, LineLink, TableSchema};

use super::columns::{Selection, concatenated, named};
use super::elements::Elements;
use super::index::{KeyIndex, matched};
use super::keys::KeyColumns;
use super::operator::{Operator, OperatorBuilder, TableRequest, misfit, time_filter};
use super::order_rows::OrderRows;
use super::plan_reader::{Numbers, PlanReader, not_computable};
use super::window::Window;
use crate::arrow_types::{SEQ, stored_schema};
use crate::run::Bounds;

/// The rows of a table that is derived by a [`LineJoin`].
pub(super) struct OrderJoin {
    join: LineJoin,
    orders: Operator,
    reader: Box<dyn PlanReader>,
    key: KeyColumns,
    lines: Option<LineInput>,
    columns: Vec<OutputColumn>,
    times: Option<Bounds>,
}

struct LineInput {
    reader: Box<dyn PlanReader>,
    source: LineSource,
}

enum LineSource {
    Child { rows: Operator, key: KeyColumns },
    SameTable,
    Array(Elements),
}

struct OutputColumn {
    name: String,
    data_type: DataType,
    source: ColumnSource,
}

#[derive(PartialEq, Eq)]
enum ColumnSource {
    /// The order row's.
    Order,
    /// The order row's, which equals this column of each of its lines. A hidden column is the
    /// line's even though they differ.
    Shared(String),
    Line(String),
    Amount,
    OrderAmount,
    OrderRefund,
    IsAdjustment,
}

/// The selected lines of one batch; at least one.
struct MatchedLines {
    batch: RecordBatch,
    selection: Selection,
    /// For each selected line, the position of its order row.
    orders: UInt32Array,
    /// For each selected line, if they are needed.
    amounts: Option<Numbers>,
}

/// The orders of a window, after all their lines have been seen.
struct JoinedOrders {
    rows: OrderRows,
    /// By position.
    has_lines: Vec<bool>,
    /// By position; empty if they are not needed.
    sums: Vec<Option<i128>>,
    /// By output column: its values by position, unless each row has them itself.
    gathered: Vec<Option<ArrayRef>>,
}

impl OrderJoin {
    /// `table` is the derived table.
    pub(super) async fn open(
        builder: &mut OperatorBuilder,
        table: &TableSchema,
        join: &LineJoin,
        request: TableRequest,
    ) -> Result<Self> {
        let reader = builder.reader(&join.orders).await?;
        let parent = reader.table();
        let times = request.times;
        let mut key = KeyColumns::new(parent, &join.key, parent, &join.key);
        let mut columns = output_columns(table, parent, &request.names)?;
        let mut names = Vec::new();
        let mut filters = Vec::from_iter(reader.pruning());
        let mut lines = None;
        if let Some(plan) = &join.lines {
            let reader = builder.reader(plan).await?;
            let source = match (join.link, reader.table().derivation.as_deref()) {
                (LineLink::Child, _) => {
                    let [own, link] = KeyColumns::of_parent_and_child(parent, reader.table());
                    key = own;
                    share_key(&mut columns, &key, &link);
                    let request = TableRequest {
                        names: [line_columns(&columns, &*reader), link.names()].concat(),
                        times: times.filter(|_| key.time.as_deref() == Some(join.time.as_str())),
                        filters: Vec::from_iter(reader.pruning()),
                    };
                    let rows = builder.open(reader.table(), request).await?;
                    filters.extend(times.map(|times| time_filter(parent, &join.time, times)));
                    LineSource::Child { rows, key: link }
                }
                (LineLink::SameTable, _) => {
                    share_key(&mut columns, &key, &key);
                    names = line_columns(&columns, &*reader);
                    LineSource::SameTable
                }
                (LineLink::Array, Some(Derivation::Elements { parent, array })) => {
                    let own = line_columns(&columns, &*reader);
                    let elements = Elements::new(reader.table(), parent, array, &own, builder.zone);
                    names = elements.parent_columns();
                    LineSource::Array(elements)
                }
                (LineLink::Array, _) => return Err(misfit(reader.table(), "is no array table")),
            };
            lines = Some(LineInput { reader, source });
        }
        for column in &columns {
            if matches!(column.source, ColumnSource::Order | ColumnSource::Shared(_)) {
                names.push(column.name.clone());
            }
        }
        names.extend(reader.columns());
        names.extend(key.names());
        names.push(join.time.to_string());
        if join.link != LineLink::Child {
            names.push(SEQ.to_owned());
        }
        // A flat order may have rows at any time.
        let request = TableRequest {
            names,
            times: None,
            filters,
        };
        let orders = builder.open(parent, request).await?;
        Ok(Self {
            join: join.clone(),
            orders,
            reader,
            key,
            lines,
            columns,
            times,
        })
    }

    pub(super) fn rows(&self, window: &Window) -> Result<Vec<RecordBatch>> {
        let batches = self.orders.rows(window)?;
        if batches.is_empty() {
            return Ok(batches);
        }
        let is_flat = self.join.link != LineLink::Child;
        let times = self.times.filter(|_| !is_flat);
        let mut orders = OrderRows::select(batches, &self.join, &*self.reader, times)?;
        if is_flat {
            orders.group(window, &self.key, self.join.time.as_str(), self.times)?;
            if self.lines.is_some() {
                for batch in &mut orders.batches {
                    *batch = self.key.without_nulls(batch)?;
                }
            }
        }
        let lines = match &self.lines {
            Some(input) => self.matched_lines(input, &orders, window)?,
            None => Vec::new(),
        };
        let orders = self.joined(orders, &lines)?;
        let mut result = Vec::with_capacity(lines.len());
        for lines in &lines {
            result.push(self.line_rows(&orders, lines)?);
        }
        let mut offset = 0;
        for batch in &orders.rows.batches {
            result.extend(self.own_rows(&orders, batch, offset)?);
            offset += batch.num_rows();
        }
        Ok(result)
    }

    fn reads(&self, source: &ColumnSource) -> bool {
        self.columns.iter().any(|column| column.source == *source)
    }

    fn needs_sums(&self) -> bool {
        self.join.total().is_some() || self.reads(&ColumnSource::OrderAmount)
    }

    fn matched_lines(
        &self,
        input: &LineInput,
        orders: &OrderRows,
        window: &Window,
    ) -> Result<Vec<MatchedLines>> {
        let mut lines = Vec::new();
        if let LineSource::Child { rows, key } = &input.source {
            let keys = orders.keys(&self.key)?;
            let index = KeyIndex::new(window, &keys);
            for batch in rows.rows(window)? {
                let found = index.find(&key.read(&batch, None)?);
                lines.extend(self.selected_lines(&*input.reader, batch, found)?);
            }
            return Ok(lines);
        }
        let mut offset = 0;
        for batch in &orders.batches {
            let end = offset + batch.num_rows();
            if let LineSource::Array(elements) = &input.source {
                if let Some(own) = elements.of(batch, &|row| orders.is_order(offset + row))? {
                    let parents = own.parents.values().iter();
                    let found = parents.map(|row| offset as u32 + row).collect();
                    lines.extend(self.selected_lines(&*input.reader, own.batch, found)?);
                }
            } else {
                let found = orders.order_of[offset..end].to_vec();
                lines.extend(self.selected_lines(&*input.reader, batch.clone(), found)?);
            }
            offset = end;
        }
        Ok(lines)
    }

    /// `found` has the position of each line's order row.
    fn selected_lines(
        &self,
        reader: &dyn PlanReader,
        batch: RecordBatch,
        mut found: Vec<u32>,
    ) -> Result<Option<MatchedLines>> {
        let rows = reader.read(&batch, matched(&found))?;
        if !rows.selected.has_true() {
            return Ok(None);
        }
        let needs_amounts = self.needs_sums() || self.reads(&ColumnSource::Amount);
        let amount = self.join.amount().filter(|_| needs_amounts);
        let mut amounts = amount.map(|amount| rows.numbers(amount)).transpose()?;
        let selection = Selection::of(&rows.selected);
        if let Selection::Rows(kept) = &selection {
            found = Vec::from_iter(kept.values().iter().map(|row| found[*row as usize]));
            amounts = amounts.map(|amounts| amounts.taken(kept));
        }
        Ok(Some(MatchedLines {
            batch,
            selection,
            orders: UInt32Array::from(found),
            amounts,
        }))
    }

    fn joined(&self, rows: OrderRows, lines: &[MatchedLines]) -> Result<JoinedOrders> {
        let positions = rows.order_of.len();
        let needs_sums = self.needs_sums() && !lines.is_empty();
        let mut has_lines = vec![false; positions];
        let mut sums: Vec<Option<i128>> = vec![None; if needs_sums { positions } else { 0 }];
        for lines in lines {
            let orders: &[u32] = lines.orders.values();
            for order in orders {
                has_lines[*order as usize] = true;
            }
            if let Some(amounts) = lines.amounts.as_ref().filter(|_| needs_sums) {
                for (line, order) in orders.iter().enumerate() {
                    amounts.add_to(line, &mut sums[*order as usize])?;
                }
            }
        }
        let mut gathered = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            let is_time = column.name == self.join.time.as_str();
            let time_rows = rows.time_rows.as_ref().filter(|_| is_time);
            let is_needed = time_rows.is_some() || !lines.is_empty();
            if column.source != ColumnSource::Order || !is_needed {
                gathered.push(None);
                continue;
            }
            let values = concatenated(&rows.batches, &column.name)?;
            gathered.push(Some(match time_rows {
                Some(time_rows) => take(values.as_ref(), time_rows, None)?,
                None => values,
            }));
        }
        Ok(JoinedOrders {
            rows,
            has_lines,
            sums,
            gathered,
        })
    }

    fn line_rows(&self, orders: &JoinedOrders, lines: &MatchedLines) -> Result<RecordBatch> {
        let count = lines.orders.len();
        let mut columns: Vec<(&str, ArrayRef)> = Vec::with_capacity(self.columns.len());
        for (column, gathered) in self.columns.iter().zip(&orders.gathered) {
            let data_type = &column.data_type;
            let values = match (&column.source, gathered, &lines.amounts) {
                (_, Some(gathered), _) => take(gathered.as_ref(), &lines.orders, None)?,
                (ColumnSource::Shared(name) | ColumnSource::Line(name), ..) => {
                    lines.selection.apply(named(&lines.batch, name)?)?
                }
                (ColumnSource::Amount, _, Some(amounts)) => amounts.column(data_type)?,
                (ColumnSource::OrderAmount, ..) => {
                    numbers_at(&lines.orders, data_type, |order| orders.amount(order))?
                }
                (ColumnSource::IsAdjustment, ..) => flags(false, count),
                _ => new_null_array(data_type, count),
            };
            columns.push((column.name.as_str(), values));
        }
        Ok(RecordBatch::try_from_iter(columns)?)
    }

    /// The adjustment lines of the orders in `batch`, or without `lines` the orders themselves. Its
    /// first row has the position `offset`.
    fn own_rows(
        &self,
        orders: &JoinedOrders,
        batch: &RecordBatch,
        offset: usize,
    ) -> Result<Option<RecordBatch>> {
        let mut rows: Vec<u32> = Vec::new();
        let mut differences = Vec::new();
        for position in offset..offset + batch.num_rows() {
            if !orders.rows.is_order(position) {
                continue;
            }
            let difference = orders.difference(position)?;
            let refund = orders.rows.refund(position);
            let is_needed = difference.unwrap_or(0) != 0 || refund.unwrap_or(0) != 0;
            if is_needed || !orders.has_lines[position] {
                rows.push((position - offset) as u32);
                differences.push(difference);
            }
        }
        if rows.is_empty() {
            return Ok(None);
        }
        let count = rows.len();
        let positions = UInt32Array::from_iter_values(rows.iter().map(|row| offset as u32 + row));
        let rows = UInt32Array::from(rows);
        let differences = Numbers::of(differences)?;
        let mut columns: Vec<(&str, ArrayRef)> = Vec::with_capacity(self.columns.len());
        for (column, gathered) in self.columns.iter().zip(&orders.gathered) {
            let data_type = &column.data_type;
            let values = match (&column.source, gathered) {
                (_, Some(gathered)) => take(gathered.as_ref(), &positions, None)?,
                (ColumnSource::Order | ColumnSource::Shared(_), _) => {
                    take(named(batch, &column.name)?.as_ref(), &rows, None)?
                }
                (ColumnSource::Line(_), _) => new_null_array(data_type, count),
                (ColumnSource::Amount, _) => differences.column(data_type)?,
                (ColumnSource::OrderAmount, _) => {
                    numbers_at(&positions, data_type, |order| orders.amount(order))?
                }
                (ColumnSource::OrderRefund, _) => {
                    numbers_at(&positions, data_type, |order| orders.rows.refund(order))?
                }
                (ColumnSource::IsAdjustment, _) => flags(self.lines.is_some(), count),
            };
            columns.push((column.name.as_str(), values));
        }
        Ok(Some(RecordBatch::try_from_iter(columns)?))
    }
}

impl JoinedOrders {
    fn sum(&self, position: usize) -> Option<i128> {
        self.sums.get(position).copied().flatten()
    }

    fn amount(&self, position: usize) -> Option<i128> {
        self.rows.total(position).or(self.sum(position))
    }

    /// The part of an order's total that its lines do not have.
    #[inline]
    fn difference(&self, position: usize) -> Result<Option<i128>> {
        let Some(total) = self.rows.total(position) else {
            return Ok(None);
        };
        let difference = total.checked_sub(self.sum(position).unwrap_or(0));
        difference.map(Some).ok_or_else(not_computable)
    }
}

/// The columns `names` of the derived `table`, whose orders are rows of `parent`.
fn output_columns(
    table: &TableSchema,
    parent: &TableSchema,
    names: &[String],
) -> Result<Vec<OutputColumn>> {
    let schema = stored_schema(table);
    let mut columns = Vec::with_capacity(names.len());
    for name in names {
        let source = match name.as_str() {
            LineJoin::AMOUNT => ColumnSource::Amount,
            LineJoin::ORDER_AMOUNT => ColumnSource::OrderAmount,
            LineJoin::ORDER_REFUND => ColumnSource::OrderRefund,
            LineJoin::IS_ADJUSTMENT => ColumnSource::IsAdjustment,
            name if HIDDEN_COLUMNS.contains(&name) => ColumnSource::Shared(name.to_owned()),
            name => match name.strip_prefix(LineJoin::LINE_PREFIX) {
                Some(own) if parent.column(name).is_none() => ColumnSource::Line(own.to_owned()),
                _ => ColumnSource::Order,
            },
        };
        columns.push(OutputColumn {
            name: name.clone(),
            data_type: schema.field_with_name(name)?.data_type().clone(),
            source,
        });
    }
    Ok(columns)
}

/// Takes the columns by which lines were matched from the lines, which needs no copy.
fn share_key(columns: &mut [OutputColumn], of_orders: &KeyColumns, of_lines: &KeyColumns) {
    let pairs = of_orders.columns.iter().zip(&of_lines.columns);
    let pairs = pairs.filter(|(own, _)| !own.is_compared_as_text);
    let names = pairs.map(|(own, other)| (&own.name, &other.name));
    for (own, other) in names.chain(of_orders.time.iter().zip(&of_lines.time)) {
        if let Some(column) = columns.iter_mut().find(|column| column.name == *own) {
            column.source = ColumnSource::Shared(other.clone());
        }
    }
}

/// The distinct columns of the lines' table that the result and the lines' plan need.
fn line_columns(columns: &[OutputColumn], reader: &dyn PlanReader) -> Vec<String> {
    let mut names = reader.columns();
    for column in columns {
        if let ColumnSource::Shared(name) | ColumnSource::Line(name) = &column.source {
            names.push(name.clone());
        }
    }
    names.sort_unstable();
    names.dedup();
    names
}

fn numbers_at(
    positions: &UInt32Array,
    data_type: &DataType,
    value: impl Fn(usize) -> Option<i128>,
) -> Result<ArrayRef> {
    let values = positions.values().iter().map(|at| value(*at as usize));
    Numbers::of(values.collect())?.column(data_type)
}

fn flags(value: bool, rows: usize) -> ArrayRef {
    let values = if value {
        BooleanBuffer::new_set(rows)
    } else {
        BooleanBuffer::new_unset(rows)
    };
    Arc::new(BooleanArray::new(values, None))
}
