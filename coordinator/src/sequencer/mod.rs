//! The sequencer: one task on the leader that orders everything that reads or changes identity.
//!
//! Writes are prepared (parsed, normalised, hashed) by other tasks. The sequencer resolves them in
//! order on staged identity layers, stores them in parallel, proposes them in order in the leader's
//! term, and acknowledges them once `apply` has accepted them. If a put or proposal fails, its
//! layer and all later ones are dropped.
//!
//! ```text
//! prepared write ─▶ queue ─▶ batch ─▶ resolve ─▶ put (≤ 4) ─▶ propose in order ─▶ ack
//! ```
//!
//! A batch closes when it is full (as at 8 MiB, 1,000 requests or 65,536 rows), after 50 ms (250 ms
//! with a bucket), or as soon as no entry is in flight.
//!
//! `tagma_journal` builds entries and knows nothing of the queue; this module orders those entries
//! and commits them.

mod barrier;
#[cfg(test)]
mod fixture;
mod handle;
mod out_of_order;
mod parent_maps;
mod pending;
mod put;
mod state;
mod task;
mod term_loop;
#[cfg(test)]
mod tests;
mod waiting;

pub(crate) use tagma_journal::{
    AffectedPeople, DeadRow, Erasure, MergedRows, MissingDigests, NamedIdentifier, NamedPerson,
    PeopleChange, PeopleHistory, PreparedWrite, Preparer, RawWrite, ReplayedLetters,
    ReresolveContext, RowValue, SingleRow, StoredDeadLetter, UnmergedRows, foresee,
};

pub(crate) use self::barrier::{IdentityRepair, WriteBarrier};
pub(crate) use self::handle::SequencerHandle;
pub(crate) use self::parent_maps::{ParentMaps, RoundStep};
pub(crate) use self::state::Sequencer;
