//! Active deliveries, campaigns and slots as readers of definitions: plans name them, and what they
//! read cannot be deleted. Neither can what a scheduled export names.

use std::collections::BTreeSet;

use tagma_core::{
    Diagnostic, ErrorKind,
    catalog::{Catalog, ChangeKind, DataObject, DefinitionRef, PlannedChange},
    document::ExportDefinition,
    message,
    schema::Name,
};
use tagma_delivery::inputs::{DeliveryInputs, address_objects};
use tagma_delivery::{
    campaign::{self, CampaignState},
    channel, list_specs,
};
use tagma_exports::Export;
use tagma_slots::SavedSlot;

use crate::{
    error::{Error, Result},
    service::Context,
};

/// An active delivery or campaign, or a slot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeliveryReader {
    /// `delivery`, `campaign` or `slot`.
    pub(crate) kind: &'static str,
    /// The delivery's ID, or the name of the campaign or slot.
    pub(crate) name: String,
    pub(crate) title: String,
    /// The definitions and channels that it reads, such as `tag city`.
    pub(crate) reads: BTreeSet<String>,
    pub(in crate::service) is_visible: bool,
}

impl Context {
    /// Rejects deleting what an active delivery or campaign, a slot or an export reads directly.
    /// What they read indirectly is protected by the definition in between.
    ///
    /// # Errors
    /// Conflict, naming the readers that the caller may see.
    pub(in crate::service) async fn refuse_delivered(&self, kind: &str, name: &Name) -> Result<()> {
        let catalog = self.catalog();
        let exports = Export::all(&catalog)?;
        let defined = Vec::from_iter(exports.iter().filter_map(Export::definition));
        refuse_exported(&defined, kind, name)?;
        self.refuse_read_by_slots(&SavedSlot::all(&catalog)?, kind, name)
            .await?;
        refuse_read(&self.delivery_readers(&catalog).await?, kind, name)
    }

    /// Rejects pruning a definition that an active delivery or campaign reads directly.
    pub(in crate::service) async fn refuse_pruning_delivered(
        &self,
        removed: &[DefinitionRef],
    ) -> Result<()> {
        if removed.is_empty() {
            return Ok(());
        }
        let readers = self.delivery_readers(&self.catalog()).await?;
        let mut removed = removed.iter();
        removed.try_for_each(|gone| refuse_read(&readers, gone.kind.document(), &gone.name))
    }

    /// The visible readers that `changes` affect, each with the changed definitions that it reads.
    pub(in crate::service) async fn affected_deliveries(
        &self,
        catalog: &Catalog,
        changes: &[PlannedChange],
    ) -> Result<Vec<DeliveryReader>> {
        let mut readers = self.delivery_readers(catalog).await?;
        for reader in &mut readers {
            let direct = std::mem::take(&mut reader.reads);
            let is_read =
                |one: &DefinitionRef| direct.contains(&key(one.kind.document(), &one.name));
            for PlannedChange {
                change,
                readers: between,
                ..
            } in changes
            {
                let changed = key(&change.document, &change.name);
                let reaches = direct.contains(&changed) || between.iter().any(is_read);
                if reaches && change.change != ChangeKind::Unchanged {
                    reader.reads.insert(changed);
                }
            }
        }
        readers.retain(|reader| reader.is_visible && !reader.reads.is_empty());
        Ok(readers)
    }

