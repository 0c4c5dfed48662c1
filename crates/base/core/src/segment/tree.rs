//! The unbound segment tree: names are not resolved, and literals are as written.
//!
//! `parse(print(tree)) = tree` for every tree that [`Expr::normalized`] returns unchanged.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use super::{
    calendar_field::DatePart,
    rows::{ColumnRef, Rows, Subquery},
    selection::Amount,
    timeline::{FunnelStep, PathStep, Sequence},
    version::VersionChoice,
};
use crate::schema::Name;

/// A set of people. `And`, `Or` and `Not` are intersection, union and complement.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Expr {
    /// `TRUE`: the population.
    All,
    /// `FALSE`: the empty set.
    Nothing,
    /// Intersection of at least two; never directly holds an `And`.
    And(Vec<Expr>),
    /// Union of at least two; never directly holds an `Or`.
    Or(Vec<Expr>),
    /// Complement in the population.
    Not(Box<Expr>),
    /// `segment('name')`: the saved segment, as defined at the query's log index.
    Segment(Name),
    /// `list('name')`: the people to whom a static list's entries resolve at the query's log index.
    List(Name),
    /// People for whom SQL's three-valued logic makes the boolean TRUE.
    Leaf(Scalar),
    /// `top(metric, n => …, within => …)`: the people of a set with the highest values. Ties go to
    /// the smaller OneID.
    Top {
        /// A number, a date or a timestamp. People for whom it is NULL are excluded.
        metric: Scalar,
        /// How many to select among the people who have a value.
        amount: Amount,
        /// The set to select from.
        within: Box<Expr>,
    },
    /// `sample(n => …, seed => …, within => …)`: a deterministic hash sample of a set.
    Sample {
        /// The size of the sample.
        amount: Amount,
        /// The hash seed: the same seed selects the same people.
        seed: u32,
        /// The set to sample from.
        within: Box<Expr>,
    },
    /// `bucket(number, of, seed)`: one of `of` hash buckets of about equal size.
    Bucket {
        /// The bucket's number, counting from 0.
        number: u32,
        /// The number of buckets.
        of: u32,
        /// The hash seed.
        seed: u32,
    },
}

/// A value of one person, three-valued where boolean.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Scalar {
    /// A tag's value.
    Tag(Name),
    /// A constant.
    Literal(Literal),
    /// `now()`: the instant `as_of`.
    Now,
    /// `today()`: the calendar day of `as_of` in the segment's zone.
    Today,
    /// `left op right`.
    Compare {
        /// The operator.
        op: CompareOp,
        /// Left side.
        left: Box<Scalar>,
        /// Right side.
        right: Box<Scalar>,
    },
    /// `value [NOT] IN (list)`.
    In {
        /// The tested value.
        value: Box<Scalar>,
        /// At least one literal.
        list: Vec<Literal>,
        /// `NOT IN`.
        negated: bool,
    },
    /// `value [NOT] BETWEEN low AND high`, both ends included.
    Between {
        /// The tested value.
        value: Box<Scalar>,
        /// Lower end.
        low: Box<Scalar>,
        /// Upper end.
        high: Box<Scalar>,
        /// `NOT BETWEEN`.
        negated: bool,
    },
    /// `value [NOT] LIKE pattern`: `%` matches any string, `_` one character, and `\` escapes.
    Like {
        /// The text.
        value: Box<Scalar>,
        /// The pattern.
        pattern: String,
        /// `NOT LIKE`.
        negated: bool,
    },
    /// `value IS [NOT] NULL`.
    IsNull {
        /// The tested value.
        value: Box<Scalar>,
        /// `IS NOT NULL`.
        negated: bool,
    },
    /// Three-valued AND; appears only inside a leaf, as in CASE or COALESCE.
    And(Vec<Scalar>),
    /// Three-valued OR; appears only inside a leaf.
    Or(Vec<Scalar>),
    /// Three-valued NOT; appears only inside a leaf.
    Not(Box<Scalar>),
    /// `left op right` over numbers.
    Arithmetic {
        /// The operator.
        op: ArithmeticOp,
        /// Left side.
        left: Box<Scalar>,
        /// Right side.
        right: Box<Scalar>,
    },
    /// `value + INTERVAL` or, with a negative interval, `value - INTERVAL`; over dates, timestamps.
    Shift {
        /// A date or timestamp.
        value: Box<Scalar>,
        /// The interval to add.
        by: Interval,
    },
    /// `date_trunc('unit', value)`: the start of the local unit.
    DateTrunc {
        /// The unit.
        unit: DateUnit,
        /// A date or timestamp.
        value: Box<Scalar>,
    },
    /// `days_between(from, to)`: local calendar days, `to - from`.
    DaysBetween {
        /// The start date or timestamp.
        from: Box<Scalar>,
        /// The end date or timestamp.
        to: Box<Scalar>,
    },
    /// `lower(text)`: Unicode lower case.
    Lower(Box<Scalar>),
    /// `prefix(text, 'start')`: whether the text starts with the string, without wildcards.
    Prefix {
        /// The text.
        value: Box<Scalar>,
        /// The prefix.
        start: String,
    },
    /// `contains(text, 'part')`: whether the text contains the string, without wildcards.
    Contains {
        /// The text.
        value: Box<Scalar>,
        /// The substring.
        part: String,
    },
    /// `has_any(set, 'a', …)` or `has_all(set, 'a', …)`: over a set tag, boolean.
    Has {
        /// The set.
        value: Box<Scalar>,
        /// At least one string.
        texts: Vec<String>,
        /// Whether all of the strings are required, instead of any.
        all: bool,
    },
    /// `CASE WHEN c THEN v … [ELSE v] END`; the form with an operand is lowered to this one.
    Case {
        /// (condition, value), at least one.
        branches: Vec<(Scalar, Scalar)>,
        /// ELSE; NULL where absent.
        otherwise: Option<Box<Scalar>>,
    },
    /// `COALESCE(a, …)`: the first that is not NULL.
    Coalesce(Vec<Scalar>),
    /// `(SELECT aggregate FROM …)`: an aggregate of the person's rows.
    Subquery(Box<Subquery>),
    /// `EXISTS (SELECT … FROM …)`: whether the person has such a row; never NULL.
    Exists(Box<Rows>),
    /// `sequence('(?1)(?2)', table, …)`: whether the person's rows match the pattern; never NULL.
    Sequence(Box<Sequence>),
    /// `funnel_step(window, table, …)`: how many steps the person completed, 0 or more; never NULL.
    FunnelStep(Box<FunnelStep>),
    /// A column of a row; appears only in a subquery.
    Column(ColumnRef),
    /// `growth(current, base [, on_zero => 'infinite'])`: `current / base`, by default NULL unless
    /// the base is positive. A comparison with k is evaluated as `current op k × base`, without
    /// dividing.
    Growth {
        /// The value in the later period.
        current: Box<Scalar>,
        /// The value in the earlier period.
        base: Box<Scalar>,
        /// Whether a positive `current` without a positive `base` exceeds every number.
        infinite: bool,
    },
    /// `month(value)`, `date_part('month', value)` or `extract(month FROM value)`.
    DatePart {
        /// The part of the local date or time.
        part: DatePart,
        /// A date or timestamp.
        value: Box<Scalar>,
    },
    /// `days_until_anniversary(value)`: days from `today()` to the next date with the month and
    /// day of a date or timestamp.
    DaysUntilAnniversary(Box<Scalar>),
    /// `previous(tag [, n])` or `at_version(tag, n)`: a tag's value in one of its versions.
    VersionedTag(Name, VersionChoice),
    /// `path_step(offset, table, start, …)`: the label of a step of the person's path, or NULL.
    PathStep(Box<PathStep>),
}

