//! `PassTime`: how long a periodic pass over a campaign's members usually takes.
//!
//! The pause after a pass is a multiple of that time. One pass that stalls, as during an outage of
//! the store, must not postpone the next one by hours.

/// The duration of the last pass.
#[derive(Debug, Default)]
pub(super) struct PassTime<T>(T);

impl<T: Copy + Ord> PassTime<T> {
    /// Records a pass, and returns the shorter of its duration and the previous one.
    pub(super) fn record(&mut self, duration: T) -> T {
        let previous = std::mem::replace(&mut self.0, duration);
        previous.min(duration)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_pass_counts_only_if_the_previous_one_was_long_too() {
        let mut time = PassTime::default();
        let usual = [2, 2, 600, 3, 40, 50].map(|duration| time.record(duration));
        assert_eq!(usual, [0, 2, 2, 3, 3, 40]);
    }
}
