//! Which column of a file is which column of the table.

use std::{collections::HashMap, path::Path, sync::LazyLock};

use tagma_cells::{CellRules, Spelling};
use tagma_core::{
    message,
    schema::{CLEAR_COLUMN, ColumnType, DELETED_COLUMN, Name, TableKind, TableSchema},
    time::Zone,
};

use super::next_file::row_key_name;
use crate::{
    LoadError, LoadMode, LoadOptions,
    read::{
        computed_key::RowKeySecret,
        corrections::Corrections,
        scan::{Scan, ScannedColumn},
    },
};

static DELETED: LazyLock<Name> = LazyLock::new(|| Name::new(DELETED_COLUMN).expect("it is a name"));

/// How a file's columns are read, in the file's order. A computed `_row_key` follows them, and then
/// the `_deleted` of `--delete`.
#[derive(Debug, Clone, Default)]
pub(crate) struct FilePlan {
    pub(crate) columns: Vec<PlannedColumn>,
    /// Paths of the columns that are not loaded.
    pub(crate) excluded: Vec<String>,
    /// The cluster's secret for a computed `_row_key`.
    pub(crate) row_key_secret: RowKeySecret,
    /// The columns that a computed `_row_key` ignores.
    pub(crate) row_key_omits: Vec<Name>,
    /// The rejected rows that the file may correct.
    pub(crate) corrections: Option<Corrections>,
}

impl FilePlan {
    /// The plan without its last column, if that is a key that the loader computes.
    pub(crate) fn without_computed_key(&self, scan: &Scan) -> Option<Self> {
        let (last, others) = self.columns.split_last()?;
        let is_computed = last.name == row_key_name() && !scan.headings().contains(&last.name);
        is_computed.then(|| Self {
            columns: others.to_vec(),
            ..self.clone()
        })
    }
}

/// A column of the file.
#[derive(Debug, Clone)]
pub(crate) struct PlannedColumn {
    pub(crate) name: Name,
    /// In NDJSON, the keys that lead to it.
    pub(crate) path: Option<String>,
    pub(crate) rules: CellRules,
}

/// Finds each heading in the table.
///
/// # Errors
/// A heading that the table does not know, a needed one that is missing.
pub(crate) fn plan(
    scan: &Scan,
    options: &LoadOptions,
    table: &TableSchema,
    zone: Zone,
) -> Result<FilePlan, LoadError> {
    let file = &scan.file;
    refuse_own_clears(options, scan)?;
    check_deletions(options, scan, Some(table))?;
    require_needed(file, &scan.headings(), options, table)?;
    refuse_swapped(scan, options, table)?;
    let types = column_types(table);
    let mut own = scan.columns.iter().map(|column| &column.name);
    match own.find(|name| !types.contains_key(*name) && !scan.partition_values.contains_key(*name))
    {
        Some(name) => Err(unknown(file, name, table)),
        None => Ok(plan_any_header(scan, options, table, zone)),
    }
}

/// As [`plan`], without its checks. A column that the table lacks is read as text.
pub(crate) fn plan_any_header(
    scan: &Scan,
    options: &LoadOptions,
    table: &TableSchema,
    zone: Zone,
) -> FilePlan {
    let types = column_types(table);
    let mut columns = Vec::new();
    for column in &scan.columns {
        let name = &column.name;
        let column_type = match types.get(name) {
            Some(column_type) => *column_type,
            None if scan.partition_values.contains_key(name) => continue,
            None => ColumnType::Text,
        };
        columns.push(PlannedColumn {
            name: name.clone(),
            path: column.path.clone(),
            rules: CellRules {
                spelling: Spelling {
                    numeric_times: has_numeric_times(column, column_type),
                    text_times: column.has_text_times,
                    ..column.spelling.unwrap_or(scan.spelling)
                },
                ..CellRules::of_table(table, name.as_str(), column_type, zone)
            },
        });
    }
    let added = |name: Name, column_type: ColumnType| PlannedColumn {
        name,
        path: None,
        rules: CellRules {
            spelling: Spelling::PLAIN,
            ..CellRules::new(column_type, zone)
        },
    };
    if table.has_computed_key() && !scan.headings().contains(&row_key_name()) {
        columns.push(added(row_key_name(), ColumnType::Text));
    }
    if options.mode == LoadMode::Delete {
        columns.push(added(DELETED.clone(), ColumnType::Bool));
    }
    FilePlan {
        columns,
        excluded: scan.excluded.clone(),
        row_key_omits: table.row_key_omits.clone(),
        ..FilePlan::default()
    }
}

