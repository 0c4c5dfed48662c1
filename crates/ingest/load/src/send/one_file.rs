//! Loading one file whose plan is made.

use std::time::{Duration, Instant};

use tagma_client::{Failure, Progress, thousands};
use tagma_core::{
    Diagnostic, ErrorKind,
    catalog::LoadInfo,
    schema::{ColumnType, DELETED_COLUMN, Name},
};
use tagma_proto::pb::ingest::v1::{Load, OpenLoadRequest};

use super::{
    chunks::{self, RejectedRow},
    deletions::DeletionChunks,
    earlier::{EarlierLoads, advice, is_plain},
    file_order::FileTurn,
    waiting::guests_hint,
};
use crate::{
    Format, LoadDrift, LoadError, LoadMode, LoadOptions, LoadReport, Session,
    read::{
        chunk::Chunks, clears::Clears, computed_key::ComputedKeyChunks, json::JsonChunks,
        parquet::ParquetChunks, partition::PartitionChunks, scan::Scan, source::Source,
        text::TextChunks,
    },
    table::{
        plan::{self, FilePlan, PlannedColumn},
        target::Target,
    },
};

/// A file that is in the table.
pub(super) struct LoadedFile {
    pub(super) report: LoadReport,
    /// Its first rejected rows.
    pub(super) wrong: Vec<RejectedRow>,
    /// How the table could keep the rows that have no identifier.
    pub(super) guests_hint: Option<String>,
}

/// What one file of several needs to be loaded.
pub(crate) struct OneFile<'a> {
    pub(crate) session: &'a Session<'a>,
    pub(crate) options: &'a LoadOptions,
    pub(crate) target: &'a Target,
    pub(crate) scan: &'a Scan,
    pub(super) earlier: &'a EarlierLoads,
    /// With its content, this identifies the load.
    pub(super) mapping: String,
    /// Identifies the files of its export, if that will replace a part of the table.
    pub(super) export_digest: Option<u64>,
    /// How long the first pass took.
    pub(crate) reading: Duration,
    /// When it may do what.
    pub(crate) turn: FileTurn<'a>,
}

