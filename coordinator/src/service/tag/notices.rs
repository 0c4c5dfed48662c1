//! What a run reports about the business events that its tags read.

use std::collections::BTreeSet;

use tagma_core::segment::Warning;

use super::{PublishedVersion, TagService};
use crate::service::read::{event_notices::event_warnings, point::ReadPoint};

impl TagService {
    /// The warnings at the index that the run of these versions read.
    pub(crate) async fn run_warnings(&self, versions: &[PublishedVersion]) -> Vec<Warning> {
        let Some(first) = versions.first() else {
            return Vec::new();
        };
        let view = self.context.view().await;
        let index = first.published.source_index;
        let at = (index, first.published.as_of);
        let point = ReadPoint::at(&self.context, &view, at, view.whole().zone_at(index));
        let tags = Vec::from_iter(
            versions
                .iter()
                .map(|one| one.published.definition.name.clone()),
        );
        event_warnings(&self.context, &point, &BTreeSet::new(), &tags).await
    }
}
