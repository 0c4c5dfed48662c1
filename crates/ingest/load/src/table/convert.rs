//! Changes the kind, key, display names or maximum age of a table by applying its edited document.

use serde::Serialize;
use tagma_client::{Connection, Failure, request_id, thousands};
use tagma_core::{
    document::{ToDocument, declared_tables},
    schema::{KeyScope, MaxAge, Name, TableKind, TableSchema},
};
use tagma_proto::pb::catalog::v1::{
    ApplyRequest, DescribeTableRequest, GetDocumentsRequest, ListSegmentsRequest, PlanRequest,
    SourceFile,
};

use super::row_key::names_a_record;
use crate::query::{QueryOptions, numbers, quoted};

/// How a table is to change. What is not given stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    /// The table.
    pub table: Name,
    /// Its new kind.
    pub kind: Option<TableKind>,
    /// The key of a table that becomes `keyed`.
    pub key: Vec<Name>,
    /// Its version column.
    pub version: Option<Name>,
    /// Its time column, if it has none yet.
    pub time: Option<Name>,
    /// Tags that are deleted in the same step.
    pub deleted_tags: Vec<Name>,
    /// Its key scope. For a table that becomes `keyed`, `None` chooses it from the rows.
    pub key_scope: Option<KeyScope>,
    /// Whether to count the rows that would remain, and change nothing.
    pub is_dry_run: bool,
}

/// The result of a conversion. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Converted {
    /// The table.
    pub table: String,
    /// Its new kind.
    pub kind: &'static str,
    /// Its new key scope; null: it has none.
    pub key_scope: Option<&'static str>,
    /// Index from which it has them; null: this was a dry run.
    pub index: Option<u64>,
    /// Rows in effect before; null: they could not be counted.
    pub rows_before: Option<u64>,
    /// Rows in effect afterwards; null: they could not be counted.
    pub rows_after: Option<u64>,
    /// Its new definition, as YAML.
    pub document: String,
    /// The server's warnings. Omitted: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Converts a table without loading it again.
///
/// # Errors
/// As for `Apply`; options that do not fit the kind; rows that leave the key scope open.
#[tagma_macros::boxed]
pub async fn convert_table(
    connection: &Connection,
    conversion: &Conversion,
) -> Result<Converted, Failure> {
    let listed = connection.list_segments(ListSegmentsRequest::default());
    let planned_definitions_index = listed.await?.definitions_index;
    let old = definition(connection, &conversion.table).await?;
    let mut new = edited(&old, conversion)?;
    if new.kind == TableKind::Keyed && old.kind != new.kind && new.key_scope.is_none() {
        new.key_scope = Some(choose_scope(connection, &new).await?);
    }
    let mut converted = Converted {
        table: new.name.to_string(),
        kind: new.kind.name(),
        key_scope: new.key_scope.map(KeyScope::name),
        index: None,
        rows_before: rows(connection, &old.name).await,
        rows_after: None,
        document: new.to_document().to_yaml(),
        warnings: Vec::new(),
    };
    let files = vec![SourceFile {
        name: format!("table convert {}", new.name),
        text: converted.document.clone(),
    }];
    let delete_tags = Vec::from_iter(conversion.deleted_tags.iter().map(Name::to_string));
    if conversion.is_dry_run {
        let request = PlanRequest {
            files,
            delete_tags,
            ..PlanRequest::default()
        };
        let plan = connection.plan(request).await?;
        converted.rows_after = if old.is_converted_by(&new) {
            // Only the server can count rows that are not in effect now.
            let mut details = plan.warning_details.iter();
            let counted = details.find(|detail| detail.id == "conversion_rows");
            counted.and_then(|detail| detail.arguments.get("after")?.parse().ok())
        } else {
            Some(remaining_rows(connection, &new).await?)
        };
        converted.warnings = plan.warnings;
        return Ok(converted);
    }
    let request = ApplyRequest {
        files,
        delete_tags,
        request_id: request_id(),
        planned_definitions_index,
        ..ApplyRequest::default()
    };
    let applied = connection.apply(request).await?;
    connection.wait_served(applied.log_index).await?;
    Ok(Converted {
        index: Some(applied.log_index),
        rows_after: rows(connection, &new.name).await,
        warnings: applied.warnings,
        ..converted
    })
}

