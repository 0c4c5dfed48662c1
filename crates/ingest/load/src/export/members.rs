//! Where members go, and the one way in which every format takes them.

use std::path::{Path, PathBuf};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use tagma_client::Failure;
use tagma_core::time::Zone;

use super::{CsvMembers, CsvOptions, ExcelMembers, Existing, JsonLines, NewFile, ParquetMembers};

/// Takes batches of members of one schema, then is finished.
pub trait MemberWriter {
    /// Looks whether so many people fit, before the first one is written.
    ///
    /// # Errors
    /// Where they do not, with what to do.
    fn check_room(&self, _people: u64) -> Result<(), Failure> {
        Ok(())
    }

    /// Appends people.
    ///
    /// # Errors
    /// Where the output cannot be written.
    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure>;

    /// Makes the output whole and durable.
    ///
    /// # Errors
    /// Where the output cannot be written.
    fn finish(self: Box<Self>) -> Result<(), Failure>;
}

/// Formats of a file of members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberFormat {
    /// `.csv`.
    Csv,
    /// `.xlsx`.
    Excel,
    /// `.parquet`.
    Parquet,
    /// NDJSON: one object per line.
    JsonLines,
}

/// `--out`: a file by extension, or `-` for CSV on standard output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberTarget {
    /// CSV on standard output.
    StandardOutput,
    /// A file.
    File {
        /// Where it is written.
        path: PathBuf,
        /// Its format, chosen by the extension.
        format: MemberFormat,
    },
}

impl MemberTarget {
    /// Reads the flag.
    ///
    /// # Errors
    /// A sentence that lists the known extensions.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text == "-" {
            return Ok(Self::StandardOutput);
        }
        let path = PathBuf::from(text);
        let extension = path.extension().map(|e| e.to_string_lossy().to_lowercase());
        let format = match extension.as_deref() {
            Some("csv") => MemberFormat::Csv,
            Some("xlsx") => MemberFormat::Excel,
            Some("parquet") => MemberFormat::Parquet,
            Some("jsonl" | "ndjson") => MemberFormat::JsonLines,
            _ => {
                let known = "the file name must end in .csv, .xlsx, .parquet or .jsonl, or be - \
                             for CSV on standard output";
                return Err(known.to_owned());
            }
        };
        Ok(Self::File { path, format })
    }
}

/// A writer of `format` to a new file at `path`. A workbook has its timestamps in `zone`.
///
/// # Errors
/// Where the file cannot be made, or is there already and may not be replaced.
pub fn open_file(
    (path, existing): (&Path, Existing),
    format: MemberFormat,
    csv: CsvOptions,
    schema: &SchemaRef,
    zone: Zone,
) -> Result<Box<dyn MemberWriter>, Failure> {
    let file = NewFile::create(path, existing)?;
    Ok(match format {
        MemberFormat::Csv => Box::new(FileCsv(CsvMembers::new(file, schema, csv)?)),
        MemberFormat::Excel => Box::new(ExcelMembers::new(file, schema, zone)?),
        MemberFormat::Parquet => Box::new(ParquetMembers::new(file, schema)?),
        MemberFormat::JsonLines => Box::new(JsonLines::new(file)),
    })
}

struct FileCsv(CsvMembers<NewFile>);

impl MemberWriter for FileCsv {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        self.0.write(batch)
    }

    fn finish(self: Box<Self>) -> Result<(), Failure> {
        self.0.into_inner()?.publish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_decides() {
        let csv = MemberTarget::File {
            path: "a/b.CSV".into(),
            format: MemberFormat::Csv,
        };
        assert_eq!(MemberTarget::parse("a/b.CSV"), Ok(csv));
        let lines = MemberTarget::File {
            path: "b.jsonl".into(),
            format: MemberFormat::JsonLines,
        };
        assert_eq!(MemberTarget::parse("b.jsonl"), Ok(lines));
        assert_eq!(MemberTarget::parse("-"), Ok(MemberTarget::StandardOutput));
        for bad in ["a", "a.xls", "csv", ""] {
            assert!(MemberTarget::parse(bad).is_err(), "{bad}");
        }
    }
}
