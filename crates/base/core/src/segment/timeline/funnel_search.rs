//! Computes how many steps of a funnel a person completed, exactly and in linear time.
//!
//! A chain is one row for each of the first k steps that together satisfy the rule. Chains are not
//! enumerated: for each step, only the *latest* chain that ends with it is kept, the one whose last
//! row comes last. That chain also began no earlier than any other. (By induction: the chain that
//! ends with step k at a row continues the latest chain of step k − 1 that may precede that row,
//! which moves forward as the row does, and so does its beginning.) So if the latest chain cannot
//! be continued, because it began or ended too long ago or another row broke it, then no other
//! chain of that step can. One pass therefore finds the longest chain, with constant work for each
//! step that a row satisfies.

use super::{
    anchor::Anchor,
    rule::{FunnelMode, FunnelRule},
    sequence_search::Moment,
};

const SECOND: i64 = 1_000_000;

/// A compiled funnel, reusable for many people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FunnelSearch {
    /// Maximum time from the first step to any other, in microseconds.
    window: i64,
    gap: i64,
    order: Order,
    spacing: Spacing,
    /// The search state of each step.
    steps: Vec<Step>,
}

/// Which rows break a chain if they occur between two steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    /// Only rows that satisfy the exclusion.
    Loose,
    /// Every row.
    Strict,
    /// Excluded rows, and rows that satisfy none of the steps that the chain has completed.
    Reentry,
}

/// Which rows can fill the next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Spacing {
    /// The same row or a later one.
    Same,
    /// A later row.
    Later,
    /// A row of a later time.
    Increase,
}

/// What is known of the chains that end with a step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Step {
    /// The chain whose last row comes last.
    latest: Option<Chain>,
    /// The latest chain that ended at an earlier time than `latest`.
    earlier: Option<Chain>,
    /// The 1-based position of the last row that breaks chains between this step and the next.
    parted: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Chain {
    began: i64,
    ended: i64,
    /// The 1-based position of the chain's last row.
    rows: usize,
}

impl FunnelSearch {
    /// The condition bit of rows that satisfy the exclusion, which break every chain.
    pub const EXCLUDED: u64 = 1 << 63;

    /// A funnel of 1 to 32 `steps`. Step n is bit n of a row's conditions, counting from 0.
    pub fn new(rule: &FunnelRule, steps: usize) -> Self {
        let has = |mode| rule.modes.contains(&mode);
        Self {
            window: rule.window.saturating_mul(SECOND),
            gap: rule.gap.map_or(i64::MAX, |gap| gap.saturating_mul(SECOND)),
            order: match (has(FunnelMode::StrictOrder), has(FunnelMode::Reentry)) {
                (false, _) => Order::Loose,
                (true, false) => Order::Strict,
                (true, true) => Order::Reentry,
            },
            spacing: match (has(FunnelMode::StrictIncrease), has(FunnelMode::Once)) {
                (true, _) => Spacing::Increase,
                (false, true) => Spacing::Later,
                (false, false) => Spacing::Same,
            },
            steps: vec![Step::default(); steps],
        }
    }

    /// The number of steps.
    pub fn steps(&self) -> usize {
        self.steps.len()
    }

    /// The [`Anchor`]s that every chain of at least `level` steps must have.
    pub fn anchors(&self, level: usize) -> Vec<Anchor> {
        let reach = |has_steps: bool| if has_steps { self.window } else { 0 };
        let anchor = |step: usize| Anchor {
            condition: 1 << step,
            before: reach(step > 0),
            after: reach(step + 1 < self.steps.len()),
        };
        (0..level.min(self.steps.len())).map(anchor).collect()
    }

    /// The length of the longest chain in the rows of a person, which are in order of time and
    /// arrival.
    #[inline]
    pub fn level(&mut self, rows: &[Moment]) -> usize {
        self.steps.fill(Step::default());
        let mut level = 0;
        for (place, row) in rows.iter().enumerate() {
            let satisfied = row.conditions & !Self::EXCLUDED;
            let reached = match self.spacing {
                Spacing::Same => self.ascend(satisfied, row.time, place + 1),
                Spacing::Later | Spacing::Increase => self.descend(satisfied, row.time, place + 1),
            };
            level = level.max(reached);
            if level == self.steps.len() {
                break;
            }
            self.part(row.conditions, place + 1);
        }
        level
    }

