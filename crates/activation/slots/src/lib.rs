//! Slots: the offer that each person sees in an app, its impressions and clicks, and its effect.
//!
//! A [`Slot`] decides from a person's memberships and tags, and has the segment expressions of the
//! same rules, so that counts agree with decisions. Only [`Recorder`] and [`report()`] reach
//! the cluster, through [`Host`].
//!
//! ```
//! let json = r#"{"slot": "home", "offers": [{"name": "gift", "audience": "spend > 100"}]}"#;
//! let document = tagma_slots::SlotDocument::from_json(json)?;
//! assert_eq!(document.offers[0].weight, 1);
//! # Ok::<(), tagma_core::error::ServiceError>(())
//! ```

mod audiences;
mod content;
mod decision;
mod document;
mod host;
mod recorder;
mod records;
mod report;
mod slot;
#[cfg(test)]
mod tests;
mod token;

use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

pub use self::audiences::{OfferAudiences, SlotAudiences};
pub use self::content::tag_value;
pub use self::decision::{Decision, PersonFacts};
pub use self::document::{Cap, Offer, SlotDocument};
pub use self::host::{Host, Pages, SlotRow};
pub use self::recorder::{Recorder, SlotEvent};
pub use self::records::SavedSlot;
pub use self::report::{OfferReport, SlotReport, report};
pub use self::slot::Slot;
pub use self::token::TokenKey;
