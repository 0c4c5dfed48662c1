//! The state of one key, encoded in the same way in memory and in files. Numbers are little-endian.
//!
//! | bytes | field |
//! | --- | --- |
//! | 12 | the key's hash, as three u32 |
//! | 1 | flags, which say which fields follow |
//! | 8 | the `_seq` of the last reset |
//! | 8 | the `_seq` of the winner |
//! | 16 | its place, in a parent's map: the origin, and the time or `i64::MIN` |
//! | 8 | its `_arrival`, if it is a copy |
//! | 8, 16 or 4 + n | its version: an i64, an i128, or a length and text |

use super::{
    key_map::Candidate,
    places::{ParentState, Place},
    row_keys::{Cell, KeyHash},
};

const HEADER_BYTES: usize = 13;

const RESET: u8 = 1;
const WINNER: u8 = 2;
const DELETION: u8 = 4;
const NUMBER: u8 = 8;
const LONG_NUMBER: u8 = 16;
const TEXT: u8 = 32;
const PLACE: u8 = 64;
const COPY: u8 = 128;

const NO_TIME: i64 = i64::MIN;

/// Everything that is needed to rank another row of a key.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct KeyState<'a> {
    pub(super) reset: Option<i64>,
    pub(super) winner: Option<Candidate<'a>>,
}

/// An encoded [`KeyState`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) key: KeyHash,
    pub(super) bytes: &'a [u8],
}

/// Entries that ascend by key.
pub(super) type SortedEntries<'a> = Box<dyn Iterator<Item = Entry<'a>> + 'a>;

/// The `N` bytes at `offset`.
pub(super) fn field<const N: usize>(bytes: &[u8], offset: usize) -> [u8; N] {
    *bytes[offset..].first_chunk().expect("entries are verified")
}

/// The offset after those of the reset, winner, place and arrival that `flags` has.
fn offset_after(flags: u8) -> usize {
    let fields = (flags & (RESET | WINNER | PLACE | COPY)).count_ones() as usize;
    HEADER_BYTES + 8 * (fields + usize::from(flags & PLACE != 0))
}

impl KeyState<'_> {
    /// Whether the key has no rows left, as after an undo.
    pub(super) fn is_empty(&self) -> bool {
        self.reset.is_none() && self.winner.is_none()
    }

    /// Whether the reset or the winner outranks `row`.
    pub(super) fn outranks(&self, row: &Candidate<'_>) -> bool {
        self.reset.is_some_and(|seq| seq > row.arrived())
            || self.winner.is_some_and(|one| {
                (one.version, one.arrived(), one.seq) > (row.version, row.arrived(), row.seq)
            })
    }

    /// What it says about a parent, in a map with places.
    pub(super) fn parent_state(&self) -> ParentState {
        let winner = self.winner.filter(|winner| !winner.is_deletion);
        let place = winner.and_then(|winner| winner.place);
        place.map_or(ParentState::Deleted, ParentState::At)
    }

    /// Replaces the contents of `out` by the entry.
    pub(super) fn encode(&self, key: KeyHash, out: &mut Vec<u8>) {
        out.clear();
        out.extend_from_slice(key.0.map(u32::to_le_bytes).as_flattened());
        out.push(0);
        let mut add = |flag: u8, bytes: &[u8]| {
            out[HEADER_BYTES - 1] |= flag;
            out.extend_from_slice(bytes);
        };
        if let Some(reset) = self.reset {
            add(RESET, &reset.to_le_bytes());
        }
        let Some(winner) = self.winner else {
            return;
        };
        let deletion = if winner.is_deletion { DELETION } else { 0 };
        add(WINNER | deletion, &winner.seq.to_le_bytes());
        if let Some(place) = winner.place.filter(|_| !winner.is_deletion) {
            add(PLACE, &place.origin.to_le_bytes());
            add(PLACE, &place.time.unwrap_or(NO_TIME).to_le_bytes());
        }
        if let Some(arrival) = winner.arrival {
            add(COPY, &arrival.to_le_bytes());
        }
        match winner.version {
            Cell::Null => {}
            Cell::Number(number) => match i64::try_from(number) {
                Ok(short) => add(NUMBER, &short.to_le_bytes()),
                Err(_) => add(LONG_NUMBER, &number.to_le_bytes()),
            },
            Cell::Text(text) => {
                add(TEXT, &(text.len() as u32).to_le_bytes());
                add(TEXT, text.as_bytes());
            }
        }
    }
}

impl<'a> Entry<'a> {
    /// The entry at the start of `bytes`.
    pub(super) fn first(bytes: &'a [u8]) -> Self {
        let word = |offset| u32::from_le_bytes(field(bytes, offset));
        let flags = bytes[HEADER_BYTES - 1];
        let version = offset_after(flags);
        let length = match flags & (NUMBER | LONG_NUMBER | TEXT) {
            NUMBER => 8,
            LONG_NUMBER => 16,
            TEXT => 4 + word(version) as usize,
            _ => 0,
        };
        Self {
            key: KeyHash([word(0), word(4), word(8)]),
            bytes: &bytes[..version + length],
        }
    }

    /// The entries that fill `bytes`.
    pub(super) fn all(mut bytes: &'a [u8]) -> impl Iterator<Item = Self> {
        std::iter::from_fn(move || {
            let rest = bytes;
            let entry = (!rest.is_empty()).then(|| Self::first(rest))?;
            bytes = &rest[entry.bytes.len()..];
            Some(entry)
        })
    }

    pub(super) fn state(self) -> KeyState<'a> {
        let Self { key, bytes } = self;
        let number = |offset| i64::from_le_bytes(field(bytes, offset));
        let flags = bytes[HEADER_BYTES - 1];
        let at = offset_after(flags);
        let version = match flags & (NUMBER | LONG_NUMBER | TEXT) {
            NUMBER => Cell::Number(number(at).into()),
            LONG_NUMBER => Cell::Number(i128::from_le_bytes(field(bytes, at))),
            TEXT => Cell::Text(str::from_utf8(&bytes[at + 4..]).expect("entries are verified")),
            _ => Cell::Null,
        };
        let after_seq = offset_after(flags & (RESET | WINNER));
        let place = (flags & PLACE != 0).then(|| Place {
            origin: number(after_seq),
            time: Some(number(after_seq + 8)).filter(|time| *time != NO_TIME),
        });
        KeyState {
            reset: (flags & RESET != 0).then(|| number(HEADER_BYTES)),
            winner: (flags & WINNER != 0).then(|| Candidate {
                key,
                version,
                seq: number(after_seq - 8),
                arrival: (flags & COPY != 0).then(|| number(at - 8)),
                place,
                is_deletion: flags & DELETION != 0,
            }),
        }
    }
}

/// Merges two sequences. Of two entries of a key, it keeps that of `newer`.
pub(super) fn merge<'a>(newer: SortedEntries<'a>, older: SortedEntries<'a>) -> SortedEntries<'a> {
    let mut newer = newer.peekable();
    let mut older = older.peekable();
    Box::new(std::iter::from_fn(move || {
        let Some(key) = newer.peek().map(|entry| entry.key) else {
            return older.next();
        };
        match older.next_if(|entry| entry.key <= key) {
            Some(entry) if entry.key < key => Some(entry),
            _ => newer.next(),
        }
    }))
}
