//! Classifies the well-known statuses that arrive after an event was defined.

use std::collections::BTreeSet;

use tagma_core::{
    business_event::{BusinessEvent, EventKind, EventSource, Refunds, StatusClass},
    schema::Name,
    segment::Scalar,
};

use super::{concepts::activity_class, host::VALUES_MAX, statuses::suggested_class};

/// The column of a source's own table that is by itself its status.
pub fn status_column(source: &EventSource) -> Option<&Name> {
    let Scalar::Column(column) = &source.status.as_ref()?.value else {
        return None;
    };
    let is_own = column
        .table
        .as_ref()
        .is_none_or(|name| *name == source.table);
    is_own.then_some(&column.name)
}

/// The class that a proposal would give a status. In an event of kind `other`, words have no usual
/// meaning.
fn usual_class(kind: EventKind, value: &str, is_refund_table: bool) -> Option<StatusClass> {
    match kind {
        EventKind::Other => None,
        _ if is_refund_table => suggested_class(value, true),
        EventKind::Purchase => suggested_class(value, false),
        _ => activity_class(kind, value),
    }
}

/// Calls `change` with each source and table of refunds, the source's name, and whether it is the
/// latter.
fn for_each_part(event: &mut BusinessEvent, mut change: impl FnMut(&mut EventSource, &Name, bool)) {
    for source in &mut event.sources {
        let name = source.name.clone();
        change(source, &name, false);
        if let Some(Refunds::Table(refunds)) = &mut source.refunds {
            change(refunds, &name, true);
        }
    }
}

/// Classifies the well-known statuses among new rows of `table`, unless the event lists them.
/// `values` returns the distinct values of a column in those rows.
pub fn infer_statuses(
    event: &mut BusinessEvent,
    table: &Name,
    values: &dyn Fn(&Name) -> BTreeSet<String>,
) {
    let kind = event.kind;
    for_each_part(event, |part, _, is_refund_table| {
        let column = status_column(part).filter(|_| part.table == *table);
        let arrived = column.map(values).unwrap_or_default();
        let Some(statuses) = &mut part.status else {
            return;
        };
        for value in arrived {
            let status = Some(value.clone());
            if !statuses.classes.contains_key(&status)
                && statuses.classes.len() < VALUES_MAX
                && let Some(class) = usual_class(kind, &value, is_refund_table)
            {
                statuses.classes.insert(status, class);
                statuses.inferred.insert(value);
            }
        }
    });
}

/// Gives a new definition the inferred statuses of the `stored` one, unless it lists them in
/// another class. Applying an unchanged file therefore changes no figure.
pub fn keep_inferred_statuses(event: &mut BusinessEvent, stored: &BusinessEvent) {
    if event.kind != stored.kind {
        return;
    }
    for_each_part(event, |part, name, is_refund_table| {
        let mut old = stored.sources.iter().find(|source| source.name == *name);
        if is_refund_table {
            old = old.and_then(EventSource::refund_table);
        }
        let old = old.filter(|old| old.table == part.table);
        let old = old.and_then(|old| old.status.as_ref());
        let Some((new, old)) = part.status.as_mut().zip(old) else {
            return;
        };
        for value in &old.inferred {
            let status = Some(value.clone());
            if new.value == old.value
                && let Some(class) = old.classes.get(&status)
                && *new.classes.entry(status).or_insert(*class) == *class
            {
                new.inferred.insert(value.clone());
            }
        }
    });
}
