//! Finds the values that a load removes because its files lack a stored column, and holds the load
//! if that column seems to have disappeared from its source.
//!
//! A row of a `keyed` or `reference` table replaces the whole earlier row. The values of the
//! omitted columns are counted before and after the load, with the caller's permissions, so a
//! column that the replaced rows never had causes no warning.

use tagma_client::{Connection, Failure, thousands};
use tagma_core::schema::{DELETED_COLUMN, Name, TableKind, TableSchema};

use crate::{
    Format, LoadOptions, LoadReport,
    query::QueryOptions,
    read::scan::Scan,
    table::{
        missing_columns::{self, MissingColumns, RenameCandidate, absent_columns, with_values},
        plan::{self, FilePlan},
    },
};

const QUERY_TIME_MAX_MS: u64 = 10_000;

/// Columns that a warning names.
const NAMED_MAX: usize = 5;

/// The stored columns that a file lacks, and how many values each had before the load.
pub(super) struct OmittedColumns<'a> {
    table: &'a Name,
    columns: Vec<&'a Name>,
    counts: Vec<u64>,
}

impl<'a> OmittedColumns<'a> {
    /// `None` if no value can be lost, or if the values cannot be counted.
    pub(super) async fn before_load(
        connection: &Connection,
        table: &'a TableSchema,
        plans: &[&FilePlan],
    ) -> Option<Self> {
        let has =
            |plan: &FilePlan, name: &str| plan.columns.iter().any(|c| c.name.as_str() == name);
        // Deletions also reduce the counts.
        let deletes = plans.iter().any(|plan| has(plan, DELETED_COLUMN));
        if deletes || !matches!(table.kind, TableKind::Keyed | TableKind::Reference) {
            return None;
        }
        let mut columns = Vec::from_iter(table.columns.iter().map(|column| &column.name));
        columns.retain(|name| plans.iter().any(|plan| !has(plan, name.as_str())));
        if columns.is_empty() {
            return None;
        }
        let counts = count_values(connection, &table.name, &columns).await?;
        counts.iter().any(|count| *count > 0).then_some(Self {
            table: &table.name,
            columns,
            counts,
        })
    }

    /// The warning after `loads`, if an omitted column now has fewer values.
    pub(super) async fn warning(
        &self,
        connection: &Connection,
        loads: &[LoadReport],
    ) -> Option<String> {
        let sent = loads.iter().filter(|l| !l.already_loaded && l.rows > 0);
        let undo = match Vec::from_iter(sent).as_slice() {
            [] => return None,
            [load] => format!("run `tagma load undo {}`", load.producer),
            _ => "undo these loads".to_owned(),
        };
        let after = count_values(connection, self.table, &self.columns).await?;
        let mut lost = Vec::new();
        for ((name, before), after) in self.columns.iter().zip(&self.counts).zip(after) {
            if after < *before {
                lost.push(format!("{} of `{name}`", thousands(before - after)));
            }
        }
        if lost.len() > NAMED_MAX {
            let others = lost.split_off(NAMED_MAX).len();
            lost.push(format!("those of {others} more columns"));
        }
        (!lost.is_empty()).then(|| {
            format!(
                "values in table `{}` became null, because a row replaces the whole earlier row \
                 and the source lacks their columns: {}. To keep them, {undo} and load complete \
                 rows",
                self.table,
                lost.join(", ")
            )
        })
    }
}

async fn count_values(
    connection: &Connection,
    table: &Name,
    columns: &[&Name],
) -> Option<Vec<u64>> {
    let options = QueryOptions {
        time_max_ms: QUERY_TIME_MAX_MS,
        ..QueryOptions::default()
    };
    let counts = missing_columns::count_values(connection, table, columns, options).await;
    counts.ok()
}

/// Checks that a file has not lost a stored column that has values.
///
/// A file that only omits columns may be meant to, so it is held only if it also has a likely new
/// name for one, or with [`LoadOptions::holds_missing_columns`].
///
/// # Errors
/// Invalid, with the columns and how to continue.
pub(super) async fn check_missing(
    connection: &Connection,
    options: &LoadOptions,
    table: &TableSchema,
    scan: &Scan,
) -> Result<(), Failure> {
    let replaces_rows = matches!(table.kind, TableKind::Keyed | TableKind::Reference);
    let names = scan.headings();
    // JSON may omit a key whose value is null.
    if !replaces_rows
        || scan.format == Format::Json
        || plan::has_only_deletions(&names, options, table)
    {
        return Ok(());
    }
    let types = plan::column_types(table);
    let mut candidates = Vec::new();
    for column in &scan.columns {
        if !types.contains_key(&column.name) && !scan.partition_values.contains_key(&column.name) {
            candidates.push(RenameCandidate {
                name: column.name.clone(),
                column_type: column.guess.map(|guess| guess.column_type),
            });
        }
    }
    // Without `add_columns`, a new name is rejected as an unknown column.
    let may_be_renamed = options.finds_duplicates && table.add_columns && !candidates.is_empty();
    if !may_be_renamed && !options.holds_missing_columns {
        return Ok(());
    }
    let absent = absent_columns(table, &names, &options.exclude);
    let filled = match with_values(connection, &table.name, absent).await {
        Ok(filled) => filled,
        Err(failure) if options.holds_missing_columns => return Err(failure),
        // The caller may lack the permission to query.
        Err(_) => return Ok(()),
    };
    let Some(missing) = MissingColumns::new(&filled, candidates) else {
        return Ok(());
    };
    if missing.renames.is_empty() && !options.holds_missing_columns {
        return Ok(());
    }
    let remedy = remedy(&missing, scan);
    Err(Failure::invalid(missing.message(&table.name, &remedy)))
}

fn remedy(missing: &MissingColumns, scan: &Scan) -> String {
    let file = scan.file.display();
    let renames = missing.renames.iter();
    let renames = String::from_iter(renames.map(|(old, new)| format!(" --rename {new}={old}")));
    let mapping = if renames.is_empty() {
        String::new()
    } else {
        format!(" or load it with{renames},")
    };
    format!(
        "correct the header of `{file}`,{mapping} or accept null values with --exclude {}",
        missing.names().join(" and --exclude ")
    )
}
