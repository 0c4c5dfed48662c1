//! Writes the result of a tag's query into a section, a column at a time.
//!
//! The columnar path accepts only batches without any problem. From the first other batch on,
//! [`Rows`] takes over, so errors are the same as when every value is checked by itself.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, RecordBatch, StringArray};
use arrow::compute::{cast, concat};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use arrow::error::ArrowError;
use tagma_core::limits::SET_TEXTS_MAX;
use tagma_core::schema::TagKind;
use tagma_core::{OneId, Value};
use tagma_engine::chunk::{ChunkSet, chunk_count, split};
use tagma_engine::section::{self, EncodedSection, SectionBuilder, SectionFormat};

use super::error::Error;
use super::job::{TagSpec, execute};
use super::rows::Rows;
use super::sets::SetRows;
use super::values::{ValueReader, rows_with_values};
use crate::analyse::{TagQuery, VALUE};
use crate::arrow_types::ONEID;
use crate::run::plain_type;
use crate::session::{ShardAt, SqlRuntime};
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

/// The rows of both, with plain strings.
fn joined_rows(first: &RecordBatch, second: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let plain = |column: &ArrayRef| cast(column, &plain_type(column.data_type()));
    let joined = |name: &'static str| -> Result<_, ArrowError> {
        let parts = [plain(&first[name])?, plain(&second[name])?];
        Ok((name, concat(&[parts[0].as_ref(), parts[1].as_ref()])?))
    };
    RecordBatch::try_from_iter([joined(ONEID)?, joined(VALUE)?])
}

/// The living people of a shard as a bitmap.
pub(super) struct AlivePeople {
    chunks: Arc<[ChunkSet]>,
    pub(super) population: u32,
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
            chunks: chunks.into(),
            population,
        })
    }

    /// `ordinal` is below the population.
    pub(super) fn contains(&self, ordinal: u32) -> bool {
        let (chunk, position) = split(ordinal);
        self.is_full || self.chunks[chunk as usize].contains(position)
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
    /// The rows of the last person of a set tag, who may have more in the next batch.
    open: Option<RecordBatch>,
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
        let builder = SectionBuilder::new(spec.kind, target.population);
        let mut builder = builder.with_format(target.format);
        if let Some(raw) = spec.default.as_ref().and_then(|own| builder.raw_of(own)) {
            builder.set_default(raw, Arc::clone(&alive.chunks));
        }
        Self {
            spec,
            shard,
            alive,
            builder,
            last: None,
            by_row: None,
            open: None,
        }
    }

    pub(super) fn write(&mut self, batch: &RecordBatch) -> Result<(), Error> {
        if self.spec.kind != TagKind::Set || self.by_row.is_some() {
            return self.write_people(batch);
        }
        let oneids =
            |batch: &RecordBatch| batch[ONEID].as_primitive::<Int64Type>().values().clone();
        let own = oneids(batch);
        let mut start = 0;
        if let Some(open) = self.open.take() {
            let person = oneids(&open)[0];
            start = own.iter().take_while(|oneid| **oneid == person).count();
            let all = joined_rows(&open, &batch.slice(0, start));
            let all = all.map_err(|error| Error::running(&self.spec.name, error.into()))?;
            if start == own.len() && all.num_rows() <= SET_TEXTS_MAX {
                self.open = Some(all);
                return Ok(());
            }
            // The rest of a person with so many rows is still to come.
            if start == own.len() {
                self.by_row = Some(Rows::new(self.spec, self.shard, None));
            }
            self.write_people(&all)?;
        }
        let rest = &own[start..];
        let last = rest
            .iter()
            .rev()
            .take_while(|oneid| Some(*oneid) == rest.last());
        let end = own.len() - last.count();
        self.write_people(&batch.slice(start, end - start))?;
        let last = batch.slice(end, own.len() - end);
        if self.by_row.is_some() {
            return self.write_people(&last);
        }
        self.open = Some(last).filter(|rows| rows.num_rows() > 0);
        Ok(())
    }

    /// Unless the row-by-row path has taken over, `batch` must have all rows of a set's people.
    fn write_people(&mut self, batch: &RecordBatch) -> Result<(), Error> {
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
        if self.spec.kind == TagKind::Set {
            let rows = SetRows::of(batch, self.shard.shard, self.alive);
            return Some(rows?.write(&mut self.builder));
        }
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
            None => self.last.as_ref().map(|(person, _)| *person).or_else(|| {
                let open = self.open.as_ref()?[ONEID].as_primitive::<Int64Type>();
                OneId::from_i64(open.value(0))
            }),
        };
        last.map_or(0, |person| person.ordinal() + 1)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.builder.memory_bytes()
    }

    pub(super) fn finish(mut self) -> Result<EncodedSection, Error> {
        if let Some(open) = self.open.take() {
            self.write_people(&open)?;
        }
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
