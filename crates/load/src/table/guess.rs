//! Guessing the type of a column from all of its values.
//!
//! | values | type |
//! | --- | --- |
//! | `true`, `false` in any case | bool |
//! | whole numbers within Int64, no sign `+`, no leading zeros | int |
//! | numbers, at most 4 digits after the point | decimal(18,s), 38 where 18 is not enough |
//! | other numbers | float |
//! | `YYYY-MM-DD`, `YYYY/M/D`, `YYYY年M月D日`, dates with a month name | date |
//! | in the declared time column: `YYYYMMDD`, Excel serial dates, Unix time | date or timestamp |
//! | timestamps, with or without offset, or among dates | timestamp |
//! | anything else, and mixtures | text |
//!
//! Null markers such as `N/A` do not affect the type, and [`Conventions`] detects other notations.

use tagma_cells::{NumericTime, Spelling, is_null_marker};

use super::{
    conventions::{Conventions, Evidence, NumberSource},
    hint::Hint,
    look::{Look, look, starts_plainly},
    tally::Tally,
};
pub(crate) use super::{
    look::InferenceRules,
    tally::{Example, Guess},
};

/// What all values of a column looked like so far.
#[derive(Debug, Clone, Default)]
pub(crate) struct ColumnObservations {
    tally: Tally,
    hint: Hint,
    /// Allocated by the first value that is not a whole number or a time.
    conventions: Option<Box<Conventions>>,
    /// The reading that [`Self::detect`] chose.
    detected: Option<Spelling>,
    rules: InferenceRules,
    /// In the time column: the notation of its numbers.
    notation: Option<&'static str>,
    /// In the time column: how many values are such numbers.
    numeric_times: u64,
    /// In the time column: whether some value is not `YYYYMMDDhh`.
    has_other_than_hours: bool,
    has_null_markers: bool,
}

impl ColumnObservations {
    /// Takes a value that is not null.
    pub(crate) fn see(&mut self, value: &str, row: u64, rules: InferenceRules) {
        let text = value.trim();
        match self.look(text, rules) {
            Look::Text => self.see_other(text, row, rules, true),
            found => {
                if matches!(found, Look::Decimal { .. } | Look::Float) {
                    self.conventions().see_decimal(text, row, rules);
                }
                self.tally.add(found, text, row);
            }
        }
    }

    /// Takes a value that the file itself calls a text: it may be a time, and nothing else.
    pub(crate) fn see_text(&mut self, value: &str, row: u64, rules: InferenceRules) {
        let text = value.trim();
        match self.look(text, rules) {
            found if found.is_time() => self.tally.add(found, text, row),
            _ => self.see_other(text, row, rules, false),
        }
    }

    fn look(&mut self, text: &str, rules: InferenceRules) -> Look {
        self.rules = rules;
        if rules.is_time {
            self.see_notation(text);
        }
        // Most values of a text column end here.
        let is_text = self.conventions.as_ref().is_some_and(|c| c.are_abandoned());
        if is_text && !starts_plainly(text) {
            return Look::Text;
        }
        look(text, rules)
    }

    fn see_notation(&mut self, text: &str) {
        if let Some(number) = NumericTime::parse(text, false) {
            self.notation = self.notation.or(Some(number.notation));
            self.numeric_times += 1;
        }
        if !self.has_other_than_hours {
            let is_hour = text.len() == 10 && NumericTime::parse(text, true).is_some();
            self.has_other_than_hours = !is_hour;
        }
    }

    fn see_other(&mut self, text: &str, row: u64, rules: InferenceRules, may_be_number: bool) {
        if rules.spelling.null_markers && is_null_marker(text) {
            self.has_null_markers = true;
            return;
        }
        // A division by zero rejects its row, but does not make the column text.
        let is_infinite = || {
            text.len() <= 9 && text.ends_with(['f', 'F', 'y', 'Y']) && text.parse::<f64>().is_ok()
        };
        if rules.spelling.null_markers && may_be_number && is_infinite() {
            return;
        }
        self.hint.see(text, |spelling| {
            let found = look(text, InferenceRules { spelling, ..rules });
            found.is_time() || may_be_number && found != Look::Text
        });
        let conventions = self.conventions();
        if !conventions.are_abandoned() {
            conventions.see_number(if may_be_number { text } else { "" }, row, rules);
            conventions.see_date(text, row, rules);
        }
        self.tally.add(Look::Text, text, row);
    }

