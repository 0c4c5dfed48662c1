//! Corrects or rejects the plans for which DataFusion would return wrong rows.
//!
//! The `duckdb` suite finds such plans with generated queries.

mod input_order;
mod joins;
mod optimizer_guards;
mod simplifier_guards;
mod sort_keys;
mod sorts;
mod subqueries;

pub(super) use self::input_order::in_input_order;
pub(super) use self::optimizer_guards::with_guards;
pub(crate) use self::simplifier_guards::safe_to_simplify;
pub(crate) use self::subqueries::{corrected, shadowed_outer_names};
