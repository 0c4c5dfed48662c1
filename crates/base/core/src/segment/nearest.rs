//! The nearest known name, for error messages.

/// The maximum length, in characters, of a name that gets a suggestion. A longer one is unlikely to
/// be a typo.
const LONGEST: usize = 64;

/// The known name with the smallest edit distance from `name`, ignoring case. Up to a third of its
/// length in edits is allowed, and at least one. The first candidate wins a tie.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_of(name, &mut known.into_iter())
}

/// The body of [`nearest`]. It is not generic, so that the many callers share one copy.
fn nearest_of<'a>(name: &str, known: &mut dyn Iterator<Item = &'a str>) -> Option<&'a str> {
    let (wanted, length) = folded(name)?;
    let allowed = (length / 3).max(1);
    let near = known.filter_map(|candidate| {
        let (text, _) =
            folded(candidate).filter(|(_, other)| length.abs_diff(*other) <= allowed)?;
        let edits = strsim::osa_distance(&wanted, &text);
        (edits <= allowed).then_some((edits, candidate))
    });
    near.min_by_key(|(edits, _)| *edits)
        .map(|(_, candidate)| candidate)
}

/// The name in lower case and its number of characters, unless it is empty or too long.
fn folded(name: &str) -> Option<(String, usize)> {
    let text = name.to_lowercase();
    let length = text.chars().count();
    (1..=LONGEST).contains(&length).then_some((text, length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_names_are_found_and_far_ones_are_not() {
        let known = ["city", "gender", "last_order", "城市"];
        assert_eq!(nearest("ctiy", known), Some("city"));
        assert_eq!(nearest("CITY", known), Some("city"));
        assert_eq!(nearest("last_oder", known), Some("last_order"));
        assert_eq!(nearest("城", known), Some("城市"));
        assert_eq!(nearest("cat", ["cut", "bat"]), Some("cut"));
        assert_eq!(nearest("orders", ["border", "order"]), Some("order"));
        assert_eq!(nearest("interests", known), None);
        assert_eq!(nearest("", known), None);
        assert_eq!(nearest(&"x".repeat(10_000), known), None);
    }
}
