//! Selects the rows of new or returning buyers, by where each person's first occurrence falls.
//!
//! A time's *rank* is the number of bounds, of all ranges, that are not after it. Ranks of dates
//! and of timestamps are comparable, and each period has exactly one.

use std::hint::select_unpredictable;
use std::ops::Range;

use tagma_blocks::Numbers;
use tagma_core::business_event::BuyerType;
use tagma_core::insight::EventSpec;

use super::periods::{OUTSIDE, PeriodTable};

/// The rank of a person without an occurrence before the last bound.
const NEVER: u32 = u32::MAX;

/// The first occurrences of the people of one chunk.
pub(super) struct FirstOccurrences {
    wants_new: bool,
    /// By position.
    ranks: Vec<u32>,
    periods: Vec<PeriodRanks>,
}

struct PeriodRanks {
    own: u32,
    /// Those of all periods of its range.
    range: Range<u32>,
    /// The cell of its range's total.
    total: u32,
}

impl FirstOccurrences {
    /// `None` if the request does not select buyers.
    pub(super) fn new(spec: &EventSpec) -> Option<Self> {
        let wanted = spec.buyers.as_ref()?.wanted;
        let mut periods = Vec::new();
        let mut before = 0;
        for (bounds, total) in spec.ranges.iter().zip(spec.periods() as u32..) {
            let range = before + 1..before + bounds.len() as u32;
            before = range.end;
            periods.extend(range.clone().map(|own| PeriodRanks {
                own,
                range: range.clone(),
                total,
            }));
        }
        Some(Self {
            wants_new: wanted == BuyerType::New,
            ranks: Vec::new(),
            periods,
        })
    }

    /// Starts a chunk with this number of people.
    pub(super) fn start(&mut self, people: u32) {
        self.ranks.clear();
        self.ranks.resize(people as usize, NEVER);
    }

    /// Records occurrences of the people at `positions`. `table` has one range with all bounds.
    pub(super) fn add(&mut self, table: &PeriodTable, positions: &[u32], times: &Numbers) {
        let ranks = times.map(|time| {
            let rank = table.period(time).saturating_add(1);
            select_unpredictable(time < table.start, 0, rank)
        });
        for (position, rank) in positions.iter().zip(ranks) {
            let first = &mut self.ranks[*position as usize];
            *first = rank.min(*first);
        }
    }

    /// For rows with these `positions` and `periods`, the cell of each in its period, and that in
    /// the total of its range, or [`OUTSIDE`] where it does not count. A person can be new in a
    /// range, and returning in a later period.
    pub(super) fn select(&self, positions: &[u32], periods: &[u32]) -> [Vec<u32>; 2] {
        let mut in_periods = vec![OUTSIDE; periods.len()];
        let mut in_totals = in_periods.clone();
        for (row, (position, period)) in positions.iter().zip(periods).enumerate() {
            let first = self.ranks[*position as usize];
            if let Some(ranks) = self.periods.get(*period as usize) {
                let cell =
                    |is_new, cell| select_unpredictable(is_new == self.wants_new, cell, OUTSIDE);
                in_periods[row] = cell(first == ranks.own, *period);
                in_totals[row] = cell(
                    (ranks.range.start <= first) & (first < ranks.range.end),
                    ranks.total,
                );
            }
        }
        [in_periods, in_totals]
    }

    pub(super) fn bytes(&self) -> usize {
        self.ranks.capacity() * size_of::<u32>()
    }
}
