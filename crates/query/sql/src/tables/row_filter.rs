//! A filter inside a scan. It compares a dictionary's strings once, and converts only the matching
//! rows from the compact types to the stored ones.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, DictionaryArray, Int32Array, RecordBatch,
    RecordBatchOptions, new_null_array,
};
use arrow::buffer::BooleanBuffer;
use arrow::compute::FilterBuilder;
use arrow::datatypes::{DataType, Field, Int32Type, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{
    BinaryExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, Literal, NotExpr,
};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{PhysicalExpr, split_conjunction};

use super::exec::ShardScan;
use super::section_rows::copied;
use crate::run::widened;

type Expression = Arc<dyn PhysicalExpr>;

/// A condition on one column. It has no error for any value, so it may see the strings of a
/// dictionary that belong to no visible row.
#[derive(Debug, Clone)]
pub(super) struct Condition {
    /// The number of the exposed column.
    column: usize,
    /// Reads a batch with `schema`, which has only that column.
    predicate: Expression,
    schema: SchemaRef,
}

impl Condition {
    /// The conjuncts of `predicate` over the output of `scan`; `None` unless all are conditions.
    pub(super) fn all(predicate: &Expression, scan: &ShardScan) -> Option<Vec<Self>> {
        let conjuncts = split_conjunction(predicate).into_iter();
        conjuncts.map(|one| Self::new(one, scan)).collect()
    }

    fn new(predicate: &Expression, scan: &ShardScan) -> Option<Self> {
        let columns = Vec::from_iter(collect_columns(predicate));
        let [read] = columns.as_slice() else {
            return None;
        };
        if predicate.exists(|part| Ok(!is_infallible(part))).ok()? {
            return None;
        }
        let first: Expression = Arc::new(Column::new(read.name(), 0));
        let moved = Arc::clone(predicate).transform_up(|part| {
            Ok(if part.is::<Column>() {
                Transformed::yes(Arc::clone(&first))
            } else {
                Transformed::no(part)
            })
        });
        let column = scan.projection[read.index()];
        Some(Self {
            column,
            predicate: moved.ok()?.data,
            schema: Arc::new(scan.exposure.schema.project(&[column]).ok()?),
        })
    }

    /// For which of the `stored` values it is true.
    fn test(&self, stored: &ArrayRef, scan: &ShardScan) -> Result<BooleanBuffer> {
        let plain = widened(stored.as_ref())?.unwrap_or_else(|| Arc::clone(stored));
        let data_type = self.schema.field(0).data_type();
        let values = scan.exposure.convert(&plain, self.column, data_type)?;
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), vec![values])?;
        let results = self.predicate.evaluate(&batch)?.into_array(stored.len())?;
        let results = as_boolean_array(&results)?;
        Ok(match results.nulls() {
            Some(nulls) => results.values() & nulls.inner(),
            None => results.values().clone(),
        })
    }
}

/// Whether this node of a condition is cheap, and has no error for any value.
pub(crate) fn is_infallible(part: &Expression) -> bool {
    use Operator::{And, Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, NotEq, Or};
    if let Some(binary) = part.downcast_ref::<BinaryExpr>() {
        return matches!(
            binary.op(),
            And | Or | Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom
        );
    }
    part.is::<Column>()
        || part.is::<Literal>()
        || part.is::<InListExpr>()
        || part.is::<IsNullExpr>()
        || part.is::<IsNotNullExpr>()
        || part.is::<NotExpr>()
}

/// The results of a condition for the strings of one dictionary.
struct DictionaryResults {
    strings: ArrayRef,
    passes: Vec<bool>,
    null_passes: bool,
}

impl DictionaryResults {
    fn new(strings: &ArrayRef, condition: &Condition, scan: &ShardScan) -> Result<Self> {
        let null = new_null_array(strings.data_type(), 1);
        Ok(Self {
            strings: Arc::clone(strings),
            passes: condition.test(strings, scan)?.iter().collect(),
            null_passes: condition.test(&null, scan)?.value(0),
        })
    }

