//! Which stored rows of a table are cancelled, according to the statuses of its business events.

use super::{
    definition::StatusClass,
    expression::{is_not_true, parse_expression},
    typed_source::{TypedSource, TypedStatuses},
};
use crate::{
    LogIndex,
    catalog::Catalog,
    schema::Name,
    segment::{CompareOp, Literal, Scalar},
};

const ENDED: [StatusClass; 2] = [StatusClass::Cancelled, StatusClass::Refunded];

/// Whether a condition asks for a cancelled or refunded status by name. One that only fails to
/// exclude it, such as `status <> 'draft'`, does not.
fn names_ended(condition: &Scalar, status: &TypedStatuses) -> bool {
    let own = &status.value.scalar;
    let names = |value: &Scalar, literal: &Literal| {
        let columns = value.columns();
        let is_read = |name: &Name| columns.iter().any(|column| column.name == *name);
        let mut listed = status.listed.iter();
        own.columns().iter().any(|column| is_read(&column.name))
            && listed.any(|(listed, class)| listed == literal && ENDED.contains(class))
    };
    match condition {
        _ if condition == own => names(own, &Literal::Bool(true)),
        Scalar::Not(inner) => **inner == *own && names(own, &Literal::Bool(false)),
        Scalar::And(all) | Scalar::Or(all) => all.iter().any(|one| names_ended(one, status)),
        Scalar::In {
            value,
            list,
            negated: false,
        } => list.iter().any(|literal| names(value, literal)),
        Scalar::IsNull {
            value,
            negated: false,
        } => names(value, &Literal::Null),
        Scalar::Compare {
            op: CompareOp::Eq,
            left,
            right,
        } => match (&**left, &**right) {
            (value, Scalar::Literal(literal)) | (Scalar::Literal(literal), value) => {
                names(value, literal)
            }
            _ => false,
        },
        _ => false,
    }
}

/// The condition that a row of `table` is cancelled or refunded: a source says so, and no other
/// source still counts or awaits it. `None`: no source has such a status in the table's columns.
///
/// `expected` are a reader's own conditions on the row. One that names a cancelled or refunded
/// status exempts the rows for which it holds, so that a reader who asks for them gets them.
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
    let expected = Vec::from_iter(expected.iter().flat_map(|text| parse_expression(text)));
    for source in sources.filter(|source| source.table == *table) {
        let Ok(typed) = TypedSource::new(source, &scope) else {
            continue;
        };
        let Some(status) = &typed.status else {
            continue;
        };
        let mut read = status.value.scalar.columns();
        read.extend(typed.filter.iter().flat_map(Scalar::columns));
        // A stored row does not have the columns of lookups, so such a source cannot be tested.
        if read.iter().any(|column| column.table.is_some()) {
            continue;
        }
        let selected = |classes: &[StatusClass]| {
            let is_listed = status.listed.iter().any(|one| classes.contains(&one.1));
            let tests = typed.filter.iter().cloned().chain([status.is_in(classes)]);
            is_listed.then(|| Scalar::And(tests.collect()))
        };
        ended.extend(selected(&ENDED));
        exempt.extend(selected(&[StatusClass::Counted, StatusClass::Pending]));
        exempt.extend(
            expected
                .iter()
                .filter(|one| names_ended(one, status))
                .cloned(),
        );
    }
    if ended.is_empty() {
        return None;
    }
    let mut tests = vec![Scalar::Or(ended)];
    tests.extend(exempt.iter().map(is_not_true));
    Some(Scalar::And(tests).normalize())
}
