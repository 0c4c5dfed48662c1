//! Which tags and identifier types of an export are phone numbers or addresses.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    ErrorKind, Value,
    catalog::{Catalog, DataObject, Lineage},
    outbound::Medium,
    schema::{
        IdentifierType, Name, Normalizer, TagDefinition, TagKind, looks_like_contact,
        looks_sensitive,
        proposal::{is_email_address, is_phone_number},
    },
    sql_text::{PEOPLE, quoted},
};
use tagma_delivery::{AddressRules, channel, inputs::address_objects};

use crate::{
    error::Result,
    service::{
        Context,
        delivery::IdentifierRules,
        read::{
            internal_sql::select,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// How many values are sampled from a tag or column whose name does not say what it holds.
const SAMPLED_VALUES: usize = 1_000;

pub(crate) type Media = &'static [Medium];
pub(crate) const ANY_MEDIUM: Media = &[Medium::All];
const EMAIL: Media = &[Medium::Email];
const PHONE: Media = &[Medium::Sms, Medium::Call];

struct Sample {
    values: BTreeSet<String>,
    /// Whether the sample is not empty and has all of the column's values.
    is_complete: bool,
}

struct ContactDetails<'a> {
    catalog: &'a Catalog,
    lineage: &'a Lineage,
    /// The tags and columns from which the channels of a medium take their addresses.
    addresses: BTreeSet<(DataObject, Medium)>,
}

/// The media by which these tags and identifier types can reach a customer, or `None` if they are
/// no contact details. Unknown names are ignored.
///
/// # Errors
/// Corrupt for the record of a channel; those of the workers.
#[tagma_macros::boxed]
pub(super) async fn contact_media(
    context: &Context,
    tags: &[String],
    identifiers: &[String],
) -> Result<Option<Media>> {
    if tags.is_empty() && identifiers.is_empty() {
        return Ok(None);
    }
    let catalog = context.catalog();
    let lineage = context.lineage_of(&catalog).await;
    let mut addresses = BTreeSet::new();
    for view in channel::list(catalog.records.iter())? {
        let address = view.document.address.as_deref();
        let medium = view.document.medium();
        if let Some(address) = address.filter(|_| medium != Medium::All) {
            let tag = catalog.tag_called(&address.to_lowercase(), catalog.applied);
            let source = tag.and_then(|tag| tag.source.clone());
            let source = source.map(|one| DataObject::Column(one.table, one.column));
            let objects = address_objects(address).into_iter().chain(source);
            addresses.extend(objects.map(|object| (object, medium)));
        }
    }
    let details = ContactDetails {
        catalog: &catalog,
        lineage: &lineage,
        addresses,
    };
    let mut found = Vec::new();
    for name in identifiers {
        let kind = catalog.identifiers.get(name.to_lowercase().as_str());
        let kind = kind.filter(|kind| details.is_contact_type(kind));
        found.extend(kind.map(media_of_type));
    }
    // Sample all people's values, regardless of the caller's row scope.
    let system = context.acting_for(Arc::default());
    for name in tags {
        let tag = catalog.tag_called(&name.to_lowercase(), catalog.applied);
        if let Some(tag) = tag.filter(|tag| can_hold_contact(tag)) {
            found.extend(details.media_of_tag(&system, tag).await?);
        }
    }
    let common = |one: Media, other: Media| if one == other { one } else { ANY_MEDIUM };
    Ok(found.into_iter().reduce(common))
}

fn media_of_type(kind: &IdentifierType) -> Media {
    match kind.normalize {
        Normalizer::Email => EMAIL,
        Normalizer::Phone => PHONE,
        _ => ANY_MEDIUM,
    }
}

/// Whether a name, such as `store_hotline`, describes a contact of the business and not of a
/// person, even if its value is an e-mail address.
fn is_of_business(name: &Name) -> bool {
    !looks_sensitive(name.as_str(), "someone@example.com")
}

/// The distinct values in the first rows of a column, and the items of its sets.
#[tagma_macros::boxed]
async fn sample(context: &Context, table: &str, column: &Name) -> Result<Sample> {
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
    let is_complete = (1..SAMPLED_VALUES).contains(&rows.len());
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
    Ok(Sample {
        values,
        is_complete,
    })
}

/// Whether more than a tenth of the values are phone numbers or e-mail addresses.
/// A national phone number counts if it is a person's identifier, or if its format and the column's
/// `name` distinguish it from a serial number.
fn are_contacts(rules: &IdentifierRules, name: &Name, values: &BTreeSet<String>) -> bool {
    let may_be_phone = looks_sensitive(name.as_str(), "+14155550100");
    let is_contact = |value: &&String| {
        let digits = value.bytes().filter(u8::is_ascii_digit).count();
        let is_number = is_phone_number(value) && (9..=12).contains(&digits);
        let is_dialed = value.starts_with(['0', '(']) || value.contains([' ', '-']);
        looks_sensitive("", &value.replace(['(', ')'], ""))
            || rules.owner(value).is_some()
            || (may_be_phone && is_number && (is_dialed || rules.phone(value).is_some()))
    };
    10 * values.iter().filter(is_contact).count() > values.len()
}

impl ContactDetails<'_> {
    /// The media by which a tag's values can reach a customer; `None` if they are not contact
    /// details. A tag that has no values yet is judged by the columns that it reads.
    async fn media_of_tag(&self, system: &Context, tag: &TagDefinition) -> Result<Option<Media>> {
        let mut is_contact = self.is_tag(&tag.name);
        if !is_contact && is_of_business(&tag.name) {
            return Ok(None);
        }
        let rules = IdentifierRules::new(system.clone());
        let own = sample(system, PEOPLE, &tag.name).await?;
        is_contact |= are_contacts(&rules, &tag.name, &own.values);
        let mut objects = self.lineage.tag_inputs(&tag.name);
        for input in &objects {
            if let DataObject::Column(table, column) = input
                && own.values.is_empty()
            {
                let read = sample(system, &quoted(table), column).await?;
                is_contact |= are_contacts(&rules, column, &read.values);
            }
        }
        let is_phone = |value: &String| {
            is_phone_number(value) && (looks_sensitive("", value) || rules.phone(value).is_some())
        };
        let media = match self.copied_type(tag) {
            Some(kind) if media_of_type(kind) != ANY_MEDIUM => media_of_type(kind),
            _ if own.is_complete && own.values.iter().all(|one| is_email_address(one)) => EMAIL,
            _ if own.is_complete && own.values.iter().all(is_phone) => PHONE,
            _ => ANY_MEDIUM,
        };
        objects.insert(DataObject::Tag(tag.name.clone()));
        let mut addresses = self.addresses.iter();
        let has_others = addresses.any(|one| objects.contains(&one.0) && !media.contains(&one.1));
        Ok(is_contact.then_some(if has_others { ANY_MEDIUM } else { media }))
    }

    /// The type of the identifier column that a tag copies.
    fn copied_type(&self, tag: &TagDefinition) -> Option<&IdentifierType> {
        let source = tag.source.as_ref()?;
        let catalog = self.catalog;
        let table = catalog.table_at(source.table.as_str(), catalog.applied)?;
        let (kind, _) = table
            .identifiers
            .iter()
            .find(|one| one.1 == source.column)?;
        catalog.identifiers.get(kind)
    }

    fn is_identifier(&self, name: &str) -> bool {
        let kind = self.catalog.identifiers.get(name.to_lowercase().as_str());
        kind.is_some_and(|kind| self.is_contact_type(kind))
    }

    /// Whether an identifier type holds contact details. Digests count, because advertising
    /// platforms reach people by them.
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

    /// Whether a channel takes its addresses from the column, or its name or header suggests
    /// contact details.
    fn is_address(&self, table: &Name, column: &Name) -> bool {
        let schema = self.catalog.table_at(table.as_str(), self.catalog.applied);
        let header = schema.and_then(|schema| schema.display_names.get(column));
        let object = DataObject::Column(table.clone(), column.clone());
        looks_like_contact(column.as_str())
            || header.is_some_and(|header| looks_like_contact(header))
            || self.addresses.iter().any(|one| one.0 == object)
    }

    fn is_column(&self, table: &Name, column: &Name) -> bool {
        let schema = self.catalog.table_at(table.as_str(), self.catalog.applied);
        let mut identifiers = schema.into_iter().flat_map(|schema| &schema.identifiers);
        self.is_address(table, column)
            || identifiers.any(|(kind, own)| own == column && self.is_identifier(kind.as_str()))
    }

    /// Whether a tag is, or derives from, a tag or column with contact details. It follows only the
    /// tags that can pass such a value on.
    fn is_tag(&self, tag: &Name) -> bool {
        let mut open = vec![tag.to_string()];
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop() {
            let tag = self.catalog.tag_called(&name, self.catalog.applied);
            let Some(tag) = tag.filter(|tag| can_hold_contact(tag) && seen.insert(&tag.name))
            else {
                continue;
            };
            let object = DataObject::Tag(tag.name.clone());
            if looks_like_contact(tag.name.as_str())
                || tag.display.values().any(|one| looks_like_contact(one))
                || self.addresses.iter().any(|one| one.0 == object)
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

/// Whether a tag's values can be contact details. False for flags, times, computed numbers and the
/// fixed values of rules, whatever they read.
fn can_hold_contact(tag: &TagDefinition) -> bool {
    match tag.kind {
        TagKind::Text | TagKind::Category | TagKind::Set => tag.rules.is_empty(),
        TagKind::Int => tag.source.is_some(),
        _ => false,
    }
}
