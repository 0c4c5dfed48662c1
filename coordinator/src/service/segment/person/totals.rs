//! Sums one person's lines of a business event, as SQL over the event's views would.

use std::{cmp::Reverse, collections::BTreeMap};

use tagma_core::{
    number::Decimal,
    time::{Zone, local_date, print_date},
};

use super::summary::{EventSummary, SpendGroup};
use crate::error::{Error, Result};

pub(super) const FAVOURITES_MAX: usize = 5;

/// The maximum number of occurrence keys kept in memory, and likewise of values for favourites. An
/// account that collects all walk-in sales can exceed it.
const KEYS_MAX: usize = 10_000;

/// The maximum total size of the occurrence keys and favourite values kept in memory.
const KEY_BYTES_MAX: usize = 4 << 20;

/// A line of the event's expansion, whether it counts or not. `None` is NULL.
#[derive(Default)]
pub(super) struct Line {
    pub(super) source_number: usize,
    pub(super) is_refund: bool,
    /// Whether it is in the event's view. Such a line has a time.
    pub(super) is_counted: bool,
    /// Whether its status is unclassified or it lacks a time.
    pub(super) is_excluded: bool,
    pub(super) at_us: Option<i64>,
    pub(super) occurrence: Option<String>,
    pub(super) amount: Option<Decimal>,
    pub(super) refund: Option<Decimal>,
    pub(super) net_amount: Option<Decimal>,
    /// Its value of the property by which favourites are grouped.
    pub(super) favourite: Option<String>,
    pub(super) currency: Option<String>,
}

/// The totals of the lines so far, which can come in any order.
#[derive(Default)]
pub(super) struct Totals {
    has_amount: bool,
    month_zone: Option<Zone>,
    excluded_lines: u64,
    all: Sums,
    months: BTreeMap<String, Sums>,
    favourites: BTreeMap<String, Sums>,
    /// The time of each occurrence's earliest line, by source and key.
    keyed: BTreeMap<(usize, String), i64>,
    /// The bytes of the strings in `favourites` and `keyed`.
    key_bytes: usize,
    /// The count and time range of the lines without a key, each of which is an occurrence.
    unkeyed: OccurrenceSpan,
    /// The first currency seen, in upper case.
    currency: Option<String>,
    mixes_currencies: bool,
}

impl Totals {
    /// Starts empty totals. Monthly sums are kept only with a `month_zone`, which defines the
    /// months.
    pub(super) fn new(has_amount: bool, month_zone: Option<Zone>) -> Self {
        Self {
            has_amount,
            month_zone,
            ..Self::default()
        }
    }

    /// Adds a line.
    ///
    /// # Errors
    /// A sum has more than 38 digits, or a local time is outside the years 1 to 9999.
    pub(super) fn add(&mut self, line: Line) -> Result<()> {
        self.excluded_lines += u64::from(line.is_excluded);
        let Some(at_us) = line.at_us.filter(|_| line.is_counted) else {
            return Ok(());
        };
        self.all.include(&line)?;
        if let Some(zone) = self.month_zone {
            let day = local_date(at_us, zone).map_err(|error| Error::wrap(error.kind(), &error))?;
            let mut month = print_date(day);
            month.truncate("YYYY-MM".len());
            self.months.entry(month).or_default().include(&line)?;
        }
        if let Some(value) = line.favourite.clone().filter(|_| self.has_all_favourites()) {
            let sums = self.favourites.entry(value).or_insert_with_key(|value| {
                self.key_bytes += value.len();
                Sums::default()
            });
            sums.include(&line)?;
        }
        if line.is_refund {
            return Ok(());
        }
        if let Some(currency) = line.currency.filter(|currency| !currency.is_empty()) {
            let currency = currency.to_uppercase();
            let first = self.currency.get_or_insert_with(|| currency.clone());
            self.mixes_currencies |= *first != currency;
        }
        match line.occurrence {
            None => self.unkeyed.include(at_us),
            Some(key) if self.has_all_occurrences() => {
                let entry = self.keyed.entry((line.source_number, key));
                let start = entry.or_insert_with_key(|(_, key)| {
                    self.key_bytes += key.len();
                    at_us
                });
                *start = at_us.min(*start);
            }
            Some(_) => {}
        }
        Ok(())
    }

