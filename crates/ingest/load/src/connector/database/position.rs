//! The state that a database connector commits with its rows, and the warnings that follow from it.

use serde::{Deserialize, Serialize};
use tagma_client::thousands;
use tagma_core::{Message, catalog::Catalog, message, schema::Name};

use super::DatabaseSource;
use crate::connector::Totals;

/// The position of the producer, as JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Position {
    /// The last cursor value of the last complete page.
    pub(super) after: Option<String>,
    /// The number and digest of the next page's committed writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) partial: Option<(u64, String)>,
    /// The overlap has only greater cursor values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) floor: Option<String>,
    /// The [digest](DatabaseSource::digest) of the source that `after` refers to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) source: Option<String>,
    /// An events table kept its position when the source changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) source_changed: bool,
    /// The overlap had rows that an events table lacks, and that could not be loaded safely.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_unmatched: bool,
    /// A comparison has written some of its changes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_comparing: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) comparison: Option<Comparison>,
    /// When the wait for the first default comparison began, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) first_run: Option<i64>,
    /// Short digests of the table's columns that the query lacks. `None`: unknown, or too many.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) lacks: Option<String>,
    /// The default of `null_clears`, which is chosen in the first run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) clears: bool,
}

/// The differences that the last complete comparison has left.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Comparison {
    /// When it started, in microseconds since the Unix epoch.
    pub(super) started: i64,
    /// The number of rows that the table had.
    pub(super) rows: u64,
    /// Deletions that wait for a confirmation.
    pub(super) held: u64,
    /// Whether they are held because the table has rows of other writers.
    pub(super) is_shared: bool,
    /// Whether they are held because nothing has asked for deletions.
    pub(super) is_unrequested: bool,
    /// Rows of the source that the table rejects.
    pub(super) invalid: u64,
    /// People who keep a value that is NULL in the source.
    pub(super) uncleared: u64,
    /// Rows whose person has no identifier by which to delete them.
    pub(super) undeletable: u64,
}

impl Position {
    fn warnings(&self, name: &Name, is_events: bool) -> Vec<Message> {
        let mut warnings = Vec::new();
        let compare = format!("`tagma connector run {name} --compare");
        let remedy = if is_events {
            format!(
                "convert the table to kind keyed and run {compare}`, or accept the table as it is \
                 with `tagma connector reset {name} --position '{}'`",
                self.after.as_deref().unwrap_or_default()
            )
        } else {
            format!("run {compare}`")
        };
        if self.source_changed {
            warnings.push(message!(
                "source_changed",
                "the query or the database has changed, and earlier rows were not read again \
                 because an events table would have them twice: {remedy}",
                remedy
            ));
        }
        if self.has_unmatched {
            warnings.push(message!(
                "unmatched_rows",
                "some rows have changed without a new cursor value or were committed late, and \
                 were not loaded because an events table might have them twice: {remedy}",
                remedy
            ));
        }
        if let Some(last) = &self.comparison {
            warnings.extend(Self::findings(last, &compare));
        }
        warnings
    }

    /// The warnings about the `last` comparison; `compare` starts the command that repeats it.
    fn findings(last: &Comparison, compare: &str) -> Vec<Message> {
        let mut warnings = Vec::new();
        let held = if last.is_shared {
            message!(
                "held_shared_table",
                "rows that the source lacks were not deleted, because the table also has rows of \
                 other writers: set `missing` to `keep` or `delete`"
            )
        } else if last.is_unrequested {
            message!(
                "held_by_default",
                "rows that the source lacks still count: set `missing` to `delete` if they were \
                 deleted, or to `keep` if the source only archives or filters them"
            )
        } else {
            message!(
                "held_unusual_share",
                "rows that the source lacks were not deleted, because that is an unusual share of \
                 the table's {rows} rows: check the query, and confirm with {compare} \
                 --allow-deletions`",
                rows = thousands(last.rows),
                compare
            )
        };
        let invalid = message!(
            "compared_invalid",
            "rows of the source are not in the table, because they have an invalid value, an empty \
             key or no usable identifier"
        );
        let uncleared = message!(
            "compared_uncleared",
            "people keep a value that is NULL in the source: set `null_clears: true` to clear such \
             values"
        );
        let undeletable = message!(
            "compared_undeletable",
            "rows that the source lacks were not deleted, because their people have no usable \
             identifier of the table's types"
        );
        for (count, finding) in [
            (last.held, held),
            (last.invalid, invalid),
            (last.uncleared, uncleared),
            (last.undeletable, undeletable),
        ] {
            if count > 0 {
                warnings.push(message!(
                    "last_comparison",
                    "last comparison: {count} {finding}",
                    count = thousands(count),
                    finding
                ));
            }
        }
        warnings
    }
}

impl DatabaseSource {
    /// What the connector `name` has committed as `producer`.
    pub(crate) fn totals(
        catalog: &Catalog,
        producer: &str,
        name: &Name,
        is_events: bool,
    ) -> Totals {
        let mut totals = Totals::default();
        let id = catalog.stream(producer);
        if let Some(producer) = id.and_then(|id| catalog.producers.get(&id)) {
            totals.add(producer);
            let position: Position = serde_json::from_str(&producer.position).unwrap_or_default();
            totals.warnings = position.warnings(name, is_events);
            totals.compared = position.comparison.as_ref().map(|last| last.started);
            totals.held_deletions = position.comparison.map_or(0, |last| last.held);
            totals.knows_source = position.source.is_some();
            totals.position = position.after.unwrap_or_default();
        }
        totals
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::limits::POSITION_BYTES_MAX;

    use super::*;
    use crate::connector::database::columns::{DIGEST_DIGITS, LACKED_MAX};

    #[test]
    fn a_released_position_is_read_and_a_full_one_fits() {
        let released = r#"{"after":"7","partial":[1,"ab"]}"#;
        let position: Position = serde_json::from_str(released).unwrap();
        assert_eq!(serde_json::to_string(&position).unwrap(), released);
        let many = 10_u64.pow(11);
        let full = Position {
            after: Some("a".repeat(255)),
            partial: Some((many, "0".repeat(64))),
            floor: Some("a".repeat(255)),
            source: Some("0".repeat(16)),
            source_changed: true,
            has_unmatched: true,
            is_comparing: true,
            first_run: Some(i64::MAX),
            lacks: Some("0".repeat(LACKED_MAX * DIGEST_DIGITS)),
            clears: false,
            comparison: Some(Comparison {
                is_unrequested: false,
                started: i64::MAX,
                rows: many,
                held: many,
                is_shared: false,
                invalid: many,
                uncleared: many,
                undeletable: many,
            }),
        };
        assert!(serde_json::to_string(&full).unwrap().len() <= POSITION_BYTES_MAX);
        assert_eq!(full.warnings(&Name::new("c").unwrap(), false).len(), 6);
        let of_attributes = Position {
            clears: true,
            source_changed: false,
            ..full
        };
        assert!(serde_json::to_string(&of_attributes).unwrap().len() <= POSITION_BYTES_MAX);
    }
}
