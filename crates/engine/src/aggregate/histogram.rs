//! How often each code of a chunk occurs among some of its people.

use crate::{
    chunk::{Arena, ChunkSet},
    kernel::{self, PlaneTable},
    section::Codes,
};

/// Up to this many people of a chunk, decoding their values costs less than a histogram.
const DECODED_MAX: u32 = 512;

/// Whether [`count_codes`] is the faster way to count this many people.
pub(super) fn suits(codes: &Codes<'_>, people: u32) -> bool {
    codes.width() <= 8 && people > DECODED_MAX
}

/// Calls `count(raw, people)` for the raw values of `people`, which holds indexes into `codes`. The
/// codes have at most 8 bits.
pub(super) fn count_codes(
    codes: &Codes<'_>,
    people: &ChunkSet,
    arena: &mut Arena,
    mut count: impl FnMut(i64, u32),
) {
    match codes.width() {
        0 => count(codes.raw_of(0), people.count()),
        width @ 1..=4 => {
            let mut left = people.count();
            for code in 0..1_u64 << width {
                let found = with_code(codes, code as usize, people, arena);
                count(codes.raw_of(code), found);
                left -= found;
                if left == 0 {
                    break;
                }
            }
        }
        _ => {
            let counts = (0..).zip(count_bytes(codes.bytes(), people));
            for (code, found) in counts.filter(|(_, found)| *found > 0) {
                count(codes.raw_of(code), found);
            }
        }
    }
}

/// People with one code that lies in bit planes.
fn with_code(codes: &Codes<'_>, code: usize, people: &ChunkSet, arena: &mut Arena) -> u32 {
    let mut table: PlaneTable = [0; 16];
    table[code] = u64::MAX;
    let (bytes, words) = (codes.bytes(), codes.plane_words());
    let mut found = arena.lend();
    let out = found.words_mut();
    match codes.width() {
        1 => kernel::members_1(bytes, words, &table, out),
        2 => kernel::members_2(bytes, words, &table, out),
        _ => kernel::members_4(bytes, words, &table, out),
    }
    found.and(people);
    let count = found.count();
    arena.give_back(found);
    count
}

/// Codes of one byte. Neighbours are counted apart, so that equal ones do not wait for each other.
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
