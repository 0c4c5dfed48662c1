//! `PlanReader`: the conditions and amounts of a [`LinePlan`], as the order scan sees them.
//!
//! They may look up reference tables, which are read as blocks by a scan of their own. So the
//! implementation is in `person_rows`, and the scan finds it in the runtime.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, Int64Array, RecordBatch, UInt32Array,
};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, Decimal64Type, Decimal128Type, Int64Type};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::future::BoxFuture;
use tagma_blocks::{Column, Frame};
use tagma_core::schema::TableSchema;
use tagma_core::segment::{LinePlan, Node};

use crate::runtime::Extension;
use crate::tables::TableAt;

/// The first number with more than 38 digits.
const NUMBER_END: u128 = 10_u128.pow(38);

/// Evaluates a plan for whole batches of its table.
pub(crate) trait PlanReader: Send + Sync {
    fn table(&self) -> &TableSchema;

    /// The columns that [`Self::read`] needs besides `oneid`. Names may repeat.
    fn columns(&self) -> Vec<String>;

    /// A condition that is TRUE for all selected rows, by which a scan may skip others.
    fn pruning(&self) -> Option<Expr>;

    /// Selects among the `candidates` of `stored`.
    fn read(&self, stored: &RecordBatch, candidates: BooleanBuffer) -> Result<PlanRows<'_>>;

    /// The values of `node` for all of `rows`; arbitrary unless a row is selected.
    fn values(&self, rows: &PlanRows<'_>, node: &Node) -> Result<Column>;
}

/// A reader that is loading its reference tables.
pub(crate) type OpeningReader<'a> = BoxFuture<'a, Result<Box<dyn PlanReader>>>;

/// Makes the reader of a plan, from tables that include its reference tables.
#[derive(Debug)]
pub(crate) struct PlanReaders {
    pub(crate) open:
        for<'a> fn(&'a Arc<TaskContext>, &'a LinePlan, &'a [TableAt]) -> OpeningReader<'a>,
}

impl Extension for PlanReaders {}

/// A batch, and the rows of it that a plan selects.
pub(crate) struct PlanRows<'p> {
    pub(crate) reader: &'p dyn PlanReader,
    pub(crate) frame: Frame,
    pub(crate) selected: BooleanBuffer,
}

/// Numbers without their scale.
pub(crate) enum Numbers {
    Narrow(Int64Array),
    Wide(Decimal128Array),
}

impl PlanRows<'_> {
    /// The selected rows for which `condition` is TRUE.
    pub(crate) fn passing(&self, condition: &Node) -> Result<BooleanBuffer> {
        Ok(&self.selected & &self.reader.values(self, condition)?.true_rows())
    }

    /// The values of a numeric node for all rows; arbitrary unless a row is selected.
    pub(crate) fn numbers(&self, node: &Node) -> Result<Numbers> {
        let column = self.reader.values(self, node)?;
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
