//! What runs beside requests: the tasks of open shards.

mod live;
mod maintenance;
mod ownership;
mod preload;
mod supervisor;

pub use self::live::prepare_counts;
pub use self::ownership::Ownership;
pub use self::preload::preload_tags;
pub use self::supervisor::Supervisor;
