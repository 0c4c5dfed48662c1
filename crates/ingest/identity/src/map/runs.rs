//! `Runs`: committed layers in memory, merged so that their number stays logarithmic.

use std::sync::Arc;

use tagma_core::LogIndex;

use crate::table::{Table, folded};

/// Sorted tables of committed identifier entries, oldest first. Each entry has its log index, so
/// merging tables keeps the history.
#[derive(Debug, Clone, Default)]
pub(super) struct Runs {
    tables: Vec<Arc<Table>>,
}

impl Runs {
    /// Adds the newest table, and merges it with older runs of similar size.
    pub(super) fn push(&mut self, table: Table) {
        if table.len() == 0 {
            return;
        }
        let sizes = self.tables.iter().rev().map(|older| older.len() as u64);
        let kept = self.tables.len() - folded(table.len() as u64, sizes);
        let alike = self.tables.split_off(kept);
        let newest = alike
            .iter()
            .rfold(table, |newest, older| Table::merge(older, &newest));
        self.tables.push(Arc::new(newest));
    }

    /// The tables, newest first.
    pub(super) fn newest_first(&self) -> impl Iterator<Item = &Table> {
        self.tables.iter().rev().map(AsRef::as_ref)
    }

    /// The runs without the entries up to `index`.
    pub(super) fn newer_than(&self, index: LogIndex) -> Self {
        let mut newer = Self::default();
        for table in &self.tables {
            newer.push(table.newer_than(index));
        }
        newer
    }

    /// Number of identifier entries.
    pub(super) fn len(&self) -> usize {
        self.tables.iter().map(|table| table.len()).sum()
    }

    /// Bytes on the heap.
    pub(super) fn memory_bytes(&self) -> usize {
        self.tables.iter().map(|table| table.memory_bytes()).sum()
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::OneId;

    use super::*;
    use crate::key::IdentifierHash;
    use crate::table::Entry;

    #[test]
    fn thousands_of_layers_fold_into_few_runs() {
        let mut runs = Runs::default();
        let origin = OneId::from_i64(1 << 32).expect("a OneID");
        for number in 1..=5_000u64 {
            let mut hash = [0; 16];
            hash[..8].copy_from_slice(&number.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes());
            let entry = Entry::new(IdentifierHash(hash), origin, 1, number);
            runs.push(Table::build(vec![entry]));
            assert!(runs.tables.len() <= 13, "{number}");
        }
        assert_eq!(runs.len(), 5_000);
        let newer = runs.newer_than(LogIndex(4_990));
        let mut indexes: Vec<u64> = newer
            .newest_first()
            .flat_map(|table| table.entries().iter().map(Entry::index))
            .collect();
        indexes.sort_unstable();
        assert_eq!(indexes, (4_991..=5_000).collect::<Vec<u64>>());
    }
}
