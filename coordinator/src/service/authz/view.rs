//! The definitions that one caller may see.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, Message,
    access::{Label, Permission},
    business_event::EventView,
    catalog::{Catalog, DataObject, Lineage},
    message,
    schema::{Name, OutcomeFilter, Sensitivity, ViewDefinition},
    sql_summary::SqlSummary,
};

use super::lineage_cache::{Labels, LineageCache};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        context::{INDEX_PATIENCE, check_readable},
    },
};

/// One state of the catalog, with and without what is hidden from a caller.
pub(in crate::service) struct View {
    visible: Arc<Catalog>,
    whole: Arc<Catalog>,
    hidden: Arc<BTreeSet<DataObject>>,
}

/// Everything that is hidden from callers with one label limit.
pub(super) struct Hidden {
    objects: Arc<BTreeSet<DataObject>>,
    saved_views: Vec<Name>,
    outcomes: Option<Arc<OutcomeFilter>>,
}

impl Hidden {
    pub(super) fn of(catalog: &Catalog, labels: &Labels, limit: Label) -> Self {
        let Labels { lineage, outcomes } = labels;
        let objects = lineage.above(limit);
        let is_hidden = |saved: &&ViewDefinition| match saved.sql() {
            Some(sql) => {
                let sql = lineage.summaries().of(sql);
                may_name_any(&sql, &objects)
                    || !outcomes.named_by_sql(catalog, &sql).is_within(limit)
            }
            None => saved
                .expressions_in(&catalog.event_scope(catalog.applied))
                .iter()
                .any(|(_, expr)| {
                    let named = outcomes.named_by(catalog, expr);
                    !lineage.label_of(expr).join(named).is_within(limit)
                }),
        };
        let saved_views = catalog.views.values().filter(is_hidden);
        Self {
            saved_views: saved_views.map(|saved| saved.name.clone()).collect(),
            outcomes: outcomes.filter(limit).map(Arc::new),
            objects: Arc::new(objects),
        }
    }
}

/// Whether SQL refers to one of these tags, tables or columns, or cannot be analyzed.
fn may_name_any(sql: &SqlSummary, objects: &BTreeSet<DataObject>) -> bool {
    let reads = |name: &Name| {
        let mut events = sql
            .tables
            .iter()
            .map(|one| EventView::split(one.as_str()).0);
        sql.tables.contains(name) || events.any(|event| event == name.as_str())
    };
    let is_named = |object: &DataObject| match object {
        DataObject::Tag(name) => sql.names_tag(name),
        DataObject::Table(name) => reads(name),
        DataObject::Column(table, name) => reads(table) && sql.columns.contains(name),
        _ => false,
    };
    sql.is_unknown || objects.iter().any(is_named)
}

impl View {
    /// The view of `whole` without what is `hidden`.
    pub(super) fn without(whole: Arc<Catalog>, hidden: &Hidden) -> Self {
        let mut view = Self::hiding(whole, Arc::clone(&hidden.objects));
        for name in &hidden.saved_views {
            Arc::make_mut(&mut view.visible).views.remove(name);
        }
        if let Some(filter) = &hidden.outcomes {
            Arc::make_mut(&mut view.visible).filter_outcomes(filter);
        }
        view
    }

    /// A view that hides these objects.
    pub(in crate::service) fn hiding(
        whole: Arc<Catalog>,
        hidden: Arc<BTreeSet<DataObject>>,
    ) -> Self {
        let visible = if hidden.is_empty() {
            Arc::clone(&whole)
        } else {
            Arc::new(whole.hiding(&hidden))
        };
        Self {
            visible,
            whole,
            hidden,
        }
    }

    /// The catalog against which the caller's names are resolved.
    pub(in crate::service) fn visible(&self) -> &Arc<Catalog> {
        &self.visible
    }

    /// The whole catalog. Nothing from it may reach the caller.
    pub(in crate::service) fn whole(&self) -> &Arc<Catalog> {
        &self.whole
    }

    pub(in crate::service) fn hides_anything(&self) -> bool {
        !self.hidden.is_empty()
    }

    pub(in crate::service) fn hides(&self, object: &DataObject) -> bool {
        self.hidden.contains(object)
    }

    /// The tables that are hidden or have a hidden column.
    pub(in crate::service) fn partly_hidden_tables(&self) -> BTreeSet<&Name> {
        let tables = self.hidden.iter().filter_map(|object| match object {
            DataObject::Table(table) | DataObject::Column(table, _) => Some(table),
            _ => None,
        });
        tables.collect()
    }

    /// Checks that the caller sees all of a business event, so that a change drops nothing unseen.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) fn require_whole_event(&self, name: &Name) -> Result<()> {
        let now = self.whole.applied;
        let whole = self.whole.business_event_at(name.as_str(), now);
        let is_hidden = self.hides(&DataObject::Table(name.clone()));
        if !is_hidden && whole == self.visible.business_event_at(name.as_str(), now) {
            return Ok(());
        }
        let message = message!(
            "admin_only",
            "you may not change business event `{name}`: ask an admin to change it",
            name,
            kind = "business_event"
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }

    /// Rejects a hidden definition as the catalog rejects a missing one.
    ///
    /// # Errors
    /// NotFound.
    pub(super) fn require_visible(&self, object: &DataObject) -> Result<()> {
        if !self.hides(object) {
            return Ok(());
        }
        let message = Message::new(
            format!("{} does not exist", described(object)),
            unknown(object),
        );
        Err(Error::new(ErrorKind::NotFound, message))
    }

