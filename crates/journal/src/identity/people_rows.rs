//! Rows of people as workers send them, for entries that take people apart or together.
//!
//! Reads only: whose each row is, what it came in under, which identifier it tells of.

use std::collections::BTreeMap;

use arrow::{array::RecordBatch, error::ArrowError};
use bytes::Bytes;
use tagma_cells::columns::{Ids, texts};
use tagma_core::{
    OneId,
    catalog::Catalog,
    groups::ADDRESSED_BY_ONEID,
    journal::{IDENTITIES, LEFT_OUT, MERGES},
    schema::{HIDDEN_COLUMNS, Name},
};
use tagma_identity::{HashKey, IdentifierHash};

use super::moved_rows::{self, Address, unreadable};
use crate::Result;

/// What reading rows comes to.
pub(super) type ArrowResult<T> = std::result::Result<T, ArrowError>;

/// What the catalog says that reading rows of people needs.
pub struct PeopleContext {
    pub(crate) shard_count: u16,
    /// Numbers of identifier types by name.
    pub(crate) types: BTreeMap<String, u16>,
    pub(crate) key: HashKey,
}

impl PeopleContext {
    /// That of `catalog`, whose identifiers are hashed with `key`.
    pub fn new(catalog: &Catalog, key: &HashKey) -> Self {
        let types = catalog.identifiers.values();
        let cluster = catalog.cluster.as_ref();
        Self {
            shard_count: cluster.map_or(0, |cluster| cluster.shard_count),
            types: types.map(|t| (t.name.to_string(), t.number)).collect(),
            key: key.clone(),
        }
    }
}

/// Every table's rows, as workers send them.
///
/// # Errors
/// Corrupt where they are not so.
pub(super) fn read_all<'a>(
    tables: &'a [(Name, Bytes)],
    ground: &PeopleContext,
) -> Result<Vec<Rows<'a>>> {
    let read = tables.iter().map(|(name, stream)| {
        let rows = moved_rows::read(stream).and_then(|batches| Rows::of(name, batches, ground));
        rows.map_err(|error| unreadable(name, &error))
    });
    read.collect()
}

/// Rows of one table and schema.
pub(crate) struct Rows<'a> {
    pub(crate) table: &'a Name,
    /// Set for tables about people themselves.
    pub(super) about: Option<About>,
    pub(crate) batches: Vec<Batch>,
}

/// What rows about people tell of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum About {
    Identifiers,
    Merges,
}

/// Rows of one table.
pub(crate) struct Batch {
    pub(crate) rows: RecordBatch,
    /// Whose each row is, and what it came in under.
    pub(crate) places: Vec<Address>,
    /// Of rows about identifiers, those that were left out among them: which one each is about;
    /// `None` for one of an unknown type.
    pub(crate) identifiers: Vec<Option<IdentifierHash>>,
}

impl Batch {
    /// Whether the rows were addressed by OneID. That holds for all rows of a table, or for none.
    pub(super) fn is_addressed_by_oneid(&self) -> bool {
        self.rows.num_rows() > 0 && Ids::of(&self.rows).row(0) == Some(ADDRESSED_BY_ONEID)
    }
}

impl<'a> Rows<'a> {
    /// Rows as workers send them.
    ///
    /// # Errors
    /// `SchemaError` where a column is missing.
    pub(crate) fn of(
        table: &'a Name,
        batches: Vec<RecordBatch>,
        ground: &PeopleContext,
    ) -> ArrowResult<Self> {
        let about = match table.as_str() {
            IDENTITIES => Some(About::Identifiers),
            MERGES => Some(About::Merges),
            _ => None,
        };
        let [oneid, _, _, origin, _] = HIDDEN_COLUMNS;
        let read = |rows: RecordBatch| -> ArrowResult<Batch> {
            let people = moved_rows::people(&rows, oneid)?.into_iter();
            let places = people.zip(moved_rows::people(&rows, origin)?).collect();
            let identifiers = match table.as_str() {
                IDENTITIES | LEFT_OUT => identifiers(&rows, ground)?,
                _ => Vec::new(),
            };
            Ok(Batch {
                rows,
                places,
                identifiers,
            })
        };
        let batches = batches.into_iter().map(read);
        Ok(Self {
            table,
            about,
            batches: batches.collect::<ArrowResult<_>>()?,
        })
    }
}

fn identifiers(
    rows: &RecordBatch,
    ground: &PeopleContext,
) -> ArrowResult<Vec<Option<IdentifierHash>>> {
    let (kinds, values) = (texts(rows, "type")?, texts(rows, "value")?);
    let hash = |row| {
        let number = *ground.types.get(kinds.value(row))?;
        Some(ground.key.hash(number, values.value(row).as_bytes()))
    };
    Ok((0..rows.num_rows()).map(hash).collect())
}

/// Type and value of identifiers, and what the row that told of each came in under.
pub(super) type Known = BTreeMap<(OneId, IdentifierHash), ((String, String), OneId)>;

/// What the rows about identifiers tell of people.
///
/// # Errors
/// `SchemaError` where a column is missing.
pub(crate) fn known(tables: &[Rows<'_>]) -> ArrowResult<Known> {
    let mut known = Known::new();
    let about = |rows: &&Rows<'_>| rows.about == Some(About::Identifiers);
    for batch in tables.iter().filter(about).flat_map(|rows| &rows.batches) {
        let (kinds, values) = (texts(&batch.rows, "type")?, texts(&batch.rows, "value")?);
        for (row, (person, origin)) in batch.places.iter().enumerate() {
            if let Some(hash) = batch.identifiers[row] {
                let name = (kinds.value(row).to_owned(), values.value(row).to_owned());
                known.insert((*person, hash), (name, *origin));
            }
        }
    }
    Ok(known)
}
