//! The calls that propose an import: `ProposeImport` and `SampleDatabase`.

use std::collections::BTreeMap;

use serde_json::Value as Json;
use tagma_channels::Secret;
use tagma_core::{
    ErrorKind, Message, ToMessage,
    business_event::EventKind,
    schema::{ColumnType, Name, NextFile, ROW_KEY_COLUMN, TableKind},
};
use tagma_load::{
    ColumnShape, FileShape, connector::ConnectorEnvironment, propose_next_file_for_rows,
};
use tagma_mapping::{
    events::{ConceptDefinition, ConceptProposal, StatusChoice},
    import::{
        self, ColumnSample, ImportModel, ImportRequest, PlannedTable, PurchaseHints, TableSample,
    },
};
use tagma_proto::{
    messages_to_wire,
    pb::{catalog::v1 as catalog, ingest::v1 as pb},
};
use tokio::runtime::Handle;

use super::business_event::{detail, question, status_total};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        connector::{DatabaseAccess, ImportScope},
    },
};

/// Maximum number of sources in one proposal.
const SAMPLES_MAX: usize = 500;

pub(super) async fn propose_import(
    context: &Context,
    request: pb::ProposeImportRequest,
) -> Result<pb::ProposeImportResponse> {
    let scope = ImportScope::read(context).await?;
    let runtime = Handle::current();
    // The proposal is CPU-bound, and takes a while for many samples.
    let work = tokio::task::spawn_blocking(move || runtime.block_on(proposal(request, &scope)));
    work.await
        .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

pub(super) async fn sample_database(
    context: &Context,
    request: pb::SampleDatabaseRequest,
) -> Result<pb::SampleDatabaseResponse> {
    let settings = database_settings(&request.database_json)?;
    let entered = request.secrets.into_iter();
    let entered = entered.map(|(name, value)| (name, Secret::new(value)));
    let access = DatabaseAccess::new(context, &settings, entered.collect())?;
    let limits = &access.limits;
    let read =
        tagma_load::connector::sample_database(&access.settings_json, &request.tables, limits);
    // Every failure is Invalid, even an unreachable database, so that clients do not retry.
    let mut samples = read.await.map_err(|failure| {
        let message = failure.to_message();
        let redacted = limits.redact(message.text.clone());
        if redacted == message.text {
            invalid(message)
        } else {
            invalid(redacted)
        }
    })?;
    for column in samples.iter_mut().flat_map(|sample| &mut sample.columns) {
        hide_secret(column);
    }
    Ok(pb::SampleDatabaseResponse { samples })
}

/// Clears the values and type of a column with secrets. Without a type, it stays excluded even if
/// only its values showed what it is.
fn hide_secret(column: &mut pb::ColumnSample) {
    let parsed = column_sample(column.clone()).ok();
    if parsed.as_ref().is_none_or(import::is_secret) {
        column.values.fill(String::new());
        column.r#type.clear();
    }
}

fn invalid(message: impl Into<Message>) -> Error {
    let message: Message = message.into();
    Error::new(ErrorKind::Invalid, message)
}

fn database_settings(json: &str) -> Result<Json> {
    let settings = serde_json::from_str(json).ok().filter(Json::is_object);
    settings.ok_or_else(|| invalid("`database_json` must be a JSON object with a `url`"))
}

/// The samples of a request.
#[derive(Default)]
struct Sources {
    readable: Vec<TableSample>,
    /// The position of each of `readable` in the request.
    positions: Vec<u32>,
    unreadable: Vec<pb::SkippedSource>,
}

impl Sources {
    fn parse(samples: Vec<pb::TableSample>) -> Result<Self> {
        if !(1..=SAMPLES_MAX).contains(&samples.len()) {
            return Err(invalid(format!(
                "an import must have 1 to {SAMPLES_MAX} files, sheets or tables, and this one has \
                 {}",
                samples.len()
            )));
        }
        let mut sources = Self::default();
        for (position, sample) in (0_u32..).zip(samples) {
            if sample.problem.is_empty() {
                sources.readable.push(table_sample(sample)?);
                sources.positions.push(position);
            } else {
                sources.unreadable.push(pb::SkippedSource {
                    sample: position,
                    reason: sample.problem,
                    reason_detail: None,
                    unreadable: true,
                });
            }
        }
        Ok(sources)
    }
}

fn sample_name(text: &str) -> Result<Name> {
    Name::new(text).map_err(|error| invalid(format!("invalid column of a sample: {error}")))
}

fn table_sample(sample: pb::TableSample) -> Result<TableSample> {
    let columns = sample.columns.into_iter().map(column_sample);
    let columns: Vec<ColumnSample> = columns.collect::<Result<_>>()?;
    let key = sample.key.iter().map(String::as_str).map(sample_name);
    let key: Vec<Name> = key.collect::<Result<_>>()?;
    let rows = columns.first().map_or(0, |column| column.values.len());
    let is_column = |name: &Name| columns.iter().any(|column| column.name == *name);
    if columns.iter().any(|column| column.values.len() != rows) || !key.iter().all(is_column) {
        return Err(invalid(format!(
            "the columns of the sample of `{}` must have equally many values, and include its key",
            sample.source
        )));
    }
    Ok(TableSample {
        source: sample.source,
        directory: sample.directory,
        sheet: sample.sheet,
        row_count: sample.row_count,
        is_complete: sample.complete,
        columns,
        key,
    })
}

fn column_sample(column: pb::ColumnSample) -> Result<ColumnSample> {
    Ok(ColumnSample {
        name: sample_name(&column.name)?,
        header: column.header,
        column_type: ColumnType::named(&column.r#type),
        values: column.values,
        value_count: column.value_count,
        distinct_count: column.distinct_count,
        comment: column.comment,
        foreign_table: column.foreign_table,
        foreign_column: column.foreign_column,
    })
}

async fn proposal(
    request: pb::ProposeImportRequest,
    scope: &ImportScope,
) -> Result<pb::ProposeImportResponse> {
    let sources = Sources::parse(request.samples)?;
    let samples = sources.readable.as_slice();
    let database = Some(request.database_json.as_str()).filter(|json| !json.is_empty());
    let database = database.map(database_settings).transpose()?;
    let type_names = Vec::from_iter(scope.identifier_types.iter().map(|one| one.name.clone()));
    let input = ImportRequest {
        samples,
        answers: &BTreeMap::from_iter(request.answers),
        tables: &scope.tables,
        identifier_types: &type_names,
        phone_region: &request.phone_region,
        is_database: database.is_some(),
    };
    let mut model = ImportModel::default();
    if !samples.is_empty() {
        model = import::propose(&input)?;
    }
    let mut columns = Vec::new();
    if database.is_none() {
        let proposed = import::propose_columns(&input, &model, &scope.identifier_types);
        columns.extend(proposed.iter().map(|one| proposed_column(one, &sources)));
    }
    let mut connectors = BTreeMap::new();
    let mut next_files = BTreeMap::new();
    if let Some(database) = &database {
        connectors = model.plan_connectors(samples, database, &scope.connected);
    } else {
        for table in model.tables.iter_mut().filter(|table| !table.exists) {
            let next_file = plan_next_file(table, samples);
            next_files.insert(table.name.clone(), next_file);
        }
    }
    // Proposals must not undo what a user has decided in a saved purchase business event.
    let is_read = |table: &Name| scope.event_tables.contains(table);
    let hints = if model.purchase_tables.iter().any(is_read) {
        PurchaseHints::default()
    } else {
        import::purchase_hints(&model, samples).await?
    };
    for table in &mut model.tables {
        table.gains_columns &= scope.has_safe_defaults;
        hints.group_guests(table, input.answers);
        // Without a key, a corrected row would count beside the one that lacks its amount.
        let is_range = matches!(next_files.get(&table.name), Some(NextFile::Range { .. }));
        if is_range && scope.has_safe_defaults {
            table.required = Vec::from_iter(hints.line_amounts.get(&table.name).cloned());
        }
    }
    let concepts = Box::pin(import::concept_hints(&model, samples)).await;
    let mut unclassified = hints.unclassified;
    for concept in &concepts {
        if let ConceptDefinition::Event(event) = &concept.definition {
            let own = import::unclassified_statuses(&model, samples, event).into_iter();
            unclassified.extend(own.filter(|one| !model.purchase_tables.contains(&one.source)));
        }
    }
    let positions = &sources.positions;
    let tables = Vec::from_iter(model.tables.iter().map(|table| {
        let lookups = table.lookups.iter().map(|one| one.table.to_string());
        let connector = connectors.get(&table.name).map(Json::to_string);
        pb::ImportTable {
            samples: table.samples.iter().map(|one| positions[*one]).collect(),
            target: Some(target(table, next_files.get(&table.name))),
            lookups: lookups.collect(),
            connector_json: connector.unwrap_or_default(),
            concepts: concepts_of(table, &concepts),
        }
    }));
    let tables_yaml = import::table_documents(&model, samples, &type_names, &next_files);
    let concept_tables = strings(&model.new_tables());
    let mut skipped = sources.unreadable;
    skipped.extend(model.skipped.into_iter().map(|one| pb::SkippedSource {
        sample: positions[one.sample],
        reason_detail: detail(&one.reason),
        reason: one.reason.text,
        unreadable: false,
    }));
    skipped.sort_by_key(|one| one.sample);
    let (warnings, warning_details) = messages_to_wire(&model.warnings);
    Ok(pb::ProposeImportResponse {
        tables,
        skipped,
        questions: model.questions.into_iter().map(question).collect(),
        tables_yaml,
        purchase_tables: strings(&model.purchase_tables),
        purchase_answers: hints.answers.into_iter().collect(),
        purchase_statuses: hints.statuses.into_iter().map(status_choice).collect(),
        purchase_yaml: hints.yaml,
        unclassified_statuses: unclassified.into_iter().map(status_total).collect(),
        warnings,
        warning_details,
        columns,
        concept_tables,
        concepts_yaml: concepts_yaml(&concepts, scope),
    })
}

fn concepts_of(table: &PlannedTable, concepts: &[ConceptProposal]) -> Vec<String> {
    let own = concepts.iter();
    let own = own.filter(|one| !table.exists && one.tables.contains(&table.name));
    own.map(|one| one.definition.concept().to_owned()).collect()
}

/// The YAML of the proposed business events and tags other than the purchase. Empty if tables with
/// identifiers exist, because these documents could replace their events and tags.
fn concepts_yaml(concepts: &[ConceptProposal], scope: &ImportScope) -> String {
    if scope.tables.iter().any(|one| !one.identifiers.is_empty()) {
        return String::new();
    }
    let definitions = concepts.iter().map(|one| &one.definition);
    let others = definitions.filter(|one| one.concept() != EventKind::Purchase.name());
    Vec::from_iter(others.map(|one| one.to_document().to_yaml())).join("---\n")
}

fn proposed_column(column: &import::ProposedColumn, sources: &Sources) -> pb::ProposedColumn {
    let identifier_type = column.identifier_type.as_ref().map(Name::to_string);
    let keys = column.parent_keys.iter();
    let keys = keys.map(|(table, key)| (table.to_string(), key.to_string()));
    pb::ProposedColumn {
        sample: sources.positions[column.sample],
        name: column.name.to_string(),
        meaning: column.meaning.to_owned(),
        identifier_type: identifier_type.unwrap_or_default(),
        phone_region: column.phone_region.clone(),
        parent_keys: keys.collect(),
    }
}

/// Proposes how later files of a new table relate to its rows ([`NextFile`]), and gives the table
/// the kind and key that this needs.
fn plan_next_file(table: &mut PlannedTable, samples: &[TableSample]) -> NextFile {
    if table.parent.is_some() || table.is_state == Some(true) {
        table.kind = TableKind::Keyed;
    }
    let sample = table.newest_sample(samples);
    let stored = sample.columns.iter().filter(|one| table.stores(&one.name));
    let mut columns = Vec::from_iter(stored.filter_map(|column| {
        let empty = column.values.iter().filter(|value| value.is_empty());
        Some(ColumnShape {
            name: column.name.clone(),
            column_type: column.column_type?,
            distinct: column.distinct_count,
            nulls: empty.count() as u64,
        })
    }));
    if table.is_state == Some(false) {
        // A running balance in a list of transactions must not make it look like current state.
        use ColumnType::{Decimal, Float, Int};
        columns.retain(|one| !matches!(one.column_type, Int | Float | Decimal { .. }));
    }
    let is_time = |column: &ColumnShape| table.time.as_ref() == Some(&column.name);
    let lists_cards = table.is_state == Some(true);
    let rows = sample.columns.first().map_or(0, |one| one.values.len());
    let time = columns.iter().find(|one| is_time(one));
    let has_time = time.is_some_and(|one| one.is_mostly_filled(rows as u64));
    if lists_cards && time.is_none_or(|one| one.nulls > 0) {
        // The only date in a list of cards may be an expiry, which some cards lack.
        table.time = None;
    }
    let shape = FileShape {
        kind: table.kind,
        is_child: table.parent.is_some(),
        key: &table.key,
        has_version: false,
        // Without a time column, each file is taken as a complete copy of the table.
        has_time: has_time && !lists_cards,
        columns: &columns,
    };
    let counts = sample.columns.iter().map(|column| column.value_count);
    let proposed = propose_next_file_for_rows(&shape, counts.max().unwrap_or(0));
    table.kind = proposed.kind;
    table.key = proposed.key;
    if table.kind == TableKind::Keyed && table.key.is_empty() {
        table.key.extend(Name::new(ROW_KEY_COLUMN).ok());
    }
    proposed.next_file
}

fn strings(names: &[Name]) -> Vec<String> {
    names.iter().map(Name::to_string).collect()
}

fn target(table: &PlannedTable, next_file: Option<&NextFile>) -> pb::UploadTarget {
    let mut target = pb::UploadTarget {
        table: table.name.to_string(),
        create: !table.exists,
        kind: table.kind.name().to_owned(),
        exclude: strings(&table.excluded),
        required: strings(&table.required),
        add_columns: table.gains_columns,
        ..pb::UploadTarget::default()
    };
    if table.exists {
        return target;
    }
    for identifier in &table.identifiers {
        target.identifiers.push(pb::IdentifierMapping {
            r#type: identifier.type_name.to_string(),
            column: identifier.column.to_string(),
            normalize: identifier.normalize.clone(),
        });
    }
    if table.kind.has_key() {
        target.key = strings(&table.key);
    }
    if let Some(parent) = &table.parent {
        let links = parent.on.iter();
        let links = links.map(|link| format!("{}={}", link.column, link.key));
        target.parent = parent.table.to_string();
        target.parent_columns = links.collect();
    } else {
        // Only a child table must name its computed key: for other tables, `next_file` implies it.
        target.key.retain(|column| column != ROW_KEY_COLUMN);
        target.time = table.time.as_ref().map(Name::to_string).unwrap_or_default();
        if table.kind == TableKind::Keyed {
            target.key_scope = "table".to_owned();
        }
    }
    target.guests_by = strings(&table.guests_by);
    for column in table.sensitive.iter().filter(|one| table.stores(one)) {
        let level = "sensitive".to_owned();
        target.sensitivity.insert(column.to_string(), level);
    }
    target.next_file = next_file.map_or("", NextFile::name).to_owned();
    if let Some(NextFile::Range { scope }) = next_file {
        target.range_scope = strings(scope);
    }
    target
}

fn status_choice(choice: StatusChoice) -> catalog::StatusChoice {
    catalog::StatusChoice {
        source: choice.source.unwrap_or_default(),
        value: choice.value,
        status_class: choice.class.name().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(name: &str, values: &[&str]) -> pb::ColumnSample {
        pb::ColumnSample {
            name: name.to_owned(),
            header: name.to_owned(),
            r#type: "text".to_owned(),
            values: values.iter().map(|value| (*value).to_owned()).collect(),
            ..pb::ColumnSample::default()
        }
    }

    fn sample(columns: Vec<pb::ColumnSample>, problem: &str) -> pb::TableSample {
        pb::TableSample {
            source: "members.csv".to_owned(),
            columns,
            problem: problem.to_owned(),
            ..pb::TableSample::default()
        }
    }

    #[test]
    fn an_unreadable_source_keeps_the_positions_of_the_others() {
        let good = sample(vec![column("id", &["a"])], "");
        let sources = Sources::parse(vec![sample(Vec::new(), "corrupt"), good]).unwrap();
        assert_eq!(sources.positions, [1]);
        assert_eq!(sources.unreadable[0].sample, 0);
        assert_eq!(sources.unreadable[0].reason, "corrupt");
    }

    #[test]
    fn malformed_samples_are_invalid() {
        let ragged = sample(vec![column("id", &["a"]), column("city", &[])], "");
        let too_many = vec![sample(Vec::new(), ""); SAMPLES_MAX + 1];
        for samples in [Vec::new(), vec![ragged], too_many] {
            let kind = Sources::parse(samples).err().map(|error| error.kind());
            assert_eq!(kind, Some(ErrorKind::Invalid));
        }
    }

    #[test]
    fn lines_without_a_key_get_a_computed_one() {
        let name = |text: &str| Name::new(text).unwrap();
        let link = import::ColumnLink {
            column: name("order_id"),
            key: name("id"),
        };
        let mut table = PlannedTable {
            parent: Some(import::TableLink {
                table: name("orders"),
                on: vec![link],
            }),
            ..PlannedTable::new(name("lines"), vec![0], TableKind::Keyed)
        };
        let lines = sample(vec![column("order_id", &["a", "a"])], "");
        let next_file = plan_next_file(&mut table, &[table_sample(lines).unwrap()]);
        assert_eq!(target(&table, Some(&next_file)).key, [ROW_KEY_COLUMN]);
    }

    #[test]
    fn a_password_is_neither_returned_nor_loadable() {
        let mut columns = [column("password", &["864209"]), column("city", &["Oslo"])];
        for column in &mut columns {
            hide_secret(column);
        }
        assert_eq!(columns[0].values, [""]);
        assert_eq!(columns[0].r#type, "");
        assert_eq!(columns[1], column("city", &["Oslo"]));
    }
}
