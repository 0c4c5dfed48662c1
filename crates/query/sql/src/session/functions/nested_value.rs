//! `nested_value(json, 'type')`: the typed value of a column's JSON. Only planning can call it.

use std::sync::{Arc, LazyLock};

use arrow::array::{ArrayRef, AsArray, new_empty_array};
use arrow::compute::{CastOptions, cast_with_options};
use arrow::datatypes::{DataType, Field, FieldRef};
use arrow::json::ReaderBuilder;
use datafusion::common::{Result, exec_datafusion_err, exec_err, internal_err};
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility,
};
use tagma_core::schema::{ColumnType, NestedType};
use tagma_core::time::Zone;

use crate::arrow_types::{column_data_type, timestamp_type};

static SIGNATURE: LazyLock<Signature> = LazyLock::new(|| Signature::any(2, Volatility::Immutable));

/// The function in a session with this time zone.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct NestedValue(pub(super) Zone);

impl ScalarUDFImpl for NestedValue {
    fn name(&self) -> &str {
        "nested_value"
    }

    fn signature(&self) -> &Signature {
        &SIGNATURE
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        internal_err!("the type of nested_value depends on its second argument")
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let spelling = args.scalar_arguments[1].and_then(|own| own.try_as_str()?);
        let Some(nested) = spelling.and_then(NestedType::named) else {
            return internal_err!("nested_value requires a type");
        };
        let data_type = arrow_type(&nested, &|scalar| match scalar {
            ColumnType::Timestamp => timestamp_type(self.0.name()),
            other => column_data_type(other),
        });
        Ok(Arc::new(Field::new(self.name(), data_type, true)))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let spelling = args.args[1].to_array(1)?;
        let spelling = spelling.as_string::<i32>().value(0);
        let Some(nested) = NestedType::named(spelling) else {
            return internal_err!("nested_value requires a type");
        };
        let json = args.args[0].cast_to(&DataType::Utf8, None)?;
        let json = json.to_array(args.number_rows)?;
        let values = decode(&json, &nested, args.return_type()).map_err(|error| {
            exec_datafusion_err!(
                "a value of `{}` is not of type {nested}: correct the row, or change the type in \
                 the table's document ({})",
                args.arg_fields[0].name(),
                error.message()
            )
        });
        values.map(ColumnarValue::Array)
    }
}

fn arrow_type(nested: &NestedType, scalar: &dyn Fn(ColumnType) -> DataType) -> DataType {
    let field = |name: &str, own: &NestedType| Field::new(name, arrow_type(own, scalar), true);
    match nested {
        NestedType::Scalar(own) => scalar(*own),
        NestedType::Array(item) => DataType::List(field("item", item).into()),
        NestedType::Map(key, value) => {
            let pair = vec![
                Field::new("key", scalar(*key), false),
                field("value", value),
            ];
            DataType::Map(Field::new_struct("entries", pair, false).into(), false)
        }
        NestedType::Struct(fields) => {
            DataType::Struct(fields.iter().map(|(name, own)| field(name, own)).collect())
        }
    }
}

/// Reads all scalars as strings and then casts them, because the reader would make 1 of 1.5.
fn decode(json: &ArrayRef, nested: &NestedType, target: &DataType) -> Result<ArrayRef> {
    let strings = Field::new("value", arrow_type(nested, &|_| DataType::Utf8), true);
    let builder = ReaderBuilder::new_with_field(strings).with_coerce_primitive(true);
    let mut decoder = builder.with_batch_size(json.len() + 1).build_decoder()?;
    for (row, text) in json.as_string::<i32>().iter().enumerate() {
        decoder.decode(text.unwrap_or("null").as_bytes())?;
        if decoder.has_partial_record() || decoder.len() != row + 1 {
            return exec_err!("it is not one JSON value");
        }
    }
    let Some(batch) = decoder.flush()? else {
        return Ok(new_empty_array(target));
    };
    let strict = CastOptions {
        safe: false,
        ..CastOptions::default()
    };
    Ok(cast_with_options(batch.column(0), target, &strict)?)
}
