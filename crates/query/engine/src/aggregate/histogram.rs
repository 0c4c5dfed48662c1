//! How often each code of a chunk occurs among some of its people.

use crate::{
    chunk::{Arena, ChunkSet},
    kernel,
    section::Codes,
};

/// Up to this many people of a chunk, decoding their values costs less than a histogram.
const DECODED_MAX: u32 = 512;

/// Whether [`count_codes`] is the faster way to count this many people.
pub(super) fn suits(codes: &Codes<'_>, people: u32) -> bool {
    match codes.width() {
        // Decoding would unpack all 64 codes of every word that has one of the people.
        0..=4 => people as usize > codes.plane_words() / 2,
        width => width == 8 && people > DECODED_MAX,
    }
}

/// Calls `count(raw, number)` for each raw value that occurs among `people`, which holds indexes
/// into `codes`. The codes have at most 8 bits.
pub(super) fn count_codes(
    codes: &Codes<'_>,
    people: &ChunkSet,
    arena: &mut Arena,
    mut count: impl FnMut(i64, u32),
) {
    let mut report = |counts: &[u32]| {
        for (code, found) in (0..).zip(counts).filter(|(_, found)| **found > 0) {
            count(codes.raw_of(code), *found);
        }
    };
    match (codes.used_bits(), codes.width()) {
        (0, _) => report(&[people.count()]),
        (bits, 1..=4) => {
            let (mut set, words) = (arena.lend_copy(people), codes.plane_words());
            let counts = kernel::count_planes(codes.bytes(), words, bits, set.words_mut());
            report(&counts);
            arena.give_back(set);
        }
        _ => report(&count_bytes(codes.bytes(), people)),
    }
}

/// A histogram of one-byte codes. Neighbouring positions use separate counters, so that increments
/// for equal codes do not stall the CPU.
fn count_bytes(codes: &[u8], people: &ChunkSet) -> [u32; 256] {
    let mut lanes = [[0_u32; 256]; 4];
    people.for_each(|position| {
        if let Some(code) = codes.get(position) {
            lanes[position % 4][usize::from(*code)] += 1;
        }
    });
    let [mut counts, others @ ..] = lanes;
    for lane in others {
        for (sum, count) in counts.iter_mut().zip(lane) {
            *sum += count;
        }
    }
    counts
}
