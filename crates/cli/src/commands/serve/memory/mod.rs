//! The memory budget of a server, and the pools derived from it.

mod allocator;
mod budget;
mod system;

pub(super) use self::allocator::restart_with_compact_allocator;
pub(super) use self::budget::{MemoryBudget, Pools, parse_memory};
