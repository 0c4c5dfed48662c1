//! The seed of randomized tests. It is in this crate because all of its users depend on this crate.

use std::env;

const FIXED: u64 = 20_240_229;

/// `TAGMA_SEED`, or else `TAGMA_RUN_SEED`, or else a fixed seed. Only tests call it.
///
/// # Panics
/// If the variable is not a number.
pub fn test_seed() -> u64 {
    match env::var("TAGMA_SEED").or_else(|_| env::var("TAGMA_RUN_SEED")) {
        Ok(seed) => seed.parse().expect("a seed must be a number"),
        Err(_) => FIXED,
    }
}
