//! Members as CSV (RFC 4180, UTF-8, with a heading).
//!
//! Values have the texts of `column_text`, and a null is an empty field. Text that a spreadsheet
//! would evaluate gets a leading `'`, unless [`CsvOptions::raw`] is set.

use std::io::Write;

use arrow::{
    array::{RecordBatch, StringArray},
    datatypes::{DataType, SchemaRef},
};
use csv::{ByteRecord, Terminator, WriterBuilder};
use tagma_client::Failure;
use tagma_core::spreadsheet::neutralized;

use super::{batch_texts, text_or_empty};

/// How a CSV export is written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CsvOptions {
    /// Whether text stays unchanged even if a spreadsheet would evaluate it as a formula.
    pub raw: bool,
    /// Whether the output starts with a byte order mark, by which Excel recognizes UTF-8.
    pub bom: bool,
}

/// Writes batches of one schema as CSV.
pub struct CsvMembers<W: Write> {
    output: W,
    raw: bool,
}

impl<W: Write> CsvMembers<W> {
    /// Writes the heading.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub fn new(mut output: W, schema: &SchemaRef, options: CsvOptions) -> Result<Self, Failure> {
        if options.bom {
            let written = output.write_all("\u{feff}".as_bytes());
            written.map_err(|error| Failure::output(&error))?;
        }
        let raw = options.raw;
        let names = schema.fields().iter().map(|field| CsvColumn {
            texts: StringArray::from(vec![field.name().as_str()]),
            is_neutralized: !raw,
        });
        write_records(&mut output, &Vec::from_iter(names), 1)?;
        Ok(Self { output, raw })
    }

    /// Appends the rows.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let columns = batch_texts(batch)?.into_iter().zip(batch.columns());
        let columns = columns.map(|(texts, column)| CsvColumn {
            texts,
            is_neutralized: !self.raw && can_be_formula(column.data_type()),
        });
        let columns = Vec::from_iter(columns);
        write_records(&mut self.output, &columns, batch.num_rows())
    }

    /// Hands everything to the output.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub fn into_inner(mut self) -> Result<W, Failure> {
        self.output
            .flush()
            .map_err(|error| Failure::output(&error))?;
        Ok(self.output)
    }
}

struct CsvColumn {
    texts: StringArray,
    is_neutralized: bool,
}

/// A float can be `-inf`.
fn can_be_formula(data_type: &DataType) -> bool {
    use DataType::{Date32, Decimal128, Int64, Timestamp};
    !matches!(data_type, Int64 | Decimal128(..) | Date32 | Timestamp(..))
}

/// It is not generic, so that it is compiled here and not in a crate that is optimized for size.
fn write_records(
    output: &mut dyn Write,
    columns: &[CsvColumn],
    rows: usize,
) -> Result<(), Failure> {
    let mut writer = WriterBuilder::new()
        .terminator(Terminator::CRLF)
        .from_writer(Vec::new());
    let mut record = ByteRecord::new();
    for row in 0..rows {
        record.clear();
        for column in columns {
            let text = text_or_empty(&column.texts, row);
            if column.is_neutralized {
                record.push_field(neutralized(text).as_bytes());
            } else {
                record.push_field(text.as_bytes());
            }
        }
        writer
            .write_byte_record(&record)
            .map_err(|error| Failure::internal("CSV", error))?;
    }
    let bytes = writer
        .into_inner()
        .map_err(|error| Failure::output(error.error()))?;
    output
        .write_all(&bytes)
        .map_err(|error| Failure::output(&error))
}

/// CSV on a stream that is not ours to close.
impl super::MemberWriter for CsvMembers<&mut dyn Write> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        CsvMembers::write(self, batch)
    }

    fn finish(self: Box<Self>) -> Result<(), Failure> {
        (*self).into_inner().map(drop)
    }
}

#[cfg(test)]
#[path = "csv_tests.rs"]
mod tests;
