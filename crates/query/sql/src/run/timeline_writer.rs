//! Writes the timeline index of a section: the person, time and event of each row, in the
//! section's order. `docs/internals/formats/timeline-index.md` has the layout.

use std::collections::HashMap;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::TimestampMicrosecondType;
use tagma_core::id::GUEST_SLOTS;
use tagma_core::schema::{ColumnType, TableKind, TableSchema};
use tagma_engine::chunk::CHUNK_ORDINALS;
use tagma_engine::timeline::{Block, encode_block};

use super::error::Error;
use super::meta::TimelineMeta;
use super::order::column;
use super::split::events;
use super::timeline_directory::{BlockEntry, Directory, EventCode};
use crate::arrow_types::ONEID;
use crate::columns::numbers;

/// Rows of a block, at most.
const BLOCK_ROWS: usize = 16_384;

/// A section with more event names gets no index: a query evaluates its conditions on each name.
const EVENTS_MAX: usize = 1_024;

/// Stands for a missing time in the open block.
const NO_TIME: i64 = i64::MIN;

/// The codes of one event: for rows without a time, and with one.
type Codes = [Option<u16>; 2];

/// A timeline index being written.
#[derive(Default)]
pub(super) struct TimelineWriter {
    /// The finished blocks.
    bytes: Vec<u8>,
    directory: Directory,
    named: HashMap<String, Codes>,
    unnamed: Codes,
    /// The open block: the first OneID of its chunk, and its rows.
    chunk: i64,
    positions: Vec<u16>,
    times: Vec<i64>,
    codes: Vec<u16>,
}

/// Whether the sections of a table have a timeline index: it holds events with a timestamp.
pub(crate) fn has_timeline(table: &TableSchema) -> bool {
    let time = table.time.as_ref();
    let time = time.and_then(|time| table.column(time.as_str()));
    table.kind == TableKind::Events
        && time.is_some_and(|time| time.column_type == ColumnType::Timestamp)
}

impl TimelineWriter {
    /// Adds rows of the section of `event`; `None` is the mixed section. Returns `None` if the
    /// section cannot have an index.
    pub(super) fn with_rows(
        mut self,
        table: &TableSchema,
        event: Option<&str>,
        batch: &RecordBatch,
    ) -> Result<Option<Self>, Error> {
        let time = table.time.as_ref();
        let times = time.map(|time| column(table, batch, time.as_str()));
        let times = times.transpose()?;
        let times = times.and_then(|times| times.as_primitive_opt::<TimestampMicrosecondType>());
        let Some(times) = times else {
            return Ok(None);
        };
        let mixed = match event {
            Some(_) => None,
            None => events(table, batch)?,
        };
        let oneids: &[i64] = numbers(batch, ONEID)?.values();
        // The index has only people's rows. Those of guests come before them.
        let mut low = oneids.iter().take_while(|oneid| **oneid < GUEST_SLOTS.end);
        if low.any(|oneid| GUEST_SLOTS.contains(oneid)) {
            return Ok(None);
        }
        let mut previous = None;
        for (row, oneid) in oneids.iter().enumerate() {
            let own = mixed.map_or(event, |all| all.is_valid(row).then(|| all.value(row)));
            let has_time = times.is_valid(row);
            let code = match previous {
                Some((code, timed)) if mixed.is_none() && timed == has_time => code,
                _ => self.code(own, has_time),
            };
            if self.named.len() > EVENTS_MAX {
                return Ok(None);
            }
            previous = Some((code, has_time));
            let time = if has_time { times.value(row) } else { NO_TIME };
            self.push(*oneid, time, code);
        }
        Ok(Some(self))
    }

    /// An upper bound for the size of the index so far.
    pub(super) fn estimated_bytes(&self) -> usize {
        self.bytes.len() + Block::max_bytes(self.positions.len()) + self.directory.max_bytes()
    }

    /// The bytes of the index; its offset is for the caller to set.
    pub(super) fn finish(mut self) -> (Vec<u8>, TimelineMeta) {
        self.end_block();
        let block_bytes = self.bytes.len() as u64;
        self.directory.encode(&mut self.bytes);
        let meta = TimelineMeta {
            offset: 0,
            block_bytes,
            length: self.bytes.len() as u64,
        };
        (self.bytes, meta)
    }

    fn code(&mut self, event: Option<&str>, has_time: bool) -> u16 {
        let known = event.map_or(Some(&self.unnamed), |event| self.named.get(event));
        if let Some(code) = known.and_then(|codes| codes[usize::from(has_time)]) {
            return code;
        }
        let code = self.directory.codes.len() as u16;
        let codes = match event {
            Some(event) => self.named.entry(event.to_owned()).or_default(),
            None => &mut self.unnamed,
        };
        codes[usize::from(has_time)] = Some(code);
        self.directory.codes.push(EventCode {
            event: event.map(str::to_owned),
            has_time,
            rows: 0,
        });
        code
    }

    fn push(&mut self, oneid: i64, time: i64, code: u16) {
        let chunk = oneid & -i64::from(CHUNK_ORDINALS);
        if chunk != self.chunk || self.positions.len() == BLOCK_ROWS {
            self.end_block();
            self.chunk = chunk;
        }
        self.positions.push(oneid as u16);
        self.times.push(time);
        self.codes.push(code);
        self.directory.codes[usize::from(code)].rows += 1;
    }

    fn end_block(&mut self) {
        let Some(latest) = self.times.iter().copied().max() else {
            return;
        };
        // The code says that such a row has no time, so any value will do that takes no more bits.
        let missing = self.times.iter_mut().filter(|time| **time == NO_TIME);
        missing.for_each(|time| *time = latest);
        let start = self.bytes.len();
        encode_block(&self.positions, &self.times, &self.codes, &mut self.bytes);
        self.directory.blocks.push(BlockEntry {
            chunk: self.chunk,
            rows: self.positions.len() as u32,
            bytes: (self.bytes.len() - start) as u32,
        });
        self.positions.clear();
        self.times.clear();
        self.codes.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_world::{MARCH, Row, batch, row, table};

    #[test]
    fn the_stored_bytes_do_not_change() {
        let table = table("t", TableKind::Events);
        let at = |ordinal, event, second: Option<i64>| Row {
            event,
            at: second.map(|second| MARCH + second * 1_000_000),
            ..row(ordinal, 1, "")
        };
        let rows = [
            at(1, Some("a"), Some(0)),
            at(1, None, Some(5)),
            at(2, Some("a"), None),
            at(65_539, Some("a"), Some(0)),
        ];
        let writer = TimelineWriter::default().with_rows(&table, None, &batch(&table, &rows));
        let (bytes, meta) = writer.expect("rows").expect("an index").finish();
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        let expected = [
            "0060c326eb4b0600 40420f00 03 02 010001000200 6801 24 0000000000000000",
            "0060c326eb4b0600 40420f00 00 00 0300 0000000000000000",
            "02000000 0000000003000000 03000000 1f000000 0000010003000000 01000000 18000000",
            "03000000 0200000000000000 03 01000000 61 0100000000000000 02 00000000",
            "0100000000000000 01 01000000 61",
        ];
        assert_eq!(hex, expected.concat().replace(' ', ""));
        assert_eq!((meta.block_bytes, meta.length), (55, 136));
        let directory = Directory::decode(&bytes[55..]).expect("a directory");
        let mut again = Vec::new();
        directory.encode(&mut again);
        assert_eq!(again, bytes[55..]);
        assert!(Directory::decode(&bytes[55..135]).is_none());
    }
}
