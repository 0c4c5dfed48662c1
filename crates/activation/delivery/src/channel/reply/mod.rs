//! The replies of customers: what they change in the record of consent, and their list for staff.

mod receive;
mod staff;
mod store;

pub use self::staff::{ReplyList, ReplyQuery, ReplyView, ReplyViewer};
pub use self::store::ReplyDecision;
pub(crate) use self::store::{REPLIES_KEY, Replies};
