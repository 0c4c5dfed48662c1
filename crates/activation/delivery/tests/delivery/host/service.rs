//! The outside service behind every channel of a test: it records calls, and follows a script.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use async_trait::async_trait;
use parking_lot::MutexGuard;
use rand::RngExt;
use tagma_channels::{
    Batch, Callback, CallbackEvent, CallbackReply, Channel, ChannelError, Limits, Message, Sent,
    SetChange, SetChanged, Status, SyncSummary,
};
use tagma_core::OneId;

use super::{cluster::State, term::Term};

/// How the service treats one call.
#[derive(Debug, Clone)]
pub(crate) enum Reply {
    Accept,
    /// The call has no effect, and returns this error.
    Fail(ChannelError),
    /// The call takes effect, but its response is lost.
    TimeoutAfter,
}

#[derive(Default)]
pub(crate) struct Service {
    pub(crate) limits: Limits,
    /// Replies to the next calls; afterwards calls are accepted.
    pub(crate) script: VecDeque<Reply>,
    /// Addresses whose messages or additions are rejected.
    pub(crate) rejected: BTreeSet<String>,
    /// Addresses for which a whole call is rejected, and whether all calls are.
    pub(crate) poisonous: BTreeSet<String>,
    pub(crate) rejects_all: bool,
    /// Every call of `change_set` that took effect.
    pub(crate) changes: Vec<SetChange>,
    /// Every call of `send`, with its time, whatever its result.
    pub(crate) calls: Vec<(i64, Batch)>,
    /// The messages that reached a person, with the key of their batch.
    pub(crate) received: Vec<(String, Message)>,
    /// The people in calls that timed out.
    pub(crate) timed_out: BTreeSet<OneId>,
    /// The (address, staff) pairs of the outside sets.
    pub(crate) sets: BTreeMap<String, BTreeSet<(String, Option<String>)>>,
    /// Calls of `prepare_set`, `change_set` and `finish_sync`.
    pub(crate) set_calls: usize,
    pub(crate) is_published: bool,
    /// The ID that `prepare_set` returns. By default it is the name.
    pub(crate) set_id: Option<String>,
    /// What the next callback reports.
    pub(crate) events: Vec<CallbackEvent>,
    /// Calls of `look_up`.
    pub(crate) look_ups: usize,
    /// Whether calls have no reference, and look-ups report every message as delivered.
    pub(crate) delivers_all: bool,
    keys: BTreeSet<String>,
}

impl Service {
    /// The addresses of all received messages, sorted.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.received.iter().map(|(_, one)| one.address.clone()));
        all.sort();
        all
    }
}

/// A client of the service.
pub(super) struct Client(pub(super) Term);

impl Client {
    /// Waits for the network. The leader can be killed meanwhile.
    async fn travel(&self) {
        tokio::time::sleep(Duration::from_millis(5)).await;
        if self.0.pass_crash_point().is_err() {
            std::future::pending::<()>().await;
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.world.state.lock()
    }

    async fn reject_poison(&self, addresses: Vec<&String>) -> Result<(), ChannelError> {
        let is_rejected = {
            let service = &self.state().service;
            service.rejects_all || addresses.iter().any(|one| service.poisonous.contains(*one))
        };
        if !is_rejected {
            return Ok(());
        }
        self.travel().await;
        Err(ChannelError::Rejected("error 4711".to_owned()))
    }

    /// Makes a call whose effect is `act`.
    async fn call<T: Send>(
        &self,
        act: impl FnOnce(&mut Service) -> T + Send,
    ) -> Result<T, ChannelError> {
        self.travel().await;
        let timeout = || ChannelError::Unknown("the call timed out".into());
        let result = {
            let state = &mut *self.state();
            let is_faulty = state.random.random_bool(state.faults.service_errors);
            let random = match state.random.random_range(0..3) {
                _ if !is_faulty => Reply::Accept,
                0 => Reply::TimeoutAfter,
                1 => Reply::Fail(timeout()),
                _ => Reply::Fail(ChannelError::retry("the service is busy")),
            };
            match state.service.script.pop_front().unwrap_or(random) {
                Reply::Accept => Ok(act(&mut state.service)),
                Reply::Fail(error) => Err(error),
                Reply::TimeoutAfter => {
                    act(&mut state.service);
                    Err(timeout())
                }
            }
        };
        self.travel().await;
        result
    }
}

#[async_trait]
impl Channel for Client {
    fn limits(&self) -> Limits {
        self.state().service.limits.clone()
    }

