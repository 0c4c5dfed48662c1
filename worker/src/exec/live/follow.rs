//! From one state of a live tag to the next.
//!
//! Owns that the next state is what the tag's SQL gives from scratch. Who got rows has their part
//! joined to the value that is there. Who lost rows, and whose moments leave it open which row is
//! the last, is computed again from all rows. Where that would be too many people, or a load was
//! undone, everybody is.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tagma_core::live::Joining;
use tagma_core::schema::TagKind;
use tagma_core::time;
use tagma_core::{AsOf, ErrorKind, LogIndex, OneId, Ordinal, Value};
use tagma_engine::section::{self, EncodedSection, SectionUpdate, TagSection};
use tagma_sql::analyse::NO_MOMENT;
use tagma_sql::tables::EnginePeople;
use tagma_sql::tag_run::SectionTarget;
use tagma_sql::{ShardAt, TableAt, TagPart, TagSpec, run_tag};

use super::changes::{Changes, table_since};
use crate::exec::run_tags::{self, compute};
use crate::exec::snapshot::Snapshot;
use crate::exec::{Error, Result, SqlThreads};
use crate::tags::{Followed, LiveState};

/// People who are computed again one by one; beyond that reading everybody's rows is cheaper.
const AGAIN_MAX: usize = 16_384;

/// People with new rows whose parts are held at once: some 50 MB.
const NEW_MAX: usize = 1 << 20;

/// Values by ordinal, NULL where there is none.
type Values = BTreeMap<Ordinal, Value>;

type Refusal = Box<dyn std::error::Error + Send + Sync>;

/// Brings a live tag to the index of a snapshot.
pub(super) struct Follower {
    pub(super) threads: Arc<SqlThreads>,
    pub(super) snapshot: Snapshot,
    pub(super) followed: Arc<Followed>,
}

/// What is different in the next state.
#[derive(Default)]
struct Next {
    /// New values.
    values: Values,
    /// Their moments, where those decide.
    moments: Values,
    /// Parts that join the values that are there.
    parts: Values,
}

impl Follower {
    /// The state at the snapshot's index, from an earlier one.
    ///
    /// # Errors
    /// Those of the tag's SQL, and of reading rows.
    pub(super) async fn follow(&self, start: &LiveState) -> Result<LiveState> {
        let changes = Changes::since(&self.snapshot, &self.followed.base, start.index)?;
        let next = match changes.undone {
            true => None,
            false => self.next(start, &changes).await?,
        };
        let Some(next) = next else {
            return self.anew().await;
        };
        match self.updated(start, next).await {
            // A part that does not fit says nothing of the whole.
            Err(Error::RunTags(error)) if error.kind() == ErrorKind::Invalid => self.anew().await,
            updated => updated,
        }
    }

    /// What new and lost rows change; `None`: so much that everybody is computed again.
    async fn next(&self, start: &LiveState, changes: &Changes) -> Result<Option<Next>> {
        let Some(mut parts) = self.some(TagPart::Live, &changes.came, None).await? else {
            return Ok(None);
        };
        let mut again = changes.left.clone();
        let mut next = Next::default();
        if let Some(moments) = &start.moments {
            let came = self.some(TagPart::Moments, &changes.came, None).await?;
            let Some(came) = came else {
                return Ok(None);
            };
            let may_be_older = changes.may_hold_older_rows();
            for (ordinal, moment) in came {
                let known = moments.value(ordinal).map_err(|e| self.misfit(e))?;
                match self.wins(&moment, &known, may_be_older) {
                    Some(true) => {
                        let value = parts.remove(&ordinal).unwrap_or(Value::Null);
                        next.values.insert(ordinal, value);
                        next.moments.insert(ordinal, moment);
                    }
                    Some(false) => {}
                    None => {
                        again.insert(OneId::new(self.snapshot.shard, ordinal));
                    }
                }
            }
            parts.clear();
        }
        next.parts = parts;
        Ok(self.again(&again, &mut next).await?.then_some(next))
    }

    /// Whether the first or last of the new rows is that of all; `None`: moments do not tell.
    fn wins(&self, new: &Value, known: &Value, may_be_older: bool) -> Option<bool> {
        let is_last = self.followed.base.joining == Joining::Last;
        let is_open = may_be_older || *new == Value::Timestamp(NO_MOMENT);
        match known {
            Value::Null => Some(true),
            // Of one moment the row that came last is the last.
            known if new == known => (!is_open).then_some(is_last),
            known => Some((new > known) == is_last),
        }
    }

    /// Computes people from all their rows; `false`: they are too many.
    async fn again(&self, people: &BTreeSet<OneId>, next: &mut Next) -> Result<bool> {
        let alive = self.snapshot.state.people.at(self.snapshot.index)?;
        let mut living = Vec::new();
        for person in people {
            let ordinal = person.ordinal();
            next.parts.remove(&ordinal);
            next.values.insert(ordinal, Value::Null);
            next.moments.insert(ordinal, Value::Null);
            if alive.contains(ordinal) {
                living.push(*person);
            }
        }
        if living.is_empty() {
            return Ok(true);
        }
        if living.len() > AGAIN_MAX {
            return Ok(false);
        }
        let table = table_since(&self.snapshot, &self.followed.base, LogIndex::ZERO)?;
        let living: Arc<[OneId]> = living.into();
        let only = || Some(Arc::clone(&living));
        let Some(values) = self.some(TagPart::Live, &table, only()).await? else {
            return Ok(false);
        };
        next.values.extend(values);
        if self.followed.base.joining.is_by_moment() {
            let moments = self.some(TagPart::Moments, &table, only()).await?;
            next.moments.extend(moments.unwrap_or_default());
        }
        Ok(true)
    }

