//! NDJSON: one object a line.
//!
//! Owns which key is which column. Objects are read by `tagma_cells`, lines come from
//! `text`.

mod chunks;
mod keys;
mod scan;

pub(crate) use self::chunks::JsonChunks;
pub(crate) use self::scan::scan_json;
