//! One refusal, agreement or lift, as it is stored.

use serde::{Deserialize, Serialize};
use tagma_core::{
    Value,
    time::{MICROS_PER_DAY, Zone, local_date, local_midnight},
};

use super::{ConsentColumn, ConsentRow};
use crate::{Consent, Error, Result};

/// What a statement says.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    /// The customer wants no marketing.
    #[default]
    Refused,
    /// The customer wants it.
    Agreed,
    /// A user has declared earlier refusals a mistake.
    Lifted,
}

impl Choice {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Agreed => "agreed",
            Self::Lifted => "lifted",
        }
    }
}

/// Where a statement comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// A column that is bound as consent.
    #[default]
    Column,
    /// An unsubscribe link.
    Link,
    /// A reply such as STOP.
    Reply,
    /// A complaint about spam.
    Complaint,
    /// A user.
    Staff,
    /// A program.
    Api,
    /// A list of addresses.
    Import,
    /// It was stored without its source.
    Unknown,
}

impl Source {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Column => "column",
            Self::Link => "link",
            Self::Reply => "reply",
            Self::Complaint => "complaint",
            Self::Staff => "staff",
            Self::Api => "api",
            Self::Import => "import",
            Self::Unknown => "unknown",
        }
    }

    /// The source that a request for `count` addresses and people names. Without one, several
    /// opt-ins are a list, which only repeats what was said once.
    pub fn of_request(name: &str, consent: Consent, count: usize) -> Result<Self> {
        let nameable = [
            Self::Staff,
            Self::Api,
            Self::Import,
            Self::Link,
            Self::Reply,
        ];
        match name {
            "" if consent == Consent::OptedIn && count > 1 => Ok(Self::Import),
            "" => Ok(Self::Api),
            _ => nameable
                .into_iter()
                .find(|one| one.name() == name)
                .ok_or_else(|| {
                    Error::invalid("`source` must be `staff`, `api`, `import`, `link` or `reply`")
                }),
        }
    }

    /// Whether a refusal from it covers service messages too. A program that names no other source
    /// may be forwarding a STOP reply.
    pub fn blocks_service(self) -> bool {
        matches!(
            self,
            Self::Unknown | Self::Api | Self::Reply | Self::Complaint
        )
    }

    /// Whether the customer has refused in person, so that it cannot be a user's mistake.
    pub(crate) fn is_first_hand(self) -> bool {
        matches!(self, Self::Link | Self::Reply | Self::Complaint)
    }
}

/// The time or version that a row states.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rank {
    #[default]
    Unknown,
    Number(i64),
    Text(Box<str>),
    Time(i64),
}

/// The fields from `seq` to `day_end` are set only for a row.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Statement {
    /// For a row, by the binding at that time: the current binding judges `value` again.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) choice: Choice,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) source: Source,
    /// When it arrived; 0 if that is unknown.
    pub(super) recorded: i64,
    pub(super) seq: i64,
    /// A hash of the row's key.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) key: u64,
    pub(super) value: Box<str>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) rank: Rank,
    /// If `rank` is a midnight, which can stand for any time of its day, the end of that day.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) day_end: i64,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_undone: bool,
    /// Whether a restore may have removed its row.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_rolled_back: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_lifted: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) author: Box<str>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) reason: Box<str>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Statement {
    pub(crate) fn new(choice: Choice, source: Source, recorded: i64, author: &str) -> Self {
        Self {
            choice,
            source,
            recorded,
            author: author.into(),
            ..Self::default()
        }
    }

    /// `None` for a blank, which says nothing.
    pub(super) fn of_row(row: &ConsentRow, column: &ConsentColumn, zone: Zone) -> Option<Self> {
        let value = ConsentColumn::normalize(&row.value)?;
        let number = |number: i128| i64::try_from(number).map_or(Rank::Unknown, Rank::Number);
        let rank = match &row.rank {
            Value::Timestamp(time) => Rank::Time(*time),
            Value::Date(day) => local_midnight(*day, zone).map_or(Rank::Unknown, Rank::Time),
            Value::Int(unscaled) | Value::Decimal { unscaled, .. } => number(*unscaled),
            Value::Text(text) => Rank::Text(text.as_str().into()),
            _ => Rank::Unknown,
        };
        let day_end = match rank {
            Rank::Time(time) => end_of_day_from(time, zone),
            _ => None,
        };
        Some(Self {
            choice: column.choice(&value),
            recorded: row.arrived,
            seq: row.seq,
            key: row.key,
            value: value.into(),
            rank,
            day_end: day_end.unwrap_or_default(),
            ..Self::default()
        })
    }

    pub(crate) fn choice(&self) -> Choice {
        self.choice
    }

    pub(crate) fn recorded(&self) -> i64 {
        self.recorded
    }

    /// Whether it arrived later. Arrival numbers repeat after a restore, but times do not.
    pub(super) fn follows(&self, other: &Self) -> bool {
        self.seq > other.seq || self.recorded > other.recorded
    }

    pub(super) fn says_the_same(&self, other: &Self) -> bool {
        self.key == other.key && self.value == other.value
    }

    /// Whether it states a time after its own arrival, which is a mistake that orders nothing.
    pub(super) fn is_postdated(&self) -> bool {
        self.recorded > 0 && self.rank > Rank::Time(self.recorded + MICROS_PER_DAY)
    }
}

/// The last instant of the day that starts at `time`, if one does.
fn end_of_day_from(time: i64, zone: Zone) -> Option<i64> {
    let day = local_date(time, zone).ok()?;
    let next = local_midnight(day + 1, zone).ok()?;
    (local_midnight(day, zone).ok()? == time).then_some(next - 1)
}