impl OneFile<'_> {
    /// Loads it when it is its turn, or goes on where an earlier load stopped. Merges that its
    /// rows decided may be on their way.
    ///
    /// # Errors
    /// As for every call; what makes the file unfit.
    pub(super) async fn load(
        self,
        source: &Source,
        plan: &FilePlan,
        progress: Progress,
    ) -> Result<LoadedFile, Failure> {
        self.turn.to_open().await;
        let (begin, table, mode) = (Instant::now(), &self.target.table, self.options.mode);
        let chunks = open_chunks(source, self.scan, plan)?;
        let detected = plan::decisions(self.scan, table);
        let earlier = self.earlier.other_reading(self.scan, &self.mapping);
        let is_plain = mode != LoadMode::Add || is_plain(self.scan, table, earlier);
        let load = match earlier.filter(|_| !is_plain) {
            Some(load) if load.finished => load.clone(),
            Some(load) => {
                let file = self.scan.file.display();
                let message = format!("`{file}`: nothing was sent: {}", advice(load));
                let diagnostic =
                    Diagnostic::new("earlier_load_incomplete").with("number", load.producer);
                return Err(
                    Failure::local(ErrorKind::Conflict, message).with_diagnostic(diagnostic)
                );
            }
            None => self.open().await?,
        };
        if load.finished {
            self.pass().await;
            let again = format!("to load it again, run `tagma load undo {}`", load.producer);
            let mut report = self.report(&load, true, begin);
            report.advice = earlier.map(advice).or((!is_plain).then_some(again));
            if load.file == LoadInfo::SUMMARY_FILE {
                // The summary's counts are those of all its files.
                report = LoadReport {
                    folded: true,
                    advice: Some(advice(&load)),
                    rows: 0,
                    rejected: 0,
                    suppressed: 0,
                    guests: 0,
                    created: 0,
                    ..report
                };
            }
            return Ok(LoadedFile {
                report,
                wrong: Vec::new(),
                guests_hint: None,
            });
        }
        if source.answer.is_some() && mode == LoadMode::Add {
            refuse_beside_broken(self.session, &self.target.table.name, self.scan, &load).await?;
        }
        self.session.progress.opened(load.producer);
        let own_columns = plan.without_computed_key(self.scan);
        let sending = chunks::SendRequest {
            session: self.session,
            source,
            plan,
            profiled: own_columns.as_ref().unwrap_or(plan),

            confirms_deletions: self.options.allow_deletions && self.export_digest.is_some(),
            table,
            clears: self.options.null_clears.then(|| Clears::of(plan, table)),
            is_profiled: mode != LoadMode::Delete,
            rows: self.scan.rows,
            progress,
            turn: &self.turn,
        };
        let done = sending.send(&load, chunks).await?;
        let (load, wrong) = (done.load, done.wrong);
        let mut report = LoadReport {
            drift: done.quality.as_ref().and_then(LoadDrift::of),
            detected,
            null_markers: done.null_markers,
            advice: earlier.map(advice),
            ..self.report(&load, false, begin)
        };
        super::expired::add_note(&mut report, table, done.quality.as_ref());
        Ok(LoadedFile {
            report,
            wrong,
            guests_hint: guests_hint(table, done.quality.as_ref()),
        })
    }

    /// Lets the next file begin: there is nothing to read and nothing to send.
    async fn pass(&self) {
        self.turn.all_read();
        self.turn.to_send().await;
        self.turn.all_taken();
    }

    async fn open(&self) -> Result<Load, Failure> {
        let request = OpenLoadRequest {
            table: self.target.table.name.to_string(),
            mapping: self.mapping.clone(),
            content: self.scan.content.clone(),
            file: self.scan.file.display().to_string(),
            file_bytes: self.scan.bytes,
            has_valid_row_keys: true,
            covers: self.export_digest.is_some(),
            export_digest: self.export_digest.unwrap_or(0),
        };
        let opened = self.session.connection.open_load(request).await?.load;
        let load =
            opened.ok_or_else(|| Failure::internal("OpenLoad", "the response contains no load"))?;
        Ok(Load {
            table: self.target.table.name.to_string(),
            ..load
        })
    }

    fn report(&self, load: &Load, already_loaded: bool, begin: Instant) -> LoadReport {
        LoadReport {
            file: self.scan.file.display().to_string(),
            table: self.target.table.name.to_string(),
            rows: load.rows,
            rejected: load.rejected,
            suppressed: load.suppressed,
            guests: load.guests,
            created: load.created,
            producer: load.producer,
            index: load.last_log_index,
            already_loaded,
            seconds: (self.reading + begin.elapsed()).as_secs_f64(),
            ..LoadReport::default()
        }
    }
}

/// What a database answers is another text once its rows have changed: a load of it that broke
/// can never be completed then, and some of its rows would be there twice.
pub(super) async fn refuse_beside_broken(
    session: &Session<'_>,
    table: &Name,
    scan: &Scan,
    load: &Load,
) -> Result<(), Failure> {
    let listed = crate::table_loads(session.connection, table).await?;
    match broken(load, &scan.file.display().to_string(), &listed.loads) {
        Some(broken) => Err(Failure::local(ErrorKind::Conflict, beside(broken))),
        None => Ok(()),
    }
}

/// Another load of `file` into the same table that has rows and is not complete.
fn broken<'a>(load: &Load, file: &str, all: &'a [Load]) -> Option<&'a Load> {
    all.iter().find(|other| {
        let is_other = other.producer != load.producer && other.table == load.table;
        let is_broken = !other.finished && other.undone_log_index == 0;
        is_other && is_broken && other.file == file && other.rows + other.rejected > 0
    })
}

