//! The repeatable order of a result's rows. The server does not sort: large values exhaust its sort
//! buffer.
//!
//! The order must not change, because the text of a result identifies its load, and an interrupted
//! page resumes by its digest.

use std::io;

use mysql_async::{Row, Value};
use tagma_core::schema::ColumnType;

use super::columns::ResultColumn;
use crate::read::database::NULL;

/// Orders rows by one column, then by the expressions that follow the columns, then by their text.
pub(super) struct RowOrder {
    /// The position of the column, unless an expression stands for it or there is none.
    first: Option<usize>,
    /// To be selected after the columns. Their values are hexadecimal.
    pub(super) expressions: Vec<String>,
}

impl RowOrder {
    /// `cursor` is the position of the cursor column. `is_mysql`: the server has MySQL's functions.
    pub(super) fn new(columns: &[ResultColumn], cursor: Option<usize>, is_mysql: bool) -> Self {
        let mut first = cursor.or_else(|| columns[0].is_exact_number().then_some(0));
        let mut expressions = Vec::new();
        if is_mysql {
            // Only the server knows the collation.
            if let Some(text) = first.take_if(|at| columns[*at].column_type == ColumnType::Text) {
                expressions.push(format!("HEX(WEIGHT_STRING({}))", columns[text].reference()));
            }
            expressions.push(row_hash(columns));
        }
        Self { first, expressions }
    }

    /// Bytes that sort as the row does.
    pub(super) fn key(&self, columns: &[ResultColumn], row: &Row) -> io::Result<Vec<u8>> {
        let mut key = Vec::new();
        if let Some(position) = self.first {
            let column = &columns[position];
            match row.as_ref(position).unwrap_or(&Value::NULL) {
                Value::Bytes(text) if !column.is_exact_number() => key.extend_from_slice(text),
                value => column.write(value, &mut key)?,
            }
            if column.is_exact_number() && key != NULL.as_bytes() {
                key = number_key(&key);
            }
        }
        for position in columns.len()..row.len() {
            key.push(0);
            if let Some(Value::Bytes(digits)) = row.as_ref(position) {
                key.extend_from_slice(digits);
            }
        }
        Ok(key)
    }
}

/// A hash of the stored bytes, which are in each column's own character set.
fn row_hash(columns: &[ResultColumn]) -> String {
    let bytes = columns.iter().map(|column| {
        let is_float = column.column_type == ColumnType::Float;
        let widened = if is_float { " + 0e0" } else { "" };
        let value = column.selected();
        format!("IFNULL(HEX(CAST({value}{widened} AS BINARY)), 'n')")
    });
    let bytes = Vec::from_iter(bytes).join(", ");
    format!("SHA2(CONCAT_WS(',', {bytes}), 256)")
}

/// Bytes that sort as a decimal number does, and after NULL.
fn number_key(text: &[u8]) -> Vec<u8> {
    let magnitude = text.strip_prefix(b"-");
    let digits = magnitude.unwrap_or(text);
    let whole_digits = digits.iter().take_while(|byte| **byte != b'.').count();
    let mut key = [&[b'p', whole_digits as u8][..], digits, &[0][..]].concat();
    if magnitude.is_some() {
        key.iter_mut().for_each(|byte| *byte = !*byte);
        key[0] = b'n';
    }
    key
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_sort_by_value_after_null() {
        let numbers = "-100 -99.5 -10 -9 -1.5 -1.05 -1 -0.5 0 0.05 0.5 1 1.5 9 10 \
                       18446744073709551615";
        let mut keys = vec![NULL.as_bytes().to_vec()];
        keys.extend(numbers.split(' ').map(|text| number_key(text.as_bytes())));
        assert!(keys.is_sorted_by(|a, b| a < b), "{keys:?}");
    }
}
