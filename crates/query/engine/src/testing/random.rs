//! Random numbers from a seed, and the loop that names the seed of a failure.
#![allow(
    clippy::print_stderr,
    reason = "a failing test says how to run it again"
)]

/// SplitMix64 (Steele, Lea and Flood, 2014): enough for tests, the same everywhere.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number in `0..end`.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    /// True with probability `1 / n`.
    pub(crate) fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    pub(crate) fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len() as u64) as usize]
    }

    /// A number in `low..=high`.
    pub(crate) fn between(&mut self, low: i64, high: i64) -> i64 {
        let span = i128::from(high) - i128::from(low) + 1;
        (i128::from(low) + i128::from(self.next()) % span) as i64
    }
}

/// Runs `test` for `count` seeds from `TAGMA_RUN_SEED` or 0, or for the one in `TAGMA_SEED`.
pub(crate) fn for_seeds(count: u64, test: impl Fn(&mut Random)) {
    let variable = |name| std::env::var(name).ok()?.parse::<u64>().ok();
    let first = variable("TAGMA_RUN_SEED").unwrap_or(0);
    let seeds = variable("TAGMA_SEED").map_or(first..first + count, |seed| seed..seed + 1);
    for seed in seeds {
        let told = SeedReporter(seed);
        test(&mut Random::new(seed));
        drop(told);
    }
}

struct SeedReporter(u64);

impl Drop for SeedReporter {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let seed = self.0;
            eprintln!("again with: TAGMA_SEED={seed} cargo xtask test --all -p engine");
        }
    }
}
