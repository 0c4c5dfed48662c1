//! Finds a person's display name and phone numbers, from name tags and phone identifier types.

use std::cmp::Reverse;

use arrow::array::RecordBatch;
use tagma_core::{
    ErrorKind, OneId, Value,
    schema::{IdentifierType, Name, TagKind, TagSource, UniqueText},
    segment::{Scope, TagSlot},
};
use tagma_insight::people_search::{dialable, is_phone_type};
use tagma_sql::values::{cell, oneids};

use crate::{
    error::{Error, Result},
    query::CatalogScope,
    service::read::point::ReadPoint,
};

/// The sources of names and phone numbers that one caller may use at a snapshot.
pub(in crate::service) struct ContactSources {
    /// Published name tags. The first one that has a value for a person is used.
    pub(super) name_tags: Vec<TagSlot>,
    /// The identifier types that hold phone numbers, strongest first.
    pub(in crate::service) phone_types: Vec<String>,
}

/// One person's name and phone numbers.
pub(in crate::service) struct Contact {
    pub(in crate::service) oneid: OneId,
    pub(in crate::service) name: Option<String>,
    /// The unmasked phone numbers, by the priority of their types, the current one first.
    pub(in crate::service) phones: Vec<String>,
    /// The values of the tags that were read after the name tags.
    pub(super) values: Vec<Value>,
}

impl ContactSources {
    pub(in crate::service) fn of(point: &ReadPoint) -> Self {
        let (catalog, index) = (&point.catalog, point.index);
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|state| state.definitions.at(index));
        let mut tags = Vec::from_iter(tags.filter(|tag| tag.text == Some(UniqueText::Name)));
        // Prefer a name from a table with a `unique` identifier, such as a member list, to others,
        // such as a chat contact's nickname.
        let is_of_members = |source: &TagSource| {
            let table = catalog.table_at(source.table.as_str(), index);
            let mut types = table.into_iter().flat_map(|table| &table.identifiers);
            types.any(|(name, _)| catalog.identifiers.get(name).is_some_and(|one| one.unique))
        };
        tags.sort_by_key(|tag| Reverse(tag.source.as_ref().map(is_of_members)));
        let scope = CatalogScope::new(catalog, index, &point.cluster_zone);
        let slots = tags.iter().filter_map(|tag| scope.tag(tag.name.as_str()));
        let has_texts = |slot: &TagSlot| {
            slot.version.is_some() && matches!(slot.kind, TagKind::Text | TagKind::Category)
        };
        let mut types: Vec<&IdentifierType> = catalog.identifiers.values().collect();
        types.retain(|declared| is_phone_type(declared));
        types.sort_by_key(|declared| declared.priority);
        Self {
            name_tags: slots.filter(has_texts).collect(),
            phone_types: types.iter().map(|one| one.name.to_string()).collect(),
        }
    }

    pub(in crate::service) fn tag_names(&self) -> Vec<Name> {
        self.name_tags.iter().map(|tag| tag.name.clone()).collect()
    }

    /// Reads members whose columns are the OneID, the name tags, other tags and the phone types.
    ///
    /// # Errors
    /// Internal if the batch has other columns.
    pub(in crate::service) fn contacts(&self, batch: &RecordBatch) -> Result<Vec<Contact>> {
        let malformed = |error| Error::wrap(ErrorKind::Internal, &error);
        let people = oneids(batch).map_err(malformed)?;
        let names = self.name_tags.len();
        let tags = batch.num_columns().checked_sub(1 + self.phone_types.len());
        let (Some(people), Some(tags)) = (people, tags.filter(|tags| *tags >= names)) else {
            let message = "a worker returned members with unexpected columns";
            return Err(Error::new(ErrorKind::Internal, message));
        };
        let contact = |(row, oneid)| {
            let cells = batch.columns()[1..].iter().map(|column| cell(column, row));
            let mut cells: Vec<Value> = cells.collect::<Result<_, _>>().map_err(malformed)?;
            let phones = cells.split_off(tags).into_iter();
            let phones = phones.flat_map(|list| match list {
                Value::Set(values) => values,
                _ => Vec::new(),
            });
            let values = cells.split_off(names);
            let texts = cells.iter().filter(|value| !value.is_null());
            Ok(Contact {
                oneid,
                name: display_name(texts.map(Value::to_text)),
                phones: phones.filter_map(|value| dialable(&value)).collect(),
                values,
            })
        };
        people.into_iter().enumerate().map(contact).collect()
    }
}

/// The first of a person's values of the name tags that is not blank.
pub(super) fn display_name(values: impl Iterator<Item = String>) -> Option<String> {
    let mut names = values.map(|value| value.trim().to_owned());
    names.find(|name| !name.is_empty())
}
