//! Conditions for one person, with those of the saved segments among them.

use std::collections::BTreeMap;

use tagma_client::{Connection, Failure};
use tagma_proto::pb::{
    catalog::v1::{ListSegmentsRequest, Segment},
    segment::v1::{ExplainRequest, ExplainResponse, LeafTruth, ReadAt},
};

/// A condition and where it stands.
#[derive(Debug)]
pub(super) struct Told {
    pub(super) leaf: LeafTruth,
    /// The saved segment whose condition it is; `None`: the expression's own.
    pub(super) segment: Option<String>,
    /// Saved segments around it.
    pub(super) depth: usize,
}

/// The conditions in written order, each saved segment followed by those of its definition. They
/// are asked at the same index and instant, in the segment's own zone.
pub(super) async fn unfold(
    connection: &Connection,
    person: &str,
    explained: &ExplainResponse,
) -> Result<Vec<Told>, Failure> {
    let own = explained.leaves.iter().rev().map(|leaf| Told {
        leaf: leaf.clone(),
        segment: None,
        depth: 0,
    });
    let mut open: Vec<Told> = own.collect();
    let is_segment = |told: &Told| told.leaf.expr.starts_with("segment(");
    let mut segments: BTreeMap<String, Segment> = BTreeMap::new();
    if open.iter().any(is_segment) {
        let log_index = Some(explained.log_index);
        let request = ListSegmentsRequest { log_index };
        let listed = connection.list_segments(request).await?;
        let named = |segment: Segment| (format!("segment('{}')", segment.name), segment);
        segments.extend(listed.segments.into_iter().map(named));
    }
    let mut told = Vec::with_capacity(open.len());
    while let Some(next) = open.pop() {
        if let Some(segment) = segments.get(&next.leaf.expr) {
            let request = ExplainRequest {
                expression: Some(segment.expr.clone().into()),
                person: person.to_owned(),
                at: Some(ReadAt {
                    log_index: Some(explained.log_index),
                    as_of_unix_us: Some(explained.as_of_unix_us),
                    timezone: segment.timezone.clone(),
                    ..ReadAt::default()
                }),
            };
            let inner = connection.explain(request).await?.leaves;
            open.extend(inner.into_iter().rev().map(|leaf| Told {
                leaf,
                segment: Some(segment.name.clone()),
                depth: next.depth + 1,
            }));
        }
        told.push(next);
    }
    Ok(told)
}
