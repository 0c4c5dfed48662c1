//! Reads people's stored rows, to find whom changed identity rules affect and how.
//!
//! Owns how the rows are found and read, in batches of people. The preview and the actual
//! re-resolution both use [`HistoryScan::look`].

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
};

use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex, OneId, ShardId,
    catalog::Catalog,
    journal::{IDENTITIES, LEFT_OUT},
    limits::PERSON_BYTES_MAX,
    message,
    schema::Name,
};
use tagma_identity::{
    IdentifierHash, IdentityMap,
    reresolve::{Concerned, Outcome, concerned},
};

use crate::{
    error::{Error, Result},
    query::{CollectedRows, Leavers, named},
    sequencer::{MissingDigests, PeopleHistory, ReresolveContext, foresee},
    service::Context,
};

/// The maximum number of people of one shard whose dropped identifiers one worker call reads.
const PEOPLE_PER_CALL: u32 = 1 << 16;

/// The maximum number of people of one shard who get their digests in one log entry. It is also the
/// page size when whole rows are read.
const PEOPLE_PER_ENTRY: u32 = 1 << 14;

/// Maximum number of people whose rows are read together, unless a single group is larger.
const PEOPLE_AT_ONCE: usize = 4_096;

/// Rows from a worker: each table's name with an Arrow IPC stream.
pub(crate) type Tables = Vec<(Name, Bytes)>;

/// Groups of people. The people of one group must be re-resolved together.
pub(crate) type Groups = Vec<Concerned>;

/// A scan of people's stored rows at an index, under the identity rules of a catalog.
pub(crate) struct HistoryScan<'a> {
    pub(crate) context: &'a Context,
    /// The current catalog, for shard placement and pending merges.
    pub(crate) catalog: Arc<Catalog>,
    pub(crate) index: LogIndex,
    pub(crate) ground: Arc<ReresolveContext>,
}

impl<'a> HistoryScan<'a> {
    /// A scan at the newest index, under the rules in the catalog `rules`.
    ///
    /// # Errors
    /// Incompatible where a type was normalised by another version; Unavailable where the node
    /// stops.
    pub(crate) async fn new(context: &'a Context, rules: &Catalog) -> Result<Self> {
        Self::at(context, rules, context.catalog().applied).await
    }

    /// As [`HistoryScan::new`], but at `index`.
    ///
    /// # Errors
    /// As [`HistoryScan::new`].
    pub(crate) async fn at(context: &'a Context, rules: &Catalog, index: LogIndex) -> Result<Self> {
        context.directory.reached(index).await?;
        Ok(Self {
            context,
            index,
            catalog: context.catalog(),
            ground: Arc::new(ReresolveContext::new(rules, context.directory.key())?),
        })
    }

    /// All people whom the rules could change, in parts that are processed one at a time.
    ///
    /// # Errors
    /// If reading from a worker or the identity map fails.
    pub(crate) async fn concerned(&self) -> Result<Vec<Groups>> {
        let (mut left_out, mut blocked) = (BTreeSet::new(), self.ground.blocked().clone());
        for shard in self.catalog.shards.keys().copied() {
            self.lost(shard, &mut left_out, &mut blocked).await?;
        }
        let (map, ground) = (self.context.directory.snapshot(), Arc::clone(&self.ground));
        let found = blocking(move || {
            let found = concerned(&map, ground.rules(), &left_out, &blocked);
            found.map_err(|error| Error::wrap(error.kind(), &error))
        });
        Ok(parts(found.await?))
    }

