//! The key of a list of balances, which uploads and imports propose alike.

use tagma_core::schema::{ColumnType, NextFile, TableKind};

use super::next_file::{FileShape, NextFileProposal, propose_next_file};

/// What ends the name of a card or account number.
const NUMBER_ENDINGS: [&str; 4] = ["号", "_no", "_id", "number"];
/// The number of rows from which a column is not unique by chance.
const UNIQUE_ROWS_MIN: u64 = 20;

/// As [`propose_next_file`], and also finds the key of a list of balances. `rows` is the number of
/// rows whose distinct values were counted.
pub fn propose_next_file_for_rows(shape: &FileShape<'_>, rows: u64) -> NextFileProposal {
    with_card_number(shape, rows).unwrap_or_else(|| propose_next_file(shape))
}

/// A card or account number is never detected as a key, because a till repeats it. It is one in a
/// list of current balances, which would otherwise count as a range of dates.
fn with_card_number(shape: &FileShape<'_>, rows: u64) -> Option<NextFileProposal> {
    if !shape.key.is_empty() || !shape.has_time || shape.kind == TableKind::Attributes {
        return None;
    }
    let number = shape.columns.iter().find(|column| {
        let name = column.name.as_str();
        NUMBER_ENDINGS.iter().any(|ending| name.ends_with(ending))
            && matches!(column.column_type, ColumnType::Text | ColumnType::Int)
            && column.distinct == rows
            && rows >= UNIQUE_ROWS_MIN
    })?;
    let proposed = propose_next_file(&FileShape {
        key: std::slice::from_ref(&number.name),
        ..*shape
    });
    (proposed.next_file == NextFile::Complete).then_some(proposed)
}
