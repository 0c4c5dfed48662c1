//! Copies backfilled daily figures from the cluster that computed them into another one.

use tagma_core::{
    catalog::{Expected, ObjectChange, RecordAction, RecordChange, codec},
    schema::Name,
    segment::print,
};

use super::{
    daily_figures::{DayFigures, day_of, record_key},
    trends::{DAYS_MAX, read_figures, segment_digest},
};
use crate::{Host, Result, Snapshot};

/// Gives `to` the backfilled days of `from` for which it has no figures. Both must be leaders, and
/// have the same business events. Repeating it completes an interrupted copy.
///
/// # Errors
/// Those of reading and of storing the figures.
#[tagma_macros::boxed]
pub async fn copy_backfilled_trends(from: &dyn Host, to: &dyn Host) -> Result<()> {
    let source = from.leader_snapshot(None).await?;
    let target = to.leader_snapshot(None).await?;
    let today = day_of(to.now(), target.cluster_zone())?;
    for day in (today + 1 - DAYS_MAX)..today {
        let key = record_key(day);
        let Some(record) = source.catalog().records.get(&key) else {
            continue;
        };
        if target.catalog().records.contains_key(&key) {
            continue;
        }
        let stored = Vec::from_iter(record.objects.iter().cloned());
        let mut objects = Vec::new();
        for object in &stored {
            let mut figures = read_figures(from, object).await?;
            if figures.backfilled {
                adapt(&mut figures, &*source, &*target);
                objects.push(to.put(&codec::encode(&figures)).await?);
            }
        }
        if objects.is_empty() {
            continue;
        }
        let change = RecordChange {
            key,
            expected: Expected::Absent,
            action: RecordAction::Put {
                body: Some(record.body.to_string()),
                objects: ObjectChange::Replace(objects),
            },
        };
        to.change_records(vec![change]).await?;
    }
    Ok(())
}

/// Replaces what only the source can interpret: the numbers of tag versions, and the log indexes of
/// business events in a segment's digest, which would mark the segment as redefined.
fn adapt(day: &mut DayFigures, source: &dyn Snapshot, target: &dyn Snapshot) {
    for (name, figures) in &mut day.figures {
        figures.version = 0;
        if figures.definition == segment_digest(source, name)
            && segment_text(source, name) == segment_text(target, name)
        {
            figures.definition = segment_digest(target, name);
        }
    }
}

fn segment_text(point: &dyn Snapshot, name: &Name) -> Option<String> {
    let saved = point.catalog().segment_at(name.as_str(), point.index());
    saved.map(|saved| print(&saved.expr))
}
