//! `ClusterHost`: the cluster as the delivery engine of one term sees it.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use futures::{StreamExt, TryStreamExt};
use tagma_channels::{Channel, ChannelError, StoredSecrets};
use tagma_core::{
    ErrorKind, LogIndex, Message, OneId, Term,
    catalog::{Expected, Purpose, RecordChange},
    id::PeopleList,
};
use tagma_delivery::{
    AddressRules, ErasedPeople, EventQuery, EventRow, Field, FormerMember, GoalRow, Host,
    InputChange, LoadShare, OutcomeRow, Pages, Person, Result, RowState, TagChange, TiedRow,
    consent::{ConsentHost, Medium},
    spec::Goal,
};
use tagma_host::Node;
use tagma_tag_health::Coverage;

use super::{
    address_rules::IdentifierRules,
    consent_host::ClusterConsent,
    consent_review::marketing_hold,
    entries::EntryPolls,
    erased::erased_people,
    events::{new_events, old_events},
    input_changes::{
        RecentLoads, failed_tag, input_change, input_definitions, load_of_rows, segment_definitions,
    },
    outcomes::{OutcomeWriter, read_outcomes},
    people::PeopleReader,
    silence::Silences,
    undone::{former_members, removed_oneids},
};
use crate::{
    error::Error,
    service::{
        Context, archive,
        host::NodeHost,
        read::{
            refresh_wait::{PlannedRead, RefreshWait},
            refusals::refusing,
        },
    },
    settings::DeliverySettings,
};

/// Separates the key of stored address hashes and sealed addresses from other keys. Never change.
const KEY_CONTEXT: &str = "tagma delivery keyed hash v1";

/// The key suffix of the delivery engine's objects. Other features use the same key prefix.
const ENGINE_SUFFIX: &str = "-people";

/// Reads and writes for the delivery engine. Its log entries are rejected once its term is over.
pub(crate) struct ClusterHost {
    context: Context,
    settings: DeliverySettings,
    node: NodeHost,
    key: [u8; 32],
    polls: EntryPolls,
    silences: Silences,
    outcomes: OutcomeWriter,
    consent: ClusterConsent,
}

impl ClusterHost {
    /// The host of a term whose first entry has been applied.
    pub(crate) fn new(context: Context, settings: DeliverySettings, term: Term) -> Self {
        let mut node = NodeHost::new(context.clone());
        node.term = term;
        Self {
            consent: ClusterConsent::new(&context, term),
            key: context.directory.key().derive(KEY_CONTEXT),
            context,
            settings,
            node,
            polls: EntryPolls::default(),
            silences: Silences::default(),
            outcomes: OutcomeWriter::default(),
        }
    }

    /// Makes this the host of the delivery engine itself, whose objects a purge deletes unless a
    /// record references them.
    pub(crate) fn for_engine(mut self) -> Self {
        self.node.object_suffix = ENGINE_SUFFIX;
        self
    }

    fn unnamed(&self, keys: Vec<String>) -> Vec<String> {
        let catalog = self.context.catalog();
        let objects = catalog.records.values().flat_map(|record| &record.objects);
        let named: HashSet<&String> = objects.map(|object| &object.key).collect();
        keys.into_iter()
            .filter(|key| !named.contains(key))
            .collect()
    }

    async fn reader(&self, author: &str) -> Result<PeopleReader, Error> {
        PeopleReader::latest(self.context.acting_for_author(author)?).await
    }
}

#[tagma_macros::async_impl]
impl Host for ClusterHost {
    fn node(&self) -> &dyn Node {
        &self.node
    }

    fn cluster_id(&self) -> String {
        self.context.catalog().sender_id()
    }

    async fn archive(&self) -> Result<()> {
        Ok(archive::sync(&self.context).await?)
    }

    async fn archive_consent(&self) -> Result<()> {
        Ok(archive::sync_refusals(&self.context).await?)
    }

    async fn review_consent_columns(&self, medium: Medium) -> Result<Option<Message>> {
        Ok(marketing_hold(&self.context, medium).await?)
    }

    fn keyed_hash(&self, domain: &str, bytes: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_keyed(&self.key);
        hasher.update(&(domain.len() as u64).to_le_bytes());
        hasher.update(domain.as_bytes());
        hasher.update(bytes);
        hasher.finalize().into()
    }

    fn feature_level(&self) -> u32 {
        self.context.catalog().level
    }

    fn public_url(&self) -> Option<String> {
        self.settings.public_url.clone()
    }

    fn link_url(&self) -> Option<String> {
        self.settings.link_url.clone().or_else(|| self.public_url())
    }

    fn open_channel(
        &self,
        kind: &str,
        settings: &serde_json::Map<String, serde_json::Value>,
        stored: StoredSecrets,
    ) -> Result<Arc<dyn Channel>, ChannelError> {
        let environment = self.settings.environment.with_stored(stored);
        tagma_channels::open(kind, settings, &environment)
    }

