//! Checks every count query's result against a brute-force computation from the rows acknowledged
//! up to its log index.

use std::collections::BTreeMap;

use super::Violation;
use crate::chaos::history::{Answer, Fate, Question, Request, Version};
use crate::chaos::visits::{PEOPLE, person};

/// The counts that differ from those computed from the acknowledged rows. Requests with an unknown
/// outcome count as not applied; writers retry until they know the outcome.
pub fn miscounted(
    requests: &[Request],
    versions: &[Version],
    answers: &[Answer],
) -> Vec<Violation> {
    let mut taken: Vec<(u64, &Request)> = Vec::new();
    for request in requests {
        if let Fate::Acknowledged(index) = request.fate {
            taken.push((index, request));
        }
    }
    taken.sort_by_key(|(index, _)| *index);
    let sources = versions.iter().map(|version| version.source);
    let tagged = tallies(&taken, sources.collect());
    let indexes = answers.iter().map(|answer| answer.index);
    let visited = tallies(&taken, indexes.collect());
    let mut versions = versions.to_vec();
    versions.sort_unstable();
    let expected = |answer: &Answer| match answer.question {
        Question::Everybody => people(&visited[&answer.index], 1),
        Question::Visited(rows) => people(&visited[&answer.index], rows),
        Question::Tagged(rows) => {
            let published = versions.partition_point(|version| version.index <= answer.index);
            let version = published.checked_sub(1).map(|newest| versions[newest]);
            version.map_or(0, |version| people(&tagged[&version.source], rows))
        }
        Question::Torn => 0,
    };
    let judged = answers.iter().map(|answer| (answer, expected(answer)));
    let wrong = judged.filter(|(answer, expected)| answer.count != *expected);
    let wrong = wrong.map(|(answer, expected)| Violation::Miscounted(*answer, expected));
    wrong.collect()
}

/// Entry `n` is the number of people who have at least `n + 1` rows.
type Tally = Vec<u64>;

/// How many people have at least `rows` rows; `rows` is at least 1.
fn people(tally: &Tally, rows: u32) -> u64 {
    let place = rows as usize - 1;
    tally.get(place).copied().unwrap_or(0)
}

/// The [`Tally`] at each of `indexes`. `taken` has the acknowledged requests, sorted by log index.
fn tallies(taken: &[(u64, &Request)], mut indexes: Vec<u64>) -> BTreeMap<u64, Tally> {
    indexes.sort_unstable();
    indexes.dedup();
    let mut rows_of = vec![0_usize; PEOPLE as usize];
    let mut tally = Tally::new();
    let mut taken = taken.iter().peekable();
    let mut found = BTreeMap::new();
    for wanted in indexes {
        while let Some((_, request)) = taken.next_if(|(index, _)| *index <= wanted) {
            for row in 0..request.rows {
                let rows = &mut rows_of[person(request, row) as usize];
                if *rows == tally.len() {
                    tally.push(0);
                }
                tally[*rows] += 1;
                *rows += 1;
            }
        }
        found.insert(wanted, tally.clone());
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two requests of one row each, for the same person, acknowledged at indexes 10 and 20.
    fn requests() -> Vec<Request> {
        let request = |index| Request {
            writer: 1,
            number: 1,
            rows: 1,
            fate: Fate::Acknowledged(index),
        };
        vec![request(20), request(10)]
    }

    fn answer(question: Question, index: u64, count: u64) -> Answer {
        Answer {
            question,
            index,
            as_of: 0,
            count,
            at_least: 0,
        }
    }

    #[test]
    fn rows_count_from_their_index_on_and_tags_from_their_version_on() {
        let versions = [Version {
            index: 30,
            source: 15,
        }];
        let right = [
            answer(Question::Everybody, 9, 0),
            answer(Question::Everybody, 25, 1),
            answer(Question::Visited(2), 19, 0),
            answer(Question::Visited(2), 20, 1),
            answer(Question::Tagged(1), 29, 0),
            answer(Question::Tagged(1), 30, 1),
            answer(Question::Tagged(2), 30, 0),
            answer(Question::Torn, 30, 0),
        ];
        assert_eq!(miscounted(&requests(), &versions, &right), []);
        for right in right {
            let wrong = Answer {
                count: right.count + 1,
                ..right
            };
            let told = miscounted(&requests(), &versions, &[wrong]);
            assert_eq!(told, [Violation::Miscounted(wrong, right.count)]);
        }
    }

    #[test]
    fn rows_that_were_refused_are_nobodys() {
        let mut requests = requests();
        requests[0].fate = Fate::Refused;
        let told = answer(Question::Visited(2), 20, 0);
        assert_eq!(miscounted(&requests, &[], &[told]), []);
    }
}
