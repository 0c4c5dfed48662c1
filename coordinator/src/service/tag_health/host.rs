//! The coordinator as tag health sees it.

use std::sync::Arc;

use tagma_core::{
    AsOf, Message,
    catalog::{Catalog, DataObject, Lineage},
    schema::TagDefinition,
};
use tagma_tag_health::{self as health, Deliveries, Result, Snapshot, TagHealthState};

use super::deliveries::LeaderDeliveries;
use crate::service::{
    Context,
    authz::View,
    delivery::LeaderEngine,
    host::{NodeHost, NodeSnapshot},
    read::point::{ReadPoint, ReadRequest},
};

/// Runs [`health::store_tag_health`] for Tagma itself, whichever caller the context has.
pub(crate) async fn store_tag_health(context: &Context) -> Result<usize> {
    health::store_tag_health(&NodeHost::new(context.unrestricted())).await
}

/// Runs [`health::repeated_values`] at `point`.
pub(in crate::service) async fn repeated_values(
    context: &Context,
    point: ReadPoint,
    tags: &[TagDefinition],
) -> Vec<Message> {
    let snapshot = NodeSnapshot::new(context.clone(), point);
    health::repeated_values(&NodeHost::new(context.clone()), &snapshot, tags).await
}

#[tagma_macros::async_impl]
impl tagma_tag_health::Host for NodeHost {
    fn state(&self) -> Arc<TagHealthState> {
        self.context.state()
    }

    async fn lineage(&self, catalog: &Catalog) -> Arc<Lineage> {
        self.context.lineage_of(catalog).await
    }

    async fn view(&self) -> Box<dyn health::View + '_> {
        let context = &self.context;
        let view = context.view().await;
        Box::new(CallerView { context, view })
    }

    async fn latest(&self) -> Result<Box<dyn Snapshot + '_>> {
        let read = ReadRequest::at_least(self.context.catalog().defined);
        Ok(NodeSnapshot::open(&self.context, &read).await?)
    }

    async fn deliveries(&self) -> Result<Box<dyn Deliveries + '_>> {
        let context = &self.context;
        let engine = LeaderEngine::get(context).await?;
        Ok(Box::new(LeaderDeliveries { context, engine }))
    }
}

struct CallerView<'a> {
    context: &'a Context,
    view: Arc<View>,
}

impl health::View for CallerView<'_> {
    fn visible(&self) -> &Catalog {
        self.view.visible()
    }

    fn whole(&self) -> &Catalog {
        self.view.whole()
    }

    fn hides(&self, object: &DataObject) -> bool {
        self.view.hides(object)
    }

    fn snapshot(&self, as_of: AsOf) -> Result<Box<dyn Snapshot + '_>> {
        let (at, zone) = (
            (self.visible().applied, as_of),
            self.context.cluster()?.zone,
        );
        let point = ReadPoint::at(self.context, &self.view, at, &zone);
        Ok(Box::new(NodeSnapshot::new(self.context.clone(), point)))
    }
}
