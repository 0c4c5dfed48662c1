//! `HealthHost`: the coordinator as tag health sees it.

use std::sync::Arc;

use tagma_core::{
    AsOf, LogIndex, Message, Term,
    access::Permission,
    catalog::{Catalog, DataObject, Lineage, ObjectRef, RecordChange},
    schema::TagDefinition,
};
use tagma_delivery::Host as _;
use tagma_tag_health::{self as health, Deliveries, Host, Result, Snapshot, TagHealthState};

use super::{deliveries::LeaderDeliveries, snapshot::ClusterSnapshot};
use crate::{
    clock::now_micros,
    service::{
        Context,
        authz::View,
        delivery::{ClusterHost, LeaderEngine},
        read::point::{ReadPoint, ReadRequest},
    },
    settings::DeliverySettings,
};

/// Acts for the caller of a context.
pub(crate) struct HealthHost<'a> {
    context: &'a Context,
    state: Arc<TagHealthState>,
}

impl<'a> HealthHost<'a> {
    pub(crate) fn new(context: &'a Context) -> Self {
        let state = context.state();
        Self { context, state }
    }

    /// The history is stored like the state of deliveries.
    fn storage(&self, term: Term) -> ClusterHost {
        ClusterHost::new(self.context.clone(), DeliverySettings::default(), term)
    }
}

/// Runs [`health::store_tag_health`] for Tagma itself, whichever caller the context has.
pub(crate) async fn store_tag_health(context: &Context) -> Result<usize> {
    let unrestricted = context.acting_for(Arc::default());
    health::store_tag_health(&HealthHost::new(&unrestricted)).await
}

/// Runs [`health::repeated_values`] at `point`.
pub(in crate::service) async fn repeated_values(
    context: &Context,
    point: ReadPoint,
    tags: &[TagDefinition],
) -> Vec<Message> {
    let snapshot = ClusterSnapshot::new(context, point);
    health::repeated_values(&HealthHost::new(context), &snapshot, tags).await
}

#[tagma_macros::async_impl]
impl Host for HealthHost<'_> {
    fn state(&self) -> &TagHealthState {
        &self.state
    }

    fn now(&self) -> i64 {
        now_micros()
    }

    fn catalog(&self) -> Arc<Catalog> {
        self.context.catalog()
    }

    async fn lineage(&self, catalog: &Catalog) -> Arc<Lineage> {
        self.context.lineage_of(catalog).await
    }

    fn require(&self, permission: Permission) -> Result<()> {
        self.context.caller.require(permission)
    }

    fn sees_statistics(&self) -> bool {
        self.context.caller.sees_statistics()
    }

    fn note(&self, key: &str, value: &str) {
        self.context.caller.note(key, value);
    }

    async fn view(&self) -> Box<dyn health::View + '_> {
        let (context, view) = (self.context, self.context.view().await);
        Box::new(CallerView { context, view })
    }

    async fn latest(&self) -> Result<Box<dyn Snapshot + '_>> {
        let read = ReadRequest {
            at_least: Some(self.context.catalog().defined),
            ..ReadRequest::default()
        };
        let point = ReadPoint::resolve(self.context, &read).await?;
        Ok(Box::new(ClusterSnapshot::new(self.context, point)))
    }

    async fn deliveries(&self) -> Result<Box<dyn Deliveries + '_>> {
        let (context, engine) = (self.context, LeaderEngine::get(self.context).await?);
        Ok(Box::new(LeaderDeliveries { context, engine }))
    }

    fn check_writable(&self) -> Result<()> {
        self.context.in_touch()?;
        self.context.room.check()
    }

    fn term(&self) -> Term {
        self.context.raft.leadership().borrow().term
    }

    async fn get(&self, object: &ObjectRef) -> Result<Vec<u8>> {
        let bytes = self.storage(self.term()).get(object).await;
        Ok(bytes?.into())
    }

    async fn put(&self, term: Term, bytes: Vec<u8>) -> Result<ObjectRef> {
        let object = self.storage(term).put(bytes.into()).await;
        object.map_err(Into::into)
    }

    async fn commit(&self, term: Term, change: RecordChange) -> Result<LogIndex> {
        let revision = self.storage(term).commit(vec![change]).await;
        revision.map_err(Into::into)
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
        Ok(Box::new(ClusterSnapshot::new(self.context, point)))
    }
}