    fn normalize(&self, address: &str) -> Option<String> {
        // Like the kinds that accept any text, it leaves the spelling as it is.
        Some(address.trim().to_owned()).filter(|address| address != "not an address")
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.call(|_| ()).await
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let now = self.0.world.now();
        self.state().service.calls.push((now, batch.clone()));
        let addresses = batch.messages.iter().map(|one| &one.address);
        self.reject_poison(addresses.collect()).await?;
        let result = self.call(|service| {
            let is_new = service.keys.insert(batch.key.clone());
            let is_repeat = !is_new && service.limits.repeat_window.is_some();
            let statuses = batch.messages.iter().map(|message| {
                if service.rejected.contains(&message.address) {
                    return Status::Failed("bad_address".to_owned());
                } else if !is_repeat {
                    service.received.push((batch.key.clone(), message.clone()));
                }
                Status::Accepted
            });
            Sent {
                statuses: statuses.collect(),
                reference: (!service.delivers_all).then(|| format!("ref-{}", batch.key)),
            }
        });
        let result = result.await;
        if matches!(result, Err(ChannelError::Unknown(_))) {
            self.state()
                .service
                .timed_out
                .extend(batch.messages.iter().map(|one| one.oneid));
        }
        result
    }

    async fn look_up(
        &self,
        batch: &Batch,
        _: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        self.travel().await;
        let service = &mut self.state().service;
        service.look_ups += 1;
        let statuses = batch.messages.iter().map(|message| {
            let is_it = |one: &(String, Message)| one.0 == batch.key && one.1 == *message;
            let has_arrived = service.delivers_all || service.received.iter().any(is_it);
            Some(if has_arrived {
                Status::Delivered
            } else {
                Status::Failed("not_sent".into())
            })
        });
        Ok(statuses.collect())
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        let service = &mut self.state().service;
        service.set_calls += 1;
        Ok(service.set_id.clone().unwrap_or_else(|| name.to_owned()))
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.state().service.set_calls += 1;
        let members = change.add.iter().chain(&change.remove);
        self.reject_poison(members.map(|one| &one.address).collect())
            .await?;
        let call = self.call(|service| {
            service.changes.push(change.clone());
            assert!(change.add.len() + change.remove.len() <= service.limits.people_per_call);
            service.is_published = false;
            let set = service.sets.entry(set.to_owned()).or_default();
            let mut result = SetChanged::default();
            for member in &change.remove {
                set.remove(&(member.address.clone(), member.staff.clone()));
            }
            for (index, member) in change.add.iter().enumerate() {
                if service.rejected.contains(&member.address) {
                    result.failed_adds.push((index, "bad_address".to_owned()));
                } else {
                    set.insert((member.address.clone(), member.staff.clone()));
                }
            }
            result
        });
        call.await
    }

    async fn finish_sync(&self, _: &str, _: &SyncSummary) -> Result<(), ChannelError> {
        self.state().service.set_calls += 1;
        self.call(|service| service.is_published = true).await
    }

    fn callback(&self, _: &Callback) -> Result<CallbackReply, ChannelError> {
        let events = std::mem::take(&mut self.state().service.events);
        Ok(CallbackReply {
            content_type: "text/plain",
            body: String::new(),
            events,
        })
    }
}
