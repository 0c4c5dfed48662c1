//! Folds the old loads of a table into one record, which still recognizes their files (ADR 131).
//!
//! This summary takes the ID of the first load that is folded. It has a fingerprint of each key by
//! which a load is looked up:
//!
//! | Key | Finds |
//! | --- | --- |
//! | The producer's name | The same file, read in the same way |
//! | `FILE:BYTES` | A connector's object, without a download |
//! | `CONTENT` | A file without a partition, read in any way |
//! | `CONTENT/PARTITION` | A file of a partition, read in any way |
//! | `CONTENT/` | A file of a partition, named from within its directory |

use std::collections::BTreeSet;

use super::super::{
    command::OpenLoad,
    state::{Catalog, LoadInfo, Producer, ProducerId},
};
use crate::{
    schema::{Name, TableKind},
    time::MICROS_PER_DAY,
};

/// The number of newest producers that are never folded into a summary.
const PRODUCERS_KEPT: usize = 10_000;

/// The minimum age of a load that is folded into a summary.
const KEPT_MICROS: i64 = 30 * MICROS_PER_DAY;

/// The maximum number of loads that one entry folds, so that a backlog does not stall the log.
const FOLDS_MAX: usize = 1_000;

/// The length of the mapping digest of a load that only adds rows. The digest of a load that
/// replaces or deletes rows has a suffix.
const MAPPING_DIGITS: usize = 64;

impl LoadInfo {
    /// The file name of the summary of a table's old loads.
    pub const SUMMARY_FILE: &str = "(old loads)";

    /// Whether this is a summary of old loads, of which one has `key`, such as a content digest.
    pub fn has_folded(&self, key: &str) -> bool {
        self.folded.contains(&fingerprint(key))
    }

    /// Whether this is a summary of old loads, of which one had a file with this name and size.
    pub fn has_folded_file(&self, file: &str, bytes: u64) -> bool {
        self.has_folded(&format!("{file}:{bytes}"))
    }
}

impl Catalog {
    /// The summary of a table's old loads, if it has one.
    pub fn load_summary(&self, table: &Name) -> Option<(ProducerId, &LoadInfo)> {
        let id = self.producer_names.get(&summary_name(table))?;
        Some((*id, self.producers.get(id)?.load.as_ref()?))
    }

    /// The ID of the summary of old loads, if it includes the load `name`, or a load of the same
    /// content in the same partition with another mapping.
    pub(super) fn summary_of(&self, name: &str, open: &OpenLoad) -> Option<ProducerId> {
        let (id, summary) = self.load_summary(&open.table)?;
        let in_partition = format!("{}/{}", open.content, partition(&open.file));
        let is_known = summary.has_folded(name) || summary.has_folded(&in_partition);
        (is_known && only_adds(name) && !self.producer_names.contains_key(name)).then_some(id)
    }

    pub(super) fn fold_old_loads(&mut self) {
        let surplus = self.producers.len().saturating_sub(PRODUCERS_KEPT);
        if surplus == 0 {
            return;
        }
        let mut needed: BTreeSet<ProducerId> = BTreeSet::new();
        for (_, dump) in self.replacements.values().flatten() {
            needed.extend(&dump.loads);
        }
        needed.extend(self.load_quality.values().flatten().map(|one| one.load));
        let oldest = self.producers.iter().take(surplus);
        let due = oldest.filter(|(id, old)| !needed.contains(*id) && self.can_fold(old));
        let due: Vec<ProducerId> = due.map(|(id, _)| *id).take(FOLDS_MAX).collect();
        for id in due {
            self.fold_load(id);
        }
    }

    fn can_fold(&self, old: &Producer) -> bool {
        let Some(load) = &old.load else {
            return false;
        };
        if !load.finished || load.undone.is_some() || !only_adds(&old.name) {
            return false;
        }
        let table = self.table_at(load.table.as_str(), self.applied);
        let arrived = self.arrival_time(old.last_index);
        // The size limit of a reference table depends on where each load's rows are.
        table.is_none_or(|table| table.kind != TableKind::Reference)
            && (old.rejected == 0 || old.last_index <= self.letters_expired(self.applied))
            && arrived.is_none_or(|at| at.0 < self.stamp.saturating_sub(KEPT_MICROS))
    }

    fn fold_load(&mut self, id: ProducerId) {
        let mut old = self.producers.remove(&id).expect("it was just listed");
        self.producer_names.remove(&old.name);
        let mut load = old.load.take().expect("only loads are folded");
        self.keep_old_rows(id, &mut load);
        let fingerprints = fingerprints(&old, &load);
        let name = summary_name(&load.table);
        let Some(summary) = self.producer_names.get(&name).copied() else {
            load.file = LoadInfo::SUMMARY_FILE.to_owned();
            load.content.clear();
            load.folded.extend(fingerprints);
            old.load = Some(load);
            old.name.clone_from(&name);
            self.producer_names.insert(name, id);
            self.producers.insert(id, old);
            return;
        };
        self.forgotten_producers += 1;
        let summary = &mut self.producers[&summary];
        summary.rows += old.rows;
        summary.rejected += old.rejected;
        summary.created += old.created;
        summary.suppressed += old.suppressed;
        summary.guests += old.guests;
        if old.rows > 0 {
            summary.first_index = summary.first_index.min(old.first_index);
        }
        summary.last_index = summary.last_index.max(old.last_index);
        let info = summary.load.as_mut().expect("a summary is a load");
        info.bytes = info.bytes.saturating_add(load.bytes);
        info.stored_bytes += load.stored_bytes;
        info.folded.extend(fingerprints);
    }
}

fn fingerprints(old: &Producer, load: &LoadInfo) -> Vec<u64> {
    let mut keys = vec![old.name.clone(), format!("{}:{}", load.file, load.bytes)];
    let content = &load.content;
    match partition(&load.file).as_str() {
        // A file that added no rows may be loaded again with another mapping.
        _ if old.rows == 0 => {}
        "" => keys.push(content.clone()),
        path => keys.extend([format!("{content}/{path}"), format!("{content}/")]),
    }
    keys.iter().map(|key| fingerprint(key)).collect()
}

fn summary_name(table: &Name) -> String {
    format!("summary:{table}")
}

/// Whether `name` is `load:TABLE:MAPPING:CONTENT` of a load that only adds rows.
fn only_adds(name: &str) -> bool {
    let mapping = name.split(':').nth(2);
    mapping.is_some_and(|mapping| mapping.len() <= MAPPING_DIGITS)
}

/// The `key=value` directories of a path, joined by `/`.
fn partition(file: &str) -> String {
    let (parent, _) = file.rsplit_once('/').unwrap_or_default();
    Vec::from_iter(parent.split('/').filter(|part| part.contains('='))).join("/")
}

/// The 64-bit FNV-1a hash of `key`. The values are persisted, so it must not change.
fn fingerprint(key: &str) -> u64 {
    key.bytes().fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    })
}
