//! In which order somebody did things: rows by time, and of equal times as they arrived.

use super::person::Person;
use super::values::Word;

/// When, and what.
pub(super) type Step = (i64, Word);

/// What the person did on the mini-program, in order.
pub(super) fn online(person: &Person) -> Vec<Step> {
    in_order(person.online.iter().map(|event| (event.at, event.event)))
}

/// Steps by time; of equal times in the given order.
pub(super) fn in_order(steps: impl Iterator<Item = Step>) -> Vec<Step> {
    let mut steps: Vec<Step> = steps.collect();
    steps.sort_by_key(|(at, _)| *at);
    steps
}

/// How far the person came: a row for each of `wanted`, all within `window` seconds of the first.
pub(super) fn steps_taken(rows: &[Step], window: i64, wanted: &[&[Word]]) -> usize {
    let mut farthest = 0;
    for (place, (began, _)) in rows.iter().enumerate() {
        let mut taken = 0;
        let within = rows[place..]
            .iter()
            .take_while(|(at, _)| at - began <= window);
        for (_, event) in within {
            let is_next = wanted.get(taken).is_some_and(|step| step.contains(event));
            // A chain begins with its first step.
            if taken == 0 && !is_next {
                break;
            }
            taken += usize::from(is_next);
        }
        farthest = farthest.max(taken);
    }
    farthest
}

/// Whether one of `later` came some time after one of `first`.
pub(super) fn follows(rows: &[Step], first: &[Word], later: &[Word]) -> bool {
    let began = rows.iter().skip_while(|(_, event)| !first.contains(event));
    began.skip(1).any(|(_, event)| later.contains(event))
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEPS: [&[Word]; 3] = [&["look"], &["ask"], &["book"]];

    #[test]
    fn the_farthest_chain_counts() {
        let rows = [
            (0, "look"),
            (5, "ask"),
            (9, "look"),
            (12, "ask"),
            (15, "book"),
        ];
        assert_eq!(steps_taken(&rows, 10, &STEPS), 3);
        assert_eq!(steps_taken(&rows, 5, &STEPS), 2);
        assert_eq!(steps_taken(&rows, 1, &STEPS), 1);
        assert_eq!(steps_taken(&rows[1..2], 10, &STEPS), 0);
    }

    #[test]
    fn what_came_before_does_not_follow() {
        let rows = in_order([(3, "look"), (1, "book")].into_iter());
        assert!(follows(&rows, &["book"], &["look"]));
        assert!(!follows(&rows, &["look"], &["book"]));
        assert!(!follows(&rows, &["look"], &["look"]));
    }
}
