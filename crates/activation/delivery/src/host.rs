//! What deliveries and campaigns need from the cluster: records, objects and people.
//!
//! Times are microseconds since the Unix epoch. An `author` is a user name, or empty if
//! authentication is off. A read runs with the author's current permissions, clearance and row
//! scope, and fails with `PermissionDenied` once the author may no longer deliver.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use serde::{Deserialize, Serialize};
use tagma_channels::{Channel, ChannelError, StoredSecrets};
use tagma_core::{
    LogIndex, Message, OneId, Value,
    catalog::{ObjectRef, Purpose, Record, RecordChange},
    schema::ValueLabel,
    time::{Zone, zone},
};
use tagma_host::Node;

use crate::{
    ErasedPeople, Result, RowOrigin, RowState, TiedRow,
    consent::{ConsentHost, Medium},
    spec::Goal,
};

/// The name of the user with whose permissions a read runs.
pub type Author = String;

/// Maximum number of people in one call of [`Host::read`] or [`Host::aliases`].
pub const READ_PEOPLE_MAX: usize = 50_000;

/// A value to read for each person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Field {
    /// A tag, as the author may see it.
    Tag(String),
    /// Whether the person is in a segment expression, as a `Value::Bool`.
    Condition(String),
    /// A tag's name, or `table.column` for the newest non-null value. It is unmasked and needs no
    /// clearance, because it never reaches the author.
    Address(String),
    /// Like `Address`, but a `Value::Set` of the column's values in all of the person's rows,
    /// including replaced ones. For a tag: the same for the column that it copies, if there is
    /// one, and otherwise its value. This is how an opt-out wins in a merge.
    AllAddresses(String),
}

/// A person and the values of the requested fields, in their order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// The person's current OneID: the survivor, after a merge.
    pub oneid: OneId,
    /// One value per field; `Value::Null` if there is none.
    pub values: Vec<Value>,
}

/// A row of the outcomes table. Empty text is stored as null.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OutcomeRow {
    /// The person; may have been merged or deleted since.
    pub oneid: OneId,
    /// When the event happened.
    pub time: i64,
    /// The name of an [`crate::Outcome`], or an event of a campaign or a task.
    pub event: String,
    /// Reason code of the outcome.
    pub reason: String,
    /// ID of the delivery.
    pub delivery: String,
    /// Name of the campaign.
    pub campaign: String,
    /// The campaign's step, from 1.
    pub step: Option<u32>,
    /// Name of the channel.
    pub channel: String,
    /// Name of the variant.
    pub variant: String,
    /// Value of the layer tag.
    pub layer: String,
    /// Whether the channel sends nothing to real people.
    pub simulated: bool,
    /// An amount, such as revenue.
    pub value: Option<f64>,
}

impl OutcomeRow {
    /// A row whose other columns are empty.
    pub fn new(oneid: OneId, time: i64, event: &str) -> Self {
        Self {
            oneid,
            time,
            event: event.to_owned(),
            reason: String::new(),
            delivery: String::new(),
            campaign: String::new(),
            step: None,
            channel: String::new(),
            variant: String::new(),
            layer: String::new(),
            simulated: false,
            value: None,
        }
    }
}

/// A row that can count as a conversion.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct GoalRow {
    /// The person's current OneID.
    pub oneid: OneId,
    /// The row's timestamp. For a date, the latest time at which the event can have happened: when
    /// the row arrived, but within its day.
    pub time: i64,
    /// The row's timestamp, or the start of its day.
    pub earliest: i64,
    /// The goal's value, or 0.
    pub value: f64,
    /// The amount paid for a line of a business event, or 0.
    pub paid: f64,
    /// `paid` minus the line's refunds.
    pub net: f64,
    /// Whether this is a refund that names no order. It reduces revenue, but is no conversion.
    pub is_refund: bool,
}

/// Maximum number of rows that one call of [`Host::new_events`] returns.
pub const NEW_EVENTS_MAX: usize = 100_000;