    async fn stored_objects(&self) -> Result<Vec<String>> {
        let listed = self.context.store.list(&self.node.object_prefix()).await;
        let keys = listed.map_err(Error::from)?.into_iter().map(|(key, _)| key);
        Ok(keys.filter(|key| key.ends_with(ENGINE_SUFFIX)).collect())
    }

    async fn delete_unnamed(&self, keys: Vec<String>) -> Result<bool> {
        let keys = self.unnamed(keys);
        if keys.is_empty() {
            return Ok(true);
        }
        if !self.context.catalog().backups.is_empty() {
            return Ok(false);
        }
        // This entry changes nothing. A commit that has timed out is applied before it, or never.
        let barrier = RecordChange::delete("barrier/delivery", Expected::Any);
        self.commit(vec![barrier]).await?;
        let keys = self.unnamed(keys);
        self.archive().await?;
        for key in keys {
            // A backup may have begun while the object was still referenced.
            if !self.context.catalog().backups.is_empty() {
                return Ok(false);
            }
            match self.context.store.delete(&key).await {
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return Err(Error::from(error).into());
                }
                _ => {}
            }
        }
        Ok(true)
    }

    fn unpurged_erasure(&self) -> Option<LogIndex> {
        let erasures = &self.context.catalog().erasures;
        erasures.has_unpurged().then_some(erasures.last)
    }

    async fn erased(&self) -> Result<Arc<dyn ErasedPeople>> {
        Ok(erased_people(&self.context).await?)
    }

    async fn refusing(&self, purpose: Purpose, people: &[OneId]) -> Result<HashSet<OneId>> {
        if people.is_empty() || !self.context.catalog().has_refusals(purpose) {
            return Ok(HashSet::new());
        }
        let among = PeopleList::new(people.iter().copied());
        let found = refusing(&self.context, purpose, Some(&among)).await?;
        Ok(found.iter().collect())
    }

    fn consent(&self) -> &dyn ConsentHost {
        &self.consent
    }

    fn address_rules(&self) -> Option<Box<dyn AddressRules>> {
        Some(Box::new(IdentifierRules::new(self.context.clone())))
    }

    fn sharing_revision(&self) -> Option<LogIndex> {
        let catalog = self.context.catalog();
        let revision = catalog.refusals_revision(Purpose::Sharing);
        revision.filter(|_| catalog.has_refusals(Purpose::Sharing))
    }

    async fn scan(&self, author: &str, expr: &str, fields: &[Field]) -> Result<Pages<Person>> {
        let pages = self.reader(author).await?.scan(expr, fields).await?;
        Ok(pages.map_err(Into::into).boxed())
    }

    async fn read(
        &self,
        author: &str,
        people: &[OneId],
        fields: &[Field],
    ) -> Result<Vec<Option<Person>>> {
        let context = match fields {
            [] => self.context.acting_for_viewer(author)?,
            _ => self.context.acting_for_author(author)?,
        };
        let reader = PeopleReader::latest(context).await?;
        reader.read(people, fields).await.map_err(Into::into)
    }

    async fn rows(
        &self,
        author: &str,
        expr: &str,
        table: &str,
        columns: &[String],
    ) -> Result<Pages<Person>> {
        let reader = self.reader(author).await?;
        Ok(reader
            .rows(expr, table, columns)
            .await?
            .map_err(Into::into)
            .boxed())
    }

    async fn survivors(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>> {
        self.reader("")
            .await?
            .survivors(people)
            .await
            .map_err(Into::into)
    }

    async fn aliases(&self, people: &[OneId]) -> Result<Vec<Vec<OneId>>> {
        let (directory, applied) = (&self.context.directory, self.context.catalog().applied);
        directory.reached_soon(applied).await?;
        let map = directory.snapshot();
        let aliases = people.iter().map(|person| {
            let mut same = map.forest().subtree(map.forest().root(*person));
            same.retain(|other| other != person);
            same
        });
        Ok(aliases.collect())
    }

    async fn goal_events(
        &self,
        author: &str,
        goal: &Goal,
        from: i64,
        until: i64,
    ) -> Result<Pages<GoalRow>> {
        let reader = self.reader(author).await?;
        let pages = reader.goal_rows(goal, from, until).await?;
        Ok(pages.map_err(Into::into).boxed())
    }

    async fn goal_has_amounts(&self, author: &str, goal: &Goal) -> Result<bool> {
        let reader = self.reader(author).await?;
        Ok(reader.goal_has_amounts(goal).await?)
    }

    async fn entered(
        &self,
        author: &str,
        segment: &str,
        after: Option<&str>,
    ) -> Result<(Vec<OneId>, String)> {
        let context = self.context.acting_for_author(author)?;
        self.polls
            .entered(context, segment, after)
            .await
            .map_err(Into::into)
    }

    async fn new_events(
        &self,
        author: &str,
        query: &EventQuery,
        after: Option<&str>,
    ) -> Result<(Vec<EventRow>, String)> {
        let context = self.context.acting_for_author(author)?;
        Ok(new_events(context, query, after).await?)
    }

    async fn events(
        &self,
        author: &str,
        query: &EventQuery,
        people: Option<&[OneId]>,
    ) -> Result<Pages<EventRow>> {
        let pages = self.reader(author).await?.events(query, people).await?;
        Ok(pages.map_err(Into::into).boxed())
    }

    async fn old_events(
        &self,
        author: &str,
        query: &EventQuery,
        between: [&str; 2],
    ) -> Result<u64> {
        Ok(old_events(&self.reader(author).await?, query, between).await?)
    }

    async fn row_states(
        &self,
        author: &str,
        query: &EventQuery,
        rows: &[TiedRow],
    ) -> Result<Vec<RowState>> {
        Ok(self.reader(author).await?.row_states(query, rows).await?)
    }

    fn last_undo(&self) -> Option<LogIndex> {
        let catalog = self.context.catalog();
        let undone = catalog
            .producers
            .values()
            .filter_map(|one| one.load.as_ref()?.undone);
        undone
            .filter(|undone| undone.people.gone > 0)
            .filter_map(|undone| undone.settled)
            .max()
    }

    async fn removed_oneids(
        &self,
        people: &[OneId],
        since: i64,
    ) -> Result<BTreeMap<OneId, Vec<OneId>>> {
        Ok(removed_oneids(&self.context, people, since).await?)
    }

    async fn former_members(
        &self,
        author: &str,
        segment: &str,
        after: &str,
        people: &[OneId],
        since: i64,
    ) -> Result<Vec<FormerMember>> {
        let context = self.context.acting_for_author(author)?;
        Ok(former_members(context, segment, after, people, since).await?)
    }

    fn load_of_rows(&self, arrivals: &[i64]) -> Option<LoadShare> {
        load_of_rows(&self.context.catalog(), arrivals)
    }

    async fn load_of_members(
        &self,
        expr: &str,
        after: &str,
        entries: u64,
    ) -> Result<Option<LoadShare>> {
        let loads = RecentLoads::read(&self.context, expr, after).await?;
        Ok(loads.largest(entries))
    }

    async fn silent_since(&self, table: &str) -> Result<Option<i64>> {
        let context = self.context.unrestricted();
        Ok(self.silences.silent_since(&context, table).await?)
    }

    async fn set_tag(&self, author: &str, change: &TagChange, people: &[OneId]) -> Result<()> {
        Ok(self.reader(author).await?.set_tag(change, people).await?)
    }

    async fn input_change(
        &self,
        expr: &str,
        after: Option<&str>,
    ) -> Result<(Option<InputChange>, String)> {
        let context = self.context.acting_for_author("")?;
        Ok(input_change(context, expr, after).await?)
    }

    fn segment_definitions(&self, expr: &str) -> BTreeMap<String, String> {
        segment_definitions(&self.context.catalog(), expr)
    }

    fn input_definitions(&self, expr: &str) -> BTreeMap<String, String> {
        input_definitions(&self.context.catalog(), expr)
    }

    fn failed_tag(&self, expr: &str) -> Option<String> {
        failed_tag(&self.context.catalog(), expr)
    }

    async fn awaits_refresh(&self, exprs: &[String], time: i64) -> Result<bool> {
        let read = PlannedRead::of_texts(exprs);
        let wait = RefreshWait::new(&self.context, &read, time, Coverage::AllRows).await;
        Ok(wait.is_pending().await)
    }

    async fn awaits_loaded_rows(&self, exprs: &[String], time: i64) -> bool {
        let read = PlannedRead::of_texts(exprs);
        let wait = RefreshWait::new(&self.context, &read, time, Coverage::LoadedRows).await;
        wait.is_pending().await
    }

    fn outcomes_table(&self) -> String {
        self.context.catalog().outcomes_table_name().to_string()
    }

    async fn outcome_rows(&self, people: &[OneId]) -> Result<Vec<OutcomeRow>> {
        Ok(read_outcomes(self.context.unrestricted(), people).await?)
    }

    async fn outcomes_position(&self) -> Result<String> {
        self.outcomes
            .open(&self.context, self.node.term)
            .await
            .map_err(Into::into)
    }

    async fn write_outcomes(&self, rows: &[OutcomeRow], position: &str) -> Result<()> {
        self.outcomes
            .write(&self.context, rows, position)
            .await
            .map_err(Into::into)
    }
}
