//! What all queries of a process share: memory, spill files, caches and threads.

mod extension;
mod priority;
mod sql_runtime;
mod stores;
mod threads;

pub(crate) use self::extension::Extension;
pub use self::sql_runtime::{SqlRuntime, SqlRuntimeOptions};
pub(crate) use self::threads::on_deep_stack;
pub use self::threads::{BrokenOff, SqlThreads};
