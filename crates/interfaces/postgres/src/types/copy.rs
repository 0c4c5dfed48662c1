//! Writes Arrow rows as the messages of `COPY … TO STDOUT`: one `CopyData` for each row.

use arrow::array::RecordBatch;
use tagma_core::time::Zone;

use super::{
    pg_type::Columns,
    rows::{ColumnWriter, begin_message, end_message},
};
use crate::error::{Error, Result, code};

/// The signature, the flags and the length of the header's extension.
const BINARY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";

/// No further row is appended to this much unsent output.
const STEP_BYTES: usize = 1024 * 1024;

/// The maximum size of a row of NULLs. A row is one message, so it is encoded as a whole.
const NULL_ROW_BYTES_MAX: usize = 4 * 1024 * 1024;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum CopyFormat {
    #[default]
    Text,
    Csv,
    Binary,
}

/// The options of a statement; `None` is the format's default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct CopyOptions {
    pub(crate) format: CopyFormat,
    pub(crate) has_header: bool,
    pub(crate) delimiter: Option<u8>,
    pub(crate) null: Option<String>,
    pub(crate) quote: Option<u8>,
    pub(crate) escape: Option<u8>,
    /// The columns whose values are always quoted; empty for all.
    pub(crate) force_quote: Option<Vec<String>>,
}

/// Encodes the rows of one statement.
pub(crate) struct CopyWriter<'a> {
    options: &'a CopyOptions,
    columns: Columns,
    is_forced: Vec<bool>,
    zone: Zone,
    /// Clients expect the binary header in the same message as the first row.
    unsent_header: &'static [u8],
}

impl CopyFormat {
    pub(crate) fn named(name: &str) -> Result<Self> {
        match name {
            "text" => Ok(Self::Text),
            "csv" => Ok(Self::Csv),
            "binary" => Ok(Self::Binary),
            _ => Err(Error::new(
                code::INVALID_PARAMETER_VALUE,
                "the format of COPY must be text, csv or binary",
            )),
        }
    }
}

impl CopyOptions {
    /// Rejects options that do not apply to the format, or that make the output ambiguous.
    pub(crate) fn check(&self) -> Result<()> {
        let is_csv = self.format == CopyFormat::Csv;
        let has_layout = self.has_header || self.delimiter.is_some() || self.null.is_some();
        let has_quoting = self.quote.or(self.escape).is_some() || self.force_quote.is_some();
        let delimiter = self.delimiter();
        let is_reserved = if is_csv {
            delimiter == self.quote()
        } else {
            matches!(delimiter, b'\\' | b'.' | b'a'..=b'z' | b'0'..=b'9')
        };
        let problem = if self.format == CopyFormat::Binary && has_layout {
            "HEADER, DELIMITER and NULL do not apply to the binary format"
        } else if has_quoting && !is_csv {
            "QUOTE, ESCAPE and FORCE_QUOTE apply only to the csv format"
        } else if is_reserved {
            "this delimiter is used for quoting or escaping: choose another one"
        } else if self.null().iter().any(|byte| self.is_structural(*byte)) {
            "the text of NULL must not contain the delimiter, the quote or a line break"
        } else {
            return Ok(());
        };
        Err(Error::new(code::INVALID_PARAMETER_VALUE, problem))
    }

    fn delimiter(&self) -> u8 {
        self.delimiter.unwrap_or(if self.format == CopyFormat::Csv {
            b','
        } else {
            b'\t'
        })
    }

    fn quote(&self) -> u8 {
        self.quote.unwrap_or(b'"')
    }

    fn null(&self) -> &[u8] {
        let default = if self.format == CopyFormat::Csv {
            ""
        } else {
            "\\N"
        };
        self.null.as_deref().unwrap_or(default).as_bytes()
    }

    fn is_structural(&self, byte: u8) -> bool {
        let is_quote = self.format == CopyFormat::Csv && byte == self.quote();
        is_quote || byte == self.delimiter() || matches!(byte, b'\r' | b'\n')
    }
}

