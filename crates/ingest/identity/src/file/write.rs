//! `write_checkpoint`: writes a map's next checkpoint from its base checkpoint and in-memory runs.
//!
//! The in-memory entries become a new generation, which absorbs older ones of similar size. The
//! others are kept. Entries and links are already sorted, so each takes one streaming merge, with a
//! few pages and one bucket directory in memory at any map size. A purge rewrites all generations,
//! and drops the entries of erased people.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use tagma_core::LogIndex;

use super::forward::ForwardWriter;
use super::purge::PurgeFilter;
use super::reverse::ReverseWriter;
use super::writer::sync_directory;
use super::{CheckpointFile, CheckpointFiles, Error, Generation, state};
use crate::map::IdentityMap;
use crate::table::{MergeEntries, MergeLinks, folded_on_disk};

/// The maximum average number of identifiers per forward file, which sets the number of partitions.
const IDENTIFIERS_PER_PARTITION: u64 = 1 << 20;

/// Writes what `map` has committed into new files in `dir`, fsynced, at the map's index.
///
/// The files of the map's base checkpoint must be in `dir` too, since the new one reuses some.
/// Staged layers are omitted. Files are renamed when complete; [`super::remove_others`] deletes
/// temporary files left by a crash. Only one writer may use a directory at a time.
///
/// # Errors
/// [`Error::Io`], or [`Error::Corrupt`] where the map's own checkpoint is damaged.
pub fn write_checkpoint(dir: &Path, map: &IdentityMap) -> Result<CheckpointFiles, Error> {
    write(dir, map, None)
}

/// As [`write_checkpoint`], but rewrites all generations, so that no file has entries of the
/// people who were erased up to `through`. The map must have reached that index, and be newer than
/// its checkpoint.
///
/// # Errors
/// As [`write_checkpoint`].
pub fn write_purged_checkpoint(
    dir: &Path,
    map: &IdentityMap,
    through: LogIndex,
) -> Result<CheckpointFiles, Error> {
    write(dir, map, Some(through.min(map.index())))
}

fn write(dir: &Path, map: &IdentityMap, purge: Option<LogIndex>) -> Result<CheckpointFiles, Error> {
    let base = map.base();
    if let Some(base) = base.filter(|base| base.files().index == map.index()) {
        // The base checkpoint is already up to date.
        return Ok(base.files().clone());
    }
    let name = dir.display().to_string();
    fs::create_dir_all(dir).map_err(Error::io(&name, "creating"))?;
    let older = base.map_or(&[][..], |base| base.generations());
    let in_memory = map.len_in_memory() as u64;
    let sizes = Vec::from_iter(older.iter().map(|one| one.identifiers()));
    let taken = folded_on_disk(in_memory, &sizes);
    let (alike, kept) = older.split_at(if purge.is_some() { older.len() } else { taken });
    let (order, forest, _) = map.committed_state();
    let mut filter = PurgeFilter::new(forest.erased(), purge);
    let mut files = Vec::new();
    if in_memory > 0 || kept.is_empty() {
        files = write_forward(dir, map, alike, &mut filter)?;
        files.extend(write_reverse(dir, map, alike, &mut filter)?);
    }
    files.extend(files_of(map, kept));
    files.push(state::write(dir, map)?);
    sync_directory(dir)?;
    let identifiers = base.map_or(0, |base| base.files().identifiers) + in_memory;
    let gone = forest.merged() as u64 + forest.erased().count();
    Ok(CheckpointFiles {
        index: map.index(),
        fingerprint: map.fingerprint(),
        files,
        identifiers: identifiers - filter.dropped(),
        people: order.count().saturating_sub(gone),
        creation_count: order.count(),
        purged_through: purge.max(base.and_then(|base| base.files().purged_through)),
    })
}

/// The base checkpoint's file list entries for the generations in `kept`.
fn files_of(map: &IdentityMap, kept: &[Arc<Generation>]) -> Vec<CheckpointFile> {
    let listed = map.base().map_or(&[][..], |base| &base.files().files);
    let is_kept = |file: &&CheckpointFile| {
        let mut names = kept.iter().flat_map(|one| one.pages());
        names.any(|pages| pages.name() == file.name)
    };
    listed.iter().filter(is_kept).cloned().collect()
}

fn write_forward(
    dir: &Path,
    map: &IdentityMap,
    alike: &[Arc<Generation>],
    filter: &mut PurgeFilter<'_>,
) -> Result<Vec<CheckpointFile>, Error> {
    let in_files: u64 = alike.iter().map(|one| one.identifiers()).sum();
    let identifiers = in_files + map.len_in_memory() as u64;
    let partitions = identifiers.div_ceil(IDENTIFIERS_PER_PARTITION).max(1);
    let bits = partitions.next_power_of_two().ilog2();
    let mut writer = ForwardWriter::new(dir, map.index(), map.fingerprint(), bits)?;
    let mut sources: Vec<Box<dyn Iterator<Item = _>>> = Vec::new();
    for generation in alike {
        sources.push(Box::new(generation.entries()));
    }
    for table in map.run_tables() {
        sources.push(Box::new(table.entries().iter().copied().map(Ok)));
    }
    for entry in MergeEntries::<Error>::new(sources) {
        let entry = entry?;
        if filter.keeps_entry(&entry) {
            writer.push(&entry)?;
        }
    }
    writer.finish()
}

fn write_reverse(
    dir: &Path,
    map: &IdentityMap,
    alike: &[Arc<Generation>],
    filter: &mut PurgeFilter<'_>,
) -> Result<Vec<CheckpointFile>, Error> {
    let mut writer = ReverseWriter::new(dir, map.index(), map.fingerprint());
    let mut sources: Vec<Box<dyn Iterator<Item = _>>> = Vec::new();
    for generation in alike {
        sources.push(Box::new(generation.links()));
    }
    for table in map.run_tables() {
        sources.push(Box::new(table.links().iter().copied().map(Ok)));
    }
    for link in MergeLinks::<Error>::new(sources) {
        let link = link?;
        if filter.keeps_link(&link) {
            writer.push(link)?;
        }
    }
    writer.finish()
}
