//! The task that sweeps the bound columns, and shows the record in the table of consent.
//!
//! The table is a copy for audiences and SQL. Its position is stored with its rows, so after a
//! restore or a failover everything that has changed since is written again.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use tagma_core::{
    LogIndex, OneId, ShardId,
    catalog::{Catalog, Expected, RecordChange},
    time::MICROS_PER_SECOND,
};
use tokio::time::{Instant, sleep};

use super::{
    Choice, ConsentColumn, ConsentRules, Contact, Record, Statement, Subject,
    sweep::{all_oneids, hash_of, unswept_rows},
};
use crate::{Engine, Host, READ_PEOPLE_MAX, Result, job::CHECK_INTERVAL, storage::AddressHash};

/// The pause after a pass is this many times as long as the pass, so that a stream of rows does not
/// keep the shards busy.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_secs(60);
const PEOPLE_PER_WRITE: usize = 20_000;
/// This record exists while the table lacks more people than one write has.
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
    let is_unswept =
        |column: &ConsentColumn| unswept_rows(catalog, column) > PEOPLE_PER_WRITE as u64;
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
        keep_searching(&engine),
        keep_publishing(&engine)
    );
}

async fn keep_sweeping(engine: &Engine) {
    let mut pause = CHECK_INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let result = engine.record_column_refusals(None).await;
        pause = (started.elapsed() * PAUSE_FACTOR).clamp(CHECK_INTERVAL, PAUSE_MAX);
        engine.note_step("record of consent", result.as_ref().err());
    }
}

async fn keep_searching(engine: &Engine) {
    let mut search = PeopleSearch::default();
    let mut pause = CHECK_INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let result = search.advance(engine).await;
        // No send depends on this search, so its pause has no maximum.
        pause = (started.elapsed() * PAUSE_FACTOR).max(CHECK_INTERVAL);
        engine.note_step("people of opt-outs", result.as_ref().err());
    }
}

/// Follows the people of statements through loads, merges and splits.
#[derive(Default)]
struct PeopleSearch {
    /// The record's number of unowned statements when the last search began.
    unowned: u64,
    /// The number of OneIDs of each shard that it has read.
    sizes: BTreeMap<ShardId, u32>,
    last_move: LogIndex,
    /// The number of aliases that each merged person of a statement had then.
    merged: BTreeMap<OneId, usize>,
}

impl PeopleSearch {
    /// Finds the people of statements that have none, or whose person an undo or a restore has
    /// removed. The record has only hashes, so it reads the people's addresses and accounts.
    async fn advance(&mut self, engine: &Engine) -> Result<()> {
        let host = &*engine.host;
        let record = engine.consent_record().await?;
        self.follow_merges(&record).await?;
        let sizes = BTreeMap::from_iter(host.consent().shard_sizes());
        let unowned = record.changes.lock().unowned;
        if unowned != self.unowned {
            self.sizes.clear();
            self.unowned = unowned;
        }
        if sizes != self.sizes && may_lack_people(&record) {
            for oneids in all_oneids(host, &self.sizes, READ_PEOPLE_MAX) {
                let people = engine.existing_people("", &oneids).await?;
                let rules = engine.consent_rules(Contact::anywhere(true)).await?;
                let mut subjects = engine.subjects(&rules, &people).await?;
                rules.assign(&mut subjects).await?;
            }
        }
        self.sizes = sizes;
        Ok(())
    }

    /// Has the table judge the statements of merged and split people again.
    async fn follow_merges(&mut self, record: &Record) -> Result<()> {
        let last_move = record.host.consent().last_move();
        if last_move == self.last_move {
            return Ok(());
        }
        let people = Vec::from_iter(record.log.values().people());
        for people in people.chunks(READ_PEOPLE_MAX) {
            for (person, aliases) in people.iter().zip(record.host.aliases(people).await?) {
                if self.merged.get(person).copied().unwrap_or(0) != aliases.len() {
                    self.merged.insert(*person, aliases.len());
                    let keys = record.log.values().keys_of(*person);
                    record.changes.lock().unpublished.extend(keys);
                }
            }
        }
        self.last_move = last_move;
        Ok(())
    }
}