fn beside(broken: &Load) -> String {
    let Load {
        producer, table, ..
    } = broken;
    let rows = thousands(broken.rows + broken.rejected);
    format!(
        "`{}`: nothing was sent. Load {producer} from this source is incomplete: {rows} rows are \
         in table `{table}`, and the database now returns different rows. If that load is no \
         longer running, undo it with `tagma load undo {producer}`, then load again",
        broken.file
    )
}

/// The rows of a file that was looked at.
///
/// # Errors
/// What makes the file unfit.
pub(crate) fn open_chunks(
    source: &Source,
    scan: &Scan,
    plan: &FilePlan,
) -> Result<Box<dyn Chunks>, LoadError> {
    let Some(plan) = with_text_deletions(scan, plan) else {
        return open_columns(source, scan, plan);
    };
    Ok(Box::new(DeletionChunks {
        file: open_columns(source, scan, &plan)?,
        names: plan.columns.iter().map(|c| c.name.to_string()).collect(),
    }))
}

/// If `plan` has the flag `_deleted`, the plan that reads it as text, or omits it if the file does.
pub(super) fn with_text_deletions(scan: &Scan, plan: &FilePlan) -> Option<FilePlan> {
    let is_flag = |column: &PlannedColumn| {
        column.name.as_str() == DELETED_COLUMN && column.rules.column_type == ColumnType::Bool
    };
    let position = plan.columns.iter().position(is_flag)?;
    let mut plan = plan.clone();
    if scan
        .columns
        .iter()
        .any(|c| c.name.as_str() == DELETED_COLUMN)
    {
        plan.columns[position].rules.column_type = ColumnType::Text;
    } else {
        plan.columns.remove(position);
    }
    Some(plan)
}

/// The columns of the file and of its directories, and a computed key.
pub(super) fn open_columns(
    source: &Source,
    scan: &Scan,
    plan: &FilePlan,
) -> Result<Box<dyn Chunks>, LoadError> {
    if let Some(own) = plan.without_computed_key(scan) {
        let file = open_columns(source, scan, &own)?;
        return Ok(Box::new(ComputedKeyChunks::new(file, &own)));
    }
    let own = scan.columns.len() - scan.partition_values.len();
    let (own, partition) = plan.columns.split_at(own);
    let plan = FilePlan {
        columns: own.to_vec(),
        ..plan.clone()
    };
    let source = source.clone();
    let chunks: Box<dyn Chunks> = match source.format {
        Format::Text | Format::Workbook => Box::new(TextChunks::open(source, scan, &plan)?),
        Format::Json => Box::new(JsonChunks::open(source, &scan.rules.text, &plan)?),
        Format::Parquet => Box::new(ParquetChunks::open(source, plan)?),
    };
    Ok(match partition {
        [] => chunks,
        columns => Box::new(PartitionChunks::new(chunks, scan, columns)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_load_of_the_same_rows_that_is_not_complete_is_in_the_way() {
        let load = |producer, rows| Load {
            producer,
            rows,
            table: "t".to_owned(),
            file: "postgres://db/shop#orders".to_owned(),
            ..Load::default()
        };
        let own = load(9, 5);
        let harmless = [
            own.clone(),
            // Opened, and refused before anything was sent.
            load(1, 0),
            Load {
                finished: true,
                ..load(2, 5)
            },
            Load {
                undone_log_index: 7,
                ..load(3, 5)
            },
            Load {
                table: "u".to_owned(),
                ..load(4, 5)
            },
            Load {
                file: "a.csv".to_owned(),
                ..load(5, 5)
            },
        ];
        assert_eq!(broken(&own, &own.file, &harmless), None);
        let all = [&harmless[..], &[load(6, 65_536)]].concat();
        let said = beside(broken(&own, &own.file, &all).expect("it is in the way"));
        assert!(
            said.contains("Load 6 from this source is incomplete: 65,536 rows"),
            "{said}"
        );
        assert!(said.contains("`tagma load undo 6`"), "{said}");
    }
}
