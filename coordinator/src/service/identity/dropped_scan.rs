//! Reads the built-in table of the identifiers that rules dropped from rows, a page at a time.

use std::ops::Range;

use tagma_core::{
    LogIndex, OneId, ShardId, catalog::Catalog, journal::LEFT_OUT, limits::PERSON_BYTES_MAX,
};
use tagma_journal::identifiers_of;

use crate::{error::Result, query::Leavers, service::Context};

/// The maximum number of people of one shard whose dropped identifiers one worker call reads.
const PEOPLE_PER_CALL: u32 = 1 << 16;

/// A pass over the dropped identifiers of all people.
pub(super) struct DroppedScan<'a> {
    context: &'a Context,
    catalog: &'a Catalog,
    index: LogIndex,
    /// The ordinals that are still to be read in each shard.
    unread: Vec<(ShardId, Range<u32>)>,
}

impl<'a> DroppedScan<'a> {
    pub(super) fn new(context: &'a Context, catalog: &'a Catalog, index: LogIndex) -> Self {
        let ends = &catalog.people.next_ordinal;
        let unread = catalog.shards.keys().map(|shard| {
            let end = ends.get(usize::from(shard.get()) - 1);
            (*shard, 0..end.copied().unwrap_or(0))
        });
        Self {
            context,
            catalog,
            index,
            unread: unread.collect(),
        }
    }

    /// The person, type and value of the next rows; `None` after the last page.
    ///
    /// # Errors
    /// If reading from a worker fails.
    pub(super) async fn next_page(&mut self) -> Result<Option<Vec<(OneId, String, String)>>> {
        let unread = self.unread.iter_mut().find(|one| !one.1.is_empty());
        let Some((shard, rest)) = unread else {
            return Ok(None);
        };
        let shard = *shard;
        let end = rest.end.min(rest.start.saturating_add(PEOPLE_PER_CALL));
        let people = (rest.start..end).map(|ordinal| OneId::new(shard, ordinal));
        let request = Leavers {
            tables: vec![LEFT_OUT.to_owned()],
            bytes_max: PERSON_BYTES_MAX,
            ..Leavers::new(shard, people.collect())
        };
        let router = &self.context.router;
        let rows = router
            .collect_rows(self.catalog, self.index, &request)
            .await?;
        rest.start += u32::try_from(rows.people.max(1)).unwrap_or(end - rest.start);
        let mut page = Vec::new();
        for (_, stream) in &rows.tables {
            page.extend(identifiers_of(stream)?);
        }
        Ok(Some(page))
    }
}
