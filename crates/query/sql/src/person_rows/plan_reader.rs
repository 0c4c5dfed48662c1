//! Evaluates a [`LinePlan`] for whole batches, on behalf of the scan of a derived table.
//!
//! Errors quote no value, because a caller's row scope is applied only to that scan's result.

use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, Int64Array, RecordBatch, UInt32Array,
};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, Decimal64Type, Decimal128Type, Int64Type};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use tagma_blocks::{self as blocks, Column, Frame};
use tagma_core::schema::TableSchema;
use tagma_core::segment::{LinePlan, Node, RowQuery, RowSource};

use super::error::Error;
use super::formula::{Condition, Formula};
use super::pruning::needed;
use super::references::References;
use super::row_exprs::RowExprs;
use crate::tables::TableAt;

/// The first number with more than 38 digits.
const NUMBER_END: u128 = 10_u128.pow(38);

/// The source and the conditions of a plan, with its reference tables in memory.
pub(crate) struct PlanReader {
    source: RowSource,
    query: RowQuery,
    condition: Condition,
    /// It has all columns of the source.
    exprs: Mutex<RowExprs>,
}

/// A batch, and the rows of it that a plan selects.
pub(crate) struct PlanRows<'p> {
    exprs: &'p Mutex<RowExprs>,
    frame: Frame,
    pub(crate) selected: BooleanBuffer,
}

/// Numbers without their scale.
pub(crate) enum Numbers {
    Narrow(Int64Array),
    Wide(Decimal128Array),
}

impl PlanReader {
    /// `tables` include the plan's reference tables.
    pub(crate) async fn open(
        context: &Arc<TaskContext>,
        plan: &LinePlan,
        tables: &[TableAt],
    ) -> Result<Self> {
        let ([source], [query]) = (plan.rows.sources.as_slice(), plan.rows.queries.as_slice())
        else {
            return Err(scan_error(Error::Shape("a line plan has several parts")));
        };
        let references = References::load(context, source, tables).await;
        let mut exprs = RowExprs::new(source, &references.map_err(scan_error)?);
        for place in 0..source.columns.len() {
            exprs.column(place).map_err(scan_error)?;
        }
        let condition = exprs.selection(&query.tests, &query.checks);
        Ok(Self {
            source: source.clone(),
            query: query.clone(),
            condition: condition.map_err(scan_error)?,
            exprs: Mutex::new(exprs),
        })
    }

    pub(crate) fn table(&self) -> &TableSchema {
        &self.source.table
    }

    /// The columns that [`Self::read`] needs besides `oneid`. Names may repeat.
    pub(crate) fn columns(&self) -> Vec<String> {
        let time = self.source.time_column().map(|column| &column.name);
        let names = self.source.stored_columns().chain(time);
        names.map(ToString::to_string).collect()
    }

    /// A condition that is TRUE for all selected rows, by which a scan may skip others.
    pub(crate) fn pruning(&self) -> Option<Expr> {
        needed(&self.source, &[&self.query])
    }

    /// Selects among the `candidates` of `stored`.
    pub(crate) fn read(
        &self,
        stored: &RecordBatch,
        candidates: BooleanBuffer,
    ) -> Result<PlanRows<'_>> {
        let exprs = self.exprs.lock().unwrap_or_else(PoisonError::into_inner);
        let people = blocks::Numbers::constant(0, stored.num_rows());
        let frame = exprs.frame(people, Some(stored)).map_err(scan_error)?;
        let mut selected = candidates;
        let tested = self.condition.tests.iter();
        for formula in tested.chain(&self.condition.checks) {
            selected = &selected & &values_of(formula, &frame, &selected)?.true_rows();
        }
        Ok(PlanRows {
            exprs: &self.exprs,
            frame,
            selected,
        })
    }
}

