//! A snapshot of the people alive at one log index.

use std::sync::Arc;

use tagma_core::LogIndex;

use super::chunk::LiveChunk;
use crate::{
    OrdinalSet,
    chunk::{ChunkSet, split},
};

/// The people of a shard who are alive at one index. Immutable, cheap to clone.
#[derive(Debug, Clone)]
pub struct AliveView {
    chunks: Arc<Vec<Arc<LiveChunk>>>,
    index: LogIndex,
    /// If set, the view is restricted to these living people.
    subset: Option<Arc<OrdinalSet>>,
}

impl AliveView {
    pub(super) fn new(chunks: Arc<Vec<Arc<LiveChunk>>>, index: LogIndex) -> Self {
        Self {
            chunks,
            index,
            subset: None,
        }
    }

    /// Restricts the view to `subset`, which must consist of living people.
    #[must_use]
    pub fn within(self, subset: Option<Arc<OrdinalSet>>) -> Self {
        Self { subset, ..self }
    }

    /// The log index of the snapshot.
    pub fn index(&self) -> LogIndex {
        self.index
    }

    /// Number of people.
    pub fn len(&self) -> u64 {
        if let Some(subset) = &self.subset {
            return subset.len();
        }
        let counts = self.chunks.iter().map(|chunk| chunk.count_at(self.index));
        counts.map(u64::from).sum()
    }

    /// Whether the view has no people.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of people of one chunk.
    pub fn chunk_len(&self, chunk: u32) -> u32 {
        if let Some(subset) = &self.subset {
            return subset.chunk_len(chunk);
        }
        self.chunks
            .get(chunk as usize)
            .map_or(0, |chunk| chunk.count_at(self.index))
    }

    /// Sets `into` to the living people of one chunk.
    pub fn chunk(&self, chunk: u32, into: &mut ChunkSet) {
        if let Some(subset) = &self.subset {
            return subset.chunk(chunk, into);
        }
        match self.chunks.get(chunk as usize) {
            Some(chunk) => chunk.at(self.index, into),
            None => into.clear(),
        }
    }

    /// Whether a person is in the view: alive, and in the subset if there is one.
    pub fn contains(&self, ordinal: u32) -> bool {
        if let Some(subset) = &self.subset {
            return subset.contains(ordinal);
        }
        let (chunk, position) = split(ordinal);
        self.chunks
            .get(chunk as usize)
            .is_some_and(|chunk| chunk.contains_at(self.index, position))
    }
}
