//! [`CatalogService`]: lists tables, identifier types and segments, and validates documents.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    ErrorKind, LogIndex, Message, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, Creator, DefinitionKind, DefinitionRef},
    schema::{ColumnType, IdentifierType, Name, TableSchema},
    segment::{Expr, SegmentDefinition, bind},
};
use tagma_tag_health::repeated_definitions;

use super::event_tags::{broken_tag, conflict_with_hidden};
use super::origins::takeover_warnings;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        authz::View,
        ingest::row_keys::visible_secret,
        staging::{live_tags::live_cycles, staged::StagedCatalog},
    },
};

/// A table as it is now.
#[derive(Debug, Clone)]
pub(crate) struct DeclaredTable {
    /// Its schema.
    pub(crate) schema: TableSchema,
    /// The schema with the higher sensitivities that tags give its columns; see
    /// [`Catalog::with_raised_levels`].
    pub(crate) raised: TableSchema,
    /// The type that each column was first declared with.
    pub(crate) first_types: BTreeMap<Name, ColumnType>,
    /// The (type, column) of each identifier that the table has gained since its creation.
    pub(crate) added_identifiers: Vec<(Name, Name)>,
    /// Whether the table or its parent table keeps the rows of guests.
    pub(crate) has_guests: bool,
    /// The total number of rows that it has received.
    pub(crate) rows: u64,
    /// Distinguishes tables that had the same name; see [`Catalog::table_generation`].
    pub(crate) generation: LogIndex,
    /// The last replacement of the table's rows; see [`Catalog::last_replacement`].
    pub(crate) replacement: Option<(LogIndex, tagma_core::catalog::Replacement)>,
}

impl DeclaredTable {
    pub(super) fn of(catalog: &Catalog, name: &Name) -> Option<Self> {
        let history = catalog.tables.get(name)?;
        let schema = history.current()?.clone();
        let mut first_types = BTreeMap::new();
        for version in history.iter().filter_map(|(_, version)| version) {
            for column in &version.columns {
                let first = first_types.entry(column.name.clone());
                first.or_insert(column.column_type);
            }
        }
        Some(Self {
            raised: catalog.with_raised_levels(&schema),
            schema,
            first_types,
            added_identifiers: catalog
                .added_identifiers(name)
                .into_iter()
                .cloned()
                .collect(),
            has_guests: catalog.guests_of(name, catalog.applied).is_some(),
            rows: catalog.rows_of(name).rows,
            generation: catalog.table_generation(name, catalog.applied),
            replacement: catalog.last_replacement(name).cloned(),
        })
    }
}

/// Reads and changes definitions.
#[derive(Clone)]
pub(crate) struct CatalogService {
    pub(in crate::service) context: Context,
}

