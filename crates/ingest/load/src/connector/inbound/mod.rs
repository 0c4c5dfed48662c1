//! What every source that sends HTTP requests shares: admission, group commit and recent requests.
//!
//! A kind only verifies a request and converts it to rows, as a [`Receiver`].

mod inbox;
mod missing_fields;
mod receiver;
mod recent;

pub use self::inbox::Inbox;
pub use self::receiver::{InboundRequest, MappingProposal};
pub use self::recent::{RecentRequest, RecentRequests, RequestOutcome};
pub(super) use self::{inbox::retryable, receiver::Receiver};
