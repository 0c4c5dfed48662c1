//! The memory budget of a server, and the pools derived from it.

mod budget;
mod system;

pub(super) use self::budget::{MemoryBudget, Pools, parse_memory};