    /// Adds the identifiers that rules dropped from a shard's rows to `left_out`, each with its
    /// person, and those that are now blocked to `blocked`.
    async fn lost(
        &self,
        shard: ShardId,
        left_out: &mut BTreeSet<(OneId, IdentifierHash)>,
        blocked: &mut BTreeSet<IdentifierHash>,
    ) -> Result<()> {
        let mut tables = vec![LEFT_OUT.to_owned()];
        // The map has only hashes, so the values must be read from the shards.
        let needs_values = self.ground.has_patterns() || self.ground.has_hashed_forms();
        tables.extend(needs_values.then(|| IDENTITIES.to_owned()));
        let mut rest = self.ordinals(shard);
        while !rest.is_empty() {
            let found = self
                .page(shard, &mut rest, PEOPLE_PER_CALL, &tables)
                .await?;
            let map = self.context.directory.snapshot();
            for (table, stream) in &found {
                let table = table.as_str();
                self.ground
                    .classify(&map, table, stream, left_out, blocked)?;
            }
        }
        let added = self.ground.tables_with_added_identifiers();
        let mut rest = self.ordinals(shard);
        while !added.is_empty() && !rest.is_empty() {
            let rows = self
                .page(shard, &mut rest, PEOPLE_PER_ENTRY, &added)
                .await?;
            let map = self.context.directory.snapshot();
            for (_, stream) in self.unlinked_values(rows).await? {
                self.ground
                    .classify(&map, LEFT_OUT, &stream, left_out, blocked)?;
            }
        }
        Ok(())
    }

    async fn unlinked_values(&self, rows: Tables) -> Result<Tables> {
        let map = self.context.directory.snapshot();
        let ground = Arc::clone(&self.ground);
        blocking(move || ground.unlinked_values(&rows, &map)).await
    }

    /// The ordinals of all people who were ever created in a shard.
    pub(crate) fn ordinals(&self, shard: ShardId) -> Range<u32> {
        let ends = &self.catalog.people.next_ordinal;
        0..ends.get(usize::from(shard.get()) - 1).copied().unwrap_or(0)
    }

    /// The digests that the first people of `rest` lack; removes these people from `rest`.
    ///
    /// # Errors
    /// If reading from a worker or the identity map fails.
    pub(crate) async fn missing_digests(
        &self,
        shard: ShardId,
        rest: &mut Range<u32>,
    ) -> Result<MissingDigests> {
        let tables = [IDENTITIES.to_owned(), LEFT_OUT.to_owned()];
        let found = self.page(shard, rest, PEOPLE_PER_ENTRY, &tables).await?;
        let (map, ground) = (self.context.directory.snapshot(), Arc::clone(&self.ground));
        blocking(move || MissingDigests::find(&found, &ground, &map)).await
    }

    /// The rows in `tables` of up to `most` people, whom it removes from the start of `rest`.
    async fn page(
        &self,
        shard: ShardId,
        rest: &mut Range<u32>,
        most: u32,
        tables: &[String],
    ) -> Result<Tables> {
        let ordinals = rest.start..rest.end.min(rest.start.saturating_add(most));
        let people = ordinals.map(|ordinal| OneId::new(shard, ordinal)).collect();
        let leavers = Leavers {
            tables: tables.to_vec(),
            bytes_max: PERSON_BYTES_MAX,
            ..Leavers::new(shard, people)
        };
        let found = self.collect(&leavers).await?;
        // If one person's rows exceed the limit, the first rows suffice to find who is affected.
        rest.start += found.people.clamp(1, leavers.people.len()) as u32;
        named(found.tables)
    }

    /// Re-resolves `groups` without committing. Returns the rows that were read, from which an
    /// entry can be built, and the outcome.
    ///
    /// # Errors
    /// Exhausted if a person has too many rows; errors of the workers and of the identity map.
    pub(crate) async fn look(&self, groups: &[Concerned]) -> Result<(PeopleHistory, Outcome)> {
        let map = self.context.directory.snapshot();
        let mut remembered = self.remembered(groups, &map);
        let people = self.with_pending(&remembered.people, &map);
        remembered.hidden = self.rows(&people, true).await?;
        let added = self.ground.tables_with_added_identifiers();
        if !added.is_empty() && !remembered.separated {
            let rows = self.rows_in(&people, &added, false).await?;
            remembered.hidden.extend(self.unlinked_values(rows).await?);
        }
        let ground = Arc::clone(&self.ground);
        blocking(move || {
            let outcome = foresee(&remembered, &ground, &map)?;
            Ok((remembered, outcome))
        })
        .await
    }

