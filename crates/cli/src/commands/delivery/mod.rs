//! Deliveries: `tagma deliver` starts one, and `tagma delivery` inspects and controls it.

mod control;
mod coupon;
mod coupon_codes;
mod deliver;
pub(crate) mod goal;
mod list;
mod message;
mod policy;
mod program;
pub(crate) mod report;
mod response;
pub(crate) mod review;
mod slot;
mod spec;
pub(crate) mod summary;
pub(crate) mod trial;
mod verb;
mod wait;

pub(crate) use self::response::content_text;
pub(crate) use self::verb::{DeliveryCommand, run};
