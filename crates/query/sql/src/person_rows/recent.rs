//! The newest rows of one person, as people read them.

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::{
    Date32Type, Decimal128Type, Float64Type, Int64Type, TimestampMicrosecondType,
};
use futures::TryStreamExt;
use tagma_core::limits::PERSON_BYTES_MAX;
use tagma_core::schema::{ColumnType, Name, TableSchema};
use tagma_core::time::{Zone, local_midnight};
use tagma_core::{OneId, Value};

use super::cells::declared;
use super::pruning::of_person;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::runtime::SqlRuntime;
use crate::tables::{Error, ShardTable, TableAt, scan_context};

/// A row of somebody.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecentRow {
    /// Its declared time in UTC microseconds, where the table declares one and the row has it. A
    /// date is its local midnight.
    pub at: Option<i64>,
    /// Its arrival number (`_seq`).
    pub sequence: i64,
    /// (column, value as text) in the order of the table; columns without a value are left out.
    pub values: Vec<(Name, String)>,
}

/// A position in the order of a person's rows: by time, where no time is oldest, then by arrival.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowPosition {
    /// See [`RecentRow::at`].
    pub at: Option<i64>,
    /// See [`RecentRow::sequence`].
    pub sequence: i64,
}

type Ordered = (RowPosition, RecentRow);

/// The last `limit` of the person's rows that count, the newest first. Only that person's rows are
/// read, and only as many are kept. With `before`, only rows older than that position count.
///
/// # Errors
/// See [`Error`].
#[tagma_macros::boxed]
pub async fn recent_rows(
    runtime: &SqlRuntime,
    table: &TableAt,
    person: OneId,
    limit: usize,
    before: Option<RowPosition>,
) -> Result<Vec<RecentRow>, Error> {
    let own = table.of_person(person)?;
    if !own.may_have_rows() {
        return Ok(Vec::new());
    }
    let schema = TableSchema::clone(&own.schema);
    let zone = own.zone;
    let context = scan_context(runtime);
    let names: Vec<&str> = schema.columns.iter().map(|c| c.name.as_str()).collect();
    let streams =
        ShardTable::new(own, Zone::UTC).streams(&context, &names, &[of_person(person)])?;
    let mut newest: Vec<Ordered> = Vec::new();
    for mut stream in streams {
        while let Some(rows) = stream.try_next().await? {
            let rows = rows_of_person(&rows, person)?;
            newest.extend(newest_of(&schema, &rows, zone, limit, before)?);
            newest.sort_unstable_by(|(a, _), (b, _)| b.cmp(a));
            newest.truncate(limit);
            let values = newest.iter().flat_map(|(_, row)| &row.values);
            if values.map(|(_, text)| text.len()).sum::<usize>() > PERSON_BYTES_MAX {
                return Err(Error::TooLarge(PERSON_BYTES_MAX >> 20));
            }
        }
    }
    Ok(newest.into_iter().map(|(_, row)| row).collect())
}

/// The rows of `person` in a batch that ascends by OneID.
pub(super) fn rows_of_person(batch: &RecordBatch, person: OneId) -> Result<RecordBatch, Error> {
    let oneids = numbers(batch, ONEID)?.values();
    let start = oneids.partition_point(|oneid| *oneid < person.get());
    let end = oneids.partition_point(|oneid| *oneid <= person.get());
    Ok(batch.slice(start, end - start))
}

/// The newest of some rows: no other is turned into text.
fn newest_of(
    schema: &TableSchema,
    rows: &RecordBatch,
    zone: Zone,
    limit: usize,
    before: Option<RowPosition>,
) -> Result<Vec<Ordered>, Error> {
    let seqs = numbers(rows, SEQ)?;
    let columns = schema.columns.iter().map(|column| {
        let values = declared(schema, rows, &column.name)?;
        Ok((column, values))
    });
    let columns: Vec<_> = columns.collect::<Result<_, Error>>()?;
    let time = columns
        .iter()
        .find(|(column, _)| Some(&column.name) == schema.time.as_ref());
    let at = |row| time.and_then(|(_, values)| instant(values, row, zone));
    let position = |row| RowPosition {
        at: at(row),
        sequence: seqs.value(row),
    };
    let places = 0..rows.num_rows();
    let mut places: Vec<_> = places
        .map(|row| (position(row), row))
        .filter(|(position, _)| before.is_none_or(|before| *position < before))
        .collect();
    places.sort_unstable_by(|a, b| b.cmp(a));
    places.truncate(limit);
    let newest = places.into_iter().map(|(order, row)| {
        let values = columns.iter().filter_map(|(column, values)| {
            let text = text_of(column.column_type, values, row)?;
            Some((column.name.clone(), text))
        });
        let row = RecentRow {
            at: order.at,
            sequence: order.sequence,
            values: values.collect(),
        };
        (order, row)
    });
    Ok(newest.collect())
}

