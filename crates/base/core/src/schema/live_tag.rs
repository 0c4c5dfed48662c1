//! The definition of a live tag: its clock, and its population-wide parameters.

use std::collections::BTreeSet;

use super::{Computation, Name, RfmForm, RowSelection, TagDefinition, TagForm, Threshold};
use crate::{
    id::AsOf,
    schedule::Schedule,
    segment::{Expr, references},
    time::{self, TimeError, local_date, local_midnight},
};

const SECOND_MICROS: i64 = 1_000_000;

impl TagDefinition {
    /// The first midnight after `at` in the tag's time zone.
    ///
    /// # Errors
    /// The zone is unknown, or the time is out of range.
    pub fn next_midnight(&self, at: AsOf, cluster_zone: &str) -> Result<AsOf, TimeError> {
        let zone = time::zone(self.timezone.as_deref().unwrap_or(cluster_zone))?;
        local_midnight(local_date(at.0, zone)? + 1, zone).map(AsOf)
    }

    /// The first tick of a live tag's clock after `at`: midnight, or a time of its schedule.
    ///
    /// # Errors
    /// As [`Self::next_midnight`].
    pub fn next_tick(&self, at: AsOf, cluster_zone: &str) -> Result<AsOf, TimeError> {
        let midnight = self.next_midnight(at, cluster_zone)?.0;
        let zone = time::zone(self.timezone.as_deref().unwrap_or(cluster_zone))?;
        let second = at.0 - at.0.rem_euclid(SECOND_MICROS);
        let schedule = self.schedule.as_deref();
        let scheduled =
            schedule.and_then(|text| Schedule::new(text, zone).ok()?.next_after(second));
        Ok(AsOf(scheduled.map_or(midnight, |next| next.min(midnight))))
    }

    /// The end of the period that a run at `at` belongs to: the next midnight or, if its schedule
    /// has several times a day, the next tick.
    ///
    /// # Errors
    /// As [`Self::next_midnight`].
    pub fn period_end(&self, at: AsOf, cluster_zone: &str) -> Result<AsOf, TimeError> {
        let zone = time::zone(self.timezone.as_deref().unwrap_or(cluster_zone))?;
        let schedule = self.schedule.as_deref();
        let schedule = schedule.and_then(|text| Schedule::new(text, zone).ok());
        let start = local_midnight(local_date(at.0, zone)?, zone)?;
        let second =
            schedule.and_then(|one| one.next_after(one.next_after(start - SECOND_MICROS)?));
        let midnight = self.next_midnight(at, cluster_zone)?;
        if second.is_some_and(|second| second < midnight.0) {
            return self.next_tick(at, cluster_zone);
        }
        Ok(midnight)
    }

    /// The `now()` of a live tag at `at`: the last microsecond before the next tick, so that
    /// `ts <= now()` holds for the events that happen until then.
    ///
    /// # Errors
    /// As [`Self::next_midnight`].
    pub fn live_now(&self, at: AsOf, cluster_zone: &str) -> Result<AsOf, TimeError> {
        Ok(AsOf(self.next_tick(at, cluster_zone)?.0 - 1))
    }

    /// The form and the row selection of an RFM tag, if a threshold is computed over all buyers.
    pub fn relative_rfm(&self) -> Option<(&RfmForm, &RowSelection)> {
        let form = self.form.as_ref()?.over_rows()?;
        let Computation::Rfm(rfm) = &form.computation else {
            return None;
        };
        let mut thresholds = rfm.thresholds.iter();
        let is_relative = thresholds.any(|one| !matches!(one, Threshold::Given(_)));
        is_relative.then_some((rfm, &form.rows))
    }

