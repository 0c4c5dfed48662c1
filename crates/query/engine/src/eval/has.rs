//! Evaluates `has_any` and `has_all` on a set tag, using the value index (the people per string).

use super::{Error, narrow::Narrower};
use crate::{
    chunk::{ChunkSet, Container},
    section::{Patch, StoredChunk, TagSection},
};

impl Narrower<'_> {
    /// Keeps the people whose set has one of the strings with these `codes`, or each of them if
    /// `all`.
    pub(super) fn keep_having(
        &mut self,
        section: &TagSection,
        (codes, all): (&[u32], bool),
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        let stored = section.stored(self.chunk);
        let holds = |own: &[Patch]| {
            let has = |code: &u32| own.iter().any(|own| own.raw() == Some(i64::from(*code)));
            if all {
                codes.iter().all(has)
            } else {
                codes.iter().any(has)
            }
        };
        section.patches(self.chunk).filter(set, holds, |set| {
            self.keep_stored_having(stored, (codes, all), set)
        })
    }

    fn keep_stored_having(
        &mut self,
        stored: StoredChunk<'_>,
        (codes, all): (&[u32], bool),
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        let Some(index) = stored.value_index()? else {
            set.clear();
            return Ok(());
        };
        let people = |code: &u32| {
            let list = index.lists(*code, *code).next();
            list.map_or(Container::EMPTY, |(_, people)| people)
        };
        if all {
            codes
                .iter()
                .for_each(|code| set.and_container(&people(code)));
            return Ok(());
        }
        let mut found = self.scratch.arena.lend();
        codes
            .iter()
            .for_each(|code| found.or_container(&people(code)));
        set.and(&found);
        self.scratch.arena.give_back(found);
        Ok(())
    }
}