    /// Whether all occurrence keys fit in memory. If not, the number of occurrences and their first
    /// and last time are incomplete.
    pub(super) fn has_all_occurrences(&self) -> bool {
        self.keyed.len() <= KEYS_MAX && self.key_bytes <= KEY_BYTES_MAX
    }

    /// Whether all values for favourites fit in memory. If not, the favourites are incomplete. The
    /// totals that depend on neither keys nor values are always exact.
    pub(super) fn has_all_favourites(&self) -> bool {
        self.favourites.len() <= KEYS_MAX && self.key_bytes <= KEY_BYTES_MAX
    }

    /// The totals, without the fields that describe the event.
    /// A person with several currencies gets no amounts.
    pub(super) fn into_summary(mut self) -> EventSummary {
        let has_amount = self.has_amount && !self.mixes_currencies;
        if self.mixes_currencies {
            self.months.clear();
            for sums in self.favourites.values_mut() {
                sums.net_amount = Decimal::ZERO;
                sums.refund = Decimal::ZERO;
            }
        }
        let printed = |sum: Decimal| {
            if has_amount {
                sum.to_string()
            } else {
                String::new()
            }
        };
        let group = |(value, sums): (String, Sums)| SpendGroup {
            value,
            net_amount: printed(sums.net_amount),
            lines: sums.lines,
        };
        let mut occurrences = self.unkeyed;
        for at_us in self.keyed.into_values() {
            occurrences.include(at_us);
        }
        let mut favourites = Vec::from_iter(self.favourites);
        favourites.retain(|(_, sums)| sums.net_amount > Decimal::ZERO || sums.refund.is_zero());
        // The sort is stable, so ties stay in the order of their values.
        favourites.sort_by_key(|(_, sums)| Reverse((sums.net_amount, sums.lines)));
        favourites.truncate(FAVOURITES_MAX);
        EventSummary {
            occurrences: occurrences.count,
            first_us: occurrences.first_us,
            last_us: occurrences.last_us,
            amount: printed(self.all.amount),
            refund: printed(self.all.refund),
            net_amount: printed(self.all.net_amount),
            excluded_lines: self.excluded_lines,
            mixes_currencies: self.mixes_currencies,
            months: self.months.into_iter().map(group).collect(),
            favourites: favourites.into_iter().map(group).collect(),
            ..EventSummary::default()
        }
    }
}

/// The sums of some counted lines. Each has the scale of its column, or is `0` without a value.
struct Sums {
    /// The number of lines, not counting refund lines.
    lines: u64,
    amount: Decimal,
    refund: Decimal,
    net_amount: Decimal,
}

impl Default for Sums {
    fn default() -> Self {
        Self {
            lines: 0,
            amount: Decimal::ZERO,
            refund: Decimal::ZERO,
            net_amount: Decimal::ZERO,
        }
    }
}

impl Sums {
    fn include(&mut self, line: &Line) -> Result<()> {
        let plus = |sum: Decimal, value: Option<Decimal>| {
            let sum = sum.add(value.unwrap_or(Decimal::ZERO));
            sum.map_err(|error| Error::wrap(error.kind(), &error))
        };
        self.lines += u64::from(!line.is_refund);
        self.amount = plus(self.amount, line.amount)?;
        self.refund = plus(self.refund, line.refund)?;
        self.net_amount = plus(self.net_amount, line.net_amount)?;
        Ok(())
    }
}

/// A number of occurrences, and the times of the first and the last.
#[derive(Default)]
struct OccurrenceSpan {
    count: u64,
    first_us: Option<i64>,
    last_us: Option<i64>,
}

