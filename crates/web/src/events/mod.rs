//! The endpoints of tracking SDKs: Segment's under `/v1`, and that of Sensors Analytics at `/sa`.

mod endpoint;
mod payload;

pub(crate) use self::endpoint::{Endpoint, allow_any_origin};
pub(crate) use self::payload::MemoryBudget;