/// Events, and what to read of each: the rows of an `events` table, or the versions with which
/// the rows of a `keyed` table start to match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EventQuery {
    /// The table or the business event.
    pub table: String,
    /// A condition on the row, in the segment language.
    pub filter: Option<String>,
    /// Rows with an earlier [`EventRow::time`] are omitted. `None`: no row is.
    pub since: Option<i64>,
    /// The column to return as [`EventRow::key`].
    pub key: Option<String>,
    /// Further conditions on the row, whose results are returned.
    pub conditions: Vec<String>,
    /// The columns whose values are returned, as the author may see them.
    pub properties: Vec<String>,
    /// Whether [`Host::new_events`] omits a row if its person already had a matching one with the
    /// same time and keys, as after a dump is loaded again.
    pub omits_repeats: bool,
    /// The condition under which [`Host::row_states`] reports a row as cancelled.
    pub cancel: Option<String>,
    /// If set, the statuses of business events take the place of an absent `cancel`, except in the
    /// rows whose status one of these conditions names.
    pub expected: Option<Vec<String>>,
    /// Whether [`Host::events`] returns the matching rows that are in effect, instead of events.
    pub is_current: bool,
}

/// A row that an [`EventQuery`] selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRow {
    /// The person who has the row. During a merge, this can be an alias.
    pub oneid: OneId,
    /// The row's place in the order of arrival.
    pub arrival: i64,
    /// As [`GoalRow::time`]. For a row without a time, when it arrived.
    pub time: i64,
    /// As [`GoalRow::earliest`]. For a row without a time, when it arrived.
    pub earliest: i64,
    /// The value of the key column, or `Value::Null`.
    pub key: Value,
    /// Whether each of the query's conditions holds.
    pub conditions: Vec<bool>,
    /// The value of each of the query's properties.
    pub properties: Vec<Value>,
    /// `None`: the row cannot be followed.
    pub origin: Option<RowOrigin>,
}

/// A change of a manual tag that a campaign makes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TagChange {
    /// The tag's name.
    pub tag: String,
    /// The value, or the elements to add to a set. Empty: the value is removed.
    pub values: Vec<String>,
    /// The time of the change. A change with a later time wins, so a retry overrides none.
    pub time: i64,
    /// The reason that the tag's history shows.
    pub note: String,
    /// The expressions that select the people. They must not be more sensitive than the tag.
    pub reads: Vec<String>,
}

/// Why a wave of entries into a campaign is unusual.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum WaveCause {
    /// A tag or segment has a new definition.
    Redefinition,
    /// A tag was rolled back to an earlier version.
    Rollback,
    /// A load was undone.
    Undo,
    /// There are far more entries than usual.
    Volume,
    /// One load would make an unusual share of all people enter.
    Bulk,
}

impl WaveCause {
    /// The name in the API and in outcome rows.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// An operation that can change the members of an expression although no customer did anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InputChange {
    /// The kind of operation.
    pub cause: WaveCause,
    /// Whether it takes effect together with ordinary changes, as in a later tag run.
    pub is_mixed: bool,
}

/// The part of a batch of entries that one load has caused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadShare {
    /// ID of the load.
    pub load: u64,
    /// The number of entries.
    pub entries: u64,
    /// The maximum number of entries that the load can cause in all batches.
    pub rows: u64,
    /// The load's table.
    pub table: String,
    /// The [`EventRow::arrival`] from which that table's rows belong to the batch.
    pub first_arrival: i64,
}

/// A person who was in a segment just before a load was undone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormerMember {
    /// The current OneID.
    pub oneid: OneId,
    /// The person's merged and removed OneIDs.
    pub other_oneids: Vec<OneId>,
    /// Whether the person is known to have entered the segment with or after that load.
    pub is_from_undone_load: bool,
}

/// What the cluster's identifier types say about addresses.
pub trait AddressRules: Send + Sync {
    /// A phone number in international form.
    fn phone(&self, address: &str) -> Option<String>;

