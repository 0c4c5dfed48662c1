//! Finds the tags whose owners must be alerted. The delivery engine sends the messages.

use tagma_core::{access::Label, catalog::DataObject, schema::Sensitivity};
use tagma_delivery::TagAlert;

use super::findings::Inspection;
use crate::{clock::now_micros, error::Result, service::Context};

/// The highest label of a tag that an alert may name. A channel's recipients have no grant, so
/// they get the default clearance, without `reveal`.
const NAMED_LABEL_MAX: Label = Label::of(Sensitivity::Internal);

impl Context {
    /// Sends the alerts that are due, and returns why some failed. It reads only the catalog, so it
    /// also works while shards are down.
    ///
    /// # Errors
    /// NotLeader; those of storing which alerts were sent.
    pub(crate) async fn alert_tag_owners(&self) -> Result<Vec<String>> {
        let engine = self.deliveries.engine().await?;
        if engine
            .list_channels()?
            .iter()
            .all(|channel| channel.document.tag_alerts.is_none())
        {
            return Ok(Vec::new());
        }
        let _exclusive = self.tag_health().alerting.lock().await;
        // An alert that cannot be recorded would be sent again and again.
        self.in_touch()?;
        self.room.check()?;
        let (catalog, now) = (self.catalog(), now_micros());
        let lineage = self.lineage_of(&catalog).await;
        let tags = catalog
            .tags
            .values()
            .filter_map(|tag| tag.definitions.current());
        let problems = Vec::from_iter(tags.filter_map(|tag| {
            let label = lineage.label(&DataObject::Tag(tag.name.clone()));
            Some(TagAlert {
                reason: Inspection::new(&catalog, tag, now).alert()?.rule.reason,
                tag: tag.name.to_string(),
                owner: tag.owner.clone(),
                is_confidential: !label.is_within(NAMED_LABEL_MAX),
            })
        }));
        Ok(engine.alert_tag_owners(&problems).await?)
    }
}
