//! When deleting the rows that a source lacks needs a confirmation.

/// A deletion is unusual if it exceeds this percentage of the rows...
pub const USUAL_DELETION_PERCENT: u64 = 10;

/// ...and this number, or if it leaves no row.
const FEW_ROWS: u64 = 5;

/// Whether deleting `deletions` of `rows` rows needs a confirmation.
pub fn is_unusual_deletion(deletions: u64, rows: u64) -> bool {
    let is_large = deletions > FEW_ROWS && deletions * 100 > rows * USUAL_DELETION_PERCENT;
    is_large || (deletions > 0 && deletions == rows)
}

/// Whether a table's replacement is held. A row may be missing only because it was `rejected`.
pub fn holds_replacement(deletions: u64, rows: u64, rejected: u64) -> bool {
    is_unusual_deletion(deletions, rows) || (deletions > 0 && rejected > 0)
}
