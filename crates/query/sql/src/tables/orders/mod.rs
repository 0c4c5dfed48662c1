//! Computes the rows of derived tables from stored tables, inside a scan (ADR 135).
//!
//! ```text
//! sections of all inputs ──▶ one window of people ──▶ index of its orders ──▶ batches of lines
//! ```
//!
//! All inputs are read together, a window of consecutive `oneid`s at a time (`window`). Each
//! derivation is a function of one window (`operator`), so memory does not grow with the tables. An
//! order and its lines have one `oneid`, so keys are compared only within a person and never hashed
//! (`index`). Must not decide which stored rows are visible: the scans of its inputs do.

mod columns;
mod elements;
mod facts;
mod index;
mod join;
mod key_hashes;
mod keys;
mod operator;
mod order_rows;
mod plan_reader;
mod scan;
mod strays;
#[cfg(test)]
pub(crate) mod tests;
mod window;
mod window_scan;

pub use self::key_hashes::order_hashes;
pub(crate) use self::operator::time_filter;
pub(crate) use self::plan_reader::{
    OpeningReader, PlanReader, PlanReaders, PlanRows, not_computable,
};
pub(crate) use self::scan::{DerivedOrder, DerivedRead, derived_rows};
pub(crate) use self::strays::stray_children;
pub(crate) use self::window_scan::{WindowRead, WindowScan};
