//! Checks that acknowledged rows are stored exactly once, and rejected rows not at all.

use std::collections::BTreeMap;

use super::Violation;
use crate::chaos::history::{Fate, Request};

/// A summary of the rows of one write request that were found in the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Found {
    /// The number of rows, including duplicates.
    pub rows: u64,
    /// The number of distinct row numbers.
    pub different: u64,
    /// The highest row number, counting from 0.
    pub last: u64,
}

/// Finds lost, duplicated and phantom rows. `found` is keyed by writer and request number.
pub fn not_once(requests: &[Request], found: &BTreeMap<(u32, u32), Found>) -> Vec<Violation> {
    let mut wrong = Vec::new();
    let mut left = found.clone();
    for request in requests {
        let there = left.remove(&(request.writer, request.number));
        wrong.extend(judge(request, there));
    }
    let unsent = left.into_keys();
    wrong.extend(unsent.map(|(writer, number)| Violation::Unsent(writer, number)));
    wrong
}

fn judge(request: &Request, found: Option<Found>) -> Option<Violation> {
    let rows = u64::from(request.rows);
    let Some(found) = found else {
        let is_lost = matches!(request.fate, Fate::Acknowledged(_));
        return is_lost.then_some(Violation::Lost(*request, 0));
    };
    if request.fate == Fate::Refused {
        return Some(Violation::Phantom(*request, found.rows));
    }
    let is_whole = found.different == rows && found.last + 1 == rows;
    if found.rows > found.different {
        return Some(Violation::Doubled(*request, found.rows));
    }
    match request.fate {
        _ if is_whole => None,
        Fate::Acknowledged(_) => Some(Violation::Lost(*request, found.rows)),
        _ => Some(Violation::Phantom(*request, found.rows)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(fate: Fate) -> Request {
        Request {
            writer: 1,
            number: 7,
            rows: 3,
            fate,
        }
    }

    fn found(rows: u64, different: u64, last: u64) -> BTreeMap<(u32, u32), Found> {
        let found = Found {
            rows,
            different,
            last,
        };
        BTreeMap::from([((1, 7), found)])
    }

    #[test]
    fn whole_requests_are_as_they_should_be() {
        for fate in [Fate::Acknowledged(9), Fate::Unknown] {
            assert_eq!(not_once(&[request(fate)], &found(3, 3, 2)), []);
        }
        for fate in [Fate::Refused, Fate::Unknown] {
            assert_eq!(not_once(&[request(fate)], &BTreeMap::new()), []);
        }
    }

    #[test]
    fn lost_doubled_and_refused_rows_are_told() {
        let acked = request(Fate::Acknowledged(9));
        let lost = |rows| vec![Violation::Lost(acked, rows)];
        assert_eq!(not_once(&[acked], &BTreeMap::new()), lost(0));
        assert_eq!(not_once(&[acked], &found(2, 2, 2)), lost(2));
        let doubled = vec![Violation::Doubled(acked, 6)];
        assert_eq!(not_once(&[acked], &found(6, 3, 2)), doubled);
        // A lost row and a duplicated row do not cancel out.
        let doubled = vec![Violation::Doubled(acked, 3)];
        assert_eq!(not_once(&[acked], &found(3, 2, 2)), doubled);
        let refused = request(Fate::Refused);
        let phantom = vec![Violation::Phantom(refused, 3)];
        assert_eq!(not_once(&[refused], &found(3, 3, 2)), phantom);
        let unknown = request(Fate::Unknown);
        let half = vec![Violation::Phantom(unknown, 1)];
        assert_eq!(not_once(&[unknown], &found(1, 1, 0)), half);
        assert_eq!(not_once(&[], &found(3, 3, 2)), [Violation::Unsent(1, 7)]);
    }
}