    fn conventions(&mut self) -> &mut Conventions {
        self.conventions.get_or_insert_default()
    }

    /// Whether later values can change how the values so far are read.
    pub(crate) fn is_undecided(&self) -> bool {
        let is_hours = self.notation.is_some() && !self.has_other_than_hours;
        is_hours || self.conventions.as_ref().is_some_and(|c| c.are_needed())
    }

    /// Whether it is a time column in which numbers are the exception.
    pub(crate) fn has_text_times(&self) -> bool {
        self.rules.is_time && self.numeric_times * 2 < self.tally.count()
    }

    pub(crate) fn has_null_markers(&self) -> bool {
        self.has_null_markers
    }

    /// What the column proves about the conventions of its file.
    pub(crate) fn evidence(&self) -> Evidence {
        let conventions = self.conventions.as_ref();
        conventions.map_or_else(Evidence::default, |found| found.evidence(&self.tally))
    }

    /// Chooses a reading for the values that the flags do not read, and retypes them.
    pub(crate) fn detect(&mut self, related: Evidence, source: NumberSource) {
        let flags = self.rules.spelling;
        let conventions = self.conventions.take();
        let reading = conventions.and_then(|c| c.reading(flags, related, source));
        if let Some(reading) = reading {
            self.tally.clear_texts();
            if reading.replaces_decimals {
                self.tally.clear_decimals();
            }
            self.tally.merge(&reading.tally);
            self.hint = Hint::none();
            self.detected = Some(reading.spelling);
        } else if self.notation.is_some() && !self.has_other_than_hours {
            self.notation = Some("dates and hours without separators");
            self.detected = Some(Spelling {
                compact_hours: true,
                ..flags
            });
        }
    }

    /// The detected reading; `None` if the flags apply as they are.
    pub(crate) fn spelling(&self) -> Option<Spelling> {
        self.detected
    }

    /// How the column is read, for the load's report; `None` if nothing was detected.
    pub(crate) fn decision(&self) -> Option<String> {
        if let Some(notation) = self.notation.filter(|_| !self.has_text_times()) {
            return Some(format!("holds {notation}"));
        }
        let (detected, flags) = (self.detected?, self.rules.spelling);
        if detected.date_order != flags.date_order {
            let order = detected.date_order?.name();
            return Some(format!("has dates in the order {order} (--date-order)"));
        }
        let mark = match detected.decimal_comma {
            true => "comma (--decimal-comma)",
            false => "point",
        };
        let currency = detected.currency.map(|sign| format!(" in {sign}"));
        let currency = currency.unwrap_or_default();
        Some(format!(
            "has formatted numbers{currency} with a decimal {mark}"
        ))
    }

    /// The first value of a time column that is no time.
    pub(crate) fn odd_time(&self) -> Option<&Example> {
        self.tally.first_non_time().filter(|_| self.rules.is_time)
    }

    /// The type; `None` where every value was null.
    pub(crate) fn guess(&self) -> Option<Guess> {
        self.tally.guess()
    }

    /// The value that made the guess what it is.
    pub(crate) fn example(&self) -> Option<Example> {
        self.tally.example()
    }

    /// Why the column may well not be the text that it is taken for; `None` where nothing says so.
    pub(crate) fn doubt(&self) -> Option<String> {
        self.tally.doubt()
    }

    /// The flags that would make values of all its texts, if any would.
    pub(crate) fn hint(&self) -> Option<String> {
        let Example { row, value } = self.tally.first_text()?;
        let told = self.hint.told(value)?;
        Some(format!("`{value}` in row {row} {told}"))
    }
}

#[cfg(test)]
#[path = "guess_tests.rs"]
mod tests;
