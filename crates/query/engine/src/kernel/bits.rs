//! Converts between positions and ranks: PDEP and PEXT over a whole chunk.
//!
//! The rank of a position is the number of ones of the mask before it. Each loop takes the
//! operation on one word as a parameter, so that the AVX2 form can pass the instruction.

use super::Words;
use crate::chunk::CHUNK_WORDS;

/// Keeps the ones of `mask` whose rank is in `ranks`.
#[inline(always)]
pub(super) fn deposit(mask: &mut Words, ranks: &Words, pdep: impl Fn(u64, u64) -> u64) {
    let mut rank = 0_usize;
    for word in mask {
        // The indexes wrap only at the end of the chunk, where the bits that are read are not used.
        let low = u128::from(ranks[rank / 64 % CHUNK_WORDS]);
        let high = u128::from(ranks[(rank / 64 + 1) % CHUNK_WORDS]);
        let window = ((high << 64 | low) >> (rank % 64)) as u64;
        rank = rank.wrapping_add(word.count_ones() as usize);
        *word = pdep(window, *word);
    }
}

/// Replaces `mask` with the ranks of its ones that are also in `positions`.
#[inline(always)]
pub(super) fn extract(mask: &mut Words, positions: &Words, pext: impl Fn(u64, u64) -> u64) {
    let (mut rank, mut pending) = (0_usize, 0_u64);
    for (index, bits) in positions.iter().enumerate() {
        let word = mask[index];
        let shifted = u128::from(pext(*bits, word)) << (rank % 64);
        pending |= shifted as u64;
        // A rank never exceeds its position, so this overwrites only words that were read.
        mask[rank / 64 % CHUNK_WORDS] = pending;
        let next = rank.wrapping_add(word.count_ones() as usize);
        let is_complete = next / 64 != rank / 64;
        pending = std::hint::select_unpredictable(is_complete, (shifted >> 64) as u64, pending);
        rank = next;
    }
    if let Some((last, rest)) = mask[rank / 64..].split_first_mut() {
        *last = pending;
        rest.fill(0);
    }
}

/// Moves the low bits of `bits` to the ones of `mask`.
#[inline(always)]
pub(super) fn pdep(mut bits: u64, mut mask: u64) -> u64 {
    let mut out = 0;
    while mask != 0 {
        out |= mask.isolate_lowest_one() & (bits & 1).wrapping_neg();
        bits >>= 1;
        mask &= mask - 1;
    }
    out
}

/// Collects the bits of `bits` at the ones of `mask` into the low bits.
#[inline(always)]
pub(super) fn pext(bits: u64, mut mask: u64) -> u64 {
    let (mut out, mut rank) = (0, 0);
    while mask != 0 {
        out |= (bits >> mask.trailing_zeros() & 1) << rank;
        rank += 1;
        mask &= mask - 1;
    }
    out
}
