//! The original of a row that goes to no table: all its columns, as a JSON object.
//!
//! Owns the form: every value as text, null as null, identifiers as they were sent. What a client
//! sends as NDJSON of the same keys is the same row again. Rows that came one by one have all
//! columns that they might have brought, each value as it was given, of whatever type.

use std::collections::HashMap;

use arrow::{
    array::RecordBatch, compute::concat_batches, error::ArrowError, ipc::reader::StreamReader,
};
use tagma_cells::original_of_row;
use tagma_core::schema::TableSchema;

use super::{
    request::{PreparedWrite, RawWrite},
    single_rows::{self, SingleRow},
};

/// The rows of a write as they came.
pub(super) struct Originals<'w> {
    rows: Rows<'w>,
    /// Number in the source to place.
    places: HashMap<u64, usize>,
}

/// Rows in either form.
enum Rows<'w> {
    Stream(RecordBatch),
    Given(&'w TableSchema, &'w [SingleRow]),
}

impl<'w> Originals<'w> {
    /// Reads the rows again.
    ///
    /// # Errors
    /// Those of Arrow, for rows that could not be prepared either.
    pub(crate) fn of(write: &'w PreparedWrite) -> Result<Self, ArrowError> {
        let raw: &RawWrite = &write.raw;
        let (rows, count) = match raw.rows.as_slice() {
            [] => {
                let rows = read(raw)?;
                let count = rows.num_rows();
                (Rows::Stream(rows), count)
            }
            given => (Rows::Given(&write.table, given), given.len()),
        };
        let number = |place: usize| match raw.source_rows.get(place) {
            Some(number) => *number,
            None => raw.first_row.saturating_add(place as u64),
        };
        let places = (0..count).map(|place| (number(place), place));
        Ok(Self {
            places: places.collect(),
            rows,
        })
    }

    /// The row with this number in the source.
    pub(super) fn of_source_row(&self, number: u64) -> String {
        let Some(place) = self.places.get(&number) else {
            return String::new();
        };
        match &self.rows {
            Rows::Stream(rows) => original_of_row(rows, *place),
            Rows::Given(table, rows) => single_rows::original(table, &rows[*place]),
        }
    }
}

fn read(raw: &RawWrite) -> Result<RecordBatch, ArrowError> {
    let reader = StreamReader::try_new(std::io::Cursor::new(&raw.rows_ipc), None)?;
    let schema = reader.schema();
    let batches: Vec<RecordBatch> = reader.collect::<Result<_, _>>()?;
    concat_batches(&schema, &batches)
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Arc};

    use serde_json::{Value, json};
    use tagma_core::schema::Name;

    use super::{
        super::{fixture::write, single_rows::RowValue},
        *,
    };

    fn row(values: &[(&str, RowValue)]) -> SingleRow {
        let values = values.iter();
        let values: BTreeMap<_, _> = values
            .map(|(name, given)| ((*name).to_owned(), given.clone()))
            .collect();
        SingleRow(values)
    }

    #[test]
    fn a_row_that_came_by_itself_is_a_whole_object_too() {
        let mut write = write(1, 1, 0);
        let name = |text| Name::new(text).expect("a name");
        let mut table = TableSchema::clone(&write.table);
        table.identifiers = vec![
            (name("crm_id"), name("who")),
            (name("phone"), name("mobile")),
        ];
        write.table = Arc::new(table);
        let raw = Arc::get_mut(&mut write.raw).expect("nobody else has it");
        raw.source_rows = vec![30, 20];
        raw.rows = vec![
            row(&[
                ("who", RowValue::Int(7)),
                ("mobile", RowValue::Text(String::new())),
            ]),
            row(&[("who", RowValue::Text("C1".to_owned()))]),
        ];
        let originals = Originals::of(&write).expect("rows");
        let original = |number| serde_json::from_str::<Value>(&originals.of_source_row(number));
        let original = |number| original(number).expect("an object");
        assert_eq!(original(30), json!({"who": "7", "mobile": ""}));
        assert_eq!(original(20), json!({"who": "C1", "mobile": null}));
    }
}
