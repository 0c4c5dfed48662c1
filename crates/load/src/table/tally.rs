//! The looks of a column's values, counted, and the type that holds them all.

use tagma_core::schema::ColumnType;

use super::{column_type, look::Look};

/// Most digits after the point of a decimal; numbers with more are floats.
const DECIMAL_SCALE_MAX: u32 = 4;
const DECIMAL_DIGITS: u32 = 18;
const DECIMAL_DIGITS_MAX: u32 = 38;
/// Of a value that is shown.
const EXAMPLE_CHARS: usize = 64;

/// A value, shortened, and its row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Example {
    pub(crate) row: u64,
    pub(crate) value: String,
}

/// A type, with the digits before the point that its numbers need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Guess {
    pub(crate) column_type: ColumnType,
    integer_digits: u32,
}

/// Values of one look.
#[derive(Debug, Clone, Default)]
struct Seen {
    count: u64,
    first: Option<Example>,
}

/// The number of values of each look.
#[derive(Debug, Clone, Default)]
pub(super) struct Tally {
    bools: Seen,
    ints: Seen,
    decimals: Seen,
    floats: Seen,
    dates: Seen,
    timestamps: Seen,
    texts: Seen,
    integer_digits: u32,
    scale: u32,
}

/// A column of other values in which one in so many is text: these are rather mistakes.
const DOUBT_ONE_IN: u64 = 10;

impl Example {
    pub(super) fn new(value: &str, row: u64) -> Self {
        Self {
            row,
            value: value.chars().take(EXAMPLE_CHARS).collect(),
        }
    }
}

impl Tally {
    pub(super) fn add(&mut self, look: Look, value: &str, row: u64) {
        if let Look::Int { digits } | Look::Decimal { digits, .. } = look {
            self.integer_digits = self.integer_digits.max(digits);
        }
        if let Look::Decimal { scale, .. } = look {
            self.scale = self.scale.max(scale);
        }
        let seen = match look {
            Look::Bool => &mut self.bools,
            Look::Int { .. } => &mut self.ints,
            Look::Decimal { .. } => &mut self.decimals,
            Look::Float => &mut self.floats,
            Look::Date => &mut self.dates,
            Look::Timestamp => &mut self.timestamps,
            Look::Text => &mut self.texts,
        };
        seen.count += 1;
        seen.first.get_or_insert_with(|| Example::new(value, row));
    }

    /// Adds the values of another tally.
    pub(super) fn merge(&mut self, other: &Self) {
        self.integer_digits = self.integer_digits.max(other.integer_digits);
        self.scale = self.scale.max(other.scale);
        for (own, added) in [
            (&mut self.bools, &other.bools),
            (&mut self.ints, &other.ints),
            (&mut self.decimals, &other.decimals),
            (&mut self.floats, &other.floats),
            (&mut self.dates, &other.dates),
            (&mut self.timestamps, &other.timestamps),
            (&mut self.texts, &other.texts),
        ] {
            own.count += added.count;
            own.first = own.first.take().or_else(|| added.first.clone());
        }
    }

    /// Removes the texts, so that another reading of them can be merged.
    pub(super) fn clear_texts(&mut self) {
        self.texts = Seen::default();
    }

    /// Likewise for numbers with decimals.
    pub(super) fn clear_decimals(&mut self) {
        (self.decimals, self.scale) = (Seen::default(), 0);
    }

    pub(super) fn count(&self) -> u64 {
        self.bools.count + self.numbers() + self.times() + self.texts.count
    }

    fn numbers(&self) -> u64 {
        self.ints.count + self.decimals.count + self.floats.count
    }

    fn times(&self) -> u64 {
        self.dates.count + self.timestamps.count
    }

    pub(super) fn is_mostly_numbers(&self) -> bool {
        self.numbers() * 2 > self.count()
    }

    pub(super) fn first_text(&self) -> Option<&Example> {
        self.texts.first.as_ref()
    }

    /// The first value that is not a date or a timestamp.
    pub(super) fn first_non_time(&self) -> Option<&Example> {
        let others = [
            &self.bools,
            &self.ints,
            &self.decimals,
            &self.floats,
            &self.texts,
        ];
        let firsts = others.into_iter().filter_map(|seen| seen.first.as_ref());
        firsts.min_by_key(|example| example.row)
    }

    /// The type; `None` where every value was null.
    pub(super) fn guess(&self) -> Option<Guess> {
        let column_type = match self.types().as_slice() {
            [] => return None,
            [(one, _)] => *one,
            _ => ColumnType::Text,
        };
        Some(Guess {
            column_type,
            integer_digits: self.integer_digits,
        })
    }