    /// All active deliveries and campaigns, and all slots, ordered by kind and name.
    pub(in crate::service) async fn delivery_readers(
        &self,
        catalog: &Catalog,
    ) -> Result<Vec<DeliveryReader>> {
        if catalog.records.is_empty() {
            return Ok(Vec::new());
        }
        let access = self.delivery_access().await;
        let channels = channel::list(catalog.records.iter())?;
        let reader = |kind, name: String, title: &str, inputs: DeliveryInputs, used: &[&str]| {
            let mut objects = inputs.objects(access.lineage());
            let mut reads = BTreeSet::new();
            for channel in channels.iter().map(|one| &one.document) {
                if used
                    .iter()
                    .any(|name| name.to_lowercase() == channel.name.as_str())
                {
                    reads.insert(key("channel", &channel.name));
                    let sources = channel.address.iter().chain(&channel.staff);
                    objects.extend(sources.flat_map(|source| address_objects(source)));
                }
            }
            reads.extend(objects.iter().filter_map(|one| object_key(catalog, one)));
            let is_visible = self.caller.row_scope().is_none()
                && access.sees_inputs(&inputs)
                && access.sees_outcomes_of(kind, &name);
            DeliveryReader {
                kind,
                name,
                title: title.to_owned(),
                reads,
                is_visible,
            }
        };
        let mut readers = Vec::new();
        for stored in campaign::list(catalog.records.iter())? {
            if matches!(stored.state, CampaignState::Running | CampaignState::Paused) {
                let (spec, name) = (&stored.live_spec, stored.spec.name.clone());
                let inputs = DeliveryInputs::of_campaign(spec);
                readers.push(reader(
                    "campaign",
                    name,
                    &spec.title,
                    inputs,
                    &spec.channels(),
                ));
            }
        }
        for (id, spec) in list_specs(catalog.records.iter())? {
            let inputs = DeliveryInputs::of_delivery(&spec);
            readers.push(reader(
                "delivery",
                id,
                &spec.title,
                inputs,
                &[spec.channel.as_str()],
            ));
        }
        for SavedSlot { document, .. } in SavedSlot::all(catalog)? {
            let is_visible = self.sees_slot(&document).await;
            let objects = document.inputs().objects(access.lineage());
            let reads = objects.iter().filter_map(|one| object_key(catalog, one));
            readers.push(DeliveryReader {
                kind: "slot",
                name: document.name.to_string(),
                title: document.title,
                reads: reads.collect(),
                is_visible,
            });
        }
        readers.sort_by(|one, other| (one.kind, &one.name).cmp(&(other.kind, &other.name)));
        Ok(readers)
    }
}

/// Rejects deleting a tag or segment that one of `exports` lists.
///
/// # Errors
/// Conflict.
pub(in crate::service) fn refuse_exported(
    exports: &[&ExportDefinition],
    kind: &str,
    name: &Name,
) -> Result<()> {
    let users = exports.iter().filter(|export| match kind {
        "tag" => export.tags.listed().contains(name),
        "segment" => export.segments.listed().contains(name),
        _ => false,
    });
    let users = Vec::from_iter(users.map(|export| key("export", &export.name)));
    if users.is_empty() {
        return Ok(());
    }
    let listed = users.join(", ");
    let message = format!("{kind} `{name}` is used by {listed}: remove it there first");
    let diagnostic = Diagnostic::in_use(kind, name, &users);
    Err(Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic))
}

fn refuse_read(readers: &[DeliveryReader], kind: &str, name: &Name) -> Result<()> {
    let read = key(kind, name);
    // Slots have their own check, because the same documents can change or remove them.
    let users = readers.iter().filter(|one| one.kind != "slot");
    let users = users.filter(|one| one.reads.contains(&read));
    let users = users.map(|one| {
        if one.is_visible {
            format!("{} {}", one.kind, one.name)
        } else {
            format!("a {} that you may not see", one.kind)
        }
    });
    let users = Vec::from_iter(users.collect::<BTreeSet<_>>());
    if users.is_empty() {
        return Ok(());
    }
    let users = users.join(", ");
    let message = message!(
        "used_by_deliveries",
        "{kind} `{name}` is used by {users}: cancel or end them first",
        kind,
        name,
        users
    );
    Err(Error::new(ErrorKind::Conflict, message))
}

pub(super) fn key(kind: &str, name: &Name) -> String {
    format!("{kind} {name}")
}

pub(super) fn object_key(catalog: &Catalog, object: &DataObject) -> Option<String> {
    let defined = |one: DefinitionRef| key(one.kind.document(), &one.name);
    match object {
        DataObject::Table(name) => Some(defined(catalog.relation(name))),
        DataObject::Metric(metric) => Some(defined(DefinitionRef::of_metric(metric))),
        DataObject::Tag(name) => Some(key("tag", name)),
        DataObject::Segment(name) => Some(key("segment", name)),
        DataObject::List(name) => Some(key("list", name)),
        DataObject::Rows(_) | DataObject::Column(..) | DataObject::Template(_) => None,
    }
}
