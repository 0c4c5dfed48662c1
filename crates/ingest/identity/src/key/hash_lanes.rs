//! Keyed BLAKE3 of eight short inputs at a time, with AVX2.
//!
//! An input of at most 64 bytes needs one call of the compression function, a chain of dependent
//! steps. The `blake3` crate computes such a call for one input only. Here, each 32-bit lane of a
//! vector holds the state of another input (O'Connor et al., "BLAKE3", 2020, sections 2.2 and 5.3).
#![allow(unsafe_code)]

use std::arch::x86_64::{
    __m256i, _mm256_add_epi32, _mm256_or_si256, _mm256_set1_epi32, _mm256_slli_epi32,
    _mm256_srli_epi32, _mm256_xor_si256,
};
use std::mem::transmute;

/// The number of inputs that are hashed together.
pub(super) const LANES: usize = 8;
/// Maximum length of an input in bytes: one BLAKE3 block.
pub(super) const BLOCK_BYTES: usize = 64;

const IV: [u32; 4] = [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a];
/// The BLAKE3 flags `CHUNK_START`, `CHUNK_END`, `ROOT` and `KEYED_HASH`.
const FLAGS: u32 = 1 | 2 | 8 | 16;
const ROUNDS: usize = 7;

/// One input per lane, padded with zeros.
pub(super) struct Inputs {
    pub(super) blocks: [[u8; BLOCK_BYTES]; LANES],
    pub(super) lengths: [u32; LANES],
}

/// The first 16 bytes of each input's hash, or `None` if the processor has no AVX2.
pub(super) fn hash(key: &[u8; 32], inputs: &Inputs) -> Option<[[u8; 16]; LANES]> {
    if !is_x86_feature_detected!("avx2") {
        return None;
    }
    // SAFETY: the processor has AVX2, which is all that `compress` requires.
    Some(unsafe { compress(key, inputs) })
}

fn vector(lanes: [u32; LANES]) -> __m256i {
    // SAFETY: both types have 32 bytes, and every bit pattern is valid for both.
    unsafe { transmute::<[u32; LANES], __m256i>(lanes) }
}

fn lanes(vector: __m256i) -> [u32; LANES] {
    // SAFETY: as in `vector`.
    unsafe { transmute::<__m256i, [u32; LANES]>(vector) }
}

/// BLAKE3's mixing function G on four words of the state. A macro keeps the state in registers.
macro_rules! mix {
    ($s:ident, $a:literal, $b:literal, $c:literal, $d:literal, $x:expr, $y:expr) => {
        $s[$a] = _mm256_add_epi32(_mm256_add_epi32($s[$a], $x), $s[$b]);
        $s[$d] = rotate::<16, 16>(_mm256_xor_si256($s[$d], $s[$a]));
        $s[$c] = _mm256_add_epi32($s[$c], $s[$d]);
        $s[$b] = rotate::<12, 20>(_mm256_xor_si256($s[$b], $s[$c]));
        $s[$a] = _mm256_add_epi32(_mm256_add_epi32($s[$a], $y), $s[$b]);
        $s[$d] = rotate::<8, 24>(_mm256_xor_si256($s[$d], $s[$a]));
        $s[$c] = _mm256_add_epi32($s[$c], $s[$d]);
        $s[$b] = rotate::<7, 25>(_mm256_xor_si256($s[$b], $s[$c]));
    };
}

#[target_feature(enable = "avx2")]
fn compress(key: &[u8; 32], inputs: &Inputs) -> [[u8; 16]; LANES] {
    let mut words = [[0; LANES]; 16];
    for (lane, block) in inputs.blocks.iter().enumerate() {
        for (word, bytes) in words.iter_mut().zip(block.as_chunks().0) {
            word[lane] = u32::from_le_bytes(*bytes);
        }
    }
    let mut m = words.map(vector);
    // The initial state: the key, the IV, a counter of 0 in two words, the length and the flags.
    let mut s = [_mm256_set1_epi32(0); 16];
    for (word, bytes) in s.iter_mut().zip(key.as_chunks().0) {
        *word = _mm256_set1_epi32(i32::from_le_bytes(*bytes));
    }
    for (word, constant) in s[8..].iter_mut().zip(IV) {
        *word = vector([constant; LANES]);
    }
    (s[14], s[15]) = (vector(inputs.lengths), vector([FLAGS; LANES]));
    for _ in 0..ROUNDS {
        mix!(s, 0, 4, 8, 12, m[0], m[1]);
        mix!(s, 1, 5, 9, 13, m[2], m[3]);
        mix!(s, 2, 6, 10, 14, m[4], m[5]);
        mix!(s, 3, 7, 11, 15, m[6], m[7]);
        mix!(s, 0, 5, 10, 15, m[8], m[9]);
        mix!(s, 1, 6, 11, 12, m[10], m[11]);
        mix!(s, 2, 7, 8, 13, m[12], m[13]);
        mix!(s, 3, 4, 9, 14, m[14], m[15]);
        m = [
            m[2], m[6], m[3], m[10], m[7], m[0], m[4], m[13], m[1], m[11], m[12], m[5], m[9],
            m[14], m[15], m[8],
        ];
    }
    let mut hashes = [[0; 16]; LANES];
    for word in 0..4 {
        let output = lanes(_mm256_xor_si256(s[word], s[word + 8]));
        for (hash, value) in hashes.iter_mut().zip(output) {
            hash[4 * word..][..4].copy_from_slice(&value.to_le_bytes());
        }
    }
    hashes
}

/// Rotates each lane to the right; `RIGHT + LEFT` is 32.
#[inline]
#[target_feature(enable = "avx2")]
fn rotate<const RIGHT: i32, const LEFT: i32>(x: __m256i) -> __m256i {
    _mm256_or_si256(_mm256_srli_epi32::<RIGHT>(x), _mm256_slli_epi32::<LEFT>(x))
}
