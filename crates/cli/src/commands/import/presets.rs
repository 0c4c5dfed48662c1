//! The files of an import that a preset reads. They bypass the proposal, and fill the table of the
//! shop's webhook.

use std::{fs, mem, path::Path};

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{catalog::Origin, schema::Name};
use tagma_load::{
    preset::{ConvertedExport, Preset},
    table_loads,
};
use tagma_proto::pb::{
    catalog::v1::{
        ApplyRequest, DocumentEdit, ListBusinessEventsRequest, ListTablesRequest, SourceFile, Table,
    },
    ingest::v1::{
        ImportTable, ListConnectorsRequest, ProposeImportResponse, TableSample, UploadTarget,
    },
};
use tokio::task::spawn_blocking;

use super::{
    command::{ImportArgs, ImportSession},
    rollback::{ImportChange, ImportChanges},
    source::ImportSource,
};
use crate::commands::document::{delete::deletion, get::Kind};

/// A table that a preset fills.
pub(super) struct PresetTable {
    preset: Preset,
    pub(super) name: Name,
    pub(super) is_new: bool,
    /// The columns that only the webhook fills. A load must name them, or its file is held.
    omitted: Vec<String>,
    files: Vec<(TableSample, ConvertedExport)>,
}

/// Moves the files that a preset reads from the samples of `source` to its `presets`.
pub(super) async fn separate_exports(
    args: &ImportArgs,
    session: &mut ImportSession<'_>,
    source: &mut ImportSource,
) -> Result<(), Failure> {
    let presets = match &args.preset {
        Some(name) => vec![read_preset(name)?],
        None => Preset::built_in().to_vec(),
    };
    for preset in presets {
        let is_export = |sample: &TableSample| preset.export.recognizes(sample);
        if source.is_database() || !source.samples.iter().any(is_export) {
            if args.preset.is_some() {
                let headers = preset.export.required.join("`, `");
                let rule = format!("--preset requires a file with the columns `{headers}`");
                return Err(Failure::Usage(rule));
            }
            continue;
        }
        let Some(mut table) = find_table(args, &preset, session.connection).await? else {
            let name = &preset.name;
            let note = format!("to share a table with the shop's webhook, add --preset {name}");
            session.console.note(&note);
            continue;
        };
        let paths = mem::take(&mut source.paths);
        for (sample, path) in mem::take(&mut source.samples).into_iter().zip(paths) {
            if !is_export(&sample) {
                source.samples.push(sample);
                source.paths.push(path);
                continue;
            }
            let layout = preset.export.clone();
            let sheet = Some(sample.sheet.clone()).filter(|sheet| !sheet.is_empty());
            let file = spawn_blocking(move || layout.convert(&path, sheet.as_deref())).await;
            let file = file.map_err(|error| Failure::internal("converting failed", error))??;
            table.files.push((sample, file));
        }
        table.files.sort_by_key(|(_, file)| file.modified_us);
        if !table.is_new && !session.allows_deletions {
            reject_older_export(&table, session.connection).await?;
        }
        source.presets.push(table);
    }
    Ok(())
}

/// The rows of two exports can have the same version, so an older one would undo later refunds.
async fn reject_older_export(table: &PresetTable, connection: &Connection) -> Result<(), Failure> {
    let mut loads = table_loads(connection, &table.name).await?.loads;
    loads.retain(|load| load.finished && load.undone_log_index == 0);
    let times = Vec::from_iter(loads.iter().filter_map(|load| load.modified_unix_us));
    let newest = times.iter().max().copied().unwrap_or(0);
    let mut files = table.files.iter();
    let older =
        files.find(|(_, one)| one.modified_us < newest && !times.contains(&one.modified_us));
    older.map_or(Ok(()), |(sample, _)| {
        Err(Failure::invalid(format!(
            "`{}` is older than an export that table `{}` already has, and could overwrite newer \
             orders: if it has other orders, import it with --allow-deletions",
            sample.source, table.name
        )))
    })
}

fn read_preset(name: &str) -> Result<Preset, Failure> {
    if let Some(preset) = Preset::named(name) {
        return Ok(preset.clone());
    }
    let text = fs::read_to_string(name)
        .map_err(|error| Failure::file("cannot read the preset", Path::new(name), &error))?;
    Preset::parse(&text, name)
}

