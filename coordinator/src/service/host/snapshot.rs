//! `NodeSnapshot`: a [`ReadPoint`], which applies the caller's restrictions, as a [`Snapshot`].

use std::sync::Arc;

use tagma_core::{
    AsOf, LogIndex,
    catalog::Catalog,
    segment::{Bound, Expr},
};
use tagma_host::{Permit, Snapshot};

use crate::{
    error::Result,
    service::{
        Context,
        area_states::AreaStates,
        read::point::{ReadPoint, ReadRequest},
    },
};

/// A read point with the coordinator that reads it.
#[derive(Clone)]
pub(crate) struct NodeSnapshot {
    pub(in crate::service) context: Context,
    pub(in crate::service) point: ReadPoint,
    /// Whether a tag run reads this snapshot. It then needs no admission permit, because it has no
    /// caller who could retry.
    pub(in crate::service) is_run: bool,
    /// Caches that last as long as the snapshot.
    pub(in crate::service) caches: Arc<AreaStates>,
}

impl NodeSnapshot {
    pub(in crate::service) fn new(context: Context, point: ReadPoint) -> Self {
        Self {
            context,
            point,
            is_run: false,
            caches: Arc::default(),
        }
    }

    pub(in crate::service) async fn open(context: &Context, at: &ReadRequest) -> Result<Box<Self>> {
        let point = ReadPoint::resolve(context, at).await?;
        Ok(Box::new(Self::new(context.clone(), point)))
    }
}

#[tagma_macros::async_impl]
impl Snapshot for NodeSnapshot {
    fn catalog(&self) -> &Catalog {
        &self.point.catalog
    }

    fn index(&self) -> LogIndex {
        self.point.index
    }

    fn as_of(&self) -> AsOf {
        self.point.as_of
    }

    fn zone(&self) -> &str {
        &self.point.zone
    }

    fn cluster_zone(&self) -> &str {
        &self.point.cluster_zone
    }

    fn sees_statistics(&self) -> bool {
        self.context.caller.sees_statistics()
    }

    fn bind_saved(&self, exprs: &[&Expr]) -> Result<Bound> {
        self.point.bind_saved(exprs)
    }

    async fn admit(&self) -> Result<Permit> {
        if self.is_run {
            return Ok(Box::new(()));
        }
        Ok(Box::new(self.context.gates.insights.enter().await?))
    }
}
