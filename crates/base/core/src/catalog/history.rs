//! The versions of a definition by log index.

use imbl::Vector;
use serde::{Deserialize, Serialize};

use crate::id::LogIndex;

/// The values of one definition, each with the index where it took effect. `None` is a deletion.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(bound(
    serialize = "T: Serialize + Clone",
    deserialize = "T: Deserialize<'de> + Clone"
))]
pub struct History<T: Clone> {
    versions: Vector<(LogIndex, Option<T>)>,
}

impl<T: Clone> Default for History<T> {
    fn default() -> Self {
        Self {
            versions: Vector::new(),
        }
    }
}

impl<T: Clone> History<T> {
    /// Sets the value from `index` on; `index` must not be below the last one.
    pub fn set(&mut self, index: LogIndex, value: Option<T>) {
        self.versions.push_back((index, value));
    }

    /// Replaces the current value, from the index where it began.
    pub(super) fn replace_current(&mut self, new: T) {
        if let Some((_, value)) = self.versions.back_mut() {
            *value = Some(new);
        }
    }

    /// The current value.
    pub fn current(&self) -> Option<&T> {
        self.versions.last().and_then(|(_, value)| value.as_ref())
    }

    /// The value in effect at `index`.
    pub fn at(&self, index: LogIndex) -> Option<&T> {
        let newest = self.versions.iter().rev().find(|(from, _)| *from <= index);
        newest.and_then(|(_, value)| value.as_ref())
    }

    /// Drops the values that were superseded at or before `floor`.
    pub fn forget_below(&mut self, floor: LogIndex) {
        while self.versions.get(1).is_some_and(|(from, _)| *from <= floor) {
            self.versions.pop_front();
        }
    }

    /// Drops the value that has `newer` values after it, if it `repeats` the one before it.
    pub(super) fn forget_repeated(&mut self, newer: usize, repeats: impl Fn(&T, &T) -> bool) {
        let Some(before) = self.versions.len().checked_sub(newer + 2) else {
            return;
        };
        if let (Some(earlier), Some(value)) =
            (&self.versions[before].1, &self.versions[before + 1].1)
            && repeats(value, earlier)
        {
            self.versions.remove(before + 1);
        }
    }

    /// The values that were superseded at or before `floor`, each with the index where it began.
    pub fn unreadable(&self, floor: LogIndex) -> impl Iterator<Item = (LogIndex, &T)> {
        let pairs = self.iter().zip(self.iter().skip(1));
        let ended = pairs.take_while(move |(_, (next, _))| *next <= floor);
        ended.filter_map(|((from, value), _)| Some((from, value?)))
    }

    /// Replaces the value that began at `from`, if it was superseded at or before `floor`.
    pub(super) fn replace_unreadable(&mut self, floor: LogIndex, from: LogIndex, new: &T) {
        if self.unreadable(floor).any(|(index, _)| index == from) {
            let mut versions = self.versions.iter_mut();
            if let Some((_, value)) = versions.find(|(index, _)| *index == from) {
                *value = Some(new.clone());
            }
        }
    }

    /// A copy of the history with `change` applied to every value.
    pub(super) fn map(&self, change: impl Fn(&T) -> T) -> Self {
        let versions = self.iter().map(|(from, value)| (from, value.map(&change)));
        Self {
            versions: versions.collect(),
        }
    }

    /// Every kept value, oldest first.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &T> {
        self.iter().filter_map(|(_, value)| value)
    }

    /// Every kept (index, value), oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (LogIndex, Option<&T>)> {
        self.versions
            .iter()
            .map(|(from, value)| (*from, value.as_ref()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_held_and_forgets_only_what_nobody_can_read() {
        let mut history = History::default();
        history.set(LogIndex(3), Some("a"));
        history.set(LogIndex(5), Some("b"));
        history.set(LogIndex(9), None);
        let read = |h: &History<&'static str>, i| h.at(LogIndex(i)).copied();
        assert_eq!(
            [2, 3, 4, 5, 8, 9].map(|i| read(&history, i)),
            [None, Some("a"), Some("a"), Some("b"), Some("b"), None]
        );
        history.forget_below(LogIndex(6));
        assert_eq!(
            [4, 6, 8, 9].map(|i| read(&history, i)),
            [None, Some("b"), Some("b"), None]
        );
    }
}
