//! PostgreSQL's types, and the meaning that they give to casts, operators and functions.
//!
//! The guard does not know types, so it leaves a [`Mark`] on each such expression. A [`Kind`] has
//! an Arrow type of its own, and so passes through subqueries and reaches the client.

mod calls;
mod conditions;
mod intervals;
mod kinds;
mod operators;
mod planner;
mod subtypes;

pub(crate) use self::calls::is_typed_function;
pub(super) use self::conditions::short_circuit;
pub(crate) use self::intervals::{compare_by_length, interval_text};
pub(crate) use self::kinds::Kind;
pub(super) use self::kinds::{NUMERIC, NUMERIC_SCALE, SIGNIFICANT_DIGITS_MIN};
pub(crate) use self::planner::{Mark, UNION_ALIAS};
pub(super) use self::planner::{PostgresPlanner, UnionPlanner};
pub(crate) use self::subtypes::subtypes;
