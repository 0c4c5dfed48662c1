//! InsightService.

use std::time::Instant;

use tagma_core::{
    insight::{Group, GroupBy, SUPPORT_MIN, TagCounts, ValueTgi, cells},
    schema::TagKind,
    segment::{DateUnit, ExpressionInput},
};
use tagma_insight::{Baseline, CountedTag, RetentionQuery, TagGroups, ValueQuery, ValueSource};
use tagma_proto::pb::insight::v1::{
    self as pb, CompareRequest, CompareResponse, DistributionRequest, DistributionResponse,
    FunnelRequest, FunnelResponse, RetentionRequest, RetentionResponse, TgiRequest, TgiResponse,
    insight_service_server::InsightService, suggest_values_request::Source, tag_groups,
    tgi_request,
};
use tagma_proto::pb::segment::v1::DateUnit as WireUnit;
use tonic::Status;

use super::{
    convert::{invalid, read_request, status, warning_details, warning_texts},
    event_analysis::week_start,
    expression::written,
    rpc_table::rpc_table,
};
use crate::service::NodeHost;

rpc_table! { InsightService for NodeHost;
    local distribution(DistributionRequest) => distribution;
    local suggest_values(pb::SuggestValuesRequest) => suggest_values;
    local tgi(TgiRequest) => tgi;
    local compare(CompareRequest) => compare;
    local funnel(FunnelRequest) => funnel;
    local retention(RetentionRequest) => retention;
}

async fn distribution(
    host: &NodeHost,
    request: DistributionRequest,
) -> Result<DistributionResponse, Status> {
    let started = Instant::now();
    let tags: Vec<TagGroups> = request.tags.into_iter().map(groups).collect();
    let audience = request.audience.map(audience).transpose()?;
    let host = host.clone().at(read_request(request.at));
    let (spread, summaries) = if request.histogram {
        let histograms = tagma_insight::histograms(&host, &tags, audience).await;
        histograms.map_err(status)?
    } else {
        let spread = tagma_insight::distribution(&host, &tags, audience).await;
        (spread.map_err(status)?, Vec::new())
    };
    let mut tags = distributions(&spread.tags, &spread.answer.tags);
    for (tag, summary) in tags.iter_mut().zip(summaries) {
        tag.summary = summary.map(|summary| pb::NumberSummary {
            sum: summary.sum,
            mean: summary.mean,
            min: summary.min,
            max: summary.max,
            bin_width: summary.bin_width,
        });
    }
    Ok(DistributionResponse {
        count: spread.answer.sizes.first().copied().unwrap_or(0),
        population: spread.population,
        tags,
        log_index: spread.index.0,
        as_of_unix_us: spread.as_of.0,
        elapsed_us: micros_since(started),
        warnings: warning_texts(&spread.warnings),
        warning_details: warning_details(&spread.warnings),
    })
}

async fn suggest_values(
    host: &NodeHost,
    request: pb::SuggestValuesRequest,
) -> Result<pb::SuggestValuesResponse, Status> {
    let source = match request.source {
        Some(Source::Column(column)) => ValueSource::Column {
            table: column.table,
            name: column.name,
            events: request.events,
            include_guests: request.include_guests,
        },
        _ if !request.events.is_empty() => return Err(invalid("`events` requires `column`")),
        Some(Source::Tag(name)) => ValueSource::Tag(name),
        None => ValueSource::AllTags,
    };
    let query = ValueQuery {
        source,
        search: request.search,
        limit: (request.limit > 0).then_some(request.limit),
    };
    let host = host.clone().at(read_request(request.at));
    let found = tagma_insight::suggest_values(&host, query).await;
    let found = found.map_err(status)?;
    let values = found.values.into_iter().map(|one| pb::SuggestedValue {
        tag: one.tag.map(String::from).unwrap_or_default(),
        value: one.value,
        people: one.people,
        rows: one.rows,
    });
    Ok(pb::SuggestValuesResponse {
        values: values.collect(),
        has_more: found.has_more,
        log_index: found.index.0,
        as_of_unix_us: found.as_of.0,
    })
}

