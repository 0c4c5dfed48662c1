//! Removes members from an outside set outside the runs of a sync: erased people, and people who
//! have refused. It also covers completed and cancelled syncs, whose sets still exist.
//!
//! A member's address is deleted only after the removal has been published. A new leader therefore
//! finds the member again, and repeats the removal.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use tagma_channels::{ChannelError, Member, SetChange, SetChanged, SyncSummary};
use tagma_core::{LogIndex, Message, OneId, ToMessage, message, time::MICROS_PER_SECOND};

use super::{
    SetName, SetSlot,
    members::{Members, Presence, StoredMember, member_key},
    rules::SyncRules,
};
use crate::{
    DeliveryState, Engine, ErasedPeople, Error, READ_PEOPLE_MAX, Result,
    channel::{OpenChannel, Usage, has_restored_tokens},
    consent::may_have_refusals,
    delivery::Delivery,
    job::{backoff, micros, rate_limited},
    storage::AddressHash,
};

/// The delay after an error that a user must fix. Services ban callers that repeat a wrong secret.
const PERMANENT_ERROR_DELAY: i64 = 600 * MICROS_PER_SECOND;
/// How often a set whose channel must not be called is checked again.
const BLOCKED_DELAY: i64 = 2 * MICROS_PER_SECOND;
/// Rejections of single members in a row, after which the account is taken to be the cause.
const REJECTIONS_MAX: usize = 20;
/// How often a call with an unknown result is repeated within one attempt.
const REPEATS_MAX: usize = 4;

/// A member to remove.
struct Departure {
    oneid: OneId,
    /// Whether the service has removed the member.
    is_removed: bool,
    is_awaited_by_purge: bool,
}

/// The outstanding removals from one set.
#[derive(Default)]
pub(crate) struct SetWithdrawal {
    /// Keeps the members in memory between attempts.
    slot: Arc<SetSlot>,
    departures: BTreeMap<AddressHash, Departure>,
    /// Whether a purge waits for the channel's own files to be rewritten.
    has_old_files: bool,
    failures: u32,
    /// No attempt is made before this time, unless the channel has another revision.
    not_before: (i64, Option<LogIndex>),
    problem: Message,
}

/// Why an attempt did not remove all members.
enum Setback {
    Until(i64, Message),
    Service(ChannelError),
    Failed(Error),
}

impl From<Error> for Setback {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl Engine {
    /// Schedules the removal of the erased members of a set.
    pub(crate) async fn find_erased_members(
        &self,
        set: &SetName,
        erased: &dyn ErasedPeople,
        is_purge: bool,
    ) -> Result<()> {
        let mut withdrawals = self.withdrawals.lock().await;
        let members = self.lock_members(set).await?;
        let holders = erased.former_holders();
        let (mut found, mut shared) = (Vec::new(), Vec::new());
        for (key, oneid, _) in members.people().await? {
            if erased.contains(oneid) {
                found.push((key, oneid));
            } else if holders.contains_key(&oneid) {
                shared.push((key, oneid));
            }
        }
        found.extend(self.without_own_address(set, &members, &shared).await?);
        let kind = self.channel_view(&set.channel);
        let kind = kind.and_then(|channel| channel.document.kind_info());
        let has_old_files = is_purge && kind.is_ok_and(|kind| kind.keeps_files());
        if !found.is_empty() || has_old_files {
            let withdrawal = withdrawals.entry(set.clone()).or_default();
            withdrawal.add(self.set_slot(&set.path()), found, is_purge);
            withdrawal.has_old_files |= has_old_files;
        }
        Ok(())
    }