    /// The same RFM tag with constants for its computed thresholds, so that it can be evaluated per
    /// person. A threshold of `None` becomes NULL, which no buyer reaches.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn with_thresholds(&self, thresholds: [Option<String>; 3]) -> Result<Self, String> {
        let mut tag = self.clone();
        if let Some(TagForm::Rows(form)) = tag.form.as_deref_mut()
            && let Computation::Rfm(rfm) = &mut form.computation
        {
            for (own, found) in rfm.thresholds.iter_mut().zip(thresholds) {
                if !matches!(own, Threshold::Given(_)) {
                    *own = Threshold::Given(found.unwrap_or_else(|| "NULL".to_owned()));
                }
            }
            let sql = form.sql(tag.kind)?;
            tag.replace_sql(sql);
        }
        Ok(tag)
    }

    /// The tag's segment expressions, and those of the saved segments that they read, directly or
    /// not.
    pub fn all_conditions(&self, segment: &dyn Fn(&Name) -> Option<Expr>) -> Vec<Expr> {
        let mut found = Vec::new();
        let mut open: Vec<Expr> = self.conditions().cloned().collect();
        let mut seen = BTreeSet::new();
        while let Some(expr) = open.pop() {
            let names = references(&expr).into_iter();
            open.extend(
                names
                    .filter(|name| seen.insert((*name).clone()))
                    .filter_map(segment),
            );
            found.push(expr);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        schema::TagKind,
        segment::{Interval, parse},
        time::{parse_date, zone},
    };

    fn tag(timezone: Option<&str>, schedule: Option<&str>) -> TagDefinition {
        TagDefinition {
            timezone: timezone.map(str::to_owned),
            schedule: schedule.map(str::to_owned),
            ..TagDefinition::new(Name::new("t").expect("a name"), TagKind::Int, "")
        }
    }

    fn utc(date: &str, minutes: i64) -> AsOf {
        let midnight = local_midnight(parse_date(date).expect("a date"), zone("UTC").expect("UTC"));
        AsOf(midnight.expect("in range") + minutes * 60 * SECOND_MICROS)
    }

    #[test]
    fn the_clock_ticks_at_local_midnight_and_on_the_schedule() {
        let day = "2024-03-10";
        let tick = |tag: &TagDefinition, at| tag.next_tick(at, "Asia/Shanghai").expect("a tick");
        let daily = tag(None, None);
        assert_eq!(tick(&daily, utc(day, 0)), utc(day, 16 * 60));
        assert_eq!(tick(&daily, utc(day, 16 * 60)), utc(day, 40 * 60));
        let now = daily.live_now(utc(day, 0), "Asia/Shanghai");
        assert_eq!(now, Ok(AsOf(utc(day, 16 * 60).0 - 1)));
        // This day has 23 hours.
        let york = tag(Some("America/New_York"), None);
        assert_eq!(tick(&york, utc(day, 5 * 60)), utc(day, 28 * 60));
        let quarterly = tag(None, Some("*/15 * * * *"));
        assert_eq!(tick(&quarterly, utc(day, 15)), utc(day, 30));
        assert_eq!(tick(&quarterly, AsOf(utc(day, 15).0 - 1)), utc(day, 15));
        assert_eq!(tick(&quarterly, AsOf(utc(day, 15).0 + 1)), utc(day, 30));
        let nightly = tag(None, Some("0 3 * * *"));
        assert_eq!(tick(&nightly, utc(day, 0)), utc(day, 16 * 60));
        assert_eq!(tick(&nightly, utc(day, 16 * 60)), utc(day, 19 * 60));
    }

    #[test]
    fn a_window_starts_at_midnight_when_the_hour_before_it_is_repeated() {
        let name = "America/Santiago";
        let now = tag(None, None)
            .live_now(utc("2026-04-05", 15 * 60), name)
            .expect("in range");
        let back = Interval {
            months: 0,
            days: -1,
            micros: 0,
        };
        let start = time::shift(now.0, back, zone(name).expect("a zone"));
        assert_eq!(start, Ok(utc("2026-04-05", 4 * 60).0 - 1));
    }

    #[test]
    fn a_condition_uses_the_time_by_its_functions_and_not_by_its_words() {
        let funnel = "funnel_step(INTERVAL '1 hour', t, ts < now(), n > 1) = 2";
        for (text, reads_clock, has_short_window) in [
            ("seen >= now() - INTERVAL '2 hours'", true, true),
            ("seen >= now() - INTERVAL '1 day 30 minutes'", true, true),
            ("seen >= now() - INTERVAL '9 days'", true, false),
            ("seen + INTERVAL '8 hours' >= today()", true, false),
            ("days_until_anniversary(born) < 7", true, false),
            ("EXISTS (SELECT 1 FROM t WHERE ts > today())", true, false),
            ("top(days_between(seen, today()), n => 5)", true, false),
            (funnel, true, false),
            ("button = 'buy now' AND as_of > 1", false, false),
            ("segment('today')", false, false),
        ] {
            let time = parse(text).expect(text).time_use();
            assert_eq!(time.reads_clock(), reads_clock, "{text}");
            assert_eq!(time.has_short_window(), has_short_window, "{text}");
        }
    }
}
