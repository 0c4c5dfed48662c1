//! The time and the memory that a query may use.

mod memory;
mod stop;

pub(crate) use self::memory::{ScanMeter, SqlMemory};
pub use self::stop::{Late, Stop};
pub(crate) use self::stop::{Stopped, spelled, stop_check, stopping};
