//! The environment of a simulated node: a disk that survives crashes, and a runtime with
//! deterministic random numbers and wake-up order.

mod disk;
mod runtime;
mod watch;

pub(crate) use self::disk::{Disk, read_frame};
pub(crate) use self::runtime::SeededRuntime;
