//! Identifiers that documents add to existing tables.

use tagma_core::{
    Message,
    catalog::{ApplyDocuments, Catalog},
    message,
};
use tagma_load::events::MP_UNIONID;

/// Sets `keep_ids` on each table in which a stored column becomes, or has become, an identifier.
/// Returns a warning for each column that becomes one now. The tables of `documents` must already
/// have the columns that were added to the stored ones.
pub(super) fn stage_added_identifiers(
    catalog: &Catalog,
    documents: &mut ApplyDocuments,
) -> Vec<Message> {
    let mut warnings = Vec::new();
    for table in &mut documents.tables {
        let Some(current) = catalog.table_at(table.name.as_str(), catalog.applied) else {
            continue;
        };
        // SDK events add this identifier automatically, so a document that omits it must stay
        // valid.
        let from_sdk = current
            .identifiers
            .iter()
            .find(|(_, column)| column.as_str() == MP_UNIONID);
        if let Some(kept) = from_sdk.filter(|_| current.add_columns)
            && table.identifiers.iter().all(|(kind, _)| *kind != kept.0)
        {
            table.identifiers.push(kept.clone());
        }
        let mut added = current.identifiers_added_by(table);
        added.retain(|(_, column)| current.column(column.as_str()).is_some());
        for (_, column) in &added {
            warnings.push(message!(
                "identifier_added",
                "`{column}` of table `{table}` becomes an identifier, so reading it requires the \
                 `reveal` permission; existing rows link people by it once you run `tagma identity \
                 re-resolve`, which `tagma plan` previews",
                column,
                table = table.name
            ));
        }
        added.extend(catalog.added_identifiers(&table.name));
        let is_stored = added
            .iter()
            .any(|(_, column)| current.column(column.as_str()).is_some());
        table.keep_ids |= is_stored;
    }
    warnings
}
