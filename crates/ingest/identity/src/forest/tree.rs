//! `Forest`: all merges, including undone ones, in persistent maps, so that a clone is O(1).

mod erase;

use imbl::{OrdMap, OrdSet};
use tagma_core::{LogIndex, OneId};

use super::edge::EDGE_BYTES;
use super::people_set::PeopleSet;
use super::{Edge, ErasedPeople, Error, Evidence, ForestChange, Sharing};
use crate::codec::Reader;
use crate::key::IdentifierHash;

/// Bytes of a separation: loser i64 LE, survivor i64 LE.
const SEPARATION_BYTES: usize = 16;

/// Bytes of an identifier in quarantine.
const HASH_BYTES: usize = 16;

/// The merges between OneIDs with their history, and the state of separations, quarantines, sharing
/// limits and erasures.
///
/// A loser has at most one edge that is not cut; edges of one loser do not overlap in time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forest {
    edges: OrdMap<(OneId, LogIndex), Edge>,
    /// Loser → survivor of edges that are not cut. Used to find the root for every identifier.
    survivors: OrdMap<OneId, OneId>,
    /// (survivor, loser) of edges that are not cut. Used to list a person's aliases.
    children: OrdSet<(OneId, OneId)>,
    /// (survivor, loser) of edges that are cut, that is, of undone merges.
    cuts: OrdSet<(OneId, OneId)>,
    /// The keys of `survivors`, as a bitmap.
    losers: PeopleSet,
    /// The survivors in `children`, as a bitmap.
    parents: PeopleSet,
    /// (loser, survivor) of undone merges that rules must not decide again.
    separations: OrdSet<(OneId, OneId)>,
    quarantined: OrdSet<IdentifierHash>,
    sharing: Sharing,
    erased: ErasedPeople,
}

impl Forest {
    /// An empty forest.
    pub fn new() -> Self {
        Self::default()
    }

    /// Number of merges, undone ones included.
    pub fn len(&self) -> usize {
        self.edges.len()
    }

    /// Number of people who are merged into another one now.
    pub fn merged(&self) -> usize {
        self.children.len()
    }

    /// Whether the forest has no edges.
    pub fn is_empty(&self) -> bool {
        self.edges.is_empty()
    }

    /// The person that `person` resolves to now: the end of its chain of decided merges.
    pub fn root(&self, person: OneId) -> OneId {
        let mut root = person;
        // A chain is no longer than the number of edges. The bound rules out an endless loop.
        for _ in 0..self.survivors.len() {
            let up = self.losers.contains(root);
            match up.then(|| self.survivors.get(&root)).flatten() {
                Some(survivor) => root = *survivor,
                None => break,
            }
        }
        root
    }

    /// The root of `person` at `index` by decided merges: the person who got its new rows.
    pub fn root_at(&self, person: OneId, index: LogIndex) -> OneId {
        self.climb(person, |edge| edge.holds_at(index))
    }

    /// The root of `person` at `index` by landed merges: the person who had its existing rows.
    pub fn alias_at(&self, person: OneId, index: LogIndex) -> OneId {
        self.climb(person, |edge| edge.is_alias_at(index))
    }

    /// `person` and all OneIDs that are merged into it now, directly or not, breadth first. The
    /// children of each are in OneID order.
    pub fn subtree(&self, person: OneId) -> Vec<OneId> {
        let mut people = vec![person];
        let mut next = 0;
        while let Some(&parent) = people.get(next) {
            next += 1;
            if self.parents.contains(parent) {
                people.extend(self.children_of(parent));
            }
        }
        people
    }