/// `Price ($)` and `Price (€)` become `price` and `price_2` by their order, which can change.
fn refuse_swapped(
    scan: &Scan,
    options: &LoadOptions,
    table: &TableSchema,
) -> Result<(), LoadError> {
    let names = table.display_names.iter();
    let by_header: HashMap<&String, &Name> = names.map(|(name, header)| (header, name)).collect();
    for column in &scan.columns {
        let (name, header) = (&column.name, column.display_name.as_ref());
        let is_renamed = options.rename.iter().any(|rule| rule.to == *name);
        if let Some(header) = header.filter(|_| !is_renamed)
            && table
                .display_names
                .get(name)
                .is_some_and(|own| own != header)
            && let Some(other) = by_header.get(header)
        {
            return Err(LoadError::Options(message!(
                "swapped_header",
                "`{file}`: `{header}` would be loaded into column `{name}`, but is the header of \
                 column `{other}`: use --rename '{header}={other}'",
                file = scan.file.display(),
                header,
                name,
                other
            )));
        }
    }
    Ok(())
}

/// Whether the file has only numbers where the table has dates or timestamps.
fn has_numeric_times(column: &ScannedColumn, column_type: ColumnType) -> bool {
    use ColumnType::{Date, Decimal, Float, Int, Timestamp};
    let found = column.guess.map(|guess| guess.column_type);
    matches!(found, Some(Int | Decimal { .. } | Float)) && matches!(column_type, Date | Timestamp)
}

/// What was detected about a file and affects the rows of `table`, as sentences.
pub(crate) fn decisions(scan: &Scan, table: &TableSchema) -> Vec<String> {
    let types = column_types(table);
    let mut decisions = Vec::from_iter(scan.decisions.iter().map(ToString::to_string));
    for column in &scan.columns {
        let name = &column.name;
        let Some(column_type) = types.get(name).copied() else {
            decisions.push(format!(
                "ignored the directories `{name}=…`: the table has no such column"
            ));
            continue;
        };
        if scan.partition_values.contains_key(name) {
            decisions.push(format!("column `{name}` comes from the directory names"));
        }
        let numeric = || "holds Unix times or Excel serial dates".to_owned();
        let numeric = has_numeric_times(column, column_type).then(numeric);
        let decision = column
            .decision
            .as_ref()
            .map(ToString::to_string)
            .or(numeric);
        if let Some(decision) = decision.filter(|_| column_type != ColumnType::Text) {
            decisions.push(format!("column `{name}` {decision}"));
        }
    }
    decisions
}

/// The flags that would keep values of typed columns from being rejected.
pub(crate) fn hints(scan: &Scan, plan: &FilePlan) -> Vec<String> {
    let columns = scan.columns.iter().zip(&plan.columns);
    let typed = columns.filter(|(own, planned)| {
        own.name == planned.name && planned.rules.column_type != ColumnType::Text
    });
    let file = scan.file.display();
    let hint = |(column, _): (&ScannedColumn, _)| {
        let hint = column.hint.as_ref()?;
        Some(format!("`{file}`: column `{}`: {hint}", column.name))
    };
    typed.filter_map(hint).collect()
}

/// Checks that nulls take nothing away in a file whose rows say themselves what they do.
///
/// # Errors
/// [`LoadError::Options`].
pub(crate) fn refuse_own_clears(options: &LoadOptions, scan: &Scan) -> Result<(), LoadError> {
    let mut columns = scan.columns.iter();
    let has_own = columns.any(|column| column.name.as_str() == CLEAR_COLUMN);
    if !options.null_clears || !has_own {
        return Ok(());
    }
    Err(LoadError::Options(format!(
        "`{}`: the rows already specify which values to clear, in `{CLEAR_COLUMN}` or `$clear`: \
         omit --null-clears",
        scan.file.display()
    ).into()))
}

/// Checks that a file's own `_deleted` column can take effect in `table`, or in a new one.
///
/// # Errors
/// [`LoadError::Options`].
pub(crate) fn check_deletions(
    options: &LoadOptions,
    scan: &Scan,
    table: Option<&TableSchema>,
) -> Result<(), LoadError> {
    let is_stored = table.is_some_and(|table| table.column(DELETED_COLUMN).is_some());
    if is_stored || scan.columns.iter().all(|column| column.name != *DELETED) {
        return Ok(());
    }
    let remedy = if options.rejects_deletions {
        "this upload may only add rows: deleting requires the `load` permission"
    } else if table.is_some_and(|table| table.kind == TableKind::Events) {
        "an events table cannot delete rows: use a table of kind keyed or attributes, or --rename \
         or --exclude the column"
    } else if options.mode == LoadMode::Delete {
        "--delete would delete every row: omit the flag, or --exclude the column"
    } else {
        return Ok(());
    };
    Err(LoadError::Options(
        format!(
            "`{}`: column `{DELETED_COLUMN}` marks the rows to delete, but {remedy}",
            scan.file.display()
        )
        .into(),
    ))
}

