//! Sorted tables of identifiers in memory, of which layers and runs consist.
//!
//! Owns the entry, its order, and the lookup in both directions. Must not depend on map files. They
//! hold the same entries in the same order, so writing a checkpoint is one streaming merge.

mod entry;
mod folding;
mod marks;
mod merge;
mod sorted;

pub(crate) use self::entry::{Entry, INDEX_MAX, INDEX_PENDING, Link};
pub(crate) use self::folding::{folded, folded_on_disk};
pub(crate) use self::merge::{MergeEntries, MergeLinks, merge_sorted};
pub(crate) use self::sorted::{BLOCK, LINE_ENTRIES, Table, bucket_bits, bucket_of};