async fn tgi(host: &NodeHost, request: TgiRequest) -> Result<TgiResponse, Status> {
    let started = Instant::now();
    let tags: Vec<TagGroups> = request.tags.into_iter().map(groups).collect();
    let target = written(request.target.and_then(|target| target.expression))?;
    let baseline = match request.against {
        Some(tgi_request::Against::Rest(true)) => Baseline::Rest,
        None | Some(tgi_request::Against::Rest(false)) => Baseline::Everybody,
        Some(tgi_request::Against::Audience(others)) => Baseline::Audience(audience(others)?),
    };
    let support_min = request.support_min.unwrap_or(SUPPORT_MIN);
    let host = host.clone().at(read_request(request.at));
    let asked = tagma_insight::tgi(&host, &tags, (target, baseline), support_min);
    let (found, left_out) = asked.await.map_err(status)?;
    let values = found
        .answer
        .values
        .iter()
        .map(|value| value_tgi(value, &found.tags));
    Ok(TgiResponse {
        target: found.answer.target,
        baseline: found.answer.baseline,
        rest: found.answer.rest,
        values: values.collect(),
        tags: found.tags.iter().map(tag_info).collect(),
        left_out,
        log_index: found.index.0,
        as_of_unix_us: found.as_of.0,
        elapsed_us: micros_since(started),
        warnings: warning_texts(&found.warnings),
        warning_details: warning_details(&found.warnings),
    })
}

async fn compare(host: &NodeHost, request: CompareRequest) -> Result<CompareResponse, Status> {
    let started = Instant::now();
    let tags: Vec<TagGroups> = request.tags.into_iter().map(groups).collect();
    let audiences = request.audiences.into_iter().map(audience);
    let audiences = audiences.collect::<Result<Vec<_>, _>>()?;
    let host = host.clone().at(read_request(request.at));
    let compared = tagma_insight::compare(&host, audiences, &tags).await;
    let compared = compared.map_err(status)?;
    let sizes = &compared.answer.sizes;
    let overlaps = &compared.answer.overlaps;
    let overlaps = cells(sizes.len()).into_iter().zip(overlaps);
    let overlaps = overlaps.map(|(cell, count)| pb::Overlap {
        audiences: cell.sets.into_iter().map(|set| set as u32).collect(),
        exactly: cell.exactly,
        count: *count,
    });
    Ok(CompareResponse {
        counts: sizes.clone(),
        population: compared.population,
        overlaps: overlaps.collect(),
        tags: distributions(&compared.tags, &compared.answer.tags),
        log_index: compared.index.0,
        as_of_unix_us: compared.as_of.0,
        elapsed_us: micros_since(started),
        warnings: warning_texts(&compared.warnings),
        warning_details: warning_details(&compared.warnings),
    })
}

async fn funnel(host: &NodeHost, request: FunnelRequest) -> Result<FunnelResponse, Status> {
    let started = Instant::now();
    let funnel = written(request.expression)?;
    let audience = request.audience.map(audience).transpose()?;
    let tags: Vec<TagGroups> = request.tags.into_iter().map(groups).collect();
    let host = host.clone().at(read_request(request.at));
    let split = request.split.map(|split| tagma_insight::FunnelSplit {
        step: split.step as usize,
        column: split.column,
    });
    let came = tagma_insight::funnel(&host, funnel, audience, &tags, split).await;
    let came = came.map_err(status)?;
    let bar = |bar: &tagma_insight::Bar| pb::FunnelBar {
        step: bar.step.clone(),
        count: bar.people,
        segment: bar.segment.clone(),
    };
    let groups = came.answer.groups.iter().map(|group| pb::FunnelGroup {
        value: group.value.clone(),
        is_other: group.is_other,
        bars: group.bars.iter().map(bar).collect(),
    });
    Ok(FunnelResponse {
        count: came.answer.people,
        population: came.population,
        bars: came.answer.bars.iter().map(bar).collect(),
        groups: groups.collect(),
        tags: distributions(&came.tags, &came.answer.tags),
        log_index: came.index.0,
        as_of_unix_us: came.as_of.0,
        elapsed_us: micros_since(started),
        warnings: warning_texts(&came.warnings),
        warning_details: warning_details(&came.warnings),
    })
}

