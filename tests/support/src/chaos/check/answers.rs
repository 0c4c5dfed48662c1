//! Checks that a query's result at one index and `as_of` never changes, and that a linearizable
//! query includes everything acknowledged before it.

use std::collections::HashMap;

use super::Violation;
use crate::chaos::history::Answer;

/// Finds results that differ from an earlier one for the same query, index and `as_of`.
pub fn changed(answers: &[Answer]) -> Vec<Violation> {
    let mut first: HashMap<_, &Answer> = HashMap::new();
    let mut wrong = Vec::new();
    for answer in answers {
        let asked = (answer.question, answer.index, answer.as_of);
        let known = first.entry(asked).or_insert(answer);
        if known.count != answer.count {
            wrong.push(Violation::Changed(**known, answer.count));
        }
    }
    wrong
}

/// Finds linearizable queries that were evaluated at a log index before a write that had already
/// been acknowledged.
pub fn stale(answers: &[Answer]) -> Vec<Violation> {
    let old = answers
        .iter()
        .filter(|answer| answer.index < answer.at_least);
    old.map(|answer| Violation::Stale(*answer)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chaos::history::Question;

    fn answer(index: u64, as_of: i64, count: u64) -> Answer {
        Answer {
            question: Question::Everybody,
            index,
            as_of,
            count,
            at_least: 5,
        }
    }

    #[test]
    fn only_another_answer_to_the_same_question_is_wrong() {
        let first = answer(7, 1, 10);
        let same = [first, answer(8, 1, 11), answer(7, 2, 12), first];
        assert_eq!(changed(&same), []);
        let told = [first, answer(7, 1, 9)];
        assert_eq!(changed(&told), [Violation::Changed(first, 9)]);
    }

    #[test]
    fn an_answer_from_before_an_acknowledgement_is_stale() {
        assert_eq!(stale(&[answer(5, 1, 1), answer(6, 1, 1)]), []);
        let old = answer(4, 1, 1);
        assert_eq!(stale(&[old]), [Violation::Stale(old)]);
    }
}
