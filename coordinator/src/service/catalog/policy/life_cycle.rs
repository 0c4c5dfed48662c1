//! Deprecating and retiring tags. A deprecated tag accepts no new readers. A retired tag leaves the
//! catalog, so that no query or run can reach it, and its definition is archived in a record.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::{
    Diagnostic, ErrorKind, Message, TagVersion, ToMessage,
    access::Label,
    catalog::{
        ApplyDocuments, Catalog, DataObject, DefinitionKind, DefinitionRef, Expected, Lineage,
        RecordChange,
    },
    document::ToDocument,
    message,
    schema::{Name, TagDefinition, TagStatus},
    segment::Warning,
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::{
    campaign::{self, CampaignSpec},
    spec::DeliverySpec,
};

use crate::{
    error::{Error, Result},
    service::{
        Context,
        approval::graph::{Transition, current_tags, data_object, tag_ref},
        authz::View,
        catalog::definitions::CatalogService,
    },
};

const RETIRED_PREFIX: &str = "retired/";

/// A change of a tag that no document describes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TagOperation {
    Delete(Name),
    /// Rolls the tag back to a version; `None`: the one before the current version.
    Rollback(Name, Option<TagVersion>),
}

/// A deprecated or retired tag. The latter is stored in this form.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DeprecatedTag {
    pub(crate) name: Name,
    pub(crate) status: TagStatus,
    pub(crate) replaced_by: Option<Name>,
    pub(crate) yaml: String,
    #[serde(skip)]
    pub(crate) readers: Vec<DefinitionRef>,
    label: Label,
}

impl DeprecatedTag {
    fn new(tag: &TagDefinition, lineage: &Lineage) -> Self {
        Self {
            name: tag.name.clone(),
            status: tag.status,
            replaced_by: tag.replaced_by.clone(),
            yaml: tag.to_document().to_yaml(),
            readers: lineage.readers(&tag_ref(tag)).cloned().collect(),
            label: lineage.label(&DataObject::Tag(tag.name.clone())),
        }
    }

    fn read(json: &str) -> Result<Self> {
        serde_json::from_str(json).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
    }
}

impl CatalogService {
    /// The deprecated tags, and then the retired ones, that the caller may see.
    ///
    /// # Errors
    /// Unavailable without a leader.
    pub(crate) async fn deprecated_tags(&self) -> Result<Vec<DeprecatedTag>> {
        self.context.read_index().await?;
        let view = self.context.view().await;
        let (lineage, catalog) = (self.context.lineage_of(view.whole()).await, view.visible());
        let tags = current_tags(catalog).filter(|tag| !tag.status.is_published());
        let mut found = Vec::from_iter(tags.map(|tag| DeprecatedTag::new(tag, &lineage)));
        for tag in &mut found {
            tag.readers.retain(|one| catalog.last_change(one).is_some());
        }
        for (_, record) in catalog.records_under(RETIRED_PREFIX) {
            found.push(DeprecatedTag::read(&record.body)?);
        }
        found.retain(|tag| tag.label.is_within(self.context.caller.label_limit()));
        Ok(found)
    }

    /// Turns the documents of retired tags, and `operations`, into removals, a rollback and record
    /// changes in `documents`. Returns warnings.
    pub(in crate::service::catalog) async fn stage_life_cycle(
        &self,
        view: &View,
        documents: &mut ApplyDocuments,
        operations: Vec<TagOperation>,
    ) -> Result<Vec<Message>> {
        let catalog = view.visible();
        check_replacements(catalog, documents)?;
        check_concepts(catalog, documents)?;
        let (retired, tags): (Vec<_>, Vec<_>) = std::mem::take(&mut documents.tags)
            .into_iter()
            .partition(|tag| tag.status == TagStatus::Retired);
        documents.tags = tags;
        let pruned = documents.removed.len();
        for operation in operations {
            let (TagOperation::Delete(name) | TagOperation::Rollback(name, _)) = &operation;
            self.context
                .authorize_change(DataObject::Tag(name.clone()))
                .await?;
            stage_operation(catalog, &operation, documents)?;
        }
        if !retired.is_empty() || documents.removed.len() > pruned {
            let lineage = self.context.lineage_of(view.whole()).await;
            for tag in retired {
                stage_retirement(catalog, &lineage, tag, documents);
            }
            let unread = refuse_readers(&lineage, documents, &documents.removed[pruned..]);
            unread.map_err(|error| view.redacted(error))?;
            documents.planned.get_or_insert(catalog.defined);
        }
        let mut warnings = Vec::new();
        for TagDefinition { name, .. } in &documents.tags {
            let key = format!("{RETIRED_PREFIX}{name}");
            let Some(record) = catalog.records.get(&key) else {
                continue;
            };
            let label = DeprecatedTag::read(&record.body)?.label;
            if !label.is_within(self.context.caller.label_limit()) {
                let message = message!(
                    "name_not_allowed",
                    "you may not define tag `{name}`: use another name",
                    name
                );
                return Err(Error::new(ErrorKind::PermissionDenied, message));
            }
            warnings.push(message!(
                "republished",
                "tag `{name}` was retired, and is published again",
                name
            ));
            documents
                .records
                .push(RecordChange::delete(key, Expected::Any));
        }
        Ok(warnings)
    }
}

