//! Lengths of time between events as flags: `90s`, `30m`, `12h`, `7d`, `2w`.

/// Seconds of a whole number with a unit; a day has 86,400.
///
/// # Errors
/// A sentence about what is wrong.
pub(crate) fn parse_span(text: &str) -> Result<i64, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let seconds: i64 = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 3_600,
        "d" => 86_400,
        "w" => 604_800,
        _ => {
            return Err(
                "expected an integer with a unit, such as 90s, 30m, 12h, 7d or 2w".to_owned(),
            );
        }
    };
    let number: i64 = number
        .parse()
        .map_err(|_| "the number before the unit is missing or too large".to_owned())?;
    let total = number.checked_mul(seconds);
    total.ok_or_else(|| "the duration is too large".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_those_of_what_people_do() {
        for (text, seconds) in [("0s", 0), ("90s", 90), ("12h", 43_200), ("7d", 604_800)] {
            assert_eq!(parse_span(text), Ok(seconds), "{text}");
        }
        for bad in [
            "7",
            "d",
            "-1d",
            "1.5h",
            "500ms",
            "99999999999999999999w",
            "99999999999999999w",
        ] {
            assert!(parse_span(bad).is_err(), "{bad}");
        }
    }
}