    /// The value that made the guess what it is: the first text of a text, the first decimal of a
    /// decimal.
    pub(super) fn example(&self) -> Option<Example> {
        let types = self.types();
        // Text comes last, and is what mixtures are.
        let (_, seen) = types.last()?;
        seen.first.clone()
    }

    /// Why the column may well not be the text that it is taken for; `None` where nothing says so.
    pub(super) fn doubt(&self) -> Option<String> {
        let types = self.types();
        let (last, odd) = types.last()?;
        let first = odd.first.as_ref()?;
        let is_text = *last == ColumnType::Text;
        let is_large = is_text && is_large(&first.value);
        let is_rare = self.texts.count * DOUBT_ONE_IN <= self.count();
        if !is_large && (types.len() == 1 || is_text && !is_rare) {
            return None;
        }
        let beside = match types.as_slice() {
            [(main, _), _, ..] => format!("besides {} values, it", column_type::print(*main)),
            _ => "it".to_owned(),
        };
        let why = match is_large {
            true => ", too large for a 64-bit integer",
            false => "",
        };
        let more = match odd.count {
            1 => String::new(),
            count => format!(" (and {} more like it)", count - 1),
        };
        let Example { row, value } = first;
        Some(format!(
            "is inferred as text: {beside} contains `{value}` in row {row}{why}{more}"
        ))
    }

    /// Types that no other holds, in a fixed order, each with the values that made it.
    fn types(&self) -> Vec<(ColumnType, &Seen)> {
        let has = |seen: &Seen| seen.count > 0;
        let numbers = [&self.floats, &self.decimals, &self.ints];
        let times = [&self.timestamps, &self.dates];
        let time = match has(&self.timestamps) {
            true => ColumnType::Timestamp,
            false => ColumnType::Date,
        };
        let families = [
            (ColumnType::Bool, Some(&self.bools)),
            (self.number(), numbers.into_iter().find(|seen| has(seen))),
            (time, times.into_iter().find(|seen| has(seen))),
            (ColumnType::Text, Some(&self.texts)),
        ];
        families
            .into_iter()
            .filter_map(|(column_type, seen)| Some((column_type, seen.filter(|seen| has(seen))?)))
            .collect()
    }

    fn number(&self) -> ColumnType {
        if self.floats.count > 0 || self.scale > DECIMAL_SCALE_MAX {
            return ColumnType::Float;
        }
        if self.decimals.count == 0 {
            return ColumnType::Int;
        }
        decimal(self.integer_digits, self.scale)
    }
}

/// Whether a text is a whole number that only its size keeps from being an int.
fn is_large(value: &str) -> bool {
    let value = value.trim();
    let digits = value.strip_prefix('-').unwrap_or(value);
    digits.len() >= 19 && !digits.starts_with('0') && digits.bytes().all(|b| b.is_ascii_digit())
}

impl Guess {
    /// The guess where the file itself declares a type.
    pub(crate) fn declared(column_type: ColumnType) -> Self {
        let integer_digits = match column_type {
            ColumnType::Int => 19,
            ColumnType::Decimal { precision, scale } => u32::from(precision - scale),
            _ => 0,
        };
        Self {
            column_type,
            integer_digits,
        }
    }

    /// The type that holds the values of both; `None` where there is none but text.
    pub(crate) fn with(self, other: Self) -> Option<Self> {
        use ColumnType::{Date, Decimal, Float, Int, Timestamp};
        let integer_digits = self.integer_digits.max(other.integer_digits);
        let column_type = match (self.column_type, other.column_type) {
            (a, b) if a == b => a,
            (Decimal { scale: a, .. }, Decimal { scale: b, .. }) => {
                decimal(integer_digits, u32::from(a.max(b)))
            }
            (Int, Decimal { scale, .. }) | (Decimal { scale, .. }, Int) => {
                decimal(integer_digits, u32::from(scale))
            }
            (Int | Decimal { .. }, Float) | (Float, Int | Decimal { .. }) => Float,
            (Date, Timestamp) | (Timestamp, Date) => Timestamp,
            _ => return None,
        };
        Some(Self {
            column_type,
            integer_digits,
        })
    }
}

fn decimal(integer_digits: u32, scale: u32) -> ColumnType {
    let digits = integer_digits + scale;
    if digits > DECIMAL_DIGITS_MAX {
        return ColumnType::Float;
    }
    let precision = if digits <= DECIMAL_DIGITS {
        DECIMAL_DIGITS
    } else {
        DECIMAL_DIGITS_MAX
    };
    ColumnType::Decimal {
        precision: precision as u8,
        scale: scale as u8,
    }
}
