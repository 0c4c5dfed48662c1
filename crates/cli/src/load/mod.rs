//! Loading: files become numbered requests of typed rows.
//!
//! Owns reading of files, inference of schemas, the cutting of requests (in order of the file's
//! rows, so that a broken load goes on behind the last one that was taken), sending them.
//! Must not resolve people: rows carry identifiers as text.
//!
//! | step | where |
//! | --- | --- |
//! | arguments become files, files become text | `source` |
//! | a workbook and a query become text | `sheet`, `database` |
//! | first pass, of several files at once | `first_pass` |
//! | what it finds: digest, columns, rows, guessed types | `scan`; `text`, `json`, `parquet` |
//! | the table: declared, or made from the guesses | `target`, `schema`, `document` |
//! | which column of the file is which of the table | `plan`, `mapping` |
//! | second pass: rows become chunks | `rows`, `chunk`; `text`, `json`, `parquet` |
//! | what the file holds, counted on the way | `profile` |
//! | chunks are sent, four at a time, in order | `send` |
//! | the next file begins while the last one ends | `turns` |

mod chunk;
mod clears;
mod column_type;
mod comparison;
mod database;
mod declare;
mod document;
mod error;
mod first_pass;
mod guess;
mod heading;
mod hint;
mod json;
mod list_file;
mod load_files;
mod mapping;
mod merges;
mod one_file;
mod options;
mod parquet;
mod plan;
mod profile;
mod report;
mod rows;
mod scan;
mod schema;
mod send;
mod sheet;
mod source;
mod target;
mod text;
mod turns;
mod window;

#[cfg(test)]
mod bad_input_tests;
#[cfg(test)]
mod chunk_tests;
#[cfg(test)]
mod clears_tests;
#[cfg(test)]
mod format_tests;
#[cfg(test)]
mod testing;

pub(crate) use self::chunk::stream as encode_stream;
pub(crate) use self::declare::declared as declared_table;
pub(crate) use self::list_file::{IdentifierFile, Identifiers};
pub(crate) use self::merges::merges_landed;
pub(crate) use self::target::zone as table_zone;
pub(crate) use self::text::{LETTER_BYTES_MAX, ONLY_ITS_START};

pub use self::comparison::Comparison;
pub use self::error::LoadError;
pub use self::load_files::{Session, draft_table, load_files};
pub use self::options::{IdColumn, LoadOptions, TextOptions, TypedColumn};
pub use self::report::{Flagged, LoadDrift, LoadReport, Loaded, NotLoaded, Told};
pub use self::source::Format;
pub use self::text::Delimiter;
