//! What users write: channel documents and deliveries, and their validation.

mod channel;
mod delivery;
mod span;

pub use self::channel::{AlertLanguage, Cap, ChannelDocument, QuietHours, Rate, TagAlertRoutes};
pub use self::delivery::{Content, DeliverySpec, Goal, Variant};
pub use self::span::Span;
