//! `Past`: the rows of some people as they arrived.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::OneId;
use tagma_core::id::RowSeq;

use crate::key::IdentifierHash;
use crate::map::{Error, IdentityMap};
use crate::resolve::{RecordIdentifier, Rules};

/// The input for re-resolving a group of people.
#[derive(Debug, Clone, Default)]
pub struct Past {
    /// The existing people of the group, including all with whom their rows could merge them.
    pub people: BTreeSet<OneId>,
    /// Those of them who must not be merged with others, because their group has a separation.
    /// Identifiers that rules dropped from their rows stay dropped.
    pub alone: BTreeSet<OneId>,
    /// Identifiers that the current rules block.
    pub blocked: BTreeSet<IdentifierHash>,
    /// All their rows, in the order of their arrival.
    pub rows: Vec<PastRow>,
    /// The digests of their plain identifiers. A row names these with the plain one, even if it
    /// arrived before the hashed form was declared.
    pub digests: BTreeMap<IdentifierHash, Vec<RecordIdentifier>>,
}

impl Past {
    /// Adds to each row the digests that it does not record. A digest that the row's person lacks
    /// counts as left out, so it is attached only if no other person keeps it.
    pub(super) fn add_digests(&mut self, map: &IdentityMap) -> Result<(), Error> {
        for row in &mut self.rows {
            let plain = row.named().enumerate();
            let plain = Vec::from_iter(plain.map(|(at, one)| (one.hash, at < row.kept.len())));
            let digests = plain.into_iter().flat_map(|(hash, is_kept)| {
                let digests = self.digests.get(&hash).into_iter().flatten();
                digests.map(move |digest| (*digest, is_kept))
            });
            for (digest, is_kept) in digests {
                if row.named().any(|one| one.hash == digest.hash) {
                    continue;
                }
                let owner = map.lookup(digest.hash)?;
                if is_kept && owner.is_some_and(|one| map.forest().root(one.oneid) == row.person) {
                    row.kept.push(digest);
                } else {
                    row.left_out.push(digest);
                }
            }
        }
        Ok(())
    }

    /// `hashes` with all other forms of their values.
    pub(super) fn with_forms(&self, hashes: &BTreeSet<IdentifierHash>) -> BTreeSet<IdentifierHash> {
        let mut all = hashes.clone();
        for (plain, digests) in &self.digests {
            let forms = || digests.iter().map(|digest| digest.hash).chain([*plain]);
            if forms().any(|hash| hashes.contains(&hash)) {
                all.extend(forms());
            }
        }
        all
    }

    /// Identifiers of a row in the order that [`crate::Records::push`] requires.
    pub(super) fn in_record_order(
        &self,
        named: &[RecordIdentifier],
        rules: &Rules,
    ) -> Vec<RecordIdentifier> {
        let mut record = Vec::with_capacity(named.len());
        for plain in named
            .iter()
            .filter(|one| !rules.is_hashed_form(one.type_number))
        {
            let digests = self.digests.get(&plain.hash).into_iter().flatten();
            record.push(*plain);
            record.extend(digests.filter(|digest| named.contains(digest)));
        }
        let alone = named.iter().filter(|one| !record.contains(one));
        alone.chain(&record).copied().collect()
    }
}

/// A stored row with the identifiers that it arrived with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastRow {
    /// Its unique position in the order of arrival.
    pub seq: RowSeq,
    /// Its current person.
    pub person: OneId,
    /// Its origin: the OneID to which its strongest known identifier was attached, or that it
    /// created.
    pub origin: OneId,
    /// The identifiers that resolution used, with their current priorities.
    pub kept: Vec<RecordIdentifier>,
    /// The identifiers that limits, uniqueness or blocked values dropped.
    pub left_out: Vec<RecordIdentifier>,
}

impl PastRow {
    /// All its identifiers, kept or dropped.
    pub(super) fn named(&self) -> impl Iterator<Item = &RecordIdentifier> {
        self.kept.iter().chain(&self.left_out)
    }
}
