//! What runs beside requests: the tasks of open shards.

mod ownership;
mod supervisor;
mod upkeep;

pub use self::ownership::Ownership;
pub use self::supervisor::Supervisor;
