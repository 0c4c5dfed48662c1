//! Gets rows into the outcomes table exactly once.
//!
//! A producer commits an `outbox/…` record together with its own state. One task writes the
//! records' rows in the order of their commits. The host stores the last record's position with
//! the rows, so that after a crash the task knows which records only remain to be deleted.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, OneId,
    catalog::{Expected, Record, RecordChange},
};

use crate::{Engine, Error, Host, OutcomeRow, Result, codec};

pub(crate) const PREFIX: &str = "outbox/";
const RECORD_ROWS_MAX: usize = 50_000;
const WRITE_RECORDS_MAX: usize = 256;
/// A write with this many rows gets no further record. A row takes several hundred bytes in it.
const WRITE_ROWS: usize = RECORD_ROWS_MAX / 2;
const FLUSH_TIMEOUT: Duration = Duration::from_secs(20);
const FLUSH_POLL: Duration = Duration::from_millis(5);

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

    /// Commits rows to the outbox, and waits until they are in the outcomes table.
    #[tagma_macros::boxed]
    pub async fn add_outcomes(&self, rows: &[OutcomeRow]) -> Result<()> {
        self.host.commit(self.stage_outcomes(rows).await?).await?;
        self.flush_outcomes().await
    }

    /// Waits until the rows that are in the outbox now are in the outcomes table.
    #[tagma_macros::boxed]
    pub async fn flush_outcomes(&self) -> Result<()> {
        let waiting = self.host.records(PREFIX);
        let deadline = tokio::time::Instant::now() + FLUSH_TIMEOUT;
        while waiting.iter().any(|one| self.host.record(&one.0).is_some()) {
            if tokio::time::Instant::now() > deadline {
                let message = "outcome rows cannot be written now: try again";
                return Err(Error::new(ErrorKind::Unavailable, message));
            }
            self.outbox_wake.notify_one();
            tokio::time::sleep(FLUSH_POLL).await;
        }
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
