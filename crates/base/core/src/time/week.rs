//! The day on which the weeks of an analysis start.

use serde::{Deserialize, Serialize};

use super::{calendar::date_trunc_date, check_date, error::TimeError};
use crate::{Message, message, segment::DateUnit};

/// The first day of a week.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WeekStart {
    /// As in ISO 8601 and `date_trunc`.
    #[default]
    Monday,
    /// As in the United States.
    Sunday,
}

impl WeekStart {
    /// Every choice.
    pub const ALL: [Self; 2] = [Self::Monday, Self::Sunday];

    /// The name in documents and requests.
    pub fn name(self) -> &'static str {
        match self {
            Self::Monday => "monday",
            Self::Sunday => "sunday",
        }
    }

    /// Reads a name. An empty text means the default.
    ///
    /// # Errors
    /// If the text is neither empty nor the name of one of the two days.
    pub fn parse(text: &str) -> Result<Self, Message> {
        let found = Self::ALL.into_iter().find(|one| one.name() == text);
        found
            .or(text.is_empty().then(Self::default))
            .ok_or_else(|| {
                message!(
                    "week_start",
                    "`week_start` must be monday or sunday, not `{text}`",
                    text = text.chars().take(100).collect::<String>(),
                )
            })
    }

    /// Whether it is Monday.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The first day of the week that contains `day`. Both are days since 1970.
    pub fn first_day(self, day: i32) -> i32 {
        // 1 January 1970 was a Thursday.
        let offset = match self {
            Self::Monday => 3,
            Self::Sunday => 4,
        };
        day - (day + offset).rem_euclid(7)
    }

    /// [`date_trunc_date`], with weeks that start on this day.
    ///
    /// # Errors
    /// [`TimeError::OutOfRange`].
    pub fn truncate(self, unit: DateUnit, day: i32) -> Result<i32, TimeError> {
        match unit {
            DateUnit::Week => check_date(self.first_day(check_date(day)?)),
            _ => date_trunc_date(unit, day),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::{parse_date, print_date};

    #[test]
    fn a_sunday_ends_one_kind_of_week_and_starts_the_other() {
        for (day, expected) in [
            ("2026-03-07", ["2026-03-02", "2026-03-01"]),
            ("2026-03-08", ["2026-03-02", "2026-03-08"]),
            ("2026-03-09", ["2026-03-09", "2026-03-08"]),
            ("1969-12-20", ["1969-12-15", "1969-12-14"]),
        ] {
            let day = parse_date(day).expect("a date");
            let first = WeekStart::ALL.map(|start| print_date(start.first_day(day)));
            assert_eq!(first, expected);
        }
    }

    #[test]
    fn only_two_days_can_start_a_week() {
        assert_eq!(WeekStart::parse(""), Ok(WeekStart::Monday));
        assert_eq!(WeekStart::parse("sunday"), Ok(WeekStart::Sunday));
        assert!(WeekStart::parse("friday").is_err());
    }
}
