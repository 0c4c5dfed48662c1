//! Sends the scanned files of a command to their table, and checks the result.

use std::collections::BTreeMap;

use futures::{StreamExt, stream::FuturesOrdered};
use tagma_client::Failure;
use tagma_core::{
    ErrorKind,
    schema::{ColumnType, TableSchema},
};
use tagma_proto::pb::ingest::v1::{Load, WaitingRows};

use super::{
    attempt::choose_suffix,
    chunks::RejectedRow,
    earlier::{EarlierLoads, superseded},
    file_order::{FILES_AT_ONCE, FileOrder},
    load_files::{Run, Scanned},
    members::ExtraNumbers,
    merges::merges_landed,
    next_file::{corrections_in, is_compared},
    one_file::{OneFile, refuse_beside_broken},
    waiting::WaitingChildren,
};
use crate::{
    LoadEvent, LoadMode, LoadStep,
    read::scan::Scan,
    table::{
        mapping,
        plan::{self, FilePlan},
        target::{self, Target},
    },
};

/// For each file, how many have to be done with before its load is opened.
///
/// The same content may be the same load: opened again while it is sent, it would be taken from
/// whoever sends it. And the answer of a query is refused beside a load of it that is not complete.
fn opened_after(planned: &[(&Scanned, FilePlan)]) -> Vec<usize> {
    let mut through = BTreeMap::new();
    let files = planned.iter().enumerate();
    let after = files.map(|(position, (file, _))| {
        let twin = through.insert(&file.scan.content, position + 1);
        match file.source.answer {
            Some(_) => position,
            None => twin.unwrap_or(0),
        }
    });
    after.collect()
}