impl<'a> CopyWriter<'a> {
    /// Writes `CopyOutResponse`, and the line of column names if there is one.
    pub(crate) fn start(
        out: &mut Vec<u8>,
        options: &'a CopyOptions,
        columns: Columns,
        zone: Zone,
    ) -> Result<Self> {
        let null_bytes_max = NULL_ROW_BYTES_MAX / columns.len().max(1);
        if options.null().len() > null_bytes_max {
            let message = format!(
                "with {} columns, the text of NULL can have at most {null_bytes_max} bytes",
                columns.len()
            );
            return Err(Error::new(code::LIMIT_EXCEEDED, message));
        }
        let mut is_forced =
            vec![options.force_quote.as_ref().is_some_and(Vec::is_empty); columns.len()];
        for name in options.force_quote.iter().flatten() {
            let Some(index) = columns.iter().position(|column| column.name == *name) else {
                let message = format!("FORCE_QUOTE names \"{name}\", which is not a copied column");
                return Err(Error::new(code::UNDEFINED_COLUMN, message));
            };
            is_forced[index] = true;
        }
        let is_binary = options.format == CopyFormat::Binary;
        let start = begin_message(out, b'H');
        out.push(is_binary.into());
        out.extend((columns.len() as u16).to_be_bytes());
        out.extend([0, u8::from(is_binary)].repeat(columns.len()));
        end_message(out, start);
        let unsent_header = if is_binary { BINARY_HEADER } else { &[] };
        let writer = Self {
            options,
            columns,
            is_forced,
            zone,
            unsent_header,
        };
        if options.has_header {
            let start = begin_message(out, b'd');
            for (index, column) in writer.columns.iter().enumerate() {
                out.extend((index > 0).then_some(options.delimiter()));
                writer.write_field(out, column.name.as_bytes(), false);
            }
            out.push(b'\n');
            end_message(out, start);
        }
        Ok(writer)
    }

    /// Appends the first rows, until `out` is full, and returns their number: at least one, if
    /// there are any. After an error, `out` is unchanged.
    pub(crate) fn write(&mut self, out: &mut Vec<u8>, batch: &RecordBatch) -> Result<usize> {
        let is_binary = self.options.format == CopyFormat::Binary;
        let mut writers = Vec::with_capacity(self.columns.len());
        for (array, column) in batch.columns().iter().zip(&*self.columns) {
            writers.push(ColumnWriter::new(
                array,
                column.pg_type,
                is_binary,
                self.zone,
            )?);
        }
        let mut buffer = Vec::new();
        for row in 0..batch.num_rows() {
            let start = begin_message(out, b'd');
            if is_binary {
                out.extend_from_slice(std::mem::take(&mut self.unsent_header));
                out.extend_from_slice(&(writers.len() as u16).to_be_bytes());
                for writer in &writers {
                    writer.write_with_length(out, row);
                }
            } else {
                self.write_line(out, &writers, row, &mut buffer);
            }
            end_message(out, start);
            if out.len() >= STEP_BYTES {
                return Ok(row + 1);
            }
        }
        Ok(batch.num_rows())
    }

    /// Writes the binary trailer, and `CopyDone`.
    pub(crate) fn finish(self, out: &mut Vec<u8>) {
        if self.options.format == CopyFormat::Binary {
            let start = begin_message(out, b'd');
            out.extend_from_slice(self.unsent_header);
            out.extend((-1_i16).to_be_bytes());
            end_message(out, start);
        }
        let start = begin_message(out, b'c');
        end_message(out, start);
    }

    fn write_line(
        &self,
        out: &mut Vec<u8>,
        writers: &[ColumnWriter],
        row: usize,
        buffer: &mut Vec<u8>,
    ) {
        for (index, writer) in writers.iter().enumerate() {
            out.extend((index > 0).then_some(self.options.delimiter()));
            match writer.text(buffer, row) {
                Some(text) => self.write_field(out, text, self.is_forced[index]),
                None => out.extend_from_slice(self.options.null()),
            }
        }
        out.push(b'\n');
    }

    fn write_field(&self, out: &mut Vec<u8>, text: &[u8], is_forced: bool) {
        let options = self.options;
        if options.format == CopyFormat::Text {
            return write_escaped(out, text, options.delimiter());
        }
        // A line of only `\.` would mark the end of the data.
        let is_ambiguous = text == options.null() || (self.columns.len() == 1 && text == b"\\.");
        if !(is_forced || is_ambiguous || text.iter().any(|byte| options.is_structural(*byte))) {
            return out.extend_from_slice(text);
        }
        let quote = options.quote();
        let escape = options.escape.unwrap_or(quote);
        out.push(quote);
        for &byte in text {
            out.extend((byte == quote || byte == escape).then_some(escape));
            out.push(byte);
        }
        out.push(quote);
    }
}

