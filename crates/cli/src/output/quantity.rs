//! Counts with their nouns, for messages.

use tagma_client::thousands;

/// `count` with the words that agree with it: `1 row`, `2,500 rows`, `1 person has`.
pub(crate) fn quantity(count: u64, singular: &str, plural: &str) -> String {
    let words = if count == 1 { singular } else { plural };
    format!("{} {words}", thousands(count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_is_singular() {
        let texts = [0, 1, 2, 1_001].map(|count| quantity(count, "person", "people"));
        assert_eq!(texts, ["0 people", "1 person", "2 people", "1,001 people"]);
    }
}
