//! Adds the rows of a frame to their cells, wherever the frame was read from.

use std::sync::Arc;

use arrow::buffer::BooleanBuffer;
use tagma_blocks::{Expr, Frame, mask_where, set_rows};
use tagma_core::insight::{EventFigure, EventSpec, EventSplit, EventTally};
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet};
use tagma_engine::eval::Sections;
use tagma_engine::section::TagSection;

use super::branch::{Branch, BranchCodes, Purpose};
use super::buyers::FirstOccurrences;
use super::periods::OUTSIDE;
use super::series::{ADJUSTMENT, NO_MATCH, NO_VALUE, SeriesNumbers, TagChunk};
use super::totals::Totals;
use crate::tables::Error;

pub(super) struct Aggregator<'p> {
    spec: &'p EventSpec,
    /// The people of the current chunk whose rows count; `None`: all.
    members: Option<ChunkSet>,
    /// The tag of the split. `None` also if it has never been published.
    section: Option<Arc<TagSection>>,
    tag: Option<TagChunk>,
    /// Only if new or returning buyers are selected.
    firsts: Option<FirstOccurrences>,
    series: SeriesNumbers<'p>,
    pub(super) totals: Totals,
}

impl<'p> Aggregator<'p> {
    /// `sections` are the tags of people. Guests have none, and need no [`Self::start`].
    pub(super) fn new(spec: &'p EventSpec, sections: Option<&Sections>) -> Result<Self, Error> {
        let shape = |own: &EventSpec| (own.periods(), own.figures.len());
        if spec.others.iter().any(|other| shape(other) != shape(spec))
            || spec
                .first_branches()
                .any(|own| own.periods() != spec.periods())
        {
            return Err(Error::Shape("branches have different periods or figures"));
        }
        if sections.is_none() && spec.buyers.is_some() {
            return Err(Error::Shape("guests are neither new nor returning"));
        }
        let mut section = None;
        if let (Some(EventSplit::Tag(slot)), Some(sections)) = (&spec.split, sections) {
            let given = sections.get(*slot);
            section.clone_from(given.ok_or(Error::Shape("a tag was not provided"))?);
        }
        Ok(Self {
            spec,
            members: None,
            section,
            tag: None,
            firsts: FirstOccurrences::new(spec),
            series: SeriesNumbers::new(spec.named.as_deref(), spec.values_max()),
            totals: Totals::new(spec, sections.is_some()),
        })
    }

    /// What the rows of a branch that adds to the cells are read for.
    pub(super) fn purpose_of(&self, branch: &EventSpec) -> Purpose {
        if self.totals.visits.needs_keys() && !branch.is_refund {
            return Purpose::Occurrences;
        }
        Purpose::Figures
    }

    /// Whether all rows of a chunk must be added between one [`Self::start`] and its [`Self::end`].
    pub(super) fn needs_whole_chunks(&self) -> bool {
        self.totals.visits.needs_people() || self.section.is_some() || self.firsts.is_some()
    }

    /// Whether it reads the people of the current chunk's rows.
    pub(super) fn reads_people(&self) -> bool {
        self.needs_whole_chunks() || self.members.is_some()
    }

    /// Starts a chunk with this number of `people`, of whom only `members` count.
    pub(super) fn start(
        &mut self,
        chunk: u32,
        people: u32,
        members: ChunkSet,
    ) -> Result<(), Error> {
        self.members = (members.count() < people).then_some(members);
        let section = self.section.as_ref().filter(|_| people > 0);
        self.tag = section
            .map(|own| TagChunk::load(own, chunk, people))
            .transpose()?;
        if let Some(firsts) = &mut self.firsts {
            firsts.start(people);
        }
        Ok(())
    }

    /// Adds the rows of `frame` that the branch selects. `time` dates them.
    pub(super) fn add(
        &mut self,
        branch: &Branch<'_>,
        codes: &mut BranchCodes,
        time: &Expr,
        frame: &Frame,
    ) -> Result<(), Error> {
        let frame = self.selected(branch, frame)?;
        if frame.rows() == 0 {
            return Ok(());
        }
        // The tests compare the time with the range, so they leave no row without one.
        let times = time.evaluate(&frame)?;
        let times = times.numbers();
        let times = times.ok_or(Error::Shape("the time is neither a date nor a timestamp"))?;
        let periods = || times.map(|time| branch.periods.period(time));
        let Some(firsts) = &mut self.firsts else {
            return self.add_to_periods(branch, codes, frame, periods());
        };
        if branch.purpose == Purpose::FirstOccurrences {
            firsts.add(&branch.periods, &positions(&frame)?, times);
            return Ok(());
        }
        for cells in firsts.select(&positions(&frame)?, &periods()) {
            self.add_to_periods(branch, codes, frame.clone(), cells)?;
        }
        Ok(())
    }

    /// A row of somebody else must not fail the analysis, but testing a person costs more than most
    /// conditions.
    fn selected(&self, branch: &Branch<'_>, frame: &Frame) -> Result<Frame, Error> {
        let Some(members) = &self.members else {
            return branch.selection.rows(frame);
        };
        let of_members = |frame: &Frame| -> Result<Frame, Error> {
            let is_member = |position: u32| members.contains(position as u16);
            Ok(frame.filtered(&mask_where(&positions(frame)?, is_member)))
        };
        match branch.selection.rows(frame) {
            Ok(rows) => of_members(&rows),
            Err(_) => branch.selection.rows(&of_members(frame)?),
        }
    }

