//! The one check before a send, a campaign, an export or a freeze uses an audience.

mod audience;
mod check;

pub(crate) use self::check::{Launch, check_launch, enforce_audience_check, enforce_launch_check};
