//! The comparison of all rows, which makes the table equal to the source.
//!
//! It compares one snapshot of the source with the table at one log index, and does not move the
//! position. So a row that changes meanwhile is read by a later run as usual, and an interrupted
//! comparison can simply start again.

use tagma_client::Failure;
use tagma_core::{schema::TableKind, time::MICROS_PER_DAY};

use super::{
    DatabaseSource,
    decide::Differences,
    deletions::{RowDeleter, StoredKeys},
    difference::RowComparer,
    position::{Comparison, Position},
    run::DatabaseRun,
    settings::MissingRows,
};
use crate::{
    connector::{RunRequest, document::comparison_of_events, monitor::now},
    is_unusual_deletion,
    read::database::Selection,
};

/// Whether the comparison of a connector without `compare` is due.
fn is_daily_due(source: &DatabaseSource, kind: TableKind, position: &Position, now: i64) -> bool {
    let last = position
        .comparison
        .as_ref()
        .map(|last| last.started)
        .or(position.first_run);
    source.compares_by_default()
        && kind != TableKind::Events
        && last.is_some_and(|time| time + MICROS_PER_DAY <= now)
}

/// Whether no setting asks for deletions. A source may archive its old rows, and a comparison
/// cannot be undone.
fn only_reports(source: &DatabaseSource) -> bool {
    source.compares_by_default() && source.missing.is_none()
}

impl DatabaseRun<'_> {
    /// Whether its time has come, or one was interrupted.
    pub(super) fn is_comparison_due(&self) -> Result<bool, Failure> {
        let position = &self.writer.position;
        let zone = self.job.document.zone(self.job.zone)?;
        let is_due = self.source.comparisons(zone)?.is_some_and(|schedule| {
            let has_passed = |time: i64| time <= now();
            let last = position.comparison.as_ref();
            last.is_none_or(|last| schedule.next_after(last.started).is_some_and(has_passed))
        });
        let is_daily = is_daily_due(self.source, self.table.kind, position, now());
        Ok(is_due || is_daily || position.is_comparing)
    }

    /// Returns whether it has deleted rows.
    pub(super) async fn compare(&mut self, request: &RunRequest) -> Result<bool, Failure> {
        if self.table.kind == TableKind::Events {
            return Err(comparison_of_events(&self.table.name));
        }
        let (job, table, started) = (self.job, self.table, now());
        let fetched = self.fetch(Selection::All).await?;
        let page = fetched.page.as_ref();
        let mut comparer = RowComparer::open(self, page).await?;
        let mut keys = StoredKeys::default();
        let keeps = self.source.missing == Some(MissingRows::Keep);
        let mut found = comparer.compare((!keeps).then_some(&mut keys)).await?;
        let mut result = self.result(&found, started);
        result.is_unrequested = only_reports(self.source) && !request.compares;
        let is_held = result.is_unrequested
            || result.is_shared
            || is_unusual_deletion(result.held, result.rows);
        if keeps || request.allows_deletions || !is_held {
            result.held = 0;
        }
        let deletes = !keeps && result.held == 0 && !found.deletions.is_empty();
        let is_per_person = comparer.columns.is_per_person;
        self.writer.position.is_comparing = true;
        if deletes {
            let deleter = RowDeleter {
                job,
                table,
                is_per_person,
                index: comparer.index,
            };
            let deleted = deleter.delete(keys, &found.deletions, &mut self.writer);
            result.undeletable = deleted.await?;
            found.writes.add_all(&found.older);
        }
        found.writes.add_all(&found.links);
        self.write_selected(page, found.writes).await?;
        // If a person was merged since the index, a deletion has also hit the other person's rows.
        if deletes && is_per_person {
            let mut comparer = RowComparer::open(self, page).await?;
            let found = comparer.compare(None).await?;
            result.uncleared = found.uncleared;
            self.write_selected(page, found.writes).await?;
        }
        let position = &mut self.writer.position;
        (position.source_changed, position.has_unmatched) = (false, false);
        (position.is_comparing, position.comparison) = (false, Some(result));
        self.writer.write(None).await?;
        Ok(deletes)
    }

    /// The result if all deletions are held.
    fn result(&self, found: &Differences, started: i64) -> Comparison {
        let catalog = self.job.host.catalog();
        let own_rows = self.job.document.totals(&catalog).rows;
        let has_other_writers = catalog.rows_of(&self.table.name).rows > own_rows;
        Comparison {
            started,
            rows: found.stored,
            held: found.deletions.len(),
            is_shared: has_other_writers && self.source.missing.is_none(),
            invalid: found.invalid,
            uncleared: found.uncleared,
            ..Comparison::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn by_default_rows_are_compared_daily_and_deletions_are_only_reported() {
        let source = |json: &str| serde_json::from_str::<DatabaseSource>(json).expect("settings");
        let day = MICROS_PER_DAY;
        for (json, kind, compared, now, expected) in [
            ("{}", TableKind::Keyed, None, day - 1, false),
            ("{}", TableKind::Keyed, None, day, true),
            ("{}", TableKind::Keyed, Some(day), day + 1, false),
            ("{}", TableKind::Attributes, Some(day), 2 * day, true),
            ("{}", TableKind::Events, None, day, false),
            (r#"{"compare":"never"}"#, TableKind::Keyed, None, day, false),
        ] {
            let position = Position {
                first_run: Some(0),
                comparison: compared.map(|started| Comparison {
                    started,
                    ..Comparison::default()
                }),
                ..Position::default()
            };
            assert_eq!(is_daily_due(&source(json), kind, &position, now), expected);
        }
        let settings = [
            "{}",
            r#"{"missing":"delete"}"#,
            r#"{"compare":"0 3 * * *"}"#,
        ];
        assert_eq!(
            settings.map(|json| only_reports(&source(json))),
            [true, false, false]
        );
    }

    #[test]
    fn all_of_a_small_table_and_a_tenth_of_a_large_one_are_unusual() {
        for (deletions, rows, expected) in [
            (0, 0, false),
            (1, 1, true),
            (5, 6, false),
            (6, 59, true),
            (101, 1_010, false),
            (101, 1_009, true),
        ] {
            assert_eq!(
                is_unusual_deletion(deletions, rows),
                expected,
                "{deletions}/{rows}"
            );
        }
    }
}
