//! TagHealthService. The leader serves it, because it has the query counts and the campaigns.

use std::collections::BTreeSet;

use tagma_core::time::print_date;
use tagma_proto::pb::tag::v1::{
    self as pb,
    tag_health_service_server::{TagHealthService, TagHealthServiceServer},
};
use tagma_tag_health::{
    ImpactNode, PeopleNumber, TagHealth, alert_tag_owners, count_impact, health_report,
    lineage_around, open_lineage,
};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    error::Result,
    service::{Context, NodeHost, tag_health::store_tag_health},
};

/// Adds the service to a coordinator's routes.
pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(TagHealthServiceServer::new(Handlers::new(context)))
}

rpc_table! { TagHealthService for Context;
    quorum list_health(pb::ListHealthRequest) => list_health;
    quorum check_health(pb::CheckHealthRequest) => check_health;
    quorum get_lineage(pb::GetLineageRequest) => get_lineage;
    quorum export_lineage(pb::ExportLineageRequest) => export_lineage;
}

async fn list_health(
    context: &Context,
    request: pb::ListHealthRequest,
) -> Result<pb::ListHealthResponse> {
    let report = health_report(&NodeHost::new(context.clone()), &request.names).await?;
    let with_history = !request.names.is_empty();
    Ok(pb::ListHealthResponse {
        tags: report
            .tags
            .iter()
            .map(|tag| health(tag, with_history))
            .collect(),
        unmeasured_tags: report.unmeasured.len() as u32,
        counted_since: print_date(report.since),
    })
}

async fn check_health(
    context: &Context,
    _: pb::CheckHealthRequest,
) -> Result<pb::CheckHealthResponse> {
    store_tag_health(context).await?;
    Ok(pb::CheckHealthResponse {
        alert_failures: alert_tag_owners(&NodeHost::new(context.clone())).await?,
    })
}

async fn get_lineage(
    context: &Context,
    request: pb::GetLineageRequest,
) -> Result<pb::GetLineageResponse> {
    let depth = if request.depth == 0 {
        u32::MAX
    } else {
        request.depth
    };
    let host = NodeHost::new(context.clone());
    let mut impact = lineage_around(&host, &request.node, depth).await?;
    if request.with_impact {
        count_impact(&host, &mut impact).await?;
    }
    Ok(pb::GetLineageResponse {
        nodes: impact.nodes.into_iter().map(node).collect(),
        tagged: impact.tagged.map(people),
        in_segments: impact.in_segments.map(people),
    })
}

async fn export_lineage(
    context: &Context,
    request: pb::ExportLineageRequest,
) -> Result<pb::ExportLineageResponse> {
    Ok(pb::ExportLineageResponse {
        events: open_lineage(&NodeHost::new(context.clone()), &request.namespace).await?,
    })
}

fn health(tag: &TagHealth, with_history: bool) -> pb::TagHealth {
    let (scores, queries) = (&tag.days.scores, &tag.days.queries);
    let days = BTreeSet::from_iter(scores.keys().chain(queries.keys()).filter(|_| with_history));
    let history = days.into_iter().map(|day| pb::HealthDay {
        date: print_date(*day),
        score: scores.get(day).copied(),
        queries: queries.get(day).copied().unwrap_or(0),
    });
    let findings = tag.findings.iter().map(|finding| pb::HealthFinding {
        reason: finding.reason().to_owned(),
        points: finding.points,
        message: finding.message(),
        advice: finding.advice(),
        arguments: finding
            .arguments
            .iter()
            .map(|(name, value)| ((*name).to_owned(), value.clone()))
            .collect(),
    });
    let duplicates = tag
        .duplicates
        .iter()
        .map(|(name, overlap)| pb::DuplicateTag {
            name: name.to_string(),
            overlap: overlap.part as f64 / overlap.of as f64,
            compared_people: overlap.of as u32,
        });
    pb::TagHealth {
        name: tag.name.to_string(),
        owner: tag.owner.clone().unwrap_or_default(),
        score: tag.score,
        grade: tag.grade().to_owned(),
        findings: findings.collect(),
        queries: tag.queries,
        last_queried: queries
            .keys()
            .next_back()
            .copied()
            .map(print_date)
            .unwrap_or_default(),
        readers: tag.readers as u32,
        unused: tag.is_unused,
        duplicates: duplicates.collect(),
        history: history.collect(),
    }
}

fn people(PeopleNumber { count, expr }: PeopleNumber) -> pb::LineagePeople {
    pb::LineagePeople { count, expr }
}

fn node(node: ImpactNode) -> pb::LineageNode {
    pb::LineageNode {
        id: node.id.to_string(),
        kind: node.id.kind.to_owned(),
        name: node.id.name,
        display: node.display.into_iter().collect(),
        distance: node.distance,
        inputs: node.inputs.iter().map(ToString::to_string).collect(),
        has_more: node.has_more,
        people: node.people.map(people),
        conversion: node.conversion.map(|conversion| pb::LineageConversion {
            converted: Some(people(conversion.converted)),
            rate: conversion.rate,
            holdout_rate: conversion.holdout_rate,
            simulated: conversion.simulated,
        }),
    }
}
