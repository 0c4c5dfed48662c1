//! Adding columns to a table whose definition has `add_columns: true`, and widening columns.

use tagma_cells::MissingScales;
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{ApplyDocuments, Catalog, RequestId, SAFE_DEFAULTS_LEVEL},
    message,
    schema::{
        AddColumnError, CLEAR_COLUMN, ColumnType, Name, NestedType, NewColumn, TableKind,
        TableSchema, TagDefinition,
    },
};

use super::definitions::{CatalogService, DeclaredTable};
use crate::{
    error::{Error, Result},
    sequencer::{RawWrite, RowValue},
    service::{
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
        tag::notices::rounding_warnings,
    },
};

/// Attempts per call while other clients change definitions.
const ATTEMPTS: u32 = 8;

/// A function that returns a table's schema with new columns added.
type Extension = fn(&TableSchema, &[NewColumn]) -> std::result::Result<TableSchema, AddColumnError>;

impl CatalogService {
    /// Adds the columns that a table does not have yet. Returns the table and an index at which it
    /// has them.
    ///
    /// # Errors
    /// NotFound; Invalid if the columns cannot be added; any error of the sequencer.
    pub(crate) async fn add_columns(
        &self,
        table: &Name,
        columns: &[NewColumn],
    ) -> Result<(DeclaredTable, LogIndex)> {
        let extension = TableSchema::with_inferred_columns;
        self.add_columns_by(table, columns, extension).await
    }

    /// Gives a column at least `scale` decimal places. Returns the table, and warnings about the
    /// tags that now have fewer decimal places than the column.
    ///
    /// # Errors
    /// NotFound; Invalid if the column cannot be widened; any error of the sequencer.
    pub(crate) async fn widen_column(
        &self,
        table: &Name,
        column: &Name,
        scale: u8,
    ) -> Result<(DeclaredTable, Vec<String>)> {
        let widen = |current: &TableSchema| {
            let mut wider = current.clone();
            if wider.widen_to(column, scale) {
                return Ok(wider);
            }
            let message = message!(
                "column_not_widened",
                "`{column}` must be in the table's `widen`, and gets at most {max} decimal places",
                column,
                max = ColumnType::WIDENED_SCALE_MAX
            );
            Err(Error::new(ErrorKind::Invalid, message))
        };
        let (declared, _) = self.change_table(table, &widen, "the wider column").await?;
        let is_meant = |_: &Name, own_table: &Name, own: &Name| own_table == table && own == column;
        let warnings = rounding_warnings(&self.context, &is_meant).await;
        Ok((
            declared,
            warnings.into_iter().map(|warning| warning.text).collect(),
        ))
    }

    /// Gives a text column a nested type that also holds `found`. It has no warnings.
    ///
    /// # Errors
    /// NotFound; Invalid if there is no such type, or it would break a tag; those of the sequencer.
    pub(crate) async fn widen_nested_type(
        &self,
        table: &Name,
        column: &Name,
        found: &NestedType,
    ) -> Result<(DeclaredTable, Vec<String>)> {
        let widen = |current: &TableSchema| {
            let known = current.nested_types.get(column).unwrap_or(found);
            let stored = current.column(column.as_str()).map(|own| own.column_type);
            let (Some(merged), Some(ColumnType::Text)) = (known.merged(found), stored) else {
                let message = format!("the type of `{column}` cannot be widened to {found}");
                return Err(Error::new(ErrorKind::Invalid, message));
            };
            let mut wider = current.clone();
            wider.nested_types.insert(column.clone(), merged);
            Ok(wider)
        };
        let (declared, _) = self.change_table(table, &widen, "the type").await?;
        Ok((declared, Vec::new()))
    }

    /// Widens the columns that have too few decimal places for the text values in `write.rows`. The
    /// write's Arrow rows are not examined.
    ///
    /// # Errors
    /// Those of the sequencer.
    pub(crate) async fn widen_for(&self, write: &RawWrite) -> Result<()> {
        let catalog = self.context.catalog();
        let table = catalog.table_at(&write.table, catalog.applied);
        let Some(table) = table.filter(|table| !table.widen.is_empty()) else {
            return Ok(());
        };
        let mut scales = MissingScales::default();
        for (column, value) in write.rows.iter().flat_map(|row| &row.0) {
            if let RowValue::Text(text) = value {
                scales.add(table, column, text);
            }
        }
        self.widen_columns(&table.name, scales).await
    }

