//! Writes the result of a tag's query into a section, a column at a time.
//!
//! The columnar path accepts only batches without any problem. From the first other batch on,
//! [`Rows`] takes over, so errors are the same as when every value is checked by itself.

use arrow::array::{Array, AsArray, Int64Array, RecordBatch, StringArray};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use tagma_core::schema::TagKind;
use tagma_core::{OneId, Value};
use tagma_engine::chunk::{ChunkSet, chunk_count, split};
use tagma_engine::section::{self, EncodedSection, SectionBuilder, SectionFormat};

use super::error::Error;
use super::job::{ShardAt, TagSpec, execute};
use super::rows::Rows;
use super::values::{ValueReader, rows_with_values};
use crate::analyse::{TagQuery, VALUE};
use crate::arrow_types::ONEID;
use crate::session::SqlRuntime;
use crate::tables::EnginePeople;

/// The section to write.
#[derive(Debug, Clone, Copy)]
pub struct SectionTarget {
    /// The number of ordinals that the shard has assigned.
    pub population: u32,
    /// The format version.
    pub format: SectionFormat,
}

/// Computes the section of one tag. Stack and cancellation as for [`super::run_tag`].
///
/// # Errors
/// Those of [`super::run_tag`]. The source of `Sink` is a [`section::Error`].
#[tagma_macros::boxed]
pub async fn tag_section(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    target: SectionTarget,
) -> Result<(EncodedSection, TagQuery), Error> {
    let alive = AlivePeople::of(shard, target.population)?;
    let mut writer = SectionWriter::new(spec, shard, &alive, target);
    let query = execute(runtime, spec, shard, &mut |batch| writer.write(batch)).await?;
    Ok((writer.finish()?, query))
}

/// The section of a global tag, from rows of `oneid` and `value` that are ordered by OneID.
///
/// # Errors
/// Those of [`tag_section`] about values.
pub fn section_of_rows(
    spec: &TagSpec,
    shard: &ShardAt,
    rows: &[RecordBatch],
    target: SectionTarget,
) -> Result<EncodedSection, Error> {
    let alive = AlivePeople::of(shard, target.population)?;
    let mut writer = SectionWriter::new(spec, shard, &alive, target);
    rows.iter().try_for_each(|batch| writer.write(batch))?;
    writer.finish()
}

/// The living people of a shard as a bitmap.
pub(super) struct AlivePeople {
    chunks: Vec<ChunkSet>,
    population: u32,
    /// Whether every ordinal below `population` is alive.
    is_full: bool,
}

impl AlivePeople {
    pub(super) fn of(shard: &ShardAt, population: u32) -> Result<Self, Error> {
        let mut chunks = Vec::new();
        chunks.resize_with(chunk_count(population) as usize, ChunkSet::default);
        if let Some(alive) = shard.people.engine().and_then(EnginePeople::unscoped) {
            for (chunk, people) in (0..).zip(&mut chunks) {
                alive.chunk(chunk, people);
            }
        } else {
            let mut listed = Vec::new();
            shard.people.alive(0, population as usize, &mut listed)?;
            for ordinal in listed.into_iter().filter(|ordinal| *ordinal < population) {
                let (chunk, position) = split(ordinal);
                chunks[chunk as usize].insert(position);
            }
        }
        let count: u32 = chunks.iter().map(ChunkSet::count).sum();
        Ok(Self {
            is_full: count == population,
            chunks,
            population,
        })
    }

    fn contains(&self, ordinal: u32) -> bool {
        let (chunk, position) = split(ordinal);
        self.chunks[chunk as usize].contains(position)
    }
}

/// Builds the section of one tag from batches of `oneid` and `value`, ordered by OneID.
pub(super) struct SectionWriter<'a> {
    spec: &'a TagSpec,
    shard: &'a ShardAt,
    alive: &'a AlivePeople,
    builder: SectionBuilder,
    /// The last person whom the columnar path wrote, and the value.
    last: Option<(OneId, Value)>,
    /// The row-by-row path, once it has taken over.
    by_row: Option<Rows<'a>>,
}

/// The rows of a batch that have a value and belong to a living person.
struct Selection {
    rows: Vec<usize>,
    ordinals: Vec<u32>,
}

impl<'a> SectionWriter<'a> {
    pub(super) fn new(
        spec: &'a TagSpec,
        shard: &'a ShardAt,
        alive: &'a AlivePeople,
        target: SectionTarget,
    ) -> Self {
        Self {
            spec,
            shard,
            alive,
            builder: SectionBuilder::new(spec.kind, target.population).with_format(target.format),
            last: None,
            by_row: (spec.kind == TagKind::Set).then(|| Rows::new(spec, shard, None)),
        }
    }