    /// Every alias at `index` with the person it resolved to, in the order of the aliases.
    pub fn aliases_at(&self, index: LogIndex) -> impl Iterator<Item = (OneId, OneId)> + '_ {
        let edges = self.edges.values();
        let landed = edges.filter(move |edge| edge.is_alias_at(index));
        landed.map(move |edge| (edge.loser, self.alias_at(edge.survivor, index)))
    }

    /// The newest merge of `loser`, unless it has been undone.
    pub fn open_edge(&self, loser: OneId) -> Option<Edge> {
        let newest = self.edges_of(loser).next_back().copied();
        newest.filter(|edge| edge.cut.is_none())
    }

    /// (loser, survivor) of every separation.
    pub fn separations(&self) -> impl ExactSizeIterator<Item = (OneId, OneId)> + '_ {
        self.separations.iter().copied()
    }

    /// The quarantined identifiers, in hash order.
    pub fn quarantined(&self) -> impl ExactSizeIterator<Item = IdentifierHash> + '_ {
        self.quarantined.iter().copied()
    }

    /// Whether any identifier is quarantined.
    pub fn has_quarantined(&self) -> bool {
        !self.quarantined.is_empty()
    }

    /// Whether an identifier is quarantined.
    pub fn is_quarantined(&self, identifier: IdentifierHash) -> bool {
        self.quarantined.contains(&identifier)
    }

    /// The state of sharing limits.
    pub fn sharing(&self) -> &Sharing {
        &self.sharing
    }

    /// Erased OneIDs and suppressed identifiers. An erased OneID has no merges.
    #[inline]
    pub fn erased(&self) -> &ErasedPeople {
        &self.erased
    }

    /// All merges of `loser`, oldest first.
    pub fn edges_of(&self, loser: OneId) -> impl DoubleEndedIterator<Item = &Edge> {
        let all = (loser, LogIndex::ZERO)..=(loser, LogIndex(u64::MAX));
        self.edges.range(all).map(|(_, edge)| edge)
    }

    /// Applies one change at `index`.
    ///
    /// # Errors
    /// [`Error`] if the change does not fit the current state. The forest is then unchanged.
    pub fn apply(&mut self, change: ForestChange, index: LogIndex) -> Result<(), Error> {
        match change {
            ForestChange::Decided {
                loser,
                survivor,
                evidence,
            } => self.decide(loser, survivor, evidence, index),
            ForestChange::Landed { loser } => self.land(loser, index),
            ForestChange::Cut { loser } => self.cut(loser, index),
            ForestChange::Separated { loser, survivor } => self.separate(loser, survivor),
            ForestChange::Lifted { loser, survivor } => {
                let lifted = self.separations.remove(&(loser, survivor)).is_some();
                lifted
                    .then_some(())
                    .ok_or(Error::NotSeparated { loser, survivor })
            }
            ForestChange::Quarantined { identifier } => {
                let known = self.quarantined.insert(identifier).is_some();
                (!known).then_some(()).ok_or(Error::Quarantine(identifier))
            }
            ForestChange::Released { identifier } => {
                let known = self.quarantined.remove(&identifier).is_some();
                self.sharing.remove(identifier);
                known.then_some(()).ok_or(Error::Quarantine(identifier))
            }
            ForestChange::Linked {
                identifier,
                stronger_type,
                count,
            } => {
                self.sharing.set_links(identifier, stronger_type, count);
                Ok(())
            }
            ForestChange::Shared(value) => {
                let identifier = value.identifier;
                self.apply(ForestChange::Quarantined { identifier }, index)?;
                self.sharing.add(value, index);
                Ok(())
            }
            ForestChange::Erased { person } => {
                self.erase(person);
                Ok(())
            }
            ForestChange::IdentifierErased {
                identifier,
                suppression,
            } => {
                self.erase_identifier(identifier, suppression, index);
                Ok(())
            }
            ForestChange::SuppressionLifted { identifier } => {
                self.erased.lift_suppression(identifier);
                Ok(())
            }
            ForestChange::FormerHolder { person, until } => {
                self.erased.set_former_holder(person, until, index);
                Ok(())
            }
        }
    }

    /// Encodes three lists, each after its length (u64): edges by loser and age, separations, and
    /// quarantined identifiers. [`Forest::sharing`] and [`Forest::erased`] are encoded separately.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(24 + self.edges.len() * EDGE_BYTES);
        bytes.extend_from_slice(&(self.edges.len() as u64).to_le_bytes());
        for edge in self.edges.values() {
            bytes.extend_from_slice(&edge.to_bytes());
        }
        bytes.extend_from_slice(&(self.separations.len() as u64).to_le_bytes());
        for (loser, survivor) in &self.separations {
            bytes.extend_from_slice(&loser.get().to_le_bytes());
            bytes.extend_from_slice(&survivor.get().to_le_bytes());
        }
        bytes.extend_from_slice(&(self.quarantined.len() as u64).to_le_bytes());
        for identifier in &self.quarantined {
            bytes.extend_from_slice(&identifier.0);
        }
        bytes
    }

    /// The inverse of [`Forest::encode`], for any bytes.
    ///
    /// # Errors
    /// [`Error::Damaged`] where the bytes are not an encoded forest.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let mut reader = Reader::new(bytes);
        let forest = Self::read(&mut reader)?;
        match reader.remaining() {
            0 => Ok(forest),
            _ => Err(Error::Damaged("trailing bytes")),
        }
    }

    /// As [`Forest::decode`], but reads from `reader` and leaves any further bytes.
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Error> {
        let mut forest = Self::new();
        let mut last: Option<Edge> = None;
        for bytes in records::<EDGE_BYTES>(reader)? {
            let edge = Edge::from_bytes(bytes).ok_or(Error::Damaged("invalid edge"))?;
            if !last.is_none_or(|last| follows(&last, &edge)) {
                return Err(Error::Damaged("edges out of order"));
            }
            last = Some(edge);
            forest.insert(edge);
        }
        if forest.has_circle() {
            return Err(Error::Damaged("the edges form a cycle"));
        }
        for bytes in records::<SEPARATION_BYTES>(reader)? {
            let pair = separation(bytes).ok_or(Error::Damaged("invalid separation"))?;
            if forest
                .separations
                .get_max()
                .is_some_and(|last| *last >= pair)
            {
                return Err(Error::Damaged("separations out of order"));
            }
            forest.separations.insert(pair);
        }
        for bytes in records::<HASH_BYTES>(reader)? {
            let identifier = IdentifierHash(*bytes);
            if forest
                .quarantined
                .get_max()
                .is_some_and(|last| *last >= identifier)
            {
                return Err(Error::Damaged("identifiers out of order"));
            }
            forest.quarantined.insert(identifier);
        }
        Ok(forest)
    }

    /// Reads the state of sharing limits and of erasures from all that `reader` has left.
    pub(crate) fn read_rest(&mut self, reader: &mut Reader<'_>) -> Result<(), Error> {
        self.sharing = Sharing::read(reader)?;
        self.erased = ErasedPeople::read(reader)?;
        Ok(())
    }

    fn children_of(&self, parent: OneId) -> impl Iterator<Item = OneId> + '_ {
        paired_with(&self.children, parent)
    }

    fn climb(&self, person: OneId, holds: impl Fn(&Edge) -> bool) -> OneId {
        if self.edges.is_empty() {
            return person;
        }
        let mut root = person;
        // Bounded, as in `root`, to rule out an endless loop.
        for _ in 0..=self.edges.len() {
            match self.edges_of(root).rev().find(|edge| holds(edge)) {
                Some(edge) => root = edge.survivor,
                None => break,
            }
        }
        root
    }

    fn insert(&mut self, edge: Edge) {
        self.edges.insert((edge.loser, edge.decided), edge);
        if edge.cut.is_none() {
            self.survivors.insert(edge.loser, edge.survivor);
            self.children.insert((edge.survivor, edge.loser));
            self.losers.insert(edge.loser);
            self.parents.insert(edge.survivor);
        } else {
            self.cuts.insert((edge.survivor, edge.loser));
            self.survivors.remove(&edge.loser);
            self.children.remove(&(edge.survivor, edge.loser));
            self.losers.remove(edge.loser);
            if self.children_of(edge.survivor).next().is_none() {
                self.parents.remove(edge.survivor);
            }
        }
    }

    fn separate(&mut self, loser: OneId, survivor: OneId) -> Result<(), Error> {
        let known = self.separations.contains(&(survivor, loser));
        if known || loser == survivor || self.separations.insert((loser, survivor)).is_some() {
            return Err(Error::AlreadySeparated { loser, survivor });
        }
        Ok(())
    }

    fn decide(
        &mut self,
        loser: OneId,
        survivor: OneId,
        evidence: Evidence,
        index: LogIndex,
    ) -> Result<(), Error> {
        let mut both = [loser, survivor].into_iter();
        if let Some(erased) = both.find(|person| self.erased.contains(*person)) {
            return Err(Error::Erased(erased));
        }
        if let Some(last) = self.edges_of(loser).next_back() {
            if last.cut.is_none() {
                return Err(Error::AlreadyMerged(loser));
            }
            in_order(last, index)?;
            if last.decided == index {
                let newest = last.newest();
                return Err(Error::OutOfOrder { index, newest });
            }
        }
        if self.root(survivor) == loser {
            return Err(Error::Circle { loser, survivor });
        }
        self.insert(Edge {
            loser,
            survivor,
            decided: index,
            landed: None,
            cut: None,
            evidence,
        });
        Ok(())
    }

    fn land(&mut self, loser: OneId, index: LogIndex) -> Result<(), Error> {
        let edge = self.open_edge(loser).ok_or(Error::NotMerged(loser))?;
        if edge.landed.is_some() {
            return Err(Error::AlreadyLanded(loser));
        }
        in_order(&edge, index)?;
        // Landing does not affect `survivors` or `children`.
        let landed = Some(index);
        self.edges
            .insert((loser, edge.decided), Edge { landed, ..edge });
        Ok(())
    }

    fn cut(&mut self, loser: OneId, index: LogIndex) -> Result<(), Error> {
        let edge = self.open_edge(loser).ok_or(Error::NotMerged(loser))?;
        in_order(&edge, index)?;
        self.insert(Edge {
            cut: Some(index),
            ..edge
        });
        Ok(())
    }

    fn has_circle(&self) -> bool {
        self.edges.values().any(|edge| {
            let end = self.root(edge.loser);
            self.open_edge(end).is_some()
        })
    }
}

