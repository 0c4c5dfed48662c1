//! Listing and controlling exports. Only the leader serves these.

use std::sync::Arc;

use tagma_core::{
    ErrorKind, Message, ToMessage,
    access::Permission,
    catalog::{Catalog, DataObject},
    document::{ExportDefinition, ExportedNames},
    message,
    schema::Name,
    segment::{Expr, nearest},
};
use tagma_exports::{Action, Export, Failure};

use super::source::{author, authorize_contents};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        authz::View,
        host::NodeHost,
        read::{freshness::stale_inputs, refresh_wait::PlannedRead},
    },
};

/// The exports as one caller may see them.
pub(crate) struct VisibleExports {
    pub(crate) exports: Vec<Export>,
    view: Arc<View>,
}

impl VisibleExports {
    /// Whether the caller may know of a segment.
    pub(crate) fn shows_segment(&self, name: &Name) -> bool {
        !self.view.hides(&DataObject::Segment(name.clone()))
    }

    /// A warning for each stale tag that a run of `export` would read now.
    pub(crate) async fn warnings(&self, context: &Context, export: &Export) -> Vec<Message> {
        let Some(definition) = export.definition() else {
            return Vec::new();
        };
        let read = planned_read(definition, self.view.visible());
        let stale = stale_inputs(context, &read.exprs, &read.tags).await;
        stale.iter().map(ToMessage::to_message).collect()
    }

    /// The message of a failure, unless it names something that the caller may not see.
    pub(crate) fn message(&self, failure: &Failure) -> Message {
        let message = failure.message();
        let words = message.text.split('`').skip(1).step_by(2);
        let mut names = words.filter_map(|word| Name::new(word).ok());
        let kinds = [
            DataObject::Tag,
            DataObject::Segment,
            DataObject::Table,
            DataObject::List,
        ];
        if names.any(|name| {
            kinds
                .iter()
                .any(|kind| self.view.hides(&kind(name.clone())))
        }) {
            return message!(
                "export_error_hidden",
                "the error is about data above your clearance"
            );
        }
        message
    }
}

/// The tags and segments that a run of the export would read now.
pub(super) fn planned_read(definition: &ExportDefinition, catalog: &Catalog) -> PlannedRead {
    let saved = catalog.segment_names_at(catalog.applied);
    let segments = selected(&definition.segments, saved).into_iter();
    PlannedRead {
        exprs: segments.map(Expr::Segment).collect(),
        tags: selected(&definition.tags, catalog.tag_names_at(catalog.applied)),
    }
}

fn selected(names: &ExportedNames, all: Vec<&Name>) -> Vec<Name> {
    match names {
        ExportedNames::All => all.into_iter().cloned().collect(),
        ExportedNames::Listed(listed) => listed.clone(),
    }
}

/// Whether the export names a tag or segment that is hidden in `view`.
pub(super) fn is_hidden(export: &Export, view: &View) -> bool {
    export.definition().is_some_and(|definition| {
        let tags = definition.tags.listed().iter().cloned();
        let segments = definition.segments.listed().iter().cloned();
        let mut named = tags
            .map(DataObject::Tag)
            .chain(segments.map(DataObject::Segment));
        named.any(|object| view.hides(&object))
    })
}

/// The exports that the caller may see, by name.
///
/// # Errors
/// Corrupt if a record cannot be read.
pub(crate) async fn list(context: &Context) -> Result<VisibleExports> {
    context.leads().await;
    let view = context.view().await;
    let mut exports = Export::all(view.whole())?;
    exports.retain(|export| !is_hidden(export, &view));
    Ok(VisibleExports { exports, view })
}

pub(in crate::service) async fn named(context: &Context, name: &str) -> Result<Export> {
    let (mut exports, name) = (list(context).await?.exports, name.to_lowercase());
    let names = exports.iter().map(|export| export.name.as_str());
    let Some(found) = names.clone().position(|known| known == name) else {
        return Err(Error::unknown("export", &name, nearest(&name, names)));
    };
    Ok(exports.swap_remove(found))
}

/// Runs, pauses, resumes or takes over an export. For `run`, returns the number of the request.
///
/// # Errors
/// NotFound; Invalid for another action; PermissionDenied; Conflict if it cannot run.
pub(crate) async fn control(context: &Context, name: &str, action: &str) -> Result<u64> {
    let export = named(context, name).await?;
    let action = match action {
        "run" => Action::Run,
        "pause" => Action::Pause,
        "resume" => Action::Resume,
        "take_over" => {
            context.caller.require(Permission::ManageChannels)?;
            if let Some(definition) = export.definition() {
                authorize_contents(context, definition)?;
            }
            Action::TakeOver(author(context))
        }
        _ => {
            let message = "`action` must be run, pause, resume or take_over";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    };
    tagma_exports::control(&NodeHost::new(context.clone()), &export, action).await
}