    pub(super) fn write(&mut self, batch: &RecordBatch) -> Result<(), Error> {
        if self.by_row.is_none()
            && let Some(written) = self.write_columns(batch)
        {
            return written.map_err(|source| Error::Sink {
                tag: self.spec.name.clone(),
                source: Box::new(source),
            });
        }
        let start = || Rows::new(self.spec, self.shard, self.last.take());
        let (rows, builder) = (self.by_row.get_or_insert_with(start), &mut self.builder);
        rows.take(batch, &mut |person, value| {
            Ok(builder.push(person.ordinal(), value)?)
        })
    }

    /// `None`: the batch has a problem, and nothing was written.
    fn write_columns(&mut self, batch: &RecordBatch) -> Option<Result<(), section::Error>> {
        let column = &batch[VALUE];
        let coded = column.as_dictionary_opt::<Int32Type>();
        let coded = coded.filter(|coded| coded.values().data_type() == &DataType::Utf8);
        let values = coded.map_or(column, |coded| coded.values());
        let values = ValueReader::new(self.spec.kind, values).ok()?;
        let oneids = batch[ONEID].as_primitive_opt::<Int64Type>()?;
        let Selection { mut rows, ordinals } =
            self.select(oneids, rows_with_values(column.as_ref()))?;
        if let Some(coded) = coded {
            let keys: &[i32] = coded.keys().values();
            for row in &mut rows {
                *row = keys[*row] as usize;
            }
        }
        let (Some(last_row), Some(last_ordinal)) = (rows.last(), ordinals.last()) else {
            return Some(Ok(()));
        };
        let last_value = values.value(*last_row).ok()?;
        let written = if self.spec.kind == TagKind::Category {
            self.write_categories(&ordinals, values.strings(&rows)?, &rows)
        } else if self.spec.kind == TagKind::Text {
            let strings = values.strings(&rows)?;
            let mut pairs = ordinals.iter().zip(&rows);
            pairs.try_for_each(|(at, row)| self.builder.push_str(*at, strings.value(*row)))
        } else {
            self.builder.push_raws(&ordinals, &values.raws(&rows)?)
        };
        self.last = Some((OneId::new(self.shard.shard, *last_ordinal), last_value));
        Some(written)
    }

    /// Gives each of `ordinals` the string at its place in `rows`. Where `strings` is a dictionary,
    /// rows repeat, and each string is looked up once.
    fn write_categories(
        &mut self,
        ordinals: &[u32],
        strings: &StringArray,
        rows: &[usize],
    ) -> Result<(), section::Error> {
        let mut codes: Vec<Option<u32>> = vec![None; strings.len()];
        let mut raws = Vec::with_capacity(rows.len());
        for row in rows {
            let code = match codes[*row] {
                Some(code) => code,
                None => self.builder.string_code(strings.value(*row))?,
            };
            codes[*row] = Some(code);
            raws.push(i64::from(code));
        }
        self.builder.push_raws(ordinals, &raws)
    }

    /// Drops the rows of people who are not alive; `None` if a person has two rows, or if a row is
    /// not of this shard.
    fn select(&self, oneids: &Int64Array, mut rows: Vec<usize>) -> Option<Selection> {
        let base = OneId::new(self.shard.shard, 0).get();
        let known = base..base + i64::from(self.alive.population);
        let raw: &[i64] = oneids.values();
        let mut ends = raw.first().into_iter().chain(raw.last());
        if oneids.null_count() > 0 || !ends.all(|oneid| known.contains(oneid)) {
            return None;
        }
        let mut ordinals = vec![0_u32; rows.len()];
        let mut next = base + i64::from(self.ordinals_done());
        for (ordinal, row) in ordinals.iter_mut().zip(&rows) {
            let oneid = raw[*row];
            if oneid < next || oneid >= known.end {
                return None;
            }
            *ordinal = oneid.wrapping_sub(base) as u32;
            next = oneid.wrapping_add(1);
        }
        if !self.alive.is_full {
            rows.retain(|row| self.alive.contains(raw[*row].wrapping_sub(base) as u32));
            ordinals.retain(|ordinal| self.alive.contains(*ordinal));
        }
        Some(Selection { rows, ordinals })
    }

    /// The ordinal after the last one that has a value.
    pub(super) fn ordinals_done(&self) -> u32 {
        let last = match &self.by_row {
            Some(rows) => rows.last_person(),
            None => self.last.as_ref().map(|(person, _)| *person),
        };
        last.map_or(0, |person| person.ordinal() + 1)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.builder.memory_bytes()
    }

    pub(super) fn finish(mut self) -> Result<EncodedSection, Error> {
        let mut unfit = 0;
        if let Some(rows) = self.by_row.take() {
            let builder = &mut self.builder;
            let counts =
                rows.finish(&mut |person, value| Ok(builder.push(person.ordinal(), value)?))?;
            unfit = counts.unfit;
        }
        let mut section = self.builder.finish();
        section.stats.unfit = unfit;
        Ok(section)
    }
}
