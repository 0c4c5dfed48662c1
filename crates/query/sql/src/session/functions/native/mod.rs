//! Tagma's own scalar functions that compute one row at a time.
//!
//! Each is an entry of a table: a signature, a description and a closure. One DataFusion function
//! runs them all, which keeps the generated code small. All date functions are here, because they
//! must use the session's time zone and stay within the years 1 to 9999.

mod conversions;
mod dates;
mod dialects;
mod differences;
mod form;
mod function;
mod identifier_search;
mod json;
mod json_path;
mod math;
mod patterns;
mod postgres_times;
mod postgres_values;
mod row;
mod series;
mod spark_casts;
mod text;

pub(super) use self::form::{SECTIONS, native_names};
pub(super) use self::function::Native;
