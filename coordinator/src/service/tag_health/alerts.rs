//! Finds the tags whose owners must be alerted. The delivery engine sends the messages.

use tagma_delivery::TagAlert;

use super::findings::Inspection;
use crate::{clock::now_micros, error::Result, service::Context};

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
        let tags = catalog
            .tags
            .values()
            .filter_map(|tag| tag.definitions.current());
        let problems = Vec::from_iter(tags.filter_map(|tag| {
            Some(TagAlert {
                reason: Inspection::new(&catalog, tag, now).alert()?.rule.reason,
                tag: tag.name.to_string(),
                owner: tag.owner.clone(),
            })
        }));
        Ok(engine.alert_tag_owners(&problems).await?)
    }
}
