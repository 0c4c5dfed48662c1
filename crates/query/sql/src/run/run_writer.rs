//! Puts sections and checksums together into one run.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use arrow::array::RecordBatch;
use tagma_core::schema::{ColumnType, TableSchema};

use super::checks::{block_checks, checks_bytes};
use super::error::Error;
use super::meta::{Partition, RunMeta};
use super::order::nulls_first;
use super::properties::{history_properties, writer_properties};
use super::section_writer::SectionWriter;

/// What the caller decides about a run.
#[derive(Debug, Clone)]
pub struct RunOptions {
    /// Key of the object that it will be put under.
    pub key: String,
    /// Level of compaction, 0 for a flush.
    pub level: u8,
    /// Its time partition.
    pub partition: Option<Partition>,
    /// Rows of one event that earn a section of their own in any run: `limits::SECTION_ROWS`,
    /// fewer in tests.
    pub section_rows: usize,
}

/// A run ready to be put.
#[derive(Debug, Clone)]
pub struct EncodedRun {
    /// The bytes to put under `meta.key` (at `meta.offset`, which is 0 here: whoever frames or
    /// packs runs sets it).
    pub bytes: Vec<u8>,
    /// What the manifest keeps.
    pub meta: RunMeta,
}

/// A run being written: the rows of each section come in the order of the table.
pub(super) struct RunWriter<'a> {
    table: &'a TableSchema,
    sections: BTreeMap<Option<String>, SectionWriter>,
    /// Whether its rows are superseded, and are encoded for size instead of speed.
    pub(super) is_history: bool,
}

impl<'a> RunWriter<'a> {
    pub(super) fn new(table: &'a TableSchema) -> Self {
        Self {
            table,
            sections: BTreeMap::new(),
            is_history: false,
        }
    }

    /// Adds rows to the section of an event; `None`: to that of all others.
    pub(super) fn write(&mut self, event: Option<&str>, rows: &RecordBatch) -> Result<(), Error> {
        if rows.num_rows() == 0 {
            return Ok(());
        }
        let table = self.table;
        self.section(event)?.write(table, rows)
    }

    /// The section of an event, which must get rows.
    pub(super) fn section(&mut self, event: Option<&str>) -> Result<&mut SectionWriter, Error> {
        Ok(match self.sections.entry(event.map(str::to_owned)) {
            Entry::Occupied(section) => section.into_mut(),
            Entry::Vacant(none) => {
                let properties = if self.is_history {
                    history_properties(self.table)
                } else {
                    writer_properties(self.table)
                };
                let section = SectionWriter::new(self.table, none.key().clone(), properties)?;
                none.insert(section)
            }
        })
    }

    /// Whether no row has been written.
    pub(super) fn is_empty(&self) -> bool {
        self.sections.is_empty()
    }

    /// Makes [`Self::estimated_bytes`] accurate, which is otherwise too high.
    pub(super) fn encode_buffered(&mut self) -> Result<(), Error> {
        let mut sections = self.sections.values_mut();
        sections.try_for_each(SectionWriter::encode_buffered)
    }

    /// Estimated size of the run so far, without its checksums.
    pub(super) fn estimated_bytes(&self) -> usize {
        let sections = self.sections.values();
        sections.map(SectionWriter::estimated_bytes).sum()
    }

    pub(super) fn finish(self, options: &RunOptions) -> Result<EncodedRun, Error> {
        let written = self.sections.into_values().map(SectionWriter::finish);
        let written = written.collect::<Result<Vec<_>, _>>()?;
        let lengths = written
            .iter()
            .map(|(rows, index, _)| rows.len() + index.len());
        let length: usize = lengths.sum();
        let mut bytes = Vec::with_capacity(length + checks_bytes(length));
        let mut sections = Vec::with_capacity(written.len());
        let mut indexes = Vec::with_capacity(written.len());
        for (section, index, mut meta) in written {
            meta.offset = bytes.len() as u64;
            bytes.extend_from_slice(&section);
            sections.push(meta);
            indexes.push(index);
        }
        for (section, index) in sections.iter_mut().zip(indexes) {
            if let Some(timeline) = &mut section.timeline {
                timeline.offset = bytes.len() as u64;
                bytes.extend_from_slice(&index);
            }
        }
        let data_bytes = bytes.len() as u64;
        let checks = block_checks(&bytes);
        bytes.extend_from_slice(&checks);
        let columns = self.table.columns.iter();
        let decimals =
            columns.filter(|column| matches!(column.column_type, ColumnType::Decimal { .. }));
        let meta = RunMeta {
            key: options.key.clone(),
            offset: 0,
            bytes: bytes.len() as u64,
            rows: sections.iter().map(|s| s.rows).sum(),
            level: options.level,
            partition: options.partition,
            data_bytes,
            checks_crc: crc32c::crc32c(&checks),
            sections,
            decimals: decimals.cloned().collect(),
            nulls_first: nulls_first(self.table),
            superseded_at: None,
            superseded_under: String::new(),
            links_removal: None,
        };
        Ok(EncodedRun { bytes, meta })
    }
}
