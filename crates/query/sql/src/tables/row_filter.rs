//! A filter inside a scan. It compares a dictionary's strings once, and converts only the matching
//! rows from the compact types to the stored ones.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Decimal128Array, DictionaryArray, Int32Array,
    RecordBatch, RecordBatchOptions, UInt32Array, new_null_array,
};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{filter, take};
use arrow::datatypes::{
    DataType, Decimal64Type, Field, Int32Type, Int64Type, Schema, SchemaRef,
    TimestampMicrosecondType,
};
use datafusion::common::cast::as_boolean_array;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{
    BinaryExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, Literal, NotExpr,
};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{PhysicalExpr, conjunction, split_conjunction};

use super::exec::ShardScan;
use super::section_rows::copied;
use crate::person_rows::mask_where;
use crate::run::{Bounds, plain_type, widened};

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
    /// Exactly the integers or timestamps that pass, if the predicate only bounds them.
    range: Option<Bounds>,
}

impl Condition {
    /// The conjuncts of `predicate` over the output of `scan`; `None` unless all are conditions.
    pub(super) fn all(predicate: &Expression, scan: &ShardScan) -> Option<Vec<Self>> {
        let mut all: Vec<Self> = Vec::new();
        for conjunct in split_conjunction(predicate) {
            let next = Self::new(conjunct, scan)?;
            if !all.iter_mut().any(|earlier| earlier.absorb(&next)) {
                all.push(next);
            }
        }
        Some(all)
    }

