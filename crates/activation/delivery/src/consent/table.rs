//! The task that sweeps the bound columns, and shows the record in the table of consent.
//!
//! The table is a copy for audiences and SQL. Its position is stored with its rows, so after a
//! restore or a failover everything that has changed since is written again.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tagma_core::{catalog::CONSENT_LEVEL, time::MICROS_PER_SECOND};
use tokio::time::{Instant, sleep};

use super::{ConsentColumn, Record, Scope, sweep::hash_of};
use crate::{Engine, Result, job::CHECK_INTERVAL, storage::AddressHash};

/// The pause after a pass is this many times as long as the pass, so that a stream of rows does not
/// keep the shards busy.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_secs(60);
const KEYS_PER_WRITE: usize = 20_000;
/// A change can be stamped this long before it is applied.
const STAMP_LAG: i64 = 2 * MICROS_PER_SECOND;

/// The table has all changes before `time`, as judged by the bindings with this hash.
#[derive(Clone, Copy, Default)]
struct Position {
    time: i64,
    bindings: u64,
}

impl Position {
    fn parse(text: &str) -> Option<Self> {
        let (time, bindings) = text.split_once('@')?;
        Some(Self {
            time: time.parse().ok()?,
            bindings: bindings.parse().ok()?,
        })
    }

    fn to_text(self) -> String {
        format!("{}@{}", self.time, self.bindings)
    }
}

/// Runs until it is aborted.
pub(crate) async fn run(engine: Arc<Engine>) {
    let mut position = None;
    let mut checked = BTreeMap::new();
    let mut pause = CHECK_INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let mut recorded = engine.record_column_refusals(None).await;
        if recorded.is_ok() {
            recorded = engine.assign_kept_refusals(&mut checked).await;
        }
        pause = (started.elapsed() * PAUSE_FACTOR).clamp(CHECK_INTERVAL, PAUSE_MAX);
        let result = recorded.and(publish(&engine, &mut position).await);
        engine.note_step("record of consent", result.as_ref().err());
    }
}

/// `position` is `None` unless the table is open.
async fn publish(engine: &Engine, position: &mut Option<Position>) -> Result<()> {
    let host = &*engine.host;
    let catalog = host.node().catalog();
    // The repair after an undo removes people, to whom no row may be attached meanwhile.
    if host.feature_level() < CONSENT_LEVEL || !catalog.pending_undos.is_empty() {
        return Ok(());
    }
    let new = Position {
        time: host.now(),
        bindings: hash_of(&ConsentColumn::bound(&catalog)?),
    };
    let mut records = Vec::new();
    for scope in engine.column_scopes()? {
        records.push((engine.consent_record(&scope.name).await?, scope));
    }
    let recorded = engine.consent_scopes();
    for channel in engine.list_channels()? {
        let scope = Scope::of_channel(&channel.document);
        if recorded.contains(&scope.name) {
            records.push((engine.consent_record(&scope.name).await?, scope));
        }
    }
    records.retain(|(record, scope)| !scope.is_channel || !record.log.values().is_empty());
    if records.is_empty() {
        return Ok(());
    }
    let is_open = position.is_some();
    let old = match position.take() {
        Some(old) => old,
        None => Position::parse(&host.consent().open_table().await?).unwrap_or_default(),
    };
    let mut has_written = old.bindings != new.bindings;
    for (record, scope) in &records {
        if !scope.is_channel && old.bindings != new.bindings {
            record.add_unpublished(record.keys(|_| true));
        } else if !is_open {
            record.add_unpublished(record.keys(|one| one.changed >= old.time - STAMP_LAG));
        }
        let keys = Vec::from_iter(record.take_unpublished());
        for keys in keys.chunks(KEYS_PER_WRITE) {
            write(engine, record, scope, keys, old).await?;
            has_written = true;
        }
    }
    if has_written {
        host.consent().write_table(&[], &new.to_text()).await?;
    }
    *position = Some(if has_written { new } else { old });
    Ok(())
}

async fn write(
    engine: &Engine,
    record: &Record,
    scope: &Scope,
    keys: &[AddressHash],
    position: Position,
) -> Result<()> {
    let mut rows = Vec::new();
    for key in keys {
        let found = record.read(*key, |one| one.person.zip(Some(scope.views(*key, one))));
        if let Some((person, views)) = found.flatten() {
            rows.extend(views.into_iter().map(|view| (person, view)));
        }
    }
    let table = engine.host.consent();
    table.write_table(&rows, &position.to_text()).await
}
