//! What a run reports about its backfills, and the business events and columns that its tags read.

use std::collections::BTreeSet;

use tagma_core::{
    Message, ToMessage, message,
    schema::{ColumnType, Name, TagKind},
    time::print_date,
};

use super::{PublishedVersion, TagService};
use crate::service::{
    Context,
    read::{event_notices::event_warnings, point::ReadPoint},
};

impl TagService {
    /// The warnings about the business events and widened columns that the tags of one run's
    /// `versions` read.
    pub(crate) async fn run_warnings(&self, versions: &[PublishedVersion]) -> Vec<Message> {
        let Some(first) = versions.first() else {
            return Vec::new();
        };
        let view = self.context.view().await;
        let index = first.published.source_index;
        let at = (index, first.published.as_of);
        let point = ReadPoint::at(&self.context, &view, at, view.whole().zone_at(index));
        let tags = Vec::from_iter(
            versions
                .iter()
                .map(|one| one.published.definition.name.clone()),
        );
        let events = event_warnings(&self.context, &point, &BTreeSet::new(), &tags).await;
        let was_run = |tag: &Name, _: &Name, _: &Name| tags.contains(tag);
        let rounding = rounding_warnings(&self.context, &was_run).await;
        events
            .iter()
            .map(ToMessage::to_message)
            .chain(rounding)
            .chain(backfill_notice(versions))
            .collect()
    }
}

/// Says how many of one run's `versions` have not become current.
fn backfill_notice(versions: &[PublishedVersion]) -> Option<Message> {
    let mut published = versions.iter().map(|one| &one.published);
    let count = published.clone().filter(|one| one.is_backfill()).count();
    let day = published.find(|one| one.is_backfill())?.past_day?.day;
    Some(message!(
        "run_is_backfill",
        "tags that keep the values of a later day: {count}. Read the new ones with --as-of {day}",
        count,
        day = print_date(day.date)
    ))
}

/// Selects by the names of a tag, a table and a column.
type ColumnReadFilter<'a> = dyn Fn(&Name, &Name, &Name) -> bool + Sync + 'a;

/// A warning for each tag that has fewer decimal places than one of its columns has gained since
/// the tag was defined.
pub(in crate::service) async fn rounding_warnings(
    context: &Context,
    is_meant: &ColumnReadFilter<'_>,
) -> Vec<Message> {
    let view = context.view().await;
    let lineage = context.lineage_of(view.whole()).await;
    let catalog = view.visible();
    let mut warnings = Vec::new();
    for state in catalog.tags.values() {
        let Some((defined, Some(tag))) = state.definitions.iter().next_back() else {
            continue;
        };
        let own_scale = match tag.kind {
            TagKind::Int => 0,
            TagKind::Decimal { scale, .. } => scale,
            _ => continue,
        };
        let sql = lineage.summaries().of_tag(tag);
        let tables = sql
            .tables
            .iter()
            .filter_map(|name| catalog.tables.get(name)?.current());
        for table in tables {
            let earlier = catalog.table_at(table.name.as_str(), defined);
            for column in sql
                .selected_columns
                .iter()
                .filter_map(|name| table.column(name.as_str()))
            {
                let before = earlier.and_then(|earlier| earlier.column(column.name.as_str()));
                if let ColumnType::Decimal { scale, .. } = column.column_type
                    && own_scale < scale
                    && before.is_some_and(|before| before.column_type != column.column_type)
                    && is_meant(&tag.name, &table.name, &column.name)
                {
                    warnings.push(message!(
                        "tag_rounds_column",
                        "tag `{tag}` is {kind}, so it may round the new values of `{column}` or \
                         fail: create it again with {scale} decimal places",
                        tag = tag.name,
                        kind = tag.kind,
                        column = column.name,
                        scale
                    ));
                }
            }
        }
    }
    warnings
}
