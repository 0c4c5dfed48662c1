//! Instants as flags: with an offset they are what they are, without one they are local.

use std::{
    str::FromStr,
    time::{SystemTime, UNIX_EPOCH},
};

use tagma_core::time::{self, TimeError, TimestampText, Zone};

use super::parse_duration;

/// A timestamp or a date as it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InstantArg(TimestampText);

impl InstantArg {
    /// Whether a zone is needed to know the instant.
    pub(crate) fn is_local(self) -> bool {
        matches!(self.0, TimestampText::Local(_))
    }

    /// UTC microseconds.
    ///
    /// # Errors
    /// Outside years 1 to 9999.
    pub(crate) fn micros(self, zone: Zone) -> Result<i64, TimeError> {
        match self.0 {
            TimestampText::Instant(micros) => Ok(micros),
            TimestampText::Local(micros) => time::local_to_utc(micros, zone),
        }
    }
}

impl FromStr for InstantArg {
    type Err = TimeError;

    fn from_str(text: &str) -> Result<Self, TimeError> {
        time::parse_timestamp(text).map(Self)
    }
}

/// Microseconds since the Unix epoch, from an age or a point in time.
pub(crate) fn parse_time(text: &str) -> Result<i64, String> {
    if let Ok(age) = parse_duration(text) {
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        return Ok(now.saturating_sub(age).as_micros() as i64);
    }
    let time = text
        .parse::<InstantArg>()
        .and_then(|time| time.micros(Zone::UTC));
    time.map_err(|_| "expected an age such as 7d, a date, or a timestamp".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_beats_the_zone() {
        let shanghai = time::zone("Asia/Shanghai").expect("known");
        let read = |text: &str| text.parse::<InstantArg>().expect("a time").micros(shanghai);
        assert_eq!(read("1998-07-01T00:00:00Z"), Ok(899_251_200_000_000));
        assert_eq!(read("1998-07-01 08:00:00"), Ok(899_251_200_000_000));
        assert_eq!(read("1998-07-01"), Ok(899_222_400_000_000));
        assert!("yesterday".parse::<InstantArg>().is_err());
    }
}
