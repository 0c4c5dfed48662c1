//! Compares every kernel, as dispatched and in its portable form, with a loop over single
//! positions.

use super::{
    dispatch::{range_8, range_16, range_24, range_32, range_48, range_64},
    planes, portable, sums, *,
};
use crate::{
    chunk::CHUNK_WORDS,
    testing::{Random, for_seeds},
};

fn words(random: &mut Random) -> Words {
    let dense = random.one_in(2);
    std::array::from_fn(|_| {
        if dense {
            random.next()
        } else {
            random.next() & random.next()
        }
    })
}

fn stored(words: &Words) -> [u8; BITMAP_BYTES] {
    let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
    bytes.try_into().expect("8 bytes a word")
}

#[test]
fn word_kernels_are_those_of_single_words() {
    for_seeds(20, |random| {
        let (a, b) = (words(random), words(random));
        type Binary = fn(&mut Words, &Words);
        type Stored = fn(&mut Words, &[u8; BITMAP_BYTES]);
        type Case = (Binary, Binary, Stored, Stored, fn(u64, u64) -> u64);
        let cases: [Case; 3] = [
            (
                and_words,
                portable::and_words,
                and_bytes,
                portable::and_bytes,
                |a, b| a & b,
            ),
            (
                or_words,
                portable::or_words,
                or_bytes,
                portable::or_bytes,
                |a, b| a | b,
            ),
            (
                and_not_words,
                portable::and_not_words,
                and_not_bytes,
                portable::and_not_bytes,
                |a, b| a & !b,
            ),
        ];
        for (fast, plain, fast_stored, plain_stored, one) in cases {
            let wanted: Words = std::array::from_fn(|i| one(a[i], b[i]));
            for kernel in [fast, plain] {
                let mut out = a;
                kernel(&mut out, &b);
                assert_eq!(out, wanted);
            }
            for kernel in [fast_stored, plain_stored] {
                let mut out = a;
                kernel(&mut out, &stored(&b));
                assert_eq!(out, wanted);
            }
        }
        let ones: u32 = a.iter().map(|word| word.count_ones()).sum();
        assert_eq!((count_words(&a), portable::count_words(&a)), (ones, ones));
    });
}

/// The numbers of codes to test: around the ends of vector blocks, and a whole chunk.
const COUNTS: [usize; 9] = [0, 1, 31, 63, 64, 65, 127, 1_000, 65_536];

fn hits(codes: &[u64], held: impl Fn(u64) -> bool) -> Words {
    let mut out = [0; CHUNK_WORDS];
    for (index, code) in codes.iter().enumerate() {
        out[index / 64] |= u64::from(held(*code)) << (index % 64);
    }
    out
}

fn code_bytes(codes: &[u64], width: usize) -> Vec<u8> {
    codes
        .iter()
        .flat_map(|code| code.to_le_bytes()[..width].to_vec())
        .collect()
}

#[test]
fn range_kernels_are_those_of_single_codes() {
    type Range = Box<dyn Fn(&[u8], u64, u64, &mut Words)>;
    let kernels: [(usize, Range); 12] = [
        (1, Box::new(|c, l, h, o| range_8(c, l as u8, h as u8, o))),
        (
            1,
            Box::new(|c, l, h, o| portable::range_8(c, l as u8, h as u8, o)),
        ),
        (2, Box::new(|c, l, h, o| range_16(c, l as u16, h as u16, o))),
        (
            2,
            Box::new(|c, l, h, o| portable::range_16(c, l as u16, h as u16, o)),
        ),
        (3, Box::new(|c, l, h, o| range_24(c, l as u32, h as u32, o))),
        (
            3,
            Box::new(|c, l, h, o| portable::range_24(c, l as u32, h as u32, o)),
        ),
        (4, Box::new(|c, l, h, o| range_32(c, l as u32, h as u32, o))),
        (
            4,
            Box::new(|c, l, h, o| portable::range_32(c, l as u32, h as u32, o)),
        ),
        (6, Box::new(range_48)),
        (6, Box::new(portable::range_48)),
        (8, Box::new(range_64)),
        (8, Box::new(portable::range_64)),
    ];
    for_seeds(6, |random| {
        for (width, kernel) in &kernels {
            let mask = u64::MAX >> (64 - 8 * width);
            for count in COUNTS {
                let narrow = if random.one_in(2) { 9 } else { mask };
                let codes: Vec<u64> = (0..count).map(|_| random.next() & mask & narrow).collect();
                let (a, b) = (random.next() & mask & narrow, random.next() & mask & narrow);
                for (low, high) in [
                    (a.min(b), a.max(b)),
                    (0, mask),
                    (a, a),
                    (mask, mask),
                    (0, 0),
                ] {
                    let mut out = [0; CHUNK_WORDS];
                    kernel(&code_bytes(&codes, *width), low, high, &mut out);
                    let wanted = hits(&codes, |code| low <= code && code <= high);
                    assert_eq!(out, wanted, "{width} bytes, {count} codes, {low}..={high}");
                }
            }
        }
    });
}