/// The losers that `pairs` of (survivor, loser) have for one survivor, ascending.
fn paired_with(pairs: &OrdSet<(OneId, OneId)>, survivor: OneId) -> impl Iterator<Item = OneId> {
    let from = (survivor, OneId::from_i64(1 << 32).unwrap_or(survivor));
    pairs
        .range(from..)
        .take_while(move |(other, _)| *other == survivor)
        .map(|(_, loser)| *loser)
}

fn in_order(edge: &Edge, index: LogIndex) -> Result<(), Error> {
    let newest = edge.newest();
    if index < newest {
        return Err(Error::OutOfOrder { index, newest });
    }
    Ok(())
}

/// Reads a count (u64), then that many records of `N` bytes.
fn records<'a, const N: usize>(reader: &mut Reader<'a>) -> Result<&'a [[u8; N]], Error> {
    let short = |_| Error::Damaged("unexpected end of data");
    let count = usize::try_from(reader.u64().map_err(short)?).ok();
    let length = count.and_then(|count| count.checked_mul(N));
    let length = length.ok_or(Error::Damaged("record count out of range"))?;
    let (records, _) = reader.bytes(length).map_err(short)?.as_chunks::<N>();
    Ok(records)
}

fn separation(bytes: &[u8; SEPARATION_BYTES]) -> Option<(OneId, OneId)> {
    let mut reader = Reader::new(bytes);
    let loser = OneId::from_i64(reader.i64().ok()?)?;
    let survivor = OneId::from_i64(reader.i64().ok()?)?;
    (loser != survivor).then_some((loser, survivor))
}

/// Whether `next` may follow `last` in an encoded forest.
fn follows(last: &Edge, next: &Edge) -> bool {
    if last.loser != next.loser {
        return last.loser < next.loser;
    }
    let apart = last.cut.is_some_and(|cut| cut <= next.decided);
    apart && last.decided < next.decided
}

#[cfg(test)]
mod tests;
