//! Formats counts with thousands separators.

/// A count with thousands separators, for messages.
pub fn thousands(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_grouped_in_threes() {
        let texts = [0, 999, 1_000, 100_000, 2_500_315].map(thousands);
        assert_eq!(texts, ["0", "999", "1,000", "100,000", "2,500,315"]);
    }
}