async fn retention(
    host: &NodeHost,
    mut request: RetentionRequest,
) -> Result<RetentionResponse, Status> {
    let started = Instant::now();
    let host = host.clone().at(read_request(request.at.take()));
    let query = retention_query(request)?;
    let came = tagma_insight::retention(&host, query).await;
    let came = came.map_err(status)?;
    let cohorts = came.answer.into_iter().map(|cohort| pb::Cohort {
        day: cohort.day,
        count: cohort.people,
        returned: cohort.returned,
        segment: cohort.segment,
        again: cohort.again,
    });
    Ok(RetentionResponse {
        population: came.population,
        cohorts: cohorts.collect(),
        log_index: came.index.0,
        as_of_unix_us: came.as_of.0,
        elapsed_us: micros_since(started),
        warnings: warning_texts(&came.warnings),
        warning_details: warning_details(&came.warnings),
    })
}

fn retention_query(request: RetentionRequest) -> Result<RetentionQuery, Status> {
    let unit = match request.period() {
        WireUnit::Day => DateUnit::Day,
        WireUnit::Week => DateUnit::Week,
        WireUnit::Month => DateUnit::Month,
        _ => return Err(invalid("`period` must be day, week or month")),
    };
    Ok(RetentionQuery {
        first: written(request.first.and_then(|first| first.expression))?,
        again: request.again.map(audience).transpose()?,
        audience: request.audience.map(audience).transpose()?,
        unit,
        periods: request.periods as usize,
        week_start: week_start(&request.week_start)?,
    })
}

fn micros_since(started: Instant) -> u64 {
    u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX)
}

fn audience(audience: pb::Audience) -> Result<ExpressionInput, Status> {
    written(audience.expression)
}

fn groups(asked: pb::TagGroups) -> TagGroups {
    let by = match asked.bins {
        None => GroupBy::Auto,
        Some(tag_groups::Bins::Edges(edges)) => GroupBy::Edges(edges.edges),
        Some(tag_groups::Bins::Quantiles(bins)) => GroupBy::Quantiles(bins),
    };
    TagGroups { tag: asked.tag, by }
}

pub(super) fn tag_info(tag: &CountedTag) -> pb::TagInfo {
    pb::TagInfo {
        name: tag.slot.name.to_string(),
        kind: tag.slot.kind.to_string(),
        display: tag.display.clone().into_iter().collect(),
        version: tag.slot.version.map_or(0, |version| version.0),
        several_values: tag.slot.kind == TagKind::Set,
    }
}

pub(super) fn group(group: &Group) -> pb::Group {
    let values = match group {
        Group::Value(value) => pb::group::Values::Value(value.to_text()),
        Group::Bin { low, high, closed } => pb::group::Values::Bin(pb::Bin {
            low: low.to_text(),
            high: high.to_text(),
            closed: *closed,
        }),
    };
    pb::Group {
        values: Some(values),
    }
}

fn distributions(tags: &[CountedTag], counts: &[TagCounts]) -> Vec<pb::TagDistribution> {
    let tags = tags.iter().zip(counts);
    let distribution = |(tag, counts): (&CountedTag, &TagCounts)| {
        let groups = counts
            .groups
            .iter()
            .map(|(values, counts)| pb::GroupCounts {
                group: Some(group(values)),
                counts: counts.clone(),
            });
        pb::TagDistribution {
            tag: Some(tag_info(tag)),
            with_value: counts.present.clone(),
            groups: groups.collect(),
            summary: None,
        }
    };
    tags.map(distribution).collect()
}

pub(super) fn value_tgi(value: &ValueTgi, tags: &[CountedTag]) -> pb::ValueTgi {
    let contrast = &value.contrast;
    let significance = contrast.significance();
    let ratio = contrast.interval().map(|interval| pb::Ratio {
        value: interval.ratio,
        low: interval.low,
        high: interval.high,
    });
    pb::ValueTgi {
        tag: tags
            .get(value.tag)
            .map(|tag| tag.slot.name.to_string())
            .unwrap_or_default(),
        group: Some(group(&value.group)),
        target: contrast.target.value,
        target_with_value: contrast.target.present,
        baseline: contrast.baseline.value,
        baseline_with_value: contrast.baseline.present,
        rest: contrast.rest.value,
        rest_with_value: contrast.rest.present,
        tgi: contrast.tgi(),
        tgi_of_all: contrast.tgi_of_all(),
        ratio,
        z: significance.map(|significance| significance.z),
        p: significance.map(|significance| significance.p),
        q: value.q,
    }
}