/// The instant in a column of timestamps or dates.
fn instant(values: &ArrayRef, row: usize, zone: Zone) -> Option<i64> {
    if values.is_null(row) {
        return None;
    }
    if let Some(times) = values.as_primitive_opt::<TimestampMicrosecondType>() {
        return Some(times.value(row));
    }
    let days = values.as_primitive_opt::<Date32Type>()?.value(row);
    local_midnight(days, zone).ok()
}

/// The value of a stored column, whose array has the type that is declared; `None`: there is none.
pub fn text_of(column_type: ColumnType, values: &ArrayRef, row: usize) -> Option<String> {
    if values.is_null(row) {
        return None;
    }
    let value = match column_type {
        ColumnType::Bool => Value::Bool(values.as_boolean().value(row)),
        ColumnType::Int => Value::Int(values.as_primitive::<Int64Type>().value(row).into()),
        ColumnType::Float => {
            let number = values.as_primitive::<Float64Type>().value(row);
            return Some(number.to_string());
        }
        ColumnType::Decimal { scale, .. } => Value::Decimal {
            unscaled: values.as_primitive::<Decimal128Type>().value(row),
            scale,
        },
        ColumnType::Text => Value::Text(values.as_string::<i32>().value(row).to_owned()),
        ColumnType::Date => Value::Date(values.as_primitive::<Date32Type>().value(row)),
        ColumnType::Timestamp => {
            let times = values.as_primitive::<TimestampMicrosecondType>();
            Value::Timestamp(times.value(row))
        }
    };
    Some(value.to_text())
}

#[cfg(test)]
mod tests {
    use tagma_core::LogIndex;
    use tagma_core::schema::TableKind;

    use super::*;
    use crate::test_world::{DAY, MARCH, Row, World, block_on, row, shard, table};

    fn event(ordinal: u32, index: u64, day: i64, event: &'static str) -> Row {
        Row {
            at: Some(MARCH + day * DAY),
            ..row(ordinal, index, event)
        }
    }

    /// What the newest rows of somebody are about.
    fn newest(world: &World, ordinal: u32, limit: usize) -> Vec<String> {
        let person = OneId::new(shard(), ordinal);
        let rows = recent_rows(&world.runtime, &world.tables[0], person, limit, None);
        let rows = block_on(rows).expect("rows").into_iter();
        let kind = |row: RecentRow| {
            let mut values = row.values.into_iter();
            let kind = values.find(|(column, _)| column.as_str() == "kind");
            kind.map_or(String::new(), |(_, text)| text)
        };
        rows.map(kind).collect()
    }

    #[test]
    fn the_newest_rows_come_first_wherever_they_lie() {
        let mut world = World::new();
        let runs = [
            event(1, 1, 3, "c"),
            event(1, 2, 1, "a"),
            event(2, 3, 9, "other"),
        ];
        let timeless = Row {
            at: None,
            ..row(1, 7, "timeless")
        };
        let hot = [event(1, 5, 2, "b"), event(1, 6, 3, "later"), timeless];
        world.add(
            table("events", TableKind::Events),
            1_000,
            &hot,
            &[&runs[..]],
        );
        assert_eq!(newest(&world, 1, 10), ["later", "c", "b", "a", "timeless"]);
        assert_eq!(newest(&world, 1, 2), ["later", "c"]);
        assert_eq!(newest(&world, 3, 2), [""; 0]);
        world.tables[0].index = LogIndex(5);
        assert_eq!(newest(&world, 1, 2), ["c", "b"], "as of the index");
    }
}