#[test]
fn member_kernels_are_those_of_single_codes() {
    for_seeds(20, |random| {
        for count in COUNTS {
            let codes: Vec<u64> = (0..count).map(|_| random.below(256)).collect();
            let table: ByteTable = std::array::from_fn(|_| random.below(2) as u8);
            let wanted = hits(&codes, |code| table[code as usize] == 1);
            for kernel in [members_8, portable::members_8] {
                let mut out = [0; CHUNK_WORDS];
                kernel(&code_bytes(&codes, 1), &table, &mut out);
                assert_eq!(out, wanted, "{count} codes");
            }
        }
    });
}

#[test]
fn plane_kernels_are_those_of_single_codes() {
    type Members = fn(&[u8], usize, &PlaneTable, &mut Words);
    let kernels: [(usize, Members, Members); 3] = [
        (1, members_1, planes::members::<1>),
        (2, members_2, planes::members::<2>),
        (4, members_4, planes::members::<4>),
    ];
    for_seeds(10, |random| {
        for (width, fast, plain) in kernels {
            for count in COUNTS {
                let whole = count.next_multiple_of(64);
                let codes: Vec<u64> = (0..whole).map(|_| random.below(1 << width)).collect();
                let table: PlaneTable = std::array::from_fn(|_| random.below(2) * u64::MAX);
                let mut bytes = Vec::new();
                for plane in 0..width {
                    let bits = hits(&codes, |code| code >> plane & 1 == 1);
                    let words = bits[..whole / 64].iter();
                    bytes.extend(words.flat_map(|word| word.to_le_bytes()));
                }
                for kernel in [fast, plain] {
                    let mut out = [0; CHUNK_WORDS];
                    kernel(&bytes, whole / 64, &table, &mut out);
                    assert_eq!(
                        out,
                        hits(&codes, |code| table[code as usize] != 0),
                        "{width} bits"
                    );
                }
            }
        }
    });
}

#[test]
fn kernels_add_to_what_is_there() {
    let mut out = [0; CHUNK_WORDS];
    out[0] = 1;
    range_8(&[5, 6, 7], 6, 6, &mut out);
    positions_where(3, &mut out, |index| index == 2);
    assert_eq!(out[0], 0b111);
}

#[test]
fn ranks_and_positions_convert_into_each_other() {
    for_seeds(20, |random| {
        let (mut mask, other) = (words(random), words(random));
        let (start, fill) = (random.below(2) as usize * 500, random.below(2) * u64::MAX);
        mask[start..]
            .iter_mut()
            .take(random.below(2_000) as usize)
            .for_each(|word| *word = fill);
        let has = |words: &Words, bit: usize| words[bit / 64] >> (bit % 64) & 1;
        let (mut deposited, mut extracted) = ([0; CHUNK_WORDS], [0; CHUNK_WORDS]);
        for (rank, position) in (0..65_536).filter(|bit| has(&mask, *bit) == 1).enumerate() {
            deposited[position / 64] |= has(&other, rank) << (position % 64);
            extracted[rank / 64] |= has(&other, position) << (rank % 64);
        }
        type Case<'a> = (fn(&mut Words, &Words), &'a Words);
        let cases: [Case<'_>; 4] = [
            (deposit, &deposited),
            (portable::deposit, &deposited),
            (extract, &extracted),
            (portable::extract, &extracted),
        ];
        for (kernel, wanted) in cases {
            let mut out = mask;
            kernel(&mut out, &other);
            assert_eq!(&out, wanted);
        }
    });
}

/// On a CPU with AVX-512, the other tests never run the AVX2 forms of these kernels.
#[cfg(target_arch = "x86_64")]
#[test]
#[allow(unsafe_code, reason = "the calls are behind the feature check")]
fn avx2_scans_equal_the_portable_ones() {
    if !dispatch::has_avx2() {
        return;
    }
    for_seeds(4, |random| {
        for count in COUNTS {
            let bytes: Vec<u8> = (0..count * 4).map(|_| random.next() as u8).collect();
            let table: ByteTable = std::array::from_fn(|_| random.below(2) as u8);
            macro_rules! compare {
                ($name:ident, $width:literal, $($arg:expr),*) => {
                    let (mut found, mut wanted) = ([0; CHUNK_WORDS], [0; CHUNK_WORDS]);
                    // SAFETY: `has_avx2` has found every feature that the callee is built with.
                    unsafe { avx2::$name(&bytes[..count * $width], $($arg),*, &mut found) };
                    portable::$name(&bytes[..count * $width], $($arg),*, &mut wanted);
                    assert_eq!(found, wanted, "{} of {count}", stringify!($name));
                };
            }
            compare!(members_8, 1, &table);
            compare!(range_8, 1, 50, 200);
            compare!(range_16, 2, 9_000, 50_000);
            compare!(range_24, 3, 1 << 20, 3 << 22);
            compare!(range_32, 4, 1 << 28, 3 << 30);
        }
    });
}

