//! Writes a set as the smallest container.

use super::{ChunkSet, apply::runs_of_word};
use crate::kernel::BITMAP_BYTES;

/// The layout of a stored set. The discriminant is persisted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum ContainerForm {
    /// Nothing; no payload.
    Empty = 0,
    /// Every ordinal of the chunk; no payload.
    Full = 1,
    /// u16 positions, ascending.
    Array = 2,
    /// 1,024 u64 words.
    Bitmap = 3,
    /// u16 count, then (u16 start, u16 length − 1) ascending.
    Runs = 4,
}

impl ContainerForm {
    /// The form with this discriminant, if any.
    pub fn from_number(number: u8) -> Option<Self> {
        Some(match number {
            0 => Self::Empty,
            1 => Self::Full,
            2 => Self::Array,
            3 => Self::Bitmap,
            4 => Self::Runs,
            _ => return None,
        })
    }
}

/// Appends the payload of `set`, in a chunk of `len` ordinals, and returns its form. It picks the
/// smallest; on a tie it prefers an array, then a bitmap.
pub fn encode_words(set: &ChunkSet, len: u32, out: &mut Vec<u8>) -> ContainerForm {
    let count = set.count();
    if count == 0 {
        return ContainerForm::Empty;
    }
    if count == len {
        return ContainerForm::Full;
    }
    let runs = runs(set);
    let (array_bytes, run_bytes) = (count as usize * 2, 2 + runs.len() * 4);
    if array_bytes <= run_bytes.min(BITMAP_BYTES) {
        for position in set.iter() {
            out.extend_from_slice(&position.to_le_bytes());
        }
        return ContainerForm::Array;
    }
    if run_bytes < BITMAP_BYTES {
        out.extend_from_slice(&(runs.len() as u16).to_le_bytes());
        for (start, end) in runs {
            out.extend_from_slice(&(start as u16).to_le_bytes());
            out.extend_from_slice(&((end - start - 1) as u16).to_le_bytes());
        }
        return ContainerForm::Runs;
    }
    for word in set.word_values() {
        out.extend_from_slice(&word.to_le_bytes());
    }
    ContainerForm::Bitmap
}

/// An array of more positions than this is larger than a bitmap.
pub(crate) const ARRAY_POSITIONS_MAX: usize = BITMAP_BYTES / 2;

/// As [`encode_words`], for strictly ascending positions. The array form is used only for up to
/// `array_max` positions.
pub(crate) fn encode_positions(
    positions: &[u16],
    len: u32,
    array_max: usize,
    out: &mut Vec<u8>,
) -> ContainerForm {
    if positions.is_empty() {
        return ContainerForm::Empty;
    }
    if positions.len() == len as usize {
        return ContainerForm::Full;
    }
    let is_adjacent = |a: &u16, b: &u16| a.wrapping_add(1) == *b;
    let pairs = positions.iter().zip(&positions[1..]);
    let runs = pairs.fold(1_u16, |runs, (a, b)| {
        runs.wrapping_add(u16::from(!is_adjacent(a, b)))
    });
    let run_bytes = 2 + usize::from(runs) * 4;
    if positions.len() <= array_max && positions.len() * 2 <= run_bytes {
        out.extend(positions.iter().flat_map(|position| position.to_le_bytes()));
        return ContainerForm::Array;
    }
    if run_bytes < BITMAP_BYTES.min(positions.len() * 2) {
        out.extend_from_slice(&runs.to_le_bytes());
        for run in positions.chunk_by(is_adjacent) {
            out.extend_from_slice(&run[0].to_le_bytes());
            out.extend_from_slice(&((run.len() - 1) as u16).to_le_bytes());
        }
        return ContainerForm::Runs;
    }
    let mut bitmap = [0_u8; BITMAP_BYTES];
    for position in positions {
        bitmap[usize::from(*position) / 8] |= 1 << (position % 8);
    }
    out.extend_from_slice(&bitmap);
    ContainerForm::Bitmap
}

/// The set's runs of consecutive positions, joined across words.
fn runs(set: &ChunkSet) -> Vec<(u32, u32)> {
    let mut runs: Vec<(u32, u32)> = Vec::new();
    for (index, word) in set.word_values().enumerate() {
        runs_of_word(
            word,
            index as u32 * 64,
            &mut |start, end| match runs.last_mut() {
                Some(last) if last.1 == start => last.1 = end,
                _ => runs.push((start, end)),
            },
        );
    }
    runs
}
