//! Which tags and identifier types of an export are phone numbers or addresses.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    ErrorKind, Value,
    catalog::{Catalog, DataObject, Lineage},
    outbound::Medium,
    schema::{
        IdentifierType, Name, Normalizer, TagDefinition, TagKind, looks_like_contact,
        looks_sensitive,
    },
    sql_text::{PEOPLE, quoted},
};
use tagma_delivery::{channel, inputs::address_objects};

use crate::{
    error::Result,
    service::{
        Context,
        read::{
            internal_sql::select,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The values that are read of a tag or a column whose name does not say what it holds.
const SAMPLED_VALUES: usize = 1_000;

struct ContactDetails<'a> {
    catalog: &'a Catalog,
    lineage: &'a Lineage,
    /// The tags and columns from which the channels of a medium take their addresses.
    addresses: BTreeSet<DataObject>,
}

/// Whether a customer can be reached by one of these tags or identifier types. Unknown names are
/// ignored.
///
/// # Errors
/// Corrupt for the record of a channel; those of the workers.
pub(super) async fn has_contact_details(
    context: &Context,
    tags: &[String],
    identifiers: &[String],
) -> Result<bool> {
    if tags.is_empty() && identifiers.is_empty() {
        return Ok(false);
    }
    let catalog = context.catalog();
    let lineage = context.lineage_of(&catalog).await;
    let mut addresses = BTreeSet::new();
    for view in channel::list(catalog.records.iter())? {
        let address = view.document.address.as_deref();
        if let Some(address) = address.filter(|_| view.document.medium() != Medium::All) {
            addresses.extend(address_objects(address));
            let tag = catalog.tag_called(&address.to_lowercase(), catalog.applied);
            let source = tag.and_then(|tag| tag.source.clone());
            addresses.extend(source.map(|one| DataObject::Column(one.table, one.column)));
        }
    }
    let details = ContactDetails {
        catalog: &catalog,
        lineage: &lineage,
        addresses,
    };
    let has_identifier = identifiers.iter().any(|name| details.is_identifier(name));
    if has_identifier || details.is_any_tag(tags) {
        return Ok(true);
    }
    has_contact_values(context, &catalog, &lineage, tags).await
}

/// Whether the values of one of the tags are contact details, whatever the caller's row scope is.
/// A tag that has no values yet is judged by the columns that it reads.
#[tagma_macros::boxed]
async fn has_contact_values(
    context: &Context,
    catalog: &Catalog,
    lineage: &Lineage,
    tags: &[String],
) -> Result<bool> {
    let system = &context.acting_for(Arc::default());
    for name in tags {
        let tag = catalog.tag_called(&name.to_lowercase(), catalog.applied);
        let Some(tag) = tag.filter(|tag| can_hold_contact(tag) && !is_of_business(&tag.name))
        else {
            continue;
        };
        let values = sample(system, PEOPLE, &tag.name).await?;
        if are_contacts(&values) {
            return Ok(true);
        }
        if !values.is_empty() {
            continue;
        }
        for input in lineage.tag_inputs(&tag.name) {
            if let DataObject::Column(table, column) = input {
                let values = sample(system, &quoted(&table), &column).await?;
                if are_contacts(&values) {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}

/// Whether a name such as `store_hotline` is not personal even with an e-mail address as its value.
fn is_of_business(name: &Name) -> bool {
    !looks_sensitive(name.as_str(), "someone@example.com")
}

/// The distinct values in the first rows of a column, and the items of its sets.
#[tagma_macros::boxed]
async fn sample(context: &Context, table: &str, column: &Name) -> Result<BTreeSet<String>> {
    let read = ReadRequest::default();
    let point = ReadPoint::resolve(context, &read).await?;
    let column = quoted(column);
    let sql =
        format!("SELECT {column} FROM {table} WHERE {column} IS NOT NULL LIMIT {SAMPLED_VALUES}");
    let rows = match select(context, &point, &sql).await {
        // SQL cannot read a column that is not stored or not served yet.
        Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound) => {
            Vec::new()
        }
        rows => rows?,
    };
    let mut values = BTreeSet::new();
    for value in rows.into_iter().flatten() {
        let text = match value {
            Value::Text(text) => text,
            Value::Int(number) => number.to_string(),
            _ => continue,
        };
        let items = text.split(['[', ']', ',', ';']).map(str::trim);
        values.extend(items.filter(|item| !item.is_empty()).map(str::to_owned));
    }
    Ok(values)
}

/// Whether more than a tenth of the values are phone numbers or e-mail addresses.
fn are_contacts(values: &BTreeSet<String>) -> bool {
    let is_contact = |value: &&String| looks_sensitive("", &value.replace(['(', ')'], ""));
    10 * values.iter().filter(is_contact).count() > values.len()
}

impl ContactDetails<'_> {
    fn is_identifier(&self, name: &str) -> bool {
        let kind = self.catalog.identifiers.get(name.to_lowercase().as_str());
        kind.is_some_and(|kind| self.is_contact_type(kind))
    }

    /// Digests count, because advertising platforms reach people by them.
    fn is_contact_type(&self, kind: &IdentifierType) -> bool {
        use Normalizer::{Email, Md5, Phone, Sha256};
        let mut tables = self.catalog.tables.values().filter_map(|one| one.current());
        matches!(kind.normalize, Email | Phone | Md5 | Sha256)
            || looks_like_contact(kind.name.as_str())
            || tables.any(|table| {
                let mut own = table.identifiers.iter().filter(|(of, _)| *of == kind.name);
                own.any(|(_, column)| self.is_address(&table.name, column))
            })
    }

    /// Whether a channel reads the column, or its name or header says what it holds.
    fn is_address(&self, table: &Name, column: &Name) -> bool {
        let schema = self.catalog.table_at(table.as_str(), self.catalog.applied);
        let header = schema.and_then(|schema| schema.display_names.get(column));
        let object = DataObject::Column(table.clone(), column.clone());
        looks_like_contact(column.as_str())
            || header.is_some_and(|header| looks_like_contact(header))
            || self.addresses.contains(&object)
    }

    fn is_column(&self, table: &Name, column: &Name) -> bool {
        let schema = self.catalog.table_at(table.as_str(), self.catalog.applied);
        let mut identifiers = schema.into_iter().flat_map(|schema| &schema.identifiers);
        self.is_address(table, column)
            || identifiers.any(|(kind, own)| own == column && self.is_identifier(kind.as_str()))
    }

    /// Follows the tags down to their columns, through those that can pass a value on.
    fn is_any_tag(&self, tags: &[String]) -> bool {
        let mut open = Vec::from_iter(tags.iter().map(|name| name.to_lowercase()));
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop() {
            let tag = self.catalog.tag_called(&name, self.catalog.applied);
            let Some(tag) = tag.filter(|tag| can_hold_contact(tag) && seen.insert(&tag.name))
            else {
                continue;
            };
            if looks_like_contact(tag.name.as_str())
                || tag.display.values().any(|one| looks_like_contact(one))
                || self.addresses.contains(&DataObject::Tag(tag.name.clone()))
            {
                return true;
            }
            for input in self.lineage.tag_inputs(&tag.name) {
                match input {
                    DataObject::Column(table, column) if self.is_column(&table, &column) => {
                        return true;
                    }
                    DataObject::Tag(name) => open.push(name.to_string()),
                    _ => {}
                }
            }
        }
        false
    }
}

/// False for flags, times, computed numbers and the fixed values of rules, whatever they read.
fn can_hold_contact(tag: &TagDefinition) -> bool {
    match tag.kind {
        TagKind::Text | TagKind::Category | TagKind::Set => tag.rules.is_empty(),
        TagKind::Int => tag.source.is_some(),
        _ => false,
    }
}