    /// A history without rows for the current roots of the groups' people, who may have been
    /// merged.
    fn remembered(&self, groups: &[Concerned], map: &IdentityMap) -> PeopleHistory {
        let mut remembered = PeopleHistory {
            read_at: self.index,
            ..PeopleHistory::default()
        };
        for group in groups {
            let people = group.people.iter().map(|one| map.forest().root(*one));
            let people: BTreeSet<OneId> = people.collect();
            if group.alone {
                remembered.alone.extend(&people);
            }
            remembered.separated |= group.separated;
            remembered.people.extend(people);
        }
        remembered
    }

    /// `people`, and the losers of pending merges into them.
    fn with_pending(&self, people: &BTreeSet<OneId>, map: &IdentityMap) -> BTreeSet<OneId> {
        let pending = self.catalog.pending_merges.keys().copied();
        let theirs = pending.filter(|loser| people.contains(&map.forest().root(*loser)));
        people.iter().copied().chain(theirs).collect()
    }

    /// The rows of `people` in all tables, from every shard. With `hidden_only`, rows of declared
    /// tables have only their hidden columns.
    ///
    /// # Errors
    /// Exhausted if there are too many rows; errors of the workers.
    pub(crate) async fn rows(&self, people: &BTreeSet<OneId>, hidden_only: bool) -> Result<Tables> {
        self.rows_in(people, &[], hidden_only).await
    }

    /// [`Self::rows`] of the `only` tables; of all if it is empty.
    async fn rows_in(
        &self,
        people: &BTreeSet<OneId>,
        only: &[String],
        hidden_only: bool,
    ) -> Result<Tables> {
        let mut shards: BTreeMap<ShardId, Vec<OneId>> = BTreeMap::new();
        for person in people {
            shards.entry(person.shard()).or_default().push(*person);
        }
        let (mut tables, mut bytes) = (Tables::new(), 0);
        for (shard, people) in shards {
            let mut leavers = Leavers {
                bytes_max: PERSON_BYTES_MAX,
                hidden_only,
                tables: only.to_vec(),
                ..Leavers::new(shard, people)
            };
            while !leavers.people.is_empty() {
                let found = self.collect(&leavers).await?;
                bytes += found
                    .tables
                    .iter()
                    .map(|(_, rows)| rows.len())
                    .sum::<usize>();
                if found.people == 0 || (!hidden_only && bytes > PERSON_BYTES_MAX) {
                    let message = message!(
                        "too_many_linked_rows",
                        "the group of people linked to {person} has too many rows",
                        person = leavers.people[0]
                    );
                    return Err(Error::new(ErrorKind::Exhausted, message));
                }
                leavers.people.drain(..found.people);
                tables.extend(named(found.tables)?);
            }
        }
        Ok(tables)
    }

    async fn collect(&self, leavers: &Leavers) -> Result<CollectedRows> {
        let router = &self.context.router;
        router
            .collect_rows(&self.catalog, self.index, leavers)
            .await
    }
}

/// Packs consecutive groups into parts of up to [`PEOPLE_AT_ONCE`] people. A larger group is a part
/// of its own.
fn parts(groups: Groups) -> Vec<Groups> {
    let mut parts: Vec<Groups> = Vec::new();
    let mut people = usize::MAX;
    for group in groups {
        people = people.saturating_add(group.people.len());
        match parts.last_mut().filter(|_| people <= PEOPLE_AT_ONCE) {
            Some(part) => part.push(group),
            None => {
                people = group.people.len();
                parts.push(vec![group]);
            }
        }
    }
    parts
}

/// Pushes both halves of `part` onto `left`, the first one on top, and returns 0. A single group
/// cannot be halved: it is skipped, and its number of people is returned.
pub(crate) fn halve(mut part: Groups, left: &mut Vec<Groups>) -> u64 {
    if part.len() <= 1 {
        return part.iter().map(|group| group.people.len() as u64).sum();
    }
    let second = part.split_off(part.len() / 2);
    left.extend([second, part]);
    0
}

async fn blocking<T: Send + 'static>(
    compute: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let computed = tokio::task::spawn_blocking(compute).await;
    computed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}