    /// Those of `shared` whose address is not their person's. They were added while that person was
    /// merged with an erased one.
    async fn without_own_address(
        &self,
        set: &SetName,
        members: &Members,
        shared: &[(AddressHash, OneId)],
    ) -> Result<Vec<(AddressHash, OneId)>> {
        let mut found = Vec::new();
        for chunk in shared.chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|one| one.1));
            let read = async {
                let channel = self.open_channel(&set.channel)?;
                let people = self.subjects_on("", &channel, &oneids).await?;
                let own = people.into_iter().flat_map(|person| person.addresses);
                let own = own.map(|address| address.text);
                Ok::<_, Error>(HashSet::<String>::from_iter(own))
            };
            let own = match read.await {
                Err(error) if error.is_permanent() => Default::default(),
                other => other?,
            };
            for &(key, oneid) in chunk {
                if members
                    .get(key)?
                    .is_some_and(|one| !own.contains(&one.address))
                {
                    found.push((key, oneid));
                }
            }
        }
        Ok(found)
    }

    /// Schedules the removal of the people who refuse sharing from the sets of third parties.
    pub(crate) async fn find_unshared_members(&self) -> Result<()> {
        for set in self.set_names() {
            let channel = self.channel_view(&set.channel).ok();
            let Some(channel) = channel.filter(|one| one.document.is_third_party()) else {
                continue;
            };
            let mut withdrawals = self.withdrawals.lock().await;
            let members = self.lock_members(&set).await?;
            let people = members.people().await?;
            let oneids = Vec::from_iter(people.iter().map(|one| one.1));
            let unshared = channel.document.unshared(&*self.host, &oneids).await?;
            let found = people.into_iter().filter(|one| unshared.contains(&one.1));
            let found = Vec::from_iter(found.map(|one| (one.0, one.1)));
            if !found.is_empty() {
                let slot = self.set_slot(&set.path());
                withdrawals.entry(set).or_default().add(slot, found, false);
            }
        }
        Ok(())
    }

    /// Schedules the removal of the members who have opted out, or refuse in a consent column.
    pub(crate) async fn find_refusing_members(&self, set: &SetName) -> Result<()> {
        if !may_have_refusals(&self.host.node().catalog()) || !self.has_sync_channel(set) {
            return Ok(());
        }
        let channel = self.open_channel(&set.channel)?;
        let mut withdrawals = self.withdrawals.lock().await;
        let members = self.lock_members(set).await?;
        let target = &members.target;
        let rules = SyncRules::new(self, &channel, target.purpose, target.topic.as_deref()).await?;
        let Some(gate) = &rules.0 else {
            return Ok(());
        };
        let people = members.people().await?;
        let mut found = Vec::new();
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|one| one.1));
            let refusing = self.refusing_oneids(&channel, &gate.rules, &oneids).await?;
            for (one, aliases) in chunk.iter().zip(self.host.aliases(&oneids).await?) {
                let is_out = |it: Member| rules.is_out(&channel, &it.address, one.1, &aliases, 0);
                if refusing.contains(&one.1) || members.get(one.0)?.is_some_and(is_out) {
                    found.push((one.0, one.1));
                }
            }
        }
        if !found.is_empty() {
            let withdrawal = withdrawals.entry(set.clone()).or_default();
            withdrawal.add(self.set_slot(&set.path()), found, false);
        }
        Ok(())
    }

    /// Makes the calls that are due for the scheduled removals.
    pub(crate) async fn advance_withdrawals(&self) {
        let mut withdrawals = self.withdrawals.lock().await;
        for (set, withdrawal) in withdrawals.iter_mut() {
            let revision = self.channel_view(&set.channel).ok().map(|one| one.revision);
            if self.host.now() < withdrawal.not_before.0 && revision == withdrawal.not_before.1 {
                continue;
            }
            if let Err(setback) = withdrawal.attempt(self, set).await {
                let time = withdrawal.record_setback(set, setback, self.host.now());
                withdrawal.not_before = (time, revision);
            }
        }
        withdrawals.retain(|_, one| !one.departures.is_empty() || one.has_old_files);
    }

    /// Why the removals that a purge waits for are not done, if they are not.
    pub(crate) async fn withdrawal_problem(&self, set: &SetName) -> Option<Message> {
        let withdrawals = self.withdrawals.lock().await;
        let withdrawal = withdrawals.get(set)?;
        let mut departures = withdrawal.departures.values();
        let is_awaited = withdrawal.has_old_files || departures.any(|one| one.is_awaited_by_purge);
        is_awaited.then(|| withdrawal.problem.clone())
    }

    /// Deletes the addresses that a purge waits for, although they may still be in the set.
    pub(crate) async fn abandon_withdrawal(&self, set: &SetName) -> Result<()> {
        let mut withdrawals = self.withdrawals.lock().await;
        let Some(withdrawal) = withdrawals.get_mut(set) else {
            return Ok(());
        };
        let mut members = self.lock_members(set).await?;
        members.save(&*self.host).await?;
        withdrawal.drop_outdated(&members)?;
        withdrawal.has_old_files = false;
        let is_deleted = |one: &Departure| one.is_awaited_by_purge;
        withdrawal.delete(self, &mut members, is_deleted).await
    }
}

