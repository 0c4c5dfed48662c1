//! CatalogService.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex, OneId,
    catalog::{ChangeKind, DefinitionKind, DefinitionRef},
    schema::{ColumnType, Name, NestedType, NewColumn, Sensitivity},
};
use tagma_insight::DistinctiveValues;
use tagma_proto::{
    convert::segment::expr_to_wire,
    pb::catalog::v1::{
        AddColumnsRequest, AddColumnsResponse, AffectedDelivery, ApplyRequest, ApplyResponse,
        Change, Column, CountRowsRequest, CountRowsResponse, DeleteTableRequest,
        DeleteTableResponse, DescribeTableRequest, DescribeTableResponse, DocumentEdit,
        EventDisplay, IdentifierColumn, IdentifierType, KeyChange, ListIdentifierTypesRequest,
        ListIdentifierTypesResponse, ListSegmentsRequest, ListSegmentsResponse, ListTablesRequest,
        ListTablesResponse, MergedPerson, MetricEffect, PeopleEffect, PlanRequest, PlanResponse,
        PlannedChange, Reader, Segment, SegmentDocument, SegmentEffect, SourceFile, SplitPerson,
        Table, TableParent, TableReplacement, WidenColumnRequest, WidenColumnResponse,
        catalog_service_server::CatalogService,
    },
    pb::insight::v1::ValueTgi,
};
use tonic::{Request, Response, Status};

use super::{
    convert::{invalid, non_empty, read_request, request_id, status},
    expression::written,
    insight::value_tgi,
    rpc_table::{Handlers, rpc_table},
    table_description::description_to_wire,
};
use crate::service::{
    self, DeclaredTable, DeletionProgress, Drafts, PlanExtent, Planned, ReresolvePreview,
    SegmentDraft,
};

/// The maximum size of a sample in the plan of a definition change: of the people who enter or
/// leave a segment, and of the values that distinguish them.
pub(super) const SAMPLE_MAX: u32 = 100;

rpc_table! { CatalogService for service::CatalogService;
    local plan(PlanRequest) => plan;
    leader apply(ApplyRequest) => apply;
    custom list_tables(ListTablesRequest) => list_tables;
    local count_rows(CountRowsRequest) => count_rows;
    local describe_table(DescribeTableRequest) => describe_table;
    leader add_columns(AddColumnsRequest) => add_columns;
    leader widen_column(WidenColumnRequest) => widen_column;
    leader delete_table(DeleteTableRequest) => delete_table;
    local list_identifier_types(ListIdentifierTypesRequest) => list_identifier_types;
    local list_segments(ListSegmentsRequest) => list_segments;
}

async fn apply(
    service: &service::CatalogService,
    request: ApplyRequest,
) -> Result<ApplyResponse, Status> {
    let id = request_id(request.request_id);
    let drafts = Drafts {
        deleted_tags: parse_names(&request.delete_tags)?,
        keep_identifiers: request.keep_identifier_types,
        planned: request.planned_definitions_index.map(LogIndex),
        prunes: request.prune,
        ..drafts(request.files, request.segments, request.edits)?
    };
    let (index, changes, mut warnings) = service.apply(drafts, id).await.map_err(status)?;
    let unapplied = service.unapplied_rules(index, &changes).into_iter();
    warnings.extend(unapplied.map(tagma_proto::plan_notes::changed_rules_warning));
    let changes = changes.into_iter().map(|change| Change {
        document: change.document,
        name: change.name.to_string(),
        change: change_name(change.change).to_owned(),
    });
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    Ok(ApplyResponse {
        started_reresolution: service.started_reresolution(index),
        log_index: index.0,
        changes: changes.collect(),
        warnings,
        warning_details,
    })
}

async fn add_columns(
    service: &service::CatalogService,
    request: AddColumnsRequest,
) -> Result<AddColumnsResponse, Status> {
    let name = parse_name(&request.table)?;
    let columns = request.columns.into_iter().map(new_column);
    let columns: Vec<NewColumn> = columns.collect::<Result<_, Status>>()?;
    let added = service.add_columns(&name, &columns).await;
    let (declared, index) = added.map_err(status)?;
    Ok(AddColumnsResponse {
        table: Some(table(&declared)),
        log_index: index.0,
    })
}

