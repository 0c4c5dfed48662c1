//! `Checkpoint`: the files of one checkpoint, opened.

use std::path::Path;
use std::sync::Arc;

use tagma_core::OneId;

use super::files::is_map_file;
use super::footer::Kind;
use super::generation::Generation;
use super::pages::Pages;
use super::state::{self, State};
use super::{CheckpointFiles, Error};
use crate::key::KeyFingerprint;
use crate::table::Entry;

/// An immutable identity map on disk, mapped into memory.
///
/// Opening reads only footers and page tables. Each page of entries is verified on first access, so
/// the time to open does not depend on what is cached. The merges are read only when a map is
/// created from the checkpoint: a map that has followed the journal already has them.
#[derive(Debug)]
pub struct Checkpoint {
    files: CheckpointFiles,
    /// The generations of identifier files, newest first.
    generations: Vec<Arc<Generation>>,
    state: Arc<Pages>,
}

impl Checkpoint {
    /// Opens `files` in `dir`. They must have been created with the hash key `expected`.
    ///
    /// # Errors
    /// [`Error`], naming the file.
    pub fn open(
        dir: &Path,
        files: &CheckpointFiles,
        expected: KeyFingerprint,
    ) -> Result<Self, Error> {
        if files.fingerprint != expected {
            return Err(Error::OtherKey {
                found: files.fingerprint,
                expected,
            });
        }
        let (generations, state) = open_files(dir, files)?;
        let incomplete =
            || Error::corrupt("the checkpoint file list", "a required file is missing");
        let state = state.ok_or_else(incomplete)?;
        let identifiers: u64 = generations.iter().map(Generation::identifiers).sum();
        let is_complete = !generations.is_empty()
            && generations.iter().all(Generation::is_complete)
            && identifiers == files.identifiers;
        if !is_complete {
            return Err(incomplete());
        }
        Ok(Self {
            files: files.clone(),
            generations: generations.into_iter().map(Arc::new).collect(),
            state: Arc::new(state),
        })
    }

    /// A copy that reuses the generations it shares with `earlier`, which are already mapped and
    /// have bucket indexes. Most files are shared. Their pages are verified again on next access.
    pub(crate) fn after(&self, earlier: &Self) -> Self {
        earlier.pages().for_each(Pages::doubt);
        let open = |generation: &Arc<Generation>| {
            let mut known = earlier.generations.iter();
            Arc::clone(
                known
                    .find(|one| one.is_same(generation))
                    .unwrap_or(generation),
            )
        };
        Self {
            files: self.files.clone(),
            generations: self.generations.iter().map(open).collect(),
            state: Arc::clone(&self.state),
        }
    }

    /// The list of its files.
    pub fn files(&self) -> &CheckpointFiles {
        &self.files
    }

    /// Reads the creation order, the merge forest and the commit day of each log index. Takes time
    /// linear in the number of merges.
    ///
    /// # Errors
    /// [`Error::Corrupt`] naming the file.
    pub(crate) fn read_state(&self) -> Result<State, Error> {
        let state = state::read(&self.state)?;
        if state.order.count() != self.files.creation_count {
            let reason = "its person count does not match the checkpoint file list";
            return Err(self.state.corrupt(reason));
        }
        Ok(state)
    }

    /// Bytes on the heap.
    pub fn memory_bytes(&self) -> usize {
        let marks = self.generations.iter().map(|one| one.marks_bytes());
        self.pages().map(Pages::memory_bytes).chain(marks).sum()
    }

    /// Verifies every page of every file, to find corruption before a lookup does.
    ///
    /// # Errors
    /// [`Error::Corrupt`] naming the file.
    pub fn verify(&self) -> Result<(), Error> {
        for pages in self.pages() {
            pages.read(0, pages.body_bytes())?;
        }
        Ok(())
    }

    fn pages(&self) -> impl Iterator<Item = &Pages> {
        let generations = self.generations.iter().flat_map(|one| one.pages());
        generations.chain([&*self.state])
    }

    /// Builds the in-memory bucket index of each forward file that has none.
    pub(crate) fn mark(&self) -> Result<(), Error> {
        self.generations.iter().try_for_each(|one| one.mark())
    }

    /// The generations, newest first.
    pub(crate) fn generations(&self) -> &[Arc<Generation>] {
        &self.generations
    }

    /// The newest entry of the hash `(high, low)` with a log index at or below `at`.
    pub(crate) fn find(&self, high: u64, low: u64, at: u64) -> Result<Option<Entry>, Error> {
        for generation in &self.generations {
            if let Some(entry) = generation.find(high, low, at)? {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Adds to `entries` all identifier entries of the OneIDs `origins`, which must be ascending.
    pub(crate) fn entries_of(
        &self,
        origins: &[OneId],
        entries: &mut Vec<Entry>,
    ) -> Result<(), Error> {
        let mut generations = self.generations.iter();
        generations.try_for_each(|generation| generation.entries_of(origins, entries))
    }
}

/// Opens all files in the order of their list: generations, then the state.
fn open_files(
    dir: &Path,
    files: &CheckpointFiles,
) -> Result<(Vec<Generation>, Option<Pages>), Error> {
    let mut generations: Vec<Generation> = Vec::new();
    let mut state = None;
    for file in &files.files {
        if !is_map_file(&file.name) {
            return Err(Error::corrupt(
                &file.name,
                "not a valid identity map file name",
            ));
        }
        let pages = Pages::open(dir, &file.name, file.bytes)?;
        let footer = *pages.footer();
        let newest = generations.last().map(Generation::index);
        let is_next = match footer.kind {
            Kind::State => footer.index == files.index,
            _ => newest.map_or(footer.index <= files.index, |last| footer.index <= last),
        };
        if !is_next || state.is_some() || footer.fingerprint != files.fingerprint {
            return Err(
                pages.corrupt("it belongs to a different checkpoint or position in the file list")
            );
        }
        if footer.kind == Kind::State {
            state = Some(pages);
            continue;
        }
        if newest != Some(footer.index) {
            generations.push(Generation::starting(&footer));
        }
        if let Some(generation) = generations.last_mut() {
            generation.add(pages)?;
        }
    }
    Ok((generations, state))
}
