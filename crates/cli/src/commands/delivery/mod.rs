//! Deliveries: `tagma deliver` starts one, and `tagma delivery` inspects and controls it.

mod control;
mod deliver;
mod list;
pub(crate) mod report;
mod response;
mod spec;
mod verb;
mod wait;

pub(crate) use self::response::content_text;
pub(crate) use self::verb::{DeliveryCommand, run};
