//! The life cycle of a delivery: its records, its creation, and the actions on it.

mod control;
mod create;
mod record;
mod restore;
mod start;

pub(crate) use self::record::{
    Delivery, Header, Progress, active, header_key, progress_key, queue_prefix,
};
pub use self::record::{RunnableDelivery, find_single_delivery, list_runnable, list_specs};
pub(crate) use self::restore::LatestRestore;
pub use self::restore::{mark_later_sends, mark_restore_time};
pub(crate) use self::start::FAILED_TAG;
