//! `path_step()`: collects the rows of a chunk of people, sorts them, and follows each path.
//!
//! All steps of one path share the collected rows.

use std::collections::HashMap;
use std::sync::Arc;

use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{PathRule, RowFigure, RowPath, RowPlan, RowQuery};
use tagma_core::time::Zone;

use super::cells::Cell;
use super::conditions::uncertain;
use super::error::Error;
use super::filter::BatchFilter;
use super::in_order::instants;
use super::occurrences::Occurrences;
use super::results::ChunkAnswers;
use super::tally::Tally;

/// Approximate bytes of a distinct label, without its text.
const LABEL_BYTES: usize = 80;

/// A row that takes part in a path. The field order is the sort order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PathRow {
    place: u16,
    time: i64,
    part: u16,
    arrival: i64,
    label: u32,
    is_start: bool,
}

/// The labels of the collected rows, by code.
#[derive(Default)]
struct Labels {
    texts: Vec<Arc<str>>,
    codes: HashMap<Arc<str>, u32>,
    bytes: usize,
}

/// One path of a plan, with the rows collected for it.
pub(super) struct PathRows<'p> {
    /// Any of its steps: they have the same filter.
    pub(super) query: &'p RowQuery,
    path: &'p RowPath,
    /// The query number and the offset of each step.
    steps: Vec<(usize, i32)>,
    /// The position of its source among those of a business event.
    part: usize,
    /// By number of the occurrence.
    rows: Vec<PathRow>,
    occurrences: Occurrences,
    labels: Labels,
}

impl Labels {
    fn code(&mut self, text: &str) -> u32 {
        if let Some(code) = self.codes.get(text) {
            return *code;
        }
        let (text, code) = (Arc::<str>::from(text), self.texts.len() as u32);
        self.bytes += LABEL_BYTES + text.len();
        self.texts.push(Arc::clone(&text));
        self.codes.insert(text, code);
        code
    }
}

