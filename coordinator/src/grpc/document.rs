//! DocumentService.

use tagma_core::{
    LogIndex, Value,
    catalog::{DefinitionKind, DefinitionRef},
    document::Node,
    schema::Name,
};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::{
        catalog::v1::{
            DeleteDocumentRequest, DeleteDocumentResponse, Document, DocumentRef,
            GetDocumentsRequest, GetDocumentsResponse, PersonValue, PreviewTagRequest,
            PreviewTagResponse, RfmMeasure, RfmPreview, RuleMatches, RulesPreview,
            document_service_server::{DocumentService, DocumentServiceServer},
        },
        insight::v1::GroupCounts,
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::{
    catalog::{SAMPLE_MAX, parse_name},
    convert::{invalid, read_request, request_id, status},
    insight::group,
    rpc_table::{Handlers, rpc_table},
};
use crate::service::{
    CatalogService, Context,
    documents::{DocumentDeletion, DocumentQuery, StoredDocument},
    tag_preview::{Counts, RfmSummary, RuleSummary, TagPreview},
};

/// Adds the service to a coordinator's routes.
pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let documents = Handlers::with(context, CatalogService::new);
    let server = DocumentServiceServer::new(documents);
    routes.add_service(server.max_encoding_message_size(MESSAGE_BYTES_MAX))
}

rpc_table! { DocumentService for CatalogService;
    local get_documents(GetDocumentsRequest) => get_documents;
    local preview_tag(PreviewTagRequest) => preview_tag;
    custom delete_document(DeleteDocumentRequest) => authorize_and_delete;
}

/// Checks the kind's permission before the audit log records that a change has started, as the
/// guard does for a permission that does not depend on the request.
async fn authorize_and_delete(
    handlers: &Handlers<CatalogService>,
    request: Request<DeleteDocumentRequest>,
) -> Result<Response<DeleteDocumentResponse>, Status> {
    let service = &handlers.service.of(&request)?;
    let kind = &request.get_ref().kind;
    service.authorize_deletion(kind).map_err(status)?;
    let here = |request| delete_document(service, request);
    handlers.forwarder.led(request, here).await
}

async fn delete_document(
    service: &CatalogService,
    request: DeleteDocumentRequest,
) -> Result<DeleteDocumentResponse, Status> {
    let deletion = DocumentDeletion {
        kind: request.kind,
        name: request.name,
        revision: request.revision,
        keeps_files: request.keep_files,
        request: request_id(request.request_id),
    };
    let index = service.delete_document(&deletion).await.map_err(status)?;
    Ok(DeleteDocumentResponse { log_index: index.0 })
}

async fn get_documents(
    service: &CatalogService,
    request: GetDocumentsRequest,
) -> Result<GetDocumentsResponse, Status> {
    let kind = DefinitionKind::of_document(&request.kind);
    if kind.is_none() && !(request.kind.is_empty() && request.names.is_empty()) {
        let message = "`kind` must be tag, segment, template, view or table; it may be empty \
                       only if `names` is empty";
        return Err(invalid(message.to_owned()));
    }
    let names = request.names.iter().map(String::as_str).map(parse_name);
    let query = DocumentQuery {
        kind,
        names: names.collect::<Result<_, Status>>()?,
        metadata_only: request.metadata_only,
        at_least: request.at_least.map(LogIndex),
    };
    let (documents, index) = service.documents(&query).await.map_err(status)?;
    Ok(GetDocumentsResponse {
        documents: documents.into_iter().map(document).collect(),
        log_index: index.0,
    })
}

async fn preview_tag(
    service: &CatalogService,
    request: PreviewTagRequest,
) -> Result<PreviewTagResponse, Status> {
    let PreviewTagRequest { json, sample, at } = request;
    if sample > SAMPLE_MAX {
        let message = format!("`sample` must be at most {SAMPLE_MAX}, not {sample}");
        return Err(invalid(message));
    }
    let read = read_request(at);
    let preview = service.preview_tag(&json, sample as usize, &read).await;
    Ok(preview_to_wire(preview.map_err(status)?))
}

fn document(stored: StoredDocument) -> Document {
    let named = |kind: &str, name: &Name| DocumentRef {
        kind: kind.to_owned(),
        name: name.to_string(),
    };
    let reference = |one: &DefinitionRef| named(one.kind.document(), &one.name);
    let lists = stored.lists.iter().map(|name| named("list", name));
    let (content, last) = (stored.content.as_ref(), stored.last_change);
    Document {
        kind: stored.definition.kind.document().to_owned(),
        name: stored.definition.name.to_string(),
        json: content.map(Node::to_json).unwrap_or_default(),
        yaml: content.map(Node::to_yaml).unwrap_or_default(),
        origin: last.author.origin.name().to_owned(),
        revision: last.index.0,
        author: last.author.name.unwrap_or_default(),
        creator: last.creator.map(|one| one.actor).unwrap_or_default(),
        changed_unix_us: last.stamp,
        hidden_tiles: stored.hidden_tiles as u32,
        readers: stored.readers.iter().map(reference).collect(),
        inputs: stored.inputs.iter().map(reference).chain(lists).collect(),
    }
}

fn preview_to_wire(preview: TagPreview) -> PreviewTagResponse {
    let people = preview.values.people.into_iter();
    let people = people.map(|(person, value)| PersonValue {
        oneid: person.get(),
        values: match value {
            Value::Set(elements) => elements,
            value => vec![value.to_text()],
        },
    });
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&preview.warnings);
    PreviewTagResponse {
        kind: preview.tag.kind.to_string(),
        sql: preview.tag.sql,
        population: preview.population,
        with_value: preview.values.with_value,
        groups: groups(&preview.values.groups),
        has_more_groups: preview.values.has_more_groups,
        people: people.collect(),
        rules: preview.rules.map(rules),
        rfm: preview.rfm.map(rfm),
        log_index: preview.index.0,
        as_of_unix_us: preview.as_of.0,
        warnings,
        warning_details,
    }
}

fn groups(counts: &Counts) -> Vec<GroupCounts> {
    let groups = counts.iter().map(|(values, people)| GroupCounts {
        group: Some(group(values)),
        counts: vec![*people],
    });
    groups.collect()
}

fn rules(summary: RuleSummary) -> RulesPreview {
    let rules = summary.matched.into_iter().zip(summary.assigned);
    let rules = rules.map(|(matched, assigned)| RuleMatches { matched, assigned });
    RulesPreview {
        rules: rules.collect(),
        unmatched: summary.unmatched,
        overlapping: summary.overlapping,
    }
}

fn rfm(summary: RfmSummary) -> RfmPreview {
    let [recency, frequency, monetary] = [0, 1, 2].map(|one| {
        Some(RfmMeasure {
            threshold: summary.thresholds[one].clone(),
            histogram: groups(&summary.histograms[one]),
        })
    });
    RfmPreview {
        buyers: summary.buyers,
        recency,
        frequency,
        monetary,
    }
}
