//! Campaigns: people enter, and follow a graph of messages, waits, branches and staff tasks.
//!
//! Every change of a campaign is one commit that expects the revision of its state record, and
//! that also holds the people appended to deliveries, the new tasks and the outcome rows. A commit
//! that is repeated after a crash or a timeout therefore conflicts, and nothing happens twice.

mod addresses;
mod advance;
mod approval;
mod batches;
mod bulk;
mod catch_up;
mod checks;
mod control;
mod dates;
mod documents;
mod edit;
mod entry;
mod entry_event;
mod entry_index;
mod erase;
mod events;
mod explanation;
mod graph;
mod held_notice;
mod holdout;
mod info;
mod items;
pub(crate) mod journal;
mod matching;
mod moves;
mod pass_time;
mod person_index;
mod progress;
mod reminder;
mod restored;
mod roster;
mod runner;
mod spec;
pub(crate) mod state;
mod step;
mod step_rules;
mod tag_wait;
mod take;
mod trial;
mod usual_days;
mod version;
mod waves;

pub use self::approval::approval_warning;
pub use self::control::beyond_author;
pub use self::documents::{Saver, StoredCampaign, list, stage_delete, stage_document};
pub use self::edit::{CampaignEdit, EditEffect};
pub(crate) use self::events::StepEvents;
pub use self::graph::{END, Edge, Graph, in_step, step_id};
pub use self::info::{CampaignInfo, HeldEntries, VersionProgress};
pub use self::progress::{EdgeProgress, StepProgress};
pub(crate) use self::runner::{Shared, run};
pub use self::spec::{CampaignSpec, EventStart, Reentry, RowRead, Start};
pub use self::state::CampaignState;
pub use self::step::{Arm, Branch, Message, SetTag, Step, TaskSpec, WaitFor, WaitUntil};
pub(crate) use self::step_rules::StepRules;
pub use self::trial::{Trial, TrialInput, TrialStep, TrialTask};