/// Sets the display name of a table in `languages`; an empty one removes it. Returns the log index.
///
/// # Errors
/// As for `Apply`.
#[tagma_macros::boxed]
pub async fn rename_table(
    connection: &Connection,
    table: &Name,
    display_name: &str,
    languages: &[String],
) -> Result<u64, Failure> {
    let listed = connection.list_segments(ListSegmentsRequest::default());
    let planned_definitions_index = listed.await?.definitions_index;
    let mut new = definition(connection, table).await?;
    for language in languages {
        match display_name.trim() {
            "" => new.labels.display.remove(language),
            name => new.labels.display.insert(language.clone(), name.to_owned()),
        };
    }
    apply_edit(connection, &new, "rename", planned_definitions_index).await
}

/// Adds `columns` to a table's `widen`. Returns the log index.
///
/// # Errors
/// As for `Apply`; Invalid for a column that cannot be widened.
#[tagma_macros::boxed]
pub async fn allow_widening(
    connection: &Connection,
    table: &Name,
    columns: &[Name],
) -> Result<u64, Failure> {
    let listed = connection.list_segments(ListSegmentsRequest::default());
    let planned_definitions_index = listed.await?.definitions_index;
    let mut new = definition(connection, table).await?;
    if let Some(column) = columns.iter().find(|column| !new.can_widen(column)) {
        return Err(Failure::invalid(format!(
            "`{column}` must be an int or decimal column of table `{table}` that is not its key, \
             version or identifier"
        )));
    }
    new.widen.extend(columns.iter().cloned());
    apply_edit(connection, &new, "widen", planned_definitions_index).await
}

async fn apply_edit(
    connection: &Connection,
    new: &TableSchema,
    verb: &str,
    planned_definitions_index: Option<u64>,
) -> Result<u64, Failure> {
    let request = ApplyRequest {
        files: vec![SourceFile {
            name: format!("table {verb} {}", new.name),
            text: new.to_document().to_yaml(),
        }],
        request_id: request_id(),
        planned_definitions_index,
        ..ApplyRequest::default()
    };
    Ok(connection.apply(request).await?.log_index)
}

/// The result of [`set_max_age`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MaxAgeChange {
    /// The entry that changed the table; `None` after a dry run.
    pub index: Option<u64>,
    /// Whether the new limit is shorter than the old one.
    pub is_shortened: bool,
    /// The server's warnings, which include the number of deleted rows.
    pub warnings: Vec<String>,
}

/// Sets or removes the maximum age of a table's rows.
///
/// # Errors
/// Invalid for a child table, and as for `Apply`.
#[tagma_macros::boxed]
pub async fn set_max_age(
    connection: &Connection,
    table: &Name,
    max_age: Option<MaxAge>,
    is_dry_run: bool,
) -> Result<MaxAgeChange, Failure> {
    let listed = connection.list_segments(ListSegmentsRequest::default());
    let planned_definitions_index = listed.await?.definitions_index;
    let mut new = definition(connection, table).await?;
    // Its document would omit the limit.
    if let Some(parent) = &new.parent {
        return Err(Failure::invalid(format!(
            "the rows of table `{table}` expire with their parent: set the limit on `{}`",
            parent.table
        )));
    }
    let is_shortened = MaxAge::is_shortened(new.max_age, max_age);
    new.max_age = max_age;
    let files = vec![SourceFile {
        name: format!("max-age table {table}"),
        text: new.to_document().to_yaml(),
    }];
    let (index, warnings) = if is_dry_run {
        let request = PlanRequest {
            files,
            ..PlanRequest::default()
        };
        (None, connection.plan(request).await?.warnings)
    } else {
        let request = ApplyRequest {
            files,
            request_id: request_id(),
            planned_definitions_index,
            ..ApplyRequest::default()
        };
        let applied = connection.apply(request).await?;
        connection.wait_served(applied.log_index).await?;
        (Some(applied.log_index), applied.warnings)
    };
    Ok(MaxAgeChange {
        index,
        is_shortened,
        warnings,
    })
}

async fn definition(connection: &Connection, table: &Name) -> Result<TableSchema, Failure> {
    let request = GetDocumentsRequest {
        kind: "table".to_owned(),
        names: vec![table.to_string()],
        ..GetDocumentsRequest::default()
    };
    let documents = connection.get_documents(request).await?.documents;
    let mut tables = documents.iter().flat_map(|one| declared_tables(&one.yaml));
    tables.next().ok_or_else(|| {
        Failure::invalid(format!(
            "this version cannot read the definition of table `{table}`: edit its document and run \
             `tagma apply`"
        ))
    })
}

