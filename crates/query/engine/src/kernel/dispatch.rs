//! The kernels that the engine calls. Each dispatches to the best form for this CPU.
//!
//! Must not contain loops, except `positions_where`, which takes a closure.

#[cfg(target_arch = "x86_64")]
use super::{avx2, avx512, sums_avx2};
use super::{portable, sums};
use crate::chunk::CHUNK_WORDS;

/// The bitmap of a chunk; bit `i % 64` of word `i / 64` is ordinal `i`.
pub(crate) type Words = [u64; CHUNK_WORDS];

/// Bytes of a bitmap as stored: words in little-endian order.
pub(crate) const BITMAP_BYTES: usize = CHUNK_WORDS * 8;

/// A set of one-byte codes: entry `c` is 1 if code `c` is a member, else 0.
pub(crate) type ByteTable = [u8; 256];

/// Truth table over codes of up to four bits: entry `c` is all ones where code `c` is a member.
pub(crate) type PlaneTable = [u64; 16];

/// The number of people with each code of up to four bits.
pub(crate) type PlaneCounts = [u32; 16];

/// The maximum number of words that one call of [`list_ones`] takes.
pub(crate) const LISTED_WORDS: usize = 64;

/// The output of [`list_ones`]: the positions for [`LISTED_WORDS`] words, plus scratch space.
pub(crate) type PositionList = [u16; (LISTED_WORDS + 1) * 64];

/// The maximum bits of a packed value that one four-byte load can read at any bit offset.
pub(crate) const PACKED_BITS_MAX: usize = 25;

/// The weights of up to 16 codes or ranges.
pub(crate) type WeightTable = [i32; 16];

#[cfg(target_arch = "x86_64")]
pub(super) fn has_avx2() -> bool {
    std::arch::is_x86_feature_detected!("avx2")
        && std::arch::is_x86_feature_detected!("popcnt")
        && std::arch::is_x86_feature_detected!("bmi1")
        && std::arch::is_x86_feature_detected!("bmi2")
}

#[cfg(target_arch = "x86_64")]
fn has_avx512() -> bool {
    has_avx2()
        && std::arch::is_x86_feature_detected!("avx512f")
        && std::arch::is_x86_feature_detected!("avx512bw")
        && std::arch::is_x86_feature_detected!("avx512vbmi")
        && std::arch::is_x86_feature_detected!("avx512vpopcntdq")
}

