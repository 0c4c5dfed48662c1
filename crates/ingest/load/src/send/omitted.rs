//! Holds a load if a stored column seems to have disappeared from its source.

use tagma_client::{Connection, Failure};
use tagma_core::schema::{Name, TableKind, TableSchema};

use super::{
    load_files::{Run, Scanned},
    row_check::wanted_checks,
};
use crate::{
    Format, LoadOptions,
    read::scan::Scan,
    table::{
        missing_columns::{MissingColumns, RenameCandidate, absent_columns, with_values},
        plan,
    },
};

impl Run<'_> {
    /// # Errors
    /// As [`check_file`]. No file is then loaded, but their refusals of marketing count.
    pub(super) async fn check_missing(
        &mut self,
        files: &[Scanned],
        table: &TableSchema,
    ) -> Result<(), Failure> {
        for file in files {
            let checked = check_file(self.session.connection, self.options, table, &file.scan);
            if let Err(held) = checked.await {
                for file in files {
                    self.record_refusals(file, table).await?;
                }
                return Err(held);
            }
        }
        Ok(())
    }
}

/// Checks that a file has not lost a stored column that has values.
///
/// A file that only omits columns may be meant to, so it is held here only if it also has a
/// likely new name for one, or with [`LoadOptions::holds_missing_columns`]. Where omitted
/// values stay as they are, it is held only if it lacks nothing but consent.
///
/// # Errors
/// Invalid, with the columns and how to continue.
async fn check_file(
    connection: &Connection,
    options: &LoadOptions,
    table: &TableSchema,
    scan: &Scan,
) -> Result<(), Failure> {
    let replaces_rows = matches!(table.kind, TableKind::Keyed | TableKind::Reference);
    let names = scan.headings();
    // JSON may omit a key whose value is null.
    let needs_all_columns = replaces_rows && scan.format != Format::Json;
    let holds_any = options.holds_missing_columns && needs_all_columns;
    if plan::has_only_deletions(&names, options, table) {
        return Ok(());
    }
    let candidates = rename_candidates(table, scan);
    // Without `add_columns`, a new name is rejected as an unknown column.
    let may_be_renamed = options.finds_duplicates && table.add_columns && !candidates.is_empty();
    if !may_be_renamed && !holds_any {
        return Ok(());
    }
    let absent = absent_columns(table, &names, &options.exclude);
    let wanted = wanted_checks(connection, &table.name).await?;
    let is_consent = |name: &str| wanted.consent_columns.iter().any(|one| one == name);
    if !needs_all_columns && !absent.iter().all(|column| is_consent(column.name.as_str())) {
        return Ok(());
    }
    let filled = match with_values(connection, &table.name, absent).await {
        Ok(filled) => filled,
        Err(failure) if holds_any => return Err(failure),
        // The caller may lack the permission to query.
        Err(_) => return Ok(()),
    };
    let Some(missing) = MissingColumns::new(&filled, candidates) else {
        return Ok(());
    };
    if missing.renames.is_empty() && !holds_any {
        return Ok(());
    }
    let consent = missing.names().into_iter().find(|name| is_consent(name));
    let remedy = remedy(&missing, scan, consent);
    Err(Failure::invalid(missing.message(&table.name, &remedy)))
}

fn rename_candidates(table: &TableSchema, scan: &Scan) -> Vec<RenameCandidate> {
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
    candidates
}

/// Those of the `consent` columns that a file seems to have renamed, each with its new name.
pub(super) fn renamed_consent(
    options: &LoadOptions,
    table: &TableSchema,
    scan: &Scan,
    consent: &[String],
) -> Vec<(Name, Name)> {
    let is_consent = |name: &Name| consent.iter().any(|one| one == name.as_str());
    let absent = absent_columns(table, &scan.headings(), &options.exclude);
    let needs_all_columns = table.kind == TableKind::Keyed && scan.format != Format::Json;
    if !needs_all_columns && !absent.iter().all(|column| is_consent(&column.name)) {
        return Vec::new();
    }
    let missing = MissingColumns::new(&absent, rename_candidates(table, scan));
    let renames = missing.into_iter().flat_map(|missing| missing.renames);
    renames.filter(|(old, _)| is_consent(old)).collect()
}

/// `consent` is a missing column that records consent.
fn remedy(missing: &MissingColumns, scan: &Scan, consent: Option<&str>) -> String {
    let file = scan.file.display();
    let renames = missing.renames.iter();
    let renames = String::from_iter(renames.map(|(old, new)| format!(" --rename {new}={old}")));
    let mapping = if renames.is_empty() {
        String::new()
    } else {
        format!(" or load it with{renames},")
    };
    let flags = missing.names().join(" and --exclude ");
    let otherwise = match consent {
        Some(column) => format!("because `{column}` records consent to marketing"),
        None => format!("or accept null values with --exclude {flags}"),
    };
    format!("correct the header of `{file}`,{mapping} {otherwise}")
}
