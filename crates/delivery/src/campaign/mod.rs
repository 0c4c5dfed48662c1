//! Campaigns: people enter, and go through messages, waits, conditions and staff tasks.
//!
//! Every change of a campaign is one commit that expects the revision of its state record, and
//! that also holds the people appended to deliveries, the new tasks and the outcome rows. A commit
//! that is repeated after a crash or a timeout therefore conflicts, and nothing happens twice.

mod addresses;
mod advance;
mod control;
mod documents;
mod entry;
mod entry_index;
mod erase;
mod holdout;
mod info;
pub(crate) mod journal;
mod roster;
mod runner;
mod spec;
pub(crate) mod state;
mod step_rules;
mod waves;

pub use self::documents::{StoredCampaign, list, stage_delete, stage_document};
pub use self::info::{CampaignInfo, HeldEntries, StepProgress};
pub(crate) use self::runner::{Shared, run};
pub use self::spec::{CampaignSpec, Message, Reentry, Start, Step, TaskSpec};
pub use self::state::CampaignState;
pub(crate) use self::step_rules::StepRules;
