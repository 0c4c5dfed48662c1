//! The properties of a source: its own columns, and those of a product catalogue.

use tagma_core::{
    business_event::{BusinessEvent, Definitions, EventSource, Refunds},
    error::ServiceResult as Result,
    schema::{ColumnType, Name, TableKind, TableSchema},
    segment::{ColumnRef, Join, Scalar},
};

use super::{
    host::Host,
    sample::Sample,
    words::{self, Role, data_columns, is_code, is_number, is_text},
};

/// The percentage of a column's values that must be keys of a table with another key name.
pub(super) const MATCH_PERCENT_MIN: usize = 50;

/// The number of properties that are proposed from one table.
const PROPERTIES_MAX: usize = 40;

/// The properties that screens show by default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PropertyRoles {
    /// What groups products.
    pub category: Option<Name>,
    /// What names a line's product.
    pub item: Option<Name>,
    /// A line's quantity.
    pub quantity: Option<Name>,
}

impl PropertyRoles {
    /// Finds them among the columns of an event's view.
    pub fn of(view: &TableSchema) -> Self {
        let first = |role: Role, suits: fn(ColumnType) -> bool| {
            role.columns(view, suits).into_iter().next().cloned()
        };
        Self {
            category: first(words::CATEGORY, is_text),
            item: first(words::ITEM, is_text).or_else(|| first(words::PRODUCT_KEY, is_text)),
            quantity: first(words::QUANTITY, is_number),
        }
    }
}

/// A column of a file that is not loaded yet.
#[derive(Debug, Clone, Copy)]
pub struct FileColumn<'a> {
    /// Its name.
    pub name: &'a str,
    /// Whether it has values, and no two are equal.
    pub is_unique: bool,
}

/// The column that identifies a product, if the file is a catalogue: it names each product once,
/// and neither customers nor orders.
pub fn catalogue_key<'a>(columns: &[FileColumn<'a>]) -> Option<&'a str> {
    let has = |role: Role| columns.iter().any(|one| role.rank(&[one.name]).is_some());
    if has(words::PERSONAL) || has(words::ORDER_NUMBER) || has(words::PAID) {
        return None;
    }
    let unique = columns.iter().filter(|column| column.is_unique);
    let ranked = unique.filter_map(|one| Some((words::PRODUCT_KEY.rank(&[one.name])?, one.name)));
    ranked.min().map(|(_, name)| name)
}

/// Adds columns of `from`, which is the source's table or one of its lookups, as properties. A
/// name that is reserved, or has another type in another source, gets the table's as a prefix.
pub(super) fn add_properties(
    event: &mut BusinessEvent,
    source: usize,
    from: &TableSchema,
    mut columns: Vec<Name>,
    scope: &Definitions<'_>,
) {
    let is_lookup = from.kind == TableKind::Reference;
    columns.retain(|name| !words::PERSONAL.fits(from, name));
    columns.sort_by_cached_key(|name| {
        [words::ITEM, words::CATEGORY, words::QUANTITY].map(|role| !role.fits(from, name))
    });
    for column in columns.into_iter().take(PROPERTIES_MAX) {
        let value = Scalar::Column(ColumnRef {
            table: is_lookup.then(|| from.name.clone()),
            name: column.clone(),
        });
        let prefixed = Name::new(&format!("{}_{column}", from.name)).ok();
        let is_vague = is_lookup && ["name", "名称"].contains(&column.as_str());
        for name in (!is_vague).then_some(column).into_iter().chain(prefixed) {
            let properties = &mut event.sources[source].properties;
            if properties.iter().any(|(known, _)| *known == name) {
                break;
            }
            properties.push((name, value.clone()));
            if event.check(scope).is_ok() {
                break;
            }
            event.sources[source].properties.pop();
        }
    }
}

/// Gives a table of refunds the lookups and text properties of its source whose columns it also
/// has, so that a returned product reduces the net sales of its category.
pub(super) fn share_with_refunds(source: &mut EventSource, scope: &Definitions<'_>) {
    let Some(Refunds::Table(refunds)) = &mut source.refunds else {
        return;
    };
    let type_of = |table: &Name, column: &Name| {
        let table = scope.tables.iter().find(|one| one.name == *table)?;
        Some(table.column(column.as_str())?.column_type)
    };
    let table = refunds.table.clone();
    let is_shared = |column: &Name| type_of(&table, column) == type_of(&source.table, column);
    for lookup in &source.lookups {
        let is_new = refunds.lookups.iter().all(|one| one.table != lookup.table);
        if is_new && lookup.on.iter().all(|(own, _)| is_shared(own)) {
            refunds.lookups.push(lookup.clone());
        }
    }
    for (name, value) in &source.properties {
        let Scalar::Column(read) = value else {
            continue;
        };
        let is_readable = match &read.table {
            Some(reference) => refunds.lookups.iter().any(|one| one.table == *reference),
            None => is_shared(&read.name),
        };
        if is_readable
            && type_of(read.table.as_ref().unwrap_or(&table), &read.name).is_some_and(is_text)
            && refunds.properties.iter().all(|(known, _)| known != name)
        {
            refunds.properties.push((name.clone(), value.clone()));
        }
    }
}

/// The columns of `table` that are named as if they held the key of `reference`.
pub(super) fn link_columns<'t>(table: &'t TableSchema, reference: &TableSchema) -> Vec<&'t Name> {
    let [key] = reference.key.as_slice() else {
        return Vec::new();
    };
    let key_type = reference.column(key.as_str()).map(|key| key.column_type);
    let stem = reference.name.as_str().trim_end_matches('s');
    let is_catalogue =
        words::PRODUCT_KEY.fits(reference, key) || words::CATALOGUE.fits_table(reference);
    let columns = data_columns(table).filter(|one| {
        let is_product = [words::PRODUCT_KEY, words::ITEM]
            .iter()
            .any(|role| role.fits(table, &one.name));
        let is_named = (one.name == *key && key.as_str() != "id")
            || one.name.as_str().split('_').next() == Some(stem)
            || (is_catalogue && is_product);
        is_named && is_code(one.column_type) && Some(one.column_type) == key_type
    });
    columns.map(|one| &one.name).collect()
}

/// The lookup by whichever of `columns` matches the most keys of `reference`.
pub(super) async fn find_lookup(
    host: &dyn Host,
    sample: &Sample,
    columns: &[&Name],
    reference: &TableSchema,
) -> Result<Option<Join>> {
    let mut found = None;
    let mut best = 0;
    for &column in columns {
        let key = &reference.key[0];
        let percent = sample
            .match_percent(host, column, &reference.name, key)
            .await?;
        if percent > best && (percent >= MATCH_PERCENT_MIN || column == key) {
            best = percent;
            found = Some(Join {
                table: reference.name.clone(),
                on: vec![(column.clone(), key.clone())],
            });
        }
    }
    Ok(found)
}
