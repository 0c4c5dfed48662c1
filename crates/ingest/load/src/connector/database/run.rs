//! One run of a database connector, and the reset of its position.
//!
//! A page has all rows of its last cursor value, and usually fits into one write, which commits
//! that value. Each earlier write of a larger page commits a digest of the page so far. After an
//! interruption the page is fetched again, and the writes that match the digest are skipped.

use std::path::Path;

use tagma_cells::column_name;
use tagma_client::{Failure, Progress};
use tagma_core::{
    Message,
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{CLEAR_COLUMN, ColumnType, DELETED_COLUMN, Name, NewColumn, TableKind, TableSchema},
    time::{parse_date, parse_timestamp},
};

use super::{
    DatabaseSource, SeenRows, page::PageReader, position::Position, row_set::RowSet,
    writer::RowWriter,
};
use crate::{
    LoadOptions,
    connector::{
        ConnectorJob, ConnectorState, ResetRequest, RunRequest, environment::invalid_setting,
        monitor::now,
    },
    read::{
        database::{Address, Cursor, Fetched, Query, Selection, Survey, fetch},
        header::excludes,
        source::{Copies, Source},
    },
    send::{
        row_check::check_statuses,
        staged::{PlannedSource, plan_source},
    },
    table::{add_columns::add_columns, plan::column_types},
};

/// A stored position counts the writes of a page, so this must not decrease.
const PAGE_ROWS: u64 = 10_000;

/// The state of one run.
pub(super) struct DatabaseRun<'a> {
    pub(super) source: &'a DatabaseSource,
    pub(super) job: &'a ConnectorJob,
    pub(super) table: &'a TableSchema,
    address: Address,
    pub(super) writer: RowWriter<'a>,
    /// Whether the table can tell which rows of an overlap it has.
    pub(super) allows_overlap: bool,
    pub(super) warnings: Vec<Message>,
}

/// The result of one query, in a temporary file.
pub(super) struct FetchedRows {
    /// `None`: there are no rows.
    pub(super) page: Option<PlannedSource>,
    pub(super) survey: Survey,
    /// The names of all columns.
    pub(super) names: Vec<String>,
    /// The columns that are skipped because the table does not have them.
    pub(super) unknown: Vec<String>,
    /// Whether the table stores the values of the cursor column.
    pub(super) stores_cursor: bool,
    cursor_type: Option<ColumnType>,
    _copies: Copies,
}

impl DatabaseSource {
    /// Brings the table up to date, and returns warnings. `seen` is kept from run to run.
    pub(crate) async fn run(
        &self,
        job: &ConnectorJob,
        table: &TableSchema,
        seen: &mut Option<SeenRows>,
        request: &RunRequest,
    ) -> Result<Vec<Message>, Failure> {
        let mut run = DatabaseRun::open(self, job, table).await?;
        run.choose_clearing().await?;
        run.follow_source().await?;
        let reread = run.reread(seen).await?;
        let mut read = run.read_pages(reread).await?;
        let compares = request.compares || run.is_comparison_due()?;
        if compares && run.compare(request).await? {
            read = None;
        }
        run.writer.wait_served().await?;
        *seen = read;
        Ok(run.warnings)
    }

    /// Makes the next run read the rows after the requested cursor value, or all rows.
    pub(crate) async fn reset(
        &self,
        job: &ConnectorJob,
        table: &TableSchema,
        request: &ResetRequest,
    ) -> Result<(), Failure> {
        let after = request.position.as_deref();
        let mut run = DatabaseRun::open(self, job, table).await?;
        let old = std::mem::take(&mut run.writer.position);
        if old.after.as_deref() != after && (old.after.is_some() || old.partial.is_some()) {
            request.check_duplicates(table)?;
        }
        run.writer.position = Position {
            after: after.map(str::to_owned),
            partial: old.partial.filter(|_| old.after.as_deref() == after),
            floor: after.map(str::to_owned),
            source: Some(self.digest()),
            source_changed: false,
            has_unmatched: false,
            ..old
        };
        if let Some(after) = after.filter(|after| old.after.as_deref() != Some(after)) {
            let delay = self.delay()?;
            let fetched = run.fetch(Selection::Page { rows: 0, delay }).await?;
            // MySQL compares an invalid time without an error, and would return no rows.
            let is_time = matches!(
                fetched.cursor_type,
                Some(ColumnType::Date | ColumnType::Timestamp)
            );
            let is_valid = after.parse::<f64>().is_ok()
                || parse_date(after).is_ok()
                || parse_timestamp(after).is_ok();
            if is_time && !is_valid {
                return Err(Failure::invalid(format!(
                    "the position `{after}` is not a date or time such as 2026-01-31 12:00:00"
                )));
            }
        }
        run.writer.write(None).await
    }
}

