//! Builds the journal's objects and entries from rows. Synchronous, and pure except for the files
//! of key maps and the randomness of nonces and key hashes.
//!
//! ```text
//! RawWrite ─▶ Preparer ─▶ PreparedWrite ─▶ build_batch ─▶ ObjectDraft ─┬▶ JournalObject
//! rows of people, or a PeopleChange ─▶ build_change, … ─▶ BuiltPeople ─┘
//! ```
//!
//! Must not order, store or propose entries: the coordinator's sequencer does. The coordinator is
//! not optimized for speed, so public functions here are neither generic nor `#[inline]`. That
//! keeps their loops over rows in this crate.

mod compression;
mod identity;
mod keys;
mod object;
mod write;

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};
pub use tagma_identity::operate::{Erasure, ErasureTarget, PEOPLE_PER_ERASURE};

pub use self::compression::{decompress, is_compressed};
pub use self::identity::apply_merges::{MergedRows, UnmergedRows, build_landing};
pub use self::identity::digests::MissingDigests;
pub use self::identity::dropped_identifiers::identifiers_of;
pub use self::identity::entry::BuiltPeople;
pub use self::identity::history::{PeopleHistory, ReresolveContext, foresee};
pub use self::identity::operations::{NamedIdentifier, NamedPerson, PeopleChange, build_change};
pub use self::identity::people_rows::PeopleContext;
pub use self::identity::reresolve::build_reresolution;
pub use self::identity::undo_repair::{AffectedPeople, build_settling};
pub use self::keys::checkpoint::{KeyCheckpoint, KeyFlush, KeySpace};
pub use self::keys::children::{COPY_PRODUCER, DueChildren};
pub use self::keys::coverage::comparison::{ComparedFiles, ExportFacts, FileComparison, ScopeDays};
pub use self::keys::coverage::new_coverage::{CoveredRows, NewCoverage};
pub use self::keys::coverage::{covers::Covers, hold::Hold, rule::CoverRule};
pub use self::keys::dump::{DumpComparison, DumpEffect};
pub use self::keys::key_map::KeyMap;
pub use self::keys::key_maps::{CommittedBatches, KeyMaps};
pub use self::keys::parent_keys::{ErasedChildren, parent_key_hashes};
pub use self::keys::places::PlacementHints;
pub use self::keys::rebuild::KeyRebuild;
pub use self::keys::scans::{ErasedKeys, KeyReader, ReplacedKeys};
pub use self::object::{JournalObject, ObjectLayout};
pub use self::write::build::{BatchContext, BuiltBatch, ObjectDraft, build_batch};
pub use self::write::dead_letter_rows::{ReplayedLetters, StoredDeadLetter};
pub use self::write::dead_row::DeadRow;
pub use self::write::guest_rows::MisplacedGuests;
pub use self::write::identifier_scanner::IdentifierScanner;
pub use self::write::planned_rows::{PlannedRows, PlannedSearch};
pub use self::write::prepare::Preparer;
pub use self::write::request::{CopiedRows, PreparedWrite, RawWrite};
pub use self::write::single_rows::{RowValue, SingleRow};
pub use self::write::suppression::SuppressionFilter;