/// A constant as written.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Literal {
    /// `NULL`.
    Null,
    /// `TRUE`, `FALSE`.
    Bool(bool),
    /// Digits without a point, with an optional sign.
    Int(i128),
    /// Digits with a point: `unscaled × 10^-scale`, scale as written.
    Decimal {
        /// The digits as an integer.
        unscaled: i128,
        /// Digits after the point, 0 to 38.
        scale: u8,
    },
    /// `'text'`: the binder converts it to the type of the value it is compared with.
    Text(String),
    /// `DATE 'yyyy-mm-dd'`: days since 1970-01-01.
    Date(i32),
    /// `TIMESTAMP '… +08:00'` with an offset: UTC microseconds.
    Timestamp(i64),
    /// `TIMESTAMP '…'` without an offset: local microseconds in the segment's zone.
    LocalTimestamp(i64),
}

/// Comparison operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub enum CompareOp {
    Eq,
    NotEq,
    Lt,
    LtEq,
    Gt,
    GtEq,
}

impl CompareOp {
    /// The operator as SQL and the segment language write it.
    pub(crate) fn sign(self) -> &'static str {
        match self {
            Self::Eq => "=",
            Self::NotEq => "<>",
            Self::Lt => "<",
            Self::LtEq => "<=",
            Self::Gt => ">",
            Self::GtEq => ">=",
        }
    }

    /// Whether the comparison is true when the left side has this ordering to the right.
    pub fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Eq => order.is_eq(),
            Self::NotEq => order.is_ne(),
            Self::Lt => order.is_lt(),
            Self::LtEq => order.is_le(),
            Self::Gt => order.is_gt(),
            Self::GtEq => order.is_ge(),
        }
    }

    /// The equivalent operator for swapped operands.
    #[must_use]
    pub fn mirrored(self) -> Self {
        match self {
            Self::Eq | Self::NotEq => self,
            Self::Lt => Self::Gt,
            Self::LtEq => Self::GtEq,
            Self::Gt => Self::Lt,
            Self::GtEq => Self::LtEq,
        }
    }
}

/// Arithmetic operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub enum ArithmeticOp {
    Add,
    Sub,
    Mul,
    Div,
}

/// A calendar unit of `date_trunc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub enum DateUnit {
    Year,
    Quarter,
    Month,
    /// A week that starts on Monday.
    Week,
    Day,
    Hour,
    Minute,
}

/// A signed time interval: months and days on the local calendar, plus exact microseconds.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Interval {
    /// Calendar months; a year is 12. Applied first; the end of a month clamps.
    pub months: i32,
    /// Calendar days; a week is 7.
    pub days: i32,
    /// Exact microseconds: hours and below.
    pub micros: i64,
}