impl<'a> DatabaseRun<'a> {
    async fn open(
        source: &'a DatabaseSource,
        job: &'a ConnectorJob,
        table: &'a TableSchema,
    ) -> Result<Self, Failure> {
        if source.null_clears == Some(true) && table.column(CLEAR_COLUMN).is_none() {
            let rule = "it requires a table of kind attributes with a text column `_clear`";
            return Err(invalid_setting("null_clears", rule));
        }
        let secrets = source.secrets(job.environment.as_ref())?;
        Ok(Self {
            source,
            job,
            table,
            address: Address::isolated(&source.url, &secrets)?,
            writer: RowWriter::open(job).await?,
            allows_overlap: true,
            warnings: Vec::new(),
        })
    }

    /// Whether this is the first run, and the feature level lets it follow its source.
    pub(super) fn is_new(&self) -> bool {
        self.writer.is_new() && self.job.host.catalog().level >= SAFE_DEFAULTS_LEVEL
    }

    /// Lets NULL clear values in an attributes table that a new connector is the first to write.
    /// Beside other writers, NULL may only mean that this source lacks the value.
    async fn choose_clearing(&mut self) -> Result<(), Failure> {
        let table = self.table;
        self.writer.position.clears |= self.is_new()
            && self.source.null_clears.is_none()
            && table.kind == TableKind::Attributes
            && self.job.host.catalog().rows_of(&table.name).rows == 0;
        if self.writer.position.clears && table.column(CLEAR_COLUMN).is_none() {
            let column = NewColumn {
                name: Name::new(CLEAR_COLUMN).expect("a valid name"),
                column_type: ColumnType::Text,
                display_name: None,
                is_personal: false,
            };
            add_columns(&self.job.connection, &table.name, &[column]).await?;
        }
        Ok(())
    }

    /// Whether NULL in a page clears earlier values. A query with its own `_clear` says which.
    pub(super) fn clears(&self, page: Option<&PlannedSource>) -> bool {
        let mut columns = page.iter().flat_map(|page| &page.plan.columns);
        let has_own = columns.any(|column| column.name.as_str() == CLEAR_COLUMN);
        let by_default = self.writer.position.clears && self.table.kind == TableKind::Attributes;
        self.source.null_clears.unwrap_or(by_default && !has_own)
    }

    /// Starts again if the query or the database has changed, because the position could skip rows.
    async fn follow_source(&mut self) -> Result<(), Failure> {
        let (position, digest) = (&mut self.writer.position, self.source.digest());
        let known = position.source.replace(digest.clone());
        let is_first_run = position.first_run.is_none();
        position.first_run.get_or_insert_with(now);
        let is_same = known.as_ref() == Some(&digest);
        if position.after.is_none() || (is_same && !is_first_run) {
            return Ok(());
        }
        let has_changed = known.is_some() && !is_same;
        if has_changed && self.table.kind == TableKind::Events {
            (position.source_changed, position.floor) = (true, position.after.clone());
        } else if has_changed {
            (position.after, position.partial, position.floor) = (None, None, None);
        }
        self.writer.write(None).await
    }

    /// Loads the rows after the position, and adds them to `seen`.
    async fn read_pages(
        &mut self,
        mut seen: Option<SeenRows>,
    ) -> Result<Option<SeenRows>, Failure> {
        loop {
            let (rows, delay) = (PAGE_ROWS, self.source.delay()?);
            let fetched = self.fetch(Selection::Page { rows, delay }).await?;
            let (Some(page), Some(last)) = (&fetched.page, &fetched.survey.last) else {
                return Ok(seen);
            };
            check_statuses(&self.job.session(), page).await?;
            let reader = self.resume(page)?;
            (self
                .writer
                .write_page(reader, last.clone(), self.allows_overlap))
            .await?;
            seen = seen.map_or(Ok(None), |seen| seen.with(page))?;
            (self.job.monitor).update(|status| status.state = ConnectorState::Running);
            if page.scan.rows < PAGE_ROWS {
                return Ok(seen);
            }
        }
    }

