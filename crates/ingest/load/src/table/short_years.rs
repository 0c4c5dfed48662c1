//! Detects the order of day, month and year in a column of dates with two-digit years.
//!
//! `26/01/13` has three readings. One is ruled out by values that are dates only under another,
//! or if it would put dates of many years on the same few days of the month.

use tagma_cells::{DateOrder, Spelling, YearPosition};
use tagma_core::{Message, message};

use super::{
    look::{InferenceRules, Look, look},
    tally::Tally,
};

/// The last one starts with the year.
const ORDERS: [Option<DateOrder>; 3] =
    [Some(DateOrder::DayFirst), Some(DateOrder::MonthFirst), None];
/// The column is abandoned once its other texts exceed its dates by this many, or once more than
/// this many dates all have four-digit years.
const SPARE_VALUES: u64 = 8;
/// An order survives fewer than one invalid date in this many: `30/02/26` may be a typing error.
const DATES_PER_MISS: u64 = 20;
/// With this many different years on so few different days, the two are swapped.
const MANY_YEARS: u32 = 28;
const FEW_DAYS: u32 = 5;

/// What to do about a column whose order is not settled, after one of its values.
pub(super) const UNSETTLED_ADVICE: &str = "has a two-digit year, and its column does not show the \
    order of day, month and year: it can be parsed with --date-order dmy or --date-order mdy; if \
    the year comes first, export it with four digits";

/// The values of a column under one order.
#[derive(Debug, Clone, Default)]
struct Candidate {
    tally: Tally,
    /// The number of values that are dates only under another order.
    misses: u64,
    /// Bit sets of the years of the century, and of the days of the month.
    years: u128,
    days: u128,
}

impl Candidate {
    /// Notes a date that starts with `YYYY-MM-DD`.
    fn see(&mut self, date: &str) {
        let bit = |start: usize| {
            let number = date.get(start..start + 2)?.parse::<u32>().ok()?;
            1_u128.checked_shl(number)
        };
        self.years |= bit(2).unwrap_or(0);
        self.days |= bit(8).unwrap_or(0);
    }

    fn is_plausible(&self) -> bool {
        self.years.count_ones() < MANY_YEARS || self.days.count_ones() > FEW_DAYS
    }
}

/// What the texts of a column show about two-digit years.
#[derive(Debug, Clone, Default)]
pub(super) struct ShortYears {
    /// In the order of [`ORDERS`].
    candidates: [Candidate; 3],
    successes: u64,
    failures: u64,
    /// Whether some value is a different date under two orders, unlike `13-Jan-26`.
    order_matters: bool,
    /// The first date with a two-digit year.
    example: Option<String>,
}

/// How a column with two-digit years is read.
pub(super) struct ShortYearReading {
    pub(super) spelling: Spelling,
    pub(super) tally: Tally,
    /// For the load's report.
    pub(super) decision: Message,
}

impl ShortYears {
    pub(super) fn is_abandoned(&self) -> bool {
        let has_long_years = self.example.is_none() && self.successes > SPARE_VALUES;
        has_long_years || self.failures > self.successes + SPARE_VALUES
    }

    /// Whether the texts are mostly dates, and some have a two-digit year.
    pub(super) fn is_usable(&self) -> bool {
        self.example.is_some() && self.successes > self.failures
    }

    /// Tries a value that the flags read as text under each order.
    pub(super) fn see(&mut self, text: &str, row: u64, rules: InferenceRules) {
        if self.is_abandoned() {
            return;
        }
        let spellings = ORDERS.map(|order| spelling_of(order, rules.spelling));
        let is_excluded = !rules.is_time && is_like_version(text);
        let looks =
            spellings.map(
                |spelling| match look(text, InferenceRules { spelling, ..rules }) {
                    found if found.is_time() && !is_excluded => found,
                    _ => Look::Text,
                },
            );
        let is_date = looks != [Look::Text; 3];
        self.successes += u64::from(is_date);
        self.failures += u64::from(!is_date);
        let mut first_date = None;
        for (index, candidate) in self.candidates.iter_mut().enumerate() {
            candidate.tally.add(looks[index], text, row);
            let date = spellings[index].time(text);
            let Some(date) = date.filter(|_| looks[index] != Look::Text) else {
                candidate.misses += u64::from(is_date);
                continue;
            };
            candidate.see(&date);
            self.order_matters |= *first_date.get_or_insert_with(|| date.clone()) != date;
        }
        let long_years = Spelling {
            date_order: Some(DateOrder::DayFirst),
            ..Spelling::PLAIN
        };
        if is_date && self.example.is_none() && long_years.time(text).is_none() {
            self.example = Some(text.to_owned());
        }
    }

    /// The indexes of the orders that the values allow.
    fn possible(&self) -> Vec<usize> {
        let is_possible = |index: &usize| {
            let candidate = &self.candidates[*index];
            let is_ruled_out = candidate.misses * DATES_PER_MISS >= self.successes;
            self.is_usable() && !is_ruled_out && candidate.is_plausible()
        };
        (0..ORDERS.len()).filter(is_possible).collect()
    }

    /// The order of day and month, if the values prove that the year follows them.
    pub(super) fn proven_order(&self) -> Option<DateOrder> {
        match self.possible().as_slice() {
            [only] => ORDERS[*only],
            _ => None,
        }
    }

    /// The reading that the flags name, or the values settle, or else the `related` order.
    pub(super) fn reading(
        &self,
        rules: InferenceRules,
        related: Option<DateOrder>,
    ) -> Option<ShortYearReading> {
        let example = self.example.as_deref().filter(|_| self.is_usable())?;
        let index_of = |order: DateOrder| ORDERS.iter().position(|known| *known == Some(order));
        let possible = self.possible();
        let index = match (rules.spelling.date_order, possible.as_slice()) {
            (Some(given), _) => index_of(given)?,
            (None, [only]) => *only,
            (None, [first, ..]) if !self.order_matters => *first,
            (None, _) => index_of(related?).filter(|index| possible.contains(index))?,
        };
        let spelling = spelling_of(ORDERS[index], rules.spelling);
        let candidate = &self.candidates[index];
        if candidate.days == 0 {
            return None;
        }
        let (date, years) = if rules.is_time {
            (spelling.event_time(example)?, "1969–2068")
        } else {
            (spelling.time(example)?, "1940–2039")
        };
        Some(ShortYearReading {
            spelling,
            tally: candidate.tally.clone(),
            decision: message!(
                "short_years",
                "has two-digit years, which stand for {years}: `{value}` is {date} (--date-order)",
                years,
                value = example,
                date
            ),
        })
    }
}

fn spelling_of(date_order: Option<DateOrder>, flags: Spelling) -> Spelling {
    let position = date_order.map_or(YearPosition::First, |_| YearPosition::Last);
    Spelling {
        date_order,
        short_years: Some(position),
        ..flags
    }
}

/// `1.2.33`, unlike `01.02.33`.
fn is_like_version(text: &str) -> bool {
    text.len() < "01.02.33".len() && text.contains('.')
}