/// Whether a file says only which keys to delete, so that it needs no time and no version.
pub(crate) fn has_only_deletions(
    headings: &[Name],
    options: &LoadOptions,
    table: &TableSchema,
) -> bool {
    let is_needed = |name: &Name| {
        let is_identifier = table.identifiers.iter().any(|(_, column)| column == name);
        let is_key = table.key.contains(name) || table.version.as_ref() == Some(name);
        is_identifier || is_key || *name == *DELETED
    };
    options.mode == LoadMode::Delete
        || headings.contains(&DELETED) && headings.iter().all(is_needed)
}

/// Checks that a file has a column; `role` says who wants it: "--time names".
///
/// # Errors
/// [`LoadError::MissingColumn`].
pub(crate) fn require(
    file: &Path,
    headings: &[Name],
    name: &Name,
    role: &str,
) -> Result<(), LoadError> {
    if headings.contains(name) {
        return Ok(());
    }
    Err(LoadError::MissingColumn {
        file: file.to_owned(),
        name: name.to_string(),
        role: role.to_owned(),
        headings: headings.iter().map(Name::to_string).collect(),
    })
}

/// Checks that a file has the columns that every row of `table` needs.
///
/// # Errors
/// [`LoadError::MissingColumn`].
pub(crate) fn require_needed(
    file: &Path,
    headings: &[Name],
    options: &LoadOptions,
    table: &TableSchema,
) -> Result<(), LoadError> {
    for id in &options.ids {
        require(
            file,
            headings,
            &id.column,
            &format!("is required by --id {}", id.identifier),
        )?;
    }
    let has_any = table
        .identifiers
        .iter()
        .any(|(_, column)| headings.contains(column));
    let only_deletes = has_only_deletions(headings, options, table);
    let is_identified = has_any || only_deletes && table.has_table_keys();
    if let Some((identifier, column)) = table.identifiers.first().filter(|_| !is_identified) {
        let role = format!(
            "holds identifiers of type {identifier} (and none of the table's other identifier \
             columns)"
        );
        require(file, headings, column, &role)?;
    }
    let version = table.version.iter().filter(|_| !only_deletes);
    let key = table.key.iter().filter(|_| !table.has_computed_key());
    for column in key.chain(version) {
        let role = match table.key.contains(column) {
            true => format!("is part of the key of table {}", table.name),
            false => format!("is the version column of table {}", table.name),
        };
        require(file, headings, column, &role)?;
    }
    if let Some(parent) = table.parent.as_ref().filter(|_| !only_deletes) {
        let role = format!("holds the key of the parent table {}", parent.table);
        for column in table.parent_key().unwrap_or_default() {
            require(file, headings, column, &role)?;
        }
    }
    if let Some(time) = table.time.as_ref().filter(|_| !only_deletes) {
        require(
            file,
            headings,
            time,
            &format!("is the time column of table {}", table.name),
        )?;
    }
    Ok(())
}

/// The type of each column that a file can have. Identifiers are text.
pub(crate) fn column_types(table: &TableSchema) -> HashMap<&Name, ColumnType> {
    let stored = table.columns.iter().map(|c| (&c.name, c.column_type));
    let identifiers = table.identifiers.iter();
    let identifiers = identifiers.map(|(_, column)| (column, ColumnType::Text));
    let deleted = (table.kind != TableKind::Events).then(|| (&*DELETED, ColumnType::Bool));
    let all = deleted.into_iter().chain(stored);
    all.chain(identifiers).collect()
}

fn unknown(file: &Path, name: &Name, table: &TableSchema) -> LoadError {
    let stored = table.columns.iter().map(|column| column.name.to_string());
    let mut columns: Vec<String> = stored.collect();
    for (_, column) in &table.identifiers {
        if !columns.iter().any(|known| known == column.as_str()) {
            columns.push(column.to_string());
        }
    }
    LoadError::UnknownColumn {
        file: file.to_owned(),
        name: name.to_string(),
        table: table.name.to_string(),
        columns,
    }
}
