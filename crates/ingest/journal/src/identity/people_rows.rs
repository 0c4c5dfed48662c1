//! Rows of people as workers send them, for entries that take people apart or together.
//!
//! Reads only: whose each row is, what it came in under, which identifier it tells of.

use std::collections::{BTreeMap, BTreeSet};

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
use tagma_identity::{HashKey, HashedForm, IdentifierHash, RecordIdentifier};

use super::moved_rows::{self, Address, unreadable};
use crate::{Result, write::built_in_rows::IdentifierEvidence};

/// What reading rows comes to.
pub(super) type ArrowResult<T> = std::result::Result<T, ArrowError>;

/// What the catalog says that reading rows of people needs.
pub struct PeopleContext {
    pub(crate) shard_count: u16,
    /// Numbers of identifier types by name.
    pub(crate) types: BTreeMap<String, u16>,
    /// The hashed forms of the types that have any, by name.
    pub(crate) forms: BTreeMap<String, Vec<HashedForm>>,
    pub(crate) key: HashKey,
    /// The tables that are stored children.
    pub(crate) children: BTreeSet<Name>,
}

impl PeopleContext {
    /// That of `catalog`, whose identifiers are hashed with `key`.
    pub fn new(catalog: &Catalog, key: &HashKey) -> Self {
        let types = catalog.identifiers.values();
        let cluster = catalog.cluster.as_ref();
        let forms = catalog.identifiers.values().filter_map(|plain| {
            let forms = HashedForm::all_of(plain, &catalog.identifiers);
            (!forms.is_empty()).then(|| (plain.name.to_string(), forms))
        });
        let tables = catalog.tables_with_trash();
        let children = tables.filter(|table| table.parent_key().is_some());
        Self {
            children: children.map(|table| table.name.clone()).collect(),
            forms: forms.collect(),
            shard_count: cluster.map_or(0, |cluster| cluster.shard_count),
            types: types.map(|t| (t.name.to_string(), t.number)).collect(),
            key: key.clone(),
        }
    }

    /// The digests of a stored value of the type `kind`.
    pub(super) fn digests(&self, kind: &str, value: &str) -> Vec<Digest<'_>> {
        let forms = self.forms.get(kind).into_iter().flatten();
        let digests = forms.filter_map(|form| {
            let (identifier, value) = form.identifier(&self.key, value)?;
            Some(Digest {
                kind: form.name(),
                value,
                identifier,
            })
        });
        digests.collect()
    }

    /// Each plain identifier that `tables` have a row about, with its person and its digests.
    pub(super) fn plain_identifiers(&self, tables: &[Rows<'_>]) -> ArrowResult<Vec<PlainRow>> {
        let mut found = Vec::new();
        let batches = tables.iter().flat_map(|rows| &rows.batches);
        for batch in batches.filter(|one| !self.forms.is_empty() && !one.identifiers.is_empty()) {
            let (kinds, values) = (texts(&batch.rows, "type")?, texts(&batch.rows, "value")?);
            for (row, hash) in batch.identifiers.iter().enumerate() {
                let digests = self.digests(kinds.value(row), values.value(row));
                if let Some(hash) = hash.filter(|_| !digests.is_empty()) {
                    found.push(PlainRow {
                        person: batch.places[row].0,
                        hash,
                        digests: digests.iter().map(|digest| digest.identifier).collect(),
                    });
                }
            }
        }
        Ok(found)
    }
}

/// A digest that was computed from a stored value.
pub(super) struct Digest<'a> {
    pub(super) kind: &'a Name,
    pub(super) value: String,
    pub(super) identifier: RecordIdentifier,
}

impl Digest<'_> {
    /// Its evidence, given that of its plain value.
    pub(super) fn evidence(self, plain: &IdentifierEvidence) -> IdentifierEvidence {
        IdentifierEvidence {
            kind: self.kind.to_string(),
            value: self.value,
            source: plain.source.clone(),
            source_row: plain.source_row,
        }
    }
}

/// A row about a plain identifier that has digests.
pub(super) struct PlainRow {
    pub(super) person: OneId,
    pub(super) hash: IdentifierHash,
    pub(super) digests: Vec<RecordIdentifier>,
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
    /// Whether the table is a child, whose rows are never dropped with a person.
    pub(super) is_child: bool,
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
            is_child: ground.children.contains(table),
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

/// Type and value of an identifier, and what the row that told of it came in under.
pub(super) type Known<'a> = ((&'a str, &'a str), OneId);

/// What the last row about each `wanted` identifier of a person says. `wanted` ascends.
///
/// # Errors
/// `SchemaError` where a column is missing.
pub(super) fn known<'a>(
    tables: &'a [Rows<'_>],
    wanted: &[(OneId, IdentifierHash)],
) -> ArrowResult<Vec<Option<Known<'a>>>> {
    let mut known = vec![None; wanted.len()];
    let about = |rows: &&Rows<'_>| rows.about == Some(About::Identifiers);
    for batch in tables.iter().filter(about).flat_map(|rows| &rows.batches) {
        let (kinds, values) = (texts(&batch.rows, "type")?, texts(&batch.rows, "value")?);
        for (row, (person, origin)) in batch.places.iter().enumerate() {
            if let Some(hash) = batch.identifiers[row]
                && let Ok(place) = wanted.binary_search(&(*person, hash))
            {
                known[place] = Some(((kinds.value(row), values.value(row)), *origin));
            }
        }
    }
    Ok(known)
}
