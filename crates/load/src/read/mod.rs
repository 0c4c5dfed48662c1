//! Readers: from an argument to chunks of typed rows.
//!
//! Every file is read twice. The first pass (`scan`) finds its digest, columns, row count and
//! types; the second (`rows`, `chunk`) builds the requests. Workbooks and database queries are
//! converted to text first.

pub(super) mod chunk;
pub(super) mod clears;
pub(super) mod database;
pub(super) mod first_pass;
mod header;
pub(super) mod json;
pub(super) mod list_file;
pub(super) mod parquet;
pub(super) mod profile;
mod rows;
pub(super) mod scan;
pub(super) mod sheet;
pub(super) mod source;
pub(super) mod text;