    /// What the SQL gives over `table`; `None`: for too many people.
    async fn some(
        &self,
        part: TagPart,
        table: &TableAt,
        only: Option<Arc<[OneId]>>,
    ) -> Result<Option<Values>> {
        let (sql, spec) = (self.threads.sql().clone(), self.spec(part, only)?);
        let shard = self.shard(table.clone())?;
        let run = self.threads.run(async move {
            let (mut values, mut is_full) = (Values::new(), false);
            let mut sink = |person: OneId, value: Value| -> Result<(), Refusal> {
                is_full = values.len() >= NEW_MAX;
                values.insert(person.ordinal(), value);
                match is_full {
                    true => Err("too many people for one in-memory update".into()),
                    false => Ok(()),
                }
            };
            let run = run_tag(&sql, &spec, &shard, &mut sink).await;
            match (run, is_full) {
                (_, true) => Ok(None),
                (Ok(_), false) => Ok(Some(values)),
                (Err(source), false) => Err(run_tags::Error::Tag {
                    tag: spec.name,
                    source: Box::new(source),
                }),
            }
        });
        match run.await? {
            // As of a part that does not fit: the whole may.
            Err(error) if error.kind() == ErrorKind::Invalid && part == TagPart::Live => Ok(None),
            run => Ok(run?),
        }
    }

    /// The state with `next` in it.
    async fn updated(&self, start: &LiveState, next: Next) -> Result<LiveState> {
        let (values, moments) = (Arc::clone(&start.values), start.moments.clone());
        // A snapshot that was taken earlier may know fewer people.
        let ordinals = self.snapshot.state.ordinals.max(values.population());
        let joining = self.followed.base.joining;
        let update = self.threads.run(async move {
            let values = update(&values, ordinals, next.values, next.parts, joining)?;
            let none = Values::new();
            let moments = moments.map(|section| {
                let changed = update(&section, ordinals, next.moments, none, joining);
                changed.transpose()
            });
            let moments = moments.flatten().transpose()?;
            Ok::<_, section::Error>((values, moments))
        });
        let (values, moments) = update.await?.map_err(|source| self.misfit(source))?;
        let Some(values) = values else {
            return self.anew().await;
        };
        self.state(values, moments)
    }

    /// The state from scratch.
    async fn anew(&self) -> Result<LiveState> {
        let values = self.everybody(TagPart::Live).await?;
        let moments = match self.followed.base.joining.is_by_moment() {
            true => Some(self.everybody(TagPart::Moments).await?),
            false => None,
        };
        self.state(values, moments)
    }

    async fn everybody(&self, part: TagPart) -> Result<EncodedSection> {
        let (sql, spec) = (self.threads.sql().clone(), self.spec(part, None)?);
        let table = table_since(&self.snapshot, &self.followed.base, LogIndex::ZERO)?;
        let shard = self.shard(table)?;
        // This section stays in memory, so every version can use the newest format.
        let target = SectionTarget {
            population: self.snapshot.state.ordinals,
            format: section::SectionFormat::Compact,
        };
        let none = BTreeSet::new();
        let run = self
            .threads
            .run(async move { compute(&sql, &spec, &shard, target, &none).await });
        Ok(run.await??.0)
    }

    fn state(&self, values: EncodedSection, moments: Option<EncodedSection>) -> Result<LiveState> {
        let parse = |section: EncodedSection| {
            let name = self.followed.key.tag.as_str();
            let parsed = TagSection::parse(section.bytes, name);
            parsed.map(Arc::new).map_err(|source| self.misfit(source))
        };
        Ok(LiveState {
            index: self.snapshot.index,
            values: parse(values)?,
            moments: moments.map(parse).transpose()?,
        })
    }

    fn spec(&self, part: TagPart, only: Option<Arc<[OneId]>>) -> Result<TagSpec> {
        let Followed {
            key, kind, base, ..
        } = self.followed.as_ref();
        Ok(TagSpec {
            name: key.tag.clone(),
            kind: match part {
                TagPart::Moments => TagKind::Timestamp,
                TagPart::Values | TagPart::Live => *kind,
            },
            sql: base.sql.clone(),
            zone: time::zone(&base.zone)?,
            timeout: None,
            part,
            only,
        })
    }

    fn shard(&self, table: TableAt) -> Result<ShardAt> {
        let alive = self.snapshot.state.people.at(self.snapshot.index)?;
        Ok(ShardAt {
            shard: self.snapshot.shard,
            // The SQL of a live tag reads no clock.
            as_of: AsOf(0),
            tables: vec![table],
            people: Arc::new(EnginePeople::new(alive, Vec::new())),
        })
    }

    fn misfit(&self, source: section::Error) -> run_tags::Error {
        run_tags::Error::Values {
            tag: self.followed.key.tag.clone(),
            source,
        }
    }
}

/// The section with other values; `None` where it has to be written as a whole.
fn update(
    section: &TagSection,
    ordinals: Ordinal,
    mut values: Values,
    parts: Values,
    joining: Joining,
) -> Result<Option<EncodedSection>, section::Error> {
    let Some(mut update) = SectionUpdate::new(section, ordinals)? else {
        return Ok(None);
    };
    for (ordinal, part) in parts {
        while let Some(entry) = values.first_entry().filter(|entry| *entry.key() < ordinal) {
            let (ordinal, value) = entry.remove_entry();
            update.set(ordinal, value)?;
        }
        update.join(ordinal, &part, joining)?;
    }
    for (ordinal, value) in values {
        update.set(ordinal, value)?;
    }
    update.finish().map(Some)
}
