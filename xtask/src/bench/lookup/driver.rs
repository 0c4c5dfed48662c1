//! The load generator: one thread per connection, each with one call at a time.

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};

use super::{offers, people};
use crate::bench::Scale;
use crate::bench::report::p99;
use crate::random::Random;

const CONNECTIONS: u64 = 32;

/// Every response must succeed, and one in this many is decoded and compared. Decoding all of them
/// would take processor time from the server.
const CHECK_INTERVAL: u64 = 64;

/// How long a connection waits for a response.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// What is read of a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Read {
    Membership,
    Tags,
    Offer,
}

/// A connection that makes one kind of call.
pub(super) trait Connection: Send {
    /// Reads the person with this identifier.
    fn call(&mut self, key: &str) -> Result<()>;
    /// The values in the last response, as text.
    fn values(&self) -> Result<Vec<String>>;
}

/// Opens a connection.
pub(super) type Connect<'a> = &'a dyn Fn() -> Result<Box<dyn Connection>>;

/// Runs rounds of calls.
pub(super) struct Driver {
    people: u64,
    seed: u64,
    /// Timed calls per round, over all connections.
    calls: u64,
    /// The calls so far, so that each round reads other people.
    issued: AtomicU64,
}

/// What the connections of a round share.
struct Round {
    read: Read,
    calls: u64,
    /// Calls per second. `None`: as many as possible.
    rate: Option<f64>,
    start: Instant,
    next: AtomicU64,
}

impl Driver {
    pub(super) fn new(scale: &Scale) -> Self {
        Self {
            people: scale.people,
            seed: scale.seed,
            calls: CONNECTIONS * u64::from(scale.calls),
            issued: AtomicU64::new(0),
        }
    }

    /// The same driver with shorter rounds.
    pub(super) fn with_fewer_calls(&self, divisor: u32) -> Self {
        Self {
            calls: self.calls.div_ceil(divisor.into()),
            issued: AtomicU64::new(self.issued.load(Ordering::Relaxed)),
            ..*self
        }
    }

    /// The maximum number of calls per second.
    pub(super) fn rate(&self, connect: Connect<'_>, read: Read) -> Result<f64> {
        let mut connections = self.warm_connections(connect, read)?;
        let round = Round::new(read, self.calls, None);
        self.run(&mut connections, &round)?;
        Ok(self.calls as f64 / round.start.elapsed().as_secs_f64())
    }

    /// The 99th percentile of the latency at a fixed rate, in milliseconds. A call's latency counts
    /// from the time at which it was due, so a stall also counts against the calls that it delays.
    pub(super) fn p99_ms(&self, connect: Connect<'_>, read: Read, rate: f64) -> Result<f64> {
        let mut connections = self.warm_connections(connect, read)?;
        let round = Round::new(read, self.calls.div_ceil(2), Some(rate));
        Ok(p99(self.run(&mut connections, &round)?))
    }

    fn warm_connections(
        &self,
        connect: Connect<'_>,
        read: Read,
    ) -> Result<Vec<Box<dyn Connection>>> {
        let connections = (0..CONNECTIONS).map(|_| connect());
        let mut connections = connections.collect::<Result<Vec<_>>>()?;
        self.run(&mut connections, &Round::new(read, self.calls / 10, None))?;
        Ok(connections)
    }

    /// Returns the latencies in milliseconds, if the round has a rate.
    fn run(&self, connections: &mut [Box<dyn Connection>], round: &Round) -> Result<Vec<f64>> {
        thread::scope(|scope| {
            let threads = connections.iter_mut();
            let threads = threads.map(|one| scope.spawn(move || self.drive(one.as_mut(), round)));
            let mut latencies = Vec::new();
            for thread in Vec::from_iter(threads) {
                latencies.extend(thread.join().map_err(|_| anyhow!("a client panicked"))??);
            }
            Ok(latencies)
        })
    }

    fn drive(&self, connection: &mut dyn Connection, round: &Round) -> Result<Vec<f64>> {
        let mut latencies = Vec::new();
        loop {
            let call = round.next.fetch_add(1, Ordering::Relaxed);
            if call >= round.calls {
                return Ok(latencies);
            }
            let issued = self.issued.fetch_add(1, Ordering::Relaxed);
            let person = Random::of_item(!self.seed, issued).next() % self.people;
            let offset = round.rate.map(|rate| call as f64 / rate);
            let due = offset.map(|seconds| round.start + Duration::from_secs_f64(seconds));
            if let Some(due) = due {
                while let Some(wait) = due.checked_duration_since(Instant::now()) {
                    thread::park_timeout(wait);
                }
            }
            connection.call(&people::key(person))?;
            latencies.extend(due.map(|due| due.elapsed().as_secs_f64() * 1e3));
            if call.is_multiple_of(CHECK_INTERVAL) {
                self.check(person, round.read, &connection.values()?)?;
            }
        }
    }

    fn check(&self, person: u64, read: Read, found: &[String]) -> Result<()> {
        let values = people::values(self.seed, person);
        let expected = match read {
            Read::Membership => vec![people::is_member(&values).to_string()],
            Read::Tags => values,
            Read::Offer => offers::decision(&values),
        };
        ensure!(
            found == expected,
            "person {person} has {found:?}, expected {expected:?}"
        );
        Ok(())
    }
}

impl Round {
    fn new(read: Read, calls: u64, rate: Option<f64>) -> Self {
        Self {
            read,
            calls,
            rate,
            start: Instant::now(),
            next: AtomicU64::new(0),
        }
    }
}

/// 64 hexadecimal digits that differ between runs.
pub(super) fn secret() -> String {
    let parts = (0..4).map(|part| format!("{:016x}", RandomState::new().hash_one(part)));
    parts.collect::<Vec<_>>().concat()
}
