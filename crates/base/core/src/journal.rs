//! The format of one shard's section in a journal object.
//!
//! | bytes | meaning |
//! | --- | --- |
//! | 0..4 | length of the header, u32 LE |
//! | 4..4+h | header: [`ShardHeader`] by [`crate::catalog::codec`] |
//! | rest | the tables' Arrow IPC streams, in the header's order, new rows first, without gaps |
//!
//! The outer frame checks the section's checksum. Besides their own columns, new rows have `oneid`
//! Int64, `_row` Int64 (the row in the entry, which with the log index becomes `_seq`), `_origin`
//! Int64 and, if they belong to people, `_ids` Binary ([`crate::groups::marks_of`]). Rows that move
//! in keep their `_seq`, which replaces `_row`. From feature level 6, the columns of a large stream
//! may be packed (`crates/base/cells/src/packed.rs`).

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::{
    catalog::{CreatedPeople, ProducerId, codec},
    error::ErrorKind,
    id::{OneId, Ordinal},
    row_changes::{RowChange, RowSet},
    schema::Name,
};

/// Name of the built-in table of identifier values: `oneid, type, value, source, source_row`.
/// Segments cannot read it. A row without `source_row` says that an operator has unbound the
/// identifier: earlier rows of it no longer count.
pub const IDENTITIES: &str = "identities";

/// Name of the built-in table of merges, on the survivor's side:
/// `oneid, loser, survivor, type, value, source, source_row`. An operator's merges have no
/// `source_row`, and empty strings.
pub const MERGES: &str = "merges";

/// Name of the built-in table of rejected rows:
/// `oneid` = 0, `table_name, source, source_row, reason, original`.
pub const DEAD_LETTERS: &str = "dead_letters";

/// Name of the built-in table of identifiers that their type's rules excluded from rows: `oneid,
/// type, value, source, source_row`. Each has the `_seq`, `_origin` and `_ids` of its row and moves
/// with that row, since changed rules may accept it later. Segments cannot read it.
pub const LEFT_OUT: &str = "left_out_identifiers";

/// All tables that every cluster has.
pub const BUILT_IN: [&str; 4] = [IDENTITIES, LEFT_OUT, MERGES, DEAD_LETTERS];

/// Whether a table records identity itself. Undoing a load does not remove its rows; they are
/// repaired person by person.
pub fn is_about_people(table: &str) -> bool {
    [IDENTITIES, MERGES].contains(&table)
}

/// Directory of a shard's section.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardHeader {
    /// People that the entry creates in the shard.
    pub created: Option<CreatedPeople>,
    /// (table, bytes of its stream).
    pub tables: Vec<(Name, u64)>,
    /// The people who are removed or restored, and the rows that move away.
    #[serde(default)]
    pub people: PeopleMoves,
    /// (table, bytes of its stream) of rows that move in.
    #[serde(default)]
    pub moved: Vec<(Name, u64)>,
    /// The rows of an undone load, which are hidden from this entry on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retracted: Option<Retraction>,
    /// Dead letters that were replayed, which this entry removes. Half-open ranges of `_seq`,
    /// ascending and disjoint.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reread: Vec<(i64, i64)>,
    /// A step in the deletion or restoration of a table.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion: Option<DeletionStep>,
    /// Rows that are deleted, replaced, expired, or outranked under a table-wide key. The list is
    /// the same in every section of the entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub row_changes: Vec<RowChange>,
    /// People and rows that an erasure removes. They are hidden at every index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erased: Option<ErasedData>,
}

/// What an erasure removes. Shards hide it at every index, until a purge deletes it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasedData {
    /// OneIDs, including aliases. Those of other shards only hide the rows of [`MERGES`] that name
    /// them as the loser, which an unmerge leaves with the survivor.
    #[serde(default, skip_serializing_if = "RowSet::is_empty")]
    pub people: RowSet,
    /// The `_seq` of dead letters and of single table rows, on any shard. It does not apply to the
    /// tables about people ([`is_about_people`]).
    #[serde(default, skip_serializing_if = "RowSet::is_empty")]
    pub rows: RowSet,
}

/// A step in which shards delete or restore a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeletionStep {
    /// Its rows and dead letters no longer count. The rows stay stored for the identity repair.
    Hide(Name),
    /// Its rows are removed. Later rows under this name belong to a new table.
    Drop(Name),
    /// Its rows move to the trash, or back. Later rows under the old name belong to a new table.
    Move {
        /// The old name.
        from: Name,
        /// The new name.
        to: Name,
        /// The table's generation under the new name.
        generation: crate::id::LogIndex,
    },
}

