//! Adding columns to a table whose definition has `add_columns: true`.

use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{ApplyDocuments, Catalog, RequestId},
    message,
    schema::{AddColumnError, Name, NewColumn, TableSchema, TagDefinition},
};

use super::definitions::{CatalogService, DeclaredTable};
use crate::{
    error::{Error, Result},
    service::staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
};

/// Attempts per call while other clients change definitions.
const ATTEMPTS: u32 = 8;

/// The rule by which a table gets columns.
type Extension = fn(&TableSchema, &[NewColumn]) -> std::result::Result<TableSchema, AddColumnError>;

impl CatalogService {
    /// Adds the columns that a table does not have yet. Returns the table and an index at which it
    /// has them.
    ///
    /// # Errors
    /// NotFound; Invalid if the columns cannot be added; those of the sequencer.
    pub(crate) async fn add_columns(
        &self,
        table: &Name,
        columns: &[NewColumn],
    ) -> Result<(DeclaredTable, LogIndex)> {
        self.add_columns_by(table, columns, TableSchema::with_columns)
            .await
    }

    /// As [`CatalogService::add_columns`], under another rule.
    pub(in crate::service) async fn add_columns_by(
        &self,
        table: &Name,
        columns: &[NewColumn],
        extension: Extension,
    ) -> Result<(DeclaredTable, LogIndex)> {
        self.context.leads().await;
        self.context.in_touch()?;
        for _ in 0..ATTEMPTS {
            let catalog = self.context.catalog();
            let Some(current) = DeclaredTable::of(&catalog, table) else {
                let message = Message::unknown("table", &table);
                return Err(Error::new(ErrorKind::NotFound, message));
            };
            let extended = extension(&current.schema, columns);
            let extended = extended.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
            if extended == current.schema {
                return Ok((current, catalog.applied));
            }
            // After a success, the next attempt finds nothing to add.
            match self.extend(&catalog, extended).await {
                Err(error) if error.kind() != ErrorKind::Conflict => return Err(error),
                _ => {}
            }
        }
        let message = "other clients keep changing definitions: try again";
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    /// Replaces a table's definition, unless any definition is newer than in `catalog`.
    async fn extend(&self, catalog: &Catalog, table: TableSchema) -> Result<()> {
        self.context.room.check()?;
        let documents = ApplyDocuments {
            planned: Some(catalog.defined),
            tables: vec![table],
            ..ApplyDocuments::default()
        };
        // A new column can make a name in a tag's SQL ambiguous.
        let checked = async {
            self.check_against(catalog, &documents).await?;
            self.check_no_capture(catalog, &documents).await
        };
        if let Err(error) = checked.await {
            let message = if self.context.view().await.hides_anything() {
                "the new columns would break a tag: ask an admin to add them".to_owned()
            } else {
                format!("cannot add the new columns: {error}")
            };
            return Err(Error::new(error.kind(), message));
        }
        let request = RequestId(format!("add-columns-{}", tagma_store::Nonce::random()));
        let defined = self.context.sequencer.define(documents, request).await;
        defined.map(drop)
    }

    /// Rejects a new column that would replace an outer query's column in a tag's subquery.
    pub(super) async fn check_no_capture(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        let (sql, zone) = (self.context.sql.sql(), self.context.cluster()?.zone);
        let nothing = ApplyDocuments::default();
        let before = StagedCatalog::new(catalog, &nothing, &zone);
        let after = StagedCatalog::new(catalog, documents, &zone);
        let tags = catalog.tags.values();
        let tags: Vec<&TagDefinition> = tags.filter_map(|tag| tag.definitions.current()).collect();
        let before = sql_reads(sql, &before, &tags).await;
        let after = sql_reads(sql, &after, &tags).await;
        for ((tag, old), new) in before.iter().zip(after.values()) {
            let was_read =
                |name: &Name| old.tags.contains(name) || old.columns.iter().any(|(_, c)| c == name);
            let mut added = new.columns.difference(&old.columns);
            if let Some((table, column)) = added.find(|(_, column)| was_read(column)) {
                let message = message!(
                    "new_column_shadows",
                    "`{column}` in tag `{tag}` would refer to the new column of table `{table}`: \
                     qualify it with its table in the tag's SQL",
                    column,
                    tag,
                    table
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        }
        Ok(())
    }
}

/// Completes the tables of `documents` as the catalog will, so that tags and segments in the same
/// documents can read added columns.
pub(super) fn keep_added_columns(catalog: &Catalog, documents: &mut ApplyDocuments) {
    for table in &mut documents.tables {
        if let Some(current) = catalog.table_at(table.name.as_str(), catalog.applied) {
            table.keep_columns_of(current);
        }
    }
}