impl PlanRows<'_> {
    /// The selected rows for which `condition` is TRUE.
    pub(crate) fn passing(&self, condition: &Node) -> Result<BooleanBuffer> {
        Ok(&self.selected & &self.values(condition)?.true_rows())
    }

    /// The values of a numeric node for all rows; arbitrary unless a row is selected.
    pub(crate) fn numbers(&self, node: &Node) -> Result<Numbers> {
        let column = self.values(node)?;
        if let Some(numbers) = column.numbers() {
            let values = Int64Array::new(numbers.values(), column.nulls.clone());
            return Ok(Numbers::Narrow(values));
        }
        Ok(
            match column.to_arrow()?.as_primitive_opt::<Decimal128Type>() {
                Some(wide) => Numbers::Wide(wide.clone()),
                // A bare NULL.
                None => Numbers::Narrow(Int64Array::new_null(column.rows())),
            },
        )
    }

    fn values(&self, node: &Node) -> Result<Column> {
        let mut exprs = self.exprs.lock().unwrap_or_else(PoisonError::into_inner);
        let formula = exprs.formula(node).map_err(scan_error)?;
        values_of(&formula, &self.frame, &self.selected)
    }
}

/// The values of `formula`, which may fail only for rows that are not `selected`.
fn values_of(formula: &Formula, frame: &Frame, selected: &BooleanBuffer) -> Result<Column> {
    let mut has_failed = false;
    let values = formula.evaluate(frame, &mut |row, _| has_failed |= selected.value(row));
    if has_failed {
        return Err(not_computable());
    }
    values.map_err(scan_error)
}

impl Numbers {
    /// The values, with 64 bits if all of them fit.
    pub(crate) fn of(values: Vec<Option<i128>>) -> Result<Self> {
        let mut known = values.iter().flatten();
        if known.clone().all(|value| i64::try_from(*value).is_ok()) {
            let narrow = values.iter().map(|value| value.map(|value| value as i64));
            return Ok(Self::Narrow(narrow.collect()));
        }
        if known.any(|value| value.unsigned_abs() >= NUMBER_END) {
            return Err(not_computable());
        }
        Ok(Self::Wide(Decimal128Array::from(values)))
    }

    #[inline]
    pub(crate) fn get(&self, row: usize) -> Option<i128> {
        match self {
            Self::Narrow(values) => values.is_valid(row).then(|| values.value(row).into()),
            Self::Wide(values) => values.is_valid(row).then(|| values.value(row)),
        }
    }

    /// Adds the value of `row` to `sum`, which stays `None` until there is one.
    #[inline]
    pub(crate) fn add_to(&self, row: usize, sum: &mut Option<i128>) -> Result<()> {
        if let Some(value) = self.get(row) {
            let total = sum.unwrap_or(0).checked_add(value);
            *sum = Some(total.ok_or_else(not_computable)?);
        }
        Ok(())
    }

    /// The values of `rows`.
    pub(crate) fn taken(&self, rows: &UInt32Array) -> Self {
        let rows = rows.values().iter().map(|row| *row as usize);
        match self {
            Self::Narrow(values) if values.null_count() == 0 => Self::Narrow(
                Int64Array::from_iter_values(rows.map(|row| values.value(row))),
            ),
            Self::Narrow(values) => {
                let value = |row: usize| values.is_valid(row).then(|| values.value(row));
                Self::Narrow(rows.map(value).collect())
            }
            Self::Wide(_) => Self::Wide(rows.map(|row| self.get(row)).collect()),
        }
    }

    /// A column of integers or decimals, or the compact form of one.
    pub(crate) fn column(&self, data_type: &DataType) -> Result<ArrayRef> {
        Ok(match (self, data_type) {
            (Self::Narrow(values), DataType::Decimal128(digits, scale)) => {
                let decimals = values.reinterpret_cast::<Decimal64Type>();
                Arc::new(decimals.with_data_type(DataType::Decimal64(*digits, *scale)))
            }
            (Self::Wide(values), DataType::Decimal128(..)) => {
                Arc::new(values.clone().with_data_type(data_type.clone()))
            }
            (Self::Narrow(values), _) => Arc::new(values.clone()),
            (Self::Wide(values), _) => {
                let narrow = |value: i128| i64::try_from(value).map_err(|_| not_computable());
                Arc::new(values.try_unary::<_, Int64Type, DataFusionError>(narrow)?)
            }
        })
    }
}

/// The error for a condition or an amount that has no value, such as after an overflow.
pub(crate) fn not_computable() -> DataFusionError {
    DataFusionError::Execution(
        "a condition or an amount of an order cannot be computed: check the event's source for \
         a division by zero or a number that is too large"
            .into(),
    )
}

fn scan_error(error: Error) -> DataFusionError {
    match error {
        Error::Read(error) => error,
        Error::Evaluate(_) | Error::Path(_) | Error::Row(_) => not_computable(),
        other => DataFusionError::External(Box::new(other)),
    }
}
