//! The change history of a chunk, stored in blocks. Clones share the full blocks.

use std::sync::Arc;

use tagma_core::LogIndex;

/// A range of positions that one log entry changed. Each had the opposite state before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) index: LogIndex,
    pub(super) start: u32,
    pub(super) end: u32,
    /// True if the people were added, false if they were removed.
    pub(super) alive: bool,
}

impl Change {
    /// Number of people.
    pub(super) fn people(&self) -> u32 {
        self.end - self.start
    }
}

/// The number of changes in a full block. Cloning a history copies at most this many.
const BLOCK_CHANGES: usize = 256;

/// The changes of one chunk in order of application, and so ascending by log index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct History {
    /// The full blocks. The first may be shorter, once old changes are dropped.
    blocks: Vec<Arc<Vec<Change>>>,
    tail: Vec<Change>,
}

impl History {
    /// Appends a change, or extends the last one if it is adjacent and has the same index and
    /// state.
    pub(super) fn record(&mut self, change: Change) {
        if let Some(last) = self.tail.last_mut()
            && (last.index, last.alive, last.end) == (change.index, change.alive, change.start)
        {
            last.end = change.end;
            return;
        }
        if self.tail.len() == BLOCK_CHANGES {
            self.blocks.push(Arc::new(std::mem::take(&mut self.tail)));
        }
        self.tail.push(change);
    }

    /// All changes, oldest first.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &Change> {
        let full = self.blocks.iter().flat_map(|block| block.iter());
        full.chain(&self.tail)
    }

    /// Number of changes.
    pub(super) fn len(&self) -> usize {
        self.tail.len() + self.blocks.iter().map(|block| block.len()).sum::<usize>()
    }

    /// The changes after `index`, oldest first. If there are none, this costs two binary searches.
    pub(super) fn after(&self, index: LogIndex) -> impl DoubleEndedIterator<Item = &Change> {
        let first = self
            .blocks
            .partition_point(|block| !ends_after(block, index));
        let tail = self.tail.partition_point(|change| change.index <= index);
        let full = self.blocks[first..].iter().flat_map(|block| block.iter());
        full.filter(move |change| change.index > index)
            .chain(&self.tail[tail..])
    }

    /// The history without the people at `positions`, which ascend.
    pub(super) fn without(&self, positions: &[u32]) -> Self {
        let mut rest = Self::default();
        for change in self.iter() {
            let first = positions.partition_point(|position| *position < change.start);
            let inside = positions[first..].iter().copied();
            let inside = inside.take_while(|position| *position < change.end);
            let mut start = change.start;
            for end in inside.chain([change.end]) {
                if start < end {
                    rest.record(Change {
                        start,
                        end,
                        ..*change
                    });
                }
                start = end + 1;
            }
        }
        rest
    }

    /// Whether the history has a change at or before `index`.
    pub(super) fn reaches(&self, index: LogIndex) -> bool {
        self.iter()
            .next()
            .is_some_and(|change| change.index <= index)
    }

    /// Drops the changes up to `index`.
    pub(super) fn drop_until(&mut self, index: LogIndex) {
        self.blocks.retain(|block| ends_after(block, index));
        if let Some(first) = self.blocks.first_mut() {
            let old = first.partition_point(|change| change.index <= index);
            if old > 0 {
                *first = Arc::new(first[old..].to_vec());
            }
        }
        let old = self.tail.partition_point(|change| change.index <= index);
        self.tail.drain(..old);
    }
}

fn ends_after(block: &[Change], index: LogIndex) -> bool {
    block.last().is_some_and(|change| change.index > index)
}
