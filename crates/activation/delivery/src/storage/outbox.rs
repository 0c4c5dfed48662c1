//! Gets rows into the outcomes table exactly once.
//!
//! A producer commits an `outbox/…` record together with its own state. One task writes the
//! records' rows in the order of their commits. The host stores the last record's position with
//! the rows, so that after a crash the task knows which records only remain to be deleted.

use std::{collections::HashSet, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex, OneId,
    catalog::{Expected, Record, RecordChange},
};

use crate::{Engine, Host, OutcomeRow, Result, codec};

pub(crate) const PREFIX: &str = "outbox/";
const RECORD_ROWS_MAX: usize = 50_000;
const WRITE_RECORDS_MAX: usize = 256;
/// A write with this many rows gets no further record. A row takes several hundred bytes in it.
const WRITE_ROWS: usize = RECORD_ROWS_MAX / 2;
/// The records whose body lists a key for each row.
const KEYED_PREFIX: &str = "outbox/keyed-";
/// This record changes with every keyed record that is added.
const KEYED_FENCE: &str = "outbox-fence";

/// The keys of the rows that [`Engine::add_keyed_outcomes`] has added, and that the outcomes table
/// may still lack.
#[derive(Debug, Default)]
pub struct QueuedOutcomes {
    /// The keys.
    pub keys: HashSet<u64>,
    /// The last entry that added keyed rows. `None`: there was none.
    pub revision: Option<LogIndex>,
}

/// Rows that differ only in their person.
#[derive(Serialize, Deserialize)]
pub(crate) struct RowGroup {
    pub(crate) row: OutcomeRow,
    pub(crate) people: Vec<OneId>,
}

/// Stores rows, and returns the changes that put them in the outbox.
pub(crate) async fn stage(host: &dyn Host, groups: Vec<RowGroup>) -> Result<Vec<RecordChange>> {
    let mut parts: Vec<(usize, Vec<RowGroup>)> = Vec::new();
    for RowGroup { row, people } in groups {
        for people in people.chunks(RECORD_ROWS_MAX) {
            let group = RowGroup {
                row: row.clone(),
                people: people.to_vec(),
            };
            match parts.last_mut() {
                Some((rows, part)) if *rows + people.len() <= RECORD_ROWS_MAX => {
                    *rows += people.len();
                    part.push(group);
                }
                _ => parts.push((people.len(), vec![group])),
            }
        }
    }
    let nonce: u64 = rand::random();
    let mut changes = Vec::new();
    for (index, (rows, part)) in parts.iter().enumerate() {
        let object = host.put(codec::encode(part)).await?;
        let key = format!("{PREFIX}{nonce:016x}-{index:06}");
        changes.push(codec::put_record(key, Expected::Any, rows, vec![object]));
    }
    Ok(changes)
}

impl Engine {
    /// The changes that add rows to the outcomes table. Commit them at most once.
    #[tagma_macros::boxed]
    pub async fn stage_outcomes(&self, rows: &[OutcomeRow]) -> Result<Vec<RecordChange>> {
        let mut groups: Vec<RowGroup> = Vec::new();
        for row in rows {
            let oneid = row.oneid;
            match groups.last_mut() {
                Some(last)
                    if *row
                        == (OutcomeRow {
                            oneid,
                            ..last.row.clone()
                        }) =>
                {
                    last.people.push(oneid);
                }
                _ => groups.push(RowGroup {
                    row: row.clone(),
                    people: vec![oneid],
                }),
            }
        }
        stage(&*self.host, groups).await
    }

    /// Call it before reading the outcomes table: each keyed row is then in one of the two.
    pub fn queued_outcomes(&self) -> Result<QueuedOutcomes> {
        let revision = self.host.record(KEYED_FENCE).map(|fence| fence.revision);
        let mut keys = HashSet::new();
        for (_, record) in self.host.records(KEYED_PREFIX) {
            keys.extend(codec::from_record::<Vec<u64>>(&record)?);
        }
        Ok(QueuedOutcomes { keys, revision })
    }

    /// Commits rows to the outbox, with the keys by which their producer recognizes repeats. Fails
    /// with Conflict if keyed rows were added after [`QueuedOutcomes::revision`], as by a commit
    /// that had timed out.
    #[tagma_macros::boxed]
    pub async fn add_keyed_outcomes(
        &self,
        rows: &[OutcomeRow],
        keys: &[u64],
        revision: Option<LogIndex>,
    ) -> Result<()> {
        let groups = Vec::from_iter(rows.iter().map(|row| RowGroup {
            row: row.clone(),
            people: vec![row.oneid],
        }));
        let object = self.host.put(codec::encode(&groups)).await?;
        let key = format!("{KEYED_PREFIX}{}", revision.unwrap_or_default().0);
        let expected = revision.map_or(Expected::Absent, Expected::Revision);
        let changes = vec![
            RecordChange::put(KEYED_FENCE, expected, "{}".to_owned()),
            codec::put_record(key, Expected::Any, &keys, vec![object]),
        ];
        self.host.commit(changes).await?;
        self.outbox_wake.notify_one();
        Ok(())
    }
}

/// Empties the outbox whenever it has records. Never returns.
pub(crate) async fn run(engine: Arc<Engine>) {
    let pause = Duration::from_secs(1);
    let mut position = None;
    loop {
        let drained = drain(&*engine.host, &mut position).await;
        engine.note_step("outcome rows", drained.as_ref().err());
        match drained {
            Ok(true) => tokio::task::yield_now().await,
            Ok(false) => drop(tokio::time::timeout(pause, engine.outbox_wake.notified()).await),
            Err(error) => {
                tracing::warn!(%error, "cannot write outcome rows; retrying");
                tokio::time::sleep(pause).await;
            }
        }
    }
}

/// Writes and deletes the oldest records. Returns whether there were any.
async fn drain(host: &dyn Host, known_position: &mut Option<String>) -> Result<bool> {
    let position_of = |(key, record): &(String, Record)| format!("{:020} {key}", record.revision.0);
    let mut records = host.records(PREFIX);
    if records.is_empty() {
        return Ok(false);
    }
    records.sort_by_cached_key(position_of);
    // An error leaves the position unknown, so that the next call reads it again.
    let mut position = match known_position.take() {
        Some(position) => position,
        None => host.outcomes_position().await?,
    };
    let (mut rows, mut deletions) = (Vec::new(), Vec::new());
    for entry in records.iter().take(WRITE_RECORDS_MAX) {
        if position_of(entry) > position {
            for object in &entry.1.objects {
                let groups: Vec<RowGroup> = codec::load(host, object).await?;
                rows.extend(groups.iter().flat_map(RowGroup::rows));
            }
            position = position_of(entry);
        }
        deletions.push(codec::delete_record(entry.0.clone(), Expected::Any));
        if rows.len() >= WRITE_ROWS {
            break;
        }
    }
    if !rows.is_empty() {
        host.write_outcomes(&rows, &position).await?;
    }
    *known_position = Some(position);
    host.commit(deletions).await?;
    Ok(true)
}

impl RowGroup {
    fn rows(&self) -> impl Iterator<Item = OutcomeRow> {
        self.people.iter().map(|&oneid| OutcomeRow {
            oneid,
            ..self.row.clone()
        })
    }
}
