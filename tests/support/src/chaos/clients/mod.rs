//! Clients of a cluster that somebody takes apart: they write, ask and define until it is over,
//! and note what they were told.
//!
//! Each goes on through every fault. What a client is told that no fault explains ends it with an
//! error.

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
pub(super) use lines::{Lines, Told, call};
pub(super) use reader::{Reader, ask, ask_again, tell};
pub(super) use shared::Shared;
pub(super) use tagger::{Tagger, versions};
pub(super) use writer::Writer;
