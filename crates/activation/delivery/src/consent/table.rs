//! The task that sweeps the bound columns, and shows the record in the table of consent.
//!
//! The table is a copy for audiences and SQL. Its position is stored with its rows, so after a
//! restore or a failover everything that has changed since is written again.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
    time::Duration,
};

use tagma_core::{
    LogIndex, OneId, ShardId,
    catalog::{CONSENT_LEVEL, Catalog, Expected, RecordChange},
    time::MICROS_PER_SECOND,
};
use tokio::time::{Instant, sleep};

use super::{
    ConsentColumn, RECORD_PREFIX, Record, Scope,
    sweep::{hash_of, unswept_rows},
};
use crate::{Engine, Host, READ_PEOPLE_MAX, Result, job::CHECK_INTERVAL, storage::AddressHash};

/// The pause after a pass is this many times as long as the pass, so that a stream of rows does not
/// keep the shards busy.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_secs(60);
const KEYS_PER_WRITE: usize = 20_000;
/// This record exists while the table lacks more keys than one write has.
const BACKLOG_KEY: &str = "consent-table/backlog";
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

/// Whether the table of consent lacks more than its usual few seconds of statements. It needs only
/// the catalog, so any coordinator can warn of it.
pub fn is_table_behind(catalog: &Catalog) -> bool {
    let columns = ConsentColumn::bound(catalog).unwrap_or_default();
    let is_unswept = |column: &ConsentColumn| unswept_rows(catalog, column) > KEYS_PER_WRITE as u64;
    catalog.records.contains_key(BACKLOG_KEY) || columns.iter().any(is_unswept)
}

async fn set_backlog(host: &dyn Host, has_backlog: bool) -> Result<()> {
    if host.record(BACKLOG_KEY).is_some() == has_backlog {
        return Ok(());
    }
    let change = if has_backlog {
        RecordChange::put(BACKLOG_KEY, Expected::Any, "{}".to_owned())
    } else {
        RecordChange::delete(BACKLOG_KEY, Expected::Any)
    };
    host.commit(vec![change]).await.map(drop)
}

/// Runs until it is aborted.
pub(crate) async fn run(engine: Arc<Engine>) {
    // A pass over all people takes long, and so can the pause after it. The table waits for
    // neither.
    tokio::join!(
        keep_sweeping(&engine),
        keep_assigning(&engine),
        keep_publishing(&engine)
    );
}

async fn keep_sweeping(engine: &Engine) {
    let mut checked = BTreeMap::new();
    let mut pause = CHECK_INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let mut result = engine.record_column_refusals(None).await;
        if result.is_ok() {
            result = engine.assign_kept_refusals(&mut checked).await;
        }
        pause = (started.elapsed() * PAUSE_FACTOR).clamp(CHECK_INTERVAL, PAUSE_MAX);
        engine.note_step("record of consent", result.as_ref().err());
    }
}

async fn keep_assigning(engine: &Engine) {
    let mut searched = OwnerSearch::default();
    let mut pause = CHECK_INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let result = searched.advance(engine).await;
        // No send depends on this search, so its pause has no maximum.
        pause = (started.elapsed() * PAUSE_FACTOR).max(CHECK_INTERVAL);
        engine.note_step("people of opt-outs", result.as_ref().err());
    }
}

/// Finds the people of opt-outs whose address identified no person when it refused. A row of the
/// table needs a person, and the record has only hashes, so it reads the people's addresses.
#[derive(Default)]
struct OwnerSearch {
    /// The revisions of the records when the last search began.
    version: Vec<LogIndex>,
    /// The number of opt-outs without a person after the last search.
    unowned: usize,
    /// The number of OneIDs of each shard that it has read.
    sizes: BTreeMap<ShardId, u32>,
}

impl OwnerSearch {
    async fn advance(&mut self, engine: &Engine) -> Result<()> {
        let sizes = BTreeMap::from_iter(engine.host.consent().shard_sizes());
        let records = engine.host.records(RECORD_PREFIX);
        let version = Vec::from_iter(records.iter().map(|(_, record)| record.revision));
        if version == self.version && sizes == self.sizes {
            return Ok(());
        }
        let unowned = unowned_opt_outs(engine).await?;
        if unowned.len() > self.unowned {
            self.sizes.clear();
        } else if unowned.is_empty() {
            self.sizes.clone_from(&sizes);
        }
        for (&shard, &size) in &sizes {
            let first = self.sizes.get(&shard).copied().unwrap_or_default();
            for start in (first..size).step_by(READ_PEOPLE_MAX) {
                let ordinals = (start..size).take(READ_PEOPLE_MAX);
                let people = Vec::from_iter(ordinals.map(|ordinal| OneId::new(shard, ordinal)));
                // Reading a person's addresses assigns their opt-outs.
                engine.opted_out_anywhere(&people, true).await?;
            }
        }
        // Those that have arrived during the search need another one.
        let remaining = unowned_opt_outs(engine).await?;
        self.unowned = remaining.intersection(&unowned).count();
        self.version = version;
        self.sizes = sizes;
        Ok(())
    }
}

/// The keys of the channels' opt-outs that are in effect and belong to no known person.
async fn unowned_opt_outs(engine: &Engine) -> Result<HashSet<AddressHash>> {
    let mut keys = HashSet::new();
    let mut scopes = engine.consent_scopes();
    scopes.retain(|scope| !scope.contains('.'));
    for scope in scopes {
        let record = engine.consent_record(&scope).await?;
        keys.extend(record.keys(|one| one.person.is_none() && one.sources().next().is_some()));
    }
    Ok(keys)
}

async fn keep_publishing(engine: &Engine) {
    let mut position = None;
    loop {
        sleep(CHECK_INTERVAL).await;
        let result = publish(engine, &mut position).await;
        engine.note_step("table of consent", result.as_ref().err());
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
        bindings: hash_of(&ConsentColumn::enforced(&catalog)?),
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
        let mut keys = Vec::from_iter(record.take_unpublished());
        if keys.len() > KEYS_PER_WRITE {
            set_backlog(host, true).await?;
        }
        // In the order of hashes, every write would read and change all chunks of all shards.
        keys.sort_by_cached_key(|key| record.read(*key, |history| history.person));
        for keys in keys.chunks(KEYS_PER_WRITE) {
            write(engine, record, scope, keys, old).await?;
            has_written = true;
        }
    }
    if has_written {
        host.consent().write_table(&[], &new.to_text()).await?;
    }
    *position = Some(if has_written { new } else { old });
    // The next pass finds what has arrived during a long one.
    if records
        .iter()
        .all(|(record, _)| record.unpublished_count() <= KEYS_PER_WRITE)
    {
        set_backlog(host, false).await?;
    }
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