async fn widen_column(
    service: &service::CatalogService,
    request: WidenColumnRequest,
) -> Result<WidenColumnResponse, Status> {
    let name = parse_name(&request.table)?;
    let column = parse_name(&request.column)?;
    let scale = u8::try_from(request.scale).unwrap_or(u8::MAX);
    let widened = match NestedType::named(&request.nested_type) {
        Some(found) => service.widen_nested_type(&name, &column, &found).await,
        None if request.nested_type.is_empty() => service.widen_column(&name, &column, scale).await,
        None => {
            return Err(invalid(format!(
                "unsupported type `{}`",
                request.nested_type
            )));
        }
    };
    let (declared, warnings) = widened.map_err(status)?;
    let table = Some(table(&declared));
    Ok(WidenColumnResponse { table, warnings })
}

async fn delete_table(
    service: &service::CatalogService,
    request: DeleteTableRequest,
) -> Result<DeleteTableResponse, Status> {
    let name = parse_name(&request.name)?;
    let started = (request.log_index != 0).then_some(LogIndex(request.log_index));
    let tags = parse_names(&request.delete_tags)?;
    let id = request_id(request.request_id);
    let deleted = service.delete_table(&name, tags, id, started, request.purge);
    Ok(deletion_to_wire(&deleted.await.map_err(status)?))
}

async fn plan(
    service: &service::CatalogService,
    request: PlanRequest,
) -> Result<PlanResponse, Status> {
    let drafts = Drafts {
        keep_identifiers: request.keep_identifier_types,
        prunes: request.prune,
        deleted_tags: parse_names(&request.delete_tags)?,
        ..drafts(request.files, request.segments, request.edits)?
    };
    let numbers = [("sample", request.sample), ("values", request.values)];
    if let Some((field, number)) = numbers.into_iter().find(|(_, n)| *n > SAMPLE_MAX) {
        let message = format!("`{field}` must be at most {SAMPLE_MAX}, not {number}");
        return Err(invalid(message));
    }
    let extent = PlanExtent {
        people: request.sample as usize,
        values: request.values as usize,
    };
    let planned = service.plan(drafts, extent).await.map_err(status)?;
    Ok(plan_to_wire(planned))
}

async fn list_tables(
    handlers: &Handlers<service::CatalogService>,
    request: Request<ListTablesRequest>,
) -> Result<Response<ListTablesResponse>, Status> {
    let service = handlers.service.of(&request)?;
    // Workers store rows by these schemas, so a worker of another cluster must be rejected.
    handlers.forwarder.check_cluster(request.metadata())?;
    let for_writing = request.into_inner().for_writing;
    let tables = service.tables(for_writing).await.map_err(status)?;
    let mut response = ListTablesResponse {
        tables: tables.iter().map(table).collect(),
        ..ListTablesResponse::default()
    };
    if for_writing {
        let deleted = service.deleted_tables().map_err(status)?;
        response.deleted_tables = deleted.iter().map(table).collect();
        response.row_key_secret = service.row_key_secret().map_err(status)?;
    }
    Ok(Response::new(response))
}

async fn count_rows(
    service: &service::CatalogService,
    request: CountRowsRequest,
) -> Result<CountRowsResponse, Status> {
    let read = read_request(request.at);
    let (rows, index) = service.count_rows(&read).await.map_err(status)?;
    Ok(CountRowsResponse {
        rows: rows.into_iter().collect(),
        log_index: index.0,
    })
}

async fn describe_table(
    service: &service::CatalogService,
    request: DescribeTableRequest,
) -> Result<DescribeTableResponse, Status> {
    let read = read_request(request.at);
    let description = service.describe_table(&request.table, &read).await;
    let description = description.map_err(status)?;
    let definition = table(&description.table);
    Ok(description_to_wire(&description, definition))
}

