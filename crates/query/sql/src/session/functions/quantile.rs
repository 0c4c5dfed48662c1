//! `quantile(x, q)`: the smallest v with count(≤ v) ≥ max(1, ⌈q·n⌉) over the n values that are
//! there. One of them, exactly, whatever the order of rows.
//!
//! All values of a group are held, and told to the memory pool.

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, new_empty_array};
use arrow::compute::{SortOptions, concat, is_not_null, sort_limit};
use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::common::{DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::{AggregateOrderSensitivity, format_state_name};
use datafusion::logical_expr::{
    Accumulator, AggregateUDFImpl, ColumnarValue, Signature, Volatility,
};
use std::sync::Arc;
use tagma_core::number::power_of_ten;

use crate::limits::Stop;
use crate::session::{Family, family};

const SHARE: &str =
    "the second argument of quantile must be a number from 0 to 1, as in quantile(x, 0.5)";

/// The aggregate.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Quantile {
    signature: Signature,
    /// As a window function it is computed anew for each row.
    stop: Stop,
}

impl Quantile {
    pub(super) fn new(stop: Stop) -> Self {
        let signature = Signature::user_defined(Volatility::Immutable);
        Self { signature, stop }
    }
}

/// A share of all values, as the fraction that was written.
#[derive(Debug, Clone, Copy)]
struct Share {
    numerator: u128,
    denominator: u128,
}

impl Share {
    fn of(value: &ScalarValue) -> Option<Self> {
        let (numerator, scale) = match value {
            ScalarValue::Int64(Some(whole)) => (i128::from(*whole), 0),
            ScalarValue::Decimal128(Some(unscaled), _, scale) => (*unscaled, scale.unsigned_abs()),
            _ => return None,
        };
        let denominator = power_of_ten(scale.into())?.unsigned_abs();
        let numerator = u128::try_from(numerator).ok()?;
        (numerator <= denominator).then_some(Self {
            numerator,
            denominator,
        })
    }

    /// max(1, ⌈share · count⌉).
    fn rank(self, count: usize) -> Option<usize> {
        let product = self.numerator.checked_mul(count as u128)?;
        usize::try_from(product.div_ceil(self.denominator).max(1)).ok()
    }
}

impl AggregateUDFImpl for Quantile {
    fn name(&self) -> &str {
        "quantile"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let [values, share] = arg_types else {
            return Err(DataFusionError::Plan(SHARE.into()));
        };
        let is_ordered = matches!(
            family(values),
            Family::Number | Family::Float | Family::Date | Family::Instant | Family::Null
        );
        if !is_ordered {
            return Err(DataFusionError::Plan(format!(
                "quantile requires numbers, dates or timestamps, not {values}"
            )));
        }
        if family(share) != Family::Number {
            return Err(DataFusionError::Plan(SHARE.into()));
        }
        Ok(arg_types.to_vec())
    }

    fn return_type(&self, arg_types: &[DataType]) -> Result<DataType> {
        Ok(arg_types.first().cloned().unwrap_or(DataType::Null))
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            let reason =
                "quantile(DISTINCT …) is not supported: apply quantile to a subquery with DISTINCT";
            return Err(DataFusionError::Plan(reason.into()));
        }
        let nothing = RecordBatch::new_empty(Arc::new(Schema::empty()));
        let share = match args.exprs.get(1).map(|share| share.evaluate(&nothing)) {
            Some(Ok(ColumnarValue::Scalar(share))) => Share::of(&share),
            _ => None,
        };
        Ok(Box::new(Values {
            share: share.ok_or_else(|| DataFusionError::Plan(SHARE.into()))?,
            data_type: args.return_field.data_type().clone(),
            batches: Vec::new(),
            stop: self.stop.clone(),
        }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let item = Field::new_list_field(args.return_field.data_type().clone(), true);
        let name = format_state_name(args.name, "values");
        let list = Field::new(name, DataType::List(Arc::new(item)), true);
        Ok(vec![Arc::new(list)])
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }
}

/// The values of a group, as they came.
#[derive(Debug)]
struct Values {
    share: Share,
    data_type: DataType,
    batches: Vec<ArrayRef>,
    stop: Stop,
}

impl Values {
    fn keep(&mut self, values: &ArrayRef) -> Result<()> {
        let there = match values.null_count() {
            0 => Arc::clone(values),
            _ => arrow::compute::filter(values, &is_not_null(values)?)?,
        };
        if !there.is_empty() {
            self.batches.push(there);
        }
        Ok(())
    }

    fn all(&self) -> Result<ArrayRef> {
        let batches: Vec<&dyn Array> = self.batches.iter().map(AsRef::as_ref).collect();
        match batches.is_empty() {
            true => Ok(new_empty_array(&self.data_type)),
            false => Ok(concat(&batches)?),
        }
    }
}

impl Accumulator for Values {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        values.first().map_or(Ok(()), |values| self.keep(values))
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        self.stop.check()?;
        let values = self.all()?;
        if values.is_empty() {
            return ScalarValue::try_from(&self.data_type);
        }
        let rank = self.share.rank(values.len());
        let rank = rank.ok_or_else(|| DataFusionError::Plan(SHARE.into()))?;
        let smallest = sort_limit(&values, Some(SortOptions::default()), Some(rank))?;
        ScalarValue::try_from_array(&smallest, rank - 1)
    }

    fn size(&self) -> usize {
        let held = self.batches.iter().map(|b| b.get_array_memory_size());
        size_of_val(self) + held.sum::<usize>()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let values = self.all()?;
        let list = datafusion::common::utils::SingleRowListArrayBuilder::new(values);
        Ok(vec![list.build_list_scalar()])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let lists = states.first().and_then(|state| state.as_list_opt::<i32>());
        let lists = lists
            .ok_or_else(|| DataFusionError::Internal("the aggregate state is not a list".into()))?;
        for list in lists.iter().flatten() {
            self.keep(&list)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(unscaled: i128, scale: i8) -> Option<Share> {
        Share::of(&ScalarValue::Decimal128(Some(unscaled), 18, scale))
    }

    #[test]
    fn the_rank_is_the_ceiling_and_at_least_one() {
        let rank = |unscaled, scale, count| share(unscaled, scale).and_then(|s| s.rank(count));
        assert_eq!(rank(5, 1, 4), Some(2));
        assert_eq!(rank(5, 1, 5), Some(3));
        assert_eq!(rank(0, 1, 5), Some(1));
        assert_eq!(rank(10, 1, 5), Some(5));
        // 0.1 · 10 is 1 here, not a little more.
        assert_eq!(rank(1, 1, 10), Some(1));
        assert_eq!(rank(999_999, 6, 20_000_000), Some(19_999_980));
        assert!(share(11, 1).is_none() && share(-1, 1).is_none());
    }
}