fn stage_operation(
    catalog: &Catalog,
    operation: &TagOperation,
    documents: &mut ApplyDocuments,
) -> Result<()> {
    let (TagOperation::Delete(name) | TagOperation::Rollback(name, _)) = operation;
    let tag = catalog
        .tags
        .get(name)
        .filter(|tag| tag.definitions.current().is_some());
    let tag = tag.ok_or_else(|| Error::new(ErrorKind::NotFound, Message::unknown("tag", &name)))?;
    let TagOperation::Rollback(_, version) = operation else {
        if documents.tags.iter().any(|defined| defined.name == *name) {
            let message = format!("tag `{name}` cannot be both defined and deleted");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        documents
            .removed
            .push(DefinitionRef::new(DefinitionKind::Tag, name));
        return Ok(());
    };
    let previous = tag.versions_at(catalog.applied).nth_back(1);
    let version = version.or(previous.map(|one| one.version)).ok_or_else(|| {
        let message = message!(
            "no_earlier_version",
            "tag `{name}` has no version before the current one",
            name
        );
        Error::new(ErrorKind::NotFound, message)
    })?;
    documents.rollback = Some((name.clone(), version));
    Ok(())
}

/// Removes a tag, and archives its current definition in a record. Does nothing for a tag that does
/// not exist.
fn stage_retirement(
    catalog: &Catalog,
    lineage: &Lineage,
    tag: TagDefinition,
    documents: &mut ApplyDocuments,
) {
    let Some(known) = catalog.tag_at(tag.name.as_str(), catalog.applied) else {
        return;
    };
    let archived = DeprecatedTag {
        status: TagStatus::Retired,
        replaced_by: tag.replaced_by,
        ..DeprecatedTag::new(known, lineage)
    };
    let body = serde_json::to_string(&archived).expect("all keys are strings");
    let key = format!("{RETIRED_PREFIX}{}", known.name);
    documents
        .records
        .push(RecordChange::put(key, Expected::Any, body));
    documents.removed.push(tag_ref(known));
}

/// Rejects deleting or retiring a tag that has a reader which the documents neither replace nor
/// remove.
fn refuse_readers(
    lineage: &Lineage,
    documents: &ApplyDocuments,
    ended: &[DefinitionRef],
) -> Result<()> {
    let handled: BTreeSet<DefinitionRef> = documents
        .definitions()
        .chain(documents.removed.clone())
        .collect();
    for tag in ended {
        let readers = lineage.readers(tag).filter(|one| !handled.contains(one));
        let readers =
            Vec::from_iter(readers.map(|one| format!("{} {}", one.kind.document(), one.name)));
        if !readers.is_empty() {
            let message = format!("tag `{}` is used by {}", tag.name, readers.join(", "));
            let diagnostic = Diagnostic::in_use("tag", &tag.name, &readers);
            return Err(Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic));
        }
    }
    Ok(())
}

