//! The rows of people in order of time and arrival: where sequences and funnels are looked for.
//!
//! Rows come section by section, each in the order of OneIDs. They are noted as they come, with
//! the conditions that they satisfy as bits; when those of all people of a range are in, they are
//! spread out by person (a counting sort), and the few of one person are put in order. So sections
//! are never merged, and nothing is allocated for a row or a person.

use arrow::array::{Array, AsArray, TimestampMicrosecondArray};
use arrow::datatypes::{Date32Type, TimestampMicrosecondType};
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{
    FunnelSearch, Moment, RowCondition, RowFigure, RowQuery, SequenceSearch,
};
use tagma_core::time::{Zone, local_midnight, print_date};

use super::answers::Answer;
use super::batch::RowBatch;
use super::conditions::{certain, satisfying, uncertain};
use super::error::Error;
use super::tally::Tally;

/// Rows whose memory is kept for the next range.
const KEPT_ROWS: usize = 1 << 20;

/// A question about the order of rows, with the rows that are noted for it.
#[derive(Debug)]
pub(super) struct InOrder<'p> {
    query: &'p RowQuery,
    search: Search,
    /// Each with its bit.
    conditions: Vec<(u64, &'p RowCondition)>,
    /// Whether rows matter that satisfy none of them.
    sees_others: bool,
    /// Of the rows of a batch.
    satisfied: Vec<u64>,
    /// By row that is noted: the place of its person.
    places: Vec<u16>,
    noted: Vec<Noted>,
    /// The noted rows by person.
    spread: Vec<Noted>,
    /// Of one person.
    moments: Vec<Moment>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Noted {
    moment: Moment,
    /// Arrival.
    seq: i64,
}

#[derive(Debug)]
enum Search {
    Sequence(SequenceSearch),
    Funnel(FunnelSearch),
}

impl<'p> InOrder<'p> {
    /// Nothing is noted yet; `None` for questions that do not ask about order.
    pub(super) fn of(query: &'p RowQuery) -> Option<Self> {
        let numbered = |conditions: &'p [RowCondition]| {
            let bits = (0..).map(|bit| 1_u64 << bit);
            bits.zip(conditions).collect::<Vec<_>>()
        };
        let (search, conditions, sees_others) = match &query.figure {
            RowFigure::Sequence(pattern, conditions) => {
                let search = Search::Sequence(SequenceSearch::new(pattern));
                (search, numbered(conditions), false)
            }
            RowFigure::FunnelStep {
                rule,
                steps,
                exclusion,
            } => {
                let search = Search::Funnel(FunnelSearch::new(rule, steps.len()));
                let mut conditions = numbered(steps);
                conditions.extend(exclusion.iter().map(|one| (FunnelSearch::EXCLUDED, one)));
                (search, conditions, rule.sees_others())
            }
            RowFigure::Exists | RowFigure::Aggregate(..) => return None,
        };
        Some(Self {
            query,
            search,
            conditions,
            sees_others,
            satisfied: Vec::new(),
            places: Vec::new(),
            noted: Vec::new(),
            spread: Vec::new(),
            moments: Vec::new(),
        })
    }

    /// Notes the rows of a batch; `places` are those of their people, `zone` is that of dates.
    /// Rows without a truth are told to `fail`.
    pub(super) fn note(
        &mut self,
        batch: &RowBatch,
        places: &[u32],
        zone: Zone,
        fail: &mut dyn FnMut(usize, EvalError),
    ) -> Result<(), Error> {
        let mut seen = satisfying(batch, (&self.query.tests, &self.query.checks), fail)?;
        let times = instants(batch, zone, &mut seen, fail)?;
        self.satisfied.clear();
        self.satisfied.resize(batch.rows(), 0);
        for (bit, condition) in &self.conditions {
            let mut rows = certain(batch, &condition.tests)?;
            if !condition.checks.is_empty() {
                rows.retain(|row| seen.binary_search(row).is_ok());
                uncertain(batch, &condition.checks, &mut rows, fail);
            }
            for row in rows {
                self.satisfied[row as usize] |= bit;
            }
        }
        for row in seen.into_iter().map(|row| row as usize) {
            let conditions = self.satisfied[row];
            if conditions == 0 && !self.sees_others {
                continue;
            }
            // Ranges are those of a chunk at most.
            self.places.push(places[row] as u16);
            let time = times.value(row);
            self.noted.push(Noted {
                moment: Moment { time, conditions },
                seq: batch.seqs.value(row),
            });
        }
        Ok(())
    }

    /// Answers for everybody of whom rows were noted, and forgets the rows.
    pub(super) fn finish(&mut self, answer: &mut Answer, met: &mut dyn FnMut(u16)) {
        let Tally::Steps(steps) = &mut answer.tally else {
            return;
        };
        let mut start = 0;
        for (place, end) in self.spread_out(steps.len()).into_iter().enumerate() {
            let rows = &mut self.spread[start..end as usize];
            start = end as usize;
            if rows.is_empty() {
                continue;
            }
            let key = |row: &Noted| (row.moment.time, row.seq);
            if !rows.is_sorted_by_key(key) {
                rows.sort_unstable_by_key(key);
            }
            self.moments.clear();
            self.moments.extend(rows.iter().map(|row| row.moment));
            steps[place] = match &mut self.search {
                Search::Sequence(search) => search.finds(&self.moments).into(),
                // At most 32.
                Search::Funnel(search) => search.level(&self.moments) as u8,
            };
            met(place as u16);
        }
        self.forget();
    }

    /// Puts the noted rows next to each other person by person: where those of each end.
    fn spread_out(&mut self, people: usize) -> Vec<u32> {
        let mut ends = vec![0_u32; people];
        for place in &self.places {
            ends[usize::from(*place)] += 1;
        }
        let mut start = 0;
        for end in &mut ends {
            start += std::mem::replace(end, start);
        }
        self.spread.resize(self.noted.len(), Noted::default());
        for (place, row) in self.places.iter().zip(&self.noted) {
            let next = &mut ends[usize::from(*place)];
            self.spread[*next as usize] = *row;
            *next += 1;
        }
        ends
    }

    fn forget(&mut self) {
        self.places.clear();
        self.noted.clear();
        self.spread.clear();
        self.places.shrink_to(KEPT_ROWS);
        self.noted.shrink_to(KEPT_ROWS);
        self.spread.shrink_to(KEPT_ROWS);
    }

    /// Bytes that are held, and will be when the rows are spread out.
    pub(super) fn bytes(&self) -> usize {
        let rows = self.noted.capacity() + self.spread.capacity().max(self.noted.len());
        rows * size_of::<Noted>() + self.places.capacity() * size_of::<u16>()
    }
}

