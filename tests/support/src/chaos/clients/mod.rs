//! The clients of a chaos run. They write, query and change definitions until the run ends, and
//! record the responses.
//!
//! Each client continues through every fault. A response that no fault explains stops it with an
//! error, or is recorded as a violation.

mod asker;
mod crew;
mod definer;
mod lines;
mod reader;
mod shared;
mod tagger;
mod waits;
mod writer;

pub(super) use asker::Asker;
pub(super) use crew::Crew;
pub(super) use definer::Definer;
pub(super) use lines::{Lines, Outcome, call};
pub(super) use reader::{Reader, ask, ask_again, tell};
pub(super) use shared::Shared;
pub(super) use tagger::{Tagger, versions};
pub(super) use writer::Writer;
