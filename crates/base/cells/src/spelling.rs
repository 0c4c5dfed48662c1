//! How people and spreadsheets write numbers and dates.
//!
//! What has one meaning is read as it is: `2026/2/1`, `2026年2月1日 8:30`. What may mean two things
//! (`01/02/2026`, `1,234`) has a value only where a source says how it is written.

use std::borrow::Cow;

pub use tagma_core::schema::DateOrder;

use crate::{
    FormattedNumber,
    date_text::{self, ShortYearRule},
    full_width::half_width,
};

/// Where a two-digit year is in a date that has only numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum YearPosition {
    /// Before the month and the day.
    First,
    /// After the day and the month, which are in their [`DateOrder`].
    Last,
}

/// What has to be said about the texts of a source.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Spelling {
    /// Whether numbers are written `1,5`.
    pub decimal_comma: bool,
    /// What stands between thousands.
    pub thousands: Option<char>,
    /// How dates are written that do not begin with the year; `None`: such texts are none.
    pub date_order: Option<DateOrder>,
    /// Where two-digit years are. `None`: only the time column has them, and they are last.
    pub short_years: Option<YearPosition>,
    /// Whether numbers can be [formatted for display](FormattedNumber).
    pub formatted: bool,
    /// The currency of formatted numbers. An amount in another currency is invalid.
    pub currency: Option<char>,
    /// Whether [`N/A` and the like](crate::is_null_marker) are null in columns other than text.
    pub null_markers: bool,
    /// Whether [numbers are times](crate::NumericTime), as they always are in the time column.
    pub numeric_times: bool,
    /// Whether the time column is written as text, so that a number in it is a stray value.
    pub text_times: bool,
    /// Whether a time of ten digits is `YYYYMMDDhh`.
    pub compact_hours: bool,
    /// Whether `12.5` is a number despite `decimal_comma`: the column has number cells too.
    pub typed_points: bool,
}

impl Spelling {
    /// The default, as a constant.
    pub const PLAIN: Self = Self {
        decimal_comma: false,
        thousands: None,
        date_order: None,
        short_years: None,
        formatted: false,
        currency: None,
        null_markers: false,
        numeric_times: false,
        text_times: false,
        compact_hours: false,
        typed_points: false,
    };

    /// The part that applies to sources whose numbers are typed: dates and null markers.
    pub fn of_dates(self) -> Self {
        Self {
            date_order: self.date_order,
            null_markers: self.null_markers,
            ..Self::default()
        }
    }

    /// What stands before the decimals.
    pub fn point(self) -> char {
        if self.decimal_comma { ',' } else { '.' }
    }

    /// A number with a point and nothing between its thousands; `None` where it is written
    /// otherwise than the source says. Whether the rest is a number at all is not looked at.
    pub fn number(self, text: &str) -> Option<Cow<'_, str>> {
        if self.typed_points && text.contains('.') && text.parse::<f64>().is_ok() {
            return Self::PLAIN.ascii_number(text);
        }
        if self.formatted
            && let Some(number) = FormattedNumber::parse(text)
        {
            let is_expected = number.currency.is_none() || number.currency == self.currency;
            let plain = number.plain(self.point()).filter(|_| is_expected);
            return plain.map(Cow::Owned);
        }
        match half_width(text) {
            Cow::Borrowed(text) => self.ascii_number(text),
            Cow::Owned(text) => Some(Cow::Owned(self.ascii_number(&text)?.into_owned())),
        }
    }

    fn ascii_number(self, text: &str) -> Option<Cow<'_, str>> {
        if let Some(whole) = whole_of_sheet(text) {
            return Some(Cow::Owned(whole));
        }
        let text = match self.thousands.filter(|mark| text.contains(*mark)) {
            Some(mark) => Cow::Owned(self.joined(text, mark)?),
            None => Cow::Borrowed(text),
        };
        if !self.decimal_comma {
            return Some(text);
        }
        // A point may mean thousands.
        if text.contains('.') {
            return None;
        }
        Some(match text.contains(',') {
            true => Cow::Owned(text.replacen(',', ".", 1)),
            false => text,
        })
    }

    /// `1,234.5` as `1234.5`; `None` where thousands are not groups of three digits.
    fn joined(self, text: &str, mark: char) -> Option<String> {
        let (whole, decimals) = text.split_at(text.find(self.point()).unwrap_or(text.len()));
        let mut groups = whole.strip_prefix('-').unwrap_or(whole).split(mark);
        let is_number = |group: &str| group.bytes().all(|byte| byte.is_ascii_digit());
        let first = groups.next()?;
        let fits = (1..=3).contains(&first.len())
            && is_number(first)
            && groups.all(|group| group.len() == 3 && is_number(group))
            && !decimals.contains(mark);
        fits.then(|| whole.replace(mark, "") + decimals)
    }

    /// A date, and the time behind it, as `YYYY-MM-DD HH:MM:SS`; `None` for what is written in no
    /// way that is known. Whether there is such a day is not looked at. A two-digit year is from
    /// 1940 to 2039, because it may be a year of birth.
    pub fn time(self, text: &str) -> Option<String> {
        let rule = self.short_years.map(|position| ShortYearRule {
            position,
            pivot: "40",
        });
        date_text::to_iso(text, self.date_order, rule)
    }

    /// As [`Self::time`], for a table's time column, where a two-digit year is from 1969 to 2068.
    pub fn event_time(self, text: &str) -> Option<String> {
        let rule = ShortYearRule {
            position: self.short_years.unwrap_or(YearPosition::Last),
            pivot: "69",
        };
        date_text::to_iso(text, self.date_order, Some(rule))
    }
}