/// When rows were: a declared time that is a date is its midnight. Of the rows that are `seen`
/// those without a time are left out; a day without a midnight in any year is told to `fail`.
fn instants(
    batch: &RowBatch,
    zone: Zone,
    seen: &mut Vec<u32>,
    fail: &mut dyn FnMut(usize, EvalError),
) -> Result<TimestampMicrosecondArray, Error> {
    let time = batch.time.as_ref();
    let time = time.ok_or(Error::Shape(
        "the rows of a sequence or funnel have no time column",
    ))?;
    if let Some(times) = time.as_primitive_opt::<TimestampMicrosecondType>() {
        if times.null_count() > 0 {
            seen.retain(|row| times.is_valid(*row as usize));
        }
        return Ok(times.clone());
    }
    let days = time.as_primitive_opt::<Date32Type>();
    let days = days.ok_or(Error::Shape(
        "the declared time column is not a date or timestamp",
    ))?;
    let mut times = vec![0; days.len()];
    seen.retain(|row| {
        let row = *row as usize;
        if days.is_null(row) {
            return false;
        }
        match local_midnight(days.value(row), zone) {
            Ok(midnight) => times[row] = midnight,
            Err(source) => {
                let operation = format!("the local midnight of {}", print_date(days.value(row)));
                fail(row, EvalError::Time { operation, source });
                return false;
            }
        }
        true
    });
    Ok(times.into())
}