    /// Extends chains with a row that may fill several steps, by visiting its steps in order.
    #[inline]
    fn ascend(&mut self, mut satisfied: u64, time: i64, rows: usize) -> usize {
        let mut level = 0;
        while satisfied != 0 {
            let step = satisfied.trailing_zeros() as usize;
            satisfied &= satisfied - 1;
            level = level.max(self.take(step, time, rows));
        }
        level
    }

    /// Extends chains with a row that may fill only one step. Steps are visited in reverse, so that
    /// no chain is extended twice.
    #[inline]
    fn descend(&mut self, mut satisfied: u64, time: i64, rows: usize) -> usize {
        let mut level = 0;
        while satisfied != 0 {
            let step = satisfied.ilog2() as usize;
            satisfied &= !(1 << step);
            level = level.max(self.take(step, time, rows));
        }
        level
    }

    /// Uses the row as `step` of a chain. Returns the chain's length, or 0 if it continues none.
    #[inline]
    fn take(&mut self, step: usize, time: i64, rows: usize) -> usize {
        let began = match step.checked_sub(1) {
            None => Some(time),
            Some(before) => self.continued(self.steps[before], time),
        };
        let Some(began) = began else {
            return 0;
        };
        let known = &mut self.steps[step];
        if known.latest.is_some_and(|latest| latest.ended < time) {
            known.earlier = known.latest;
        }
        known.latest = Some(Chain {
            began,
            ended: time,
            rows,
        });
        step + 1
    }

    /// The start time of the latest chain of the step `before` that a row at `time` may continue.
    #[inline]
    fn continued(&self, before: Step, time: i64) -> Option<i64> {
        let latest = before.latest?;
        let chain = match self.spacing {
            Spacing::Increase if latest.ended == time => before.earlier?,
            _ => latest,
        };
        let fits = chain.rows >= before.parted
            && time - chain.ended <= self.gap
            && time - chain.began <= self.window;
        fits.then_some(chain.began)
    }

