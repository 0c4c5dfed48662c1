//! A buffer of the latest identity layers, for readers that follow changes incrementally.

use std::{collections::VecDeque, sync::Arc};

use tagma_core::LogIndex;
use tagma_identity::Layer;

/// Maximum number of identifiers and forest changes in the buffer: about 50 MB.
const BUFFERED_MAX: usize = 1 << 20;

/// The identity layers of the latest log entries, oldest first.
#[derive(Debug)]
pub(super) struct Changes {
    /// All layers after this index are here.
    after: LogIndex,
    layers: VecDeque<(LogIndex, Arc<Layer>)>,
    held: usize,
}

impl Changes {
    /// An empty buffer that starts after `index`.
    pub(super) fn new(index: LogIndex) -> Self {
        Self {
            after: index,
            layers: VecDeque::new(),
            held: 0,
        }
    }

    pub(super) fn push(&mut self, index: LogIndex, layer: Arc<Layer>) {
        self.held += weight(&layer);
        self.layers.push_back((index, layer));
        while self.held > BUFFERED_MAX
            && let Some((index, layer)) = self.layers.pop_front()
        {
            self.held -= weight(&layer);
            self.after = index;
        }
    }

    /// The layers after `from`, up to `through`; `None` if some of them have been evicted.
    pub(super) fn between(
        &self,
        from: LogIndex,
        through: LogIndex,
    ) -> Option<Vec<(LogIndex, Arc<Layer>)>> {
        if from < self.after {
            return None;
        }
        let start = self.layers.partition_point(|(index, _)| *index <= from);
        let later = self.layers.range(start..);
        let wanted = later.take_while(|(index, _)| *index <= through);
        Some(wanted.cloned().collect())
    }
}

fn weight(layer: &Layer) -> usize {
    1 + layer.len() + layer.changes().len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::testing;

    #[test]
    fn what_is_let_go_is_not_taken_for_nothing() {
        let layer = Arc::new(testing::layer());
        let mut changes = Changes::new(LogIndex(3));
        for index in [5, 8, 9] {
            changes.push(LogIndex(index), Arc::clone(&layer));
        }
        let between = |changes: &Changes, from, through| {
            let found = changes.between(LogIndex(from), LogIndex(through))?;
            Some(found.iter().map(|(index, _)| index.0).collect::<Vec<_>>())
        };
        assert_eq!(between(&changes, 2, 9), None);
        assert_eq!(between(&changes, 3, 8), Some(vec![5, 8]));
        assert_eq!(between(&changes, 8, 20), Some(vec![9]));
        changes.held = BUFFERED_MAX;
        changes.push(LogIndex(11), layer);
        assert_eq!(between(&changes, 4, 20), None);
        assert_eq!(between(&changes, 9, 20), Some(vec![11]));
    }
}