/// The rows of an undone load, on all shards. It covers every table except [`IDENTITIES`] and
/// [`MERGES`], which are repaired person by person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retraction {
    /// The load.
    pub load: ProducerId,
    /// Half-open ranges of `_seq`, ascending and disjoint.
    pub rows: Vec<(i64, i64)>,
}

/// A journal entry's changes to a shard's people, other than creating them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleMoves {
    /// People created and merged away by this same entry. They are never alive, and no rows move.
    #[serde(default)]
    pub absorbed: Vec<Ordinal>,
    /// The people whose rows move away in this entry.
    #[serde(default)]
    pub left: Vec<Departure>,
    /// People who are alive again from this entry on, without their former rows.
    #[serde(default)]
    pub revived: Vec<Ordinal>,
}

/// The rows that move away from one person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departure {
    /// The person.
    pub ordinal: Ordinal,
    /// Only the rows that arrived under these OneIDs; `None`: under any.
    pub origins: Option<Vec<OneId>>,
    /// Only the rows that arrived before this `_seq`; `None`: no limit.
    #[serde(default)]
    pub below: Option<i64>,
}

impl Departure {
    /// Moves all rows of a person, who then no longer exists.
    pub fn of_all(ordinal: Ordinal) -> Self {
        Self {
            ordinal,
            origins: None,
            below: None,
        }
    }

    /// Whether all rows move, so that the person no longer exists.
    pub fn is_whole(&self) -> bool {
        self.origins.is_none() && self.below.is_none()
    }
}

/// The input from which one shard's journal section is encoded.
#[derive(Debug, Clone, Default)]
pub struct SectionParts {
    /// People that the entry creates in the shard.
    pub created: Option<CreatedPeople>,
    /// The people who are removed or restored, and the rows that move away.
    pub people: PeopleMoves,
    /// (table, Arrow IPC stream) of new rows.
    pub tables: Vec<(Name, Vec<u8>)>,
    /// (table, Arrow IPC stream) of rows that move in.
    pub moved: Vec<(Name, Vec<u8>)>,
    /// The rows of an undone load, which are hidden from this entry on.
    pub retracted: Option<Retraction>,
    /// Dead letters that were replayed: [`ShardHeader::reread`].
    pub reread: Vec<(i64, i64)>,
    /// A step in the deletion or restoration of a table.
    pub deletion: Option<DeletionStep>,
    /// See [`ShardHeader::row_changes`].
    pub row_changes: Vec<RowChange>,
    /// See [`ShardHeader::erased`].
    pub erased: Option<ErasedData>,
}

/// A decoded section: the header and one stream per table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardSection<'a> {
    /// People that the entry creates in the shard.
    pub created: Option<CreatedPeople>,
    /// The people who are removed or restored, and the rows that move away.
    pub people: PeopleMoves,
    /// (table, Arrow IPC stream) of new rows.
    pub tables: Vec<(Name, &'a [u8])>,
    /// (table, Arrow IPC stream) of rows that move in.
    pub moved: Vec<(Name, &'a [u8])>,
    /// The rows of an undone load, which are hidden from this entry on.
    pub retracted: Option<Retraction>,
    /// Dead letters that were replayed: [`ShardHeader::reread`].
    pub reread: Vec<(i64, i64)>,
    /// A step in the deletion or restoration of a table.
    pub deletion: Option<DeletionStep>,
    /// See [`ShardHeader::row_changes`].
    pub row_changes: Vec<RowChange>,
    /// See [`ShardHeader::erased`].
    pub erased: Option<ErasedData>,
}

impl ShardSection<'_> {
    /// The part of the section that applies to every shard, even one without people.
    pub fn shared(self, is_reference: &dyn Fn(&Name) -> bool) -> SectionParts {
        let reference_rows = |tables: Vec<(Name, &[u8])>| {
            let kept = tables.into_iter().filter(|(name, _)| is_reference(name));
            Vec::from_iter(kept.map(|(name, stream)| (name, stream.to_vec())))
        };
        SectionParts {
            created: None,
            people: PeopleMoves::default(),
            tables: reference_rows(self.tables),
            moved: reference_rows(self.moved),
            retracted: self.retracted,
            reread: Vec::new(),
            deletion: self.deletion,
            row_changes: self.row_changes,
            erased: self.erased,
        }
    }
}

/// An error in decoding a section.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Lengths do not add up.
    #[error("a journal section of {length} bytes is truncated: its {part} is incomplete")]
    Short {
        /// The section's total size in bytes.
        length: usize,
        /// The part that could not be read.
        part: &'static str,
    },
    /// The header cannot be decoded.
    #[error("cannot read the header of a journal section")]
    Header {
        /// The decoder's error.
        #[from]
        source: codec::Error,
    },
}

impl Error {
    /// Corrupt, or Incompatible for a newer format.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Short { .. } => ErrorKind::Corrupt,
            Self::Header { source } => source.kind(),
        }
    }
}

