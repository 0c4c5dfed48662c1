//! Adds to each row what the same person's rows with the same key say about its order.
//!
//! The rows are indexed, and the other table is matched against them. Refunds are few, so that
//! table's keys and conditions are mostly not evaluated. A small table has all months in one
//! section, so its rows are first selected by their time.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, UInt32Array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::take;
use arrow::datatypes::DataType;
use datafusion::common::Result;
use tagma_blocks::mask_where;
use tagma_core::Value;
use tagma_core::business_event::OrderKeys;
use tagma_core::schema::{Name, OrderFacts, TableSchema};
use tagma_core::segment::{Node, NodeKind};

use super::columns::{named, plain};
use super::index::{KeyIndex, Matches, NO_MATCH};
use super::key_hashes::order_hashes;
use super::keys::KeyColumns;
use super::operator::{Operator, OperatorBuilder, TableRequest, misfit};
use super::plan_reader::{Numbers, PlanReader};
use super::window::Window;
use crate::arrow_types::{ONEID, column_data_type};
use crate::columns::numbers;
use crate::run::Bounds;
use crate::tables::rows_within;

/// The rows of a table with their facts.
pub(super) struct FactJoin {
    rows: Operator,
    /// The time column, if only the rows within these bounds are needed.
    times: Option<(Name, Bounds)>,
    /// Those of which a column is requested.
    facts: Vec<Fact>,
}

struct Fact {
    prefix: Name,
    /// The columns of the rows that have the order's key.
    key: Vec<Name>,
    /// The type of the amount column, if it is requested.
    amount_type: Option<DataType>,
    /// As in [`OrderFacts`].
    present: OrderKeys,
    counted: OrderKeys,
    rows: Option<OrderRows>,
}

/// The rows of the same person that a fact is computed from.
struct OrderRows {
    own_key: KeyColumns,
    other_key: KeyColumns,
    other: Operator,
    reader: Box<dyn PlanReader>,
    counts: Node,
    /// `None` if the plan has none, or it is not requested.
    amount: Option<Node>,
}

/// The facts of a window, by the position of the first row with each key.
#[derive(Default)]
struct FactValues {
    is_present: Vec<bool>,
    counts: Vec<bool>,
    /// Empty if no amount is computed.
    sums: Vec<Option<i128>>,
}

impl FactJoin {
    /// `table` is the derived table.
    pub(super) async fn open(
        builder: &mut OperatorBuilder,
        table: &TableSchema,
        rows: &TableSchema,
        facts: &[OrderFacts],
        mut request: TableRequest,
    ) -> Result<Self> {
        let mut opened = Vec::new();
        for fact in facts {
            let names = column_names(&fact.prefix);
            if !request.names.iter().any(|name| names.contains(name)) {
                continue;
            }
            let [_, _, amount] = &names;
            let amount = table
                .column(amount)
                .filter(|_| request.names.contains(amount));
            let amount_type = amount.map(|column| column_data_type(column.column_type));
            let fact = Fact::open(builder, rows, fact, amount_type).await?;
            request.names.retain(|name| !names.contains(name));
            request.names.extend(fact.key.iter().map(Name::to_string));
            opened.push(fact);
        }
        let times = rows.time.clone().zip(request.times);
        if let Some((time, _)) = &times {
            request.names.push(time.to_string());
        }
        Ok(Self {
            rows: builder.open(rows, request).await?,
            times,
            facts: opened,
        })
    }

    pub(super) fn rows(&self, window: &Window) -> Result<Vec<RecordBatch>> {
        let mut batches = self.rows.rows(window)?;
        if let Some((time, bounds)) = &self.times {
            for batch in &mut batches {
                *batch = rows_within(batch, time.as_str(), *bounds)?;
            }
            batches.retain(|batch| batch.num_rows() > 0);
        }
        if !batches.is_empty() {
            for fact in &self.facts {
                batches = fact.added_to(&batches, window)?;
            }
        }
        Ok(batches)
    }
}

fn column_names(prefix: &Name) -> [String; 3] {
    let suffixes = [OrderFacts::PRESENT, OrderFacts::COUNTS, OrderFacts::AMOUNT];
    suffixes.map(|suffix| format!("{prefix}{suffix}"))
}

/// These `rows` of those columns of `batch` that are among `names`.
fn taken(batch: &RecordBatch, names: &[String], rows: &UInt32Array) -> Result<RecordBatch> {
    let mut columns = Vec::with_capacity(names.len());
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        if names.contains(field.name()) {
            columns.push((field.name(), take(column.as_ref(), rows, None)?));
        }
    }
    Ok(RecordBatch::try_from_iter(columns)?)
}