impl CatalogService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The current tables, sorted by name. With `for_writing`, they include the columns that the
    /// caller may not read.
    ///
    /// # Errors
    /// Unavailable without recent contact with a leader; PermissionDenied for `for_writing` without
    /// the `load` permission.
    pub(crate) async fn tables(&self, for_writing: bool) -> Result<Vec<DeclaredTable>> {
        self.context.in_touch()?;
        let catalog = if for_writing {
            self.context.caller.require(Permission::Load)?;
            self.context.catalog()
        } else {
            self.context.listed_catalog().await
        };
        let names = catalog.tables.keys();
        let declared = names.filter_map(|name| DeclaredTable::of(&catalog, name));
        Ok(declared.collect())
    }

    /// The secret with which loads compute `_row_key`. Empty if the caller may not know it.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn row_key_secret(&self) -> Result<String> {
        self.context.caller.require(Permission::Load)?;
        Ok(visible_secret(&self.context).unwrap_or_default())
    }

    /// The last definitions of deleted tables, oldest first.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn deleted_tables(&self) -> Result<Vec<DeclaredTable>> {
        self.context.caller.require(Permission::Load)?;
        let catalog = self.context.catalog();
        let mut deletions = Vec::new();
        for table in catalog.trash.values() {
            // A lagging shard may flush a trashed table under its old name or its name in the
            // trash.
            let mut deletion = table.as_deletion();
            deletion.undone.index = LogIndex(table.index.0.saturating_sub(1));
            if table.restored.is_none() {
                deletions.push(deletion.clone());
            }
            deletion.schema = table.schema.clone();
            deletions.push(deletion);
        }
        deletions.extend(catalog.table_deletions.values().cloned());
        deletions.sort_by_key(|deletion| deletion.undone.index);
        let deleted = deletions.iter().map(|deletion| DeclaredTable {
            schema: deletion.schema.clone(),
            raised: deletion.schema.clone(),
            first_types: BTreeMap::new(),
            added_identifiers: Vec::new(),
            has_guests: deletion.schema.guests.is_some(),
            rows: deletion.rows,
            replacement: None,
            generation: catalog.table_generation(&deletion.schema.name, deletion.undone.index),
        });
        Ok(deleted.collect())
    }

    /// Identifier types as they are now, strongest first, then by name.
    ///
    /// # Errors
    /// Unavailable without recent contact with a leader.
    pub(crate) fn identifier_types(&self) -> Result<Vec<IdentifierType>> {
        self.context.in_touch()?;
        let mut catalog = self.context.catalog();
        if !self.context.caller.allows(Permission::Reveal) {
            Arc::make_mut(&mut catalog).mask_blocked_values();
        }
        let mut types: Vec<IdentifierType> = catalog.identifiers.values().cloned().collect();
        types.retain(|declared| !catalog.deleted_identifiers.contains(&declared.name));
        types.sort_by_key(|declared| declared.priority);
        Ok(types)
    }

    /// The saved segments at `index` (`None`: the latest), sorted by name. Also returns the version
    /// of the definitions, which a client passes as `Drafts::planned`.
    ///
    /// # Errors
    /// Expired; Unavailable without recent contact with a leader.
    pub(crate) async fn segments(
        &self,
        index: Option<LogIndex>,
    ) -> Result<(Vec<(SegmentDefinition, Option<Creator>)>, LogIndex)> {
        let (catalog, index) = self.context.defined_at(index).await?;
        let segments = catalog.segments.values();
        let segments = segments.filter_map(|history| {
            let segment = history.at(index)?.clone();
            let definition = DefinitionRef::new(DefinitionKind::Segment, &segment.name);
            Some((segment, catalog.creator_at(&definition, index)))
        });
        // For an older index, return that index, so that a change based on it is rejected as stale.
        Ok((segments.collect(), catalog.defined.min(index)))
    }

    /// Checks the parts of `documents` that depend on other definitions, such as the names and
    /// types in segments and the SQL of tags. Returns warnings.
    ///
    /// # Errors
    /// Invalid with everything that is wrong.
    pub(super) async fn check(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Result<Vec<Message>> {
        let mut warnings = self.check_against(view.visible(), documents).await?;
        self.check_spared_readers(view.whole(), documents).await?;
        warnings.extend(takeover_warnings(view.visible(), documents));
        let remaining = view.visible().without(&documents.removed);
        warnings.extend(repeated_definitions(&remaining, &documents.tags));
        if view.hides_anything() && self.check_against(view.whole(), documents).await.is_err() {
            return Err(Error::new(ErrorKind::Invalid, conflict_with_hidden()));
        }
        Ok(warnings)
    }

    pub(super) async fn check_against(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Result<Vec<Message>> {
        let catalog = catalog.without(&documents.removed);
        let zone = self.context.cluster()?.zone;
        let staged = StagedCatalog::new(&catalog, documents, &zone);
        let as_of = tagma_core::AsOf(now_micros());
        let (mut wrong, mut warnings) = (Vec::new(), Vec::new());
        for segment in &documents.segments {
            if wrong.len() >= super::drafts::WRONG_MAX {
                break;
            }
            let own = segment.timezone.as_deref().unwrap_or(&zone);
            let named = Expr::Segment(segment.name.clone());
            let name = &segment.name;
            match bind(&named, &staged, as_of, own) {
                Ok((_, found)) => {
                    warnings.extend(StagedCatalog::definition_warnings("segment", name, found))
                }
                Err(error) => wrong.push(error.to_message().about("segment", name)),
            }
        }
        let checked = staged.check_tags(self.context.sql.sql(), &documents.tags);
        for (tag, checked) in documents.tags.iter().zip(checked.await) {
            match checked {
                Ok(found) => warnings.extend(found),
                Err(error) => wrong.push(error.to_message().about("tag", &tag.name)),
            }
        }
        for template in &documents.templates {
            if let Err(error) = staged.check_template(template, as_of) {
                wrong.push(error.to_message().about("template", &template.name));
            }
        }
        for view in &documents.views {
            if let Err(error) = staged.check_view(&self.context.sql, view, as_of).await {
                wrong.push(error.to_message().about("view", &view.name));
            }
        }
        if wrong.is_empty() {
            wrong = self.broken_tags(&catalog, &staged, documents).await?;
            let sql = self.context.sql.sql();
            wrong.extend(Box::pin(live_cycles(sql, &staged, &catalog, documents)).await);
        }
        if wrong.is_empty() {
            return Ok(warnings);
        }
        let lines = Vec::from_iter(wrong.iter().map(ToString::to_string));
        wrong.extend(missed(&documents.removed, &lines).map(Message::from));
        Err(rejection(&wrong))
    }

    /// Reports the tags outside the documents that are valid now but would break: SQL over a
    /// changed table, or rules over a changed segment, event or metric.
    async fn broken_tags(
        &self,
        catalog: &Catalog,
        staged: &StagedCatalog<'_>,
        documents: &ApplyDocuments,
    ) -> Result<Vec<Message>> {
        let known = |table: &TableSchema| catalog.table_at(table.name.as_str(), catalog.applied);
        let changes = documents.tables.iter();
        let mut changes = changes.filter_map(|new| Some((known(new)?, new)));
        let mut broken = Vec::new();
        // An invalid table change is rejected with its own error, so its readers are not checked.
        let is_refused = changes
            .clone()
            .any(|(known, new)| known.check_successor(new).is_err());
        let changes_tables = changes.any(|(known, new)| known != new);
        let changes_conditions =
            !documents.segments.is_empty() || documents.has_events_or_metrics();
        if is_refused || !(changes_tables || changes_conditions) {
            return Ok(broken);
        }
        let zone = self.context.cluster()?.zone;
        let nothing = ApplyDocuments::default();
        let before = StagedCatalog::new(catalog, &nothing, &zone);
        let mut concerned = Vec::new();
        let tags = catalog.tags.values();
        for tag in tags.filter_map(|tag| tag.definitions.current()) {
            let is_concerned = changes_tables || tag.has_conditions();
            let mut checked = documents.tags.iter().chain(&documents.rederived_tags);
            if is_concerned && !checked.any(|new| new.name == tag.name) {
                concerned.push(tag.clone());
            }
        }
        let results = staged.check_tags(self.context.sql.sql(), &concerned).await;
        for (tag, result) in concerned.iter().zip(results) {
            let Err(error) = result else {
                continue;
            };
            if before.check_tag(self.context.sql.sql(), tag).await.is_ok() {
                broken.push(broken_tag(tag, error.to_message()));
            }
        }
        Ok(broken)
    }
}

/// The Invalid error that lists `problems`. If there is only one, the error has that problem's own
/// diagnostic ID instead of `in_definition`.
pub(super) fn rejection(problems: &[Message]) -> Error {
    let mut message = Message::join(problems, "\n");
    if message.diagnostic.id == "in_definition" {
        *message.diagnostic = message
            .diagnostic
            .nested
            .remove("problem")
            .unwrap_or_default();
    }
    Error::new(ErrorKind::Invalid, message)
}

/// Explains that pruning would remove the definitions which the errors in `wrong` mention.
fn missed(removed: &[DefinitionRef], wrong: &[String]) -> Option<String> {
    let ends = |letter: char| !letter.is_alphanumeric() && letter != '_';
    let words = wrong.iter().flat_map(|line| line.split(ends));
    let words: BTreeSet<&str> = words.collect();
    let missed = removed
        .iter()
        .filter(|gone| words.contains(gone.name.as_str()));
    let missed = missed.map(|gone| format!("{} `{}`", gone.kind.document(), gone.name));
    let missed: Vec<String> = missed.collect();
    (!missed.is_empty()).then(|| {
        format!(
            "no document defines {}, which pruning would remove: add the definition, or do not \
             prune",
            missed.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::{Catalog, History};

    use super::*;
    use crate::testing::documents;

    #[test]
    fn what_goes_is_told_where_somebody_misses_it() {
        let mut catalog = Catalog::default();
        let there = documents("segment: vip\nexpr: 'TRUE'\n---\nsegment: old\nexpr: 'TRUE'\n");
        for segment in there.segments {
            let mut history = History::default();
            history.set(LogIndex(1), Some(segment.clone()));
            catalog.segments.insert(segment.name, history);
        }
        let mut whole = documents("segment: rest\nexpr: NOT segment('vip')\n");
        catalog.prune(&mut whole);
        assert_eq!(whole.removed.len(), 2);
        let wrong = ["segment `rest`: segment `vip` does not exist".to_owned()];
        let told = missed(&whole.removed, &wrong).expect("it is missed");
        assert!(told.contains("defines segment `vip`, which"), "{told}");
        assert_eq!(missed(&whole.removed, &[]), None);
    }
}
