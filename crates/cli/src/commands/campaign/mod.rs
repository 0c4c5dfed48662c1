//! Campaigns, and the staff tasks that they assign.

mod response;
mod steps;
mod task;
mod verb;
mod why;

pub(crate) use self::task::{TaskVerb, run as run_task};
pub(crate) use self::verb::{CampaignVerb, run};