/// A whole number of 16 digits that is written `1.234567890123450E+15`: so a sheet says that the
/// last one may be lost.
fn whole_of_sheet(text: &str) -> Option<String> {
    let (first, decimals) = text.strip_suffix("E+15")?.split_once('.')?;
    (decimals.len() == 15).then(|| format!("{first}{decimals}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_that_begin_with_the_year_need_no_word() {
        let cases = [
            ("2026/2/1", "2026-02-01"),
            ("2026-2-1", "2026-02-01"),
            ("2026.12.31", "2026-12-31"),
            ("2026年2月1日", "2026-02-01"),
            ("2026/2/1 8:30", "2026-02-01 08:30"),
            ("2026年2月1日 18:30:05", "2026-02-01 18:30:05"),
            ("2026/02/01T8:30:00Z", "2026-02-01 08:30:00Z"),
        ];
        for (text, expected) in cases {
            let read = Spelling::default().time(text);
            assert_eq!(read.as_deref(), Some(expected), "{text}");
        }
        let bad = [
            "",
            "2026",
            "2026/2",
            "2026/2-1",
            "2026年2月1",
            "2026/2/1x",
            "2026/2/18:30",
            "2026/002/1",
            "01/02/2026",
            "26/2/1",
            "上海",
        ];
        for text in bad {
            assert_eq!(Spelling::default().time(text), None, "{text}");
        }
    }

    #[test]
    fn other_dates_are_read_as_the_source_says() {
        let time = |order, text: &str| {
            let spelling = Spelling {
                date_order: Some(order),
                ..Spelling::default()
            };
            spelling.time(text)
        };
        let day = time(DateOrder::DayFirst, "1/2/2026 8:30");
        assert_eq!(day.as_deref(), Some("2026-02-01 08:30"));
        let month = time(DateOrder::MonthFirst, "1/2/2026");
        assert_eq!(month.as_deref(), Some("2026-01-02"));
        let year = time(DateOrder::MonthFirst, "2026/1/2");
        assert_eq!(year.as_deref(), Some("2026-01-02"));
        assert_eq!(time(DateOrder::DayFirst, "1/2/26"), None);
    }

    #[test]
    fn thousands_are_groups_of_three_digits() {
        let number = |decimal_comma, thousands, text: &str| {
            let spelling = Spelling {
                decimal_comma,
                thousands: Some(thousands),
                ..Spelling::PLAIN
            };
            spelling.number(text).map(Cow::into_owned)
        };
        let cases = [
            (false, ',', "1,234,567.5", Some("1234567.5")),
            (false, ',', "-1,234", Some("-1234")),
            (false, ',', "234.5", Some("234.5")),
            (false, ',', "1,23", None),
            (false, ',', ",234", None),
            (false, ',', "1234,567", None),
            (false, ',', "1.234,567", None),
            (true, '.', "1.234,5", Some("1234.5")),
            (true, '.', "1.5", None),
            (true, ' ', "12 345,60", Some("12345.60")),
        ];
        for (decimal_comma, thousands, text, expected) in cases {
            let read = number(decimal_comma, thousands, text);
            assert_eq!(read.as_deref(), expected, "{text}");
        }
    }
}
