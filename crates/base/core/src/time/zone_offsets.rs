//! Local times of many instants, with few searches of the zone's transitions.

use super::{
    MICROS_PER_DAY, check_timestamp,
    error::TimeError,
    zone::{Zone, utc_to_local},
};

/// A cached period lasts 2 to this power microseconds, about three days. No zone changes its offset
/// and changes it back within so short a time, so an offset that is equal at both ends applies to
/// the whole period.
const PERIOD_BITS: u32 = 38;

/// The number of cached periods, which cover about four years.
const SLOTS: usize = 512;

/// A direct-mapped cache of a zone's offsets from UTC.
#[derive(Debug, Clone)]
pub struct ZoneOffsets {
    zone: Zone,
    slots: Vec<PeriodOffset>,
}

#[derive(Debug, Clone, Copy)]
struct PeriodOffset {
    period: i64,
    /// `None` if the offset changes in the period, or if the period leaves years 1 to 9999.
    offset_micros: Option<i64>,
}

impl ZoneOffsets {
    /// An empty cache.
    pub fn new(zone: Zone) -> Self {
        let unused = PeriodOffset {
            period: i64::MAX,
            offset_micros: None,
        };
        Self {
            zone,
            slots: vec![unused; SLOTS],
        }
    }

    /// As [`utc_to_local`].
    ///
    /// # Errors
    /// [`TimeError::OutOfRange`].
    #[inline]
    pub fn utc_to_local(&mut self, micros: i64) -> Result<i64, TimeError> {
        let period = check_timestamp(micros)? >> PERIOD_BITS;
        let slot = &mut self.slots[period as usize % SLOTS];
        if slot.period != period {
            *slot = PeriodOffset::new(period, self.zone);
        }
        match slot.offset_micros {
            Some(offset) => Ok(micros + offset),
            None => utc_to_local(micros, self.zone),
        }
    }

    /// As [`super::local_date`].
    ///
    /// # Errors
    /// [`TimeError::OutOfRange`].
    #[inline]
    pub fn local_date(&mut self, micros: i64) -> Result<i32, TimeError> {
        Ok(self.utc_to_local(micros)?.div_euclid(MICROS_PER_DAY) as i32)
    }
}

impl PeriodOffset {
    fn new(period: i64, zone: Zone) -> Self {
        let offset = |micros: i64| Some(utc_to_local(micros, zone).ok()? - micros);
        let first = offset(period << PERIOD_BITS);
        let last = offset(((period + 1) << PERIOD_BITS) - 1);
        Self {
            period,
            offset_micros: first.filter(|_| first == last),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::{TIMESTAMP_MAX, TIMESTAMP_MIN, local_date, zone};

    #[test]
    fn cached_offsets_are_those_of_the_zone() {
        // 1999 to 2012: Boa Vista had one week of summer time, and Apia skipped a day.
        let years = 10_600 * MICROS_PER_DAY..15_400 * MICROS_PER_DAY;
        let near = |end: i64| (-200..200).map(move |hours| end + hours * 3_600_000_000);
        for name in ["America/Boa_Vista", "Pacific/Apia", "Asia/Shanghai"] {
            let zone = zone(name).expect("a zone");
            let mut offsets = ZoneOffsets::new(zone);
            let instants = years.clone().step_by(25_000_000_000);
            let instants = instants.chain(near(TIMESTAMP_MIN)).chain(near(0));
            let instants = instants.chain(near(TIMESTAMP_MAX));
            for at in instants.chain([i64::MIN, i64::MAX]) {
                assert_eq!(
                    offsets.utc_to_local(at),
                    utc_to_local(at, zone),
                    "{name} {at}"
                );
                assert_eq!(offsets.local_date(at), local_date(at, zone), "{name} {at}");
            }
        }
    }
}
