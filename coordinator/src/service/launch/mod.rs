//! The one check before a send, a campaign, an export or a freeze uses an audience, and the
//! warnings of those that keep running.

mod ambiguity;
mod audience;
mod check;
mod omissions;
mod running;

pub(crate) use self::ambiguity::{check_quiet_hours, reject_ambiguous};
pub(in crate::service) use self::check::refusers_warning;
pub(crate) use self::check::{Launch, check_launch, enforce_audience_check, enforce_launch_check};
pub(crate) use self::omissions::ExportUse;
pub(in crate::service) use self::omissions::refusing_marketing;
pub(crate) use self::running::{campaign_warnings, delivery_warnings};