impl<'p> PathRows<'p> {
    /// Removes the steps of paths from the numbered queries of one source, and groups them by path.
    pub(super) fn take_from(plan: &RowPlan, queries: &mut Vec<(usize, &'p RowQuery)>) -> Vec<Self> {
        let mut paths: Vec<Self> = Vec::new();
        for (number, query) in std::mem::take(queries) {
            let RowFigure::PathStep(offset, path) = &query.figure else {
                queries.push((number, query));
                continue;
            };
            let part = number - plan.target(number);
            let number = plan.target(number);
            let same = paths.iter_mut().find(|known| {
                known.part == part && is_same_path(plan.parts(known.steps[0].0), plan.parts(number))
            });
            match same {
                Some(known) => known.steps.push((number, *offset)),
                None => paths.push(Self {
                    query,
                    path,
                    steps: vec![(number, *offset)],
                    part,
                    rows: Vec::new(),
                    occurrences: Occurrences::default(),
                    labels: Labels::default(),
                }),
            }
        }
        paths
    }

    /// Collects the rows of a batch. `places` are those of their people; `zone` is that of dates.
    pub(super) fn collect(
        &mut self,
        filter: &mut BatchFilter<'_, 'p>,
        places: &[u32],
        zone: Zone,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let fail = &mut |row: usize, error: EvalError| {
            for (number, _) in &self.steps {
                let failed = &mut answers.answers[*number].failed;
                failed
                    .entry(places[row] as usize)
                    .or_insert_with(|| error.clone());
            }
        };
        let batch = filter.batch;
        let mut seen = filter.rows(&self.query.tests)?;
        uncertain(batch, &self.query.checks, &mut seen, fail);
        let times = instants(batch, zone, &mut seen, fail)?;
        let mut starts = filter.rows(&self.path.start.tests)?;
        if !self.path.start.checks.is_empty() {
            starts.retain(|row| seen.binary_search(row).is_ok());
            uncertain(batch, &self.path.start.checks, &mut starts, fail);
        }
        let mut is_start = vec![false; batch.rows()];
        for row in starts {
            is_start[row as usize] = true;
        }
        let labels = batch.cells(&self.path.label, &seen, fail)?;
        let mut labelled = Vec::new();
        let mut lines = Vec::new();
        labels.for_each(&seen, fail, |row, cell| {
            if let Cell::Text(text) = cell {
                labelled.push(row as u32);
                lines.push(PathRow {
                    place: places[row] as u16,
                    time: times.value(row),
                    part: self.part as u16,
                    arrival: batch.seqs.value(row),
                    label: self.labels.code(text),
                    is_start: is_start[row],
                });
            }
        });
        let key = self.query.occurrence.as_ref();
        let numbers = self
            .occurrences
            .number_lines(key, batch, &labelled, places)?;
        let text = |code: &u32| &self.labels.texts[*code as usize];
        for (line, number) in lines.into_iter().zip(numbers) {
            match self.rows.get_mut(number as usize) {
                Some(known) => {
                    *known = PathRow {
                        label: std::cmp::min_by_key(known.label, line.label, text),
                        is_start: known.is_start || line.is_start,
                        ..line.min(*known)
                    };
                }
                None => self.rows.push(line),
            }
        }
        Ok(())
    }

    /// Takes the collected rows of another source of the same path.
    fn take_rows(&mut self, other: &mut PathRows<'_>) {
        let codes = Vec::from_iter(other.labels.texts.iter().map(|text| self.labels.code(text)));
        self.rows.extend(
            std::mem::take(&mut other.rows)
                .into_iter()
                .map(|row| PathRow {
                    label: codes[row.label as usize],
                    ..row
                }),
        );
    }

    /// Writes the steps of every person with collected rows, and drops the rows.
    pub(super) fn finish(&mut self, answers: &mut ChunkAnswers<'_>) {
        let (rule, labels) = (self.path.rule, std::mem::take(&mut self.labels));
        self.rows.sort_unstable();
        for rows in self.rows.chunk_by(|a, b| a.place == b.place) {
            let start = if rule.from_last {
                rows.iter().rposition(|row| row.is_start)
            } else {
                rows.iter().position(|row| row.is_start)
            };
            let Some(start) = start else { continue };
            let place = rows[start].place;
            answers.met.insert(place);
            for (number, offset) in &self.steps {
                if let Some(row) = follow(rows, start, *offset, rule)
                    && let Tally::Edge(found) = &mut answers.answers[*number].tally
                {
                    let label = Cell::Text(&labels.texts[row.label as usize]);
                    found.add(place.into(), (row.time, row.arrival), label);
                }
            }
        }
        self.rows.clear();
        self.occurrences.clear();
    }

    pub(super) fn bytes(&self) -> usize {
        self.rows.capacity() * size_of::<PathRow>() + self.labels.bytes + self.occurrences.bytes()
    }
}

/// Moves the collected rows of each path to its first source.
pub(super) fn join_paths(mut parts: Vec<&mut PathRows<'_>>) {
    parts.sort_by_key(|own| (own.steps[0].0, own.part));
    for path in parts.chunk_by_mut(|a, b| a.steps == b.steps) {
        if let [first, others @ ..] = path {
            others.iter_mut().for_each(|other| first.take_rows(other));
        }
    }
}

/// Whether the queries of two steps differ only in their offset.
fn is_same_path(first: &[RowQuery], second: &[RowQuery]) -> bool {
    let is_same = |(a, b): (&RowQuery, &RowQuery)| match (&a.figure, &b.figure) {
        (RowFigure::PathStep(_, path), RowFigure::PathStep(_, other)) => {
            path == other
                && a.source == b.source
                && a.tests == b.tests
                && a.checks == b.checks
                && a.occurrence == b.occurrence
        }
        _ => false,
    };
    first.len() == second.len() && first.iter().zip(second).all(is_same)
}

/// The row that is `offset` steps from `rows[start]`, unless the path ends before it.
fn follow(rows: &[PathRow], start: usize, offset: i32, rule: PathRule) -> Option<&PathRow> {
    let gap_us = rule
        .gap
        .map_or(u64::MAX, |gap| gap.unsigned_abs().saturating_mul(1_000_000));
    let (mut position, mut remaining) = (start, offset.unsigned_abs());
    while remaining > 0 {
        let row = &rows[position];
        position = position.checked_add_signed(offset.signum() as isize)?;
        let next = rows
            .get(position)
            .filter(|next| next.time.abs_diff(row.time) <= gap_us)?;
        if !rule.merges_repeats || next.label != row.label {
            remaining -= 1;
        }
    }
    rows.get(position)
}