    /// Adds `other` to this condition if both bound the same column, which is then read once.
    fn absorb(&mut self, other: &Self) -> bool {
        let ranges = self.range.zip(other.range);
        let Some((own, range)) = ranges.filter(|_| self.column == other.column) else {
            return false;
        };
        self.range = Some(Bounds {
            min: own.min.max(range.min),
            max: own.max.min(range.max),
        });
        self.predicate = conjunction([&self.predicate, &other.predicate].map(Arc::clone));
        true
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
            range: range_of(predicate),
        })
    }

    /// For which of the `stored` values it is true.
    fn test(&self, stored: &ArrayRef, scan: &ShardScan) -> Result<BooleanBuffer> {
        if let Some(passing) = self.range.and_then(|range| within(stored, range)) {
            return Ok(passing);
        }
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

/// The values that pass `predicate`, if it compares a column with an integer or a timestamp.
fn range_of(predicate: &Expression) -> Option<Bounds> {
    let comparison = predicate.downcast_ref::<BinaryExpr>()?;
    comparison.left().downcast_ref::<Column>()?;
    let value = match comparison.right().downcast_ref::<Literal>()?.value() {
        ScalarValue::Int64(value) | ScalarValue::TimestampMicrosecond(value, _) => (*value)?,
        _ => return None,
    };
    let (min, max) = match comparison.op() {
        Operator::Lt => (i64::MIN, value.checked_sub(1)?),
        Operator::LtEq => (i64::MIN, value),
        Operator::Gt => (value.checked_add(1)?, i64::MAX),
        Operator::GtEq => (value, i64::MAX),
        _ => return None,
    };
    Some(Bounds { min, max })
}

/// Which of the `stored` values are in `range`; `None` unless they are integers or timestamps.
fn within(stored: &ArrayRef, range: Bounds) -> Option<BooleanBuffer> {
    let values: &[i64] = match stored.as_primitive_opt::<Int64Type>() {
        Some(integers) => integers.values(),
        None => stored
            .as_primitive_opt::<TimestampMicrosecondType>()?
            .values(),
    };
    if range.min > range.max {
        return Some(BooleanBuffer::new_unset(values.len()));
    }
    let width = range.max.abs_diff(range.min);
    let passing = mask_where(values, |value| {
        value.wrapping_sub(range.min).cast_unsigned() <= width
    });
    Some(match stored.nulls() {
        Some(nulls) => &passing & nulls.inner(),
        None => passing,
    })
}

/// The `rows` of `column`, which are the set bits of `mask`. Short decimals may be widened.
///
/// Arrow's filter calls `memcpy` for each run of rows. Runs are mostly short, so that only pays for
/// strings.
fn gathered(column: &ArrayRef, mask: &BooleanBuffer, rows: &UInt32Array) -> Result<ArrayRef> {
    if *column.data_type() == DataType::Utf8 {
        return Ok(filter(
            column.as_ref(),
            &BooleanArray::new(mask.clone(), None),
        )?);
    }
    let narrow = column.as_primitive_opt::<Decimal64Type>();
    let Some(narrow) = narrow.filter(|own| own.null_count() == 0) else {
        return Ok(take(column.as_ref(), rows, None)?);
    };
    let values: &[i64] = narrow.values();
    let wide = rows
        .values()
        .iter()
        .map(|row| i128::from(values[*row as usize]));
    let wide = Decimal128Array::from(Vec::from_iter(wide));
    Ok(Arc::new(
        wide.with_data_type(plain_type(column.data_type())),
    ))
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
        let passes = self.passes.as_slice();
        // The code of a NULL may be any number.
        let passing = mask_where(numbers, |code| passes.get(code as usize) == Some(&true));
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
        let matching = self.matching(batch)?;
        let count = matching.count_set_bits();
        // `None` if all rows match.
        let rows = (count < batch.num_rows()).then(|| {
            let mut rows: Vec<u32> = Vec::with_capacity(count);
            rows.extend(matching.set_indices_u32());
            UInt32Array::from(rows)
        });
        let mut fields = Vec::new();
        let mut columns = Vec::new();
        for (position, field) in self.kept.fields().iter().enumerate() {
            let mut column = Arc::clone(named(batch, field.name())?);
            if let Some(rows) = &rows {
                column = gathered(&column, &matching, rows)?;
            }
            let is_dictionary = matches!(column.data_type(), DataType::Dictionary(..));
            if self.coded != Some(position) {
                column = match widened(column.as_ref())? {
                    Some(wide) => wide,
                    None if rows.is_none() => copied(&column)?,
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
        let options = RecordBatchOptions::new().with_row_count(Some(count));
        Ok(RecordBatch::try_new_with_options(
            schema, columns, &options,
        )?)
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

#[cfg(test)]
mod tests {
    use arrow::array::{Decimal64Array, Int64Array};

    use super::*;

    #[test]
    fn a_range_includes_its_ends_and_no_null() {
        let numbers = [9, i64::MIN, -1, 0, 5, i64::MAX].map(Some);
        let numbers = Int64Array::from_iter(numbers.into_iter().chain([None]));
        let numbers: ArrayRef = Arc::new(numbers.slice(1, 6));
        let passing = |min, max| {
            let mask = within(&numbers, Bounds { min, max }).expect("integers");
            Vec::from_iter(mask.set_indices())
        };
        assert_eq!(passing(-1, 5), [1, 2, 3]);
        assert_eq!(passing(i64::MIN, -1), [0, 1]);
        assert_eq!(passing(i64::MIN, i64::MAX), [0, 1, 2, 3, 4]);
        assert!(passing(5, 0).is_empty());
    }

    #[test]
    fn gathered_decimals_keep_their_values_and_type() {
        let mask = BooleanBuffer::from(vec![true, false, true]);
        let rows = UInt32Array::from(vec![0, 2]);
        for last in [Some(-7_i64), None] {
            let narrow = Decimal64Array::from(vec![Some(1), Some(250), Some(3), last]);
            let narrow = narrow.with_data_type(DataType::Decimal64(12, 2));
            let narrow: ArrayRef = Arc::new(narrow.slice(1, 3));
            let found = gathered(&narrow, &mask, &rows).expect("gathers");
            let found = widened(found.as_ref()).expect("widens").unwrap_or(found);
            let expected = Decimal128Array::from(vec![Some(250), last.map(i128::from)]);
            let expected = expected.with_data_type(DataType::Decimal128(12, 2));
            assert_eq!(found.to_data(), expected.to_data());
        }
    }
}
