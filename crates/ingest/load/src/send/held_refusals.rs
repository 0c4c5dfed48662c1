//! Sends the consent of a file that is held, so that its refusals count before the file does.

use tagma_cells::original_of_row;
use tagma_client::Failure;
use tagma_core::schema::{Name, TableSchema};
use tagma_proto::pb::delivery::v1::RecordHeldRefusalsRequest;

use super::{
    load_files::{Run, Scanned},
    omitted::renamed_consent,
    one_file::open_chunks,
    row_check::wanted_checks,
    row_sample::without_deletions,
};
use crate::{
    LoadEvent, LoadMode, Session,
    read::chunk::arrow_schema,
    table::{
        plan::{FilePlan, plan_any_header},
        target,
    },
};

/// A request ends with the row that passes this size.
const REQUEST_BYTES: usize = 1 << 20;

/// The key of a held row that lists the renamed consent columns as `OLD=NEW`, separated by spaces.
pub const RENAMED_CONSENT_KEY: &str = "tagma_renamed_consent";

impl Run<'_> {
    /// Records the refusals in a file that is held, for its rows or its header. Without the table's
    /// time it records none, because every old order would count as today's.
    ///
    /// # Errors
    /// Those of reading the file, and as for every call.
    pub(super) async fn record_refusals(
        &mut self,
        file: &Scanned,
        table: &TableSchema,
    ) -> Result<(), Failure> {
        let connection = self.session.connection;
        let headings = file.scan.headings();
        let lacks_time = table.time.iter().any(|time| !headings.contains(time));
        if !self.writes || lacks_time || self.options.mode == LoadMode::Delete {
            return Ok(());
        }
        let wanted = wanted_checks(connection, &table.name).await?;
        let mut consent = wanted.consent_columns;
        let renames = renamed_consent(self.options, table, &file.scan, &consent);
        consent.retain(|name| headings.iter().any(|own| own.as_str() == name));
        consent.extend(renames.iter().map(|(_, new)| new.to_string()));
        if !consent.is_empty() {
            let zone = target::zone(connection, table).await?;
            let plan = plan_any_header(&file.scan, self.options, table, zone);
            let plan = plan.without_computed_key(&file.scan).unwrap_or(plan);
            send_refusals(self.session, file, &plan, table, &consent, &renames).await?;
            self.note_refusals(&consent);
        }
        Ok(())
    }

    pub(super) fn note_refusals(&mut self, consent: &[String]) {
        for column in consent {
            let note = format!("a no in `{column}` stops marketing even if its row is not loaded");
            self.tell(LoadEvent::Note(&note));
        }
    }
}

/// Sends the `consent` columns of all rows, with their identifiers, version and time.
async fn send_refusals(
    session: &Session<'_>,
    file: &Scanned,
    plan: &FilePlan,
    table: &TableSchema,
    consent: &[String],
    renames: &[(Name, Name)],
) -> Result<(), Failure> {
    let pairs = Vec::from_iter(renames.iter().map(|(old, new)| format!("{old}={new}")));
    let start = format!(r#"{{"{RENAMED_CONSENT_KEY}":"{}","#, pairs.join(" "));
    let schema = arrow_schema(plan);
    let identifiers = table.identifiers.iter().map(|(_, column)| column);
    let others = identifiers.chain(&table.version).chain(&table.time);
    let names = others
        .map(Name::as_str)
        .chain(consent.iter().map(String::as_str));
    let positions = Vec::from_iter(names.filter_map(|name| schema.index_of(name).ok()));
    let mut chunks = open_chunks(&file.source, &file.scan, plan)?;
    while !session.stop.is_cancelled() {
        let reading = tokio::task::spawn_blocking(move || (chunks.next(), chunks)).await;
        let (read, rest) =
            reading.map_err(|error| Failure::internal("cannot read the file", error))?;
        chunks = rest;
        let Some(read) = read? else {
            break;
        };
        let mut rows = Vec::from_iter(read.rejected.iter().map(|one| one.original.clone()));
        let good = without_deletions(read.sift(&schema).good, table).project(&positions);
        let good = good.expect("its own columns");
        rows.extend((0..good.num_rows()).map(|row| original_of_row(&good, row)));
        for row in &mut rows {
            if !renames.is_empty() && row.starts_with("{\"") {
                row.replace_range(..1, &start);
            }
        }
        while !rows.is_empty() {
            let mut bytes = 0;
            let fitting = rows.iter().take_while(|row| {
                bytes += row.len();
                bytes - row.len() < REQUEST_BYTES
            });
            let count = fitting.count();
            let request = RecordHeldRefusalsRequest {
                table: table.name.to_string(),
                rows: rows.drain(..count).collect(),
            };
            session.connection.record_held_refusals(request).await?;
        }
    }
    Ok(())
}