/// One public kernel: the AVX2 form where the CPU has it, else the portable one. With `wide`, the
/// kernel also has an AVX-512 form, which is preferred. `in` names other modules for the forms.
macro_rules! kernel {
    ($(#[$doc:meta])* wide $name:ident($($arg:ident: $ty:ty),*) $(-> $ret:ty)?) => {
        $(#[$doc])*
        #[allow(unsafe_code, reason = "the calls are behind the feature checks")]
        pub(crate) fn $name($($arg: $ty),*) $(-> $ret)? {
            #[cfg(target_arch = "x86_64")]
            if has_avx512() {
                // SAFETY: the line above has found every feature that the callee is built with.
                return unsafe { avx512::$name($($arg),*) };
            } else if has_avx2() {
                // SAFETY: as above.
                return unsafe { avx2::$name($($arg),*) };
            }
            portable::$name($($arg),*)
        }
    };
    ($(#[$doc:meta])* $name:ident($($arg:ident: $ty:ty),*) $(-> $ret:ty)?) => {
        kernel! { $(#[$doc])* $name($($arg: $ty),*) $(-> $ret)?; in portable, avx2 }
    };
    (
        $(#[$doc:meta])* $name:ident($($arg:ident: $ty:ty),*) $(-> $ret:ty)?;
        in $portable:ident, $avx2:ident
    ) => {
        $(#[$doc])*
        #[allow(unsafe_code, reason = "the call is behind the feature check")]
        pub(crate) fn $name($($arg: $ty),*) $(-> $ret)? {
            #[cfg(target_arch = "x86_64")]
            if has_avx2() {
                // SAFETY: the line above has found every feature that the callee is built with.
                return unsafe { $avx2::$name($($arg),*) };
            }
            $portable::$name($($arg),*)
        }
    };
}

kernel! {
    /// `into &= from`.
    and_words(into: &mut Words, from: &Words)
}
kernel! {
    /// `into |= from`.
    or_words(into: &mut Words, from: &Words)
}
kernel! {
    /// `into &= !from`.
    and_not_words(into: &mut Words, from: &Words)
}
kernel! {
    /// `into &= from`, from stored bytes.
    and_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES])
}
kernel! {
    /// `into |= from`, from stored bytes.
    or_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES])
}
kernel! {
    /// `into &= !from`, from stored bytes.
    and_not_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES])
}
kernel! {
    /// Adds the positions of a stored array.
    or_array(into: &mut Words, positions: &[[u8; 2]])
}
kernel! {
    /// Removes the positions of a stored array.
    and_not_array(into: &mut Words, positions: &[[u8; 2]])
}
kernel! {
    /// Keeps the ones of `mask` whose rank among them is in `ranks`.
    deposit(mask: &mut Words, ranks: &Words)
}
kernel! {
    /// Replaces `mask` with the ranks of its ones that are also in `positions`.
    extract(mask: &mut Words, positions: &Words)
}
kernel! {
    /// Starts loading bytes that are about to be read into the cache.
    prefetch(bytes: &[u8])
}
kernel! {
    /// Counts `people` by their code in the first `bits` bit planes, 1 to 4.
    count_planes(planes: &[u8], words: usize, bits: u32, people: &Words) -> PlaneCounts
}
kernel! {
    /// Lists the ones of up to [`LISTED_WORDS`] words that start at position `first`, and returns
    /// their number.
    list_ones(words: &[u64], first: u16, out: &mut PositionList) -> usize
}
kernel! {
    /// Number of ones.
    wide count_words(words: &Words) -> u32
}
kernel! {
    /// Ors into `out` the positions whose 8-bit code is within `low..=high`.
    wide range_8(codes: &[u8], low: u8, high: u8, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose 16-bit code is within `low..=high`.
    wide range_16(codes: &[u8], low: u16, high: u16, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose 24-bit code is within `low..=high`.
    wide range_24(codes: &[u8], low: u32, high: u32, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose 32-bit code is within `low..=high`.
    wide range_32(codes: &[u8], low: u32, high: u32, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose 48-bit code is within `low..=high`.
    range_48(codes: &[u8], low: u64, high: u64, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose 64-bit code is within `low..=high`.
    range_64(codes: &[u8], low: u64, high: u64, out: &mut Words)
}
kernel! {
    /// Sets `out` to the bitmap of the packed values within `low..=high`, which is not empty.
    /// Values have 1 to [`PACKED_BITS_MAX`] bits. Bits after the last value are unspecified.
    range_packed(bytes: &[u8], bits: usize, low: u32, high: u32, out: &mut [u64])
}
kernel! {
    /// Ors into `out` the positions whose 8-bit code is a member.
    wide members_8(codes: &[u8], table: &ByteTable, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose code, stored as one bit plane, is a member.
    members_1(planes: &[u8], words: usize, table: &PlaneTable, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose code, stored as two bit planes, is a member.
    members_2(planes: &[u8], words: usize, table: &PlaneTable, out: &mut Words)
}
kernel! {
    /// Ors into `out` the positions whose code, stored as four bit planes, is a member.
    members_4(planes: &[u8], words: usize, table: &PlaneTable, out: &mut Words)
}
kernel! {
    /// Adds `weight` to the sums at the positions of `people`.
    add_where(people: &Words, weight: i32, sums: &mut [i32]); in sums, sums_avx2
}
kernel! {
    /// Adds the `n`-th weight at the `n`-th position of `people`. `weights` is as long as `sums`.
    add_by_rank(people: &Words, weights: &[i32], sums: &mut [i32]); in sums, sums_avx2
}
kernel! {
    /// Adds the weight of each code in up to four bit planes, to `64 * words` sums.
    add_planes(planes: &[u8], words: usize, table: &WeightTable, sums: &mut [i32]);
    in sums, sums_avx2
}
kernel! {
    /// For each 16-bit code, adds entry `n` of `table`, where `n` of `ends` are below the code.
    /// `ends` are at most 15 codes.
    add_ranges_16(codes: &[u8], ends: &[u32], table: &WeightTable, sums: &mut [i32]);
    in sums, sums_avx2
}
kernel! {
    /// [`add_ranges_16`] for 24-bit codes.
    add_ranges_24(codes: &[u8], ends: &[u32], table: &WeightTable, sums: &mut [i32]);
    in sums, sums_avx2
}

/// Runs `body` compiled with AVX2 if the CPU has it. Only code that is inlined into it benefits.
#[inline(always)]
#[allow(unsafe_code, reason = "the call is behind the feature check")]
pub(crate) fn vectorized(body: impl FnOnce()) {
    #[cfg(target_arch = "x86_64")]
    if has_avx2() {
        // SAFETY: the line above has found every feature that the callee is built with.
        return unsafe { avx2::run(body) };
    }
    body();
}

/// Ors into `out` the positions whose code is within `low..=high`. `width` is 8 bits or more, and
/// both bounds fit it.
pub(crate) fn range(codes: &[u8], width: u8, low: u64, high: u64, out: &mut Words) {
    match width {
        8 => range_8(codes, low as u8, high as u8, out),
        16 => range_16(codes, low as u16, high as u16, out),
        24 => range_24(codes, low as u32, high as u32, out),
        32 => range_32(codes, low as u32, high as u32, out),
        48 => range_48(codes, low, high, out),
        _ => range_64(codes, low, high, out),
    }
}

/// Ors into `out` the positions for which `test` holds, 64 at a time.
pub(crate) fn positions_where(count: usize, out: &mut Words, mut test: impl FnMut(usize) -> bool) {
    for (index, word) in out.iter_mut().enumerate().take(count.div_ceil(64)) {
        let first = index * 64;
        let mut mask = 0_u64;
        for (bit, position) in (first..count.min(first + 64)).enumerate() {
            mask |= u64::from(test(position)) << bit;
        }
        *word |= mask;
    }
}
