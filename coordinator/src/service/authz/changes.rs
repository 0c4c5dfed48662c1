//! Which definitions a caller may change: visible ones that no row scope depends on.
//! `ownership` adds the rules for callers who have a row scope themselves.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, DataObject, DefinitionKind},
    message,
    schema::TagDefinition,
    segment::{ExpressionInput, bind, parse, print},
};

use super::view::{View, described};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::CatalogScope,
    service::Context,
};

impl Context {
    /// Validates a row scope, and returns its canonical text.
    ///
    /// # Errors
    /// Invalid if it is not a segment expression over existing definitions.
    pub(crate) async fn check_scope(&self, expression: &str) -> Result<String> {
        let invalid = |problem: Message| {
            Error::new(
                ErrorKind::Invalid,
                message!(
                    "invalid_scope_expression",
                    "invalid row scope: {problem}",
                    problem
                ),
            )
        };
        let expr = ExpressionInput::Text(expression.to_owned()).read();
        let expr = expr.map_err(|error| invalid(error.to_message()))?;
        let (view, zone) = (self.view().await, self.cluster()?.zone);
        let names = CatalogScope::new(view.visible(), view.visible().applied, &zone);
        let bound = bind(&expr, &names, AsOf(now_micros()), &zone);
        bound.map_err(|error| invalid(error.to_message()))?;
        Ok(print(&expr))
    }

    /// Checks that the caller may change or delete a definition, and returns the caller's view.
    ///
    /// # Errors
    /// NotFound if it is hidden; PermissionDenied as [`Context::protect_readers`], or if it is a
    /// tag that requires `define`.
    pub(in crate::service) async fn authorize_change(
        &self,
        object: DataObject,
    ) -> Result<Arc<View>> {
        let view = self.view().await;
        view.require_visible(&object)?;
        if let DataObject::Tag(name) = &object {
            self.authorize_tags(view.visible(), [name])?;
        }
        self.protect_readers(&view, object).await?;
        Ok(view)
    }

    /// Checks that the caller may create, change or delete an object, even a hidden one. A new
    /// object can have readers too, which still name a deleted one.
    ///
    /// # Errors
    /// PermissionDenied if a row scope depends on it. With a row scope, also if it is not the
    /// caller's own, or if something reads it outside that scope.
    pub(in crate::service) async fn protect_readers(
        &self,
        view: &View,
        object: DataObject,
    ) -> Result<()> {
        self.protect_scopes(view, std::slice::from_ref(&object))
            .await?;
        self.protect_shared(view, &object).await
    }

