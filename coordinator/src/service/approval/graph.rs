//! The definitions and their dependencies, before and after a change.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::FutureExt;
use tagma_core::{
    access::Label,
    catalog::{
        ApplyDocuments, Catalog, ChangeKind, DataObject, DefinitionKind, DefinitionRef, Lineage,
        PlannedChange, SqlReads,
    },
    document::{TagPolicy, Violation},
    schema::TagDefinition,
};

use crate::{
    error::Result,
    service::{
        Context,
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
    },
};

/// All definitions of one catalog, including those that are hidden from the caller.
pub(in crate::service) struct DefinitionGraph {
    pub(in crate::service) catalog: Arc<Catalog>,
    pub(in crate::service) lineage: Arc<Lineage>,
}

/// The effect of documents on the definitions.
pub(in crate::service) struct Transition {
    pub(in crate::service) before: DefinitionGraph,
    pub(in crate::service) after: DefinitionGraph,
    /// The definitions that the documents add, change or remove.
    pub(in crate::service) changes: BTreeMap<DefinitionRef, PlannedChange>,
}

pub(in crate::service) fn current_tags(catalog: &Catalog) -> impl Iterator<Item = &TagDefinition> {
    catalog
        .tags
        .values()
        .filter_map(|tag| tag.definitions.current())
}

pub(in crate::service) fn tag_ref(tag: &TagDefinition) -> DefinitionRef {
    DefinitionRef::new(DefinitionKind::Tag, &tag.name)
}

/// The object of the lineage that carries a definition's label; `None` for a saved view.
pub(in crate::service) fn data_object(definition: &DefinitionRef) -> Option<DataObject> {
    let name = definition.name.clone();
    match definition.kind {
        DefinitionKind::Table | DefinitionKind::BusinessEvent => Some(DataObject::Table(name)),
        DefinitionKind::Metric => Some(DataObject::stored_metric(name)),
        DefinitionKind::Tag => Some(DataObject::Tag(name)),
        DefinitionKind::Segment => Some(DataObject::Segment(name)),
        DefinitionKind::Template => Some(DataObject::Template(name)),
        DefinitionKind::View => None,
    }
}

impl DefinitionGraph {
    pub(in crate::service) async fn of(context: &Context, catalog: &Arc<Catalog>) -> Self {
        Self {
            catalog: Arc::clone(catalog),
            lineage: context.lineage_of(catalog).await,
        }
    }

    /// The definition, if it is an existing tag.
    pub(in crate::service) fn tag(&self, definition: &DefinitionRef) -> Option<&TagDefinition> {
        let tag = self
            .catalog
            .tags
            .get(&definition.name)?
            .definitions
            .current();
        tag.filter(|_| definition.kind == DefinitionKind::Tag)
    }

    /// What a definition reads, directly or through definitions of the kinds `through`.
    pub(in crate::service) fn inputs(
        &self,
        reader: &DefinitionRef,
        through: &[DefinitionKind],
    ) -> BTreeSet<DefinitionRef> {
        let (mut found, mut open) = (BTreeSet::new(), vec![reader.clone()]);
        while let Some(next) = open.pop() {
            for input in self.lineage.direct_inputs(&next) {
                if found.insert(input.clone()) && through.contains(&input.kind) {
                    open.push(input.clone());
                }
            }
        }
        found
    }

    /// Everything that a definition reads, directly or indirectly.
    pub(in crate::service) fn upstream(&self, reader: &DefinitionRef) -> BTreeSet<DefinitionRef> {
        self.inputs(
            reader,
            &[
                DefinitionKind::Tag,
                DefinitionKind::Segment,
                DefinitionKind::Metric,
            ],
        )
    }

    pub(in crate::service) fn violations(&self, policy: &TagPolicy) -> BTreeSet<Violation> {
        let mut found = BTreeSet::new();
        for tag in current_tags(&self.catalog) {
            let inputs = self.inputs(&tag_ref(tag), &[DefinitionKind::Segment]);
            let inputs = Vec::from_iter(inputs.iter().filter_map(|input| self.tag(input)));
            found.extend(policy.violations(tag, &inputs));
        }
        found
    }
}

impl Transition {
    /// Applies the documents to a copy of the whole catalog. Only the SQL of changed tags is
    /// planned, so the new lineage does not know the tables and columns that other SQL reads.
    pub(in crate::service) async fn of(
        context: &Context,
        catalog: &Arc<Catalog>,
        documents: &ApplyDocuments,
    ) -> Result<Self> {
        let before = DefinitionGraph::of(context, catalog).await;
        let preview = catalog.preview(documents, &BTreeMap::new())?;
        let (catalog, mut changes) = (Arc::new(preview.after), BTreeMap::new());
        for planned in preview.changes {
            let change = &planned.change;
            if change.change != ChangeKind::Unchanged
                && let Some(definition) = DefinitionRef::of_document(&change.document, &change.name)
            {
                changes.insert(definition, planned);
            }
        }
        let (nothing, zone) = (ApplyDocuments::default(), context.cluster()?.zone);
        let staged = StagedCatalog::new(&catalog, &nothing, &zone);
        let mut changed = Vec::from_iter(current_tags(&catalog));
        changed.retain(|tag| changes.contains_key(&tag_ref(tag)));
        let mut planned = sql_reads(context.sql.sql(), &staged, &changed)
            .boxed()
            .await;
        let mut by_text = BTreeMap::new();
        for tag in
            current_tags(&catalog).filter(|tag| !tag.has_conditions() && tag.source.is_none())
        {
            if let Some(reads) = planned.remove(&tag.name) {
                by_text.insert(tag.executed_sql().to_owned(), reads);
                continue;
            }
            let inputs = before.inputs(&tag_ref(tag), &[]).into_iter();
            let inputs = inputs.filter(|input| input.kind == DefinitionKind::Tag);
            let reads: &mut SqlReads = by_text.entry(tag.executed_sql().to_owned()).or_default();
            reads.tags.extend(inputs.map(|input| input.name));
        }
        let lineage = Arc::new(Lineage::of(&catalog, &by_text));
        let after = DefinitionGraph { catalog, lineage };
        Ok(Self {
            before,
            after,
            changes,
        })
    }

    /// The label that a caller needs to see every changed definition, before and after the change.
    pub(in crate::service) fn label(&self) -> Label {
        let mut label = Label::LOWEST;
        for changed in self.changes.keys() {
            let mut read = self.after.upstream(changed);
            read.retain(|input| input.kind != DefinitionKind::Table);
            let mut objects = Vec::from_iter(read.iter().chain([changed]).filter_map(data_object));
            if changed.kind == DefinitionKind::BusinessEvent {
                let history = self.after.catalog.business_events.get(&changed.name);
                let versions = history.into_iter().flat_map(|history| history.values());
                let defined = versions.flat_map(|event| event.lineage());
                objects.extend(defined.map(|(object, _)| object));
            }
            for object in objects {
                label = label.join(self.before.lineage.label(&object));
                label = label.join(self.after.lineage.label(&object));
            }
        }
        label
    }
}