fn write_escaped(out: &mut Vec<u8>, text: &[u8], delimiter: u8) {
    for &byte in text {
        match byte {
            // From backspace to carriage return.
            8..=13 => out.extend([b'\\', b"btnvfr"[usize::from(byte - 8)]]),
            _ if byte == b'\\' || byte == delimiter => out.extend([b'\\', byte]),
            _ => out.push(byte),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, StringArray};

    use super::*;
    use crate::{
        statement::{Statement, parse},
        types::Column,
    };

    /// The bodies of the `CopyData` messages for one column of text.
    fn copied(options: &str, values: &[Option<&str>]) -> Vec<Vec<u8>> {
        let Ok(Statement::Copy { sql, options }) =
            parse(&format!("COPY public.\"T\" (a) TO STDOUT {options}"))
        else {
            panic!("{options}");
        };
        assert_eq!(sql, "SELECT a FROM public.\"T\"");
        let values: ArrayRef = Arc::new(StringArray::from(values.to_vec()));
        let batch = RecordBatch::try_from_iter([("a", values)]).expect("a batch");
        let columns = Column::all_of(batch.schema_ref()).expect("columns");
        let mut out = Vec::new();
        let mut writer = CopyWriter::start(&mut out, &options, columns, Zone::UTC).expect("valid");
        writer.write(&mut out, &batch).expect("written");
        writer.finish(&mut out);
        let mut bodies = Vec::new();
        while !out.is_empty() {
            let message = Vec::from_iter(out.drain(..=usize::from(out[4])));
            bodies.extend((message[0] == b'd').then(|| message[5..].to_vec()));
        }
        bodies
    }

    #[test]
    fn nulls_empty_strings_and_separators_stay_distinct() {
        let values = [None, Some(""), Some("a\t\"b\"\n"), Some("\\.")];
        for (options, expected) in [
            ("", "\\N\n\na\\t\"b\"\\n\n\\\\.\n"),
            ("CSV HEADER", "a\n\n\"\"\n\"a\t\"\"b\"\"\n\"\n\"\\.\"\n"),
            (
                "(FORMAT csv, NULL '-', QUOTE '|', FORCE_QUOTE *)",
                "-\n||\n|a\t\"b\"\n|\n|\\.|\n",
            ),
        ] {
            assert_eq!(copied(options, &values).concat(), expected.as_bytes());
        }
    }

    #[test]
    fn the_binary_header_shares_the_first_message() {
        let first = |rest: &[u8]| [BINARY_HEADER, rest].concat();
        assert_eq!(copied("BINARY", &[]), [first(&[255, 255])]);
        let rows = copied("(FORMAT \"binary\")", &[Some("x")]);
        assert_eq!(rows, [first(b"\0\x01\0\0\0\x01x"), vec![255, 255]]);
    }

    #[test]
    fn a_long_text_for_null_is_written_in_steps_or_rejected() {
        let options = CopyOptions {
            null: Some("x".repeat(200_000)),
            ..CopyOptions::default()
        };
        let step = |columns: usize| -> Result<(usize, usize)> {
            let nulls: ArrayRef = Arc::new(StringArray::new_null(500));
            let named = (0..columns).map(|number| (format!("c{number}"), Arc::clone(&nulls)));
            let batch = RecordBatch::try_from_iter(named)?;
            let columns = Column::all_of(batch.schema_ref())?;
            let mut out = Vec::new();
            let mut writer = CopyWriter::start(&mut out, &options, columns, Zone::UTC)?;
            let rows = writer.write(&mut out, &batch)?;
            Ok((rows, out.len() / 100_000))
        };
        assert_eq!(step(1), Ok((6, 12)));
        assert_eq!(step(10), Ok((1, 20)));
        assert_eq!(step(100).expect_err("20 MB").code, code::LIMIT_EXCEEDED);
    }
}
