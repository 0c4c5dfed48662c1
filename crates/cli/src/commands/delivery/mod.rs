//! Deliveries: `tagma deliver` starts one, and `tagma delivery` inspects and controls it.

mod answer;
mod control;
mod deliver;
mod list;
pub(crate) mod report;
mod spec;
mod verb;
mod wait;

pub(crate) use self::answer::content_text;
pub(crate) use self::verb::{DeliveryCommand, run};
