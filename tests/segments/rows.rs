//! The tables of a shard as SQL has them: one part of their rows in memory, the other in a file.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Int64Array, RecordBatch,
    StringArray, TimestampMicrosecondArray,
};
use tagma_core::{
    LogIndex, ShardId, Value,
    id::RowSeq,
    schema::{Column, ColumnType, Name, TableSchema, TagKind},
    segment::{RowPlan, scalar::EvalError},
    time::Zone,
};
use tagma_engine::eval::{RowLeaves, Sections};
use tagma_sql::{
    RunOptions, SqlRuntime, SqlRuntimeOptions, TableAt, encode_run,
    person_rows::{Error, ShardRows, ask_person, find_people},
    stored_schema,
};
use tagma_store::{Nonce, ObjectBuilder, ObjectKind, Store};
use tagma_tests::oracle::{Table, World};
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};

/// What questions about rows run on.
pub(crate) struct Sql {
    runtime: Runtime,
    sql: SqlRuntime,
    store: Store,
    _folder: TempDir,
}

/// The schema that an oracle's table has in Tagma.
pub(crate) fn schema(world: &World, name: &Name) -> Option<TableSchema> {
    let table = world.tables.get(name)?;
    let columns = table.columns.iter().map(|(name, kind)| Column {
        name: name.clone(),
        column_type: column_type(*kind),
    });
    Some(TableSchema {
        columns: columns.collect(),
        time: table.time.clone(),
        event: table.event.clone(),
        timezone: Some(world.zone.name().to_owned()),
        key: table.key.clone(),
        version: table.version.clone(),
        ..TableSchema::new(name.clone(), table.kind)
    })
}

fn column_type(kind: TagKind) -> ColumnType {
    match kind {
        TagKind::Bool => ColumnType::Bool,
        TagKind::Category | TagKind::Text | TagKind::Set => ColumnType::Text,
        TagKind::Int => ColumnType::Int,
        TagKind::Decimal { precision, scale } => ColumnType::Decimal { precision, scale },
        TagKind::Date => ColumnType::Date,
        TagKind::Timestamp => ColumnType::Timestamp,
    }
}

impl Sql {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let store = Store::open_local(&folder.path().join("objects")).expect("a store");
        let options = SqlRuntimeOptions {
            memory_bytes: 256 << 20,
            spill_dir: folder.path().join("spill"),
            spill_bytes: 64 << 20,
            cached_blocks: 256,
            time_limit: std::time::Duration::from_secs(600),
        };
        let sql = SqlRuntime::new(&options, store.object_store()).expect("a runtime");
        let runtime = Builder::new_current_thread().enable_all().build();
        Self {
            runtime: runtime.expect("a runtime"),
            sql,
            store,
            _folder: folder,
        }
    }

    /// The rows of a shard's people, `id` says which OneID somebody has there, and of nobody.
    pub(crate) fn tables(
        &self,
        world: &World,
        shard: ShardId,
        id: &dyn Fn(tagma_core::OneId) -> Option<i64>,
    ) -> Vec<TableAt> {
        let table = |(name, table): (&Name, &Table)| {
            let schema = schema(world, name).expect("listed there");
            let batch = batch(&schema, table, id);
            // Halves by arrival: one in a run, one in memory.
            let half = batch.num_rows() / 2;
            let run = (half > 0).then(|| {
                let options = RunOptions {
                    key: format!("{}-{name}", shard.get()),
                    level: 0,
                    partition: None,
                    section_rows: 100,
                };
                let run = encode_run(&schema, &[batch.slice(0, half)], &options);
                let run = run.expect("encodes");
                let (mut meta, nonce) = (run.meta, Nonce::random());
                let mut object = ObjectBuilder::new(ObjectKind::Run, nonce);
                meta.offset = object.section(0, &run.bytes).offset;
                let created = self.store.create(&meta.key, object.finish(), nonce);
                self.runtime.block_on(created).expect("stores");
                Arc::new(meta)
            });
            TableAt {
                hot: vec![batch.slice(half, batch.num_rows() - half)],
                runs: run.into_iter().collect(),
                ..TableAt::new(Arc::new(schema), Zone::UTC, LogIndex::ZERO)
            }
        };
        world.tables.iter().map(table).collect()
    }

    pub(crate) fn find_people(
        &self,
        rows: &ShardRows,
        plan: &RowPlan,
        people: (&tagma_engine::alive::AliveView, &Sections),
        leaves: RowLeaves,
    ) -> Result<RowLeaves, Error> {
        let found = find_people(&self.sql, rows, plan, people, leaves);
        self.runtime.block_on(found)
    }

    pub(crate) fn ask_person(
        &self,
        rows: &ShardRows,
        plan: &RowPlan,
        person: u32,
    ) -> Result<Vec<Result<Value, EvalError>>, Error> {
        let asked = ask_person(&self.sql, rows, plan, person);
        self.runtime.block_on(asked)
    }
}

