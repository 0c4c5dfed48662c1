//! Figures for people.

use std::time::Duration;

/// A count with commas.
pub(crate) fn thousands(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `part` of `whole` in percent; of nothing it is nothing.
pub(crate) fn percent(part: u64, whole: u64) -> String {
    if whole == 0 {
        return String::new();
    }
    format!("{:.1} %", part as f64 * 100.0 / whole as f64)
}

/// Seconds, or minutes and seconds.
pub(crate) fn took(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    if seconds < 60.0 {
        return format!("{seconds:.1} s");
    }
    let whole = time.as_secs();
    format!("{} min {} s", whole / 60, whole % 60)
}

/// The minimum and maximum of at least one latency.
pub(crate) fn latency_range(latencies_ms: &[f64]) -> String {
    let minimum = latencies_ms.iter().copied().fold(f64::INFINITY, f64::min);
    let maximum = latencies_ms.iter().copied().fold(0.0, f64::max);
    format!("{minimum:.1} to {maximum:.1} ms")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_commas() {
        for (count, expected) in [(0, "0"), (999, "999"), (1_000, "1,000")] {
            assert_eq!(thousands(count), expected);
        }
        assert_eq!(thousands(2_981_408), "2,981,408");
        assert_eq!((percent(1, 3), percent(0, 0)), ("33.3 %".into(), "".into()));
    }

    #[test]
    fn a_latency_range_goes_from_the_minimum_to_the_maximum() {
        assert_eq!(latency_range(&[2.0, 31.24, 0.42]), "0.4 to 31.2 ms");
    }
}