/// Encodes a section.
pub fn encode_section(parts: &SectionParts) -> Vec<u8> {
    section_pieces(parts).concat()
}

/// The bytes of [`encode_section`] as consecutive pieces, which avoids copying the rows.
pub fn section_pieces(parts: &SectionParts) -> Vec<Cow<'_, [u8]>> {
    let directory = |tables: &[(Name, Vec<u8>)]| {
        let sizes = tables.iter();
        sizes
            .map(|(name, stream)| (name.clone(), stream.len() as u64))
            .collect()
    };
    let header = codec::encode(&ShardHeader {
        created: parts.created,
        tables: directory(&parts.tables),
        people: parts.people.clone(),
        moved: directory(&parts.moved),
        retracted: parts.retracted.clone(),
        reread: parts.reread.clone(),
        deletion: parts.deletion.clone(),
        row_changes: parts.row_changes.clone(),
        erased: parts.erased.clone(),
    });
    let length = (header.len() as u32).to_le_bytes().to_vec();
    let streams = parts.tables.iter().chain(&parts.moved);
    let streams = streams.map(|(_, stream)| Cow::from(stream));
    [length.into(), header.into()]
        .into_iter()
        .chain(streams)
        .collect()
}

/// Reads a section in place.
///
/// # Errors
/// If the bytes are not what [`encode_section`] writes, or the header has a newer format.
pub fn decode_section(bytes: &[u8]) -> Result<ShardSection<'_>, Error> {
    let short = |part| Error::Short {
        length: bytes.len(),
        part,
    };
    let (length, rest) = bytes.split_first_chunk::<4>().ok_or(short("length"))?;
    let length = u32::from_le_bytes(*length) as usize;
    let header = rest.get(..length).ok_or(short("header"))?;
    let header: ShardHeader = codec::decode(header, "journal section header")?;
    let mut rest = &rest[length..];
    let mut take = |directory: Vec<(Name, u64)>| {
        let mut tables = Vec::with_capacity(directory.len());
        for (name, length) in directory {
            let length = usize::try_from(length).map_err(|_| short("table"))?;
            let stream = rest.get(..length).ok_or(short("table"))?;
            rest = &rest[length..];
            tables.push((name, stream));
        }
        Ok::<_, Error>(tables)
    };
    let (tables, moved) = (take(header.tables)?, take(header.moved)?);
    if !rest.is_empty() {
        return Err(short("end"));
    }
    Ok(ShardSection {
        created: header.created,
        people: header.people,
        tables,
        moved,
        retracted: header.retracted,
        reread: header.reread,
        deletion: header.deletion,
        row_changes: header.row_changes,
        erased: header.erased,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::ShardId;

    #[test]
    fn sections_round_trip_and_damage_is_an_error_or_harmless() {
        let created = ShardId::new(3).map(|shard| CreatedPeople {
            shard,
            first: 7,
            count: 2,
        });
        let name = |n| Name::new(n).expect("a name");
        let people = PeopleMoves {
            absorbed: vec![8],
            left: vec![Departure::of_all(1)],
            revived: vec![2],
        };
        let retracted = Some(Retraction {
            load: ProducerId(4),
            rows: vec![(1, 5), (7, 9)],
        });
        let row_changes = vec![RowChange {
            outranked: RowSet::of(&[1, 2, 1 << 30]),
            ..RowChange::new(name("x"))
        }];
        let erased = Some(ErasedData {
            people: RowSet::of(&[(3 << 32) + 1]),
            rows: RowSet::of(&[1 << 30]),
        });
        let bytes = encode_section(&SectionParts {
            erased: erased.clone(),
            row_changes: row_changes.clone(),
            retracted: retracted.clone(),
            reread: vec![(3, 4)],
            deletion: Some(DeletionStep::Hide(name("x"))),
            created,
            people: people.clone(),
            tables: vec![(name("events"), vec![1, 2, 3]), (name("x"), vec![])],
            moved: vec![(name("events"), vec![4])],
        });
        let section = decode_section(&bytes).expect("just encoded");
        assert_eq!((section.created, &section.people), (created, &people));
        assert_eq!(section.retracted, retracted);
        assert_eq!(section.reread, [(3, 4)]);
        assert_eq!(section.erased, erased);
        assert_eq!(section.row_changes, row_changes);
        assert_eq!(section.deletion, Some(DeletionStep::Hide(name("x"))));
        assert_eq!(section.tables[0].1, [1, 2, 3]);
        assert_eq!(section.moved[0].1, [4]);
        for cut in 0..bytes.len() {
            assert!(decode_section(&bytes[..cut]).is_err(), "cut at {cut}");
        }
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let _ = decode_section(&damaged);
        }
    }
}
