//! Detects how a column writes numbers and dates: the decimal mark, grouping, currency and the
//! order of day and month.
//!
//! Values that the flags cannot read are tried under each alternative. An alternative is chosen
//! only if some value rules out its rival, in this column or in a related one. `1,234` and
//! `01/02/2026` alone decide nothing.

use tagma_cells::{DateOrder, FormattedNumber, Spelling};
use tagma_core::schema::DecimalMark;

use super::{
    look::{InferenceRules, Look, look},
    short_years::ShortYears,
    tally::{Example, Tally},
};

/// An alternative is abandoned once its failures exceed its successes by this many.
const SPARE_FAILURES: u64 = 8;
const RARE_ONE_IN: u64 = 10;
const DATE_ORDERS: [DateOrder; 2] = [DateOrder::DayFirst, DateOrder::MonthFirst];

/// What the values of a column, a file or a set of files prove.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Evidence {
    decimal_point: bool,
    decimal_comma: bool,
    day_first: bool,
    month_first: bool,
}

impl Evidence {
    /// What a table's definition says.
    pub(crate) fn declared(mark: Option<DecimalMark>, order: Option<DateOrder>) -> Self {
        Self {
            decimal_point: mark == Some(DecimalMark::Point),
            decimal_comma: mark == Some(DecimalMark::Comma),
            day_first: order == Some(DateOrder::DayFirst),
            month_first: order == Some(DateOrder::MonthFirst),
        }
    }

    /// What the flags say.
    pub(crate) fn of_flags(flags: Spelling) -> Self {
        let mark = match flags.decimal_comma {
            true => Some(DecimalMark::Comma),
            false => flags.thousands.map(|_| DecimalMark::Point),
        };
        Self::declared(mark, flags.date_order)
    }

    /// The same evidence about dates, with `mark` for numbers.
    pub(crate) fn with_mark(self, mark: Option<DecimalMark>) -> Self {
        Self {
            day_first: self.day_first,
            month_first: self.month_first,
            ..Self::declared(mark, None)
        }
    }

    /// The decimal mark, if exactly one is proven.
    pub(crate) fn decimal_mark(self) -> Option<DecimalMark> {
        let side = winner([self.decimal_point, self.decimal_comma], [false; 2])?;
        Some([DecimalMark::Point, DecimalMark::Comma][side])
    }

    /// The order of dates, if exactly one is proven.
    pub(crate) fn date_order(self) -> Option<DateOrder> {
        let side = winner([self.day_first, self.month_first], [false; 2])?;
        Some(DATE_ORDERS[side])
    }

    /// Whether anything speaks for a decimal comma.
    pub(crate) fn has_decimal_comma(self) -> bool {
        self.decimal_comma
    }

    /// The evidence of both. Contradicting evidence decides nothing.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            decimal_point: self.decimal_point || other.decimal_point,
            decimal_comma: self.decimal_comma || other.decimal_comma,
            day_first: self.day_first || other.day_first,
            month_first: self.month_first || other.month_first,
        }
    }

    /// This evidence, or `wider` where there is none.
    pub(crate) fn or(self, wider: Self) -> Self {
        let has_mark = self.decimal_point || self.decimal_comma;
        let has_order = self.day_first || self.month_first;
        let marks = if has_mark { self } else { wider };
        let orders = if has_order { self } else { wider };
        Self {
            day_first: orders.day_first,
            month_first: orders.month_first,
            ..marks
        }
    }
}

/// How a source writes numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NumberSource {
    /// Text with a comma as delimiter, where `1,3` is more likely a list than a number.
    CommaDelimited,
    /// Text with another delimiter.
    OtherDelimited,
    /// A format with number types, where `1.500` is one and a half unless it is stored as text.
    Typed,
}

/// How the cells of a column are stored, in a format with number types.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct CellTypes {
    /// Some number cell has decimals.
    pub(crate) has_fraction: bool,
    /// Some text cell is a number such as `1.500`.
    pub(crate) has_pointed_text: bool,
}

impl CellTypes {
    pub(crate) fn see_text(&mut self, text: &str) {
        let unsigned = text.trim().trim_start_matches('-').as_bytes();
        if let [b'1'..=b'9', whole @ .., b'.', a, b, c] = unsigned {
            let mut digits = whole.iter().chain([a, b, c]);
            self.has_pointed_text |= whole.len() <= 2 && digits.all(u8::is_ascii_digit);
        }
    }
}

