//! Rows that an events table has received a second time.

use std::ops::Range;

use tagma_core::{LogIndex, RowSeq, schema::TableSchema, sql_text::quoted};

use crate::events::words::data_columns;

/// Fewer repeated rows can be chance.
pub const REPEATS_MIN: u64 = 5;

/// Whether `repeated` of `new` rows are too many for chance: at least 5, and 1%.
pub fn is_repeated(repeated: u64, new: u64) -> bool {
    repeated >= REPEATS_MIN && repeated.saturating_mul(100) >= new
}

/// Counts the rows that satisfy `condition`, whose `_seq` is in `arrivals`, and that equal an
/// earlier row in person and columns. Equal rows within `arrivals` count only with `is_stream`, and
/// only if they came in different writes.
pub fn repeats_sql(
    table: &TableSchema,
    arrivals: &Range<i64>,
    condition: &str,
    is_stream: bool,
) -> String {
    let Range { start, end } = arrivals;
    let mut groups = vec!["oneid".to_owned()];
    groups.extend(data_columns(table).map(|column| quoted(&column.name)));
    let write = |seq: &str| format!("div({seq}, {})", RowSeq::end_of(LogIndex::ZERO).0);
    let within = if is_stream {
        format!("WHEN {} < {} THEN 1", write("first_seq"), write("last_seq"))
    } else {
        String::new()
    };
    format!(
        "SELECT CAST(sum(CASE WHEN earlier_rows > 0 THEN least(earlier_rows, later_rows) {within} \
         ELSE 0 END) AS BIGINT) \
         FROM (SELECT sum(CASE WHEN _seq < {start} THEN 1 ELSE 0 END) AS earlier_rows, \
         sum(CASE WHEN _seq < {start} THEN 0 ELSE 1 END) AS later_rows, min(_seq) AS first_seq, \
         max(_seq) AS last_seq FROM {table} \
         WHERE _seq < {end} AND {condition} GROUP BY {groups}) AS equal_rows",
        table = quoted(&table.name),
        groups = groups.join(", ")
    )
}

/// The SQL condition for the rows of one in `one_in` people, and of as many orders of guests.
pub fn sample_condition(table: &TableSchema, one_in: u64) -> String {
    let owner = match &table.guests {
        Some(guests) => {
            let order = Vec::from_iter(guests.by.iter().map(quoted)).join(", ");
            format!("coalesce(oneid, xxhash64({order}))")
        }
        None => "oneid".to_owned(),
    };
    if one_in > 1 {
        format!("{owner} % {one_in} = 0")
    } else {
        "TRUE".to_owned()
    }
}
