//! The sequencer: one task on the leader that orders everything that reads or changes identity.
//!
//! Writes are prepared beside it (parsed, normalised, hashed), resolved by it in order on staged
//! identity layers, put in parallel, proposed in order bound to the leader's term, and acked when
//! `apply` has accepted them. A put or proposal that fails drops its layer and all later ones.
//!
//! ```text
//! prepared write ─▶ queue ─▶ batch ─▶ resolve ─▶ put (≤ 4) ─▶ propose in order ─▶ ack
//!                             └ closes at 8 MiB, 1,000 requests, 50 ms, or when none is under way
//! ```
//!
//! `write` and `identity` build entries and know nothing of the queue; the files beside them order
//! those entries and commit them.

mod barrier;
mod handle;
mod identity;
mod out_of_order;
mod pending;
mod put;
mod state;
mod task;
mod term_loop;
#[cfg(test)]
mod tests;
mod waiting;
mod write;

pub(crate) use self::barrier::IdentityRepair;
pub(crate) use self::handle::SequencerHandle;
pub(crate) use self::identity::apply_merges::{MergedRows, UnmergedRows};
pub(crate) use self::identity::history::{PeopleHistory, ReresolveContext, foresee};
pub(crate) use self::identity::operations::{NamedIdentifier, NamedPerson, PeopleChange};
pub(crate) use self::identity::undo_repair::AffectedPeople;
pub(crate) use self::state::Sequencer;
pub(crate) use self::write::dead_letter_rows::{ReplayedLetters, StoredDeadLetter};
pub(crate) use self::write::single_rows::{RowValue, SingleRow};
pub(crate) use self::write::{
    dead_row::DeadRow,
    prepare::Preparer,
    request::{PreparedWrite, RawWrite},
};