    /// Adds rows whose `cells` are still those of the first series, or [`OUTSIDE`].
    fn add_to_periods(
        &mut self,
        branch: &Branch<'_>,
        codes: &mut BranchCodes,
        mut frame: Frame,
        mut cells: Vec<u32>,
    ) -> Result<(), Error> {
        if cells.contains(&OUTSIDE) {
            let inside = set_rows(&mask_where(&cells, |cell| cell != OUTSIDE));
            cells = inside.iter().map(|row| cells[*row as usize]).collect();
            frame = frame.selected(inside);
        }
        if cells.is_empty() {
            return Ok(());
        }
        if let Some(series) = self.series_of(branch, codes, &frame)? {
            let width = self.totals.layout.width;
            for (cell, series) in cells.iter_mut().zip(series) {
                *cell += series * width;
            }
        }
        self.totals.grow(self.series.count());
        self.add_figures(branch, codes, &frame, &cells)?;
        let Totals { visits, layout, .. } = &mut self.totals;
        if branch.spec.is_refund || (branch.key.is_empty() && !visits.needs_people()) {
            return Ok(());
        }
        let key = branch.key.iter().map(|column| column.evaluate(&frame));
        visits.add(
            layout,
            frame.people()?,
            &cells,
            key.collect::<Result<_, _>>()?,
        )
    }

    /// The series of each row; `None` if there is no split.
    fn series_of(
        &mut self,
        branch: &Branch<'_>,
        codes: &mut BranchCodes,
        frame: &Frame,
    ) -> Result<Option<Vec<u32>>, Error> {
        let mut series = match (&self.tag, &branch.split) {
            (Some(tag), _) => self.series.of_people(tag, &positions(frame)?)?,
            (None, Some(split)) => {
                let values = split.formula.values(frame)?;
                self.series
                    .of_column(&values, split.value_type, &mut codes.split)?
            }
            (None, None) if branch.matched.is_none() && branch.adjustment.is_none() => {
                return Ok(None);
            }
            (None, None) => vec![NO_VALUE; frame.rows()],
        };
        if branch.matched.is_none() && branch.adjustment.is_none() {
            return Ok(Some(series));
        }
        let mut valueless = mask_where(&series, |own| own == NO_VALUE);
        if let Some(adjustment) = &branch.adjustment {
            let flags = adjustment.evaluate(frame)?.true_rows();
            assign(&mut series, &(&valueless & &flags), ADJUSTMENT);
            valueless = &valueless & &!&flags;
        }
        if let Some(matched) = &branch.matched {
            let rows = set_rows(&valueless);
            let matches = matched.evaluate(&frame.selected(rows.clone()))?;
            for unmatched in (!&matches.valid_rows()).set_indices() {
                series[rows[unmatched] as usize] = NO_MATCH;
            }
        }
        Ok(Some(series))
    }

    /// Adds the rows to each layer, except for what depends on their people and keys.
    fn add_figures(
        &mut self,
        branch: &Branch<'_>,
        codes: &mut BranchCodes,
        frame: &Frame,
        cells: &[u32],
    ) -> Result<(), Error> {
        let totals = &mut self.totals;
        let figures = std::iter::once(None).chain(branch.spec.figures.iter().map(Some));
        for (layer, (figure, value)) in figures.zip(&branch.layers).enumerate() {
            match (figure, value) {
                (Some(EventFigure::Distinct(_)), Some(value)) => {
                    let column = value.formula.values(frame)?;
                    let cache = &mut codes.distinct[layer];
                    totals.add_distinct(layer, &column, value.value_type, cache, cells)?;
                }
                (_, Some(value)) => {
                    totals.layers[layer].add_numbers(&value.formula.values(frame)?, cells)?;
                }
                _ if branch.spec.is_refund => {}
                (None, None) => totals.layers[layer].add_rows(cells),
                (Some(EventFigure::Occurrences), None) if branch.key.is_empty() => {
                    totals.layers[layer].add_rows(cells);
                }
                (Some(_), None) => {}
            }
        }
        Ok(())
    }

    /// Ends the chunk that [`Self::start`] began.
    pub(super) fn end(&mut self) {
        self.totals.visits.flush(&self.totals.layout);
    }

    /// Whether there are too many values, so that further rows cannot change the result.
    pub(super) fn has_too_many(&self) -> bool {
        self.series.has_too_many || self.totals.has_too_many()
    }

    pub(super) fn bytes(&self) -> usize {
        let firsts = self.firsts.as_ref().map_or(0, FirstOccurrences::bytes);
        self.series.bytes + self.totals.bytes() + firsts
    }

    /// The result, without the number of people in the audience.
    pub(super) fn finish(self) -> EventTally {
        self.totals.finish(self.spec, self.series)
    }
}

/// The position of each row's person in their chunk.
fn positions(frame: &Frame) -> Result<Vec<u32>, Error> {
    Ok(frame.people()?.map(|oneid| oneid as u32 % CHUNK_ORDINALS))
}

fn assign(series: &mut [u32], rows: &BooleanBuffer, number: u32) {
    for row in set_rows(rows) {
        series[row as usize] = number;
    }
}
