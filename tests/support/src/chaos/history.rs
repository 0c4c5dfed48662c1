//! The record of a run: the clients' requests and responses, and which worker owned which shard. It
//! is the input of the checkers.

use std::collections::{BTreeMap, BTreeSet};

/// Everything recorded during one run.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The write requests that were sent.
    pub requests: Vec<Request>,
    /// The results of count queries, in any order. A query may appear several times.
    pub answers: Vec<Answer>,
    /// Published versions of the tags.
    pub versions: Vec<Version>,
    /// Operations by key, which names a saved segment or a static list.
    pub operations: BTreeMap<String, Vec<Operation>>,
    /// Which worker acquired which shard under which epoch.
    pub reigns: BTreeSet<Reign>,
}

/// A worker's ownership of a shard under one epoch.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reign {
    /// The shard.
    pub shard: u32,
    /// The shard's ownership epoch.
    pub epoch: u64,
    /// Name of the worker.
    pub worker: String,
}

/// One write request, identified by its writer and number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Request {
    /// The number of the writer that sent it.
    pub writer: u32,
    /// Its number among the writer's requests, counting from 1.
    pub number: u32,
    /// The number of its rows.
    pub rows: u32,
    /// Its outcome, as far as the writer knows.
    pub fate: Fate,
}

/// The outcome of a write request, as far as its writer knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The rows were acknowledged at this log index, on the first attempt or a retry.
    Acknowledged(u64),
    /// The rows were not applied, and never will be.
    Refused,
    /// The outcome is unknown: either all rows were applied, or none.
    Unknown,
}

/// A count query about the people who have visits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Question {
    /// The number of people with any visit.
    Everybody,
    /// The number of people with at least this many rows.
    Visited(u32),
    /// The number of people whose tag, a count of their rows, is at least this value.
    Tagged(u32),
    /// The number of people for whom two identical tags of one run differ. It must be 0.
    Torn,
}

/// The result of a count query, which must depend only on the query, the index and `as_of`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    /// The query.
    pub question: Question,
    /// The log index at which it was evaluated.
    pub index: u64,
    /// What `now()` meant, UTC microseconds.
    pub as_of: i64,
    /// The number of people that it returned.
    pub count: u64,
    /// For a linearizable query, the highest index acknowledged before it was sent; otherwise 0.
    pub at_least: u64,
}

/// A published version of the two tags that count each person's visits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    /// The log index at which it was published.
    pub index: u64,
    /// The log index of the rows from which it was computed.
    pub source: u64,
}

/// A call that reads or changes one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    /// When it was called, in nanoseconds on the clock that all clients share.
    pub called: u64,
    /// What it does.
    pub input: Input,
    /// When it returned, and its result. `None` if it is unknown whether it took effect.
    pub returned: Option<(u64, Output)>,
}

/// What an operation does to the value of its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Input {
    /// Reads the value.
    Read,
    /// Sets the value.
    Write(u64),
    /// Sets the value if there is none, and is rejected otherwise.
    Create(u64),
    /// Adds to the value, and is rejected if there is none.
    Add(u64),
}

/// The result of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// It took effect.
    Done,
    /// It was rejected, and will never take effect.
    Refused,
    /// The value that a read returned; `None` if the key has no value.
    Value(Option<u64>),
}