/// Numbers such as `1.200` whose column does not show what the point means.
#[derive(Debug, Clone)]
pub(crate) struct Ambiguity {
    pub(crate) example: Example,
    /// Whether other values make thousands more likely: `850` beside `3.000`, or a decimal comma.
    pub(crate) suggests_thousands: bool,
}

/// Two readings that exclude each other.
#[derive(Debug, Clone, Default)]
struct Rivals {
    tallies: [Tally; 2],
    /// For each reading, whether some value is valid only there.
    is_proven: [bool; 2],
    successes: u64,
    failures: u64,
    /// Values that the flags read, and that one of the readings would change.
    affected: u64,
}

impl Rivals {
    fn is_abandoned(&self) -> bool {
        self.failures > self.successes + self.affected + SPARE_FAILURES
    }

    fn is_usable(&self) -> bool {
        self.successes > 0 && !self.is_abandoned()
    }

    fn add(&mut self, looks: [Look; 2], value: &str, row: u64) {
        let valid = looks.map(|look| look != Look::Text);
        self.successes += u64::from(valid[0] || valid[1]);
        self.failures += u64::from(!valid[0] && !valid[1]);
        for side in 0..2 {
            self.is_proven[side] |= valid[side] && !valid[1 - side];
            self.tallies[side].add(looks[side], value, row);
        }
    }
}

/// The alternative readings of one column.
#[derive(Debug, Clone, Default)]
pub(super) struct Conventions {
    /// With a decimal point, and with a decimal comma.
    numbers: Rivals,
    /// In the order of [`DATE_ORDERS`].
    dates: Rivals,
    pub(super) short_years: ShortYears,
    currency: Option<char>,
    /// Some number has a decimal point that cannot be a thousands separator.
    has_plain_point: bool,
    /// Some number has a different value under each decimal mark.
    is_ambiguous: bool,
    /// Some value is formatted as only amounts are, unlike the code `123 456` or the list `1,3`.
    has_amounts: bool,
    has_comma: bool,
    /// Some value has a currency, grouping, a sign or digits that a list does not have.
    is_decorated: bool,
    /// Some value has a comma that is not followed by exactly two digits.
    has_uneven_comma: bool,
    /// Numbers such as `1.500`, as they read if the point separates thousands.
    pointed: Tally,
    /// Some of them ends in zero, which a writer that omits empty decimals would omit too.
    has_trailing_zero: bool,
}

/// A reading of a column, and the looks of the values that need it.
pub(super) struct Reading {
    pub(super) spelling: Spelling,
    pub(super) tally: Tally,
    /// Whether it also changes the meaning of numbers with a point.
    pub(super) replaces_decimals: bool,
}

impl Conventions {
    /// Whether no alternative is worth trying any more.
    pub(super) fn are_abandoned(&self) -> bool {
        self.numbers.is_abandoned() && self.dates.is_abandoned() && self.short_years.is_abandoned()
    }

    /// Notes a value that the flags read as a number with decimals.
    pub(super) fn see_decimal(&mut self, text: &str, row: u64, rules: InferenceRules) {
        if self.has_plain_point || has_number_flags(rules.spelling) {
            return;
        }
        let spelling = self.number_spelling(rules.spelling, true);
        match look(text, InferenceRules { spelling, ..rules }) {
            whole @ Look::Int { .. } => {
                self.pointed.add(whole, text, row);
                self.has_trailing_zero |= text.ends_with('0');
                self.numbers.affected += u64::from(!self.numbers.is_abandoned());
            }
            _ => self.has_plain_point = true,
        }
    }

    /// Notes that the column has number cells with decimals.
    pub(super) fn see_typed_fraction(&mut self) {
        self.has_plain_point = true;
    }

    /// Whether some value shows by itself that it is a formatted number.
    pub(super) fn has_proof(&self) -> bool {
        self.numbers.is_proven != [false; 2] || self.currency.is_some()
    }