/// Rejects a tag whose `concept` another tag already has.
fn check_concepts(catalog: &Catalog, documents: &ApplyDocuments) -> Result<()> {
    let remaining = || {
        let tags = documents.tags.iter();
        tags.filter(|tag| tag.status != TagStatus::Retired)
    };
    for tag in remaining() {
        let Some(concept) = tag.concept else {
            continue;
        };
        let stored = catalog.concept_tag(concept).filter(|one| {
            !documents.removed.contains(&tag_ref(one))
                && documents.tags.iter().all(|new| new.name != one.name)
        });
        let mut others = remaining().filter(|one| one.name != tag.name).chain(stored);
        if let Some(other) = others.find(|one| one.concept == tag.concept) {
            let message = message!(
                "concept_in_use",
                "tag `{tag}` cannot have `concept: {concept}`, because `{other}` has it: remove \
                 it there first",
                tag = &tag.name,
                concept = concept.name(),
                other = &other.name
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    }
    Ok(())
}

/// Checks each `replaced_by` that the documents introduce.
fn check_replacements(catalog: &Catalog, documents: &ApplyDocuments) -> Result<()> {
    let known = |name: &Name| catalog.tag_at(name.as_str(), catalog.applied);
    for tag in &documents.tags {
        let Some(name) = &tag.replaced_by else {
            continue;
        };
        let kept = known(name).filter(|one| !documents.removed.contains(&tag_ref(one)));
        let replacement = documents.tags.iter().find(|one| one.name == *name).or(kept);
        let is_valid = match known(&tag.name) {
            Some(old) if old.replaced_by == tag.replaced_by => true,
            Some(_) => replacement.is_some_and(|one| one.status.is_published()),
            // A repository with a chain of replacements must apply to an empty cluster.
            None => {
                tag.status == TagStatus::Retired || (replacement.is_some() && *name != tag.name)
            }
        };
        if !is_valid {
            let message = format!(
                "tag `{}`: `replaced_by` must name a published tag, not `{name}`",
                tag.name
            );
            let diagnostic = Diagnostic::invalid_value("replaced_by", name);
            return Err(Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic));
        }
    }
    Ok(())
}

/// Rejects new readers of deprecated tags. Returns a warning for each existing reader that is among
/// the documents, or whose tag they deprecate.
pub(super) fn check_deprecations(
    view: &View,
    transition: &Transition,
    documents: &ApplyDocuments,
) -> Result<Vec<Message>> {
    let Transition { before, after, .. } = transition;
    let (submitted, mut warnings) = (BTreeSet::from_iter(documents.definitions()), Vec::new());
    for tag in current_tags(&after.catalog) {
        let Some(warning) = tag.deprecation() else {
            continue;
        };
        let tag = tag_ref(tag);
        let was_deprecated = before
            .tag(&tag)
            .is_some_and(|old| !old.status.is_published());
        for reader in after.lineage.readers(&tag) {
            if data_object(reader).is_some_and(|object| view.hides(&object)) {
                continue;
            }
            let named = format!("{} `{}`", reader.kind.document(), reader.name);
            if was_deprecated && !before.lineage.readers(&tag).any(|old| old == reader) {
                return Err(new_reader(&named, &warning));
            }
            if !was_deprecated || submitted.contains(reader) {
                warnings.push(
                    warning
                        .to_message()
                        .about(reader.kind.document(), &reader.name),
                );
            }
        }
    }
    Ok(warnings)
}

fn new_reader(reader: &str, warning: &Warning) -> Error {
    let message = format!("{reader} cannot become a new reader, because {warning}");
    Error::new(ErrorKind::Invalid, message).with_diagnostic(warning.diagnostic())
}

/// Rejects a campaign that starts to read a deprecated tag.
///
/// # Errors
/// Invalid.
pub(crate) async fn refuse_deprecated_in_campaign(
    context: &Context,
    spec: &CampaignSpec,
) -> Result<()> {
    let stored = campaign::list(context.catalog().records.iter())?;
    let known = stored.iter().find(|one| one.spec.name == spec.name);
    let known = known.map(|one| DeliveryInputs::of_campaign(&one.spec));
    let reader = format!("campaign `{}`", spec.name);
    refuse_deprecated_inputs(context, &reader, DeliveryInputs::of_campaign(spec), known).await
}

/// Rejects a new delivery that reads a deprecated tag.
///
/// # Errors
/// Invalid.
pub(crate) async fn refuse_deprecated_in_delivery(
    context: &Context,
    spec: &DeliverySpec,
) -> Result<()> {
    refuse_deprecated_inputs(
        context,
        "the delivery",
        DeliveryInputs::of_delivery(spec),
        None,
    )
    .await
}

async fn refuse_deprecated_inputs(
    context: &Context,
    reader: &str,
    inputs: DeliveryInputs,
    known: Option<DeliveryInputs>,
) -> Result<()> {
    let view = context.view().await;
    let (lineage, catalog) = (context.lineage_of(view.whole()).await, view.visible());
    let known = known.map(|old| old.objects(&lineage)).unwrap_or_default();
    for object in inputs.objects(&lineage).difference(&known) {
        if let DataObject::Tag(name) = object
            && let Some(tag) = catalog.tag_at(name.as_str(), catalog.applied)
            && let Some(warning) = tag.deprecation()
        {
            return Err(new_reader(reader, &warning));
        }
    }
    Ok(())
}