/// The table of `--table`, of the preset's webhook, or else `PRESET_orders`. `None` if neither a
/// flag, a webhook nor an earlier import has chosen the preset.
async fn find_table(
    args: &ImportArgs,
    preset: &Preset,
    connection: &Connection,
) -> Result<Option<PresetTable>, Failure> {
    let listed = connection.list_connectors(ListConnectorsRequest {}).await?;
    let mut webhooks = listed.connectors;
    webhooks.retain(|one| one.kind == "webhook" && one.source == preset.name.as_str());
    let name = match (&args.table, webhooks.as_slice()) {
        (Some(name), _) => name.clone(),
        (None, []) => format!("{}_orders", preset.name),
        (None, [only]) => only.table.clone(),
        (None, _) => {
            return Err(Failure::Usage(format!(
                "several webhooks can have this export: add --preset {} --table TABLE",
                preset.name
            )));
        }
    };
    let listed = connection.list_tables(ListTablesRequest::default()).await?;
    let table = listed.tables.iter().find(|table| table.name == name);
    let missing = table.and_then(|table| missing_column(preset, table));
    let was_imported = table.is_some() && missing.is_none();
    if args.preset.is_none() && webhooks.is_empty() && !was_imported {
        return Ok(None);
    }
    if let Some(column) = missing {
        return Err(Failure::invalid(format!(
            "table `{name}` lacks the column `{column}` of preset `{}`: add the preset's columns \
             to it, and import again",
            preset.name
        )));
    }
    let columns = table.iter().flat_map(|table| &table.columns);
    let mut omitted = Vec::from_iter(columns.map(|column| column.name.clone()));
    omitted.retain(|name| {
        preset
            .export
            .table_columns()
            .all(|own| own.as_str() != name)
    });
    Ok(Some(PresetTable {
        preset: preset.clone(),
        name: Name::new(&name).map_err(|error| Failure::Usage(error.to_string()))?,
        is_new: table.is_none(),
        omitted,
        files: Vec::new(),
    }))
}

fn missing_column<'a>(preset: &'a Preset, table: &Table) -> Option<&'a Name> {
    preset.export.table_columns().find(|name| {
        let stored = table.columns.iter().map(|column| &column.name);
        let mut columns = stored.chain(table.identifiers.iter().map(|one| &one.column));
        columns.all(|column| column != name.as_str())
    })
}

/// Adds the presets' tables to the proposed ones, and their converted files to the samples.
pub(super) fn add_exports(source: &mut ImportSource, model: &mut ProposeImportResponse) {
    for table in &source.presets {
        let mut samples = Vec::new();
        for (sample, file) in &table.files {
            samples.push(source.samples.len() as u32);
            source.paths.push(file.path.clone());
            source.samples.push(TableSample {
                sheet: String::new(),
                row_count: file.orders,
                ..sample.clone()
            });
        }
        let target = UploadTarget {
            table: table.name.to_string(),
            create: table.is_new,
            kind: "keyed".to_owned(),
            exclude: table.omitted.clone(),
            ..UploadTarget::default()
        };
        model.tables.push(ImportTable {
            samples,
            target: Some(target),
            ..ImportTable::default()
        });
    }
}

impl PresetTable {
    /// Declares the preset's tables, and adds its source to the purchase.
    pub(super) async fn declare(
        &self,
        connection: &Connection,
        changes: &mut ImportChanges,
    ) -> Result<(), Failure> {
        let request = ApplyRequest {
            files: vec![SourceFile {
                name: self.preset.name.to_string(),
                text: self.preset.tables(&self.name),
            }],
            request_id: request_id(),
            keep_identifier_types: true,
            ..ApplyRequest::default()
        };
        for change in connection.apply(request).await?.changes {
            if change.document == "table" && change.change == "added" {
                changes.record(ImportChange::Table(change.name));
            }
        }
        let source = self.preset.purchase_source(&self.name);
        let index = edit_purchase(connection, |sources| sources.push(source)).await?;
        changes.record(ImportChange::PurchaseSource(self.name.to_string()));
        Ok(connection.wait_served(index).await?)
    }
}

/// Changes the sources of the purchase, and returns the log index. The purchase is created with its
/// first source, and deleted with its last.
pub(super) async fn edit_purchase(
    connection: &Connection,
    change: impl FnOnce(&mut Vec<Value>),
) -> Result<u64, Failure> {
    let request = ListBusinessEventsRequest::default();
    let events = connection.list_business_events(request).await?.events;
    let purchases = events.into_iter().filter(|one| one.kind == "purchase");
    let saved = purchases
        .min_by_key(|one| !one.confirmed)
        .unwrap_or_default();
    let DocumentEdit { json, revision } = saved.edit.unwrap_or_default();
    let mut document = serde_json::from_str::<Value>(&json)
        .unwrap_or_else(|_| json!({"business_event": "purchase", "kind": "purchase"}));
    let mut sources = document["sources"].as_array().cloned().unwrap_or_default();
    change(&mut sources);
    if sources.is_empty() {
        let request = deletion(Kind::Event, &saved.name);
        return Ok(connection.delete_document(request).await?.log_index);
    }
    document["sources"] = Value::Array(sources);
    let json = document.to_string();
    let mut request = ApplyRequest {
        request_id: request_id(),
        ..ApplyRequest::default()
    };
    if saved.origin == Origin::Repository.name() {
        request.files.push(SourceFile {
            name: saved.name,
            text: json,
        });
    } else {
        request.edits.push(DocumentEdit { json, revision });
    }
    Ok(connection.apply(request).await?.log_index)
}