    /// The error of a deletion, without the names of hidden definitions that prevent it.
    pub(in crate::service) fn redacted(&self, error: Error) -> Error {
        let message = error.to_string();
        let words = message.split(|char: char| !char.is_alphanumeric() && char != '_');
        let mut names = words.filter_map(|word| Name::new(word).ok());
        let kinds = [
            DataObject::Tag,
            DataObject::Segment,
            DataObject::Template,
            DataObject::Table,
            DataObject::stored_metric,
        ];
        let is_hidden = |name: Name| kinds.iter().any(|kind| self.hides(&kind(name.clone())));
        if error.kind() != ErrorKind::Conflict || !names.any(is_hidden) {
            return error;
        }
        let message = message!(
            "used_by_hidden",
            "other definitions use it: ask an admin to delete it"
        );
        Error::new(ErrorKind::Conflict, message)
    }
}

/// The diagnostic of a hidden object, which must not differ from that of a missing one.
fn unknown(object: &DataObject) -> Diagnostic {
    let (kind, name) = match object {
        DataObject::Rows(name) | DataObject::Table(name) => ("table", name),
        DataObject::Column(_, name) => ("column", name),
        DataObject::Tag(name) => ("tag", name),
        DataObject::Segment(name) => ("segment", name),
        DataObject::List(name) => ("list", name),
        DataObject::Template(name) => ("template", name),
        DataObject::Metric(metric) => ("metric", &metric.name),
    };
    Diagnostic::unknown(kind, name, None::<&str>)
}

/// An object as messages name it.
pub(super) fn described(object: &DataObject) -> String {
    match object {
        DataObject::Rows(name) | DataObject::Table(name) => format!("table `{name}`"),
        DataObject::Column(table, name) => format!("column `{name}` of table `{table}`"),
        DataObject::Tag(name) => format!("tag `{name}`"),
        DataObject::Segment(name) => format!("segment `{name}`"),
        DataObject::List(name) => format!("list `{name}`"),
        DataObject::Template(name) => format!("template `{name}`"),
        DataObject::Metric(metric) => format!("metric `{metric}`"),
    }
}

impl Context {
    /// The current catalog as the caller sees it.
    pub(in crate::service) async fn view(&self) -> Arc<View> {
        let (catalog, limit) = (self.catalog(), self.caller.label_limit());
        if limit == Label::HIGHEST {
            return Arc::new(View::hiding(catalog, Arc::default()));
        }
        self.state::<LineageCache>()
            .view(self, catalog, limit)
            .await
    }

    /// The view that hides only what is derived from raw identifiers, if the audit log must record
    /// that this caller sees such data.
    pub(in crate::service) async fn view_without_identifiers(
        &self,
        of: &View,
    ) -> Option<Arc<View>> {
        let mut tables = of.whole.tables.values().filter_map(|table| table.current());
        let can_reveal = self.access.is_some() && self.caller.allows(Permission::Reveal);
        if !can_reveal || !tables.any(|table| table.keep_ids) {
            return None;
        }
        let (catalog, limit) = (Arc::clone(&of.whole), Label::of(Sensitivity::Restricted));
        Some(
            self.state::<LineageCache>()
                .view(self, catalog, limit)
                .await,
        )
    }

    /// The current catalog for listing definitions to the caller.
    pub(in crate::service) async fn listed_catalog(&self) -> Arc<Catalog> {
        let mut catalog = Arc::clone(self.view().await.visible());
        if !self.caller.sees_statistics() {
            Arc::make_mut(&mut catalog).clear_statistics();
        }
        catalog
    }

    /// The caller's catalog, and the index to read definitions at: `index`, or else the newest.
    ///
    /// # Errors
    /// Expired; Unavailable without contact to a leader, or if the index is not served in time.
    pub(in crate::service) async fn defined_at(
        &self,
        index: Option<LogIndex>,
    ) -> Result<(Arc<Catalog>, LogIndex)> {
        if let Some(index) = index {
            self.served_at(index, INDEX_PATIENCE).await?;
        }
        self.in_touch()?;
        let catalog = self.listed_catalog().await;
        let index = index.unwrap_or(catalog.applied);
        check_readable(&catalog, index)?;
        Ok((catalog, index))
    }

    /// The lineage of a whole catalog. It is cached for all callers, so never pass a caller's view.
    pub(in crate::service) async fn lineage_of(&self, catalog: &Catalog) -> Arc<Lineage> {
        self.labels_of(catalog).await.lineage
    }

    pub(super) async fn labels_of(&self, catalog: &Catalog) -> Labels {
        self.state::<LineageCache>().labels(self, catalog).await
    }
}

#[cfg(test)]
mod tests {
    use tagma_sql::analyse::summarize;

    use super::*;

    #[test]
    fn saved_sql_is_hidden_if_it_names_something_hidden_or_cannot_be_analyzed() {
        let name = |text| Name::new(text).unwrap();
        let hidden = BTreeSet::from([
            DataObject::Tag(name("income")),
            DataObject::Table(name("diagnoses")),
            DataObject::Column(name("orders"), name("card")),
        ]);
        for (sql, is_hidden) in [
            ("SELECT avg(p.Income) FROM people p", true),
            ("SELECT 1 FROM public.diagnoses", true),
            ("SELECT 1 FROM orders JOIN banks USING (card)", true),
            ("SET dialect = mysql; SELECT `card` FROM `orders`", true),
            ("SELECT 'open", true),
            ("SELECT sum(amount) AS income FROM orders", false),
            ("SELECT 1 FROM orders WHERE paid_by = 'card'", false),
            ("SELECT * FROM people -- without diagnoses", false),
        ] {
            assert_eq!(may_name_any(&summarize(sql), &hidden), is_hidden, "{sql}");
        }
    }
}
