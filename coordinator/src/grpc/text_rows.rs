//! Converts Arrow rows to the text rows of `Members` and `Query`.

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Schema},
    error::ArrowError,
};
use serde_json::Value;
use tagma_load::export::{column_texts, element_range, list_elements};
use tagma_proto::pb::common::v1::{TextCell, TextColumn, TextRow};

/// Size at which the rows of a batch continue in another message.
const PAGE_BYTES: usize = 1 << 20;

/// Approximate encoding overhead of one string.
const FRAMING_BYTES: usize = 4;

/// The names and types of a schema's columns.
pub(super) fn text_columns(schema: &Schema) -> Vec<TextColumn> {
    let columns = schema.fields().iter().map(|field| TextColumn {
        name: field.name().clone(),
        r#type: type_name(field.data_type()).to_owned(),
    });
    columns.collect()
}

/// The rows of a batch in pages of about [`PAGE_BYTES`]. There is always at least one page.
///
/// # Errors
/// A column has a type that Arrow cannot format.
pub(super) fn text_pages(batch: &RecordBatch) -> Result<Vec<Vec<TextRow>>, ArrowError> {
    let mut columns = Vec::new();
    for column in batch.columns() {
        columns.push(cells(column)?.into_iter());
    }
    let mut pages = Vec::new();
    let mut page = Vec::new();
    let mut bytes = 0;
    for _ in 0..batch.num_rows() {
        if bytes >= PAGE_BYTES {
            pages.push(std::mem::take(&mut page));
            bytes = 0;
        }
        let cells = columns
            .iter_mut()
            .map(|cells| cells.next().unwrap_or_default());
        let cells = Vec::from_iter(cells);
        bytes += cells.iter().map(encoded_bytes).sum::<usize>();
        page.push(TextRow { cells });
    }
    pages.push(page);
    Ok(pages)
}

fn type_name(data_type: &DataType) -> &'static str {
    match data_type {
        DataType::Boolean => "bool",
        DataType::Decimal128(..) | DataType::Decimal256(..) => "decimal",
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => "text",
        DataType::Date32 => "date",
        DataType::Timestamp(..) => "timestamp",
        DataType::List(_) => "list",
        number if number.is_integer() => "int",
        number if number.is_floating() => "float",
        _ => "other",
    }
}

fn encoded_bytes(cell: &TextCell) -> usize {
    let texts = cell.text.iter().chain(&cell.items);
    FRAMING_BYTES + texts.map(|text| text.len() + FRAMING_BYTES).sum::<usize>()
}

/// The cell of each value of a column.
fn cells(column: &dyn Array) -> Result<Vec<TextCell>, ArrowError> {
    let Some(lists) = column.as_list_opt::<i32>() else {
        let cell = |text: Option<&str>| TextCell {
            text: text.map(str::to_owned),
            items: Vec::new(),
        };
        return Ok(column_texts(column)?.iter().map(cell).collect());
    };
    let elements = cells(&list_elements(lists))?;
    let cell = |row: usize| {
        if lists.is_null(row) {
            return TextCell::default();
        }
        let texts = elements[element_range(lists, row)].iter();
        let texts = texts.map(|element| element.text.clone());
        TextCell {
            text: Some(Value::from_iter(texts.clone()).to_string()),
            items: texts.flatten().collect(),
        }
    };
    Ok((0..lists.len()).map(cell).collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{ArrayRef, ListArray, StringArray},
        datatypes::Int64Type,
    };

    use super::*;

    #[test]
    fn a_list_has_its_json_and_its_items_and_long_rows_start_new_pages() {
        let lists = [Some(vec![Some(1), None]), None];
        let lists = ListArray::from_iter_primitive::<Int64Type, _, _>(lists);
        let texts = StringArray::from(vec!["x".repeat(PAGE_BYTES), String::new()]);
        let columns: [(&str, ArrayRef); 2] = [("a", Arc::new(lists)), ("b", Arc::new(texts))];
        let pages = text_pages(&RecordBatch::try_from_iter(columns).unwrap()).unwrap();
        assert_eq!(Vec::from_iter(pages.iter().map(Vec::len)), [1, 1]);
        let list = &pages[0][0].cells[0];
        assert_eq!(list.text.as_deref(), Some(r#"["1",null]"#));
        assert_eq!(list.items, ["1"]);
        let texts = pages[1][0].cells.iter().map(|cell| cell.text.as_deref());
        assert_eq!(Vec::from_iter(texts), [None, Some("")]);
    }
}
