//! Tracked links: their tokens, the URLs to which they lead, and clicks.
//!
//! | Key | Body | Objects |
//! | --- | --- | --- |
//! | `link/ID` | One URL of one delivery | |
//! | `clicks/DELIVERY` | Number of clicked messages | Their positions in the ledger |
//!
//! Neither names a person. Whatever differs between messages is in the token or the ledger.

mod click_log;
mod clicks;
mod parameters;
mod targets;
mod token;
mod visits;

pub(crate) use self::click_log::{ClickSlot, key as clicks_key};
pub use self::clicks::CLICKED;
pub(crate) use self::parameters::LinkParameters;
pub use self::targets::resolve;
pub(crate) use self::targets::{TrackedLinks, untracked};
