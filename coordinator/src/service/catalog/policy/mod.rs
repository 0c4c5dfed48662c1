//! The tag policy and the life cycle of tags, as checks on changes of definitions.

mod approval;
mod document;
mod enforce;
mod graph;
mod life_cycle;

pub(super) use self::approval::Approvals;
pub(super) use self::document::add_policy_keys;
pub(super) use self::graph::{Transition, data_object};
pub(crate) use self::life_cycle::TagOperation;