fn may_lack_people(record: &Record) -> bool {
    let histories = record.log.values();
    let has_lost_people = record.host.last_undo().is_some()
        || record
            .host
            .node()
            .catalog()
            .provenance()
            .backed_up_at
            .is_some()
        || histories.kinds().any(|one| one.is_undone);
    let is_unknown = |person: Option<OneId>| has_lost_people || person.is_none();
    let mut keys = histories.keys_with(Statement::needs_person, is_unknown);
    keys.next().is_some()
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
    if !catalog.pending_undos.is_empty() {
        return Ok(());
    }
    let rules = engine.consent_rules(Contact::anywhere(true)).await?;
    let record = &rules.record;
    let refuses = |one: &Statement| one.choice == Choice::Refused;
    if rules.columns.is_empty() && !record.log.values().kinds().any(refuses) {
        return Ok(());
    }
    let new = Position {
        time: host.now(),
        bindings: hash_of(host, &rules.columns),
    };
    let is_open = position.is_some();
    let old = match position.take() {
        Some(old) => old,
        None => Position::parse(&host.consent().open_table().await?).unwrap_or_default(),
    };
    let has_new_bindings = old.bindings != new.bindings;
    let mut keys = Vec::from_iter(std::mem::take(&mut record.changes.lock().unpublished));
    if has_new_bindings || !is_open {
        let since_s = (old.time - STAMP_LAG) / MICROS_PER_SECOND;
        let histories = record.log.values();
        let is_due = |key: &AddressHash| {
            has_new_bindings
                || histories
                    .get(*key)
                    .is_some_and(|it| it.changed_s >= since_s)
        };
        let owned = histories.keys_with(|_| true, |person| person.is_some());
        keys.extend(owned.filter(is_due));
    }
    let statements = keys.into_iter().flat_map(|key| record.get(key));
    // In the order of hashes, every write would read and change all chunks of all shards.
    let people = Vec::from_iter(BTreeSet::from_iter(statements.filter_map(|one| one.person)));
    if people.len() > PEOPLE_PER_WRITE {
        set_backlog(host, true).await?;
    }
    for people in people.chunks(PEOPLE_PER_WRITE) {
        write(engine, &rules, people, old).await?;
    }
    let has_written = has_new_bindings || !people.is_empty();
    if has_written {
        host.consent().write_table(&[], &new.to_text()).await?;
    }
    *position = Some(if has_written { new } else { old });
    // The next pass finds what has arrived during a long one.
    if record.changes.lock().unpublished.len() <= PEOPLE_PER_WRITE {
        set_backlog(host, false).await?;
    }
    Ok(())
}

async fn write(
    engine: &Engine,
    rules: &ConsentRules,
    people: &[OneId],
    position: Position,
) -> Result<()> {
    let host = &*engine.host;
    let aliases = host.aliases(people).await?;
    let subjects = people.iter().zip(&aliases);
    let mut subjects = Vec::from_iter(subjects.map(|(one, others)| Subject::new(*one, others)));
    if rules.columns.len() > 1 || aliases.iter().any(|others| !others.is_empty()) {
        // This records the agreements of their other columns and accounts. A deleted column still
        // has its history.
        let _standings = rules.standings(&mut subjects).await.ok();
    }
    let mut rows = BTreeMap::new();
    for subject in &subjects {
        let standing = rules.standing(subject);
        for said in standing.shown().filter(|one| one.is_own) {
            let view = standing.view(said);
            let row = said.statement.person.map(|person| (person, view.clone()));
            rows.extend(row.map(|row| ((view.account, view.position), row)));
        }
    }
    let rows = Vec::from_iter(rows.into_values());
    host.consent().write_table(&rows, &position.to_text()).await
}
