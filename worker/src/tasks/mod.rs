//! What runs beside requests: the tasks of open shards.

mod maintenance;
mod ownership;
mod supervisor;

pub use self::ownership::Ownership;
pub use self::supervisor::Supervisor;