    /// Numbers whose point can mark decimals or thousands. `plain` has the looks under the flags.
    pub(super) fn ambiguity(&self, plain: &Tally) -> Option<Ambiguity> {
        let [point, comma] = self.numbers.is_proven;
        let example = self.pointed.first_int()?;
        (!self.has_plain_point && !point).then(|| Ambiguity {
            example: example.clone(),
            suggests_thousands: comma || self.has_trailing_zero && plain.has_only_short_ints(),
        })
    }

    /// Tries a value that the flags read as text as a number.
    pub(super) fn see_number(&mut self, text: &str, row: u64, rules: InferenceRules) {
        if self.numbers.is_abandoned() {
            return;
        }
        let Some(number) = FormattedNumber::parse(text) else {
            return self.numbers.add([Look::Text; 2], text, row);
        };
        self.currency = self.currency.or(number.currency);
        let looks = [false, true].map(|decimal_comma| {
            let flags = rules.spelling;
            let is_allowed = !has_number_flags(flags) || flags.decimal_comma == decimal_comma;
            let spelling = self.number_spelling(flags, decimal_comma);
            let found = look(text, InferenceRules { spelling, ..rules });
            Some(found).filter(|found| is_allowed && found.is_number())
        });
        let body = &number.body;
        let cents = body.rsplit_once([',', '.']).map(|(_, cents)| cents.len());
        let is_grouped = body.contains(['\u{a0}', '\u{202f}', '\u{2009}'])
            || body.contains(',') && body.matches([',', '.', ' ']).count() > 1;
        let is_signed = !text.starts_with(|c: char| c.is_ascii_digit()) || text.ends_with('-');
        if looks != [None; 2] {
            self.is_decorated |= number.currency.is_some()
                || is_grouped
                || is_signed && cents.is_some()
                || is_unlike_list(body);
            self.has_amounts |= self.is_decorated || cents == Some(2);
            self.has_comma |= body.contains(',');
            self.has_uneven_comma |= body.contains(',') && cents != Some(2);
        }
        self.is_ambiguous |= matches!(looks, [Some(point), Some(comma)] if point != comma);
        let looks = looks.map(|look| look.unwrap_or(Look::Text));
        self.numbers.add(looks, text, row);
    }

    /// Tries a value that the flags read as text as a date.
    pub(super) fn see_date(&mut self, text: &str, row: u64, rules: InferenceRules) {
        self.short_years.see(text, row, rules);
        if self.dates.is_abandoned() {
            return;
        }
        let looks = DATE_ORDERS.map(|order| {
            let spelling = Spelling {
                date_order: rules.spelling.date_order.or(Some(order)),
                ..rules.spelling
            };
            let found = look(text, InferenceRules { spelling, ..rules });
            if found.is_time() { found } else { Look::Text }
        });
        let was_proven = self.dates.is_proven[0];
        self.dates.add(looks, text, row);
        // `26/01/13` can also start with the year.
        let day_first = Spelling {
            date_order: Some(DateOrder::DayFirst),
            ..rules.spelling
        };
        if !was_proven && self.dates.is_proven[0] && day_first.time(text).is_none() {
            self.dates.is_proven[0] = false;
        }
    }

    /// Whether some value so far needs an alternative reading.
    pub(super) fn are_needed(&self) -> bool {
        let is_pointed = !self.has_plain_point && self.pointed.count() > 0;
        let has_dates = self.dates.is_usable() || self.short_years.is_usable();
        self.numbers.is_usable() || has_dates || is_pointed
    }

    /// What this column proves about other columns. `plain` has the looks under the flags.
    pub(super) fn evidence(&self, plain: &Tally) -> Evidence {
        let is_amount = self.is_decorated || self.has_amounts && !self.has_uneven_comma;
        let numbers = self.numbers.successes > self.numbers.failures && is_amount;
        let dates = self.dates.successes > self.dates.failures;
        let short_years = Evidence::declared(None, self.short_years.proven_order());
        let evidence = Evidence {
            decimal_point: self.has_plain_point && plain.is_mostly_numbers()
                || numbers && self.numbers.is_proven[0],
            decimal_comma: numbers && self.numbers.is_proven[1] && !self.is_comma_rare(),
            day_first: dates && self.dates.is_proven[0],
            month_first: dates && self.dates.is_proven[1],
        };
        evidence.or(short_years)
    }