    fn test(&self, codes: &Int32Array) -> BooleanBuffer {
        let numbers: &[i32] = codes.values();
        // The code of a NULL may be any number.
        let passes = |row: usize| self.passes.get(numbers[row] as usize) == Some(&true);
        let passing = BooleanBuffer::collect_bool(numbers.len(), passes);
        match codes.nulls() {
            Some(nulls) if self.null_passes => &passing | &!nulls.inner(),
            Some(nulls) => &passing & nulls.inner(),
            None => passing,
        }
    }
}

/// Whether two arrays have the same buffers, and so the same strings under the same codes.
pub(crate) fn is_same_dictionary(left: &ArrayRef, right: &ArrayRef) -> bool {
    Arc::ptr_eq(left, right) || left.to_data().ptr_eq(&right.to_data())
}

/// Applies the conditions of a scan to one stream of its stored rows.
pub(super) struct RowFilter {
    scan: Arc<ShardScan>,
    /// The stored columns to return.
    kept: SchemaRef,
    /// The position among them of a text column that is returned as a dictionary.
    coded: Option<usize>,
    /// For each condition, those of its last dictionary.
    results: Vec<Option<DictionaryResults>>,
}

impl RowFilter {
    pub(super) fn new(scan: &Arc<ShardScan>, kept: &SchemaRef, coded: Option<usize>) -> Self {
        Self {
            scan: Arc::clone(scan),
            kept: Arc::clone(kept),
            coded,
            results: scan.conditions.iter().map(|_| None).collect(),
        }
    }

    /// The kept columns of the matching rows.
    pub(super) fn apply(&mut self, batch: &RecordBatch) -> Result<RecordBatch> {
        let matching = BooleanArray::new(self.matching(batch)?, None);
        let filter = FilterBuilder::new(&matching).optimize().build();
        let mut fields = Vec::new();
        let mut columns = Vec::new();
        for (position, field) in self.kept.fields().iter().enumerate() {
            let mut column = filter.filter(named(batch, field.name())?.as_ref())?;
            let is_dictionary = matches!(column.data_type(), DataType::Dictionary(..));
            if self.coded != Some(position) {
                column = match widened(column.as_ref())? {
                    Some(wide) => wide,
                    None if filter.count() == batch.num_rows() => copied(&column)?,
                    None => column,
                };
            } else if !is_dictionary {
                let texts = column.as_string::<i32>();
                column = Arc::new(DictionaryArray::<Int32Type>::from_iter(texts));
            }
            fields.push(Field::clone(field).with_data_type(column.data_type().clone()));
            columns.push(column);
        }
        let schema = Arc::new(Schema::new(fields));
        let rows = RecordBatchOptions::new().with_row_count(Some(filter.count()));
        Ok(RecordBatch::try_new_with_options(schema, columns, &rows)?)
    }

    fn matching(&mut self, batch: &RecordBatch) -> Result<BooleanBuffer> {
        let scan = self.scan.as_ref();
        let mut matching = BooleanBuffer::new_set(batch.num_rows());
        for (condition, last) in scan.conditions.iter().zip(&mut self.results) {
            let column = named(batch, &scan.exposure.columns[condition.column].source)?;
            let Some(coded) = column.as_dictionary_opt::<Int32Type>() else {
                matching = &matching & &condition.test(column, scan)?;
                continue;
            };
            let results = match last.take() {
                Some(known) if is_same_dictionary(&known.strings, coded.values()) => known,
                _ => DictionaryResults::new(coded.values(), condition, scan)?,
            };
            matching = &matching & &results.test(coded.keys());
            *last = Some(results);
        }
        Ok(matching)
    }
}

fn named<'b>(batch: &'b RecordBatch, name: &str) -> Result<&'b ArrayRef> {
    Ok(batch.column(batch.schema_ref().index_of(name)?))
}
