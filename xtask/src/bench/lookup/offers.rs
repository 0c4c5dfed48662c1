//! A slot with 20 offers, and the decision that each person must get.

use std::fmt::Write as _;

pub(super) const SLOT: &str = "banner";

const OFFERS: usize = 20;

/// An offer's audience: the people with a flag whose number is below a limit.
struct Audience {
    /// Positions of a `bool` tag and an `int` tag.
    flag: usize,
    number: usize,
    limit: usize,
}

impl Audience {
    /// The audiences overlap and grow, so each offer and the default win for some people.
    fn of(offer: usize) -> Self {
        let flag = 4 * (offer % 5);
        Self {
            flag,
            number: flag + 2,
            limit: 10 * (offer / 5 + 1),
        }
    }

    fn contains(&self, values: &[String]) -> bool {
        let number = values[self.number].parse();
        values[self.flag] == "true" && number.is_ok_and(|number: usize| number < self.limit)
    }
}

/// The slot's definition. Each offer's content reads a tag.
pub(super) fn document() -> String {
    let mut document = format!("slot: {SLOT}\ndefault: {{title: default}}\noffers:\n");
    for offer in 0..OFFERS {
        let audience = Audience::of(offer);
        let _infallible = writeln!(
            document,
            "  - name: offer_{offer}\n    audience: t{:02} AND t{:02} < {}\n    \
             content: {{title: \"for {{{{ t01 }}}}\"}}",
            audience.flag, audience.number, audience.limit
        );
    }
    document
}

/// The offer's name and title for a person with these tag values.
pub(super) fn decision(values: &[String]) -> Vec<String> {
    match (0..OFFERS).find(|&offer| Audience::of(offer).contains(values)) {
        Some(offer) => vec![format!("offer_{offer}"), format!("for {}", values[1])],
        None => vec![String::new(), "default".to_owned()],
    }
}