/// Repeats a call whose result is unknown with the same key, by which a receiver ignores it.
async fn change_set(
    engine: &Engine,
    channel: &OpenChannel,
    set: &str,
    change: &SetChange,
) -> Result<SetChanged, ChannelError> {
    let people = change.remove.len();
    let mut repeats = 0;
    loop {
        let result = channel
            .measure(channel.client.change_set(set, change))
            .await;
        let is_unknown = matches!(result, Err(ChannelError::Unknown(_)));
        if !is_unknown
            || repeats == REPEATS_MAX
            || spend_call(engine, channel, people).await.ok() != Some(people)
        {
            return result;
        }
        repeats += 1;
    }
}

impl SetWithdrawal {
    fn add(&mut self, slot: Arc<SetSlot>, found: Vec<(AddressHash, OneId)>, is_purge: bool) {
        self.slot = slot;
        for (key, oneid) in found {
            let old = self.departures.remove(&key);
            let old = old.filter(|old| old.oneid == oneid);
            let departure = Departure {
                oneid,
                is_removed: old.as_ref().is_some_and(|old| old.is_removed),
                is_awaited_by_purge: is_purge || old.is_some_and(|old| old.is_awaited_by_purge),
            };
            self.departures.insert(key, departure);
        }
    }

    /// Returns the time of the next attempt.
    fn record_setback(&mut self, set: &SetName, setback: Setback, now: i64) -> i64 {
        self.failures += 1;
        let after_error = |error: Error| {
            let delay = if error.is_permanent() {
                PERMANENT_ERROR_DELAY
            } else {
                micros(backoff(self.failures))
            };
            (now + delay, error.to_message())
        };
        let (time, problem) = match setback {
            Setback::Until(time, problem) => (time, problem),
            Setback::Service(
                error @ ChannelError::Retry {
                    after: Some(after), ..
                },
            ) => (now + micros(after), error.to_message()),
            Setback::Service(error) => after_error(error.into()),
            Setback::Failed(error) => after_error(error),
        };
        if problem != self.problem {
            let SetName { channel, name } = set;
            tracing::warn!(channel, set = name, %problem, "cannot remove members of a set yet");
        }
        self.problem = problem;
        time
    }

    /// Forgets the members that a sync has removed meanwhile, or has added again.
    fn drop_outdated(&mut self, members: &Members) -> Result<HashMap<AddressHash, Member>> {
        let mut current = HashMap::new();
        for (&key, departure) in &self.departures {
            let presence = members.log.values().get(&key).map(|stored| stored.0);
            let is_back = departure.is_removed && presence == Some(Presence::Present);
            let member = members.get(key)?;
            let member = member.filter(|one| one.oneid == departure.oneid && !is_back);
            current.extend(member.map(|member| (key, member)));
        }
        self.departures.retain(|key, _| current.contains_key(key));
        Ok(current)
    }

    async fn attempt(&mut self, engine: &Engine, set: &SetName) -> Result<(), Setback> {
        let host = &*engine.host;
        let channel = reachable_channel(engine, set, !self.departures.is_empty())?;
        let mut members = engine.lock_members(set).await?;
        members.save(host).await?;
        let current = self.drop_outdated(&members)?;
        let removed = self.remove(engine, &channel, &members, &current).await;
        if self.departures.values().any(|one| one.is_removed) {
            let summary = SyncSummary {
                time_us: host.now(),
                members: members.count(),
            };
            let call = channel.client.finish_sync(&members.target.id, &summary);
            channel.measure(call).await.map_err(Setback::Service)?;
            self.delete(engine, &mut members, |one| one.is_removed)
                .await?;
            engine.update_finished_syncs(set, &members).await?;
        }
        removed?;
        if self.has_old_files {
            let erased = host.erased().await?;
            let holders = erased.former_holders();
            let is_erased = |oneid, address: &str| {
                let key = || member_key(&channel, address, None);
                let is_former = || !members.log.values().contains_key(&key());
                erased.contains(oneid) || (holders.contains_key(&oneid) && is_former())
            };
            let call = channel.client.erase_files(&members.target.id, &is_erased);
            channel.measure(call).await.map_err(Setback::Service)?;
            self.has_old_files = false;
        }
        Ok(())
    }

