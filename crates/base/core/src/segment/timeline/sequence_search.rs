//! Tests whether a person's rows match a pattern, exactly and in linear time.
//!
//! A pattern compiles to a list of steps, one per `(?N)`. The `.`, `.*` and time items before it
//! become its constraints: the minimum number of rows since the previous step, whether more are
//! allowed, and the allowed time since that step.
//!
//! For each row and step, the search records whether the pattern up to that step can end there. A
//! step can end at row `p` if the previous one can end at some row `q` that is far enough before
//! `p` in rows and in time, and not too far in time. Rows are in time order, so those far enough
//! before `p` form a prefix that grows as `p` advances. If the latest candidate in that prefix is
//! too old, so are all others. Remembering one row per step is therefore enough: there is no
//! backtracking and no search limit, and the worst case is rows × steps, with at most 64 steps.

use super::anchor::Anchor;
use super::pattern::{PatternItem, SequencePattern};
use crate::segment::tree::CompareOp;

const SECOND: i64 = 1_000_000;

/// A row, reduced to its time and the conditions that it satisfies.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Moment {
    /// UTC microseconds.
    pub time: i64,
    /// The conditions that the row satisfies, the first in bit 0.
    pub conditions: u64,
}

/// A compiled pattern, reusable for many people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SequenceSearch {
    steps: Vec<PatternStep>,
    /// Minimum number of rows after the last step.
    behind: usize,
    /// For each row, a bit mask of the steps that can end there.
    ends: Vec<u64>,
}

/// A `(?N)` item, with the constraints from the items before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct PatternStep {
    /// The condition, as its bit in [`Moment::conditions`].
    condition: u64,
    /// Minimum number of rows between the previous step and this one.
    between: usize,
    /// Whether more than `between` rows are allowed.
    open: bool,
    /// Minimum time since the previous step, in microseconds; `most` is the maximum.
    least: i64,
    most: i64,
    /// Number of rows examined so far as candidates for the previous step.
    looked: usize,
    /// The time of the latest of those rows at which the previous step can end.
    latest: Option<i64>,
}

impl PatternStep {
    const FREE: Self = Self {
        condition: 0,
        between: 0,
        open: false,
        least: 0,
        most: i64::MAX,
        looked: 0,
        latest: None,
    };

    fn after(&mut self, op: CompareOp, seconds: i64) {
        let micros = seconds * SECOND;
        let (least, most) = match op {
            CompareOp::LtEq => (0, micros),
            CompareOp::Lt => (0, micros - 1),
            CompareOp::GtEq => (micros, i64::MAX),
            CompareOp::Gt => (micros + 1, i64::MAX),
            CompareOp::Eq | CompareOp::NotEq => (micros, micros),
        };
        self.least = self.least.max(least);
        self.most = self.most.min(most);
        self.open = true;
    }

    /// Whether this step can be the last of `rows`, given where the previous step can end. `before`
    /// is the previous step's bit, and `ends` has the mask of each earlier row.
    #[inline]
    fn follows(&mut self, before: u64, rows: &[Moment], ends: &[u64]) -> bool {
        let place = rows.len() - 1;
        let Some(reach) = place.checked_sub(self.between + 1) else {
            return false;
        };
        if !self.open {
            return ends[reach] & before != 0;
        }
        let time = rows[place].time;
        while self.looked <= reach && time - rows[self.looked].time >= self.least {
            if ends[self.looked] & before != 0 {
                self.latest = Some(rows[self.looked].time);
            }
            self.looked += 1;
        }
        self.latest.is_some_and(|latest| time - latest <= self.most)
    }
}

impl SequenceSearch {
    /// Prepares the search for a pattern.
    pub fn new(pattern: &SequencePattern) -> Self {
        let mut steps = Vec::new();
        let mut next = PatternStep::FREE;
        for item in pattern.items() {
            match item {
                PatternItem::Any => next.between += 1,
                PatternItem::Run => next.open = true,
                PatternItem::After(op, seconds) => next.after(*op, *seconds),
                PatternItem::Row(number) => {
                    next.condition = 1 << (number - 1);
                    steps.push(std::mem::replace(&mut next, PatternStep::FREE));
                }
            }
        }
        Self {
            steps,
            behind: next.between,
            ends: Vec::new(),
        }
    }

