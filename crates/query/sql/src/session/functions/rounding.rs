//! `abs`, `floor`, `ceil`, `round` and `trunc`: exact; `round` takes halves away from zero.
//!
//! Floats are taken as the decimals that `sum` takes them for.

use arrow::array::Decimal128Array;
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility,
};
use std::sync::Arc;
use tagma_core::number::{Decimal, power_of_ten};

use super::numbers::{DIGITS, coerced, decimal, decimals, digits_and_scale, divide, unscaled};

/// Which of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(super) enum Rounding {
    Abs,
    Floor,
    Ceil,
    Round,
    Trunc,
}

impl Rounding {
    pub(super) const ALL: [Self; 5] =
        [Self::Abs, Self::Floor, Self::Ceil, Self::Round, Self::Trunc];

    fn name(self) -> &'static str {
        self.into()
    }

    /// `value` in units of `unit`, a power of ten: the quotient.
    #[inline]
    fn divide(self, value: i128, unit: i128) -> i128 {
        let (quotient, rest) = match unit {
            1 => (value, 0),
            _ => divide(value, unit),
        };
        match self {
            Self::Abs => value.abs(),
            Self::Floor => quotient - i128::from(rest < 0),
            Self::Ceil => quotient + i128::from(rest > 0),
            Self::Trunc => quotient,
            Self::Round => quotient + i128::from(rest.abs() >= unit - rest.abs()) * rest.signum(),
        }
    }
}

/// One of the functions.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct RoundingFunction {
    which: Rounding,
    signature: Signature,
}

impl RoundingFunction {
    pub(super) fn new(which: Rounding) -> Self {
        let signature = Signature::user_defined(Volatility::Immutable);
        Self { which, signature }
    }

    /// Digits and scale of the result, of an argument of a coerced type.
    fn result(&self, argument: &DataType, digits: Option<i64>) -> Result<(u8, u8)> {
        let (precision, scale) = digits_and_scale(argument)?;
        let kept = match self.which {
            Rounding::Abs => scale,
            Rounding::Floor | Rounding::Ceil => 0,
            Rounding::Round | Rounding::Trunc => {
                let digits = digits.unwrap_or(0).clamp(0, scale.into());
                u8::try_from(digits).unwrap_or(scale)
            }
        };
        // One digit more for what rounds up.
        Ok(((precision - scale + kept + 1).min(DIGITS), kept))
    }
}

fn literal(argument: Option<&ScalarValue>) -> Result<Option<i64>> {
    match argument {
        Some(ScalarValue::Int64(Some(digits))) if *digits >= -18 => Ok(Some(*digits)),
        _ => Err(DataFusionError::Plan(
            "the number of digits to round to must be an integer literal of at least -18".into(),
        )),
    }
}

impl ScalarUDFImpl for RoundingFunction {
    fn name(&self) -> &str {
        self.which.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let fits = match self.which {
            Rounding::Round | Rounding::Trunc => (1..=2).contains(&arg_types.len()),
            _ => arg_types.len() == 1,
        };
        let number = arg_types.first().and_then(coerced).filter(|_| fits);
        let number = number.ok_or_else(|| {
            DataFusionError::Plan(format!("{} requires a numeric argument", self.name()))
        })?;
        let digits = arg_types.iter().skip(1).map(|_| DataType::Int64);
        Ok([number].into_iter().chain(digits).collect())
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        Err(DataFusionError::Internal(
            "the return type depends on the digits argument".into(),
        ))
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs) -> Result<FieldRef> {
        let argument = args
            .arg_fields
            .first()
            .map_or(&DataType::Null, |f| f.data_type());
        let digits = match args.scalar_arguments.get(1) {
            Some(digits) => literal(*digits)?,
            None => None,
        };
        let (precision, scale) = self.result(argument, digits)?;
        let result = DataType::Decimal128(precision, scale.cast_signed());
        Ok(Arc::new(Field::new(self.name(), result, true)))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let argument = args
            .args
            .first()
            .map(|a| a.to_array(args.number_rows))
            .transpose()?;
        let argument = argument.ok_or_else(|| {
            DataFusionError::Internal(format!("{} requires a numeric argument", self.name()))
        })?;
        let (_, from) = digits_and_scale(argument.data_type())?;
        let (precision, to) = digits_and_scale(args.return_field.data_type())?;
        // Zeros before the decimal point, for a negative number of digits.
        let zeros = match args.args.get(1) {
            Some(ColumnarValue::Scalar(digits)) => literal(Some(digits))?.unwrap_or(0).min(0),
            _ => 0,
        };
        let zeros = u32::try_from(-zeros).unwrap_or(0);
        let unit = power_of_ten(u32::from(from - to) + zeros).unwrap_or(i128::MAX);
        let factor = power_of_ten(zeros).unwrap_or(1);
        let values = unscaled(&argument, self.name())?;
        let rounded: Decimal128Array = values.try_unary(|value| {
            let rounded = self.which.divide(value, unit).saturating_mul(factor);
            decimal(rounded, to, self.name()).map(Decimal::unscaled)
        })?;
        Ok(ColumnarValue::Array(decimals(rounded, precision, to)?))
    }
}
