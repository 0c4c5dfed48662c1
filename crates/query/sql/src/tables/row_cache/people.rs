//! The rows of a few people: as stored, and as SQL sees them.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, Int64Array, RecordBatch, new_null_array};
use arrow::compute::{concat, concat_batches, filter_record_batch};
use arrow::datatypes::{DataType, FieldRef, Schema};
use futures::TryStreamExt;
use tagma_core::schema::{CLEAR_COLUMN, Name};
use tagma_core::time::Zone;
use tagma_core::{OneId, Ordinal, ShardId};

use super::cache::{RowCache, SectionReader, integers};
use crate::arrow_types::{FROM, IDS, ONEID, ORIGIN, SEQ, tag_data_type};
use crate::columns::numbers;
use crate::runtime::SqlRuntime;
use crate::tables::exposure::{EVENT, Exposure, labelled};
use crate::tables::outcome_filter::FILTER_COLUMNS;
use crate::tables::{Error, PeopleError, PeopleSource, ShardTable, TableAt, scan_context};

/// The maximum number of rows that are copied from runs. A scan needs less memory.
const ROWS_MAX: usize = 1 << 20;

impl RowCache {
    /// The table `at` with only the rows of `people` (ascending OneIDs), all in memory. Only
    /// `columns` can be read from it. `None`: they have too many rows.
    ///
    /// # Errors
    /// A run cannot be read.
    #[tagma_macros::boxed]
    pub async fn rows_of(
        &self,
        at: &TableAt,
        people: &[i64],
        columns: &BTreeSet<String>,
    ) -> Result<Option<TableAt>, Error> {
        let (names, mut found, mut rows) = (stored_columns(at, columns), Vec::new(), 0);
        let runs = Vec::from_iter(at.runs_to_read());
        for run in runs {
            for (number, meta) in run.sections.iter().enumerate() {
                let people = meta.oneid.select(people);
                if people.is_empty() || !at.may_show(meta) {
                    continue;
                }
                let section = self.open(run, number).await?;
                rows += find_rows(&section, people, &names, &mut found).await?;
                if rows > ROWS_MAX {
                    return Ok(None);
                }
            }
        }
        // A scan has a fixed cost per batch, so rows with the same columns become one.
        let mut hot = Vec::new();
        for rows in found.iter().filter(|own| own.rows > 0) {
            hot.push(rows.to_batch()?);
        }
        let mut projected = Vec::with_capacity(at.hot.len());
        for batch in &at.hot {
            projected.push(batch.project(&positions(batch.schema_ref(), &names))?);
        }
        for alike in projected.chunk_by(|a, b| a.schema_ref() == b.schema_ref()) {
            let batch = concat_batches(alike[0].schema_ref(), alike)?;
            let is_wanted = |oneid| people.binary_search(&oneid).is_ok();
            let wanted = BooleanArray::from_unary(numbers(&batch, ONEID)?, is_wanted);
            hot.push(filter_record_batch(&batch, &wanted)?);
        }
        Ok(Some(TableAt {
            hot,
            runs: Vec::new(),
            ..at.clone()
        }))
    }
}

/// `oneid`, and then `columns` with those that decide which rows are in effect.
fn stored_columns<'a>(at: &'a TableAt, columns: &'a BTreeSet<String>) -> Vec<&'a str> {
    let table = &at.schema;
    let event = table.event.iter().filter(|_| columns.contains(EVENT));
    let ranking = table.time.iter().chain(&table.key).chain(&table.version);
    let mut names: BTreeSet<&str> = ranking.chain(event).map(Name::as_str).collect();
    names.extend(columns.iter().map(String::as_str));
    names.extend([SEQ, FROM, ORIGIN, CLEAR_COLUMN]);
    names.extend(at.expiry_column());
    names.extend(at.needs_identifiers().then_some(IDS));
    if table.outcome_filter.is_some() {
        names.extend(FILTER_COLUMNS);
    }
    names.remove(ONEID);
    [ONEID].into_iter().chain(names).collect()
}

/// The positions of those of the columns `names` that `schema` has.
fn positions(schema: &Schema, names: &[&str]) -> Vec<usize> {
    let position = |name: &&str| Some(schema.column_with_name(name)?.0);
    names.iter().filter_map(position).collect()
}

/// Rows of sections that have the same of the wanted columns, with the same types.
struct FoundRows {
    fields: Vec<FieldRef>,
    /// By field, and then by block. They are copies, so they hold no block outside the budget.
    parts: Vec<Vec<ArrayRef>>,
    rows: usize,
}

