//! The one summary and check before a send, a sync, a campaign, an export or a freeze uses an
//! audience, and the warnings of those that keep running.

mod actions;
mod ambiguity;
mod audience;
mod check;
mod contact_details;
mod empty_inputs;
mod omissions;
mod running;

pub(crate) use self::actions::plan_actions;
pub(crate) use self::ambiguity::{check_quiet_hours, reject_ambiguous};
pub(crate) use self::check::{
    Checklist, Launch, check_launch, enforce_audience_check, enforce_launch_check,
};
pub(in crate::service) use self::contact_details::ANY_MEDIUM;
pub(crate) use self::omissions::ExportUse;
pub(crate) use self::running::{campaign_warnings, check_control_group, delivery_warnings};
