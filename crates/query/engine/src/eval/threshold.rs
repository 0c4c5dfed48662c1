//! Filters people by a threshold that is not part of the plan, for rankings.

use super::scan::scan;
use crate::{
    chunk::{Arena, ChunkSet},
    kernel,
    section::{ColumnData, Error, Patch, StoredChunk, TagSection},
};

/// Keeps in `people` those with a raw value of at least `low`. Only for numbers and times.
///
/// # Errors
/// [`Error::Corrupt`].
pub(crate) fn keep_at_least(
    section: &TagSection,
    chunk: u32,
    low: i64,
    people: &mut ChunkSet,
    arena: &mut Arena,
) -> Result<(), Error> {
    let holds = |own: &[Patch]| own[0].raw() >= Some(low);
    section.patches(chunk).filter(people, holds, |people| {
        keep_stored_at_least(section.stored(chunk), low, people, arena)
    })
}

fn keep_stored_at_least(
    stored: StoredChunk<'_>,
    low: i64,
    people: &mut ChunkSet,
    arena: &mut Arena,
) -> Result<(), Error> {
    let Some(bounds) = stored.bounds().filter(|bounds| low <= bounds.max) else {
        people.clear();
        return Ok(());
    };
    let column = stored.column()?;
    people.and_container(&column.presence);
    let (ColumnData::Dense(codes) | ColumnData::Sparse(codes)) = &column.data else {
        return Ok(());
    };
    if low <= bounds.min || people.is_empty() {
        return Ok(());
    }
    let (mut hits, range) = (arena.lend(), [(low, bounds.max)]);
    let bounds = (bounds.min, bounds.max);
    scan(codes, &range, bounds, hits.words_mut(), arena);
    if matches!(column.data, ColumnData::Sparse(_)) {
        let mut positions = arena.lend();
        positions.assign_container(&column.presence);
        kernel::deposit(positions.words_mut(), hits.words_mut());
        arena.give_back(std::mem::replace(&mut hits, positions));
    }
    people.and(&hits);
    arena.give_back(hits);
    Ok(())
}