impl FoundRows {
    fn to_batch(&self) -> Result<RecordBatch, Error> {
        let mut columns = Vec::with_capacity(self.fields.len() + 1);
        for (field, parts) in self.fields.iter().zip(&self.parts) {
            let parts = Vec::from_iter(parts.iter().map(AsRef::as_ref));
            columns.push((field.name().as_str(), concat(&parts)?));
        }
        if self.fields.iter().all(|field| field.name() != FROM) {
            columns.push((FROM, new_null_array(&DataType::Int64, self.rows)));
        }
        Ok(RecordBatch::try_from_iter(columns)?)
    }
}

/// Adds the stored rows of `people` in a section to `all`, with those of the columns `names` that
/// it has, and returns their number.
async fn find_rows(
    section: &SectionReader<'_>,
    people: &[i64],
    names: &[&str],
    all: &mut Vec<FoundRows>,
) -> Result<usize, Error> {
    let (schema, blocks) = (section.schema(), section.blocks());
    let has_people = |block: &usize| !blocks[*block].oneids.select(people).is_empty();
    let wanted: Vec<usize> = (0..blocks.len()).filter(has_people).collect();
    let positions = positions(schema, names);
    let fields = Vec::from_iter(positions.iter().map(|at| Arc::clone(&schema.fields()[*at])));
    let known = all.iter().position(|found| found.fields == fields);
    if known.is_none() {
        all.push(FoundRows {
            parts: vec![Vec::new(); fields.len()],
            fields,
            rows: 0,
        });
    }
    let number = known.unwrap_or(all.len() - 1);
    let found = &mut all[number];
    let mut count = 0;
    let groups = Vec::from_iter(wanted.chunk_by(|a, b| blocks[*a].group == blocks[*b].group));
    for group in groups {
        for (block, columns) in group.iter().zip(section.read(group, &positions).await?) {
            let rows = integers(&columns[0])?.rows_with(blocks[*block].oneids.select(people));
            if rows.is_empty() {
                continue;
            }
            count += rows.len();
            for (parts, column) in found.parts.iter_mut().zip(&columns) {
                parts.push(column.take(&rows)?.to_arrow()?);
            }
        }
    }
    found.rows += count;
    Ok(count)
}

impl TableAt {
    /// The `columns` of the rows in effect, as SQL in `zone` sees them and in the order of a scan.
    /// For reference tables, and for the results of [`RowCache::rows_of`].
    ///
    /// # Errors
    /// The rows cannot be read.
    #[tagma_macros::boxed]
    pub async fn exposed_rows(
        &self,
        runtime: &SqlRuntime,
        zone: Zone,
        columns: &BTreeSet<String>,
    ) -> Result<Vec<RecordBatch>, Error> {
        let exposure = Exposure::new(&self.schema, self.zone, zone);
        let is_wanted = |number: &usize| columns.contains(&exposure.columns[*number].name);
        let projection: Vec<usize> = (0..exposure.columns.len()).filter(is_wanted).collect();
        let source = |number: &usize| exposure.columns[*number].source.as_str();
        let sources: Vec<&str> = projection.iter().map(source).collect();
        let schema = Arc::new(exposure.schema.project(&projection)?);
        let (table, context) = (ShardTable::new(self.clone(), zone), scan_context(runtime));
        let mut batches = Vec::new();
        for mut stream in table.streams(&context, &sources, &[])? {
            while let Some(stored) = stream.try_next().await? {
                batches.push(exposure.apply(&stored, &projection, &schema)?);
            }
        }
        Ok(batches)
    }
}

/// The rows of `people` for some ascending ordinals: `oneid`, and the tags among `columns`.
pub(crate) fn people_batch(
    shard: ShardId,
    source: &dyn PeopleSource,
    ordinals: &[Ordinal],
    zone: Zone,
    columns: &BTreeSet<String>,
) -> Result<Vec<(String, ArrayRef)>, PeopleError> {
    let oneids = ordinals.iter().map(|one| OneId::new(shard, *one).get());
    let oneids: ArrayRef = Arc::new(Int64Array::from_iter_values(oneids));
    let mut arrays = vec![(ONEID.to_owned(), oneids)];
    for (name, kind) in source.tags() {
        if !columns.contains(name.as_str()) {
            continue;
        }
        let values = match source.tag(name.as_str())? {
            Some(reader) => labelled(&reader.read(ordinals)?, zone),
            None => new_null_array(&tag_data_type(kind, zone.name()), ordinals.len()),
        };
        arrays.push((name.to_string(), values));
    }
    Ok(arrays)
}
