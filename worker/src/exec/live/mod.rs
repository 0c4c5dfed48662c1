//! Live tags: a published version, computed again for the people who have changed (ADR 28).
//!
//! A request first tries `cached`, which evaluates nothing, and then `at_index`. There, `inputs`
//! puts the tags and their inputs in dependency order, and `update` brings each to the index:
//! `changes` finds the people, `repeats` drops those whose rows were only repeated, `rows` reads
//! the rows of the others, and `compute` evaluates the tag. The results are kept by `tags`.

mod at_index;
mod cached;
mod changes;
mod compute;
mod inputs;
mod repeats;
mod rows;
mod update;

pub use self::at_index::keep_up_live;
pub(super) use self::at_index::live_sections;
pub(crate) use self::at_index::update_live_at;
pub(super) use self::cached::CachedSections;
