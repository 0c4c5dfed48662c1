//! The cast of a date or a string to a timestamp. Arrow's own rejects a local time that a change of
//! the clocks skips or repeats, which can be a midnight.

use std::sync::Arc;

use arrow::array::{Array, AsArray, TimestampMicrosecondArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, TimestampMicrosecondType};
use datafusion::common::{DataFusionError, Result, ScalarValue, exec_err};
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use tagma_core::time::{
    TimestampText, Zone, check_timestamp, local_midnight, local_to_utc, parse_timestamp, zone,
};

use crate::arrow_types::timestamp_type;

/// `value` as an instant in `zone`. If it is none, that is NULL if it `is_try`, and else an error.
pub(in crate::session) fn instant_cast(zone: Zone, value: Expr, is_try: bool) -> Expr {
    let function = InstantCast {
        zone: zone.name(),
        is_try,
        signature: Signature::any(1, Volatility::Immutable),
    };
    ScalarUDF::new_from_impl(function).call(vec![value])
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct InstantCast {
    zone: &'static str,
    is_try: bool,
    signature: Signature,
}

impl ScalarUDFImpl for InstantCast {
    fn name(&self) -> &str {
        if self.is_try {
            "try_instant"
        } else {
            "instant"
        }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        Ok(timestamp_type(self.zone))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let zone = zone(self.zone).map_err(|e| DataFusionError::Plan(e.to_string()))?;
        let values = args.args[0].to_array(args.number_rows)?;
        let data_type = timestamp_type(self.zone);
        let known = cast(&values, &data_type)?;
        let known = known.as_primitive::<TimestampMicrosecondType>();
        let known: TimestampMicrosecondArray = known.unary_opt(|own| check_timestamp(own).ok());
        if known.null_count() == values.null_count() {
            let known = known.with_timezone(self.zone);
            return Ok(ColumnarValue::Array(Arc::new(known)));
        }
        let mut instants = Vec::from_iter(&known);
        for (row, instant) in instants.iter_mut().enumerate() {
            if instant.is_none() && values.is_valid(row) {
                let value = ScalarValue::try_from_array(&values, row)?;
                *instant = instant_of(&value, zone);
                if instant.is_none() && !self.is_try {
                    // Arrow's reason is more exact, if it has one.
                    value.cast_to(&data_type)?;
                    return exec_err!("{value} is outside the range of timestamps");
                }
            }
        }
        let instants = TimestampMicrosecondArray::from(instants).with_timezone(self.zone);
        Ok(ColumnarValue::Array(Arc::new(instants)))
    }
}

fn instant_of(value: &ScalarValue, zone: Zone) -> Option<i64> {
    if let ScalarValue::Date32(day) = value {
        return local_midnight((*day)?, zone).ok();
    }
    match parse_timestamp(value.try_as_str()??.trim()).ok()? {
        TimestampText::Instant(instant) => Some(instant),
        TimestampText::Local(local) => local_to_utc(local, zone).ok(),
    }
}
