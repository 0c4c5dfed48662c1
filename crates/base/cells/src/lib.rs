//! Texts as values of a table's columns: how a cell of a file, a member of a message and a dead
//! letter are read.
//!
//! Owns which texts are values of which type, and objects within objects (`a.b` is column `a_b`).
//! One place for all who read rows, so that a row that is read again by another is the same row.

mod column;
mod column_name;
pub mod columns;
mod data_type;
mod date_text;
mod exact_number;
mod formatted_number;
mod full_width;
mod identifier;
mod ipc;
mod members;
mod missing_scales;
mod null_marker;
mod numeric_time;
mod object;
mod original;
mod packed;
pub mod postgres_text;
mod request_rows;
mod row_key;
pub mod row_reasons;
mod spelling;

pub use self::column::{CellRules, ColumnBuilder, parse_compact_date};
pub use self::column_name::column_name;
pub use self::data_type::{column_data_type, column_type, convert_column};
pub use self::exact_number::{ROUNDED_EXPONENT_MIN, exact_number, without_float_noise};
pub use self::formatted_number::FormattedNumber;
pub use self::identifier::identifier;
pub use self::ipc::{from_ipc, ipc_batches, to_ipc};
pub use self::members::{Members, elements};
pub use self::missing_scales::MissingScales;
pub use self::null_marker::is_null_marker;
pub use self::numeric_time::NumericTime;
pub use self::object::{Cell, cells, cells_for, check_json, key_column};
pub use self::original::original_of_row;
pub use self::packed::{pack_columns, unpack_columns};
pub use self::request_rows::{IpcMessageSize, RowLimit, check_ipc_message};
pub use self::row_key::{ROW_KEYS_PER_REQUEST_MAX, RowKeyInput, row_key};
pub use self::spelling::{DateOrder, Spelling, YearPosition};