    /// The reading that the evidence supports.
    pub(super) fn reading(
        &self,
        flags: Spelling,
        related: Evidence,
        source: NumberSource,
    ) -> Option<Reading> {
        if self.dates.is_usable() && self.dates.successes >= self.numbers.successes {
            let hinted = [related.day_first, related.month_first];
            let side = winner(self.dates.is_proven, hinted)?;
            return Some(Reading {
                spelling: Spelling {
                    date_order: Some(DATE_ORDERS[side]),
                    ..flags
                },
                tally: self.dates.tallies[side].clone(),
                replaces_decimals: false,
            });
        }
        let decimal_comma = self.has_decimal_comma(related, source)?;
        let typed_points = decimal_comma && source == NumberSource::Typed;
        let replaces_decimals = decimal_comma && !typed_points && self.pointed.count() > 0;
        let mut tally = self.numbers.tallies[usize::from(decimal_comma)].clone();
        if replaces_decimals {
            tally.merge(&self.pointed);
        }
        let is_needed = self.numbers.is_usable() || replaces_decimals;
        (is_needed && !self.numbers.is_abandoned()).then(|| Reading {
            spelling: Spelling {
                typed_points,
                ..self.number_spelling(flags, decimal_comma)
            },
            tally,
            replaces_decimals,
        })
    }

    /// `None` if the values are not clearly numbers, or the decimal mark is ambiguous.
    fn has_decimal_comma(&self, related: Evidence, source: NumberSource) -> Option<bool> {
        let [point, comma] = self.numbers.is_proven;
        let (is_pointed, is_typed) = (self.pointed.count() > 0, source == NumberSource::Typed);
        // Number cells have a point however the text cells beside them are written.
        let has_typed_point = is_typed && (self.has_plain_point || is_pointed);
        let hinted = match [related.decimal_point, related.decimal_comma] {
            [false, false] => [has_typed_point, false],
            hinted => hinted,
        };
        let proven = [point || self.has_plain_point && !is_typed, comma];
        let is_amount = self.has_amounts || self.has_plain_point || is_pointed;
        let is_dollar_like = self.currency.is_some_and(|sign| sign != '€');
        match winner(proven, hinted) {
            Some(0) => (is_amount || self.has_comma).then_some(false),
            Some(_) if self.is_comma_rare() && hinted != [false, true] => None,
            Some(_) if source == NumberSource::CommaDelimited && !self.is_decorated => {
                let is_amount = self.has_amounts && !self.has_uneven_comma && !hinted[0];
                (is_amount || hinted == [false, true] && !(comma && self.has_uneven_comma))
                    .then_some(true)
            }
            Some(_) => {
                let is_decimal =
                    self.has_comma && (source == NumberSource::OtherDelimited || has_typed_point);
                (self.has_amounts || is_decimal || hinted == [false, true]).then_some(true)
            }
            None if proven == [true; 2] => None,
            None if self.is_ambiguous => (is_dollar_like && self.has_comma).then_some(false),
            None => is_amount.then_some(false),
        }
    }

    /// One `1,25` among many `1.250` is a typing error, not a notation.
    fn is_comma_rare(&self) -> bool {
        self.numbers.successes * RARE_ONE_IN < self.pointed.count()
    }

    fn number_spelling(&self, flags: Spelling, decimal_comma: bool) -> Spelling {
        Spelling {
            decimal_comma,
            formatted: true,
            currency: self.currency,
            ..flags
        }
    }
}

/// The only proven side, or the only hinted one if neither is proven.
fn winner(proven: [bool; 2], hinted: [bool; 2]) -> Option<usize> {
    match if proven == [false; 2] { hinted } else { proven } {
        [true, false] => Some(0),
        [false, true] => Some(1),
        _ => None,
    }
}

/// `1120,5` and `12,05`, unlike `2,11`.
fn is_unlike_list(body: &str) -> bool {
    let parts = body.split_once(',');
    parts.is_some_and(|(whole, cents)| {
        cents.len() <= 2 && (whole.len() >= 3 || cents.starts_with('0'))
    })
}

fn has_number_flags(flags: Spelling) -> bool {
    flags.decimal_comma || flags.thousands.is_some()
}
