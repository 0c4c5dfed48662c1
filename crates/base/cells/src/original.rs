//! The text under which a rejected row is kept as a dead letter.

use arrow::{
    array::{Array, RecordBatch},
    util::display::{ArrayFormatter, FormatOptions},
};
use serde_json::{Map, Value};

/// A row as a JSON object: every value as text, null as null.
pub fn original_of_row(rows: &RecordBatch, row: usize) -> String {
    let options = FormatOptions::default();
    let mut object = Map::new();
    for (field, column) in rows.schema_ref().fields().iter().zip(rows.columns()) {
        let text = match ArrayFormatter::try_new(column, &options) {
            Ok(formatter) if column.is_valid(row) => formatter.value(row).try_to_string().ok(),
            _ => None,
        };
        object.insert(field.name().clone(), text.map_or(Value::Null, Value::from));
    }
    Value::Object(object).to_string()
}
