//! What must never be.

use std::fmt;

use crate::chaos::history::{Answer, Question, Reign, Request};

/// A broken promise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// Acknowledged rows are not all there.
    Lost(Request, u64),
    /// Rows are there more than once.
    Doubled(Request, u64),
    /// Rows are there that were refused, or only some of a request.
    Phantom(Request, u64),
    /// Rows are there that nobody has sent: writer, number.
    Unsent(u32, u32),
    /// A writer was told two things that cannot both be, the second one last.
    Contradicted(Request, String),
    /// A question had another answer at the same index and `as_of`.
    Changed(Answer, u64),
    /// A linearizable question was answered from before something that was acknowledged.
    Stale(Answer),
    /// A count is not what the rows up to its index give.
    Miscounted(Answer, u64),
    /// No order of a key's operations explains what they told; how many could be explained.
    NotLinearizable(String, usize),
    /// A key's operations were too many to be judged: the run is too long for its keys.
    Undecided(String),
    /// A random expression was not answered as the oracle does: what was asked, what was told, how
    /// many people the oracle has.
    Differs(String, String, u64),
    /// A worker woke up after its shards had other owners, and something of it was taken.
    Accepted(String),
    /// Two workers have owned a shard under one epoch: the later one, and the other's name.
    TwoWriters(Reign, String),
    /// A client was refused for a reason that no fault explains.
    Refused(String),
    /// Faults were over, and the cluster did not come back: what it lacked.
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