async fn list_identifier_types(
    service: &service::CatalogService,
    _: ListIdentifierTypesRequest,
) -> Result<ListIdentifierTypesResponse, Status> {
    let all = service.identifier_types().map_err(status)?;
    let types = all.iter().cloned().map(|declared| IdentifierType {
        unique_documents: service.unique_documents(&declared, &all),
        name: declared.name.to_string(),
        normalize: declared.normalize.name().to_owned(),
        region: declared.region.unwrap_or_default(),
        priority: declared.priority.into(),
        blocked: declared.blocked,
        normalize_version: declared.normalize_version.into(),
        sharing_limit: declared.sharing_limit,
        allowed: declared.allowed,
        spelling: (declared.hash_of.as_ref())
            .and_then(|one| one.spelling)
            .map_or("", |spelling| spelling.name())
            .to_owned(),
        hash_of: (declared.hash_of)
            .map(|one| one.identifier.to_string())
            .unwrap_or_default(),
    });
    Ok(ListIdentifierTypesResponse {
        types: types.collect(),
    })
}

async fn list_segments(
    service: &service::CatalogService,
    request: ListSegmentsRequest,
) -> Result<ListSegmentsResponse, Status> {
    let index = request.log_index.map(LogIndex);
    let (segments, definitions) = service.segments(index).await.map_err(status)?;
    let segments = segments.into_iter().map(|(segment, creator)| Segment {
        name: segment.name.to_string(),
        creator: creator.map(|one| one.actor).unwrap_or_default(),
        expr: segment.text,
        display: segment.display.into_iter().collect(),
        owner: segment.owner.unwrap_or_default(),
        description: segment.description.unwrap_or_default(),
        tree: Some(expr_to_wire(&segment.expr)),
        timezone: segment.timezone.unwrap_or_default(),
        standing: segment.standing,
    });
    Ok(ListSegmentsResponse {
        segments: segments.collect(),
        definitions_index: Some(definitions.0),
    })
}

fn drafts(
    files: Vec<SourceFile>,
    segments: Vec<SegmentDocument>,
    edits: Vec<DocumentEdit>,
) -> Result<Drafts, Status> {
    let edits = edits
        .into_iter()
        .map(|edit| (edit.json, LogIndex(edit.revision)));
    let files = files.into_iter().map(|file| (file.name, file.text));
    let segments = segments.into_iter().map(draft);
    Ok(Drafts {
        files: files.collect(),
        edits: edits.collect(),
        segments: segments.collect::<Result<_, Status>>()?,
        ..Drafts::default()
    })
}

pub(super) fn parse_names(names: &[String]) -> Result<Vec<Name>, Status> {
    names.iter().map(|name| parse_name(name)).collect()
}

fn plan_to_wire(planned: Planned) -> PlanResponse {
    let changes = planned.changes.into_iter().map(|planned| {
        let keys = planned.keys.into_iter().map(|key| KeyChange {
            key: key.key.to_owned(),
            before: key.before,
            after: key.after,
        });
        let segments = planned.readers.iter();
        let segments = segments.filter(|reader| reader.kind == DefinitionKind::Segment);
        PlannedChange {
            document: planned.change.document,
            name: planned.change.name.to_string(),
            change: change_name(planned.change.change).to_owned(),
            keys: keys.collect(),
            used_by: segments.map(|reader| reader.name.to_string()).collect(),
            readers: planned.readers.iter().map(reader).collect(),
        }
    });
    let people = |people: Vec<OneId>| people.into_iter().map(OneId::get).collect();
    let names = |names: &BTreeSet<Name>| names.iter().map(Name::to_string).collect();
    let segments = planned.segments.into_iter().map(|effect| SegmentEffect {
        awaited_tags: names(&effect.awaited.known),
        unknown_tags: names(&effect.awaited.unknown),
        entered_values: values(&effect.entered_values),
        left_values: values(&effect.left_values),
        name: effect.name,
        before: effect.before,
        after: effect.after,
        entered: effect.entered,
        left: effect.left,
        entered_sample: people(effect.entered_sample),
        left_sample: people(effect.left_sample),
        problem_detail: effect
            .problem
            .as_ref()
            .and_then(tagma_proto::message_detail),
        problem: effect.problem.unwrap_or_default().text,
    });
    let deliveries = planned
        .deliveries
        .into_iter()
        .map(|reader| AffectedDelivery {
            kind: reader.kind.to_owned(),
            name: reader.name,
            title: reader.title,
            reads: reader.reads.into_iter().collect(),
        });
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&planned.warnings);
    tagma_proto::plan_notes::with_notes(PlanResponse {
        deliveries: deliveries.collect(),
        definitions_index: planned.definitions.0,
        metrics: planned.metrics.into_iter().map(metric_effect).collect(),
        changes: changes.collect(),
        segments: segments.collect(),
        log_index: planned.index.0,
        as_of_unix_us: planned.as_of.0,
        population: planned.population,
        people: planned.people.map(people_effect),
        warnings,
        warning_details,
        notes: None,
    })
}

