//! The looks of a column's values, counted, and the type that holds them all.

use tagma_cells::{ROUNDED_EXPONENT_MIN, exact_number, without_float_noise};
use tagma_core::{Diagnostic, Message, message, schema::ColumnType};

use super::look::Look;
use crate::read::header_words::Meaning;

/// Most digits after the point of a decimal; numbers with more are floats.
const DECIMAL_SCALE_MAX: u32 = 4;
const DECIMAL_DIGITS: u32 = 18;
const DECIMAL_DIGITS_MAX: u32 = 38;
/// Digits that a float always holds exactly.
const FLOAT_DIGITS: u32 = 15;
/// Whole numbers of this length look like phone numbers or IDs.
const LONG_CODE_DIGITS: u32 = 10;
/// Whole numbers that all have the same length, of at least this, look like postcodes or IDs.
const SHORT_CODE_DIGITS: u32 = 4;
/// Texts are stray if there are this many numbers or dates for each.
const VALUES_PER_STRAY: u64 = 20;
/// A single text is stray if there are this many numbers or dates.
const VALUES_PER_SINGLE_STRAY: u64 = 3;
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
    /// Whether a float would round some value.
    has_long_numbers: bool,
    /// Whether some values are text in the file, so that another file can make the column text.
    accepts_text: bool,
}

/// The decimal places of a column's numbers, apart from those with too many to widen it for.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DecimalPlaces {
    /// Without trailing zeros.
    pub(crate) needed: u8,
    /// With them, as a new table would have.
    pub(crate) written: u8,
}

