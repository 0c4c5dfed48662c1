//! Changes the cluster's time zone. Every reader takes it from the catalog, so nothing restarts.

use tagma_core::{ErrorKind, LogIndex, catalog::Command, message, time::zone};
use tagma_delivery::campaign::{self, CampaignState};

use super::status::ClusterService;
use crate::error::{Error, Result};

impl ClusterService {
    /// Sets the cluster's time zone, and returns the entry's index. Leader only.
    ///
    /// # Errors
    /// Invalid for an unknown zone; Conflict if a table exists or a campaign is active.
    pub(crate) async fn set_timezone(&self, name: &str) -> Result<LogIndex> {
        let zone = zone(name).map_err(|_| {
            let message = message!(
                "timezone_unknown",
                "unknown time zone `{name}`: use an IANA name, such as Asia/Shanghai",
                name
            );
            Error::new(ErrorKind::Invalid, message)
        })?;
        self.context.leads().await;
        let catalog = self.context.catalog();
        if catalog.can_change_zone() && catalog.zone_at(catalog.applied) != zone.name() {
            // A campaign stores its next start as an instant, which would be wrong in the new zone.
            let mut campaigns = campaign::list(catalog.records.iter())?.into_iter();
            let active = [CampaignState::Running, CampaignState::Paused];
            if campaigns.any(|one| active.contains(&one.state)) {
                let message = message!(
                    "timezone_campaign_active",
                    "the time zone cannot be changed while a campaign is running or paused: end \
                     it first"
                );
                return Err(Error::new(ErrorKind::Conflict, message));
            }
        }
        let zone = zone.name().to_owned();
        self.take(Command::SetTimezone { zone }).await
    }
}