    /// Widens columns to `scales`. A column stays as it is if widening would break a definition,
    /// and the write then reports the values that do not fit.
    #[tagma_macros::boxed]
    pub(in crate::service) async fn widen_columns(
        &self,
        table: &Name,
        scales: MissingScales,
    ) -> Result<()> {
        for (column, scale) in scales.0 {
            if let Err(error) = self.widen_column(table, &column, scale).await
                && !matches!(
                    error.kind(),
                    ErrorKind::Invalid | ErrorKind::PermissionDenied
                )
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// As [`CatalogService::add_columns`], but `extension` computes the new schema.
    pub(in crate::service) async fn add_columns_by(
        &self,
        table: &Name,
        columns: &[NewColumn],
        extension: Extension,
    ) -> Result<(DeclaredTable, LogIndex)> {
        let add = |current: &TableSchema| {
            let extended = extension(current, columns);
            let mut extended = extended.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
            if self.context.catalog().level >= SAFE_DEFAULTS_LEVEL {
                extended.protect_new_columns(Some(current), columns);
            }
            Ok(extended)
        };
        self.change_table(table, &add, "the new columns").await
    }

    /// Applies an idempotent `change` to a table's schema, and retries after a conflict. `subject`
    /// names the change in error messages.
    async fn change_table(
        &self,
        table: &Name,
        change: &(dyn Fn(&TableSchema) -> Result<TableSchema> + Sync),
        subject: &str,
    ) -> Result<(DeclaredTable, LogIndex)> {
        self.context.leads().await;
        self.context.in_touch()?;
        for _ in 0..ATTEMPTS {
            let catalog = self.context.catalog();
            let Some(current) = DeclaredTable::of(&catalog, table) else {
                let message = Message::unknown("table", &table);
                return Err(Error::new(ErrorKind::NotFound, message));
            };
            let extended = change(&current.schema)?;
            if extended == current.schema {
                return Ok((current, catalog.applied));
            }
            // After a success, the next attempt finds the schema unchanged and returns it.
            match self.extend(&catalog, extended, subject).await {
                Err(error) if error.kind() != ErrorKind::Conflict => return Err(error),
                _ => {}
            }
        }
        let message = "other clients keep changing definitions: try again";
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    /// Groups the guests of each table by the orders of its purchases. Stored rows do not move.
    ///
    /// # Errors
    /// Conflict if another definition has changed meanwhile; any error of the sequencer.
    pub(crate) async fn regroup_guests(&self) -> Result<()> {
        loop {
            let catalog = self.context.catalog();
            let Some(table) = catalog.table_to_regroup() else {
                return Ok(());
            };
            self.extend(&catalog, table, "the column for regrouped guests")
                .await?;
        }
    }

    /// Replaces a table's definition, unless any definition is newer than in `catalog`.
    async fn extend(&self, catalog: &Catalog, table: TableSchema, subject: &str) -> Result<()> {
        self.context.room.check()?;
        let mut documents = ApplyDocuments {
            planned: Some(catalog.defined),
            tables: vec![table],
            ..ApplyDocuments::default()
        };
        inherit(catalog, &mut documents);
        // A new column can make a name in a tag's SQL ambiguous.
        let checked = async {
            let view = self.context.view().await;
            Box::pin(self.expand_tags(&view, &mut documents)).await?;
            self.check_against(catalog, &documents).await?;
            self.check_no_capture(catalog, &documents).await
        };
        if let Err(error) = checked.await {
            let message = if self.context.view().await.hides_anything() {
                format!("{subject} would break a tag: ask an admin to change the table")
            } else {
                format!("cannot add {subject}: {error}")
            };
            return Err(Error::new(error.kind(), message));
        }
        let request = RequestId(format!("add-columns-{}", tagma_store::Nonce::random()));
        let defined = self.context.sequencer.define(documents, request).await;
        defined.map(drop)
    }

    /// Rejects a new column if a name in a tag's subquery would refer to it, instead of to a column
    /// of the outer query.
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

/// Completes the tables of `documents` with [`Catalog::inherit`]. If one has a parent or keeps
/// guests, also ties the documents to the current definitions.
pub(super) fn inherit(catalog: &Catalog, documents: &mut ApplyDocuments) {
    catalog.inherit(documents);
    if tagma_store::crash::is_old_refund_rule_injected() {
        let events = documents.business_events.iter_mut();
        for source in events.flat_map(|event| &mut event.sources) {
            source.matches_refunds = false;
        }
    }
    let mut tables = documents.tables.iter();
    if tables.any(|table| table.parent.is_some() || table.guests.is_some()) {
        // A concurrent change could otherwise leave a child table with its parent's old settings.
        documents.planned.get_or_insert(catalog.defined);
    }
}

/// Gives the tables of `documents` the columns that were added to the stored tables, as the catalog
/// will, so that tags and segments in the same documents can read those columns.
pub(super) fn keep_added_columns(catalog: &Catalog, documents: &mut ApplyDocuments) {
    for table in &mut documents.tables {
        if let Some(current) = catalog.table_at(table.name.as_str(), catalog.applied) {
            table.keep_columns_of(current);
            // A connector may have added the `_clear` column.
            if table.kind == TableKind::Attributes && table.column(CLEAR_COLUMN).is_none() {
                table.columns.extend(current.column(CLEAR_COLUMN).cloned());
            }
        }
    }
}
