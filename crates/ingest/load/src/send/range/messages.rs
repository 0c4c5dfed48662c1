//! The sentences that say what an export changes, or why it is held.

use std::path::Path;

use tagma_client::thousands;
use tagma_core::{Message, message};
use tagma_proto::pb::ingest::v1::RangeChange;

/// The change of the `earlier` exports and the `next` one, none of which is held.
pub(in crate::send) fn combined(
    earlier: Option<RangeChange>,
    mut next: RangeChange,
) -> RangeChange {
    if let Some(earlier) = earlier {
        next.ranges.splice(0..0, earlier.ranges);
        next.total += earlier.total;
        next.deleted += earlier.deleted;
        next.added += earlier.added;
    }
    let [total, added, deleted] = [next.total, next.added, next.deleted].map(thousands);
    let message = match replaced_rows(&next) {
        None => message!(
            "range_without_dates",
            "no row has a date, so nothing is replaced"
        ),
        Some(rows) => message!(
            "range_replaced",
            "replaces {rows}: adds {added}, and deletes {deleted} of {total}",
            rows,
            added,
            deleted,
            total
        ),
    };
    next.held.clear();
    with_message(next, message)
}

/// A held change of the server, with a message that names `file` and the counts.
pub(super) fn held(change: RangeChange, file: &Path) -> RangeChange {
    let detail = tagma_proto::diagnostic_from_wire(change.detail.clone().unwrap_or_default());
    let reason = Message::new(change.message.clone(), detail);
    let file = file.display();
    let [total, added, deleted] = [change.total, change.added, change.deleted].map(thousands);
    let message = match replaced_rows(&change) {
        None => message!(
            "changes_held",
            "`{file}` was not loaded: {reason}. It would overwrite {total} rows",
            file,
            reason,
            total
        ),
        Some(rows) => message!(
            "range_held",
            "`{file}` was not loaded: {reason}. To replace {rows}, it would add {added}, and \
             delete {deleted} of {total}",
            file,
            reason,
            rows,
            added,
            deleted,
            total
        ),
    };
    with_message(change, message)
}

/// Names the stored rows that a change replaces. `None` if it has neither dates nor orders.
fn replaced_rows(change: &RangeChange) -> Option<Message> {
    if !change.parent.is_empty() {
        return Some(message!(
            "range_of_parents",
            "the rows of the parents that it names in `{parent}`",
            parent = change.parent.as_str()
        ));
    }
    let first = change.ranges.iter().map(|range| &range.first_day).min()?;
    let last = change.ranges.iter().map(|range| &range.last_day).max()?;
    Some(message!(
        "range_of_dates",
        "the rows from {first} to {last}",
        first,
        last
    ))
}

fn with_message(change: RangeChange, message: Message) -> RangeChange {
    RangeChange {
        detail: tagma_proto::message_detail(&message),
        message: message.text,
        ..change
    }
}
