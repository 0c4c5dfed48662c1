//! The sampling hash, called `lot` in code. It must never change, so that samples stay stable.

use std::ops::RangeInclusive;

use crate::id::OneId;

/// 2⁶⁴ divided by the golden ratio, odd: the step of SplitMix64.
const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// The sampling hash of a person for a seed, uniformly distributed over `u64`.
///
/// `mix(mix(seed + STEP) + oneid × STEP)` modulo 2⁶⁴, where `mix` is the output function of
/// SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014). For
/// one seed it is a permutation: no two people have the same hash.
#[inline]
pub fn lot(seed: u32, person: OneId) -> u64 {
    let stream = mix(u64::from(seed).wrapping_add(STEP));
    mix(stream.wrapping_add(person.get().cast_unsigned().wrapping_mul(STEP)))
}

#[inline]
fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

/// The hash range of bucket `number` (from 0) out of `of`: where `⌊hash × of / 2⁶⁴⌋ = number`.
pub fn bucket_lots(number: u32, of: u32) -> RangeInclusive<u64> {
    let start = |number: u64| {
        let lots = (u128::from(number) << 64).div_ceil(u128::from(of.max(1)));
        u64::try_from(lots).ok()
    };
    let next = start(u64::from(number) + 1);
    start(number.into()).unwrap_or(u64::MAX)..=next.map_or(u64::MAX, |next| next.wrapping_sub(1))
}
