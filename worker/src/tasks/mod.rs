//! The worker's background tasks.

mod disk_cache;
mod live;
mod maintenance;
mod ownership;
mod preload;
mod supervisor;

pub(crate) use self::disk_cache::sweep_disk_cache;
pub use self::live::prepare_counts;
pub use self::ownership::Ownership;
pub use self::preload::preload_tags;
pub use self::supervisor::Supervisor;