    /// Records which chains the row breaks, so that later rows cannot continue them.
    #[inline]
    fn part(&mut self, conditions: u64, rows: usize) {
        let parted = match self.order {
            _ if conditions & Self::EXCLUDED != 0 => self.steps.len(),
            Order::Loose => 0,
            Order::Strict => self.steps.len(),
            // The row breaks the chains that end before the first step that it satisfies.
            Order::Reentry => self.steps.len().min(conditions.trailing_zeros() as usize),
        };
        for step in &mut self.steps[..parted] {
            step.parted = rows;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::segment::tests::generate::Random;

    const X: u64 = FunnelSearch::EXCLUDED;

    fn rule(modes: &[FunnelMode], window: i64, gap: Option<i64>) -> FunnelRule {
        FunnelRule {
            window,
            gap,
            modes: modes.iter().copied().collect(),
        }
    }

    /// The level in a three-step funnel with a ten-second window. Rows are (second, condition
    /// bits).
    fn level(modes: &[FunnelMode], gap: Option<i64>, rows: &[(i64, u64)]) -> usize {
        let rows = rows.iter().map(|(time, conditions)| Moment {
            time: time * SECOND,
            conditions: *conditions,
        });
        FunnelSearch::new(&rule(modes, 10, gap), 3).level(&rows.collect::<Vec<_>>())
    }

    #[test]
    fn the_greatest_level_over_all_chains_counts() {
        let usual = |rows: &[(i64, u64)]| level(&[], None, rows);
        assert_eq!(usual(&[]), 0);
        assert_eq!(usual(&[(0, 2), (1, 4)]), 0);
        assert_eq!(usual(&[(0, 1), (5, 2), (10, 4)]), 3);
        assert_eq!(usual(&[(0, 1), (5, 2), (11, 4)]), 2);
        // A later start extends the window, even after an earlier chain has reached step 2.
        assert_eq!(usual(&[(0, 1), (4, 1), (5, 2), (14, 4)]), 3);
        assert_eq!(usual(&[(0, 1), (1, 2), (5, 1), (6, 2), (14, 4)]), 3);
        // One row may fill several steps. Rows with the same time are in order of arrival.
        assert_eq!(usual(&[(0, 7)]), 3);
        assert_eq!(usual(&[(0, 2), (0, 1)]), 1);
        assert_eq!(usual(&[(0, 1), (1, X), (1, 2)]), 1);
        assert_eq!(usual(&[(0, 1 | X), (1, 2 | X), (2, 4 | X)]), 3);
    }

    #[test]
    fn modes_are_stricter() {
        use FunnelMode::{Once, Reentry, StrictIncrease, StrictOrder};
        let rows = [(0, 1), (0, 2), (1, 1), (2, 4)];
        assert_eq!(level(&[Once], None, &rows), 3);
        assert_eq!(level(&[StrictIncrease], None, &rows), 1);
        assert_eq!(level(&[StrictOrder], None, &rows), 2);
        assert_eq!(level(&[StrictOrder, Reentry], None, &rows), 3);
        assert_eq!(level(&[Once], None, &[(0, 3), (1, 4)]), 1);
        assert_eq!(level(&[], Some(1), &rows), 2);
        assert_eq!(level(&[], Some(2), &rows), 3);
        // A row that satisfies no step breaks strict order, even with reentry.
        let others = [(0, 1), (1, 0), (2, 2)];
        assert_eq!(level(&[], None, &others), 2);
        assert_eq!(level(&[StrictOrder], None, &others), 1);
        assert_eq!(level(&[StrictOrder, Reentry], None, &others), 1);
        // Strict increase must use the earlier of the two starts: the later one has step 2's time.
        assert_eq!(level(&[StrictIncrease], None, &[(0, 1), (1, 1), (1, 2)]), 2);
    }

    /// Brute force: the length of the longest chain that extends `chain`.
    fn tried(rule: &FunnelRule, rows: &[Moment], chain: &mut Vec<usize>, steps: usize) -> usize {
        let step = chain.len();
        let has = |mode| rule.modes.contains(&mode);
        let mut best = step;
        for next in 0..rows.len() {
            if step == steps || rows[next].conditions & (1 << step) == 0 {
                continue;
            }
            if let (Some(first), Some(last)) = (chain.first(), chain.last()) {
                let between = rows.get(last + 1..next).unwrap_or_default();
                let behind = (1 << step) - 1;
                let time = rows[next].time;
                let fits = *last <= next
                    && time - rows[*first].time <= rule.window * SECOND
                    && rule
                        .gap
                        .is_none_or(|gap| time - rows[*last].time <= gap * SECOND)
                    && !(has(FunnelMode::Once) && *last == next)
                    && !(has(FunnelMode::StrictIncrease) && rows[*last].time == time)
                    && !between.iter().any(|row| row.conditions & X != 0)
                    && (!has(FunnelMode::StrictOrder)
                        || between
                            .iter()
                            .all(|row| has(FunnelMode::Reentry) && row.conditions & behind != 0));
                if !fits {
                    continue;
                }
            }
            chain.push(next);
            best = best.max(tried(rule, rows, chain, steps));
            chain.pop();
        }
        best
    }

    #[test]
    fn short_histories_agree_with_trying_everything() {
        let mut levels = [0; 5];
        for seed in 0..60_000 {
            let mut random = Random(seed);
            let modes = FunnelMode::NAMES.iter();
            let modes = modes
                .filter(|_| random.below(4) == 0)
                .map(|(_, mode)| *mode);
            let modes: BTreeSet<FunnelMode> = modes.collect();
            let rule = FunnelRule {
                window: random.below(8) as i64,
                gap: (random.below(2) == 0).then(|| random.below(4) as i64),
                modes,
            };
            if rule.problem().is_some() {
                continue;
            }
            let mut time = 0;
            let rows: Vec<Moment> = (0..random.below(8))
                .map(|_| {
                    time += random.below(3) as i64 * SECOND;
                    let excluded = if random.below(8) == 0 { X } else { 0 };
                    let conditions = random.next() & random.next() & 15 | excluded;
                    Moment { time, conditions }
                })
                .collect();
            let expected = tried(&rule, &rows, &mut Vec::new(), 4);
            let level = FunnelSearch::new(&rule, 4).level(&rows);
            assert_eq!(level, expected, "seed {seed}: {rule:?} in {rows:?}");
            levels[level] += 1;
        }
        assert!(levels.iter().all(|count| *count > 200), "{levels:?}");
    }
}
