//! SlotService. Every coordinator serves the reads, and the leader the writes.

use tagma_core::OneId;
use tagma_delivery::report::Estimate;
use tagma_proto::pb::{
    delivery::v1 as delivery,
    slot::v1::{
        self as pb,
        slot_service_server::{SlotService, SlotServiceServer},
    },
};
use tagma_slots::{Decision, OfferReport, SavedSlot, SlotDocument, SlotEvent};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    clock::now_micros,
    error::Result,
    service::{
        Context,
        person::decide::{PreparedSlot, SLOTS_MAX, decide},
        slots::{self, CountedSet},
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(SlotServiceServer::new(Handlers::new(context)))
}

rpc_table! { SlotService for Context;
    local decide(pb::DecideRequest) => decide_with_tokens;
    leader record_slot_events(pb::RecordSlotEventsRequest) => record;
    local list_slots(pb::ListSlotsRequest) => list;
    leader save_slot(pb::SaveSlotRequest) => save;
    local preview_slot(pb::PreviewSlotRequest) => preview;
    local explain_slots(pb::ExplainSlotsRequest) => explain;
    local get_slot_report(pb::GetSlotReportRequest) => report;
}

async fn list(context: &Context, _: pb::ListSlotsRequest) -> Result<pb::ListSlotsResponse> {
    let saved = slots::list(context).await?;
    let slots = saved.iter().map(slot_to_wire).collect();
    Ok(pb::ListSlotsResponse { slots })
}

async fn report(
    context: &Context,
    request: pb::GetSlotReportRequest,
) -> Result<pb::GetSlotReportResponse> {
    let report = slots::report(context, &request.name, request.since_unix_us).await?;
    Ok(pb::GetSlotReportResponse {
        offers: report.offers.into_iter().map(report_to_wire).collect(),
        total: Some(report_to_wire(report.total)),
        has_goal: report.has_goal,
        has_revenue: report.has_revenue,
    })
}

async fn decide_with_tokens(
    context: &Context,
    request: pb::DecideRequest,
) -> Result<pb::DecideResponse> {
    let prepared = PreparedSlot::saved(context, &request.slots).await?;
    let decided = decide(context, &request.person, &prepared).await?;
    let key = slots::token_key(context);
    let now = now_micros();
    let decisions = prepared.iter().zip(decided.decisions);
    let decisions = decisions.map(|(one, decision)| {
        let token = key.issue(&one.slot, &decision, now);
        decision_to_wire(&one.slot.document, decision, token)
    });
    Ok(pb::DecideResponse {
        decisions: decisions.collect(),
        log_index: decided.index.0,
    })
}

async fn record(
    context: &Context,
    request: pb::RecordSlotEventsRequest,
) -> Result<pb::RecordSlotEventsResponse> {
    let events = request.events.into_iter();
    let events =
        Vec::from_iter(events.map(|pb::SlotEvent { token, kind }| SlotEvent { token, kind }));
    let results = slots::record(context, &events).await?;
    let results = results.into_iter().map(str::to_owned).collect();
    Ok(pb::RecordSlotEventsResponse { results })
}

async fn save(context: &Context, request: pb::SaveSlotRequest) -> Result<pb::SaveSlotResponse> {
    let saved = slots::save(context, &request.json, request.revision).await?;
    let slot = Some(slot_to_wire(&saved));
    Ok(pb::SaveSlotResponse { slot })
}

async fn preview(
    context: &Context,
    request: pb::PreviewSlotRequest,
) -> Result<pb::PreviewSlotResponse> {
    let counts = slots::count(context, &request.name, &request.json).await?;
    let counted = |set: CountedSet| Some(people_number(set.people, set.expr));
    let offers = counts.offers.into_iter().map(|offer| pb::OfferCount {
        name: offer.name,
        active: offer.is_active,
        people: counted(offer.people),
        lost: counted(offer.lost),
        eligible: counted(offer.eligible),
    });
    Ok(pb::PreviewSlotResponse {
        offers: offers.collect(),
        held_out: counted(counts.held_out),
        default_people: counted(counts.default),
        refusing: counts.refusing,
        total: counts.total,
        log_index: counts.index.0,
    })
}

async fn explain(
    context: &Context,
    mut request: pb::ExplainSlotsRequest,
) -> Result<pb::ExplainSlotsResponse> {
    if request.json.is_empty() && request.slots.is_empty() {
        let saved = slots::list(context).await?;
        let first = saved.iter().take(SLOTS_MAX);
        request.slots = first.map(|one| one.name().to_string()).collect();
    }
    let prepared = if !request.json.is_empty() {
        vec![slots::draft(context, &request.json).await?]
    } else if request.slots.is_empty() {
        Vec::new()
    } else {
        PreparedSlot::saved(context, &request.slots).await?
    };
    let decided = decide(context, &request.person, &prepared).await?;
    let explained = prepared.iter().zip(decided.decisions);
    let explained = explained.map(|(one, decision)| explanation(&one.slot.document, decision));
    Ok(pb::ExplainSlotsResponse {
        oneid: decided.oneid.map_or(0, OneId::get),
        slots: explained.collect(),
    })
}

fn explanation(slot: &SlotDocument, decision: Decision) -> pb::SlotExplanation {
    let offers = slot.offers.iter().zip(&decision.statuses);
    let offers = offers.map(|(offer, status)| pb::OfferExplanation {
        name: offer.name.to_string(),
        title: offer.title.clone(),
        status: (*status).to_owned(),
    });
    pb::SlotExplanation {
        title: slot.title.clone(),
        reason: decision.reason.to_owned(),
        offers: offers.collect(),
        probability: decision.probability,
        decision: Some(decision_to_wire(slot, decision, String::new())),
    }
}

fn decision_to_wire(slot: &SlotDocument, decision: Decision, token: String) -> pb::Decision {
    let offer = decision
        .shown()
        .map(|one| slot.offers[one].name.to_string());
    pb::Decision {
        slot: slot.name.to_string(),
        offer: offer.unwrap_or_default(),
        content: decision.content.into_iter().collect(),
        token,
    }
}

fn slot_to_wire(saved: &SavedSlot) -> pb::Slot {
    pb::Slot {
        name: saved.name().to_string(),
        title: saved.document.title.clone(),
        json: saved.document.to_json().to_string(),
        yaml: saved.document.to_yaml(),
        revision: saved.revision.0,
        origin: saved.origin().name().to_owned(),
    }
}

fn people_number(count: u64, expr: String) -> delivery::PeopleNumber {
    delivery::PeopleNumber { count, expr }
}

fn report_to_wire(offer: OfferReport) -> pb::OfferReport {
    let estimate =
        |Estimate { value, low, high }: Estimate| delivery::Estimate { value, low, high };
    pb::OfferReport {
        name: offer.name,
        title: offer.title,
        reach: Some(people_number(offer.reach, offer.reach_expr)),
        impressions: offer.impressions,
        clicked: Some(people_number(offer.clicked, offer.clicked_expr)),
        clicks: offer.clicks,
        converted: offer.converted,
        revenue: offer.revenue,
        compared: offer.compared,
        held_out: offer.held_out,
        verdict: offer.verdict.to_owned(),
        added_conversion_rate: offer.added_conversion_rate.map(estimate),
        added_revenue: offer.added_revenue.map(estimate),
    }
}
