//! What clients did and were told, and what workers took for their own.
//! Checkers read nothing else.

use std::collections::{BTreeMap, BTreeSet};

/// Everything that one run has to be judged by.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// Rows that were sent.
    pub requests: Vec<Request>,
    /// Answers, in any order; the same question may be answered several times.
    pub answers: Vec<Answer>,
    /// Published versions of the tags.
    pub versions: Vec<Version>,
    /// Operations by key: a saved segment or a kept list.
    pub operations: BTreeMap<String, Vec<Operation>>,
    /// Who took which shard for their own.
    pub reigns: BTreeSet<Reign>,
}

/// A worker began to write the files of a shard under an epoch.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reign {
    /// The shard.
    pub shard: u32,
    /// Its epoch.
    pub epoch: u64,
    /// Name of the worker.
    pub worker: String,
}

/// Rows that one client sent at once, under a number of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Request {
    /// Who sent them.
    pub writer: u32,
    /// Which of the writer's requests, from 1.
    pub number: u32,
    /// How many rows.
    pub rows: u32,
    /// What became of them, as the writer was told.
    pub fate: Fate,
}

/// What a writer knows of its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// They were acknowledged with this index, at the first attempt or a later one.
    Acknowledged(u64),
    /// The writer was told that they were not taken, and never will be.
    Refused,
    /// Nobody has told: all of them are there, or none.
    Unknown,
}

/// What is asked about people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Question {
    /// How many people there are who visit.
    Everybody,
    /// How many have at least so many rows.
    Visited(u32),
    /// For how many the tag says at least so many rows.
    Tagged(u32),
    /// For how many two tags of one run, which say the same, differ.
    Torn,
}

/// An answer: a function of question, index and `as_of`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    /// What was asked.
    pub question: Question,
    /// Index of the answer.
    pub index: u64,
    /// What `now()` meant, UTC microseconds.
    pub as_of: i64,
    /// How many people.
    pub count: u64,
    /// Newest acknowledged index when a linearizable question was asked; 0 for other questions.
    pub at_least: u64,
}

/// A version of the tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    /// Index from which it is read.
    pub index: u64,
    /// Index whose rows it was computed from.
    pub source: u64,
}

/// A call that reads or changes one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    /// When it was called, nanoseconds of one clock.
    pub called: u64,
    /// What it does.
    pub input: Input,
    /// When it returned and what it told; `None`: nobody knows whether it was done.
    pub returned: Option<(u64, Output)>,
}

/// What an operation does to the value of its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Input {
    /// Tells it.
    Read,
    /// Sets it.
    Write(u64),
    /// Sets it where there is none, and is refused else.
    Create(u64),
    /// Adds to it, and is refused where there is none.
    Add(u64),
}

/// What an operation tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// It was done.
    Done,
    /// It was not, and never will be.
    Refused,
    /// The value, `None` where there is none.
    Value(Option<u64>),
}
