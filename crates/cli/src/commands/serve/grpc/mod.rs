//! gRPC of a server of this binary.

mod health;
mod listener;

pub(super) use self::health::Health;
pub(super) use self::listener::{Listener, RunningListener};