#[test]
fn the_portable_sums_equal_the_dispatched_ones() {
    // The scorer's tests compare the dispatched forms with a lookup per person.
    for_seeds(20, |random| {
        let people = words(random);
        let weights: Vec<i32> = (0..1 << 16).map(|_| random.next() as i32).collect();
        let table: WeightTable = std::array::from_fn(|_| random.next() as i32);
        let count = 1 + random.next() as usize % 3_000;
        let bytes: Vec<u8> = (0..count * 3 + 32).map(|_| random.next() as u8).collect();
        let ends: Vec<u32> = (0..15).map(|_| random.next() as u32 >> 8).collect();
        let narrow: Vec<u32> = ends.iter().map(|end| end >> 8).collect();
        let (plane_words, width) = (count.div_ceil(64), *random.pick(&[1, 2, 4]));
        let planes = &bytes[..plane_words * 8 * width];
        let (mut fast, mut plain) = (vec![0; 1 << 16], vec![0; 1 << 16]);
        macro_rules! compare {
            ($name:ident($($argument:expr),*)) => {
                $name($($argument),*, &mut fast);
                sums::$name($($argument),*, &mut plain);
                assert!(fast == plain, stringify!($name));
            };
        }
        compare!(add_where(&people, table[0]));
        compare!(add_by_rank(&people, &weights));
        compare!(add_planes(planes, plane_words, &table));
        compare!(add_ranges_16(&bytes[..count * 2], &narrow, &table));
        compare!(add_ranges_24(&bytes[..count * 3], &ends, &table));
    });
}

#[test]
fn listed_ones_are_the_set_positions() {
    for_seeds(100, |random| {
        let word = |_| match random.below(8) {
            0 => 0,
            ands => (1..ands).fold(u64::MAX, |word, _| word & random.next()),
        };
        for words in [std::array::from_fn(word), [u64::MAX; LISTED_WORDS]] {
            let first = ((CHUNK_WORDS - LISTED_WORDS) * 64) as u16;
            let is_set = |at: &u16| words[usize::from(at - first) / 64] >> (at % 64) & 1 == 1;
            let expected = Vec::from_iter((first..=u16::MAX).filter(is_set));
            for kernel in [list_ones, portable::list_ones] {
                let mut out: PositionList = [0; _];
                let len = kernel(&words, first, &mut out);
                assert_eq!(out[..len], expected);
            }
        }
    });
}

#[test]
fn plane_counts_are_those_of_single_codes() {
    for_seeds(40, |random| {
        let (bits, len) = (
            random.between(1, 4) as usize,
            *random.pick(&[1, 37, CHUNK_WORDS]),
        );
        let planes = Vec::from_iter((0..4 * len).map(|_| random.next()));
        let bytes = Vec::from_iter(planes.iter().flat_map(|word| word.to_le_bytes()));
        let (people, mut expected) = (words(random), [0; 16]);
        for at in (0..len * 64).filter(|at| people[at / 64] >> (at % 64) & 1 == 1) {
            let bit = |plane: usize| (planes[plane * len + at / 64] >> (at % 64) & 1) << plane;
            expected[(0..bits).map(bit).sum::<u64>() as usize] += 1;
        }
        for kernel in [count_planes, portable::count_planes] {
            assert_eq!(kernel(&bytes, len, bits as u32, &people), expected);
        }
    });
}

#[test]
fn packed_values_are_compared_at_every_width() {
    for_seeds(300, |random| {
        let bits = 1 + random.below(PACKED_BITS_MAX as u64) as usize;
        let bytes = Vec::from_iter((0..random.below(900)).map(|_| random.next() as u8));
        let mut bounds = [(); 2].map(|()| random.below(1 << bits) as u32);
        bounds.sort_unstable();
        let ([low, high], rows) = (bounds, bytes.len() * 8 / bits);
        let bit = |at: usize| u32::from(bytes[at / 8] >> (at % 8) & 1);
        for kernel in [range_packed, portable::range_packed] {
            let mut out = vec![random.next(); rows.div_ceil(64)];
            kernel(&bytes, bits, low, high, &mut out);
            for row in 0..rows {
                let value: u32 = (0..bits).map(|at| bit(row * bits + at) << at).sum();
                assert_eq!(
                    out[row / 64] >> (row % 64) & 1 == 1,
                    (low..=high).contains(&value)
                );
            }
        }
    });
}
