//! Data retention: the cluster's settings, and the cutoffs of tables with a maximum age (ADR 104).

use serde::{Deserialize, Serialize};

use super::{
    command::ApplyDocuments,
    grace_period::{GRACE_PERIOD_LEVEL, GracePeriod},
    history::History,
    outcome::Refusal,
    records::Record,
    state::{Catalog, LoadInfo},
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, RowSeq},
    message,
    row_changes::{CutoffMove, RowCutoff},
    schema::{MaxAge, Name, TableSchema},
    time::{Zone, zone},
};

/// The key of the record with the [`RetentionSettings`].
pub const RETENTION_KEY: &str = "privacy/retention";

/// How long data other than the rows of declared tables is kept. A limit of `None` means for ever.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RetentionSettings {
    /// The expiry of anonymous people.
    pub anonymous: Option<AnonymousExpiry>,
    /// The maximum age of finished deliveries and campaigns, with their ledgers.
    pub deliveries: Option<MaxAge>,
    /// The maximum age of closed staff tasks.
    pub tasks: Option<MaxAge>,
    /// The maximum age of the rows of the outcomes table.
    pub outcomes: Option<MaxAge>,
    /// How long expired rows and deleted tables can be restored, in microseconds. `None`: a day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grace_us: Option<i64>,
}

/// Which anonymous people are erased.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnonymousExpiry {
    /// A person is anonymous if all of their identifiers are of these types.
    pub identifier_types: Vec<Name>,
    /// How long after the arrival of their last row an anonymous person is erased.
    pub max_age: MaxAge,
}

impl RetentionSettings {
    /// The settings in the record under [`RETENTION_KEY`]. Without a readable one, nothing expires.
    pub fn of(record: Option<&Record>) -> Self {
        let read = record.and_then(|record| serde_json::from_str(&record.body).ok());
        read.unwrap_or_default()
    }

    /// The settings as the JSON body of their record.
    pub fn to_body(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

impl Catalog {
    /// The current retention settings.
    pub fn retention(&self) -> RetentionSettings {
        RetentionSettings::of(self.records.get(RETENTION_KEY))
    }

    /// The maximum age of a table's rows.
    pub fn max_age_of(&self, table: &TableSchema) -> Option<MaxAge> {
        if self.outcomes_table.as_ref() == Some(&table.name) {
            return self.retention().outcomes;
        }
        table.max_age
    }

    /// The index of the last entry that moved a table's expiry cutoff; 0 if there is none.
    pub fn last_expiry(&self) -> LogIndex {
        let indexes = self.row_cutoffs.values().map(|cutoff| cutoff.index);
        indexes.max().unwrap_or_default()
    }

    /// The new expiry cutoffs that are due at `now_us`, once the tables `defined` are applied. The
    /// expired rows of the `purged` tables lose their grace period.
    pub fn due_cutoffs(
        &self,
        defined: &[TableSchema],
        purged: &[Name],
        now_us: i64,
    ) -> Vec<(Name, RowCutoff)> {
        let period = self.grace_period();
        let defined = &self.with_inheritance(defined);
        let current = self.tables.values().filter_map(History::current);
        let others = current.filter(|table| defined.iter().all(|new| new.name != table.name));
        let (none, mut due) = (RowCutoff::default(), Vec::new());
        for table in others.chain(defined) {
            let max_age = self.max_age_of(table);
            let cutoff = self.row_cutoffs.get(&table.name).unwrap_or(&none);
            let gains_time = cutoff.max_age.is_some() && cutoff.column != table.time;
            let is_purged = purged.contains(&table.name);
            let grace = GracePeriod {
                length_us: if is_purged { 0 } else { period.length_us },
                ..period
            };
            let ends_grace = cutoff.grace_left_us(grace) == Some(0);
            let is_ahead = cutoff.follows_clock && cutoff.is_ahead_of(now_us);
            if !gains_time && !ends_grace && !is_ahead && !cutoff.is_due(max_age, now_us) {
                continue;
            }
            let default = self.cluster.as_ref().map(|cluster| &cluster.zone);
            let name = table.timezone.as_ref().or(default);
            let at = CutoffMove {
                now_us,
                zone: name.and_then(|name| zone(name).ok()).unwrap_or(Zone::UTC),
                arrived_before: max_age.map_or(0, |age| self.arrived_before(now_us - age.micros())),
                end_seq: RowSeq::end_of(self.applied).0,
            };
            let mut moved = cutoff.moved_with_grace(table, max_age, at, grace);
            moved.follows_clock = self.level >= GRACE_PERIOD_LEVEL;
            due.push((table.name.clone(), moved));
        }
        due
    }

    pub(super) fn move_cutoffs(&mut self, index: LogIndex, documents: &ApplyDocuments) {
        for (table, cutoff) in &documents.cutoffs {
            let mut cutoff = cutoff.clone();
            cutoff.index = index;
            self.row_cutoffs.insert(table.clone(), cutoff);
        }
        // This needs all new cutoffs, because a child table's statistics depend on its parent's.
        for (table, _) in &documents.cutoffs {
            self.clear_expired_load_values(table);
        }
    }

    /// Rejects a new time column for a table whose rows have expired by their arrival: they would
    /// return until shards have removed them.
    pub(super) fn check_cutoff_column(&self, new: &TableSchema) -> Result<(), Refusal> {
        let cutoff = self.row_cutoffs.get(&new.name);
        if cutoff.is_none_or(|cutoff| cutoff.column == new.time || cutoff.arrived_before == 0) {
            return Ok(());
        }
        let message = message!(
            "time_after_expiry",
            "table `{table}` cannot get a time column, because its rows have started to expire by \
             their arrival: load the data into a new table",
            table = new.name
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// Rejects the undo of a finished load that is older than its table's maximum age. For expired
    /// rows, shards no longer know which identity links only that load made.
    pub(super) fn check_not_expired(&self, number: u64, load: &LoadInfo) -> Result<(), Refusal> {
        let first = load.rows_at.as_ref().and_then(|rows| rows.front());
        let both = first.zip(self.row_cutoffs.get(&load.table).map(RowCutoff::removable));
        if !load.finished || both.is_none_or(|((seq, _), cutoff)| *seq >= cutoff.arrived_before) {
            return Ok(());
        }
        let message = message!(
            "load_expired",
            "load {number} ({file}) cannot be undone: it is older than the maximum age of table \
             `{table}`",
            number,
            file = load.file,
            table = load.table
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }
}
