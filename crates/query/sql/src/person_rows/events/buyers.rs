//! Selects the rows of new or returning buyers, by where each person's first occurrence falls.
//!
//! A time's *rank* is the number of bounds, of all ranges, that are not after it. Ranks of dates
//! and of timestamps are comparable, and each period has exactly one.

use std::ops::Range;

use tagma_core::business_event::BuyerType;
use tagma_core::insight::EventSpec;

/// The rank of a person without an occurrence.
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

/// Rows of a batch, and the cell of each.
#[derive(Default)]
pub(super) struct RowCells {
    pub(super) rows: Vec<u32>,
    pub(super) cells: Vec<u32>,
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

    /// Records an occurrence. `bounds` are those of all ranges, in the unit of `time`.
    #[inline]
    pub(super) fn add(&mut self, bounds: &[i64], position: u16, time: i64) {
        let first = &mut self.ranks[usize::from(position)];
        if *first > 0 {
            let rank = bounds.partition_point(|bound| *bound <= time);
            *first = (*first).min(rank as u32);
        }
    }

    /// Of `rows` with their `periods`, those that count in their period, and those that count in
    /// the total of their range. A person can be new in a range, and returning in a later period.
    pub(super) fn select(
        &self,
        rows: &[u32],
        periods: &[u32],
        position: impl Fn(usize) -> u16,
    ) -> [RowCells; 2] {
        let mut in_periods = RowCells::default();
        let mut in_totals = RowCells::default();
        for (row, period) in rows.iter().zip(periods) {
            let first = self.ranks[usize::from(position(*row as usize))];
            let ranks = &self.periods[*period as usize];
            if (first == ranks.own) == self.wants_new {
                in_periods.rows.push(*row);
                in_periods.cells.push(*period);
            }
            if ranks.range.contains(&first) == self.wants_new {
                in_totals.rows.push(*row);
                in_totals.cells.push(ranks.total);
            }
        }
        [in_periods, in_totals]
    }

    pub(super) fn bytes(&self) -> usize {
        self.ranks.capacity() * size_of::<u32>()
    }
}
