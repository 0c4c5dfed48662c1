//! Fills in the keys that the documents of identifier types and tables omit. An existing definition
//! keeps its values, and a new one gets the values that a load would propose.

use tagma_core::{
    Message,
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    document::IdentifierSpec,
    schema::{
        IdentifierType, Name, TableKind, TableSchema,
        proposal::{
            IdentifierOutline, IdentifierRole, ProposedNormalization, rank_identifiers,
            region_of_zone,
        },
    },
};

/// The identifier type with this name, unless it is deleted.
pub(super) fn existing<'c>(catalog: &'c Catalog, name: &Name) -> Option<&'c IdentifierType> {
    let known = catalog.identifiers.get(name);
    known.filter(|_| !catalog.deleted_identifiers.contains(name))
}

/// Fills in the omitted keys of one request's identifier types and tables.
///
/// # Errors
/// A new identifier type holds phone numbers, and their region is unknown.
pub(super) fn complete(
    catalog: &Catalog,
    specs: &mut [IdentifierSpec],
    tables: &mut [TableSchema],
) -> Result<(), Message> {
    for spec in specs.iter_mut() {
        let known = existing(catalog, &spec.name);
        spec.priority = spec.priority.or(known.map(|known| known.priority));
    }
    if catalog.level < SAFE_DEFAULTS_LEVEL {
        return Ok(());
    }
    // A hashed form has the rules of its plain type.
    for spec in specs.iter_mut().filter(|spec| spec.hash_of.is_none()) {
        complete_identifier(catalog, spec)?;
    }
    // Rank the identifier types of the tables with the most identifiers first, since those tables
    // show the types' relative order.
    let mut linking = Vec::from_iter(tables.iter());
    linking.sort_by_key(|table| std::cmp::Reverse(table.identifiers.len()));
    for table in linking {
        let names = Vec::from_iter(table.identifiers.iter().map(|(name, _)| name.clone()));
        rank(catalog, specs, &names);
    }
    // Identifier types that no table uses rank after the stored ones, in document order.
    let mut names = Vec::from_iter(catalog.identifiers.keys().cloned());
    names.retain(|name| existing(catalog, name).is_some());
    let new = specs
        .iter()
        .filter(|spec| existing(catalog, &spec.name).is_none());
    let (ranked, unranked): (Vec<_>, Vec<_>) = new.partition(|spec| spec.priority.is_some());
    names.extend(
        ranked
            .into_iter()
            .chain(unranked)
            .map(|spec| spec.name.clone()),
    );
    rank(catalog, specs, &names);
    for table in tables {
        complete_table(
            table,
            catalog.table_at(table.name.as_str(), catalog.applied),
        );
    }
    Ok(())
}

fn complete_identifier(catalog: &Catalog, spec: &mut IdentifierSpec) -> Result<(), Message> {
    if let Some(known) = existing(catalog, &spec.name) {
        if *spec.normalize.get_or_insert(known.normalize) == known.normalize {
            spec.region = spec.region.take().or_else(|| known.region.clone());
        }
        spec.unique
            .get_or_insert(known.unique && spec.limit.is_none());
    } else if spec.normalize.is_none() {
        let region = region_of_zone(catalog.zone_at(catalog.applied));
        let proposed = ProposedNormalization::of_type(&spec.name, &[], region)?;
        spec.normalize = Some(proposed.normalizer);
        spec.region = proposed.region;
    }
    Ok(())
}

/// Assigns a priority to each of the identifier types `names` that lacks one. A type that is
/// recognized as the member number also becomes unique by default, if it can.
fn rank(catalog: &Catalog, specs: &mut [IdentifierSpec], names: &[Name]) {
    let plain = specs.iter().filter(|spec| spec.hash_of.is_none());
    let mut all = Vec::from_iter(plain.map(|spec| IdentifierOutline {
        name: spec.name.clone(),
        role: IdentifierRole::of(&spec.name, spec.normalize),
        priority: spec.priority,
    }));
    let stored = catalog.identifiers.keys();
    let stored = stored.filter(|name| specs.iter().all(|spec| spec.name != **name));
    let stored = stored.filter_map(|name| existing(catalog, name));
    all.extend(stored.map(IdentifierOutline::from));
    let find = |name: &Name| all.iter().find(|one| one.name == *name).cloned();
    let ranking = rank_identifiers(&Vec::from_iter(names.iter().filter_map(find)), &all);
    for (name, priority) in ranking.priorities {
        let Some(spec) = specs.iter_mut().find(|spec| spec.name == name) else {
            continue;
        };
        spec.priority.get_or_insert(priority);
        if ranking.can_be_unique && ranking.member_number == Some(name) {
            spec.unique.get_or_insert(spec.limit.is_none());
        }
    }
}

fn complete_table(table: &mut TableSchema, stored: Option<&TableSchema>) {
    if table.kind == TableKind::Keyed && table.key_scope.is_none() {
        table.key_scope = match stored.filter(|stored| stored.kind == TableKind::Keyed) {
            Some(stored) => stored.key_scope,
            None => Some(table.proposed_key_scope()),
        };
    }
    if let Some(stored) = stored {
        // The sensitivities must stay in the stored order, and include those of added columns.
        table.keep_columns_of(stored);
        table.keep_sensitivity_of(stored);
    }
    table.protect_new_columns(stored, &[]);
}
