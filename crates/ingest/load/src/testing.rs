//! What the tests of several modules share.

/// `TAGMA_SEED`, or else `TAGMA_RUN_SEED`, or else a fixed seed.
pub(crate) fn test_seed() -> u64 {
    match std::env::var("TAGMA_SEED").or_else(|_| std::env::var("TAGMA_RUN_SEED")) {
        Ok(seed) => seed.parse().expect("a seed must be a number"),
        Err(_) => 20_240_229,
    }
}
