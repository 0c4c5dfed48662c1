//! Reads a source once for all questions about it, people by people.

use std::sync::Arc;

use datafusion::execution::SessionState;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::Expr;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::segment::{RowFigure, RowPlan, RowQuery, RowSource};
use tagma_core::time::{Zone, zone as zone_named};
use tagma_core::{OneId, Ordinal, ShardId};
use tagma_engine::chunk::ChunkSet;

use super::answers::{Answer, ChunkAnswers};
use super::batch::{RowBatch, declared};
use super::conditions::satisfying;
use super::error::Error;
use super::feed::Feed;
use super::in_order::InOrder;
use super::lookup::Lookup;
use super::pruning::needed;
use crate::tables::{ShardTable, TableAt};

/// Consecutive people of a shard.
#[derive(Debug, Clone, Copy)]
pub(super) struct Range {
    pub(super) shard: ShardId,
    pub(super) first: Ordinal,
    /// How many, at least one; up to a chunk.
    pub(super) people: u32,
}

impl Range {
    /// OneIDs from the first person's to behind the last one's.
    fn oneids(self) -> (i64, i64) {
        let start = OneId::new(self.shard, self.first).get();
        (start, start + i64::from(self.people))
    }
}

/// A source with the questions about it.
pub(super) struct Reader<'p> {
    source: &'p RowSource,
    /// With their numbers; those about the order of rows apart.
    queries: Vec<(usize, &'p RowQuery)>,
    in_order: Vec<(usize, InOrder<'p>)>,
    /// What the latter hold.
    memory: MemoryReservation,
    /// Of the table's dates.
    zone: Zone,
    feeds: Vec<Feed>,
    lookup: Option<Lookup>,
}

impl<'p> Reader<'p> {
    /// Opens source number `number` of the plan; `own` bounds the rows that will be asked for.
    pub(super) async fn open(
        state: &SessionState,
        plan: &'p RowPlan,
        number: usize,
        tables: &[TableAt],
        own: Option<Expr>,
    ) -> Result<Self, Error> {
        let source = &plan.sources[number];
        let queries = plan.queries.iter().enumerate();
        let queries: Vec<(usize, &RowQuery)> = queries
            .filter(|(_, query)| query.source == number)
            .collect();
        let lookup = match &source.join {
            Some(join) => {
                let at = table(tables, &join.table)?;
                Some(Lookup::load(state, source, join, &at).await?)
            }
            None => None,
        };
        let read = source.columns.iter().filter(|column| !column.joined);
        let read = read.map(|column| &column.name);
        let keys = lookup.iter().flat_map(|lookup| &lookup.own);
        let names: Vec<&str> = read.chain(keys).map(Name::as_str).collect();
        let asked: Vec<&RowQuery> = queries.iter().map(|(_, query)| *query).collect();
        let filters: Vec<Expr> = needed(source, &asked).into_iter().chain(own).collect();
        let in_order = queries.iter();
        let in_order = in_order.filter_map(|(number, query)| Some((*number, InOrder::of(query)?)));
        let in_order: Vec<_> = in_order.collect();
        let is_in_order = |number: usize| in_order.iter().any(|(other, _)| *other == number);
        let zone = source.table.timezone.as_deref().unwrap_or("UTC");
        let memory = MemoryConsumer::new("sequence and funnel rows");
        let at = table(tables, &source.table)?;
        let streams = ShardTable::new(at, Zone::UTC).streams(state, &names, &filters)?;
        Ok(Self {
            source,
            queries: queries
                .into_iter()
                .filter(|(number, _)| !is_in_order(*number))
                .collect(),
            in_order,
            memory: memory.register(&state.runtime_env().memory_pool),
            zone: zone_named(zone).map_err(|_| Error::Shape("a table has an unknown time zone"))?,
            feeds: streams.into_iter().map(Feed::new).collect(),
            lookup,
        })
    }

    /// Adds the rows of people to their answers, whose bytes `memory` holds. Ranges ascend.
    pub(super) async fn read(
        &mut self,
        range: Range,
        answers: &mut ChunkAnswers<'_>,
        memory: &MemoryReservation,
    ) -> Result<(), Error> {
        let (start, end) = range.oneids();
        for feed in &mut self.feeds {
            while let Some(stored) = feed.next(start, end).await? {
                let mut batch = RowBatch::of(self.source, &stored)?;
                if let Some(lookup) = &self.lookup {
                    let keys = lookup.own.iter();
                    let keys = keys.map(|name| declared(&self.source.table, &stored, name));
                    batch = lookup.join(&batch, &keys.collect::<Result<Vec<_>, _>>()?)?;
                }
                // Ranges are those of a chunk at most.
                let places = batch.oneids.values().iter();
                let places: Vec<u32> = places.map(|oneid| (oneid - start) as u32).collect();
                for (number, query) in &self.queries {
                    let answer = &mut answers.answers[*number];
                    let before = answer.tally.bytes();
                    ask(query, &batch, &places, answer, &mut answers.met)?;
                    // One after the other: one row may widen thousands of tallies.
                    memory.try_grow(answer.tally.bytes().saturating_sub(before))?;
                }
                for (number, in_order) in &mut self.in_order {
                    let answer = &mut answers.answers[*number];
                    let rows = (&batch, places.as_slice());
                    note(in_order, rows, self.zone, answer, &mut answers.met)?;
                }
                let noted = self.in_order.iter().map(|(_, in_order)| in_order.bytes());
                self.memory.try_resize(noted.sum())?;
                memory.try_resize(answers.bytes())?;
                // A question may be given up between any two batches.
                tokio::task::yield_now().await;
            }
        }
        for (number, in_order) in &mut self.in_order {
            let met = &mut answers.met;
            in_order.finish(&mut answers.answers[*number], &mut |place| {
                met.insert(place)
            });
        }
        Ok(())
    }
}

/// Notes rows for a question about their order.
fn note(
    in_order: &mut InOrder<'_>,
    (batch, places): (&RowBatch, &[u32]),
    zone: Zone,
    answer: &mut Answer,
    met: &mut ChunkSet,
) -> Result<(), Error> {
    let mut fail = |row: usize, error| {
        met.insert(places[row] as u16);
        answer.failed.entry(places[row] as usize).or_insert(error);
    };
    in_order.note(batch, places, zone, &mut fail)
}

/// A table as the plan has it: one plan may know it by the declarations of two moments.
fn table(tables: &[TableAt], schema: &TableSchema) -> Result<TableAt, Error> {
    let found = tables.iter().find(|table| table.schema.name == schema.name);
    let found = found.ok_or_else(|| Error::NoTable(schema.name.clone()))?;
    Ok(TableAt {
        schema: Arc::new(schema.clone()),
        ..found.clone()
    })
}

fn ask(
    query: &RowQuery,
    batch: &RowBatch,
    places: &[u32],
    answer: &mut Answer,
    met: &mut ChunkSet,
) -> Result<(), Error> {
    let Answer { tally, failed } = answer;
    let mut fail = |row: usize, error| {
        met.insert(places[row] as u16);
        failed.entry(places[row] as usize).or_insert(error);
    };
    let rows = satisfying(batch, (&query.tests, &query.checks), &mut fail)?;
    let argument = match &query.figure {
        RowFigure::Aggregate(_, argument) => argument.as_ref(),
        _ => None,
    };
    tally.add(batch, argument, (&rows, places), &mut fail)?;
    for row in rows {
        met.insert(places[row as usize] as u16);
    }
    Ok(())
}
