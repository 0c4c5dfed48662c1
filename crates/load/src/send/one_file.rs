//! Loading one file whose plan is made.

use std::time::{Duration, Instant};

use tagma_client::{Failure, Progress, thousands};
use tagma_core::ErrorKind;
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, Load, OpenLoadRequest};

use super::{
    chunks::{self, RejectedRow},
    earlier::{EarlierLoads, advice, is_plain},
    file_order::FileTurn,
};
use crate::{
    Format, LoadDrift, LoadError, LoadOptions, LoadReport, Session,
    read::{
        chunk::Chunks, clears::Clears, json::JsonChunks, parquet::ParquetChunks,
        partition::PartitionChunks, scan::Scan, source::Source, text::TextChunks,
    },
    table::{
        mapping,
        plan::{self, FilePlan},
        target::Target,
    },
};

/// What one file of several needs to be loaded.
pub(crate) struct OneFile<'a> {
    pub(crate) session: &'a Session<'a>,
    pub(crate) options: &'a LoadOptions,
    pub(crate) target: &'a Target,
    pub(crate) scan: &'a Scan,
    pub(super) earlier: &'a EarlierLoads,
    /// How long the first pass took.
    pub(crate) reading: Duration,
    /// When it may do what.
    pub(crate) turn: FileTurn<'a>,
}

impl OneFile<'_> {
    /// Loads it when it is its turn, or goes on where an earlier load stopped; answers also the
    /// first wrong rows. Merges that its rows decided may be on their way.
    ///
    /// # Errors
    /// As for every call; what makes the file unfit.
    pub(crate) async fn load(
        self,
        source: &Source,
        plan: &FilePlan,
        progress: Progress,
    ) -> Result<(LoadReport, Vec<RejectedRow>), Failure> {
        self.turn.to_open().await;
        let begin = Instant::now();
        let null_clears = self.options.null_clears;
        let mapping = mapping::digest(self.scan, self.target, plan, null_clears);
        let chunks = open_chunks(source, self.scan, plan)?;
        let detected = plan::decisions(self.scan, &self.target.table);
        let earlier = self.earlier.other_reading(self.scan, &mapping);
        let is_plain = is_plain(self.scan, &self.target.table, earlier);
        let load = match earlier.filter(|_| !is_plain) {
            Some(load) if load.finished => load.clone(),
            Some(load) => {
                let file = self.scan.file.display();
                let message = format!("`{file}`: nothing was sent: {}", advice(load));
                return Err(Failure::local(ErrorKind::Conflict, message));
            }
            None => self.open(mapping).await?,
        };
        if load.finished {
            self.pass().await;
            let again = format!("to load it again, run `tagma load undo {}`", load.producer);
            let report = LoadReport {
                advice: earlier.map(advice).or((!is_plain).then_some(again)),
                ..self.report(&load, true, begin)
            };
            return Ok((report, Vec::new()));
        }
        if source.answer.is_some() {
            self.refuse_beside_broken(&load).await?;
        }
        self.session.progress.opened(load.producer);
        let sending = chunks::SendRequest {
            session: self.session,
            source,
            plan,
            table: &self.target.table,
            clears: null_clears.then(|| Clears::of(plan, &self.target.table)),
            rows: self.scan.rows,
            progress,
            turn: &self.turn,
        };
        let chunks::SendResult {
            load,
            wrong,
            quality,
            null_markers,
        } = sending.send(&load, chunks).await?;
        let report = LoadReport {
            drift: quality.as_ref().and_then(LoadDrift::of),
            detected,
            null_markers,
            advice: earlier.map(advice),
            ..self.report(&load, false, begin)
        };
        Ok((report, wrong))
    }

    /// Lets the next file begin: there is nothing to read and nothing to send.
    async fn pass(&self) {
        self.turn.all_read();
        self.turn.to_send().await;
        self.turn.all_taken();
    }

    /// What a database answers is another text once its rows have changed: a load of it that broke
    /// can never be completed then, and some of its rows would be there twice.
    async fn refuse_beside_broken(&self, load: &Load) -> Result<(), Failure> {
        let connection = self.session.connection;
        let listed = connection.list_loads(ListLoadsRequest::default()).await?;
        let file = self.scan.file.display().to_string();
        match broken(load, &file, &listed.loads) {
            Some(broken) => Err(Failure::local(ErrorKind::Conflict, beside(broken))),
            None => Ok(()),
        }
    }

    async fn open(&self, mapping: String) -> Result<Load, Failure> {
        let request = OpenLoadRequest {
            table: self.target.table.name.to_string(),
            mapping,
            content: self.scan.content.clone(),
            file: self.scan.file.display().to_string(),
            file_bytes: self.scan.bytes,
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
            created: load.created,
            producer: load.producer,
            index: load.last_log_index,
            already_loaded,
            seconds: (self.reading + begin.elapsed()).as_secs_f64(),
            ..LoadReport::default()
        }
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
    let own = scan.columns.len() - scan.partition_values.len();
    let (own, partition) = plan.columns.split_at(own);
    let plan = FilePlan {
        columns: own.to_vec(),
        excluded: plan.excluded.clone(),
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
