//! The rows of the changed people, read once for all tags of an update that need them.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{Int64Type, SchemaRef};
use tagma_core::schema::{Column, HIDDEN_COLUMNS, Name, TableSchema};
use tagma_core::time::Zone;
use tagma_core::{LogIndex, OneId, Ordinal};
use tagma_sql::tables::RowCache;
use tagma_sql::{SqlRuntime, TableAt, column_type};

use super::inputs::Step;
use crate::exec::Result;
use crate::exec::few_people::FewPeople;
use crate::exec::snapshot::Snapshot;

/// The maximum number of cached `Selection`s, each with one table's rows for some people. Tags of
/// one table usually need the same people.
const SELECTIONS_MAX: usize = 8;

/// Reads rows for the tags of one update.
pub(super) struct RowReader<'a> {
    snapshot: &'a Snapshot,
    runtime: &'a SqlRuntime,
    cache: &'a RowCache,
    steps: &'a [Step],
    /// The cached rows by table and people, oldest first.
    selections: Vec<Selection>,
}

/// A table and the people whose rows are wanted. The people are ignored for a reference table.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    pub(super) table: &'a Arc<TableSchema>,
    /// The time zone to use if the table declares none.
    pub(super) zone: Zone,
    pub(super) people: &'a [Ordinal],
}

struct Selection {
    declared: Arc<TableSchema>,
    people: Vec<Ordinal>,
    oneids: FewPeople,
    /// The table with all its runs and these people's unflushed rows. A derived table has both in
    /// its inputs.
    table: TableAt,
    /// The columns that were read, and the people's rows, which are `None` if they are too many.
    read: Option<(BTreeSet<String>, Option<TableAt>)>,
    /// A time zone, and the rows of `read` as SQL in that zone sees them.
    exposed: Option<(Zone, Vec<RecordBatch>)>,
}

impl<'a> RowReader<'a> {
    pub(super) fn new(
        snapshot: &'a Snapshot,
        runtime: &'a SqlRuntime,
        cache: &'a RowCache,
        steps: &'a [Step],
    ) -> Self {
        Self {
            snapshot,
            runtime,
            cache,
            steps,
            selections: Vec::new(),
        }
    }

    /// The table with column types that are wide enough for the wanted rows. No run is read.
    pub(super) fn table(&mut self, wanted: Wanted<'_>) -> Result<&TableAt> {
        let number = self.select(wanted)?;
        Ok(&self.selections[number].table)
    }

    /// The table with only the wanted rows and `columns`; `None`: they are too many.
    pub(super) async fn stored(
        &mut self,
        wanted: Wanted<'_>,
        columns: &BTreeSet<String>,
    ) -> Result<Option<TableAt>> {
        let number = self.read(wanted, columns).await?;
        let read = self.selections[number].read.as_ref();
        Ok(read.and_then(|(_, rows)| rows.clone()))
    }

    /// The wanted rows that are in effect, as SQL in `zone` sees them; `None`: they are too many.
    pub(super) async fn exposed(
        &mut self,
        wanted: Wanted<'_>,
        columns: &BTreeSet<String>,
        zone: Zone,
    ) -> Result<Option<Vec<RecordBatch>>> {
        let number = self.read(wanted, columns).await?;
        let selection = &mut self.selections[number];
        if let Some((_, batches)) = selection.exposed.as_ref().filter(|known| known.0 == zone) {
            return Ok(Some(batches.clone()));
        }
        let Some((columns, Some(rows))) = &selection.read else {
            return Ok(None);
        };
        let batches = rows.exposed_rows(self.runtime, zone, columns).await?;
        selection.exposed = Some((zone, batches.clone()));
        Ok(Some(batches))
    }

    async fn read(&mut self, wanted: Wanted<'_>, columns: &BTreeSet<String>) -> Result<usize> {
        let number = self.select(wanted)?;
        let selection = &mut self.selections[number];
        let read = selection.read.as_ref();
        if read.is_some_and(|(known, _)| columns.is_subset(known)) {
            return Ok(number);
        }
        let mut all = columns.clone();
        for step in self.steps.iter().filter(|step| step.current.is_none()) {
            let others = Arc::clone(&step.tag.columns.lock());
            if others.is_empty() {
                all.extend(likely_columns(step, wanted.table));
            }
            let others = others.get(wanted.table.name.as_str());
            all.extend(others.into_iter().flatten().cloned());
        }
        let table = &selection.table;
        let people = selection.oneids.all();
        let rows = if table.schema.derivation.is_some() {
            derived_rows(self.cache, table, people).await?
        } else {
            stored_rows(self.cache, table, people, &all).await?
        };
        (selection.read, selection.exposed) = (Some((all, rows)), None);
        Ok(number)
    }