    /// Makes the calls. A rejected call is halved, so that one member does not block the others.
    async fn remove(
        &mut self,
        engine: &Engine,
        channel: &OpenChannel,
        members: &Members,
        current: &HashMap<AddressHash, Member>,
    ) -> Result<(), Setback> {
        let pending = self.departures.iter().filter(|(_, one)| !one.is_removed);
        let keys = Vec::from_iter(pending.map(|(key, _)| *key));
        let is_present = |key: &AddressHash| {
            let presence = members.log.values().get(key).map(|stored| stored.0);
            !matches!(presence, Some(Presence::AddRejected(_)))
        };
        let (mut parts, mut rejections, mut rejected) = (vec![&keys[..]], 0, None);
        while let Some(part) = parts.pop().filter(|_| rejections < REJECTIONS_MAX) {
            if part.is_empty() {
                continue;
            }
            let (part, rest) = part.split_at(spend_call(engine, channel, part.len()).await?);
            parts.push(rest);
            // Whatever the result, a sync that still wants one of them must add it again.
            let present = Vec::from_iter(part.iter().map(is_present));
            for (key, _) in part.iter().zip(&present).filter(|one| *one.1) {
                let uncertain =
                    |old: Option<StoredMember>| Some(StoredMember(Presence::Uncertain, old?.1));
                members.log.update(*key, uncertain);
            }
            members.log.save(&*engine.host).await?;
            let change = SetChange {
                key: hex::encode(rand::random::<[u8; 16]>()),
                time_us: engine.tick(),
                add: Vec::new(),
                remove: part.iter().map(|key| current[key].clone()).collect(),
            };
            let mut failed = match change_set(engine, channel, &members.target.id, &change).await {
                Ok(result) => result.failed_removes,
                Err(ChannelError::Rejected(reason)) if part.len() == 1 => {
                    vec![(0, ChannelError::rejection_code(&reason).to_owned())]
                }
                Err(ChannelError::Rejected(_)) => {
                    parts.extend(part.chunks(part.len().div_ceil(2)));
                    continue;
                }
                Err(error) => return Err(Setback::Service(error)),
            };
            // The removal of a member whose addition was rejected may fail.
            failed.retain(|(index, _)| present.get(*index) == Some(&true));
            rejections = (rejections + 1) * usize::from(failed.len() == part.len());
            self.mark_removed(part, &failed);
            rejected = failed.pop().map(|(_, code)| code).or(rejected);
        }
        rejected.map_or(Ok(()), |code| {
            let problem = message!(
                "removal_rejected",
                "the service rejected a removal ({code})",
                code
            );
            Err(Setback::Failed(Error::invalid(problem)))
        })
    }

    fn mark_removed(&mut self, keys: &[AddressHash], failed: &[(usize, String)]) {
        let failed = HashSet::<usize>::from_iter(failed.iter().map(|one| one.0));
        for (index, key) in keys.iter().enumerate() {
            if let Some(departure) = self.departures.get_mut(key) {
                departure.is_removed = !failed.contains(&index);
            }
        }
    }

    /// Deletes the stored addresses of some departures.
    async fn delete(
        &mut self,
        engine: &Engine,
        members: &mut Members,
        is_deleted: impl Fn(&Departure) -> bool,
    ) -> Result<()> {
        for (key, _) in self.departures.iter().filter(|(_, one)| is_deleted(one)) {
            members.log.update(*key, |_| None);
        }
        members.withdrawals += 1;
        // The departures keep the unsaved members in memory until the save succeeds.
        members.save(&*engine.host).await?;
        self.departures.retain(|_, one| !is_deleted(one));
        Ok(())
    }
}

/// The channel of a set, unless it must not be called now.
fn reachable_channel(
    engine: &Engine,
    set: &SetName,
    changes_set: bool,
) -> Result<Arc<OpenChannel>, Setback> {
    let is_paused = |one: &&Delivery| one.state() == DeliveryState::Paused;
    let syncs = engine.syncs_of(set)?;
    let problem = if !engine.has_sync_channel(set) {
        message!("set_channel_deleted", "the channel has been deleted")
    } else if let Some(paused) = syncs.iter().find(is_paused).filter(|_| changes_set) {
        message!(
            "set_sync_paused",
            "delivery `{id}` is paused: resume or cancel it",
            id = paused.id
        )
    } else if has_restored_tokens(&*engine.host, &set.channel) {
        message!(
            "set_tokens_restored",
            "the channel's token comes from a backup: test the channel to start using it"
        )
    } else {
        return Ok(engine.open_channel(&set.channel)?);
    };
    Err(Setback::Until(engine.host.now() + BLOCKED_DELAY, problem))
}

/// Spends the rate budget of one call for up to `wanted` members. Returns how many it may have.
async fn spend_call(
    engine: &Engine,
    channel: &OpenChannel,
    wanted: usize,
) -> Result<usize, Setback> {
    let _reserving = channel.state.reserving.lock().await;
    let now = engine.host.now();
    let allowance = channel.allowance(now, 1);
    let (allowed, _) = allowance.map_err(|until| Setback::Until(until, rate_limited()))?;
    let people = wanted.min(allowed);
    channel.spend(&mut Usage::default(), now, people, 1);
    Ok(people)
}
