//! What is found in the rows of a file: counted where they are judged, so that it costs nothing.

use std::collections::BTreeMap;

use tagma_core::{
    catalog::ProducerId,
    quality::{IdentifierCounts, LoadCounts, Reason},
    schema::Name,
};
use tagma_identity::{Rejection, Resolution};

use super::{identifier_column::IdentifierCell, request::PreparedWrite};

/// Counts of one request, while it is prepared.
#[derive(Debug, Default)]
pub(super) struct Tally {
    rows: u64,
    /// By identifier column.
    columns: Vec<IdentifierCounts>,
    refused: BTreeMap<Reason, u64>,
}

impl Tally {
    /// Of so many identifier columns.
    pub(crate) fn new(columns: usize) -> Self {
        Self {
            columns: vec![IdentifierCounts::default(); columns],
            ..Self::default()
        }
    }

    /// The identifiers of one more row are looked at.
    pub(super) fn look(&mut self) {
        self.rows += 1;
    }

    /// What became of the row's value in an identifier column.
    pub(super) fn count(&mut self, column: usize, cell: IdentifierCell<'_>) {
        let Some(counts) = self.columns.get_mut(column) else {
            return;
        };
        match cell {
            IdentifierCell::Usable(_) => counts.usable += 1,
            IdentifierCell::Blocked(_) => counts.blocked += 1,
            IdentifierCell::Invalid(_) => counts.invalid += 1,
            IdentifierCell::Empty => {}
        }
    }

    /// A row goes to the dead letters.
    pub(super) fn refuse(&mut self, reason: Reason) {
        *self.refused.entry(reason).or_default() += 1;
    }

    /// All of it, its columns being of these types.
    pub(crate) fn of<'n>(self, kinds: impl Iterator<Item = &'n Name>) -> LoadCounts {
        LoadCounts {
            rows: self.rows,
            identifiers: kinds.cloned().zip(self.columns).collect(),
            refused: self.refused,
            ..LoadCounts::default()
        }
    }
}

/// Adds what was found in a write, where it is a file's, and which of its records were rejected.
pub(crate) fn add(
    all: &mut BTreeMap<ProducerId, LoadCounts>,
    write: &PreparedWrite,
    resolutions: &[Resolution],
) {
    let Some(counts) = &write.counts else {
        return;
    };
    let known = all.entry(write.producer).or_default();
    known.add(counts);
    known.bytes += write.bytes as u64;
    for (row, resolution) in resolutions.iter().enumerate() {
        let reason = match resolution {
            Resolution::Rejected(Rejection::NoIdentifier) if write.is_deletion(row) => continue,
            Resolution::Rejected(Rejection::NoIdentifier) if write.table.guests.is_some() => {
                continue;
            }
            Resolution::Rejected(Rejection::NoIdentifier) => Reason::NoIdentifier,
            Resolution::Rejected(Rejection::Quarantined) => Reason::Quarantined,
            Resolution::Created { .. } | Resolution::Existing { .. } => continue,
        };
        *known.refused.entry(reason).or_default() += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::write::fixture;

    #[test]
    fn rows_are_counted_by_what_became_of_their_identifiers() {
        let mut tally = Tally::new(2);
        let usable = fixture::identifier(1, 1);
        for cell in [
            IdentifierCell::Usable(&usable),
            IdentifierCell::Blocked("zeros"),
            IdentifierCell::Invalid("no number"),
            IdentifierCell::Empty,
        ] {
            tally.look();
            tally.count(1, cell);
        }
        tally.refuse(Reason::NoKey);
        let kinds = ["phone", "crm"].map(|kind| Name::new(kind).expect("a name"));
        let counts = tally.of(kinds.iter());
        assert_eq!(counts.rows, 4);
        assert_eq!(
            counts.identifiers[&kinds[0]],
            IdentifierCounts::default(),
            "never given"
        );
        let expected = IdentifierCounts {
            usable: 1,
            blocked: 1,
            invalid: 1,
        };
        assert_eq!(counts.identifiers[&kinds[1]], expected);
        assert_eq!(counts.refused, [(Reason::NoKey, 1)].into());
    }

    #[test]
    fn only_writes_of_files_are_counted_and_their_rejections_with_them() {
        let mut all = BTreeMap::new();
        let rejected = [Resolution::Rejected(Rejection::Quarantined)];
        let mut write = fixture::write(7, 1, 0);
        add(&mut all, &write, &rejected);
        assert!(all.is_empty(), "a stream's");
        write.counts = Some(LoadCounts {
            rows: 3,
            ..LoadCounts::default()
        });
        add(&mut all, &write, &rejected);
        add(&mut all, &write, &[]);
        let expected = LoadCounts {
            rows: 6,
            refused: [(Reason::Quarantined, 1)].into(),
            ..LoadCounts::default()
        };
        assert_eq!(all, [(ProducerId(7), expected)].into());
    }
}
