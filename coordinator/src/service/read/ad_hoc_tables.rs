//! What only ad hoc SQL sees: a table for each saved segment, and comments on tables and columns.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    Message, ToMessage,
    job::Workload,
    schema::TableSchema,
    segment::{Expr, SegmentDefinition},
    sql_text::PEOPLE,
};

use super::{global_sql::SqlSnapshot, point::ReadPoint, selections::sql_audience};
use crate::{error::Result, service::Context};

/// Words that show that a query may read a system catalog. Only such a query needs the comments,
/// and the tables of all segments.
const CATALOG_WORDS: [&str; 4] = ["information_schema", "pg_", "_description", "regclass"];

impl SqlSnapshot {
    /// A snapshot with what `sql` can refer to; with everything if `sql` is `None`.
    pub(super) fn ad_hoc(point: &ReadPoint, sql: Option<&str>) -> Self {
        let mut snapshot = Self::at(
            &point.catalog,
            (point.index, point.as_of),
            &point.cluster_zone,
        );
        snapshot.workload = Workload::AdHoc;
        snapshot.reads_guests = true;
        snapshot.is_user_sql = true;
        let metrics = point.catalog.metrics_at(point.index);
        snapshot.metrics = Some(metrics.into_iter().cloned().collect());
        snapshot.offer_identifiers(sql.unwrap_or_default());
        let plain = sql
            .map(str::to_lowercase)
            .filter(|sql| !CATALOG_WORDS.iter().any(|word| sql.contains(word)));
        if plain.is_none() {
            snapshot.add_comments(point);
        }
        for (table, segment) in segment_tables(point, plain.as_deref()) {
            snapshot.add_comment(
                table.name.to_string(),
                &segment.display,
                segment.description.as_ref(),
            );
            snapshot.views.push(table);
        }
        snapshot
    }

    /// Binds the segments that `sql` reads within the caller's row scope. Returns their warnings.
    ///
    /// # Errors
    /// Those of parsing the SQL, and of binding a segment.
    #[tagma_macros::boxed]
    pub(super) async fn bind_segments(
        &mut self,
        context: &Context,
        point: &ReadPoint,
        sql: &str,
    ) -> Result<Vec<Message>> {
        let mut warnings = Vec::new();
        if !self.views.iter().any(|view| view.columns.is_empty()) {
            return Ok(warnings);
        }
        let stop = context.sql.sql().stop_after(Duration::MAX);
        let (_, summary) = self
            .expanded(context, (sql, point.zone.as_str(), None), &stop)
            .await?;
        for (table, segment) in segment_tables(point, None) {
            if summary.may_read(table.name.as_str()) {
                let bound = point.bind_saved(&[&Expr::Segment(segment.name.clone())])?;
                let own = point.warnings(context, &bound).await;
                warnings.extend(own.iter().map(ToMessage::to_message));
                let members = sql_audience(context, point, &bound).await?;
                self.segments.push((table.name, members));
            }
        }
        Ok(warnings)
    }

    fn add_comments(&mut self, point: &ReadPoint) {
        for table in [self.tables.clone(), self.views.clone()].concat() {
            self.add_comment(table.name.to_string(), &table.labels.display, None);
            for column in &table.columns {
                let titles = table
                    .labels
                    .columns
                    .get(&column.name)
                    .cloned()
                    .unwrap_or_default();
                self.add_comment(
                    format!("{}.{}", table.name, column.name),
                    &titles,
                    table.display_names.get(&column.name),
                );
            }
        }
        let tags = point.catalog.tags.values();
        for tag in tags.filter_map(|tag| tag.definitions.at(point.index)) {
            self.add_comment(
                format!("{PEOPLE}.{}", tag.name),
                &tag.display,
                tag.description.as_ref(),
            );
        }
    }

    fn add_comment(
        &mut self,
        name: String,
        titles: &BTreeMap<String, String>,
        description: Option<&String>,
    ) {
        let mut parts = Vec::from_iter(titles.values().chain(description).map(String::as_str));
        parts.dedup();
        if !parts.is_empty() {
            self.comments.insert(name, parts.join(" / "));
        }
    }
}

/// The SQL tables of the saved segments that the caller may see; with `text`, only those that it
/// mentions. A table or view of the same name hides one.
fn segment_tables<'p>(
    point: &'p ReadPoint,
    text: Option<&str>,
) -> Vec<(TableSchema, &'p SegmentDefinition)> {
    let catalog = &point.catalog;

    let tables = catalog.segments.keys().filter_map(|name| {
        if text.is_some_and(|text| !text.contains(name.as_str())) {
            return None;
        }
        let segment = catalog.segment_at(name.as_str(), point.index)?;
        let table = TableSchema::of_segment(name)?;
        let own = table.name.as_str();
        let is_offered = text.is_none_or(|text| text.contains(own))
            && catalog.table_at(own, point.index).is_none()
            && catalog.event_view_at(own, point.index).is_none();
        is_offered.then_some((table, segment))
    });
    tables.collect()
}
