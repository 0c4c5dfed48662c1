//! Finds the runs of adjacent rows that have one person and one key, such as the lines of an order.
//!
//! No loop branches on whether a row starts a run, which a processor cannot predict.

use std::hint::black_box;

use arrow::array::{Array, StringArray};

use super::cells::{Cells, InlineKey, Texts};

/// The runs of so many rows stay in the first-level cache.
pub(super) const BLOCK_ROWS: usize = 256;

/// The widths of a column's strings are checked if at least one row in so many is read.
const WIDTH_CHECK_ROWS: usize = 4;

/// Space for the runs of a block of rows.
type BlockRuns = [Run; BLOCK_ROWS];

/// The first row of a run.
#[derive(Clone, Copy, Default)]
pub(super) struct Run {
    pub(super) key: InlineKey,
    pub(super) place: u32,
    /// The position among the rows of its block.
    pub(super) at: u32,
}

/// The key of a batch, by the cheapest way to compare it. Only the last two forms have NULLs.
pub(super) enum KeyReader<'a> {
    Numbers(&'a [i64]),
    Coded(&'a [i32], &'a StringArray),
    /// The bytes of strings that have one width of 8 to 40 bytes, as most order numbers do.
    FixedWidth(&'a [u8], usize),
    Strings(&'a StringArray),
    Other(&'a Cells<'a>),
    Composite,
}

impl<'a> KeyReader<'a> {
    /// `selected` is the number of rows that will be read.
    pub(super) fn new(columns: &'a [Cells<'a>], selected: usize) -> Self {
        let [column] = columns else {
            return Self::Composite;
        };
        if let Some(numbers) = column.narrow().filter(|_| column.nulls().is_none()) {
            return Self::Numbers(numbers);
        }
        match column {
            Cells::Text(Texts::Plain(strings)) if strings.null_count() == 0 => {
                Self::of_strings(strings, selected)
            }
            Cells::Text(Texts::Coded(coded))
                if coded.keys().null_count() == 0 && coded.values().null_count() == 0 =>
            {
                Self::Coded(&coded.keys().values()[..], coded.values())
            }
            _ => Self::Other(column),
        }
    }

    fn of_strings(strings: &'a StringArray, selected: usize) -> Self {
        let offsets = strings.value_offsets();
        let rows = offsets.len() - 1;
        let bytes = &strings.value_data()[offsets[0] as usize..offsets[rows] as usize];
        let width = bytes.len() / rows.max(1);
        if (8..=40).contains(&width) && selected * WIDTH_CHECK_ROWS >= rows {
            let differences = offsets.iter().zip(&offsets[1..]);
            let differences = differences.map(|(start, end)| (end - start) ^ width as i32);
            if differences.fold(0, |all, own| all | own) == 0 {
                return Self::FixedWidth(bytes, width);
            }
        }
        Self::Strings(strings)
    }

    /// Writes the runs of a block of `rows`, and returns their number. `places` has the person of
    /// each row of the batch. A run may be divided, but it never has two keys.
    pub(super) fn find_runs(&self, rows: &[u32], places: &[u32], runs: &mut BlockRuns) -> usize {
        match *self {
            Self::Numbers(numbers) => {
                runs_by_key(rows, places, runs, |row| InlineKey::of_number(numbers[row]))
            }
            Self::Coded(codes, strings) => {
                let code = move |row: usize| [u64::from(codes[row].cast_unsigned())];
                let key_at = text_keys(strings);
                let key = move |row: usize| key_at(codes[row] as usize);
                runs_by_words(rows, places, runs, code, key)
            }
            Self::FixedWidth(bytes, width) => {
                let key = move |row: usize| InlineKey::of_text(bytes, row * width, width);
                match width {
                    0..=16 => runs_by_words(rows, places, runs, words::<2>(bytes, width), key),
                    17..=24 => runs_by_words(rows, places, runs, words::<3>(bytes, width), key),
                    _ => runs_by_words(rows, places, runs, words::<5>(bytes, width), key),
                }
            }
            Self::Strings(strings) => {
                fetch_strings(strings, rows);
                let count = runs_by_key(rows, places, runs, text_keys(strings));
                join_long_keys(strings, rows, &mut runs[..count])
            }
            // An error is reported when the key is encoded.
            Self::Other(column) => runs_by_key(rows, places, runs, |row| {
                column.cell(row).map_or(InlineKey::LONG, InlineKey::of)
            }),
            Self::Composite => runs_by_key(rows, places, runs, |_| InlineKey::LONG),
        }
    }
}

/// Brings the strings of scattered `rows` into the processor's cache. In a loop this short, it
/// waits for many of them at once.
fn fetch_strings(strings: &StringArray, rows: &[u32]) {
    let offsets = strings.value_offsets();
    let data = strings.value_data();
    let first_byte = |row: &u32| data.get(offsets[*row as usize] as usize);
    black_box(
        rows.iter()
            .filter_map(first_byte)
            .fold(0, |all, byte| all ^ byte),
    );
}

/// The key of each string.
fn text_keys(strings: &StringArray) -> impl Fn(usize) -> InlineKey {
    let offsets = strings.value_offsets();
    let data = strings.value_data();
    move |index: usize| {
        let start = offsets[index] as usize;
        InlineKey::of_text(data, start, offsets[index + 1] as usize - start)
    }
}

/// All bytes of each string as words, which may overlap. `width` is from 8 to `8 * N`.
fn words<const N: usize>(bytes: &[u8], width: usize) -> impl Fn(usize) -> [u64; N] {
    move |row: usize| {
        let text = &bytes[row * width..][..width];
        let last = text.last_chunk::<8>().expect("a string has 8 bytes");
        let mut words = [u64::from_le_bytes(*last); N];
        for (word, own) in words[..N - 1].iter_mut().zip(text.as_chunks::<8>().0) {
            *word = u64::from_le_bytes(*own);
        }
        words
    }
}

/// For keys that are equal if their words are. Only the first row of a run needs its key.
#[inline(never)]
fn runs_by_words<const N: usize>(
    rows: &[u32],
    places: &[u32],
    runs: &mut BlockRuns,
    words_of: impl Fn(usize) -> [u64; N],
    key_of: impl Fn(usize) -> InlineKey,
) -> usize {
    let mut count = 0;
    // No person has this place.
    let mut place_before = u32::MAX;
    let mut words_before = [0; N];
    for (at, row) in rows.iter().enumerate() {
        let place = places[*row as usize];
        let words = words_of(*row as usize);
        let mut difference = u64::from(place ^ place_before);
        for (word, before) in words.iter().zip(&words_before) {
            difference |= word ^ before;
        }
        runs[count].place = place;
        runs[count].at = at as u32;
        count += usize::from(difference != 0);
        place_before = place;
        words_before = words;
    }
    for run in &mut runs[..count] {
        run.key = key_of(rows[run.at as usize] as usize);
    }
    count
}

/// A row whose key is not inline is a run of its own.
#[inline(never)]
fn runs_by_key(
    rows: &[u32],
    places: &[u32],
    runs: &mut BlockRuns,
    key_of: impl Fn(usize) -> InlineKey,
) -> usize {
    let mut count = 0;
    let mut before = Run {
        key: InlineKey::NULL,
        ..Run::default()
    };
    for (at, row) in rows.iter().enumerate() {
        let run = Run {
            key: key_of(*row as usize),
            place: places[*row as usize],
            at: at as u32,
        };
        let difference = (run.key.low ^ before.key.low)
            | (run.key.high ^ before.key.high)
            | u64::from(run.place ^ before.place)
            | u64::from(!run.key.is_value());
        runs[count] = run;
        count += usize::from(difference != 0);
        before = run;
    }
    count
}

/// Joins adjacent runs of equal long strings, whose comparison costs less than their lookup.
/// Returns the number of runs that are left.
fn join_long_keys(strings: &StringArray, rows: &[u32], runs: &mut [Run]) -> usize {
    if runs.iter().all(|run| run.key.is_value()) {
        return runs.len();
    }
    let text = |run: Run| strings.value(rows[run.at as usize] as usize);
    let mut last = 0;
    for next in 1..runs.len() {
        let run = runs[next];
        if run.place != runs[last].place || text(run) != text(runs[last]) {
            last += 1;
            runs[last] = run;
        }
    }
    last + 1
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, DictionaryArray};
    use arrow::datatypes::Int32Type;

    use super::*;
    use crate::person_rows::cells::Cell;

    #[test]
    fn a_run_ends_at_another_person_and_at_any_other_byte() {
        for width in 1..=42_usize {
            let same = "a".repeat(width);
            let other = |at: usize| format!("{}b{}", &same[..at], &same[at + 1..]);
            let texts = (0..width).flat_map(|at| [same.clone(), same.clone(), other(at)]);
            let texts = Vec::from_iter(texts.chain([same.clone(), same.clone()]));
            let plain: ArrayRef = Arc::new(StringArray::from_iter_values(&texts));
            let coded = DictionaryArray::<Int32Type>::from_iter(texts.iter().map(String::as_str));
            let coded: ArrayRef = Arc::new(coded);
            // The columns are slices, whose last row is of another person.
            let texts = &texts[1..];
            let mut places = vec![0_u32; texts.len()];
            places[texts.len() - 1] = 1;
            let rows = Vec::from_iter(0..texts.len() as u32);
            let mut expected = Vec::new();
            for (row, text) in texts.iter().enumerate() {
                if row == 0 || *text != texts[row - 1] || places[row] == 1 {
                    expected.push((row as u32, places[row], InlineKey::of(Cell::Text(text))));
                }
            }
            for (column, selected) in [(&plain, rows.len()), (&plain, 0), (&coded, 0)] {
                let column = column.slice(1, texts.len());
                let columns = [Cells::of(&column).expect("strings")];
                let keys = KeyReader::new(&columns, selected);
                let is_fixed = selected > 0 && (8..=40).contains(&width);
                assert_eq!(matches!(keys, KeyReader::FixedWidth(..)), is_fixed);
                let mut runs = [Run::default(); BLOCK_ROWS];
                let count = keys.find_runs(&rows, &places, &mut runs);
                let found = runs[..count].iter().map(|run| (run.at, run.place, run.key));
                assert_eq!(Vec::from_iter(found), expected, "{width} bytes");
            }
        }
    }

    #[test]
    fn strings_with_a_whole_average_width_have_no_fixed_one() {
        let strings = StringArray::from(vec!["123456789", "12345678", "1234567890"]);
        let keys = KeyReader::of_strings(&strings, 3);
        assert!(matches!(keys, KeyReader::Strings(_)));
    }
}
