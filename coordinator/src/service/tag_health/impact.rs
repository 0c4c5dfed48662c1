//! The lineage around one node, with the people and conversions downstream of it.

use std::collections::BTreeMap;

use futures::FutureExt;
use tagma_core::{
    ErrorKind,
    access::Permission,
    schema::Name,
    segment::{Expr, print},
};
use tagma_delivery::report::{PeopleNumber, Report};

use super::{graph::NodeId, measurements::tag_condition};
use crate::{
    error::Result,
    service::{
        Context, ReadRequest,
        read::{point::ReadPoint, selections},
    },
};

/// Nodes of each kind that one request counts, nearest first.
const COUNTS_MAX: usize = 200;
/// The same for campaigns and deliveries, whose reports read their ledgers.
const REPORTS_MAX: usize = 20;

/// A part of the lineage.
#[derive(Default)]
pub(crate) struct Impact {
    pub(crate) nodes: Vec<ImpactNode>,
    /// Distinct people who have a downstream tag.
    pub(crate) tagged: Option<PeopleNumber>,
    /// Distinct people in downstream segments.
    pub(crate) in_segments: Option<PeopleNumber>,
}

/// A node, seen from the requested one.
pub(crate) struct ImpactNode {
    pub(crate) id: NodeId,
    pub(crate) display: BTreeMap<String, String>,
    pub(crate) distance: i32,
    pub(crate) inputs: Vec<NodeId>,
    pub(crate) has_more: bool,
    pub(crate) people: Option<PeopleNumber>,
    pub(crate) report: Option<Report>,
}

impl Impact {
    fn downstream(&mut self, kind: &str) -> Vec<&mut ImpactNode> {
        self.nodes
            .iter_mut()
            .filter(|node| node.distance >= 0 && node.id.kind == kind)
            .collect()
    }
}

impl Context {
    /// The nodes within `depth` steps of `node`, without numbers.
    ///
    /// # Errors
    /// Invalid for an unknown kind; NotFound for an unknown or hidden node; NotLeader.
    pub(crate) async fn lineage_around(&self, node: &str, depth: u32) -> Result<Impact> {
        let view = self.view().await;
        let graph = self.lineage_graph(&view).boxed().await?;
        let start = graph.find(node)?;
        self.caller.note("node", &start);
        let (near, mut impact) = (graph.around(&start, depth), Impact::default());
        for (id, distance) in &near {
            let node = &graph.nodes[id];
            impact.nodes.push(ImpactNode {
                id: id.clone(),
                display: node.display.clone(),
                distance: *distance,
                inputs: node
                    .inputs
                    .iter()
                    .filter(|input| near.contains_key(input))
                    .cloned()
                    .collect(),
                has_more: node
                    .next(*distance)
                    .iter()
                    .any(|next| !near.contains_key(next)),
                people: None,
                report: None,
            });
        }
        impact.nodes.sort_by_key(|node| node.distance);
        Ok(impact)
    }

    /// Adds the numbers of people within the caller's row scope.
    ///
    /// # Errors
    /// PermissionDenied without `count`; those of the shards.
    pub(crate) async fn count_impact(&self, impact: &mut Impact) -> Result<()> {
        self.caller.require(Permission::Count)?;
        let read = ReadRequest {
            at_least: Some(self.catalog().defined),
            ..ReadRequest::default()
        };
        let point = ReadPoint::resolve(self, &read).await?;
        impact.tagged = self.count_nodes(&point, impact.downstream("tag")).await?;
        impact.in_segments = self
            .count_nodes(&point, impact.downstream("segment"))
            .await?;
        self.count_nodes(&point, impact.downstream("list")).await?;
        if !self.caller.allows(Permission::Deliver) {
            return Ok(());
        }
        let (engine, viewer) = (self.deliveries.engine().await?, self.author());
        for kind in ["campaign", "delivery"] {
            for node in impact.downstream(kind).into_iter().take(REPORTS_MAX) {
                let report = match kind {
                    "campaign" => engine.campaign_report(&viewer, &node.id.name).boxed().await,
                    _ => engine.delivery_report(&viewer, &node.id.name).boxed().await,
                };
                node.report = if_countable(report.map_err(Into::into))?;
                node.people = node
                    .report
                    .as_ref()
                    .map(|report| report.total.people.clone());
            }
        }
        Ok(())
    }

    /// Counts each node, and returns the size of their union.
    async fn count_nodes(
        &self,
        point: &ReadPoint,
        nodes: Vec<&mut ImpactNode>,
    ) -> Result<Option<PeopleNumber>> {
        let (mut sets, mut last) = (Vec::new(), None);
        for node in nodes {
            let set = match (node.id.kind, Name::new(&node.id.name)) {
                ("segment", Ok(name)) => Expr::Segment(name),
                ("list", Ok(name)) => Expr::List(name),
                _ => tag_condition(&node.id.name, "IS NOT NULL")?,
            };
            if sets.len() < COUNTS_MAX {
                last = if_countable(self.count_set(point, &set).boxed().await)?;
                node.people.clone_from(&last);
            }
            sets.push(set);
        }
        if sets.len() < 2 {
            return Ok(last);
        }
        if_countable(self.count_set(point, &Expr::Or(sets)).boxed().await)
    }

    async fn count_set(&self, point: &ReadPoint, set: &Expr) -> Result<PeopleNumber> {
        let bound = point.bind_saved(&[set])?;
        let _permit = self.gates.count(&bound).await?;
        let counted = selections::count(self, point, &bound).await?;
        Ok(PeopleNumber {
            count: counted.counts.last().copied().unwrap_or(0),
            expr: print(set),
        })
    }
}

/// `None` if the node itself has no number, such as a draft campaign or a segment that fails.
fn if_countable<T>(result: Result<T>) -> Result<Option<T>> {
    use ErrorKind::{Conflict, Invalid, NotFound};
    match result {
        Err(error) if matches!(error.kind(), Conflict | Invalid | NotFound) => Ok(None),
        result => result.map(Some),
    }
}
