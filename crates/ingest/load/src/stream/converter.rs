//! The messages of one partition as rows of its table, whose definition can change meanwhile.

use tagma_cells::key_column;
use tagma_client::{Connection, Failure};
use tagma_core::schema::{TableKind, TableSchema};
use tagma_proto::pb::catalog::v1::WidenColumnRequest;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{
    Message, StreamOptions, StreamProgress,
    change::{ChangeDecoder, FLATTENED, FLATTENED_MARK, is_flattened},
    entry::Entry,
    new_columns,
    position::Position,
    rows::RowsBuilder,
    tombstone::{deleting_entry, is_tombstone, tombstone_obstacle},
    wider_columns,
};
use crate::{LoadOptions, declared_table};

/// Converts the messages of one partition.
pub(super) struct Converter {
    /// The rows of the next request. It is empty between fetches.
    pub(super) rows: RowsBuilder,
    options: StreamOptions,
    decoder: Option<ChangeDecoder>,
    refreshed: Instant,
    /// Whether no message of the partition has ever been read.
    is_new: bool,
}

impl Converter {
    pub(super) fn new(options: &StreamOptions, is_new: bool) -> Self {
        let decoder =
            |changes| ChangeDecoder::new(changes, options.ignores_unknown).watch_columns();
        Self {
            rows: RowsBuilder::new(options),
            options: options.clone(),
            decoder: options.changes.clone().map(decoder),
            refreshed: Instant::now(),
            is_new,
        }
    }

    /// Reads the table's definition again if that is due. After an error, it stays due.
    pub(super) async fn refresh(&mut self, connection: &Connection) {
        if self.refreshed.elapsed() < self.options.discover_every {
            return;
        }
        let wanted = LoadOptions::new(self.options.table.name.clone());
        let Ok(table) = declared_table(connection, &wanted).await else {
            return;
        };
        self.refreshed = Instant::now();
        if let Some(table) = table {
            self.set_table(table);
        }
    }

    /// As [`ChangeDecoder::recall_columns`].
    pub(super) fn recall_columns(&mut self, messages: &[Message]) -> bool {
        let decoder = self.decoder.as_mut();
        decoder.is_none_or(|decoder| decoder.recall_columns(&self.options.table, messages))
    }

    /// The entries of the messages after `position`. If the stream must stop at one of them, its
    /// offset and the reason are returned too.
    pub(super) fn decode(
        &mut self,
        position: &Position,
        messages: Vec<Message>,
        progress: &StreamProgress,
    ) -> (Vec<Entry>, Option<(i64, String)>) {
        if let Some(decoder) = &mut self.decoder {
            let decoded = decoder.decode(&self.options.table, position, messages);
            if let Some((reason, _)) = decoded.0.iter().find_map(|one| one.undecodable.as_ref()) {
                progress.warn(&format!("changes became dead letters: {reason}"));
            }
            for warning in std::mem::take(&mut decoder.warnings) {
                progress.warn(&warning);
            }
            return decoded;
        }
        let table = &self.options.table;
        let messages = messages.into_iter();
        let setting = self.options.tombstones_delete;
        let by_default = position.tombstones_delete && tombstone_obstacle(table).is_none();
        let mut entries: Vec<Entry> = if setting.unwrap_or(by_default) {
            if let Some(reason) = tombstone_obstacle(table) {
                return (Vec::new(), Some((position.offset, reason.to_owned())));
            }
            messages.map(|one| deleting_entry(table, one)).collect()
        } else {
            let is_undecided = setting.is_none() && table.kind != TableKind::Events;
            if is_undecided && messages.as_slice().iter().any(is_tombstone) {
                progress.warn(
                    "a tombstone was skipped, and deletes nothing: use --tombstones-delete, or in \
                     a connector `tombstones_delete: true`",
                );
            }
            messages.map(Entry::plain).collect()
        };
        let table = &self.options.table;
        let has_mark = |entry: &Entry| entry.rows.iter().any(|row| is_flattened(row));
        if table.kind != TableKind::Events
            && let Some(first) = entries.iter().position(has_mark)
        {
            // The queries of a table that stores the mark can filter on it.
            if key_column(FLATTENED_MARK).is_none_or(|name| table.column(name.as_str()).is_none()) {
                let offset = entries[first].offset;
                entries.truncate(first);
                return (entries, Some((offset, FLATTENED.to_owned())));
            }
            progress.warn(FLATTENED);
        }
        let first = entries.iter().find_map(|one| one.rows.first());
        let Some(row) = first else {
            return (entries, None);
        };
        let is_new = std::mem::take(&mut self.is_new);
        match self.rows.unexpected_envelope(row) {
            // Nothing is consumed, so the corrected stream reads every change.
            Some(advice) if is_new => return (Vec::new(), Some((position.offset, advice))),
            Some(advice) => progress.warn(&advice),
            None => {}
        }
        (entries, None)
    }

    /// Adds columns for the new keys of `entries`.
    ///
    /// # Errors
    /// Errors that a retry cannot fix; [`Failure::Interrupted`].
    pub(super) async fn add_columns(
        &mut self,
        connection: &Connection,
        entries: &[Entry],
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        let decoder = self.decoder.as_ref();
        let columns = new_columns::find(&mut self.rows, entries, &|key| decoder?.column_type(key));
        if !columns.is_empty() {
            let table = new_columns::add(connection, &self.options.table, &columns, stop).await?;
            self.set_table(table);
        }
        Ok(())
    }

    /// Adds the decimal places that `entries` need.
    ///
    /// # Errors
    /// As [`Self::add_columns`].
    pub(super) async fn widen_columns(
        &mut self,
        connection: &Connection,
        entries: &[Entry],
        progress: &StreamProgress,
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        let scales = wider_columns::find(
            &self.options.table,
            entries
                .iter()
                .flat_map(|entry| &entry.rows)
                .map(|row| &row[..]),
        );
        for (column, scale) in scales {
            let request = WidenColumnRequest {
                table: self.options.table.name.to_string(),
                column: column.to_string(),
                scale: scale.into(),
                ..WidenColumnRequest::default()
            };
            if let Some(table) = wider_columns::widen(connection, request, progress, stop).await? {
                self.set_table(table);
            } else {
                // It is tried again after the next refresh.
                self.options.table.widen.remove(&column);
            }
        }
        Ok(())
    }

    fn set_table(&mut self, table: TableSchema) {
        if table != self.options.table {
            self.options.table = table;
            self.rows = RowsBuilder::new(&self.options);
        }
    }
}