fn batch(
    schema: &TableSchema,
    table: &Table,
    id: &dyn Fn(tagma_core::OneId) -> Option<i64>,
) -> RecordBatch {
    let (mut oneids, mut seqs, mut rows) = (Vec::new(), Vec::new(), Vec::new());
    for (number, row) in (0..).zip(&table.rows) {
        let oneid = match row.person {
            Some(person) => id(person),
            None => Some(0),
        };
        if let Some(oneid) = oneid {
            oneids.push(oneid);
            seqs.push(RowSeq::new(row.index, number).expect("few rows").0);
            rows.push(&row.values);
        }
    }
    let nothing = || Arc::new(Int64Array::new_null(rows.len())) as ArrayRef;
    let mut columns: Vec<ArrayRef> = vec![
        Arc::new(Int64Array::from(oneids)),
        Arc::new(Int64Array::from(seqs)),
        nothing(),
        nothing(),
        Arc::new(BinaryArray::new_null(rows.len())),
    ];
    for (place, (_, kind)) in table.columns.iter().enumerate() {
        let values: Vec<&Value> = rows.iter().map(|row| &row[place]).collect();
        columns.push(array(*kind, &values));
    }
    RecordBatch::try_new(stored_schema(schema), columns).expect("rows of the table")
}

fn array(kind: TagKind, values: &[&Value]) -> ArrayRef {
    let number = |value: &&Value| match value {
        Value::Int(number) => Some(*number),
        Value::Decimal { unscaled, .. } => Some(*unscaled),
        Value::Date(days) => Some(i128::from(*days)),
        Value::Timestamp(micros) => Some(i128::from(*micros)),
        _ => None,
    };
    let small = |value: &&Value| number(value).and_then(|number| i64::try_from(number).ok());
    let text = |value: &&Value| match value {
        Value::Text(text) => Some(text.clone()),
        _ => None,
    };
    match kind {
        TagKind::Bool => {
            let truths = values.iter().map(|value| match value {
                Value::Bool(truth) => Some(*truth),
                _ => None,
            });
            Arc::new(truths.collect::<BooleanArray>())
        }
        TagKind::Category | TagKind::Text | TagKind::Set => {
            Arc::new(values.iter().map(text).collect::<StringArray>())
        }
        TagKind::Int => Arc::new(values.iter().map(small).collect::<Int64Array>()),
        TagKind::Decimal { precision, scale } => {
            let numbers: Decimal128Array = values.iter().map(number).collect();
            let typed = numbers.with_precision_and_scale(precision, scale.cast_signed());
            Arc::new(typed.expect("fits"))
        }
        TagKind::Date => {
            let days = values
                .iter()
                .map(|value| small(value).map(|days| days as i32));
            Arc::new(days.collect::<Date32Array>())
        }
        TagKind::Timestamp => {
            let instants: TimestampMicrosecondArray = values.iter().map(small).collect();
            Arc::new(instants.with_timezone("UTC"))
        }
    }
}
