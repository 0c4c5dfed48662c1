//! Warnings about tags that fewer users will see than their definitions suggest.

use tagma_core::{
    Message,
    access::Label,
    catalog::{ApplyDocuments, DataObject, DefinitionKind, DefinitionRef},
    message,
    schema::{Name, Sensitivity},
};

use crate::service::{
    Context,
    approval::graph::{Transition, tag_ref},
    authz::View,
};

/// Names the added and changed tags that inherit a higher label than they declare, and who will
/// not see them.
pub(super) async fn inherited_label_warnings(
    context: &Context,
    view: &View,
    documents: &ApplyDocuments,
) -> Vec<Message> {
    if documents.tags.is_empty() {
        return Vec::new();
    }
    // If the catalog rejects the documents, planning or applying them reports why.
    let Ok(transition) = Transition::of(context, view.whole(), documents).await else {
        return Vec::new();
    };
    let mut sensitive = Vec::new();
    let mut restricted = Vec::new();
    let mut identifying = Vec::new();
    for tag in &documents.tags {
        if !transition.changes.contains_key(&tag_ref(tag)) {
            continue;
        }
        let label = label_after(&transition, &tag.name);
        if !label.is_within(context.caller.label_limit()) {
            continue;
        }
        match label.sensitivity {
            level if level <= tag.sensitivity => {}
            Sensitivity::Sensitive => sensitive.push(tag.name.as_str()),
            Sensitivity::Restricted => restricted.push(tag.name.as_str()),
            Sensitivity::Public | Sensitivity::Internal => {}
        }
        if label.identifying {
            identifying.push(tag.name.as_str());
        }
    }
    let mut warnings = Vec::new();
    if !sensitive.is_empty() {
        warnings.push(message!(
            "tags_inherit_sensitive",
            "these tags read sensitive data, so marketers and staff will not see them unless \
             their clearance is raised: {tags}",
            tags = sensitive.join(", ")
        ));
    }
    if !restricted.is_empty() {
        warnings.push(message!(
            "tags_inherit_restricted",
            "these tags read restricted data, so engineers, marketers and staff will not see \
             them unless their clearance is raised: {tags}",
            tags = restricted.join(", ")
        ));
    }
    if !identifying.is_empty() {
        warnings.push(message!(
            "tags_inherit_identifiers",
            "these tags read raw identifiers, so marketers and staff will not see them unless \
             they have the permission `reveal`: {tags}",
            tags = identifying.join(", ")
        ));
    }
    warnings
}

/// A tag's label after the change. For the unchanged tags that it reads, the lineage from before
/// the change is used too, because only that has the columns which their SQL reads.
fn label_after(transition: &Transition, tag: &Name) -> Label {
    let object = DataObject::Tag(tag.clone());
    let mut label = transition.after.lineage.label(&object);
    for input in transition.after.lineage.with_inputs(vec![object]) {
        if let DataObject::Tag(name) = &input
            && !transition
                .changes
                .contains_key(&DefinitionRef::new(DefinitionKind::Tag, name))
        {
            label = label.join(transition.before.lineage.label(&input));
        }
    }
    label
}