impl Run<'_> {
    /// Maps the columns of each file to the table.
    async fn plan<'s>(
        &mut self,
        scanned: &'s [Scanned],
        table: &TableSchema,
    ) -> Result<Vec<(&'s Scanned, FilePlan)>, Failure> {
        let zone = target::zone(self.session.connection, table).await?;
        let secret = target::row_key_secret(self.session.connection, table).await?;
        let corrections = self.corrections(table, scanned).await?;
        let mut planned = Vec::new();
        for file in scanned {
            let plan = plan::plan(&file.scan, self.options, table, zone).and_then(|mut plan| {
                if let Some((corrections, history)) = &corrections {
                    plan.corrections = corrections_in(file, &plan, corrections, history)?;
                }
                Ok(plan)
            });
            match plan {
                Ok(mut plan) => {
                    plan.row_key_secret.clone_from(&secret);
                    self.note_decisions(&file.scan, table);
                    for hint in plan::hints(&file.scan, &plan) {
                        self.tell(LoadEvent::Note(&hint));
                    }
                    planned.push((file, plan));
                }
                Err(error) => {
                    self.record_refusals(file, table).await?;
                    self.fail(&file.source.path, error.into())?;
                }
            }
        }
        Ok(planned)
    }

    /// Sends every file; all are planned before the first is sent.
    pub(super) async fn load(
        &mut self,
        scanned: &[Scanned],
        target: &Target,
    ) -> Result<(), Failure> {
        let (connection, table) = (self.session.connection, &target.table);
        let planned = self.plan(scanned, table).await?;
        self.hold_reused_keys(&planned, table).await?;
        let stop = &self.session.stop;
        let mut extra_numbers = None;
        if self.options.finds_duplicates && self.done.unique_type.is_none() {
            let counting = ExtraNumbers::before_load(connection, self.options);
            extra_numbers = stop.run_until_cancelled(counting).await.flatten();
        }
        self.send_checked(scanned, &planned, target).await?;
        self.done.waiting = WaitingChildren::of(&table.name, self.settle().await?);
        self.done.quarantined = crate::Quarantined::by(connection, &self.done.loads).await?;
        if let Some(before) = extra_numbers {
            let counting = before.joined_by(connection, &self.done.loads);
            self.done.joined = stop.run_until_cancelled(counting).await.flatten();
        }
        let scans: Vec<&Scan> = planned.iter().map(|(file, _)| &file.scan).collect();
        if self.options.mode == LoadMode::Add
            && let Some(warning) = superseded(connection, table, &scans, &self.done.loads).await?
        {
            self.tell(LoadEvent::Note(&warning));
        }
        Ok(())
    }

    /// Sends the files that the checks of their rows do not hold.
    async fn send_checked(
        &mut self,
        scanned: &[Scanned],
        planned: &[(&Scanned, FilePlan)],
        target: &Target,
    ) -> Result<(), Failure> {
        let table = &target.table;
        let mut checks = self.row_checks(scanned, table).await?;
        let mut accepted = Vec::new();
        let mut repeats = BTreeMap::new();
        for (file, plan) in planned {
            if checks.finds_repeats(table) && !accepted.is_empty() {
                self.send(&std::mem::take(&mut accepted), target, None)
                    .await?;
            }
            match self.inspect_rows(&mut checks, file, plan, table).await {
                Ok(report) => {
                    repeats.insert(file.scan.file.display().to_string(), report);
                    accepted.push((*file, plan.clone()));
                }
                Err(failure) => {
                    if failure.kind() == ErrorKind::Invalid {
                        self.record_refusals(file, table).await?;
                    }
                    // The rows that it repeats can be those of a broken load, which needs an undo.
                    if file.source.answer.is_some() {
                        let unopened = Load {
                            table: table.name.to_string(),
                            ..Load::default()
                        };
                        refuse_beside_broken(self.session, &table.name, &file.scan, &unopened)
                            .await?;
                    }
                    self.fail(&file.source.path, failure)?;
                }
            }
        }
        if is_compared(self.options, table) && !accepted.is_empty() {
            self.send_exports(&accepted, target).await?;
        } else if !accepted.is_empty() {
            self.send(&accepted, target, None).await?;
        }
        for load in &mut self.done.loads {
            let report = repeats.remove(&load.file).unwrap_or_default();
            load.duplicates = report.duplicates;
            load.duplicates_unchecked = report.unchecked;
        }
        if self.done.loads.iter().any(|load| load.rejected > 0) {
            self.note_refusals(&checks.wanted.consent_columns);
        }
        Ok(())
    }

    /// The mapping of each file's load, and the loads of the same contents with other mappings.
    async fn identify(
        &self,
        planned: &[(&Scanned, FilePlan)],
        target: &Target,
    ) -> Result<(Vec<String>, EarlierLoads), Failure> {
        let (connection, options) = (self.session.connection, self.options);
        let (mut mappings, mut files) = (Vec::new(), Vec::new());
        for (file, plan) in planned {
            let digest = mapping::digest(&file.scan, target, plan, options.null_clears);
            files.push(format!("{}{digest}", file.scan.content));
            mappings.push(digest);
        }
        let suffix = choose_suffix(connection, options, &files).await?;
        for mapping in &mut mappings {
            mapping.push_str(&suffix);
        }
        if options.mode != LoadMode::Add {
            return Ok((mappings, EarlierLoads::NONE));
        }
        let scans: Vec<&Scan> = planned.iter().map(|(file, _)| &file.scan).collect();
        let earlier = EarlierLoads::of(connection, &target.table.name, &scans).await?;
        Ok((mappings, earlier))
    }

    /// With an `export_digest`, the files are of an export that will replace a part of the table.
    pub(super) async fn send(
        &mut self,
        planned: &[(&Scanned, FilePlan)],
        target: &Target,
        export_digest: Option<u64>,
    ) -> Result<(), Failure> {
        let (mappings, earlier) = self.identify(planned, target).await?;
        self.session.progress.expect(
            planned.iter().map(|(file, _)| file.source.bytes).sum(),
            planned.len(),
        );
        let turns = FileOrder::new(!self.options.stops_on_error);
        let mut waiting = planned.iter().zip(opened_after(planned)).enumerate();
        let mut loads = FuturesOrdered::new();
        let mut guests_hint = None;
        for (file, _) in planned {
            while loads.len() < FILES_AT_ONCE
                && let Some((position, ((next, plan), opens_after))) = waiting.next()
            {
                let one = OneFile {
                    session: self.session,
                    options: self.options,
                    target,
                    scan: &next.scan,
                    earlier: &earlier,
                    mapping: mappings[position].clone(),
                    export_digest,
                    reading: next.reading,
                    turn: turns.of(position, opens_after),
                };
                let what = format!("loading {}", next.source.short_name());
                let (rows, bytes) = (next.scan.rows, next.source.bytes);
                let progress = self
                    .session
                    .progress
                    .start(LoadStep::Rows { rows, bytes }, what);
                loads.push_back(one.load(&next.source, plan, progress));
            }
            let Some(outcome) = loads.next().await else {
                break;
            };
            match outcome {
                Ok(loaded) => {
                    self.tell(LoadEvent::Loaded(&loaded.report));
                    self.note_wrong(&loaded.wrong);
                    guests_hint = guests_hint.or(loaded.guests_hint);
                    self.done.loads.push(loaded.report);
                }
                Err(failure) => self.fail(&file.source.path, failure)?,
            }
            turns.told();
        }
        if let Some(hint) = guests_hint {
            self.tell(LoadEvent::Note(&hint));
        }
        Ok(())
    }

    /// Waits until the merges that all files decided have landed, and everything is served.
    async fn settle(&self) -> Result<Vec<WaitingRows>, Failure> {
        let indexes = self.done.loads.iter().map(|load| load.index);
        let Some(through) = indexes.filter(|index| *index > 0).max() else {
            return Ok(Vec::new());
        };
        let connection = self.session.connection;
        let table = self.options.table.as_str();
        tokio::select! {
            done = merges_landed(connection, self.session.progress, table, through) => done,
            () = self.session.stop.cancelled() => {
                let message = "interrupted: all rows are loaded, and merging of people continues \
                               in the background; run the same command again to wait for it";
                Err(Failure::Interrupted(message.to_owned()))
            }
        }
    }

    fn note_wrong(&mut self, wrong: &[RejectedRow]) {
        for RejectedRow { row, reason } in wrong {
            self.tell(LoadEvent::Note(&format!("  row {row}: {reason}")));
        }
        if wrong.iter().any(|row| is_rejected_code(&row.reason)) {
            self.tell(LoadEvent::Note(
                "  if the column holds codes, change its type to text in the table's definition, \
                 undo this load and repeat it",
            ));
        }
        let most = ColumnType::WIDENED_SCALE_MAX;
        let places = wrong.iter().filter_map(|row| rejected_places(&row.reason));
        match places.min() {
            Some(places) if places > most => self.tell(LoadEvent::Note(&format!(
                "  loads widen a column to at most {most} decimal places: round these values, or \
                 declare more places in the table's definition, then undo this load and repeat it"
            ))),
            Some(_) => self.tell(LoadEvent::Note(
                "  to accept more decimal places, run `tagma table widen TABLE COLUMN`, undo this \
                 load and repeat it",
            )),
            None => {}
        }
    }
}

/// Whether the reason is a value such as `A7` in an `int` column.
fn is_rejected_code(reason: &str) -> bool {
    let value = reason.split('`').nth(3).unwrap_or_default();
    reason.contains("integer")
        && value.starts_with(char::is_alphabetic)
        && value.ends_with(char::is_numeric)
}

/// The decimal places of the fraction that a number column could not hold, if that is the reason.
fn rejected_places(reason: &str) -> Option<u8> {
    let places = tagma_cells::exact_number(reason.split('`').nth(3)?)?.scale();
    let is_number = reason.contains("integer") || reason.contains("decimal(");
    (places > 0 && is_number).then_some(places)
}
