//! The simulated network, which delays, reorders and drops messages.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use parking_lot::Mutex;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::{runtime::Handle, sync::oneshot};

use crate::service::Context;

/// The network between all hosts; clones share it.
#[derive(Clone)]
pub(crate) struct Net {
    shared: Arc<Mutex<Shared>>,
}

/// A coordinator that can be called.
#[derive(Clone)]
pub(super) struct Desk {
    pub(super) runtime: Handle,
    pub(super) context: Context,
}

/// The current network faults.
#[derive(Debug, Clone, Default)]
pub(super) struct NetworkFaults {
    /// Hosts whose outgoing messages are dropped.
    pub(super) mute: BTreeSet<u64>,
    /// Hosts whose incoming messages are dropped.
    pub(super) deaf: BTreeSet<u64>,
    /// Pairs of hosts that are partitioned from each other, the lower number first.
    pub(super) apart: BTreeSet<(u64, u64)>,
    /// Extra latency in milliseconds for all messages to and from a host.
    pub(super) late: BTreeMap<u64, u64>,
}

/// Runs when a message arrives. Its argument is `None` if the target is not a running coordinator.
type Message = Box<dyn FnOnce(Option<Desk>) + Send>;

/// A message's arrival time, sender, receiver, and sequence number between those two hosts.
type Arrival = (u64, u64, u64, u64);

struct Shared {
    seed: u64,
    now: u64,
    weather: NetworkFaults,
    /// A random number generator and a message count per (sender, receiver), so that traffic on one
    /// link does not change the delays on another.
    ways: BTreeMap<(u64, u64), (StdRng, u64)>,
    under_way: BTreeMap<Arrival, Message>,
    desks: BTreeMap<u64, Desk>,
    trace: DefaultHasher,
}

impl Net {
    /// Creates a network without faults.
    pub(super) fn new(seed: u64) -> Self {
        let shared = Shared {
            seed,
            now: 0,
            weather: NetworkFaults::default(),
            ways: BTreeMap::new(),
            under_way: BTreeMap::new(),
            desks: BTreeMap::new(),
            trace: DefaultHasher::new(),
        };
        Self {
            shared: Arc::new(Mutex::new(shared)),
        }
    }

    /// Runs `work` on the runtime of coordinator `to`; `None` if it is not running. Never returns
    /// if the request or the response is lost.
    pub(crate) async fn call<R, F>(
        &self,
        from: u64,
        to: u64,
        work: impl FnOnce(Context) -> F + Send + 'static,
    ) -> Option<R>
    where
        R: Send + 'static,
        F: Future<Output = R> + Send + 'static,
    {
        let (answer, answered) = oneshot::channel();
        let net = self.clone();
        self.send(from, to, move |desk| {
            let back = move |result: Option<R>| {
                net.send(to, from, move |_| drop(answer.send(result)));
            };
            match desk {
                Some(desk) => {
                    let Desk { runtime, context } = desk;
                    runtime.spawn(async move { back(Some(work(context).await)) });
                }
                None => back(None),
            }
        });
        match answered.await {
            Ok(result) => result,
            Err(_) => std::future::pending().await,
        }
    }

    fn send(&self, from: u64, to: u64, message: impl FnOnce(Option<Desk>) + Send + 'static) {
        let mut shared = self.shared.lock();
        let arrival = shared.arrival(from, to);
        shared.under_way.insert(arrival, Box::new(message));
    }

    /// Delivers the messages that are due at `now`, in milliseconds since the start.
    pub(super) fn deliver(&self, now: u64) {
        self.shared.lock().now = now;
        loop {
            let mut shared = self.shared.lock();
            let due = shared.under_way.first_entry();
            let Some(due) = due.filter(|due| due.key().0 <= now) else {
                return;
            };
            let (arrival, message) = due.remove_entry();
            arrival.hash(&mut shared.trace);
            let (_, from, to, _) = arrival;
            let is_lost = shared.weather.loses(from, to);
            let desk = shared.desks.get(&to).cloned();
            drop(shared);
            if !is_lost {
                message(desk);
            }
        }
    }

    /// Changes the network faults.
    pub(super) fn change(&self, change: impl FnOnce(&mut NetworkFaults)) {
        change(&mut self.shared.lock().weather);
    }

    /// Makes a coordinator reachable.
    pub(super) fn open(&self, number: u64, desk: Desk) {
        let before = self.shared.lock().desks.insert(number, desk);
        drop(before);
    }

    /// Makes a coordinator unreachable.
    pub(super) fn close(&self, number: u64) {
        let closed = self.shared.lock().desks.remove(&number);
        drop(closed);
    }

    /// Coordinators that can be called.
    pub(super) fn desks(&self) -> Vec<(u64, Desk)> {
        let shared = self.shared.lock();
        let desks = shared.desks.iter();
        desks
            .map(|(number, desk)| (*number, desk.clone()))
            .collect()
    }

    /// Drops all messages and coordinators. They refer back to the network, which would otherwise
    /// leak.
    pub(super) fn end(&self) {
        let mut shared = self.shared.lock();
        let desks = std::mem::take(&mut shared.desks);
        let under_way = std::mem::take(&mut shared.under_way);
        drop(shared);
        drop((under_way, desks));
    }

    /// A hash of the time, sender and receiver of every message that came due.
    pub(super) fn trace(&self) -> u64 {
        self.shared.lock().trace.finish()
    }
}

impl Shared {
    /// When the next message from one host to another arrives.
    fn arrival(&mut self, from: u64, to: u64) -> Arrival {
        let seed = self.seed ^ (from << 48) ^ (to << 32);
        let new = || (StdRng::seed_from_u64(seed), 0);
        let (dice, sent) = self.ways.entry((from, to)).or_insert_with(new);
        *sent += 1;
        let usual = match dice.random_range(0..100) {
            0 => dice.random_range(20..400),
            _ => dice.random_range(1..20),
        };
        let late = |host| self.weather.late.get(&host).copied().unwrap_or(0);
        (self.now + usual + late(from) + late(to), from, to, *sent)
    }
}

impl NetworkFaults {
    fn loses(&self, from: u64, to: u64) -> bool {
        let pair = (from.min(to), from.max(to));
        self.mute.contains(&from) || self.deaf.contains(&to) || self.apart.contains(&pair)
    }
}