    /// A reader of the page's writes that are not committed yet.
    fn resume(&self, page: &PlannedSource) -> Result<PageReader, Failure> {
        let open = || PageReader::open(page, self.clears(Some(page)), None);
        let mut reader = open()?;
        let Some(committed) = &self.writer.position.partial else {
            return Ok(reader);
        };
        for _ in 0..committed.0 {
            reader.read()?;
        }
        if reader.progress() == *committed {
            return Ok(reader);
        }
        // In a table of any other kind, a row replaces its earlier copy.
        if page.table.kind != TableKind::Events || self.source.resend_changed {
            return open();
        }
        Err(Failure::invalid(
            "a page of rows was partly loaded, and the query now returns different rows for it: \
             set `resend_changed: true` to load the whole page, which duplicates the loaded part",
        ))
    }

    /// Writes some rows of a result without moving the position.
    pub(super) async fn write_selected(
        &mut self,
        page: Option<&PlannedSource>,
        rows: RowSet,
    ) -> Result<(), Failure> {
        let Some(page) = page.filter(|_| !rows.is_empty()) else {
            return Ok(());
        };
        let reader = PageReader::open(page, self.clears(Some(page)), Some(rows))?;
        self.writer.write_rows(reader).await
    }

    /// Fetches rows from one snapshot, and maps their columns to the table.
    pub(super) async fn fetch(&self, selection: Selection) -> Result<FetchedRows, Failure> {
        let cursor = Cursor {
            column: self.source.cursor.clone(),
            after: self.writer.position.after.clone(),
            selection,
        };
        let query = Query::parse(&self.source.query).with_cursor(cursor.clone());
        let name = Path::new(&self.address.shown);
        let (mut copies, progress) = (Copies::default(), Progress::hidden());
        let unwritable = |error| Failure::file("cannot write a local copy of", name, &error);
        let (path, mut file) = copies.create().map_err(unwritable)?;
        let fetching = fetch(&self.address, &query, &mut file, &progress);
        let Ok(fetched) = tokio::time::timeout(self.source.timeout()?, fetching).await else {
            let problem = "the query took longer than this: index the cursor column, or raise it";
            return Err(invalid_setting("timeout", problem));
        };
        let Fetched {
            names,
            types,
            has_rows,
            survey,
        } = fetched?;
        self.check_columns(&names, &types).await?;
        let (excluded, unknown) = self.skipped_columns(&names);
        let mut options = LoadOptions::new(self.table.name.clone());
        options.exclude = [excluded, unknown.clone()].concat();
        let place = cursor.position(&names)?;
        let cursor_type = types[place];
        let mut page = None;
        if has_rows {
            let source = Source::of_query(name, &path, types)?;
            page = Some(plan_source(&self.job.session(), source, &options).await?);
        }
        Ok(FetchedRows {
            page,
            survey,
            stores_cursor: !options.exclude.contains(&names[place])
                && self.stores(&names[place], cursor_type),
            names,
            unknown,
            cursor_type,
            _copies: copies,
        })
    }

    /// The columns that `exclude` names, and the others that the table neither has nor adds.
    pub(super) fn skipped_columns(&self, names: &[String]) -> (Vec<String>, Vec<String>) {
        let (known, mut excluded, mut unknown) = (column_types(self.table), vec![], vec![]);
        for (number, header) in (1..).zip(names) {
            let name = column_name(header);
            let header = match name {
                Some(_) => header.clone(),
                None => format!("column_{number}"),
            };
            let is_known = name.or_else(|| column_name(&header)).is_some_and(|name| {
                known.contains_key(&name)
                    || name.as_str() == DELETED_COLUMN && self.table.kind != TableKind::Events
            });
            if self
                .source
                .exclude
                .iter()
                .any(|rule| excludes(rule, &header))
            {
                excluded.push(header);
            } else if !is_known && !self.table.add_columns {
                unknown.push(header);
            }
        }
        (excluded, unknown)
    }

    /// Whether the table has a column's values in a form that does not depend on when they came.
    fn stores(&self, header: &str, source_type: Option<ColumnType>) -> bool {
        let Some(name) = column_name(header) else {
            return false;
        };
        match self.table.column(name.as_str()) {
            Some(column) => {
                column.column_type != ColumnType::Text || source_type == Some(ColumnType::Text)
            }
            None => self.table.identifiers.iter().all(|(_, own)| *own != name),
        }
    }
}
