//! Masks the identifier values in a response, unless the caller may see them.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray, ListArray, RecordBatch, StringArray},
    error::ArrowError,
};
use bytes::Bytes;
use futures::StreamExt;
use tagma_core::{
    ErrorKind,
    access::{Permission, mask_identifier},
    catalog::Catalog,
    schema::Normalizer,
};
use tagma_sql::{from_ipc, to_ipc};

use crate::{error::Error, query::MemberParts, service::Context};

/// Masks identifier values. Every such value passes through a masker on its way to a caller.
pub(in crate::service) struct Masker {
    /// The catalog with the identifier types to mask by; `None` if the caller sees raw values.
    catalog: Option<Arc<Catalog>>,
}

impl Context {
    /// The masker for a response with identifiers. If the caller sees raw values, the request is
    /// audited as revealing them.
    pub(in crate::service) fn masker(&self) -> Masker {
        if self.caller.allows(Permission::Reveal) {
            self.caller.note_reveal();
            return Masker { catalog: None };
        }
        let catalog = Some(self.catalog());
        Masker { catalog }
    }
}

impl Masker {
    /// Masks one value of an identifier type.
    pub(in crate::service) fn mask(&self, identifier_type: &str, value: &mut String) {
        if let Some(catalog) = self.catalog.as_ref().filter(|_| !value.is_empty()) {
            *value = mask_identifier(value, normalizer(catalog, identifier_type));
        }
    }

    /// Masks the last `columns` columns of members, which are lists of identifier values.
    pub(in crate::service) fn members(self, parts: MemberParts, columns: usize) -> MemberParts {
        let Some(catalog) = self.catalog else {
            return parts;
        };
        let masked = parts.map(move |part| {
            let masked = masked_part(&catalog, part?, columns);
            masked.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
        });
        masked.boxed()
    }
}

fn normalizer(catalog: &Catalog, identifier_type: &str) -> Normalizer {
    let declared = catalog.identifiers.get(identifier_type);
    declared.map_or(Normalizer::None, |declared| declared.normalize)
}

fn masked_part(catalog: &Catalog, part: Bytes, count: usize) -> Result<Bytes, ArrowError> {
    let (schema, mut columns, _) = from_ipc(part)?.into_parts();
    for (column, field) in columns.iter_mut().zip(schema.fields()).rev().take(count) {
        *column = masked_lists(column, normalizer(catalog, field.name()))?;
    }
    to_ipc(&RecordBatch::try_new(schema, columns)?)
}

fn masked_lists(column: &dyn Array, normalizer: Normalizer) -> Result<ArrayRef, ArrowError> {
    let unexpected = || ArrowError::SchemaError("identifiers must be lists of strings".to_owned());
    let lists = column.as_list_opt::<i32>().ok_or_else(unexpected)?;
    let (field, offsets, values, nulls) = lists.clone().into_parts();
    let values = values.as_string_opt::<i32>().ok_or_else(unexpected)?.iter();
    let masked: StringArray = values
        .map(|value| value.map(|value| mask_identifier(value, normalizer)))
        .collect();
    Ok(Arc::new(ListArray::try_new(
        field,
        offsets,
        Arc::new(masked),
        nulls,
    )?))
}
