//! The documents in `plan` and `apply` that change catalog records instead of definitions: channels
//! and campaigns, and through other modules connectors, exports, messages and slots.
//!
//! Only a document that changes something needs `manage_channels` or `deliver`, so that one
//! repository can hold all documents.

use serde_json::{Map, Value as Json};
use tagma_core::{
    access::Permission,
    catalog::{
        ApplyDocuments, Catalog, ChangeKind, DataObject, Expected, ObjectChange, Origin, Preview,
        RecordAction, RecordChange,
    },
    document::{ExportDefinition, KeyChange, OpaqueDocument, TagPolicy},
    message,
    segment::Scope,
};
use tagma_delivery::inputs::address_objects;
use tagma_delivery::{
    campaign::{self, CampaignSpec, Saver},
    channel,
    spec::ChannelDocument,
};
use tagma_slots::SlotDocument;

use super::{
    campaign_checks::{authorize_running_edit, check_campaigns},
    message_documents,
    policy::refuse_deprecated_in_campaign,
};
use crate::{
    error::Result,
    service::{
        Context, connector,
        launch::check_quiet_hours,
        slots, snapshots,
        staging::{staged::StagedCatalog, takeover::takeover_warning},
    },
};

/// The keys of channel and campaign documents that a plan compares.
const KEYS: [&str; 21] = [
    "title",
    "kind",
    "settings",
    "address",
    "staff",
    "medium",
    "require_opt_in",
    "third_party",
    "quiet_hours",
    "caps",
    "rate",
    "batch_size",
    "tag_alerts",
    "audience",
    "start",
    "holdout",
    "goal",
    "layer",
    "exit",
    "reentry",
    "steps",
];

/// A request's documents that are stored as catalog records. They are not yet checked against the
/// catalog.
#[derive(Debug, Default)]
pub(super) struct DeliveryDocuments {
    pub(super) channels: Vec<ChannelDocument>,
    /// Each campaign with the JSON of its document.
    pub(super) campaigns: Vec<(CampaignSpec, String)>,
    pub(super) connectors: Vec<OpaqueDocument>,
    pub(super) exports: Vec<ExportDefinition>,
    pub(super) messages: Vec<OpaqueDocument>,
    pub(super) slots: Vec<SlotDocument>,
    /// The tag policies, which [`super::policy`] turns into record changes.
    pub(super) policies: Vec<TagPolicy>,
}

impl DeliveryDocuments {
    pub(super) fn is_empty(&self) -> bool {
        self.channels.is_empty()
            && self.campaigns.is_empty()
            && self.messages.is_empty()
            && self.slots.is_empty()
    }

    /// Adds the record changes for these documents to `documents`, which must already name what
    /// pruning removes. `catalog` is the part that the caller may see. Returns warnings.
    ///
    /// # Errors
    /// PermissionDenied; Invalid for an unknown name; Conflict if something in use would change.
    pub(super) async fn stage(
        &self,
        context: &Context,
        catalog: &Catalog,
        documents: &mut ApplyDocuments,
        prunes: bool,
    ) -> Result<Vec<tagma_core::Message>> {
        context.refuse_pruning_delivered(&documents.removed).await?;
        let mut warnings = connector::stage(context, &self.connectors, documents, prunes)?;
        let exports = snapshots::stage(context, &self.exports, documents, prunes);
        warnings.extend(exports.await?);
        warnings.extend(slots::stage(context, &self.slots, documents, prunes).await?);
        if self.is_empty() && !prunes {
            return Ok(warnings);
        }
        warnings.extend(self.stage_channels(context, catalog, documents, prunes)?);
        let staged = message_documents::stage(context, catalog, &self.messages, documents, prunes);
        warnings.extend(staged.await?);
        let known = campaign::list(catalog.records.iter())?;
        let access = context.delivery_access().await;
        let (origin, mut changed) = (Origin::Repository.name(), Vec::new());
        for (spec, json) in &self.campaigns {
            let stored = known.iter().find(|one| one.spec.name == spec.name);
            if stored.is_some_and(|one| one.spec == *spec && one.origin == origin) {
                documents
                    .records
                    .push(unchanged(format!("campaign/{}", spec.name)));
                continue;
            }
            access.authorize_repository_campaigns()?;
            access.check_campaign(spec)?;
            warnings.extend(access.task_warning(spec));
            warnings.extend(campaign::approval_warning(catalog.records.iter(), spec)?);
            refuse_deprecated_in_campaign(context, spec).await?;
            if let Some(stored) = stored {
                access.authorize_replacing(stored)?;
                if stored.origin != origin {
                    warnings.push(takeover_warning("campaign", &spec.name));
                }
            }
            authorize_running_edit(context, spec).await?;
            let saver = Saver {
                origin,
                creator: context.creator(),
                editor: &context.author(),
                level: catalog.level,
            };
            let (change, edit) = campaign::stage_document(catalog.records.iter(), json, &saver)?;
            warnings.extend(edit.notes(&spec.name));
            documents.records.extend(change);
            changed.push(spec);
        }
        for stored in known.iter().filter(|one| prunes && one.origin == origin) {
            let name = &stored.spec.name;
            if self.campaigns.iter().all(|(spec, _)| spec.name != *name) {
                access.authorize_repository_campaigns()?;
                documents
                    .records
                    .extend(campaign::stage_delete(catalog.records.iter(), name)?);
            }
        }
        let mut actions = documents.records.iter().map(|change| &change.action);
        if actions.any(|action| *action == RecordAction::Delete) {
            documents.planned = documents.planned.or(Some(catalog.defined));
        }
        check_campaigns(&changed, catalog, documents, &context.cluster()?.zone)?;
        Ok(warnings)
    }

