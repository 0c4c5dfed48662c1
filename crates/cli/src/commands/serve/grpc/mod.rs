//! gRPC of a server of this binary.

mod error_details;
mod health;
mod listener;

pub(super) use self::error_details::ErrorDetailsArgs;
pub(super) use self::health::Health;
pub(super) use self::listener::{Listener, RunningListener};
