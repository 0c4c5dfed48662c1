//! Rows as JSON objects, written as they come: however many there are, none is kept. Nothing is
//! written before the first of them, so that a question that fails has no half of an answer.
//!
//! Whole numbers and decimals are JSON numbers with all their digits; dates and timestamps are
//! text as in CSV; sets are lists.

use std::{collections::BTreeSet, io::Write};

use arrow::{
    array::{Array, AsArray, RecordBatch, StringArray},
    datatypes::{DataType, Float64Type, Schema},
    error::ArrowError,
};
use tagma_client::Failure;

use super::column_text::{cannot_format, column_texts, element_range, list_elements, written};

/// Writes `{"rows": [{…}, …], …}`.
pub struct JsonRows<'a> {
    output: &'a mut dyn Write,
    is_first: bool,
}

impl<'a> JsonRows<'a> {
    /// Writes to `output`.
    pub fn new(output: &'a mut dyn Write) -> Self {
        Self {
            output,
            is_first: true,
        }
    }

    /// What comes before the next row.
    fn before(&mut self) -> &'static str {
        match std::mem::take(&mut self.is_first) {
            true => "{\"rows\":[\n",
            false => ",\n",
        }
    }

    /// Appends the rows.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        if batch.num_rows() == 0 {
            return Ok(());
        }
        let json = objects(batch, self.before(), ",\n")?;
        self.output
            .write_all(&json)
            .map_err(|error| Failure::output(&error))
    }

    /// Ends the document with the fields of `rest`, a JSON object.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub fn finish(mut self, rest: &serde_json::Value) -> Result<(), Failure> {
        let rest = rest.to_string();
        let fields = rest.trim_start_matches('{');
        let begin = if self.is_first { self.before() } else { "\n" };
        let written = writeln!(self.output, "{begin}],{fields}").and_then(|()| self.output.flush());
        written.map_err(|error| Failure::output(&error))
    }
}

/// The rows of a batch as JSON objects, with `before` ahead of the first and `between` ahead of the
/// others.
///
/// # Errors
/// A column has a type that cannot be written.
pub(super) fn objects(
    batch: &RecordBatch,
    before: &str,
    between: &str,
) -> Result<Vec<u8>, Failure> {
    let keys = keys(batch.schema_ref());
    let values = batch.columns().iter().map(|column| json_texts(column));
    let values: Vec<_> = values.collect::<Result<_, _>>().map_err(cannot_format)?;
    let mut json = Vec::new();
    for row in 0..batch.num_rows() {
        let separator = if row == 0 { before } else { between };
        json.extend_from_slice(separator.as_bytes());
        json.push(b'{');
        for (position, (key, values)) in keys.iter().zip(&values).enumerate() {
            json.extend((position > 0).then_some(b','));
            json.extend_from_slice(key.as_bytes());
            json.push(b':');
            json.extend_from_slice(json_at(values, row));
        }
        json.push(b'}');
    }
    Ok(json)
}

/// The quoted key of each column. A parser keeps only one of two equal keys, so a repeated name
/// gets a number: `id`, `id:1`.
fn keys(schema: &Schema) -> Vec<String> {
    let names = || schema.fields().iter().map(|field| field.name());
    let mut used = BTreeSet::new();
    let keys = names().map(|name| {
        let (mut key, mut number) = (name.clone(), 0);
        while used.contains(&key) || (number > 0 && names().any(|other| *other == key)) {
            number += 1;
            key = format!("{name}:{number}");
        }
        used.insert(key.clone());
        serde_json::Value::from(key).to_string()
    });
    keys.collect()
}

/// The JSON of each value of a column. A null stays null.
fn json_texts(column: &dyn Array) -> Result<StringArray, ArrowError> {
    match column.data_type() {
        DataType::Boolean | DataType::Decimal128(..) => column_texts(column),
        whole if whole.is_integer() => column_texts(column),
        DataType::Float64 => {
            let values = column.as_primitive::<Float64Type>().values();
            written(column, |out, row| serialize(out, &values[row]))
        }
        DataType::List(_) => {
            let lists = column.as_list::<i32>();
            let elements = json_texts(&list_elements(lists))?;
            written(column, |out, row| {
                out.push(b'[');
                for (position, element) in element_range(lists, row).enumerate() {
                    out.extend((position > 0).then_some(b','));
                    out.extend_from_slice(json_at(&elements, element));
                }
                out.push(b']');
            })
        }
        _ => {
            let texts = column_texts(column)?;
            written(column, |out, row| serialize(out, &texts.value(row)))
        }
    }
}

fn json_at(values: &StringArray, row: usize) -> &[u8] {
    if values.is_null(row) {
        b"null"
    } else {
        values.value(row).as_bytes()
    }
}

fn serialize(out: &mut Vec<u8>, value: &impl serde::Serialize) {
    serde_json::to_writer(out, value).expect("writing to memory cannot fail");
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Date32Array, Decimal128Array, Int64Array, ListArray};

    use super::*;

    #[test]
    fn every_digit_is_there() {
        let sums = Decimal128Array::from(vec![Some(12_345_678_901_234_567_890), None]);
        let sums = sums.with_precision_and_scale(38, 2).expect("fits");
        let batch = RecordBatch::try_from_iter_with_nullable([
            (
                "n",
                Arc::new(Int64Array::from(vec![i64::MAX, 2])) as _,
                true,
            ),
            ("sum", Arc::new(sums) as _, true),
            (
                "城市",
                Arc::new(StringArray::from(vec!["上\"海", "b"])) as _,
                true,
            ),
            (
                "day",
                Arc::new(Date32Array::from(vec![20_513, 0])) as _,
                true,
            ),
        ]);
        let mut output = Vec::new();
        let mut rows = JsonRows::new(&mut output);
        rows.write(&batch.expect("rows")).expect("written");
        rows.finish(&serde_json::json!({"cut": false}))
            .expect("written");
        let text = String::from_utf8(output).expect("text");
        let expected = "{\"rows\":[\n{\"n\":9223372036854775807,\"sum\":123456789012345678.90,\
                        \"城市\":\"上\\\"海\",\"day\":\"2026-03-01\"},\n{\"n\":2,\"sum\":null,\
                        \"城市\":\"b\",\"day\":\"1970-01-01\"}\n],\"cut\":false}\n";
        assert_eq!(text, expected);
        assert!(serde_json::from_str::<serde_json::Value>(&text).is_ok());
    }

    #[test]
    fn batches_form_one_array_and_nan_is_null() {
        let lists = [Some(vec![Some(1.0), None, Some(f64::NAN)]), Some(vec![])];
        let lists = ListArray::from_iter_primitive::<Float64Type, _, _>(lists);
        let batch = RecordBatch::try_from_iter([("a", Arc::new(lists) as _)]).expect("rows");
        let mut output = Vec::new();
        let mut rows = JsonRows::new(&mut output);
        for (first, count) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
            rows.write(&batch.slice(first, count)).expect("written");
        }
        assert_eq!(output, b"{\"rows\":[\n{\"a\":[1.0,null,null]},\n{\"a\":[]}");
    }

    #[test]
    fn columns_with_equal_names_get_distinct_keys() {
        let field = |name| arrow::datatypes::Field::new(name, DataType::Int64, true);
        let schema = Schema::new(["a", "a", "a:1", "a"].map(field).to_vec());
        assert_eq!(keys(&schema).concat(), r#""a""a:2""a:1""a:3""#);
    }
}
