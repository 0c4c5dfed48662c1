//! The state of network faults: which directions are cut or delayed, and which hosts were reset.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// One direction between two hosts: the sender and the receiver.
pub(super) type Way = (String, String);

/// The faults of all directions. One that is not listed is open and has no delay.
#[derive(Debug, Clone, Default)]
pub(super) struct Ways {
    cut: BTreeSet<Way>,
    delays: BTreeMap<Way, Duration>,
    /// How often the connections of a host were reset.
    resets: BTreeMap<String, u64>,
}

impl Ways {
    pub(super) fn cut(&mut self, from: &str, to: &str) {
        self.cut.insert((from.to_owned(), to.to_owned()));
    }

    pub(super) fn slow(&mut self, from: &str, to: &str, delay: Duration) {
        self.delays.insert((from.to_owned(), to.to_owned()), delay);
    }

    pub(super) fn reset(&mut self, name: &str) {
        *self.resets.entry(name.to_owned()).or_default() += 1;
    }

    pub(super) fn heal(&mut self) {
        self.cut.clear();
        self.delays.clear();
    }

    /// A counter that increases with each reset of either host.
    pub(super) fn resets(&self, (from, to): &Way) -> u64 {
        let both = [from, to].into_iter();
        both.filter_map(|name| self.resets.get(name)).sum()
    }

    /// The delay of a direction; `None` while it is cut.
    pub(super) fn delay(&self, way: &Way) -> Option<Duration> {
        let delay = self.delays.get(way).copied().unwrap_or_default();
        (!self.cut.contains(way)).then_some(delay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_holds_for_one_way_only() {
        let mut ways = Ways::default();
        ways.cut("c1", "c2");
        ways.slow("c2", "c1", Duration::from_millis(5));
        let delay = |from: &str, to: &str| ways.delay(&(from.to_owned(), to.to_owned()));
        assert_eq!(delay("c1", "c2"), None);
        assert_eq!(delay("c2", "c1"), Some(Duration::from_millis(5)));
        assert_eq!(delay("c1", "c3"), Some(Duration::ZERO));
    }
}
