//! `recommendation_model(oneid, items, tag, …)`: trains a model, and returns it as JSON.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::datatypes::{DataType, Field, FieldRef, Int64Type};
use datafusion::common::{DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::{AggregateOrderSensitivity, format_state_name};
use datafusion::logical_expr::{Accumulator, AggregateUDFImpl, Signature, Volatility};

use super::inputs::{argument_types, values_at};
use super::training::Sample;
use crate::limits::Stop;

/// 2⁶⁴ divided by the golden ratio. Multiplying by it is a bijection that spreads OneIDs evenly.
const HASH_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// The name of the aggregate.
pub(crate) const TRAIN_MODEL: &str = "recommendation_model";

/// The aggregate.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(in crate::session) struct TrainModel {
    signature: Signature,
    stop: Stop,
}

impl TrainModel {
    pub(in crate::session) fn new(stop: Stop) -> Self {
        let signature = Signature::user_defined(Volatility::Immutable);
        Self { signature, stop }
    }
}

impl AggregateUDFImpl for TrainModel {
    fn name(&self) -> &str {
        TRAIN_MODEL
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let usage = "recommendation_model(oneid, items, tag, …)";
        argument_types(usage, &[DataType::Int64], arg_types)
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8)
    }

    fn accumulator(&self, _args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Training {
            sample: Sample::default(),
            stop: self.stop.clone(),
        }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let name = format_state_name(args.name, "sample");
        Ok(vec![Arc::new(Field::new(name, DataType::LargeUtf8, true))])
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }
}

#[derive(Debug)]
struct Training {
    sample: Sample,
    stop: Stop,
}

impl Training {
    fn add(&mut self, hash: u64, inputs: &[Vec<&str>]) -> Result<()> {
        if self.sample.add(hash, inputs) {
            return Ok(());
        }
        let problem = "`recommendation_model` requires one row per person: use GROUP BY oneid";
        Err(DataFusionError::Execution(problem.into()))
    }
}

fn internal(error: serde_json::Error) -> DataFusionError {
    DataFusionError::Internal(error.to_string())
}

impl Accumulator for Training {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        let people = values[0].as_primitive::<Int64Type>().iter().enumerate();
        for (row, oneid) in people.filter_map(|(row, oneid)| Some((row, oneid?))) {
            let hash = oneid.cast_unsigned().wrapping_mul(HASH_FACTOR);
            self.add(hash, &values_at(&values[1..], row))?;
        }
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let model = serde_json::to_string(&self.sample.train(&self.stop)?);
        Ok(ScalarValue::Utf8(Some(model.map_err(internal)?)))
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.sample.bytes
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let people = serde_json::to_string(&self.sample.people()).map_err(internal)?;
        Ok(vec![ScalarValue::LargeUtf8(Some(people))])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        for state in states[0].as_string::<i64>().iter().flatten() {
            let people: Vec<(u64, Vec<Vec<String>>)> =
                serde_json::from_str(state).map_err(internal)?;
            for (hash, inputs) in &people {
                let inputs = inputs
                    .iter()
                    .map(|own| own.iter().map(String::as_str).collect());
                self.add(*hash, &inputs.collect::<Vec<Vec<&str>>>())?;
            }
        }
        Ok(())
    }
}
