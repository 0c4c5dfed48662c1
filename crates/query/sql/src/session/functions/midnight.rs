//! A date as the instant of its local midnight.

use std::sync::Arc;

use arrow::array::{AsArray, TimestampMicrosecondArray};
use arrow::datatypes::{DataType, Date32Type};
use datafusion::common::{DataFusionError, Result};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use tagma_core::time::{Zone, local_midnight, zone};

use crate::arrow_types::timestamp_type;
use crate::tables::midnights;

/// The midnight with which the day `date` begins in `zone`.
pub(in crate::session) fn midnight(zone: Zone, date: Expr) -> Expr {
    call(zone, date, false)
}

/// As [`midnight`], but NULL for a day that is out of range.
pub(in crate::session) fn try_midnight(zone: Zone, date: Expr) -> Expr {
    call(zone, date, true)
}

fn call(zone: Zone, date: Expr, is_lenient: bool) -> Expr {
    let function = Midnight {
        zone: zone.name(),
        is_lenient,
        signature: Signature::exact(vec![DataType::Date32], Volatility::Immutable),
    };
    Expr::ScalarFunction(ScalarFunction::new_udf(
        Arc::new(ScalarUDF::new_from_impl(function)),
        vec![date],
    ))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Midnight {
    zone: &'static str,
    is_lenient: bool,
    signature: Signature,
}

impl ScalarUDFImpl for Midnight {
    fn name(&self) -> &str {
        "midnight"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        Ok(timestamp_type(self.zone))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let zone = zone(self.zone).map_err(|e| DataFusionError::Plan(e.to_string()))?;
        let [date] = args.args.as_slice() else {
            return Err(DataFusionError::Internal("midnight requires a date".into()));
        };
        let dates = date.to_array(args.number_rows)?;
        let dates = dates.as_primitive::<Date32Type>();
        let instants = if self.is_lenient {
            let instants = dates.unary_opt(|day| local_midnight(day, zone).ok());
            TimestampMicrosecondArray::with_timezone(instants, self.zone)
        } else {
            midnights(dates, zone, zone)?
        };
        Ok(ColumnarValue::Array(Arc::new(instants)))
    }
}
