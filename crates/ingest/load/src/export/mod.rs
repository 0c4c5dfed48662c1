//! Export writers: members and rows as CSV, NDJSON, Parquet or Excel, in files that appear
//! atomically.

mod column_text;
mod csv;
mod download;
mod excel;
mod json_lines;
mod json_rows;
mod members;
mod new_file;
mod parquet;

pub(crate) use self::column_text::cannot_format;
pub use self::column_text::{
    batch_texts, column_texts, element_range, list_elements, text_or_empty,
};
pub use self::csv::{CsvMembers, CsvOptions};
pub use self::download::{Download, DownloadFormat, members_schema};
pub(crate) use self::excel::ExcelMembers;
pub(crate) use self::json_lines::JsonLines;
pub use self::json_rows::JsonRows;
pub use self::members::{MemberFormat, MemberTarget, MemberWriter, open_file};
pub use self::new_file::{Existing, NewFile};
pub(crate) use self::parquet::ParquetMembers;
