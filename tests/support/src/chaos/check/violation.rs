//! The violations that a chaos run can find.

use std::fmt;

use crate::chaos::history::{Answer, Question, Reign, Request};

/// A broken guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// Some rows of an acknowledged request are missing. The number is how many rows were found.
    Lost(Request, u64),
    /// Some rows of a request are stored more than once. The number is how many rows were found.
    Doubled(Request, u64),
    /// Rows exist of a rejected request, or of only part of an unacknowledged one.
    Phantom(Request, u64),
    /// Rows exist of a request that was never sent: the writer and the request number.
    Unsent(u32, u32),
    /// A writer got inconsistent responses about a request; the string describes them.
    Contradicted(Request, String),
    /// A repeated query returned a different count at the same index and `as_of`: the first result,
    /// and the later count.
    Changed(Answer, u64),
    /// A linearizable query was evaluated at an index before an already acknowledged write.
    Stale(Answer),
    /// A count differs from the one computed from the rows, which is the second field.
    Miscounted(Answer, u64),
    /// A key's operations are not linearizable: the key, and how many could be ordered.
    NotLinearizable(String, usize),
    /// The linearizability search exceeded its limit: the run has too many operations per key.
    Undecided(String),
    /// A random expression's result differs from the oracle's: the query, the response, and the
    /// expected count.
    Differs(String, String, u64),
    /// A paused worker resumed after its shards were reassigned, and still got a manifest
    /// committed.
    Accepted(String),
    /// Two workers owned a shard under one epoch: one's ownership, and the other's name.
    TwoWriters(Reign, String),
    /// A client stopped with an error that no fault explains, such as a rejected request.
    Refused(String),
    /// The cluster did not recover after a fault; the string says what was still missing.
    NotHealed(String),
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost(request, found) => {
                write!(f, "lost: {found} rows are left of {request:?}")
            }
            Self::Doubled(request, found) => write!(f, "doubled: {found} rows of {request:?}"),
            Self::Phantom(request, found) => write!(f, "phantom: {found} rows of {request:?}"),
            Self::Unsent(writer, number) => {
                write!(f, "phantom: writer {writer} never sent request {number}")
            }
            Self::Contradicted(request, told) => write!(f, "contradicted: {request:?}: {told}"),
            Self::Changed(answer, later) => {
                write!(f, "changed: {later} people, once it was {answer:?}")
            }
            Self::Stale(answer) => write!(f, "stale: {answer:?}"),
            Self::Miscounted(answer, expected) => {
                let who = question(answer.question);
                let Answer { index, count, .. } = answer;
                write!(
                    f,
                    "miscounted: {count} people {who} at {index}, not {expected}"
                )
            }
            Self::NotLinearizable(key, explained) => write!(
                f,
                "not linearizable: of the operations on `{key}` only {explained} can be put in \
                 any order"
            ),
            Self::Undecided(key) => write!(f, "undecided: too many operations on `{key}`"),
            Self::Differs(asked, told, expected) => {
                write!(f, "different: {told}, not {expected} people: {asked}")
            }
            Self::Accepted(what) => write!(f, "accepted of an old owner: {what}"),
            Self::TwoWriters(reign, other) => write!(f, "two writers: {other}, and {reign:?}"),
            Self::Refused(told) => write!(f, "refused: {told}"),
            Self::NotHealed(lacking) => write!(f, "not healed: {lacking}"),
        }
    }
}

fn question(question: Question) -> String {
    match question {
        Question::Everybody => "in all".to_owned(),
        Question::Visited(rows) => format!("with {rows} rows or more"),
        Question::Tagged(rows) => format!("whose tag says {rows} rows or more"),
        Question::Torn => "with half a version".to_owned(),
    }
}
