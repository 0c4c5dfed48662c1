//! Queries on blocks, against the same queries on DataFusion's own operators.

mod fallback;
mod grammar;
mod harness;
mod same;
