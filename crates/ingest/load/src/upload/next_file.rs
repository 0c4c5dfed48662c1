//! What an upload knows about later files: the proposal for a new table, the existing tables that
//! a file matches, and what loading it would change.

use tagma_client::{Connection, Failure};
use tagma_core::schema::{ColumnType, Name, NextFile, TableKind};
use tagma_proto::pb::{
    catalog::v1::ListTablesRequest,
    ingest::v1::{NextFileProposal, PreviewUploadResponse, UploadColumn},
};

use super::StagedFile;
use crate::{
    ColumnShape, FileShape, LoadOptions, NamedFile, Session, estimate_effect, matching_tables,
    plan_named, propose_next_file_for_rows,
};

/// Sets `next_file`, and `matching_tables` if the caller may list tables.
/// `target` has the user's choices so far.
pub(super) async fn add_proposals(
    response: &mut PreviewUploadResponse,
    connection: &Connection,
    target: Option<&LoadOptions>,
) {
    let listing = connection.list_tables(ListTablesRequest { for_writing: true });
    if let Ok(listed) = listing.await {
        let columns = response.columns.iter();
        let names = Vec::from_iter(columns.filter_map(|column| Name::new(&column.name).ok()));
        response.matching_tables = matching_tables(&names, &listed.tables);
    }
    let new_table = target.filter(|target| target.create);
    response.next_file = Some(proposal(response, new_table));
}

fn proposal(preview: &PreviewUploadResponse, target: Option<&LoadOptions>) -> NextFileProposal {
    // Only the first rows of a large file are counted.
    let counts = preview.columns.iter().map(|column| column.value_count);
    let rows = counts.max().unwrap_or(0);
    let columns = Vec::from_iter(preview.columns.iter().filter_map(|column| {
        Some(ColumnShape {
            name: stored_name(column, target)?,
            column_type: ColumnType::named(&column.r#type)?,
            distinct: column.distinct_count,
            nulls: rows - column.value_count,
        })
    }));
    let kind = target
        .and_then(|target| target.kind)
        .unwrap_or(TableKind::Events);
    let mut key = target.map(|target| target.key.clone()).unwrap_or_default();
    if key.is_empty() && kind != TableKind::Attributes {
        let detected = preview.proposed_key.iter().map(|name| {
            let column = preview.columns.iter().find(|column| column.name == *name)?;
            stored_name(column, target)
        });
        key = detected.collect::<Option<Vec<Name>>>().unwrap_or_default();
    }
    let is_time = |column: &ColumnShape| match target {
        Some(target) => target.time.as_ref() == Some(&column.name),
        None => matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp),
    };
    let shape = FileShape {
        kind,
        is_child: target.is_some_and(|target| target.parent.is_some()),
        key: &key,
        has_version: target.is_some_and(|target| target.version.is_some()),
        has_time: columns
            .iter()
            .any(|column| column.is_mostly_filled(rows) && is_time(column)),
        columns: &columns,
    };
    let proposed = propose_next_file_for_rows(&shape, rows);
    let range_scope = match &proposed.next_file {
        NextFile::Range { scope } => scope.iter().map(Name::to_string).collect(),
        _ => Vec::new(),
    };
    NextFileProposal {
        next_file: proposed.next_file.name().to_owned(),
        kind: proposed.kind.name().to_owned(),
        key: proposed.key.iter().map(Name::to_string).collect(),
        range_scope,
    }
}

/// The name of a column in the table; `None` if it is excluded.
fn stored_name(column: &UploadColumn, target: Option<&LoadOptions>) -> Option<Name> {
    let is_meant = |text: &String| *text == column.header || *text == column.name;
    if target.is_some_and(|target| target.exclude.iter().any(is_meant)) {
        return None;
    }
    let mut renames = target.into_iter().flat_map(|target| &target.rename);
    match renames.find(|rename| is_meant(&rename.from)) {
        Some(rename) => Some(rename.to.clone()),
        None => Name::new(&column.name).ok(),
    }
}

/// Sets `range` and `effect`. Changes nothing.
///
/// # Errors
/// Whatever would make the load fail before its first row.
pub(super) async fn add_estimate(
    response: &mut PreviewUploadResponse,
    session: &Session<'_>,
    file: &StagedFile,
    options: &LoadOptions,
) -> Result<(), Failure> {
    let files = [NamedFile {
        name: file.name().to_owned(),
        content: file.content().to_owned(),
    }];
    let planned = plan_named(session, &files, options).await?;
    // The file can be loaded without an estimate.
    let estimated = estimate_effect(session.connection, &options.table, &planned).await;
    response.effect = estimated.unwrap_or_default();
    response.range = planned.range;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn till() -> PreviewUploadResponse {
        let column = |name: &str, column_type: &str| UploadColumn {
            header: name.to_owned(),
            name: name.to_owned(),
            r#type: column_type.to_owned(),
            value_count: 30,
            distinct_count: 2,
            looks_sensitive: false,
        };
        PreviewUploadResponse {
            columns: vec![column("day", "date"), column("store", "text")],
            ..PreviewUploadResponse::default()
        }
    }

    #[test]
    fn a_card_number_is_the_key_only_of_a_list_of_balances() {
        let mut preview = till();
        preview.columns[1].name = "card_no".to_owned();
        preview.columns[1].distinct_count = 30;
        assert_eq!(proposal(&preview, None).next_file, "range");
        preview.columns.push(UploadColumn {
            name: "remaining".to_owned(),
            r#type: "int".to_owned(),
            ..preview.columns[0].clone()
        });
        let proposed = proposal(&preview, None);
        assert_eq!(proposed.next_file, "complete");
        assert_eq!(proposed.key, ["card_no"]);
    }

    #[test]
    fn the_proposal_follows_the_choices_of_the_user() {
        let proposed = proposal(&till(), None);
        assert_eq!(proposed.next_file, "range");
        assert_eq!(proposed.range_scope, ["store"]);

        let name = |text: &str| Name::new(text).expect("a name");
        let mut target = LoadOptions::new(name("till"));
        target.time = Some(name("day"));
        target.exclude.push("store".to_owned());
        assert!(proposal(&till(), Some(&target)).range_scope.is_empty());
        target.kind = Some(TableKind::Attributes);
        assert_eq!(proposal(&till(), Some(&target)).next_file, "complete");
    }
}