    /// The person who has this phone number or e-mail address as an identifier.
    fn owner(&self, address: &str) -> Option<OneId>;
}

/// A stream of pages.
pub type Pages<T> = BoxStream<'static, Result<Vec<T>>>;

/// The cluster, as the leader of one term sees it.
#[async_trait]
pub trait Host: Send + Sync + 'static {
    /// The clock, records and objects. The provided methods use it with this crate's error type.
    fn node(&self) -> &dyn Node;

    /// The current time.
    fn now(&self) -> i64 {
        self.node().now()
    }

    /// The cluster's time zone.
    fn zone(&self) -> Zone {
        let catalog = self.node().catalog();
        zone(catalog.zone_at(catalog.applied)).unwrap_or(Zone::UTC)
    }

    /// The labels of a tag's values.
    fn value_labels(&self, tag: &str) -> Vec<ValueLabel> {
        let catalog = self.node().catalog();
        catalog
            .tag_at(tag, catalog.applied)
            .map(|tag| tag.values.clone())
            .unwrap_or_default()
    }

    /// Identifies the cluster. A restore from a backup changes the ID, and a recovery keeps it.
    fn cluster_id(&self) -> String;

    /// The feature level of the log, which determines what may be stored.
    fn feature_level(&self) -> u32;

    /// A hash under the cluster's secret key, which a restore keeps.
    fn keyed_hash(&self, domain: &str, bytes: &[u8]) -> [u8; 32];

    /// The URL under which recipients reach the HTTP API, if the operator has set one.
    fn public_url(&self) -> Option<String>;

    /// The same for tracked links, which can have a domain of their own.
    fn link_url(&self) -> Option<String> {
        self.public_url()
    }

    /// Opens a channel within what the operator allows.
    fn open_channel(
        &self,
        kind: &str,
        settings: &serde_json::Map<String, serde_json::Value>,
        stored: StoredSecrets,
    ) -> Result<Arc<dyn Channel>, ChannelError>;

    /// A record. Reads reflect all earlier terms, and every commit that has returned `Ok` or
    /// `Conflict` with everything before it.
    fn record(&self, key: &str) -> Option<Record> {
        self.node().catalog().records.get(key).cloned()
    }

    /// The records whose key starts with `prefix`, sorted by key.
    fn records(&self, prefix: &str) -> Vec<(String, Record)> {
        let catalog = self.node().catalog();
        let found = catalog.records_under(prefix);
        Vec::from_iter(found.map(|(rest, record)| ([prefix, rest].concat(), record.clone())))
    }

    /// As [`Node::change_records`].
    async fn commit(&self, changes: Vec<RecordChange>) -> Result<LogIndex> {
        Ok(self.node().change_records(changes).await?)
    }

    /// Waits until all commits would survive the loss of every node. Must precede a call that
    /// cannot be taken back. A host without an archive returns immediately.
    async fn archive(&self) -> Result<()> {
        Ok(())
    }

    /// As [`Self::archive`], and the committed consent would also survive a restore.
    async fn archive_consent(&self) -> Result<()> {
        self.archive().await
    }

    /// Binds the columns that clearly record consent, and returns why a doubtful one holds the
    /// marketing of `medium`. A host without tables has neither.
    async fn review_consent_columns(&self, _medium: Medium) -> Result<Option<Message>> {
        Ok(None)
    }

    /// As [`Node::put`].
    async fn put(&self, bytes: Bytes) -> Result<ObjectRef> {
        Ok(self.node().put(&bytes).await?)
    }

    /// As [`Node::get`].
    async fn get(&self, object: &ObjectRef) -> Result<Bytes> {
        Ok(self.node().get(object).await?)
    }

    /// The keys of the objects that this term has stored and that still exist.
    async fn stored_objects(&self) -> Result<Vec<String>>;

    /// Deletes those of `keys` that no record names once all earlier commits have been applied.
    /// Returns false if that must wait, because a backup is reading objects.
    async fn delete_unnamed(&self, keys: Vec<String>) -> Result<bool>;

    /// The log index of the last erasure, unless it has been purged.
    fn unpurged_erasure(&self) -> Option<LogIndex>;

    /// The erased people, including those of every erasure that was committed before the call.
    /// Called before every batch: must be cheap.
    async fn erased(&self) -> Result<Arc<dyn ErasedPeople>>;

    /// Those of up to [`READ_PEOPLE_MAX`] `people` who refuse a purpose now.
    async fn refusing(&self, purpose: Purpose, people: &[OneId]) -> Result<HashSet<OneId>>;

    /// The rows of bound columns, and the table of consent.
    fn consent(&self) -> &dyn ConsentHost;

    /// The rules of the current identifier types, if the host has any.
    fn address_rules(&self) -> Option<Box<dyn AddressRules>> {
        None
    }

    /// Changes with the stored refusals of sharing. `None`: there are none.
    fn sharing_revision(&self) -> Option<LogIndex>;

    /// The members of a segment expression, at one snapshot. An invalid expression or field fails
    /// the call itself; the engine drops the stream unread to validate a request.
    async fn scan(&self, author: &str, expr: &str, fields: &[Field]) -> Result<Pages<Person>>;

    /// The current values of `people`, in their order. `None`: deleted, or outside the row scope.
    async fn read(
        &self,
        author: &str,
        people: &[OneId],
        fields: &[Field],
    ) -> Result<Vec<Option<Person>>>;

    /// One `Person` per row of `table` that belongs to a member of `expr`, with the unmasked values
    /// of `columns`.
    async fn rows(
        &self,
        author: &str,
        expr: &str,
        table: &str,
        columns: &[String],
    ) -> Result<Pages<Person>>;

    /// The current OneID of each of `people`. `None`: deleted.
    async fn survivors(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>>;

    /// For each of `people`, all other OneIDs that now mean the same person, including the
    /// survivor. Empty for a person who is not merged. Called before every batch: must be cheap.
    async fn aliases(&self, people: &[OneId]) -> Result<Vec<Vec<OneId>>>;

    /// The goal's rows whose event can have happened in `from..until`. An invalid goal fails the
    /// call itself.
    async fn goal_events(
        &self,
        author: &str,
        goal: &Goal,
        from: i64,
        until: i64,
    ) -> Result<Pages<GoalRow>>;

    /// Whether the goal is a business event with an amount that `author` may see.
    async fn goal_has_amounts(&self, author: &str, goal: &Goal) -> Result<bool>;

    /// The people who entered a standing segment after a position, and the new position. Waits
    /// briefly for a change. Without `after`: nobody, and the current position. Merges do not
    /// count as entering.
    async fn entered(
        &self,
        author: &str,
        segment: &str,
        after: Option<&str>,
    ) -> Result<(Vec<OneId>, String)>;

    /// The first [`NEW_EVENTS_MAX`] rows that arrived after a position, in that order, and the new
    /// position. A row that moves or returns does not arrive again. Without `after`: no rows, and
    /// the current position. Does not wait, and must be cheap while the table is unchanged.
    async fn new_events(
        &self,
        author: &str,
        query: &EventQuery,
        after: Option<&str>,
    ) -> Result<(Vec<EventRow>, String)>;

    /// The current rows that the ascending `people` have, or that anyone has, in no order. An
    /// invalid query fails the call itself.
    async fn events(
        &self,
        author: &str,
        query: &EventQuery,
        people: Option<&[OneId]>,
    ) -> Result<Pages<EventRow>>;

    /// How many rows between two positions [`Self::new_events`] omits because of their age.
    async fn old_events(
        &self,
        _author: &str,
        _query: &EventQuery,
        _between: [&str; 2],
    ) -> Result<u64> {
        Ok(0)
    }

    /// What has become of each of up to [`READ_PEOPLE_MAX`] rows that a query has returned.
    async fn row_states(
        &self,
        _author: &str,
        _query: &EventQuery,
        rows: &[TiedRow],
    ) -> Result<Vec<RowState>> {
        Ok(vec![RowState::Unknown; rows.len()])
    }

    /// The index at which the undo of a load last removed people.
    fn last_undo(&self) -> Option<LogIndex> {
        None
    }

    /// Those of up to [`READ_PEOPLE_MAX`] people who had other OneIDs, which an undo has removed
    /// since the day of `_since`.
    async fn removed_oneids(
        &self,
        _people: &[OneId],
        _since: i64,
    ) -> Result<BTreeMap<OneId, Vec<OneId>>> {
        Ok(BTreeMap::new())
    }

    /// Those of a segment's arrivals after a position whom a load has brought back after an undo.
    /// Loads and undos before `_since` count as history, and so do those that are not readable.
    async fn former_members(
        &self,
        _author: &str,
        _segment: &str,
        _after: &str,
        _people: &[OneId],
        _since: i64,
    ) -> Result<Vec<FormerMember>> {
        Ok(Vec::new())
    }

    /// The load that has the most of the rows with these arrivals.
    fn load_of_rows(&self, _arrivals: &[i64]) -> Option<LoadShare> {
        None
    }

    /// The largest load that can have caused `_entries` new members of an expression after a
    /// position.
    async fn load_of_members(
        &self,
        _expr: &str,
        _after: &str,
        _entries: u64,
    ) -> Result<Option<LoadShare>> {
        Ok(None)
    }

    /// When a table or business event last got rows, if it is overdue: its next load has not come,
    /// or its stream is unusually silent.
    async fn silent_since(&self, _table: &str) -> Result<Option<i64>> {
        Ok(None)
    }

    /// Changes a manual tag of up to [`READ_PEOPLE_MAX`] people, and returns when reads show the
    /// change. After an error it may have been stored. Without people, it only validates.
    async fn set_tag(&self, author: &str, change: &TagChange, people: &[OneId]) -> Result<()>;

    /// A change of what `expr` reads that took effect after a position, and the current position.
    /// Positions are those of [`Self::entered`]. Without `after`: no change.
    async fn input_change(
        &self,
        expr: &str,
        after: Option<&str>,
    ) -> Result<(Option<InputChange>, String)>;

    /// The current definitions of the saved segments that `expr` names, directly or through other
    /// segments, by name. They are only compared.
    fn segment_definitions(&self, expr: &str) -> BTreeMap<String, String>;

    /// As [`Self::segment_definitions`], for the tags, lists and business events behind `expr`.
    fn input_definitions(&self, expr: &str) -> BTreeMap<String, String>;

    /// A tag that `expr` reads, which has kept older values because its last run failed.
    fn failed_tag(&self, expr: &str) -> Option<String>;

    /// Whether a tag that `exprs` read is running or due to run, and has not run since `time`.
    /// A reader that must not act on stale values checks again until this is false.
    async fn awaits_refresh(&self, exprs: &[String], time: i64) -> Result<bool>;

    /// As [`Self::awaits_refresh`], but not under a steady stream, and only for minutes.
    async fn awaits_loaded_rows(&self, exprs: &[String], time: i64) -> bool;

    /// Name of the built-in table of outcomes.
    fn outcomes_table(&self) -> String;

    /// The rows of the ascending `people` in the outcomes table, without `step`, `layer` and
    /// `value`.
    async fn outcome_rows(&self, people: &[OneId]) -> Result<Vec<OutcomeRow>>;

    /// The position of the last write of outcomes, or empty. No earlier write can succeed after
    /// this call returns.
    async fn outcomes_position(&self) -> Result<String>;

    /// Stores up to 100,000 rows and a position atomically. One call at a time.
    async fn write_outcomes(&self, rows: &[OutcomeRow], position: &str) -> Result<()>;
}
