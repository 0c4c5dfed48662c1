//! Adds the selected rows of a batch to their cells, wherever the batch was read from.

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::Int32Type;
use tagma_core::insight::{EventSpec, EventSplit, EventTally};
use tagma_core::segment::{OccurrenceKey, RowQuery, RowSource};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{ChunkSet, split};
use tagma_engine::eval::Sections;

use super::buyers::FirstOccurrences;
use super::duplicates::remove_adjacent;
use super::groups::{ADJUSTMENT, CodeCache, Groups, NO_MATCH, TagChunk};
use super::periods::{OUTSIDE, PeriodTable};
use super::totals::Totals;
use crate::person_rows::batch::RowBatch;
use crate::person_rows::conditions::uncertain;
use crate::person_rows::error::Error;
use crate::person_rows::reader::Range;

/// The rows of one table.
pub(super) struct Branch<'p> {
    pub(super) spec: &'p EventSpec,
    pub(super) source: &'p RowSource,
    pub(super) query: &'p RowQuery,
    periods: PeriodTable,
    /// If its rows only date each person's first occurrence, the bounds of all ranges.
    first_bounds: Option<Vec<i64>>,
}

pub(super) struct Aggregator<'p> {
    spec: &'p EventSpec,
    /// The rows of the next batch that pass the query's tests, in ascending order.
    pub(super) rows: Vec<u32>,
    /// The cell of each.
    cells: Vec<u32>,
    /// The people of the current chunk who are in the audience.
    members: ChunkSet,
    has_all_people: bool,
    people: u64,
    /// `None` also for a tag that has never been published.
    tag: Option<TagChunk>,
    /// Only if new or returning buyers are selected.
    firsts: Option<FirstOccurrences>,
    groups: Groups<'p>,
    totals: Totals,
}

impl<'p> Branch<'p> {
    pub(super) fn new(spec: &'p EventSpec) -> Result<Self, Error> {
        let ([source], [query]) = (&*spec.rows.sources, &*spec.rows.queries) else {
            return Err(Error::Shape("a branch has one source and query"));
        };
        let branch = Self {
            spec,
            source,
            query,
            periods: PeriodTable::new(&spec.ranges)?,
            first_bounds: None,
        };
        if branch
            .places()
            .chain([spec.time])
            .any(|place| place >= source.columns.len())
        {
            return Err(Error::Shape("a column was not read"));
        }
        Ok(branch)
    }

    /// One of [`EventSpec::first_branches`].
    pub(super) fn of_first_occurrences(spec: &'p EventSpec) -> Result<Self, Error> {
        Ok(Self {
            first_bounds: Some(spec.ranges.concat()),
            ..Self::new(spec)?
        })
    }

    /// The columns that the request names by their places, except the time.
    pub(super) fn places(&self) -> impl Iterator<Item = usize> {
        let split = match self.spec.split {
            Some(EventSplit::Column(place)) => Some(place),
            _ => None,
        };
        [
            self.spec.value,
            self.spec.matched,
            self.spec.adjustment,
            split,
        ]
        .into_iter()
        .flatten()
    }
}

impl<'p> Aggregator<'p> {
    pub(super) fn new(spec: &'p EventSpec, sections: &Sections) -> Result<Self, Error> {
        let mut aggregator = Self::without_tag(spec)?;
        if let Some(EventSplit::Tag(slot)) = spec.split {
            let section = sections.get(slot);
            let section = section.ok_or(Error::Shape("a tag was not provided"))?;
            aggregator.tag = section.clone().map(TagChunk::new);
        }
        Ok(aggregator)
    }

    /// For the rows of guests, which need no [`Self::start`]: they have no audience and no tags.
    pub(super) fn of_guests(spec: &'p EventSpec) -> Result<Self, Error> {
        if spec.buyers.is_some() {
            return Err(Error::Shape("guests are neither new nor returning"));
        }
        let mut aggregator = Self::without_tag(spec)?;
        aggregator.has_all_people = true;
        aggregator.totals.has_people = false;
        Ok(aggregator)
    }

    fn without_tag(spec: &'p EventSpec) -> Result<Self, Error> {
        let shape = |own: &EventSpec| (own.periods(), own.figures.len());
        if spec.others.iter().any(|other| shape(other) != shape(spec))
            || spec
                .first_branches()
                .any(|own| own.periods() != spec.periods())
        {
            return Err(Error::Shape("branches have different periods or figures"));
        }
        Ok(Self {
            spec,
            rows: Vec::new(),
            cells: Vec::new(),
            members: ChunkSet::default(),
            has_all_people: false,
            people: 0,
            tag: None,
            firsts: FirstOccurrences::new(spec),
            groups: Groups::new(spec.named.as_deref(), spec.values_max()),
            totals: Totals::new(spec),
        })
    }