impl Fact {
    async fn open(
        builder: &mut OperatorBuilder,
        table: &TableSchema,
        fact: &OrderFacts,
        amount_type: Option<DataType>,
    ) -> Result<Self> {
        let (own, others): (Vec<Name>, Vec<Name>) = fact.on.iter().cloned().unzip();
        let mut rows = None;
        if let Some(plan) = &fact.orders {
            let [counts, amount] = plan.values.as_slice() else {
                return Err(misfit(table, "has a fact without its values"));
            };
            let reader = builder.reader(plan).await?;
            let other_key = KeyColumns::new(reader.table(), &others, table, &own);
            let request = TableRequest {
                names: [reader.columns(), other_key.names()].concat(),
                times: None,
                filters: Vec::from_iter(reader.pruning()),
            };
            let other = builder.open(reader.table(), request).await?;
            let has_amount = amount_type.is_some() && amount.kind != NodeKind::Literal(Value::Null);
            rows = Some(OrderRows {
                own_key: KeyColumns::new(table, &own, reader.table(), &others),
                other_key,
                other,
                reader,
                counts: counts.clone(),
                amount: has_amount.then(|| amount.clone()),
            });
        }
        Ok(Self {
            prefix: fact.prefix.clone(),
            key: own,
            amount_type,
            present: fact.present.clone(),
            counted: fact.counted.clone(),
            rows,
        })
    }

    fn added_to(&self, batches: &[RecordBatch], window: &Window) -> Result<Vec<RecordBatch>> {
        let (values, positions) = match &self.rows {
            Some(rows) => rows.search(batches, window)?,
            None => {
                let unmatched = |batch: &RecordBatch| vec![NO_MATCH; batch.num_rows()];
                (
                    FactValues::default(),
                    batches.iter().map(unmatched).collect(),
                )
            }
        };
        let [present, counts, amount] = column_names(&self.prefix);
        let mut extended = Vec::with_capacity(batches.len());
        for (batch, firsts) in batches.iter().zip(&positions) {
            let hashes = self.hashes(batch)?;
            let flags = |flags: &[bool], listed: &OrderKeys| -> ArrayRef {
                let is_set = |first: u32| first != NO_MATCH && flags[first as usize];
                let mut mask = mask_where(firsts.as_slice(), is_set);
                if !listed.is_empty() {
                    let is_listed =
                        |row: usize| hashes[row].is_some_and(|own| listed.contains(own));
                    mask = &mask | &BooleanBuffer::collect_bool(hashes.len(), is_listed);
                }
                Arc::new(BooleanArray::new(mask, None))
            };
            let mut columns: Vec<(&String, ArrayRef)> = Vec::new();
            for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
                columns.push((field.name(), Arc::clone(column)));
            }
            columns.push((&present, flags(&values.is_present, &self.present)));
            columns.push((&counts, flags(&values.counts, &self.counted)));
            if let Some(data_type) = &self.amount_type {
                let sum = |first: &u32| values.sums.get(*first as usize).copied().flatten();
                let sums = Numbers::of(firsts.iter().map(sum).collect())?;
                columns.push((&amount, sums.column(data_type)?));
            }
            extended.push(RecordBatch::try_from_iter(columns)?);
        }
        Ok(extended)
    }

    /// The hash of each row's key; nothing if no order is listed.
    fn hashes(&self, batch: &RecordBatch) -> Result<Vec<Option<u64>>> {
        if self.present.is_empty() {
            return Ok(Vec::new());
        }
        let columns = self
            .key
            .iter()
            .map(|name| plain(named(batch, name.as_str())?));
        Ok(order_hashes(&columns.collect::<Result<Vec<_>>>()?)?)
    }
}

impl OrderRows {
    /// The facts of a window, and for each row of `batches` its position among them.
    fn search(
        &self,
        batches: &[RecordBatch],
        window: &Window,
    ) -> Result<(FactValues, Vec<Vec<u32>>)> {
        let mut keys = Vec::with_capacity(batches.len());
        for batch in batches {
            keys.push(self.own_key.read(batch, None)?);
        }
        let index = KeyIndex::new(window, &keys);
        let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
        let values = self.values(&index, rows, window)?;
        Ok((values, keys.iter().map(|keys| index.find(keys)).collect()))
    }

    /// `rows` is the number of positions in `index`.
    fn values(&self, index: &KeyIndex<'_>, rows: usize, window: &Window) -> Result<FactValues> {
        let mut values = FactValues {
            is_present: vec![false; rows],
            counts: vec![false; rows],
            sums: vec![None; if self.amount.is_some() { rows } else { 0 }],
        };
        let people = index.people();
        let read_columns = [self.reader.columns(), vec![ONEID.to_owned()]].concat();
        for batch in self.other.rows(window)? {
            let of_people = people.mask(numbers(&batch, ONEID)?.values());
            let keys = self.other_key.read(&batch, Some(&of_people))?;
            let Matches { rows, firsts } = index.matches(&keys);
            if rows.is_empty() {
                continue;
            }
            // The reader evaluates its conditions for all rows of a batch.
            let batch = taken(&batch, &read_columns, &UInt32Array::from(rows))?;
            let all = BooleanBuffer::new_set(firsts.len());
            let mut other = self.reader.read(&batch, all)?;
            for row in other.selected.set_indices() {
                values.is_present[firsts[row] as usize] = true;
            }
            other.selected = other.passing(&self.counts)?;
            let amounts = self.amount.as_ref().map(|amount| other.numbers(amount));
            let amounts = amounts.transpose()?;
            for row in other.selected.set_indices() {
                let first = firsts[row] as usize;
                values.counts[first] = true;
                if let Some(amounts) = &amounts {
                    amounts.add_to(row, &mut values.sums[first])?;
                }
            }
        }
        Ok(values)
    }
}