pub(super) fn metric_effect(effect: crate::service::MetricEffect) -> MetricEffect {
    MetricEffect {
        name: effect.metric.to_string(),
        display: effect.display.into_iter().collect(),
        format: effect.format.name().to_owned(),
        before: effect.before,
        after: effect.after,
    }
}

fn values(telling: &DistinctiveValues) -> Vec<ValueTgi> {
    let values = telling.values.iter();
    values
        .map(|value| value_tgi(value, &telling.tags))
        .collect()
}

pub(super) fn reader(reader: &DefinitionRef) -> Reader {
    Reader {
        document: reader.kind.document().to_owned(),
        name: reader.name.to_string(),
    }
}

fn people_effect(foreseen: ReresolvePreview) -> PeopleEffect {
    let merged = foreseen.merged_sample.into_iter();
    let merged = merged.map(|(person, survivor)| MergedPerson {
        oneid: person.get(),
        survivor_oneid: survivor.get(),
    });
    let split = foreseen.split_sample.into_iter();
    let split = split.map(|(person, people)| SplitPerson {
        oneid: person.get(),
        people,
    });
    PeopleEffect {
        merged: foreseen.people.merged,
        split: foreseen.people.split,
        created: foreseen.people.created,
        changed: foreseen.people.changed,
        kept: foreseen.people.kept,
        merged_sample: merged.collect(),
        split_sample: split.collect(),
    }
}

fn draft(document: SegmentDocument) -> Result<SegmentDraft, Status> {
    Ok(SegmentDraft {
        expression: written(document.expression)?,
        name: document.name,
        display: document.display.into_iter().collect(),
        owner: non_empty(document.owner),
        description: non_empty(document.description),
        timezone: non_empty(document.timezone),
        standing: document.standing,
    })
}

pub(super) fn change_name(change: ChangeKind) -> &'static str {
    match change {
        ChangeKind::Added => "added",
        ChangeKind::Changed => "changed",
        ChangeKind::Unchanged => "unchanged",
        ChangeKind::Removed => "removed",
    }
}

pub(super) fn parse_name(text: &str) -> Result<Name, Status> {
    Name::new(text).map_err(|error| invalid(error.to_string()))
}

fn new_column(column: Column) -> Result<NewColumn, Status> {
    let name = parse_name(&column.name)?;
    let Some(column_type) = ColumnType::named(&column.r#type) else {
        return Err(invalid(format!(
            "the type of column `{name}` must be bool, int, float, decimal(p,s), text, date or \
             timestamp"
        )));
    };
    Ok(NewColumn {
        name,
        column_type,
        is_personal: column.sensitivity == Sensitivity::Sensitive.name(),
        display_name: Some(column.display_name),
    })
}

fn deletion_to_wire(progress: &DeletionProgress) -> DeleteTableResponse {
    let (deletion, undone) = (&progress.deletion, progress.deletion.undone);
    let types = deletion.identifier_types.iter();
    DeleteTableResponse {
        log_index: undone.index.0,
        finished_log_index: undone.settled.map_or(0, |index| index.0),
        was_deleted: progress.was_deleted,
        is_in_trash: progress.is_in_trash,
        rows: deletion.rows,
        people_left: progress.people_left,
        people_removed: undone.people.gone,
        people_split: undone.people.parted,
        identifiers_removed: undone.people.identifiers,
        people_kept: undone.people.kept,
        identifier_types: types.map(Name::to_string).collect(),
    }
}