fn edited(old: &TableSchema, conversion: &Conversion) -> Result<TableSchema, Failure> {
    let mut new = old.clone();
    new.kind = conversion.kind.unwrap_or(old.kind);
    if !new.kind.has_key() {
        (new.key, new.version, new.key_scope) = (Vec::new(), None, None);
    }
    new.time = conversion.time.clone().or(new.time);
    if !conversion.key.is_empty() {
        new.key.clone_from(&conversion.key);
    }
    new.version = conversion.version.clone().or(new.version);
    new.key_scope = conversion.key_scope.or(new.key_scope);
    let has_flags = !conversion.key.is_empty()
        || conversion.version.is_some()
        || conversion.key_scope.is_some();
    if has_flags && new.kind != TableKind::Keyed {
        let message = "--key, --version and --key-scope require --kind keyed";
        return Err(Failure::Usage(message.to_owned()));
    }
    if new.kind == TableKind::Keyed && new.key.is_empty() {
        let message = "--kind keyed requires --key COLUMN";
        return Err(Failure::Usage(message.to_owned()));
    }
    // A document would add a misspelled key column, in which every row is null.
    let mut named = new.key.iter().chain(&new.version).chain(&new.time);
    if let Some(unknown) = named.find(|name| old.column(name.as_str()).is_none()) {
        let columns: Vec<&str> = old.columns.iter().map(|c| c.name.as_str()).collect();
        return Err(Failure::invalid(format!(
            "table `{}` has no column `{unknown}`; its columns are {}",
            old.name,
            columns.join(", ")
        )));
    }
    Ok(new)
}

/// Only the user knows whether a key under two people is a row that has moved.
async fn choose_scope(connection: &Connection, table: &TableSchema) -> Result<KeyScope, Failure> {
    if !names_a_record(table, &table.key) {
        return Ok(KeyScope::Person);
    }
    let (name, key, has_key) = (&table.name, quoted(&table.key), has_key(table));
    let sql = format!(
        "SELECT count(*) FROM (SELECT {key} FROM \"{name}\" WHERE {has_key} GROUP BY {key} \
         HAVING min(oneid) <> max(oneid))"
    );
    let problem = match numbers(connection, sql, QueryOptions::default()).await {
        Ok([0]) => return Ok(KeyScope::Table),
        Ok([1]) => format!("1 key of table `{name}` appears under several people"),
        Ok([shared]) => {
            let shared = thousands(shared.unsigned_abs());
            format!("{shared} keys of table `{name}` appear under several people")
        }
        Err(failure) => format!("cannot compare the keys of table `{name}` ({failure})"),
    };
    Err(Failure::invalid(format!(
        "{problem}: add --key-scope table if a key identifies one row, which can move to another \
         customer, or --key-scope person if each person has their own row for a key"
    )))
}

/// The rows in effect. Counting needs a permission that converting does not.
async fn rows(connection: &Connection, table: &Name) -> Option<u64> {
    let request = DescribeTableRequest {
        table: table.to_string(),
        at: None,
    };
    Some(connection.describe_table(request).await.ok()?.summary?.rows)
}

async fn remaining_rows(connection: &Connection, table: &TableSchema) -> Result<u64, Failure> {
    let person = (!table.has_table_keys()).then(|| "oneid".to_owned());
    let key = (!table.key.is_empty()).then(|| quoted(&table.key));
    let columns: Vec<String> = person.into_iter().chain(key).collect();
    let (name, columns) = (&table.name, columns.join(", "));
    let (has_key, mut rows) = (has_key(table), 0);
    // Rows without a key all stay.
    for counted in [
        format!("(SELECT DISTINCT {columns} FROM \"{name}\" WHERE {has_key})"),
        format!("\"{name}\" WHERE NOT ({has_key})"),
    ] {
        let sql = format!("SELECT count(*) FROM {counted}");
        let [count] = numbers(connection, sql, QueryOptions::default()).await?;
        rows += count.unsigned_abs();
    }
    Ok(rows)
}

/// The SQL condition that a row's key has no null.
fn has_key(table: &TableSchema) -> String {
    let columns = table.key.iter();
    columns.fold("TRUE".to_owned(), |all, name| {
        format!("{all} AND \"{name}\" IS NOT NULL")
    })
}