    /// Whether all rows of a chunk must be added between one [`Self::start`] and its [`Self::end`].
    pub(super) fn needs_whole_chunks(&self) -> bool {
        self.needs_visits() || self.tag.is_some() || self.firsts.is_some()
    }

    fn needs_visits(&self) -> bool {
        self.spec.counts_people || self.totals.visits.needs_keys
    }

    /// The key of a branch's occurrences, if a figure reads it.
    pub(super) fn key<'b>(&self, branch: &Branch<'b>) -> Option<&'b OccurrenceKey> {
        let is_read = self.totals.visits.needs_keys && !branch.spec.is_refund;
        branch.query.occurrence.as_ref().filter(|_| is_read)
    }

    /// Prepares for rows of a chunk, and returns how many of its people are in the audience.
    pub(super) fn select(&mut self, range: Range, audience: &AliveView) -> u32 {
        audience.chunk(split(range.first).0, &mut self.members);
        self.members.truncate(range.people);
        let people = self.members.count();
        self.has_all_people = people == range.people;
        people
    }

    /// Starts a chunk, and returns whether any of its people are in the audience.
    pub(super) fn start(&mut self, range: Range, audience: &AliveView) -> Result<bool, Error> {
        let (chunk, _) = split(range.first);
        let people = self.select(range, audience);
        self.people += u64::from(people);
        if let Some(tag) = self.tag.as_mut().filter(|_| people > 0) {
            tag.load(chunk, range.people)?;
        }
        if let Some(firsts) = &mut self.firsts {
            firsts.start(range.people);
        }
        Ok(people > 0)
    }

    /// Adds [`Self::rows`] of a batch. The closures return the position of a row's person in the
    /// chunk, and the row's time.
    pub(super) fn add(
        &mut self,
        branch: &Branch<'_>,
        batch: &RowBatch,
        codes: &mut CodeCache,
        position: impl Fn(usize) -> u16,
        time: impl Fn(usize) -> i64,
    ) -> Result<(), Error> {
        if !self.has_all_people {
            retain(&mut self.rows, |row| self.members.contains(position(row)));
        }
        let mut failed = None;
        uncertain(
            batch,
            &branch.query.checks,
            &mut self.rows,
            &mut |_, error| {
                failed.get_or_insert(error);
            },
        );
        if let Some(error) = failed {
            return Err(Error::Row(error));
        }
        if let (Some(bounds), Some(firsts)) = (&branch.first_bounds, &mut self.firsts) {
            for row in self.rows.iter().map(|row| *row as usize) {
                firsts.add(bounds, position(row), time(row));
            }
            return Ok(());
        }
        self.find_periods(&branch.periods, time);
        let Some(firsts) = &self.firsts else {
            return self.add_to_cells(branch, batch, codes, &position);
        };
        for selected in firsts.select(&self.rows, &self.cells, &position) {
            self.rows = selected.rows;
            self.cells = selected.cells;
            self.add_to_cells(branch, batch, codes, &position)?;
        }
        Ok(())
    }

    /// Adds [`Self::rows`], whose cells are still those of the first series.
    fn add_to_cells(
        &mut self,
        branch: &Branch<'_>,
        batch: &RowBatch,
        codes: &mut CodeCache,
        position: &impl Fn(usize) -> u16,
    ) -> Result<(), Error> {
        if let Some(tag) = &mut self.tag {
            let width = self.totals.layout.width;
            for (row, cell) in self.rows.iter().zip(&mut self.cells) {
                *cell += self.groups.of_person(tag, position(*row as usize))? * width;
            }
        }
        self.find_series(branch, batch, codes)?;
        self.totals.grow(self.groups.series());
        self.totals
            .add(branch.spec, batch, &self.rows, &self.cells)?;
        if self.needs_visits() && !branch.spec.is_refund {
            self.add_visits(branch, batch, position)?;
        }
        Ok(())
    }

    /// Adds the people and occurrences of [`Self::rows`], which then lacks some duplicates.
    fn add_visits(
        &mut self,
        branch: &Branch<'_>,
        batch: &RowBatch,
        position: impl Fn(usize) -> u16,
    ) -> Result<(), Error> {
        let key = self.key(branch);
        let visits = &mut self.totals.visits;
        // If occurrences are counted but have no key, each row is one.
        if key.is_some() || !visits.needs_keys {
            let places = key.iter().flat_map(|key| &key.columns);
            let columns = Vec::from_iter(places.map(|place| &batch.columns[*place]));
            remove_adjacent(&mut self.rows, &mut self.cells, &position, &columns);
        }
        let positions = self.rows.iter().map(|row| position(*row as usize));
        visits.add(positions.zip(self.cells.iter().copied()))?;
        if let Some(key) = key {
            visits.set_keys(batch, key, &self.rows)?;
        }
        Ok(())
    }

    /// Moves each row's cell into the series of its value, unless the split is by a tag.
    fn find_series(
        &mut self,
        branch: &Branch<'_>,
        batch: &RowBatch,
        codes: &mut CodeCache,
    ) -> Result<(), Error> {
        let width = self.totals.layout.width;
        let rows = &self.rows;
        let cells = &mut self.cells;
        match &branch.spec.split {
            Some(EventSplit::Column(place)) => {
                let column = (
                    &batch.columns[*place],
                    branch.source.columns[*place].column_type,
                );
                self.groups.add_column(column, codes, rows, cells, width)?;
            }
            Some(EventSplit::Computed(node)) => {
                self.groups.add_computed(batch, node, rows, cells, width)?;
            }
            Some(EventSplit::Tag(_)) | None => {}
        }
        if let Some(place) = branch.spec.adjustment {
            let flags = batch.columns[place].as_boolean_opt();
            let flags = flags.ok_or(Error::Shape("adjustment lines are not marked by a bool"))?;
            for (row, cell) in rows.iter().zip(cells.iter_mut()) {
                if *cell < width && flags.value(*row as usize) {
                    *cell += ADJUSTMENT * width;
                }
            }
        }
        if let Some(place) = branch.spec.matched {
            let is_unmatched = null_test(&batch.columns[place]);
            for (row, cell) in rows.iter().zip(cells) {
                if *cell < width && is_unmatched(*row as usize) {
                    *cell += NO_MATCH * width;
                }
            }
        }
        Ok(())
    }

    /// Sets each row's cell to its period, and drops the rows between two ranges.
    fn find_periods(&mut self, table: &PeriodTable, time: impl Fn(usize) -> i64) {
        self.cells.resize(self.rows.len(), 0);
        if table.fill(&self.rows, time, &mut self.cells) {
            let mut periods = self.cells.iter();
            self.rows.retain(|_| periods.next() != Some(&OUTSIDE));
            self.cells.retain(|period| *period != OUTSIDE);
        }
    }

    /// Ends the chunk that [`Self::start`] began.
    pub(super) fn end(&mut self) {
        self.totals.visits.count(&self.totals.layout);
    }

    /// Whether there are too many values, so that further rows cannot change the result.
    pub(super) fn has_too_many(&self) -> bool {
        self.groups.has_too_many || self.totals.has_too_many()
    }

    pub(super) fn bytes(&self) -> usize {
        let firsts = self.firsts.as_ref().map_or(0, FirstOccurrences::bytes);
        self.groups.bytes + self.totals.bytes() + firsts
    }

    pub(super) fn finish(self) -> EventTally {
        EventTally {
            people: self.people,
            ..self.totals.finish(self.spec, self.groups)
        }
    }
}

/// Tests whether a row is NULL. In a dictionary-coded column, its code or its string may be.
fn null_test(column: &ArrayRef) -> impl Fn(usize) -> bool {
    let nulls = column.nulls();
    let coded = column.as_dictionary_opt::<Int32Type>();
    let coded = coded.and_then(|coded| Some((coded.keys().values(), coded.values().nulls()?)));
    move |row: usize| {
        nulls.is_some_and(|nulls| nulls.is_null(row))
            || coded.is_some_and(|(codes, strings)| strings.is_null(codes[row] as usize))
    }
}

/// Like `Vec::retain`, but without a jump that the data would make unpredictable.
#[inline]
pub(super) fn retain(rows: &mut Vec<u32>, keeps: impl Fn(usize) -> bool) {
    let mut kept = 0;
    for at in 0..rows.len() {
        let row = rows[at];
        rows[kept] = row;
        kept += usize::from(keeps(row as usize));
    }
    rows.truncate(kept);
}