    /// The [`Anchor`]s that every match must have, one for each `(?N)`.
    pub fn anchors(&self) -> Vec<Anchor> {
        // A `.` at either end of the pattern matches a row at any distance.
        let edge = |rows: usize| if rows > 0 { i64::MAX } else { 0 };
        let reach = |edge: i64, steps: &[PatternStep]| {
            let gaps = steps.iter().map(|step| step.most.max(0));
            gaps.fold(edge, i64::saturating_add)
        };
        let anchor = |(number, step): (usize, &PatternStep)| Anchor {
            condition: step.condition,
            before: reach(edge(self.steps[0].between), &self.steps[1..=number]),
            after: reach(edge(self.behind), &self.steps[number + 1..]),
        };
        self.steps.iter().enumerate().map(anchor).collect()
    }

    /// Whether the pattern occurs in a person's rows. `rows` are those that satisfy a condition, in
    /// order of time and arrival.
    #[inline]
    pub fn finds(&mut self, rows: &[Moment]) -> bool {
        self.ends.clear();
        for step in &mut self.steps {
            (step.looked, step.latest) = (0, None);
        }
        // A match must leave enough rows for the pattern's trailing `.` items.
        let last = rows.len().saturating_sub(self.behind);
        for (place, row) in rows[..last].iter().enumerate() {
            let mut ends = 0;
            for (number, step) in self.steps.iter_mut().enumerate() {
                let can_end = row.conditions & step.condition != 0
                    && match number {
                        0 => place >= step.between,
                        _ => step.follows(1 << (number - 1), &rows[..=place], &self.ends),
                    };
                ends |= u64::from(can_end) << number;
            }
            if ends >> (self.steps.len() - 1) != 0 {
                return true;
            }
            self.ends.push(ends);
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::segment::tests::generate::Random;

    fn finds(pattern: &str, rows: &[(i64, u64)]) -> bool {
        let pattern = SequencePattern::parse(pattern).expect(pattern);
        let rows: Vec<Moment> = rows
            .iter()
            .map(|(seconds, number)| Moment {
                time: seconds * SECOND,
                conditions: 1 << (number - 1),
            })
            .collect();
        SequenceSearch::new(&pattern).finds(&rows)
    }

    #[test]
    fn neighbours_are_neighbours_and_times_let_others_pass() {
        let rows = [(1, 1), (5, 3), (9, 2)];
        assert!(!finds("(?1)(?2)", &rows));
        assert!(finds("(?1)(?t<=100)(?2)", &rows));
        assert!(finds("(?1).(?2)", &rows) && finds("(?1).*(?2)", &rows));
        assert!(!finds("(?1)..(?2)", &rows));
        assert!(finds("(?3)(?2)", &rows) && finds(".(?3).", &rows));
        assert!(!finds("..(?3)", &rows) && !finds("(?2).", &rows));
        assert!(!finds("(?1)", &[]) && !finds(".*(?1).....", &rows));
    }

    #[test]
    fn times_are_measured_from_the_last_row_taken() {
        let rows = [(1, 1), (7, 3), (9, 2)];
        assert!(!finds("(?1).*(?t<=5)(?2)", &rows));
        assert!(finds("(?1).*(?t==8)(?2)", &rows));
        assert!(finds("(?1)(?t>7)(?t<9)(?2)", &rows));
        assert!(!finds("(?1)(?t>8)(?2)", &rows) && !finds("(?1)(?t<8)(?2)", &rows));
        // Of two starts, only the second is near enough, and only the first is far enough.
        assert!(finds("(?1)(?t<=2)(?2)", &[(1, 1), (8, 1), (9, 3), (10, 2)]));
        assert!(finds("(?1)(?t>=9)(?2)", &[(1, 1), (8, 1), (10, 2)]));
    }

    #[test]
    fn long_histories_are_gone_through_once() {
        let rows: Vec<Moment> = (0..100_000)
            .map(|n| Moment {
                time: n * SECOND,
                conditions: 1,
            })
            .collect();
        let pattern = "(?1)(?t<=10)".repeat(31) + "(?2)";
        let pattern = SequencePattern::parse(&pattern).expect("fits");
        assert!(!SequenceSearch::new(&pattern).finds(&rows));
    }

    /// Brute force: tries every way to match the items to the rows, starting at `place`.
    fn tried(items: &[PatternItem], rows: &[Moment], place: usize, anchor: Option<i64>) -> bool {
        let Some((item, rest)) = items.split_first() else {
            return true;
        };
        match item {
            PatternItem::Any => place < rows.len() && tried(rest, rows, place + 1, anchor),
            PatternItem::Run => (place..=rows.len()).any(|place| tried(rest, rows, place, anchor)),
            // The time constraint applies to the row that the next `(?N)` matches.
            PatternItem::After(op, seconds) => {
                let next = rest
                    .iter()
                    .position(|item| matches!(item, PatternItem::Row(_)));
                let next = next.expect("a time stands before a row");
                (place..=rows.len()).any(|place| {
                    // That row depends on the items in between, so try every candidate.
                    (place..rows.len()).any(|taken| {
                        let after = rows[taken].time - anchor.expect("a row before");
                        let micros = seconds * SECOND;
                        let fits = match op {
                            CompareOp::LtEq => after <= micros,
                            CompareOp::Lt => after < micros,
                            CompareOp::GtEq => after >= micros,
                            CompareOp::Gt => after > micros,
                            CompareOp::Eq | CompareOp::NotEq => after == micros,
                        };
                        fits && reaches(&rest[..next], rows, (place, taken), anchor)
                            && tried(&rest[next..], rows, taken, anchor)
                    })
                })
            }
            PatternItem::Row(number) => rows.get(place).is_some_and(|row| {
                row.conditions & (1 << (number - 1)) != 0
                    && tried(rest, rows, place + 1, Some(row.time))
            }),
        }
    }

    /// Whether items other than `(?N)` can cover the rows between `from` and `to`, with their time
    /// constraints satisfied by the row at `to`.
    fn reaches(
        items: &[PatternItem],
        rows: &[Moment],
        (from, to): (usize, usize),
        anchor: Option<i64>,
    ) -> bool {
        let any = items
            .iter()
            .filter(|item| **item == PatternItem::Any)
            .count();
        let is_open = items.len() > any;
        let times = items.iter().all(|item| match item {
            PatternItem::After(op, seconds) => {
                let after = rows[to].time - anchor.expect("a row before");
                let order = after.cmp(&(seconds * SECOND));
                match op {
                    CompareOp::LtEq => order.is_le(),
                    CompareOp::Lt => order.is_lt(),
                    CompareOp::GtEq => order.is_ge(),
                    CompareOp::Gt => order.is_gt(),
                    CompareOp::Eq | CompareOp::NotEq => order.is_eq(),
                }
            }
            _ => true,
        });
        times && (to - from == any || is_open && to - from > any)
    }

    #[test]
    fn short_histories_agree_with_trying_everything() {
        const ITEMS: [&str; 12] = [
            "(?1)", "(?2)", "(?3)", "(?1)", "(?2)", ".", ".*", "(?t<=2)", "(?t<2)", "(?t>=2)",
            "(?t>1)", "(?t==1)",
        ];
        let (mut asked, mut found) = (0, 0);
        for seed in 0..60_000 {
            let mut random = Random(seed);
            let text: String = (0..=random.below(6))
                .map(|_| *random.pick(&ITEMS))
                .collect();
            let Ok(pattern) = SequencePattern::parse(&text) else {
                continue;
            };
            let mut time = 0;
            let rows: Vec<Moment> = (0..random.below(7))
                .map(|_| {
                    time += random.below(3) as i64 * SECOND;
                    let conditions = 1 + random.below(7) as u64;
                    Moment { time, conditions }
                })
                .collect();
            let expected = (0..=rows.len()).any(|place| tried(pattern.items(), &rows, place, None));
            let answer = SequenceSearch::new(&pattern).finds(&rows);
            assert_eq!(answer, expected, "seed {seed}: {text} in {rows:?}");
            asked += 1;
            found += usize::from(answer);
        }
        assert!(asked > 10_000 && found > asked / 10, "{found} of {asked}");
    }
}
