//! Authentication: who sends a request, and the audit log that records it.

mod authenticator;
mod caller;
mod catch_up;
mod settings;
mod state;

pub(crate) use self::authenticator::Principal;
pub(crate) use self::caller::{AuditTrail, Caller, Identity};
pub use self::settings::AuthSettings;
pub(crate) use self::state::Access;
