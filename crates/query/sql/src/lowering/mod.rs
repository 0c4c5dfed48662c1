//! Runs the parts of a plan that stay within each person on blocks (ADR 142).
//!
//! DataFusion has parsed and optimized the plan. Each largest subtree that the operators of
//! `tagma_blocks` can compute becomes one leaf, and DataFusion plans what is left above those.
//!
//! Lowering changes no meaning. Scalar functions stay DataFusion's, and after any error of a value,
//! or if a person does not fit into memory, its own plan continues with the remaining people.

mod aggregates;
mod calendar;
mod exec;
mod exprs;
mod gathered;
mod joins;
mod planner;
mod program;
#[cfg(test)]
mod tests;
mod windows;

pub(crate) use self::exprs::is_key_type;
pub(crate) use self::gathered::{GatheredTable, ShardStreams};
pub(crate) use self::planner::{Consumer, physical_plan, with_blocks};
