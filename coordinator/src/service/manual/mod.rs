//! Manual tags: storing a change, and reading a person's changes.
//!
//! `tasks::manual_tags` publishes the tags' versions.

mod change;
mod history;
mod rows;

pub(crate) use self::change::{ManualTarget, ManualUpdate, set_value};
pub(crate) use self::history::{ChangeSummary, PersonChange, list_tags};