fn table(declared: &DeclaredTable) -> Table {
    let table = &declared.schema;
    let display_name = |name: &Name| table.display_names.get(name).cloned().unwrap_or_default();
    let columns = table.source_columns().map(|column| {
        let first = declared.first_types.get(&column.name);
        let first = first.filter(|first| **first != column.column_type);
        let display = table.labels.columns.get(&column.name);
        let level = table.declared_sensitivity(&column.name);
        let raised = declared.raised.declared_sensitivity(&column.name);
        let raised = raised.filter(|_| raised != level);
        let nested = table.nested_types.get(&column.name);
        Column {
            name: column.name.to_string(),
            nested_type: nested.map(ToString::to_string).unwrap_or_default(),
            r#type: column.column_type.to_string(),
            first_type: first.map(ToString::to_string).unwrap_or_default(),
            pattern: table
                .pattern(column.name.as_str())
                .unwrap_or_default()
                .to_owned(),
            sensitivity: level.map_or("", Sensitivity::name).to_owned(),
            raised_sensitivity: raised.map_or("", Sensitivity::name).to_owned(),
            display_name: display_name(&column.name),
            display: display.cloned().into_iter().flatten().collect(),
        }
    });
    let identifiers = table
        .identifiers
        .iter()
        .map(|(name, column)| IdentifierColumn {
            r#type: name.to_string(),
            column: column.to_string(),
            display_name: display_name(column),
            added: declared
                .added_identifiers
                .contains(&(name.clone(), column.clone())),
        });
    let text = |name: &Option<Name>| name.as_ref().map(ToString::to_string).unwrap_or_default();
    let events = table.labels.events.iter();
    let events = events.map(|(event, display)| EventDisplay {
        event: event.clone(),
        display: display.clone().into_iter().collect(),
    });
    let replacement = declared.replacement.as_ref();
    let replacement = replacement.map(|(index, replacement)| TableReplacement {
        log_index: index.0,
        loads: replacement.loads.iter().map(|load| load.0).collect(),
    });
    let names = |names: &[Name]| Vec::from_iter(names.iter().map(Name::to_string));
    let parent = table.parent.as_ref().map(|parent| TableParent {
        table: parent.table.to_string(),
        columns: names(table.parent_key().unwrap_or_default()),
        array: text(&table.parent_array().cloned()),
        time_type: table
            .time_type()
            .map(|one| one.to_string())
            .unwrap_or_default(),
    });
    let time = table.time.clone().filter(|_| table.parent_key().is_none());
    let guests = table.guests.as_ref();
    Table {
        name: table.name.to_string(),
        kind: table.kind.name().to_owned(),
        columns: columns.collect(),
        time: text(&time),
        event: text(&table.event),
        identifiers: identifiers.collect(),
        timezone: table.timezone.clone().unwrap_or_default(),
        key: table.key.iter().map(ToString::to_string).collect(),
        version: text(&table.version),
        rows: declared.rows,
        add_columns: table.add_columns,
        key_scope: table.key_scope.map_or("", |one| one.name()).to_owned(),
        decimal_mark: table.decimal_mark.map_or("", |one| one.name()).to_owned(),
        widen: table.widen.iter().map(Name::to_string).collect(),
        date_order: table.date_order.map_or("", |one| one.name()).to_owned(),
        max_age: table.max_age.map(|age| age.to_string()).unwrap_or_default(),
        replacement,
        generation: declared.generation.0,
        display: table.labels.display.clone().into_iter().collect(),
        event_display: events.collect(),
        parent,
        guests_by: guests.map(|guests| names(&guests.by)).unwrap_or_default(),
        guests_regrouped_by: guests
            .map(|guests| names(&guests.regrouped_by))
            .unwrap_or_default(),
        has_guests: declared.has_guests,
        required: names(&table.required),
        row_key_omits: names(&table.row_key_omits),
        next_file: (table.next_file.as_ref().map_or("", |one| one.name())).to_owned(),
        range_scope: table.range_scope().iter().map(Name::to_string).collect(),
    }
}
