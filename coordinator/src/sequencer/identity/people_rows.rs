//! Rows of people as workers send them, for entries that take people apart or together.
//!
//! Reads only: whose each row is, what it came in under, which identifier it tells of.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{array::RecordBatch, error::ArrowError};
use bytes::Bytes;
use tagma_core::{
    OneId,
    catalog::Catalog,
    groups::ADDRESSED_BY_ONEID,
    journal::{IDENTITIES, LEFT_OUT, MERGES},
    schema::{HIDDEN_COLUMNS, Name},
};
use tagma_identity::IdentifierHash;
use tagma_sql::columns::{Ids, texts};

use super::moved_rows::{self, Address, unreadable};
use crate::{error::Result, identity::Directory};

/// What reading rows comes to.
pub(super) type ArrowResult<T> = std::result::Result<T, ArrowError>;

/// What the catalog says that reading rows of people needs.
pub(in crate::sequencer) struct PeopleContext {
    pub(in crate::sequencer) shard_count: u16,
    /// Numbers of identifier types by name.
    pub(in crate::sequencer) types: BTreeMap<String, u16>,
    pub(in crate::sequencer) directory: Arc<Directory>,
}

impl PeopleContext {
    pub(in crate::sequencer) fn new(catalog: &Catalog, directory: &Arc<Directory>) -> Self {
        let types = catalog.identifiers.values();
        let cluster = catalog.cluster.as_ref();
        Self {
            shard_count: cluster.map_or(0, |cluster| cluster.shard_count),
            types: types.map(|t| (t.name.to_string(), t.number)).collect(),
            directory: Arc::clone(directory),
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
pub(in crate::sequencer) struct Rows<'a> {
    pub(in crate::sequencer) table: &'a Name,
    /// Set for tables about people themselves.
    pub(super) about: Option<About>,
    pub(in crate::sequencer) batches: Vec<Batch>,
}

/// What rows about people tell of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum About {
    Identifiers,
    Merges,
}

/// Rows of one table.
pub(in crate::sequencer) struct Batch {
    pub(in crate::sequencer) rows: RecordBatch,
    /// Whose each row is, and what it came in under.
    pub(in crate::sequencer) places: Vec<Address>,
    /// Of rows about identifiers, those that were left out among them: which one each is about;
    /// `None` for one of an unknown type.
    pub(in crate::sequencer) identifiers: Vec<Option<IdentifierHash>>,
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
    pub(in crate::sequencer) fn of(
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
        let key = ground.directory.key();
        Some(key.hash(number, values.value(row).as_bytes()))
    };
    Ok((0..rows.num_rows()).map(hash).collect())
}

/// Type and value of identifiers, and what the row that told of each came in under.
pub(super) type Known = BTreeMap<(OneId, IdentifierHash), ((String, String), OneId)>;

/// What the rows about identifiers tell of people.
///
/// # Errors
/// `SchemaError` where a column is missing.
pub(in crate::sequencer) fn known(tables: &[Rows<'_>]) -> ArrowResult<Known> {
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
