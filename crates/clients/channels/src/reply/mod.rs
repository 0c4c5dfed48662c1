//! The text replies of customers, and what they mean for consent.

mod meaning;
mod phrases;
mod text_reply;

pub use self::meaning::ReplyMeaning;
pub use self::phrases::half_width;
pub use self::text_reply::TextReply;
