//! `Records`: the identifiers of a batch of records in one flat array.

use crate::key::IdentifierHash;

/// One identifier of a record: normalised, not blocked, hashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordIdentifier {
    /// Number of its type.
    pub type_number: u16,
    /// Priority of its type, 1 strongest.
    pub priority: u16,
    /// Keyed hash of type and value.
    pub hash: IdentifierHash,
}

impl RecordIdentifier {
    /// Sort key within a record, strongest first: priority, type, hash. It makes the result
    /// independent of the order in which a record lists its identifiers.
    pub(crate) fn rank(&self) -> (u16, u16, IdentifierHash) {
        (self.priority, self.type_number, self.hash)
    }
}

/// Records in the order in which they arrived; reused from batch to batch.
#[derive(Debug, Clone, Default)]
pub struct Records {
    identifiers: Vec<RecordIdentifier>,
    ends: Vec<usize>,
    /// The first record of each run of one producer's records, and the producer's number.
    producers: Vec<(usize, u64)>,
}

impl Records {
    /// No records.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty batch with capacity for this many records and identifiers.
    pub fn with_capacity(records: usize, identifiers: usize) -> Self {
        Self {
            identifiers: Vec::with_capacity(identifiers),
            ends: Vec::with_capacity(records),
            producers: Vec::new(),
        }
    }

    /// Adds a record with these identifiers, possibly none.
    ///
    /// A digest that follows a value of its plain type is that value's digest. Digests without a
    /// plain value must therefore come first.
    pub fn push(&mut self, identifiers: impl IntoIterator<Item = RecordIdentifier>) {
        self.identifiers.extend(identifiers);
        self.ends.push(self.identifiers.len());
    }

    /// Sets the producer of the records that are added from now on.
    pub fn set_producer(&mut self, producer: u64) {
        self.producers.push((self.ends.len(), producer));
    }

    /// The producer of record number `record`; 0 if none was set.
    pub(super) fn producer_of(&self, record: usize) -> u64 {
        let runs = self
            .producers
            .partition_point(|(first, _)| *first <= record);
        self.producers[..runs]
            .last()
            .map_or(0, |(_, producer)| *producer)
    }

    /// Removes all records, and keeps the allocated memory.
    pub fn clear(&mut self) {
        self.identifiers.clear();
        self.ends.clear();
        self.producers.clear();
    }

    /// Number of records.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether there is no record.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Identifiers of all records, one record after the other.
    pub fn identifiers(&self) -> &[RecordIdentifier] {
        &self.identifiers
    }

    /// The range of record number `record` in [`Records::identifiers`].
    pub fn range(&self, record: usize) -> std::ops::Range<usize> {
        let start = record.checked_sub(1).map_or(0, |before| self.ends[before]);
        start..self.ends[record]
    }

    /// The range of each record in [`Records::identifiers`].
    pub(super) fn ranges(&self) -> impl ExactSizeIterator<Item = std::ops::Range<usize>> + '_ {
        let mut start = 0;
        self.ends.iter().map(move |end| {
            let range = start..*end;
            start = *end;
            range
        })
    }
}
