//! BusinessEventService.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex, Message,
    business_event::{EventSource, Refunds, StatusClass, UNCLASSIFIED},
    catalog::ProducerId,
    document::ToDocument,
    schema::Name,
    segment::{Scalar, print_scalar},
};
use tagma_mapping::events::{
    ConceptDefinition, ConceptRequest, PropertyRoles, ProposalRequest, Question, StatusChoice,
    StatusTotal, TableRole,
};
use tagma_proto::{
    diagnostic_to_wire, messages_to_wire,
    pb::{
        catalog::v1::{
            self as pb,
            business_event_service_server::{BusinessEventService, BusinessEventServiceServer},
        },
        common::v1::Diagnostic,
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::{
    catalog::parse_name,
    convert::{invalid, non_empty, read_request, status},
    rpc_table::{Handlers, rpc_table},
};
use crate::service::{
    Context,
    business_events::{
        self, Conversion, DescribedEvent, DescribedMetric, EventChoice, EventEdits, EventPreview,
        PreviewedConcept,
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(BusinessEventServiceServer::new(Handlers::new(context)))
}

rpc_table! { BusinessEventService for Context;
    local list_business_events(pb::ListBusinessEventsRequest) => list_business_events;
    local propose_business_event(pb::ProposeBusinessEventRequest) => propose_business_event;
    local preview_business_event(pb::PreviewBusinessEventRequest) => preview_business_event;
    local propose_conversions(pb::ProposeConversionsRequest) => propose_conversions;
    custom review_load(pb::ReviewLoadRequest) => review_load;
}

async fn list_business_events(
    context: &Context,
    request: pb::ListBusinessEventsRequest,
) -> Result<pb::ListBusinessEventsResponse, Status> {
    let at_least = request.at_least.map(LogIndex);
    let (events, metrics) = business_events::list(context, at_least)
        .await
        .map_err(status)?;
    Ok(pb::ListBusinessEventsResponse {
        events: events.into_iter().map(event).collect(),
        metrics: metrics.into_iter().map(metric).collect(),
    })
}

async fn propose_business_event(
    context: &Context,
    request: pb::ProposeBusinessEventRequest,
) -> Result<pb::ProposeBusinessEventResponse, Status> {
    let tables = request.tables.iter().map(String::as_str).map(parse_name);
    let purchase = ProposalRequest {
        tables: tables.collect::<Result<_, Status>>()?,
        name: non_empty(request.name)
            .as_deref()
            .map(parse_name)
            .transpose()?,
        answers: request.answers.into_iter().collect(),
    };
    let others = request.concept_tables.iter().map(String::as_str);
    let wanted = ConceptRequest {
        purchase,
        tables: others.map(parse_name).collect::<Result<_, Status>>()?,
        statuses: edits(request.statuses, request.confirm)?.statuses,
    };
    let read = read_request(request.at);
    let proposed = business_events::propose(context, &wanted, request.confirm, &read).await;
    let (purchase, concepts) = proposed.map_err(status)?;
    let (found, questions) = purchase.unzip();
    Ok(pb::ProposeBusinessEventResponse {
        preview: found.map(preview),
        questions: questions.into_iter().flatten().map(question).collect(),
        concepts: concepts.into_iter().map(concept).collect(),
    })
}

async fn preview_business_event(
    context: &Context,
    request: pb::PreviewBusinessEventRequest,
) -> Result<pb::PreviewBusinessEventResponse, Status> {
    let choice = match (non_empty(request.name), non_empty(request.json)) {
        (Some(name), None) => EventChoice::Saved(parse_name(&name)?),
        (None, Some(json)) => EventChoice::Draft(json),
        _ => return Err(invalid("set exactly one of `name` and `json`")),
    };
    let edits = edits(request.statuses, request.confirm)?;
    let read = read_request(request.at);
    let found = business_events::preview(context, &choice, &edits, &read).await;
    Ok(pb::PreviewBusinessEventResponse {
        preview: Some(preview(found.map_err(status)?)),
    })
}

async fn propose_conversions(
    context: &Context,
    request: pb::ProposeConversionsRequest,
) -> Result<pb::ProposeConversionsResponse, Status> {
    let name = parse_name(&request.name)?;
    let found = business_events::conversions(context, &name, request.at_least.map(LogIndex));
    let found = found.await.map_err(status)?;
    Ok(pb::ProposeConversionsResponse {
        conversions: found.into_iter().map(conversion).collect(),
    })
}

async fn review_load(
    handlers: &Handlers,
    request: Request<pb::ReviewLoadRequest>,
) -> Result<Response<pb::ReviewLoadResponse>, Status> {
    let context = handlers.service.of(&request)?;
    // The review runs on the leader, which stores the problems that it finds in the table.
    let here = |request| review_load_here(&context, request);
    handlers.forwarder.on_leader(request, here).await
}

async fn review_load_here(
    context: &Context,
    request: pb::ReviewLoadRequest,
) -> Result<pb::ReviewLoadResponse, Status> {
    let table = parse_name(&request.table)?;
    let loads = Vec::from_iter(request.loads.into_iter().map(ProducerId));
    let at_least = request.at_least.map(LogIndex);
    let review =
        business_events::review_load(context, &table, &loads, request.removes_values, at_least)
            .await;
    let review = review.map_err(status)?;
    let (warnings, warning_details) = messages_to_wire(&review.warnings);
    Ok(pb::ReviewLoadResponse {
        warnings,
        warning_details,
        events: review.events.into_iter().map(String::from).collect(),
        proposed_role: review.role.map_or("", TableRole::name).to_owned(),
        proposed_concepts: review.concepts.into_iter().map(String::from).collect(),
    })
}

fn edits(choices: Vec<pb::StatusChoice>, confirm: bool) -> Result<EventEdits, Status> {
    let mut statuses = Vec::new();
    for choice in choices {
        let Some(class) = StatusClass::named(&choice.status_class) else {
            return Err(invalid(
                "`status_class` must be counted, pending, cancelled or refunded",
            ));
        };
        statuses.push(StatusChoice {
            source: non_empty(choice.source.to_lowercase()),
            value: choice.value,
            class,
        });
    }
    Ok(EventEdits { statuses, confirm })
}

pub(super) fn detail(message: &Message) -> Option<Diagnostic> {
    (!message.diagnostic.is_empty()).then(|| diagnostic_to_wire(&message.diagnostic))
}

fn event(described: DescribedEvent) -> pb::BusinessEvent {
    let DescribedEvent {
        event,
        view,
        times,
        inputs,
        last_change,
    } = described;
    let columns = view.columns.iter().map(|column| {
        let display = view.labels.columns.get(&column.name);
        pb::Column {
            name: column.name.to_string(),
            r#type: column.column_type.to_string(),
            display_name: view
                .display_names
                .get(&column.name)
                .cloned()
                .unwrap_or_default(),
            display: display.cloned().into_iter().flatten().collect(),
            ..pb::Column::default()
        }
    });
    let input = |[name, table, column]: [String; 3]| pb::EventColumnInput {
        name,
        table,
        column,
    };
    let roles = PropertyRoles::of(&view);
    let document = event.to_document();
    let sentence = event.describe();
    pb::BusinessEvent {
        name: event.name.to_string(),
        kind: event.kind.name().to_owned(),
        confirmed: event.confirmed,
        sources: event.sources.iter().zip(times).map(source).collect(),
        columns: columns.collect(),
        properties: event
            .properties()
            .into_iter()
            .map(Name::to_string)
            .collect(),
        display: event.display.into_iter().collect(),
        description: event.description.unwrap_or_default(),
        sentence_detail: detail(&sentence),
        sentence: sentence.text,
        edit: Some(pb::DocumentEdit {
            json: document.to_json(),
            revision: last_change.as_ref().map_or(0, |last| last.index.0),
        }),
        yaml: document.to_yaml(),
        origin: last_change
            .map_or("", |last| last.author.origin.name())
            .to_owned(),
        category_property: roles.category.map(String::from).unwrap_or_default(),
        item_property: roles.item.map(String::from).unwrap_or_default(),
        quantity_property: roles.quantity.map(String::from).unwrap_or_default(),
        inputs: inputs.into_iter().map(input).collect(),
    }
}

fn source((source, time): (&EventSource, Name)) -> pb::BusinessEventSource {
    let text = |value: Option<&Scalar>| value.map(print_scalar).unwrap_or_default();
    let name = |name: Option<&Name>| name.map(Name::to_string).unwrap_or_default();
    let (form, refunds) = match &source.refunds {
        None => ("", String::new()),
        Some(Refunds::Column(value)) => ("column", print_scalar(value)),
        Some(Refunds::Where(condition)) => ("where", print_scalar(condition)),
        Some(Refunds::Table(refunds)) => ("table", refunds.table.to_string()),
    };
    pb::BusinessEventSource {
        name: source.name.to_string(),
        table: source.table.to_string(),
        filter: text(source.filter.as_ref()),
        time: time.into(),
        occurrence: source.occurrence.iter().map(Name::to_string).collect(),
        amount: text(source.amount.as_ref()),
        status: text(source.status.as_ref().map(|status| &status.value)),
        refund_form: form.to_owned(),
        refunds,
        lookups: source
            .all_lookups()
            .map(|one| one.table.to_string())
            .collect(),
        total: text(source.total.as_ref()),
        lines_table: name(source.lines_table()),
        line_amount: text(source.lines.as_ref().and_then(|one| one.amount.as_ref())),
        yields_to: name(source.yields_to.as_ref()),
        has_lines: source.lines.is_some(),
    }
}

fn metric(described: DescribedMetric) -> pb::BusinessMetric {
    let metric = described.metric;
    let sentence = metric.describe();
    let events = BTreeSet::from_iter(metric.measures.iter().map(|one| one.event.to_string()));
    pb::BusinessMetric {
        name: metric.reference.to_string(),
        description: described.description.unwrap_or_default(),
        events: events.into_iter().collect(),
        format: metric.format.name().to_owned(),
        built_in: metric.reference.event.is_some(),
        display: metric.display.into_iter().collect(),
        sentence_detail: detail(&sentence),
        sentence: sentence.text,
    }
}

pub(super) fn status_total(total: StatusTotal) -> pb::StatusTotal {
    pb::StatusTotal {
        source: total.source.into(),
        value: total.value,
        status_class: total
            .class
            .map_or(UNCLASSIFIED, StatusClass::name)
            .to_owned(),
        rows: total.rows,
        amount: total.amount.unwrap_or_default(),
        suggested_class: total.suggested.map_or("", StatusClass::name).to_owned(),
    }
}

fn preview(preview: EventPreview) -> pb::BusinessEventPreview {
    let figures = preview.figures;
    let statuses = figures.statuses.into_iter().map(status_total);
    let [amount, refunds, net_amount] = figures.amounts.unwrap_or_default();
    let (warnings, warning_details) = messages_to_wire(&figures.warnings);
    let (evidence, evidence_details) = messages_to_wire(&figures.evidence);
    pb::BusinessEventPreview {
        event: Some(event(preview.described)),
        changed: preview.is_changed,
        statuses: statuses.collect(),
        lines: figures.lines,
        occurrences: figures.occurrences,
        people: figures.people,
        amount,
        refunds,
        net_amount,
        warnings,
        warning_details,
        evidence,
        evidence_details,
    }
}

fn concept(previewed: PreviewedConcept) -> pb::ConceptProposal {
    let proposal = previewed.proposal;
    let definition = &proposal.definition;
    let document = definition.to_document();
    pb::ConceptProposal {
        concept: definition.concept().to_owned(),
        name: definition.name().to_string(),
        column: match definition {
            ConceptDefinition::Event(_) => String::new(),
            ConceptDefinition::Tag { column, .. } => column.to_string(),
        },
        tables: proposal.tables.into_iter().map(String::from).collect(),
        edit: Some(pb::DocumentEdit {
            json: document.to_json(),
            revision: previewed.revision.map_or(0, |index| index.0),
        }),
        yaml: document.to_yaml(),
        preview: previewed.preview.map(preview),
        questions: proposal.questions.into_iter().map(question).collect(),
    }
}

pub(super) fn question(question: Question) -> pb::ProposalQuestion {
    let option = |(value, text): (String, Message)| pb::ProposalOption {
        value,
        text_detail: detail(&text),
        text: text.text,
    };
    pb::ProposalQuestion {
        key: question.key,
        table: question.table.into(),
        text_detail: detail(&question.text),
        text: question.text.text,
        options: question.options.into_iter().map(option).collect(),
        answer: question.answer,
        open: question.is_open,
        required: question.is_required,
    }
}

fn conversion(conversion: Conversion) -> pb::DocumentConversion {
    pb::DocumentConversion {
        kind: conversion.definition.kind.document().to_owned(),
        name: conversion.definition.name.into(),
        display: conversion.display.into_iter().collect(),
        origin: conversion.last_change.author.origin.name().to_owned(),
        edit: Some(pb::DocumentEdit {
            json: conversion.document.to_json(),
            revision: conversion.last_change.index.0,
        }),
        yaml: conversion.document.to_yaml(),
    }
}
