//! `path_step()`: follows the path of each person. All steps of one path share its rows.

use tagma_core::segment::{PathRule, RowFigure, RowPlan, RowQuery};

use super::cells::Cell;
use super::merged_timeline::{MergedTimeline, TimelineRow};
use super::results::ChunkAnswers;
use super::tally::Tally;
use super::timeline_part::PATH_START;
use crate::tables::Error;

/// One path of a plan, with the rows collected for it.
pub(super) struct Path<'p> {
    /// Those of its first step.
    queries: &'p [RowQuery],
    rule: PathRule,
    /// The number of the result and the offset of each step.
    pub(super) steps: Vec<(usize, i32)>,
    pub(super) rows: MergedTimeline,
}

impl<'p> Path<'p> {
    /// The position in `paths` of the path that has the step with result `number`. Both are added
    /// if needed.
    pub(super) fn position(
        paths: &mut Vec<Self>,
        plan: &'p RowPlan,
        number: usize,
    ) -> Result<usize, Error> {
        let RowFigure::PathStep(offset, path) = &plan.queries[number].figure else {
            return Err(Error::Shape("a part of a path is not a step"));
        };
        let queries = plan.parts(number);
        let known = paths
            .iter()
            .position(|own| is_same_path(own.queries, queries));
        let position = known.unwrap_or_else(|| {
            paths.push(Self {
                queries,
                rule: path.rule,
                steps: Vec::new(),
                rows: MergedTimeline::new(vec![None; queries.len()]),
            });
            paths.len() - 1
        });
        let steps = &mut paths[position].steps;
        if !steps.contains(&(number, *offset)) {
            steps.push((number, *offset));
        }
        Ok(position)
    }

    /// Writes the steps of every person with collected rows, and drops the rows.
    pub(super) fn follow(&mut self, answers: &mut ChunkAnswers<'_>) {
        self.rows.drain(|rows, labels| {
            let is_start = |row: &TimelineRow| row.conditions == PATH_START;
            let start = if self.rule.from_last {
                rows.iter().rposition(is_start)
            } else {
                rows.iter().position(is_start)
            };
            let Some(start) = start else { return };
            answers.met.insert(rows[start].place);
            let differ = |a: &TimelineRow, b: &TimelineRow| a.label(labels) != b.label(labels);
            for (number, offset) in &self.steps {
                if let Some(row) = step(rows, start, *offset, self.rule, differ)
                    && let Tally::Edge(found) = &mut answers.answers[*number].tally
                {
                    let label = Cell::Text(row.label(labels));
                    found.add(row.place.into(), (row.time, row.arrival), label);
                }
            }
        });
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
fn step(
    rows: &[TimelineRow],
    start: usize,
    offset: i32,
    rule: PathRule,
    differ: impl Fn(&TimelineRow, &TimelineRow) -> bool,
) -> Option<&TimelineRow> {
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
        if !rule.merges_repeats || differ(row, next) {
            remaining -= 1;
        }
    }
    rows.get(position)
}
