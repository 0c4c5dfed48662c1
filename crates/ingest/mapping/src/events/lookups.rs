//! Links a source and its lines with reference tables, and those with further ones.

use tagma_core::{
    business_event::{BusinessEvent, Definitions, column},
    error::ServiceResult as Result,
    schema::{ColumnType, Name, TableSchema},
    segment::Join,
};

use super::{
    host::Host,
    properties::{SourcePart, add_properties},
    sample::{Sample, match_percent},
    words::{self, data_columns, is_code},
};
use crate::phrase::Phrase;

/// The percentage of a column's values that must be keys of a table with another key name.
pub(super) const MATCH_PERCENT_MIN: usize = 50;

/// Adds lookups, with their columns as properties.
pub(super) struct Linker<'a> {
    pub(super) host: &'a dyn Host,
    pub(super) saved: &'a Definitions<'a>,
    /// The tables that may be looked up.
    pub(super) references: Vec<&'a TableSchema>,
}

impl Linker<'_> {
    /// Links a part that reads `table`. `cached` is a sample of that table, if there is one.
    pub(super) async fn link(
        &self,
        event: &mut BusinessEvent,
        part: SourcePart,
        table: &TableSchema,
        mut cached: Option<Sample>,
    ) -> Result<()> {
        let source = &event.sources[part.source];
        // A filter or a total may keep one line per order, whose product says nothing about the
        // others.
        let needs_property = if part.is_lines {
            source.lines_table().is_none()
        } else {
            source.filter.is_some() || source.has_orders()
        };
        let order_key = table.parent_key().unwrap_or(&source.occurrence).to_vec();
        for &reference in &self.references {
            let mut columns = link_columns(table, reference);
            if needs_property {
                let properties = &*part.properties(event);
                columns.retain(|name| properties.iter().any(|(_, value)| *value == column(name)));
            }
            if columns.is_empty() || is_linked(event, part, reference) {
                continue;
            }
            let sample = match cached.take() {
                Some(sample) => sample,
                None => Sample::read(self.host, table).await?,
            };
            columns.retain(|name| {
                reference.key.contains(name) || !sample.counts_lines(name, &order_key)
            });
            if let Some(lookup) = find_lookup(self.host, &sample, &columns, reference).await? {
                self.add(event, part, lookup, reference);
            }
            cached = Some(sample);
        }
        let mut next = 0;
        while next < part.lookups(event).len() {
            let earlier = part.lookups(event)[next].table.clone();
            if let Some(earlier) = self.saved.tables.iter().find(|one| one.name == earlier) {
                self.link_through(event, part, earlier).await?;
            }
            next += 1;
        }
        Ok(())
    }

    /// Links the tables whose keys are in a column of the lookup table `earlier`.
    async fn link_through(
        &self,
        event: &mut BusinessEvent,
        part: SourcePart,
        earlier: &TableSchema,
    ) -> Result<()> {
        for &reference in &self.references {
            for own in link_columns(earlier, reference) {
                if is_linked(event, part, reference) {
                    break;
                }
                let key = &reference.key[0];
                let counts = self.host.values(&earlier.name, own).await?;
                let values = counts.iter().filter_map(|(value, _)| value.as_deref());
                let values = Vec::from_iter(values);
                let percent = match_percent(self.host, values, &reference.name, key).await?;
                if percent >= MATCH_PERCENT_MIN {
                    let lookup = Join {
                        table: reference.name.clone(),
                        on: vec![(own.clone(), key.clone())],
                        through: Some(earlier.name.clone()),
                    };
                    self.add(event, part, lookup, reference);
                }
            }
        }
        Ok(())
    }

    fn add(&self, event: &mut BusinessEvent, part: SourcePart, lookup: Join, table: &TableSchema) {
        part.lookups(event).push(lookup);
        let names = data_columns(table).map(|one| one.name.clone());
        let names = names.filter(|name| !table.key.contains(name)).collect();
        add_properties(event, part, table, names, self.saved);
    }
}

/// A source and its lines can look up each table once.
fn is_linked(event: &BusinessEvent, part: SourcePart, reference: &TableSchema) -> bool {
    let mut lookups = event.sources[part.source].all_lookups();
    lookups.any(|lookup| lookup.table == reference.name)
}

/// The columns of `table` that are named as if they held the key of `reference`.
pub(super) fn link_columns<'t>(table: &'t TableSchema, reference: &TableSchema) -> Vec<&'t Name> {
    let [key] = reference.key.as_slice() else {
        return Vec::new();
    };
    let key_type = reference.column(key.as_str()).map(|key| key.column_type);
    let stem = match reference.name.as_str().strip_suffix("ies") {
        Some(start) => format!("{start}y"),
        None => reference.name.as_str().trim_end_matches('s').to_owned(),
    };
    // Any small integers match such a key, so the values cannot correct a wrong name.
    let is_serial = key_type == Some(ColumnType::Int);
    let is_exact = |name: &Name| (name == key && key.as_str() != "id") || is_id_of(name, &stem);
    let lists_groups = is_serial && words::PRODUCT_GROUPS.fits_table(reference);
    let is_catalogue = words::PRODUCT_KEY.fits(reference, key)
        || (words::CATALOGUE.fits_table(reference) && !lists_groups);
    let columns = data_columns(table).filter(|one| {
        let is_product = [words::PRODUCT_KEY, words::ITEM]
            .iter()
            .any(|role| role.fits(table, &one.name));
        let is_named = is_exact(&one.name)
            || one.name.as_str().split('_').next() == Some(stem.as_str())
            || (is_catalogue && is_product);
        is_named && is_code(one.column_type) && Some(one.column_type) == key_type
    });
    let mut columns = Vec::from_iter(columns.map(|one| &one.name));
    if is_serial && columns.iter().any(|name| is_exact(name)) {
        // A product's code can be a number too.
        let is_sku = |name: &Name| key.as_str() != "id" && words::PRODUCT_KEY.fits(table, name);
        columns.retain(|name| is_exact(name) || is_sku(name));
    }
    columns.sort_by_key(|name| !is_exact(name));
    columns
}

/// Whether a column is named like the ID of a table, whose singular name may have a prefix:
/// `product_id` for `pms_product`.
fn is_id_of(column: &Name, table: &str) -> bool {
    let column = Phrase::new(column.as_str());
    let subject = column.compact.strip_suffix("id");
    column.last_word() == "id" && subject.is_some_and(|one| Phrase::new(table).ends_with(one))
}

/// The lookup by whichever of `columns` matches the most keys of `reference`.
async fn find_lookup(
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
                through: None,
            });
        }
    }
    Ok(found)
}