    fn stage_channels(
        &self,
        context: &Context,
        catalog: &Catalog,
        documents: &mut ApplyDocuments,
        prunes: bool,
    ) -> Result<Vec<tagma_core::Message>> {
        let (known, mut warnings) = (channel::list(catalog.records.iter())?, Vec::new());
        for new in &self.channels {
            let name = &new.name;
            new.check_level(catalog.level)?;
            let change = channel::stage_document(catalog.records.iter(), &new.to_json())?;
            if change.is_some() {
                context.caller.require(Permission::ManageChannels)?;
                check_quiet_hours(catalog, new)?;
                warnings.extend(address_warnings(new, catalog, documents));
            }
            if known
                .iter()
                .any(|one| one.document.name == *name && !one.from_repository)
            {
                warnings.push(takeover_warning("channel", name.as_str()));
            }
            let change = change.unwrap_or_else(|| unchanged(format!("channel/{name}")));
            documents.records.push(change);
            let (secrets, missing) = channel::stage_secrets(catalog.records.iter(), new)?;
            documents.records.extend(secrets);
            warnings.extend(missing.map(Into::into));
        }
        for stored in known.iter().filter(|one| prunes && one.from_repository) {
            let name = &stored.document.name;
            if self.channels.iter().all(|new| new.name != *name) {
                context.caller.require(Permission::ManageChannels)?;
                let changes = channel::stage_delete(catalog.records.iter(), name.as_str())?;
                documents.records.extend(changes);
            }
        }
        Ok(warnings)
    }
}

/// Warns if a channel's `address` or `staff` names a tag or column that does not exist. It is not
/// an error, because a later load can create the table.
fn address_warnings(
    channel: &ChannelDocument,
    catalog: &Catalog,
    documents: &ApplyDocuments,
) -> Vec<tagma_core::Message> {
    let staged = StagedCatalog::new(catalog, documents, "UTC");
    let exists = |object: &DataObject| match object {
        DataObject::Tag(name) => staged.tag(name.as_str()).is_some(),
        DataObject::Column(table, name) => staged.table(table.as_str()).is_some_and(|table| {
            let mut identifiers = table.identifiers.iter();
            table.column(name.as_str()).is_some() || identifiers.any(|(_, column)| column == name)
        }),
        _ => true,
    };
    let sources = channel.address.iter().chain(&channel.staff);
    let missing = sources.filter(|source| !address_objects(source).iter().all(exists));
    let name = &channel.name;
    let warning = |source: &String| {
        message!(
            "channel_address_missing",
            "channel `{name}` reads `{source}`, which does not exist: deliveries will fail",
            name,
            source
        )
    };
    missing.map(warning).collect()
}

/// A record change without effect, which makes the catalog report a document as unchanged.
pub(super) fn unchanged(key: String) -> RecordChange {
    RecordChange {
        key,
        expected: Expected::Any,
        action: RecordAction::Put {
            body: None,
            objects: ObjectChange::Append(Vec::new()),
        },
    }
}

/// Adds the keys that differ to the planned changes of channels, campaigns, connectors, exports,
/// slots and messages.
///
/// # Errors
/// Corrupt if a record cannot be read.
pub(super) fn add_key_changes(before: &Catalog, preview: &mut Preview) -> Result<()> {
    for planned in &mut preview.changes {
        let (kind, name) = (
            planned.change.document.as_str(),
            planned.change.name.as_str(),
        );
        if planned.change.change == ChangeKind::Changed && kind == "connector" {
            planned.keys = connector::key_changes(before, &preview.after, name)?;
        }
        if planned.change.change == ChangeKind::Changed && kind == "export" {
            planned.keys = snapshots::key_changes(before, &preview.after, name)?;
        }
        if planned.change.change == ChangeKind::Changed && kind == "slot" {
            planned.keys = slots::key_changes(before, &preview.after, name)?;
        }
        if planned.change.change == ChangeKind::Changed && kind == "message" {
            planned.keys = message_documents::key_changes(before, &preview.after, name)?;
        }
        if planned.change.change != ChangeKind::Changed || !["channel", "campaign"].contains(&kind)
        {
            continue;
        }
        let old = document_keys(before, kind, name)?;
        let new = document_keys(&preview.after, kind, name)?;
        let text = |value: &Json| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        let keys = KEYS.into_iter().chain(["origin"]).map(|key| KeyChange {
            key,
            before: old.get(key).map(text),
            after: new.get(key).map(text),
        });
        planned.keys = keys.filter(|key| key.before != key.after).collect();
    }
    Ok(())
}

/// The keys and values of a stored channel or campaign document, plus its `origin`.
fn document_keys(catalog: &Catalog, kind: &str, name: &str) -> Result<Map<String, Json>> {
    let found = if kind == "channel" {
        let mut channels = channel::list(catalog.records.iter())?.into_iter();
        channels
            .find(|one| one.document.name.as_str() == name)
            .map(|one| {
                let origin = if one.from_repository {
                    Origin::Repository
                } else {
                    Origin::Console
                };
                (one.document.to_json(), origin.name().to_owned())
            })
    } else {
        let mut campaigns = campaign::list(catalog.records.iter())?.into_iter();
        campaigns
            .find(|one| one.spec.name == name)
            .map(|one| (one.json, one.origin))
    };
    let (json, origin) = found.unwrap_or_default();
    let mut keys: Map<String, Json> = serde_json::from_str(&json).unwrap_or_default();
    keys.insert("origin".to_owned(), Json::String(origin));
    Ok(keys)
}