    /// Checks that the caller may submit these documents, to plan or to apply them.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) fn authorize_documents(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        prunes: bool,
    ) -> Result<()> {
        self.require_permissions(view, documents, prunes)?;
        if prunes && view.hides_anything() {
            return Err(denied(
                "pruning requires the clearance to see every definition".into(),
            ));
        }
        let tags = documents.tags.iter().map(|tag| tag.name.clone());
        let segments = documents.segments.iter().map(|one| one.name.clone());
        let templates = documents.templates.iter().map(|one| one.name.clone());
        let metrics = documents.metrics.iter().map(|one| one.name.clone());
        let mut objects = tags
            .map(DataObject::Tag)
            .chain(segments.map(DataObject::Segment))
            .chain(metrics.map(DataObject::stored_metric))
            .chain(templates.map(DataObject::Template));
        if let Some(object) = objects.find(|object| view.hides(object)) {
            let object = described(&object);
            return Err(denied(message!(
                "name_not_allowed",
                "you may not define {object}: use another name",
                object
            )));
        }
        for event in &documents.business_events {
            view.require_whole_event(&event.name)?;
        }
        let hidden = view.partly_hidden_tables();
        match documents
            .tables
            .iter()
            .find(|new| hidden.contains(&new.name))
        {
            Some(table) => Err(denied(message!(
                "admin_only",
                "you may not define table `{name}`: ask an admin to change it",
                name = table.name,
                kind = "table"
            ))),
            None => Ok(()),
        }
    }

    fn require_permissions(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        prunes: bool,
    ) -> Result<()> {
        let is_edit = !documents.revisions.is_empty();
        let mut tags = documents.tags.iter();
        let needs_define = !documents.identifiers.is_empty()
            || !documents.tables.is_empty()
            || !documents.templates.is_empty()
            || documents.has_events_or_metrics()
            || tags.any(|tag| !is_edit || tag.is_written_in_sql());
        if prunes || needs_define {
            self.caller.require(Permission::Define)?;
        }
        let mut tags = documents.tags.iter();
        if !self.caller.allows(Permission::Define)
            && let Some(tag) = tags.find(|tag| raises_column(view.visible(), tag))
        {
            return Err(denied(message!(
                "tag_raises_column",
                "the sensitivity of tag `{tag}` would also hide the column that it copies, which \
                 requires the permission `define`: omit it, or ask an admin to raise the column",
                tag = tag.name
            )));
        }
        if !documents.tags.is_empty() {
            // A new tag never replaces one: the catalog rejects it if its name is in use.
            let edits = documents.revisions.iter();
            let replaced = edits.filter(|(edited, revision)| {
                edited.kind == DefinitionKind::Tag && *revision != LogIndex::ZERO
            });
            self.authorize_tags(view.visible(), replaced.map(|(edited, _)| &edited.name))?;
        }
        if prunes || !documents.segments.is_empty() || !documents.views.is_empty() {
            self.caller.require(Permission::DefineSegments)?;
        }
        if documents.views.iter().any(|saved| saved.sql().is_some()) {
            self.caller.require(Permission::Sql)?;
        }
        Ok(())
    }

    /// As [`Context::protect_readers`], for everything that documents change.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) async fn protect_readers_from(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        self.protect_scopes(view, &changed(view.whole(), documents))
            .await?;
        self.protect_shared_from(view, documents).await
    }

    /// Rejects a change of what a row scope depends on, unless the caller has `manage_access`.
    async fn protect_scopes(&self, view: &View, changed: &[DataObject]) -> Result<()> {
        let scopes: BTreeSet<&str> = view.whole().accounts.scopes().collect();
        if scopes.is_empty() || self.caller.allows(Permission::ManageAccess) {
            return Ok(());
        }
        let lineage = self.lineage_of(view.whole()).await;
        for scope in scopes.into_iter().filter_map(|scope| parse(scope).ok()) {
            let inputs = lineage.upstream(&scope);
            if let Some(object) = changed.iter().find(|object| inputs.contains(object)) {
                let object = described(object);
                return Err(denied(message!(
                    "used_by_row_scope",
                    "a row scope depends on {object}, so only an admin may change it",
                    object
                )));
            }
        }
        Ok(())
    }
}

/// The tags, segments, business events and metrics that documents add, change or remove.
fn changed(catalog: &Catalog, documents: &ApplyDocuments) -> Vec<DataObject> {
    let now = catalog.applied;
    let tags = documents.tags.iter();
    let tags = tags.filter(|new| catalog.tag_at(new.name.as_str(), now) != Some(new));
    let segments = documents.segments.iter();
    let segments = segments.filter(|new| catalog.segment_at(new.name.as_str(), now) != Some(new));
    let events = documents.business_events.iter().filter(|new| {
        let old = catalog.business_event_at(new.name.as_str(), now);
        old.is_none_or(|old| old.sources != new.sources)
    });
    let metrics = documents.metrics.iter();
    let metrics = metrics.filter(|new| catalog.metric_at(new.name.as_str(), now) != Some(new));
    let removed = documents.removed.iter().filter_map(|gone| match gone.kind {
        DefinitionKind::Tag => Some(DataObject::Tag(gone.name.clone())),
        DefinitionKind::Segment => Some(DataObject::Segment(gone.name.clone())),
        DefinitionKind::BusinessEvent => Some(DataObject::Table(gone.name.clone())),
        DefinitionKind::Metric => Some(DataObject::stored_metric(gone.name.clone())),
        DefinitionKind::Table | DefinitionKind::Template | DefinitionKind::View => None,
    });
    tags.map(|tag| DataObject::Tag(tag.name.clone()))
        .chain(segments.map(|segment| DataObject::Segment(segment.name.clone())))
        .chain(events.map(|event| DataObject::Table(event.name.clone())))
        .chain(metrics.map(|metric| DataObject::stored_metric(metric.name.clone())))
        .chain(removed)
        .collect()
}

/// Whether a tag newly raises the sensitivity of the column that it copies above the level that the
/// column's table declares.
fn raises_column(catalog: &Catalog, tag: &TagDefinition) -> bool {
    let Some(source) = &tag.source else {
        return false;
    };
    let table = catalog.table_at(source.table.as_str(), catalog.applied);
    let declared = table.and_then(|table| table.declared_sensitivity(&source.column));
    let old = catalog.tag_at(tag.name.as_str(), catalog.applied);
    let old = old.filter(|old| old.source == tag.source);
    let level = declared.max(old.map(|old| old.sensitivity));
    level < Some(tag.sensitivity) && !catalog.columns_raised_by(tag).is_empty()
}

fn denied(message: Message) -> Error {
    Error::new(ErrorKind::PermissionDenied, message)
}