    fn select(&mut self, wanted: Wanted<'_>) -> Result<usize> {
        let is_of_people = wanted.table.kind.is_of_people();
        let people = if is_of_people { wanted.people } else { &[] };
        let is_same = |one: &Selection| one.people == people && one.declared == *wanted.table;
        if let Some(known) = self.selections.iter().position(is_same) {
            return Ok(known);
        }
        let (snapshot, declared) = (self.snapshot, Arc::clone(wanted.table));
        let oneid = |ordinal: &Ordinal| OneId::new(snapshot.shard, *ordinal).get();
        let oneids = FewPeople::new(people.iter().map(oneid).collect());
        let mut table = snapshot.table_of_runs(Arc::clone(&declared), wanted.zone)?;
        if declared.derivation.is_none() {
            add_hot_rows(snapshot, &mut table, &oneids)?;
        }
        for input in &mut table.inputs {
            add_hot_rows(snapshot, input, &oneids)?;
        }
        if self.selections.len() == SELECTIONS_MAX {
            self.selections.remove(0);
        }
        self.selections.push(Selection {
            declared,
            people: people.to_vec(),
            oneids,
            table: widened(table),
            read: None,
            exposed: None,
        });
        Ok(self.selections.len() - 1)
    }
}

/// Adds the unflushed rows to a stored table: those of `people`, or all of a reference table.
fn add_hot_rows(snapshot: &Snapshot, table: &mut TableAt, people: &FewPeople) -> Result<()> {
    let schema = Arc::clone(&table.schema);
    for batch in snapshot.hot_batches(&schema.name, LogIndex::ZERO, snapshot.index) {
        if !schema.kind.is_of_people() {
            table.hot.push(batch.clone());
        } else if hot_oneids(batch).iter().any(|oneid| people.has(*oneid)) {
            table.hot.extend(people.rows_in(batch)?);
        }
    }
    Ok(())
}

/// A stored table with only the rows of `people`; `None`: they are too many.
async fn stored_rows(
    cache: &RowCache,
    table: &TableAt,
    people: &[i64],
    columns: &BTreeSet<String>,
) -> Result<Option<TableAt>> {
    if !table.schema.kind.is_of_people() {
        return Ok(Some(table.clone()));
    }
    Ok(cache.rows_of(table, people, columns).await?)
}

/// Like `stored_rows`, for each input of a derived table and with all of its columns.
async fn derived_rows(
    cache: &RowCache,
    table: &TableAt,
    people: &[i64],
) -> Result<Option<TableAt>> {
    let definitions = table.schema.stored_definitions();
    let mut narrowed = table.clone();
    for input in &mut narrowed.inputs {
        let mut columns = BTreeSet::new();
        for own in &definitions {
            if own.name == input.schema.name {
                columns.extend(own.columns.iter().map(|column| column.name.to_string()));
            }
        }
        match stored_rows(cache, input, people, &columns).await? {
            Some(rows) => *input = rows,
            None => return Ok(None),
        }
    }
    Ok(Some(narrowed))
}

/// The columns of `table` that the SQL of a step names. Reading them before the step has a plan
/// saves reading all rows again for it.
fn likely_columns(step: &Step, table: &TableSchema) -> Vec<String> {
    if step.tag.tables.iter().all(|own| own.name != table.name) {
        return Vec::new();
    }
    let sql = step.tag.recipe.tag.executed_sql().to_lowercase();
    let words = sql.split(|character: char| !character.is_alphanumeric() && character != '_');
    let is_column =
        |word: &&str| matches!(*word, "oneid" | "ts" | "event") || table.column(word).is_some();
    words.filter(is_column).map(str::to_owned).collect()
}

/// The OneIDs of an unflushed batch, which has the hidden columns first. Streaming ingestion leaves
/// thousands of small batches, for which finding the column by name takes longer than reading it.
pub(super) fn hot_oneids(batch: &RecordBatch) -> &[i64] {
    debug_assert_eq!(batch.schema_ref().field(0).name(), HIDDEN_COLUMNS[0]);
    batch.column(0).as_primitive::<Int64Type>().values()
}

/// Widens the table's column types to match its rows, which may be newer than the tag's run.
pub(super) fn widened(mut table: TableAt) -> TableAt {
    table.inputs = table.inputs.into_iter().map(widened).collect();
    let mut schemas: Vec<SchemaRef> = Vec::new();
    for batch in &table.hot {
        if !schemas.contains(batch.schema_ref()) {
            schemas.push(batch.schema());
        }
    }
    let fields = schemas.iter().flat_map(|schema| schema.fields());
    let columns = fields.filter_map(|field| {
        Some(Column {
            name: Name::new(field.name()).ok()?,
            column_type: column_type(field.data_type())?,
        })
    });
    let columns: Vec<Column> = columns.collect();
    let stored = table.runs.iter().flat_map(|run| &run.decimals);
    let schema = table.schema.widened_by(stored.chain(&columns));
    if schema != *table.schema {
        table.schema = Arc::new(schema);
    }
    table
}
