//! Which stored rows of a table are cancelled, according to the statuses of its business events.

use super::{
    definition::StatusClass,
    expression::{is_not_true, parse_expression},
    typed_source::TypedSource,
};
use crate::{LogIndex, catalog::Catalog, schema::Name, segment::Scalar};

/// The condition that a row of `table` is cancelled or refunded: a source says so, and no other
/// source still counts or awaits it. `None`: no source has such a status in the table's columns.
///
/// `expected` are a reader's own conditions on the row. One that reads the status exempts the rows
/// for which it holds, so that a reader who asks for cancelled rows gets them.
pub fn cancellation(
    catalog: &Catalog,
    index: LogIndex,
    table: &Name,
    expected: &[&str],
) -> Option<Scalar> {
    let scope = catalog.event_scope(index);
    let events = catalog.business_events_at(index).into_iter();
    let sources = events.flat_map(|event| &event.sources);
    let mut ended = Vec::new();
    let mut exempt = Vec::new();
    let mut status_columns = Vec::new();
    for source in sources.filter(|source| source.table == *table) {
        let Ok(typed) = TypedSource::new(source, &scope) else {
            continue;
        };
        let Some(status) = &typed.status else {
            continue;
        };
        let mut read = status.value.scalar.columns();
        status_columns.extend(read.iter().map(|column| column.name.clone()));
        read.extend(typed.filter.iter().flat_map(Scalar::columns));
        // The columns of lookups are not in the row.
        if read.iter().any(|column| column.table.is_some()) {
            continue;
        }
        let selected = |classes: &[StatusClass]| {
            let is_listed = status.listed.iter().any(|one| classes.contains(&one.1));
            let tests = typed.filter.iter().cloned().chain([status.is_in(classes)]);
            is_listed.then(|| Scalar::And(tests.collect()))
        };
        ended.extend(selected(&[StatusClass::Cancelled, StatusClass::Refunded]));
        exempt.extend(selected(&[StatusClass::Counted, StatusClass::Pending]));
    }
    if ended.is_empty() {
        return None;
    }
    for condition in expected.iter().flat_map(|text| parse_expression(text)) {
        let columns = condition.columns();
        if columns.iter().any(|one| status_columns.contains(&one.name)) {
            exempt.push(condition);
        }
    }
    let mut tests = vec![Scalar::Or(ended)];
    tests.extend(exempt.iter().map(is_not_true));
    Some(Scalar::And(tests).normalize())
}