impl OccurrenceSpan {
    fn include(&mut self, at_us: i64) {
        self.count += 1;
        self.first_us = Some(self.first_us.map_or(at_us, |first| first.min(at_us)));
        self.last_us = self.last_us.max(Some(at_us));
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::time::zone;

    use super::*;

    /// 2026-02-01T00:00:00+08:00
    const FEBRUARY_IN_SHANGHAI: i64 = 1_769_875_200_000_000;

    /// A counted line without a key or an amount.
    fn counted(at_us: i64) -> Line {
        Line {
            is_counted: true,
            at_us: Some(at_us),
            ..Line::default()
        }
    }

    fn keyed(source_number: usize, key: &str, at_us: i64) -> Line {
        Line {
            source_number,
            occurrence: Some(key.to_owned()),
            ..counted(at_us)
        }
    }

    /// A counted line of a category. With an empty `amount`, it is a refund line.
    fn spent(category: &str, [amount, refund, net_amount]: [&str; 3]) -> Line {
        Line {
            is_refund: amount.is_empty(),
            amount: amount.parse().ok(),
            refund: refund.parse().ok(),
            net_amount: net_amount.parse().ok(),
            favourite: Some(category.to_owned()),
            ..counted(0)
        }
    }

    fn summed(mut totals: Totals, lines: impl IntoIterator<Item = Line>) -> EventSummary {
        for line in lines {
            totals.add(line).expect("a valid line");
        }
        totals.into_summary()
    }

    fn with_amounts(lines: impl IntoIterator<Item = Line>) -> EventSummary {
        summed(Totals::new(true, None), lines)
    }

    fn described(groups: &[SpendGroup]) -> Vec<String> {
        let describe = |one: &SpendGroup| format!("{} {} {}", one.value, one.net_amount, one.lines);
        groups.iter().map(describe).collect()
    }

    #[test]
    fn an_occurrence_has_the_time_of_its_earliest_counted_line() {
        let refund = |line| Line {
            is_refund: true,
            ..line
        };
        let pending = Line {
            is_counted: false,
            ..keyed(0, "A", 1)
        };
        let summary = with_amounts([
            keyed(0, "A", 90),
            keyed(0, "A", 50),
            keyed(0, "A", 70),
            pending,
            refund(keyed(0, "A", 2)),
            refund(keyed(0, "missing", 99)),
            refund(counted(98)),
            keyed(1, "A", 30),
            counted(20),
            counted(20),
        ]);
        assert_eq!(summary.occurrences, 4);
        assert_eq!([summary.first_us, summary.last_us], [Some(20), Some(50)]);
    }

    #[test]
    fn amounts_keep_their_scale_and_are_zero_without_a_value() {
        let amounts = |one: EventSummary| [one.amount, one.refund, one.net_amount];
        let refund = || spent("food", ["", "12.50", "-12.50"]);
        let unclassified = || Line {
            is_counted: false,
            is_excluded: true,
            ..spent("food", ["900.00", "0.00", "900.00"])
        };
        let lines = [
            spent("food", ["10.25", "0.00", "10.25"]),
            spent("toys", ["4.75", "2.50", "2.25"]),
            refund(),
            unclassified(),
        ];
        assert_eq!(amounts(with_amounts(lines)), ["15.00", "15.00", "0.00"]);
        assert_eq!(amounts(with_amounts([refund()])), ["0", "12.50", "-12.50"]);
        let nothing = with_amounts([unclassified(), unclassified()]);
        assert_eq!([nothing.occurrences, nothing.excluded_lines], [0, 2]);
        assert_eq!([nothing.first_us, nothing.last_us], [None, None]);
        assert_eq!(amounts(nothing), ["0", "0", "0"]);
        let hidden = summed(Totals::new(false, None), [counted(1)]);
        assert_eq!(amounts(hidden), ["", "", ""]);
    }

    #[test]
    fn months_follow_the_time_zone() {
        let months = |name: &str| {
            let at = |offset_us: i64, amounts: [&str; 3]| Line {
                at_us: Some(FEBRUARY_IN_SHANGHAI + offset_us),
                ..spent("food", amounts)
            };
            let lines = [at(0, ["", "3", "-3"]), at(-1, ["10", "0", "10"])];
            described(&summed(Totals::new(true, zone(name).ok()), lines).months)
        };
        assert_eq!(months("Asia/Shanghai"), ["2026-01 10 1", "2026-02 -3 0"]);
        assert_eq!(months("UTC"), ["2026-01 7 1"]);
    }

    #[test]
    fn favourites_rank_by_net_amount_then_lines_then_value() {
        let paid = |category: &str, amount: &str| spent(category, [amount, "0", amount]);
        let lines = || {
            vec![
                paid("a", "9"),
                paid("B", "9"),
                paid("c", "4"),
                paid("c", "5"),
                paid("gift", "0"),
                paid("returned", "50"),
                spent("returned", ["", "50", "-50"]),
                spent("z", ["12", "2", "10"]),
                counted(0),
            ]
        };
        let expected = ["z 10 1", "c 9 2", "B 9 1", "a 9 1", "gift 0 1"];
        assert_eq!(described(&with_amounts(lines()).favourites), expected);
        let more = with_amounts(lines().into_iter().chain([paid("d", "1")]));
        assert_eq!(described(&more.favourites)[3..], ["a 9 1", "d 1 1"]);

        let unpriced = ["b", "c", "a", "c"].map(|value| Line {
            favourite: Some(value.to_owned()),
            ..counted(0)
        });
        let by_lines = summed(Totals::new(false, None), unpriced);
        assert_eq!(described(&by_lines.favourites), ["c  2", "a  1", "b  1"]);
    }

    #[test]
    fn currencies_of_counted_lines_are_compared_without_case() {
        let mixes = |currencies: [&str; 3], is_counted: bool| {
            let mut lines = currencies.map(|currency| Line {
                currency: Some(currency.to_owned()),
                ..counted(0)
            });
            lines[1].is_counted = is_counted;
            with_amounts(lines).mixes_currencies
        };
        assert!(!mixes(["", "usd", "USD"], true));
        assert!(mixes(["USD", "EUR", "USD"], true));
        assert!(!mixes(["USD", "EUR", "USD"], false));
    }

    #[test]
    fn sums_stay_exact_when_keys_exceed_the_limit() {
        let mut totals = Totals::new(true, None);
        for number in 0..10_500 {
            assert_eq!(totals.has_all_occurrences(), number <= 10_000);
            let line = Line {
                occurrence: Some(format!("order {number}")),
                ..spent("food", ["0.10", "0.00", "0.10"])
            };
            totals.add(line).expect("a valid line");
        }
        assert_eq!(totals.keyed.len(), 10_001);
        let favourites = totals.into_summary().favourites;
        assert_eq!(described(&favourites), ["food 1050.00 10500"]);
    }

    #[test]
    fn sums_stay_exact_when_favourite_values_exceed_the_limits() {
        for (width, kept) in [(5, 10_001), (1 << 15, 129)] {
            let mut totals = Totals::new(true, None);
            for number in 0..kept + 99 {
                assert_eq!(totals.has_all_favourites(), number < kept);
                let line = spent(&format!("{number:width$}"), ["1", "0", "1"]);
                totals.add(line).expect("a valid line");
            }
            assert_eq!(totals.favourites.len(), kept);
            assert_eq!(totals.into_summary().amount, (kept + 99).to_string());
        }
    }

    #[test]
    fn a_sum_of_more_than_38_digits_is_an_error() {
        let large = "9".repeat(38);
        let line = || spent("food", [large.as_str(), "0", large.as_str()]);
        let mut totals = Totals::new(true, None);
        assert!(totals.add(line()).is_ok());
        assert!(totals.add(line()).is_err());
    }
}
