//! One refusal, agreement or lift, as it is stored.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tagma_core::{
    OneId, Value, message,
    time::{MICROS_PER_DAY, Zone, local_date, local_midnight},
};

use super::{ConsentColumn, ConsentRow, Medium};
use crate::{Consent, Error, Result};

const TOPIC_BYTES_MAX: usize = 64;

/// Checks the name of a topic, which customers see on the unsubscribe page.
pub fn check_topic(topic: &str) -> Result<()> {
    let is_clean = topic.trim() == topic && !topic.contains(char::is_control);
    if is_clean && (1..=TOPIC_BYTES_MAX).contains(&topic.len()) {
        return Ok(());
    }
    Err(Error::invalid(message!(
        "invalid_topic",
        "a topic is one line of 1 to 64 bytes, without spaces at its ends"
    )))
}

/// What a statement says.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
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
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Source {
    /// A column that is bound as consent.
    #[default]
    Column,
    /// An unsubscribe link.
    Link,
    /// A reply such as STOP.
    Reply,
    /// A reply that may be a refusal, until staff decide.
    UnclearReply,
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
        self.into()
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

    /// Whether only an explicit opt-in ends a refusal from it, and no row of a table.
    pub(super) fn needs_opt_in(self) -> bool {
        self.blocks_service() || self == Self::UnclearReply
    }

    /// Whether the customer has refused in person, so that it cannot be a user's mistake.
    pub(crate) fn is_first_hand(self) -> bool {
        matches!(self, Self::Link | Self::Reply | Self::Complaint)
    }
}

/// The time or version that a row states.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rank {
    #[default]
    Unknown,
    Number(i64),
    Text(Box<str>),
    Time(i64),
}

impl Rank {
    pub(super) fn time(&self) -> Option<i64> {
        match self {
            Self::Time(time) => Some(*time),
            _ => None,
        }
    }

    fn of(value: &Value, zone: Zone) -> Self {
        match value {
            Value::Timestamp(time) => Self::Time(*time),
            Value::Date(day) => local_midnight(*day, zone).map_or(Self::Unknown, Self::Time),
            Value::Int(number)
            | Value::Decimal {
                unscaled: number, ..
            } => i64::try_from(*number).map_or(Self::Unknown, Self::Number),
            Value::Text(text) => Self::Text(text.as_str().into()),
            _ => Self::Unknown,
        }
    }
}

/// The fields from `seq` on are set only for a row.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Statement {
    /// For a row, the current binding judges `value` again, and gives the medium and the topic.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) choice: Choice,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) source: Source,
    /// Where it was made: a channel's name or `TABLE.COLUMN`. Empty: in a vendor's account that
    /// had no channel.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) place: Arc<str>,
    /// Its number among the statements of its key and place, which identifies its row in the table
    /// of consent.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) position: u32,
    /// `None`: its channel has none.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) medium: Option<Medium>,
    /// Empty: all topics.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) topic: Arc<str>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) person: Option<OneId>,
    /// Whether `person` was only found to have the address, and so may not have said it.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_inferred: bool,
    /// When it arrived. A time before [`KNOWN_TIMES_START`] is unknown, and only gives an order.
    pub(super) recorded: i64,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_lifted: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) author: Arc<str>,
    /// Why a user has lifted or overridden refusals.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) reason: Arc<str>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) seq: i64,
    /// As [`ConsentRow::key`].
    #[serde(skip_serializing_if = "is_default")]
    pub(super) key: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) value: Arc<str>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) rank: Rank,
    /// If `rank` is a midnight, which can stand for any time of its day, the end of that day.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) day_end: i64,
    /// As [`ConsentRow::occurred`], or 0.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) occurred: i64,
    /// Whether the value is not newer than `rank`. A member's time of registration does not say so.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_dated: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_undone: bool,
}

const KNOWN_TIMES_START: i64 = MICROS_PER_DAY;

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Statement {
    /// `None` for a blank, which says nothing.
    pub(super) fn of_row(row: &ConsentRow, column: &ConsentColumn, zone: Zone) -> Option<Self> {
        let mut value = ConsentColumn::normalize(&row.value)?;
        let mut rank = Rank::of(&row.rank, zone);
        let mut occurred = Rank::of(&row.occurred, zone).time();
        if let Some(time) = Rank::of(&row.value, zone).time() {
            // The value is the time of an opt-out, as in `unsubscribed_at`.
            "time".clone_into(&mut value);
            rank = Rank::Time(time);
            occurred = Some(time);
        }
        let day_end = rank.time().and_then(|time| end_of_day_from(time, zone));
        Some(Self {
            choice: column.choice(&value),
            place: column.scope().into(),
            person: row.origin,
            recorded: row.arrived,
            seq: row.seq,
            key: row.key,
            value: value.into(),
            rank,
            day_end: day_end.unwrap_or_default(),
            occurred: occurred.unwrap_or_default(),
            is_dated: row.is_versioned || occurred.is_some(),
            ..Self::default()
        })
    }

    pub(super) fn is_row(&self) -> bool {
        self.source == Source::Column
    }

    /// Whether it is a refusal from another source than a column.
    pub(super) fn is_opt_out(&self) -> bool {
        self.choice == Choice::Refused && !self.is_row()
    }

    /// Whether it has an effect that must follow a person to other addresses.
    pub(super) fn needs_person(&self) -> bool {
        (self.choice == Choice::Refused && !self.is_lifted) || self.is_explicit_opt_in()
    }

    /// Whether its place is a column. The name of a channel has no dot.
    pub(super) fn is_in_column(&self) -> bool {
        self.place.contains('.')
    }

    /// Whether it is a refusal of service messages too.
    pub(super) fn blocks_service(&self) -> bool {
        self.source.blocks_service() && self.topic.is_empty()
    }

    pub(super) fn arrival(&self) -> Option<i64> {
        Some(self.recorded).filter(|time| *time >= KNOWN_TIMES_START)
    }

    /// Whether it arrived later. Arrival numbers repeat after a restore, but times do not.
    pub(super) fn follows(&self, other: &Self) -> bool {
        self.seq > other.seq || self.recorded > other.recorded
    }

    /// Whether two rows of an account can be versions of one row. A table can get its key later.
    pub(super) fn has_key_of(&self, other: &Self) -> bool {
        self.key == other.key || self.key == 0 || other.key == 0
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