impl DecimalPlaces {
    fn see(&mut self, value: &str, scale: u32) {
        let digits = value.chars().rev().skip_while(|c| !c.is_numeric());
        let zeros = digits.take_while(|c| *c == '0').count() as u32;
        let needed = scale.saturating_sub(zeros);
        if needed <= u32::from(ColumnType::WIDENED_SCALE_MAX) {
            self.needed = self.needed.max(needed as u8);
        } else if let Some(meant) =
            exact_number(&value.replace(',', ".")).and_then(without_float_noise)
        {
            self.needed = self.needed.max(meant.scale());
        }
        if scale <= DECIMAL_SCALE_MAX {
            self.written = self.written.max(scale as u8);
        }
    }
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
    pub(super) places: DecimalPlaces,
    /// The digits of the shortest whole number.
    shortest_int: Option<u32>,
    has_nonzero_int: bool,
    /// The first float such as `1.38E+17`.
    rounded: Option<Example>,
    /// Some text has a digit, like `14a`.
    has_text_with_digits: bool,
    /// Some text has digits and no letter, like `00123` or `138-0013`.
    has_text_of_digits: bool,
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
            if scale > u32::from(self.places.needed) {
                self.places.see(value, scale);
            }
        } else if look == Look::Float
            && let Some(number) = exact_number(&value.replace(',', "."))
        {
            self.places.see(&number.to_string(), number.scale().into());
        }
        match look {
            Look::Int { digits } => {
                self.shortest_int = Some(self.shortest_int.map_or(digits, |own| own.min(digits)));
                self.has_nonzero_int |= value != "0";
            }
            Look::Float if self.rounded.is_none() && is_rounded(value) => {
                self.rounded = Some(Example::new(value, row));
            }
            Look::Text if !self.has_text_of_digits && value.bytes().any(|b| b.is_ascii_digit()) => {
                self.has_text_with_digits = true;
                self.has_text_of_digits = !value.chars().any(char::is_alphabetic);
            }
            _ => {}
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
        self.places.needed = self.places.needed.max(other.places.needed);
        self.places.written = self.places.written.max(other.places.written);
        let shortest = self.shortest_int.into_iter().chain(other.shortest_int);
        self.shortest_int = shortest.min();
        self.has_text_with_digits |= other.has_text_with_digits;
        self.has_text_of_digits |= other.has_text_of_digits;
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
        (self.has_text_with_digits, self.has_text_of_digits) = (false, false);
    }

    /// Likewise for numbers with decimals.
    pub(super) fn clear_decimals(&mut self) {
        (self.decimals, self.scale) = (Seen::default(), 0);
        self.places = DecimalPlaces::default();
    }

    pub(super) fn count(&self) -> u64 {
        self.bools.count + self.numbers() + self.times() + self.texts.count
    }

    pub(super) fn numbers(&self) -> u64 {
        self.ints.count + self.decimals.count + self.floats.count
    }

    fn times(&self) -> u64 {
        self.dates.count + self.timestamps.count
    }

    pub(super) fn is_mostly_numbers(&self) -> bool {
        self.numbers() * 2 > self.count()
    }

    /// Whether there are whole numbers such as `850`, and none such as `1200`.
    pub(super) fn has_only_short_ints(&self) -> bool {
        self.has_nonzero_int && self.integer_digits <= 3
    }

    /// Whether the numbers look like codes: they are whole, and long or all of one length.
    pub(super) fn has_code_values(&self) -> bool {
        let longest = self.integer_digits;
        let is_uniform = self.shortest_int == Some(longest) && longest >= SHORT_CODE_DIGITS;
        self.numbers() == self.ints.count && (is_uniform || longest >= LONG_CODE_DIGITS)
    }

    /// Whether the numbers are quantities and not codes, by their header or else by their values.
    pub(super) fn has_quantities(&self, meaning: Meaning) -> bool {
        match meaning {
            Meaning::Code => false,
            Meaning::Amount | Meaning::Attribute => true,
            Meaning::Unknown => !self.has_code_values(),
        }
    }

    /// Removes the texts if they are a few mistakes among quantities or dates. Returns the first
    /// one and their number.
    pub(super) fn take_stray_texts(&mut self, meaning: Meaning) -> Option<(Example, u64)> {
        let (values, texts) = (self.numbers() + self.times(), self.texts.count);
        let is_rare =
            texts * VALUES_PER_STRAY <= values || texts == 1 && values >= VALUES_PER_SINGLE_STRAY;
        let are_mistakes = match self.types().as_slice() {
            [
                (ColumnType::Date | ColumnType::Timestamp, _),
                (ColumnType::Text, _),
            ] => true,
            [(ColumnType::Bool | ColumnType::Text, _), ..] => false,
            [(number, _), (ColumnType::Text, _)] => {
                let may_be_codes = match number {
                    ColumnType::Int => self.has_text_with_digits,
                    _ => self.has_text_of_digits,
                };
                meaning == Meaning::Amount || !may_be_codes && self.has_quantities(meaning)
            }
            _ => false,
        };
        let first = self.first_text().filter(|_| is_rare && are_mistakes)?;
        let first = first.clone();
        self.clear_texts();
        Some((first, texts))
    }

    pub(super) fn first_rounded(&self) -> Option<&Example> {
        self.rounded.as_ref()
    }

    pub(super) fn first_int(&self) -> Option<&Example> {
        self.ints.first.as_ref()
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
            has_long_numbers: self.integer_digits > FLOAT_DIGITS,
            accepts_text: false,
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
    pub(super) fn doubt(&self) -> Option<Message> {
        let types = self.types();
        if self.texts.count == 0 && self.number() == ColumnType::Text {
            let first = self.floats.first.as_ref().or(self.decimals.first.as_ref());
            let Example { row, value } = first?;
            return Some(message!(
                "too_long_numbers",
                "is inferred as text: it contains `{value}` in row {row}, and a float would round \
                 its numbers of more than {digits} digits",
                value,
                row,
                digits = FLOAT_DIGITS
            ));
        }
        let (last, odd) = types.last()?;
        let first = odd.first.as_ref()?;
        let is_text = *last == ColumnType::Text;
        let is_large = is_text && is_large(&first.value);
        let is_rare = self.texts.count * DOUBT_ONE_IN <= self.count();
        if !is_large && (types.len() == 1 || is_text && !is_rare) {
            return None;
        }
        let beside = match types.as_slice() {
            [(main, _), _, ..] => format!("besides {main} values, it"),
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
        let text =
            format!("is inferred as text: {beside} contains `{value}` in row {row}{why}{more}");
        Some(Message::new(
            text,
            Diagnostic::new("inferred_as_text")
                .with("value", value)
                .with("row", row),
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
        let is_long = self.integer_digits > FLOAT_DIGITS;
        let found = if self.floats.count > 0 || self.scale > DECIMAL_SCALE_MAX && !is_long {
            ColumnType::Float
        } else if self.decimals.count == 0 {
            ColumnType::Int
        } else {
            decimal(self.integer_digits, self.scale)
        };
        without_rounding(found, is_long)
    }
}

/// Text instead of a float that would round long numbers.
fn without_rounding(found: ColumnType, has_long_numbers: bool) -> ColumnType {
    match found {
        ColumnType::Float if has_long_numbers => ColumnType::Text,
        other => other,
    }
}

fn is_rounded(float: &str) -> bool {
    let exponent = float.split_once('+').map(|(_, exponent)| exponent.parse());
    matches!(
        exponent,
        Some(Ok(ROUNDED_EXPONENT_MIN..=DECIMAL_DIGITS_MAX))
    )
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
            has_long_numbers: false,
            accepts_text: false,
        }
    }

    /// Whether the largest number has five digits, as the serial number of a date has.
    pub(crate) fn has_five_digits(self) -> bool {
        self.integer_digits == 5 && self.column_type != ColumnType::Text
    }

    /// The same guess for a column that another file can make text.
    pub(super) fn or_text(self) -> Self {
        Self {
            accepts_text: true,
            ..self
        }
    }

    /// The type that holds the values of both; `None` where there is none but text.
    pub(crate) fn with(self, other: Self) -> Option<Self> {
        use ColumnType::{Date, Decimal, Float, Int, Text, Timestamp};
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
            _ if self.accepts_text || other.accepts_text => Text,
            _ => return None,
        };
        let has_long_numbers = self.has_long_numbers || other.has_long_numbers;
        let exact = without_rounding(column_type, has_long_numbers);
        Some(Self {
            column_type: exact,
            integer_digits,
            has_long_numbers,
            accepts_text: self.accepts_text || other.accepts_text || exact != column_type,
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
