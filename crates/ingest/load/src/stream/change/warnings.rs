//! Signs in a topic that the table may come to differ from its source, and what to do about them.

use tagma_cells::key_column;
use tagma_core::{
    schema::{TableKind, TableSchema},
    sql_text::quoted,
};

use super::{
    ChangeClock,
    decoder::object,
    encoding::{Caveat, Fields},
    event::{Changes, RowChange},
    options::{VERSION_COLUMN, takes_source_versions},
};

/// The key by which Debezium's `ExtractNewRecordState` marks deletes.
pub(crate) const FLATTENED_MARK: &str = "__deleted";

/// The advice for a topic that has it.
pub(crate) const FLATTENED: &str = "the message is a flattened Debezium change, so its `__deleted` \
    deletes nothing and its times are encoded: remove the ExtractNewRecordState transformation, \
    and read a new topic with --envelope debezium";

/// Whether a message has the key [`FLATTENED_MARK`].
pub(crate) fn is_flattened(message: &[u8]) -> bool {
    std::str::from_utf8(message).is_ok_and(|text| text.contains(FLATTENED_MARK))
        && object(message).is_ok_and(|row| {
            row.has(FLATTENED_MARK)
                || row
                    .object("payload")
                    .is_some_and(|row| row.has(FLATTENED_MARK))
        })
}

/// For a row that starts a snapshot after earlier messages. `clock` is that before the row.
pub(super) fn repeated_snapshot(
    table: &TableSchema,
    changes: &Changes<'_>,
    clock: &ChangeClock,
    is_one_table: bool,
) -> Option<String> {
    let is_first =
        changes.snapshot.as_ref()?.starts_with("first") && clock.precedes(changes.time_ms);
    if !is_first && !clock.follows_log() {
        return None;
    }
    let name = &table.name;
    let is_keyed = table.has_table_keys() || table.kind == TableKind::Reference;
    let remedy = if is_first && is_one_table && is_keyed && takes_source_versions(table) {
        // With its version, a deletion does not remove a row that has changed meanwhile.
        format!(
            "if it covers the whole table, wait until it is read, save the result of `SELECT {}, \
             {VERSION_COLUMN} FROM {} WHERE {VERSION_COLUMN} < '{:013}'` as gone.csv, and run \
             `tagma load gone.csv --table {name} --delete`",
            Vec::from_iter(table.key.iter().map(quoted)).join(", "),
            quoted(name),
            changes.time_ms
        )
    } else {
        format!("if any were missed, replace the contents of `{name}` with a full dump")
    };
    Some(format!(
        "the source is sending a new snapshot, which has no deletes: {remedy}"
    ))
}

/// For an update with fewer columns than the row before it, whose number `width` tracks.
pub(super) fn omitted_columns(changes: &Changes<'_>, width: &mut usize) -> Option<String> {
    let change = changes.rows.first()?;
    let (RowChange::Insert(after) | RowChange::Update { after, .. }) = change else {
        return None;
    };
    let is_narrower = after.0.len() < std::mem::replace(width, after.0.len());
    let warning = "an update omits columns that earlier rows had, so their values may be lost: \
                   unless the source has dropped them, set binlog_row_image=FULL";
    (is_narrower && matches!(change, RowChange::Update { .. })).then(|| warning.to_owned())
}

/// For the columns of a new schema that the table stores, or will.
pub(super) fn of_columns(table: &TableSchema, fields: &Fields) -> Vec<String> {
    let mut warnings = Vec::new();
    for (key, field) in fields {
        let is_read = table.add_columns || key_column(key).is_some_and(|one| table.accepts(&one));
        let warning = match field.caveat.filter(|_| is_read) {
            Some(Caveat::DefaultForNull) => {
                "an optional column has a default, which Debezium sends in place of NULL unless \
                 value.converter.replace.null.with.default=false is set"
            }
            Some(Caveat::ProducerZone) if table.timezone.is_none() => {
                "TIMESTAMP columns are written in the time zone of Canal or TiCDC, and read in the \
                 cluster's: give the table the producer's `timezone`"
            }
            _ => continue,
        };
        warnings.push(warning.to_owned());
    }
    warnings
}
