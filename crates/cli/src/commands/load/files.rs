//! `tagma load FILES…`.

use std::path::PathBuf;

use clap::ValueEnum;
use encoding_rs::Encoding;
use serde::Serialize;
use tagma_cells::{DateOrder, Spelling};
use tagma_client::{Connection, Failure};
use tagma_core::schema::{KeyScope, Name, Sensitivity, TableKind};
use tagma_core::time::{TimestampText, parse_timestamp};
use tagma_load::{
    Delimiter, FailedFile, IdColumn, LinkColumn, LoadEvent, LoadMode, LoadOptions, LoadReport,
    Normalization, RenamedColumn, Replacement, Session, TextOptions, TypedColumn, WaitingChildren,
    draft_table, load_files, measure_effect, parse_column, proposed_options,
};
use tokio_util::sync::CancellationToken;

use super::{
    LoadVerb,
    effect::{FigureJson, PendingLoad, RangeJson, effect_line},
    next_file::{NextFileArgs, matching_table},
    review::{propose, review},
    summary::{closing_lines, detail_lines, loaded_line, outcome, summarise},
};
use crate::{
    args::{BucketArgs, Mark, parse_encoding, parse_mark, parse_zone},
    console::Console,
    output::Bars,
};

/// Load CSV, NDJSON, Parquet or Excel files, or a database query, into a table
///
///     tagma load orders/ --table orders --kind events --create \
///         --id phone=mobile --id crm_id --time paid_at --timezone Asia/Shanghai
///     tagma load CDNOW_master.txt --table purchases --kind events --create \
///         --id customer_id --time date --delimiter whitespace
///     tagma load '会员*.csv.gz' --table members --exclude 身份证号 --rename '会员 ID=member'
///     tagma load clicks.ndjson.zst --table clicks
///     tagma load 客户.xlsx --table customers --sheet 2026
///     tagma load orders.csv --table order_lines --kind keyed --create --id phone \
///         --key order_id --key line --version updated_at
///     tagma load items.csv --table items --create --parent orders --on order_id
///     tagma load stores.csv --table stores --kind reference --create --key store_id
///     tagma load members.csv --table members --replace
///     tagma load cancelled.csv --table order_lines --delete
///     tagma load 's3://exports/2026-*/part-*.parquet' --table purchases --s3-region eu-west-1
///     tagma load postgres://reader@db/shop --query 'SELECT * FROM orders' --table orders
///     tagma load mysql://reader@db/crm --query members --table members
///
/// The encoding, the header row, total rows, and the notation of numbers and dates are detected and
/// reported; flags override them.
///
/// Files can be compressed with gzip or zstd. Directories and quoted glob patterns expand to their
/// files, in name order. A file is identified by its content: loading it again changes nothing, and
/// an interrupted load resumes where it stopped. Invalid rows do not stop a load; they are counted
/// and stored as dead letters with their reasons. `tagma load list` shows past loads.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true
)]
pub(crate) struct LoadArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<LoadVerb>,
    /// Sources to load, in order: files, directories, glob patterns, objects (s3://BUCKET/KEY,
    /// oss://…, cos://…) or a database (postgres://USER@HOST/DATABASE or mysql://…, with the
    /// password in PGPASSWORD, ~/.pgpass or MYSQL_PWD)
    #[arg(required = true, value_name = "FILES")]
    files: Vec<PathBuf>,
    /// Destination table [default: the only table that has the files' columns]
    #[arg(long, value_name = "TABLE", value_parser = Name::new)]
    table: Option<Name>,
    /// Create the table from the files' columns if it does not exist
    #[arg(long)]
    create: bool,
    /// Print the YAML documents that --create would apply, and load nothing; use them as a starting
    /// point for `tagma apply`
    #[arg(long)]
    print_table: bool,
    /// Table kind. events: keeps every row; attributes: keeps the latest value per person and
    /// column; keyed: keeps the row with the highest --version per --key; reference: rows that
    /// belong to no person, for joins [default: without --id, as `tagma import` proposes; else
    /// keyed if there is a --time, no --event, and a key is detected; otherwise events]
    #[arg(long)]
    kind: Option<Kind>,
    /// Key column of a keyed or reference table: rows with the same key replace each other; can be
    /// repeated
    #[arg(long = "key", value_name = "COLUMN", value_parser = parse_column)]
    key: Vec<Name>,
    /// Version column: of rows with the same key, the one with the highest value is kept
    /// [default: the last to arrive]
    #[arg(long = "version", id = "row_version", value_name = "COLUMN", value_parser = parse_column)]
    version: Option<Name>,
    /// Where the key of a keyed table is unique: in the whole table, or per person [default for
    /// --create: table, unless the files have one key under several customers]
    #[arg(long, value_name = "SCOPE")]
    key_scope: Option<Scope>,
    /// Parent table for --create: each row belongs to the parent row with its key, and so to that
    /// row's person and time. Without --key, the table's own key is detected
    #[arg(
        long,
        value_name = "TABLE",
        value_parser = Name::new,
        conflicts_with_all = ["ids", "keep_ids", "time", "timezone", "guests_by"]
    )]
    parent: Option<Name>,
    /// Column that holds the parent's key; repeat it for a key of several columns [default: the
    /// names of the parent's key]
    #[arg(long, value_name = "COLUMN[=KEY]", requires = "parent")]
    on: Vec<LinkColumn>,
    /// Column that the rows of one order share, such as its number: with it, the table that
    /// --create creates keeps rows without an identifier as guests; can be repeated
    #[arg(long, value_name = "COLUMN", value_parser = parse_column)]
    guests_by: Vec<Name>,
    /// Delete the rows with these keys; the files need only the key columns, and an identifier if
    /// keys are per person
    #[arg(long, conflicts_with_all = ["create", "print_table", "replace", "null_clears"])]
    delete: bool,
    /// Make the files the whole contents of the table, so that rows missing from them are deleted
    #[arg(long)]
    replace: bool,
    /// Complete a replacement even if it deletes an unusual share of the table, or the files have
    /// rejected rows; also load a range of dates that is held
    #[arg(long, conflicts_with = "delete")]
    allow_deletions: bool,
    /// When the dump was taken, such as 2026-06-30T02:00:00+08:00; it is rejected if the table has
    /// no versions and was written to since
    #[arg(long, value_name = "TIME", requires = "replace", value_parser = parse_taken_at)]
    taken_at: Option<i64>,
    /// Hold no file for repeated rows, omitted columns or unknown statuses, and detect no key for a
    /// new table
    #[arg(long)]
    no_duplicate_check: bool,
    /// Identifier type, and its column if the name differs; can be repeated, highest priority
    /// first, but a member number ranks highest and a device lowest
    #[arg(long = "id", value_name = "TYPE[=COLUMN]")]
    ids: Vec<IdColumn>,
    /// Normalization rule for an identifier type that --create creates, e.g. phone=phone:CN,
    /// email=email, crm_id=upper [default: detected for phone numbers and e-mail addresses,
    /// otherwise trim]
    #[arg(long = "normalize", value_name = "TYPE=RULE[:REGION]")]
    comparisons: Vec<Normalization>,
    /// Also store the identifier columns in the table
    #[arg(long)]
    keep_ids: bool,
    /// Time column, also available as `ts`
    #[arg(long, value_name = "COLUMN", value_parser = parse_column)]
    time: Option<Name>,
    /// Event name column, also available as `event`
    #[arg(long, value_name = "COLUMN", value_parser = parse_column)]
    event: Option<Name>,
    /// Time zone of timestamps without a UTC offset, for --create [default: the cluster's]
    #[arg(long, value_name = "ZONE", value_parser = parse_zone)]
    timezone: Option<String>,
    /// Column type for --create, instead of the inferred one: int, decimal(18,2), text, …
    #[arg(long = "type", value_name = "COLUMN=TYPE")]
    types: Vec<TypedColumn>,
    /// Sensitivity of a column for --create, such as address=internal; can be repeated
    /// [default: sensitive if it looks like personal data, otherwise internal]
    #[arg(long, value_name = "COLUMN=LEVEL", value_parser = parse_sensitivity, requires = "create")]
    sensitivity: Vec<(Name, Sensitivity)>,
    /// Column that is not loaded, by its header or name; can be repeated
    #[arg(long, value_name = "COLUMN")]
    exclude: Vec<String>,
    /// Name in the table for a column of the file; can be repeated
    #[arg(long, value_name = "HEADER=NAME")]
    rename: Vec<RenamedColumn>,
    /// Add the new columns to a table with `next_file`; with --create, those of all later files
    #[arg(long)]
    add_columns: bool,
    /// In an attributes table, let an empty field clear the earlier value instead of keeping it
    #[arg(long)]
    null_clears: bool,
    /// File format [default: detected from name and content]
    #[arg(long)]
    format: Option<FileFormat>,
    /// SELECT statement or table name to read from a database
    #[arg(long, value_name = "SQL|TABLE")]
    query: Option<String>,
    /// Excel worksheet to read [default: the first visible one that holds a table]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Stop at the first file that cannot be loaded
    #[arg(long)]
    stop_on_error: bool,
    #[command(flatten)]
    next: NextFileArgs,
    #[command(flatten)]
    text: TextArgs,
    #[command(flatten)]
    bucket: BucketArgs,
}

/// How text files are read.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Text files")]
pub(crate) struct TextArgs {
    /// Field delimiter: one or more characters, an escape such as `\x01`, `tab`, or `whitespace`
    /// for runs of blanks [default: a comma, or a tab in .tsv files; if the header row does not
    /// contain it: `;`, a tab or `|`]
    #[arg(long, value_name = "D")]
    delimiter: Option<Delimiter>,
    /// Character encoding: utf-8, gb18030, gbk, big5, utf-16le, shift_jis, … [default: detected]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    encoding: Option<&'static Encoding>,
    /// Quote character, or `none`
    #[arg(long, value_name = "C", default_value = "\"", value_parser = parse_mark)]
    quote: Mark,
    /// Escape character, e.g. `\`, or `none`
    #[arg(long, value_name = "C", default_value = "none", value_parser = parse_mark)]
    escape: Mark,
    /// Treat the first line as data, not as a header row; requires --columns
    #[arg(long, requires = "columns")]
    no_header: bool,
    /// Column names to use instead of those in the header row
    #[arg(long, value_name = "A,B,…", value_delimiter = ',', value_parser = Name::new)]
    columns: Vec<Name>,
    /// Number of lines to skip before the header row; with 0, title rows are detected
    #[arg(long, value_name = "N", default_value_t = 0)]
    skip_rows: u64,
    /// Number of rows to skip at the end, such as totals [default: detected]
    #[arg(long, value_name = "N")]
    skip_footer: Option<u16>,
    /// Read the file only as the flags say: detect no encoding, title or total rows, null markers,
    /// or notation of numbers and dates, and keep the padding and marks around values
    #[arg(long)]
    no_detect: bool,
    /// String that represents NULL; can be repeated [default: the empty string, and markers such as
    /// N/A in columns other than text]
    #[arg(long = "null-value", value_name = "TOKEN")]
    null_values: Vec<String>,
    /// Parse numbers with a decimal comma, as in `1,5`
    #[arg(long)]
    decimal_comma: bool,
    /// Thousands separator, e.g. `,` for `1,234.5`
    #[arg(long, value_name = "C")]
    thousands: Option<char>,
    /// Field order of dates that do not start with the year: `31/01/2026` or `01/31/2026`
    #[arg(long, value_name = "ORDER")]
    date_order: Option<DatesBegin>,
}

/// What stands first in a date.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum DatesBegin {
    #[value(name = "dmy")]
    ByDay,
    #[value(name = "mdy")]
    ByMonth,
}

/// What a file is.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum FileFormat {
    Csv,
    Ndjson,
    Parquet,
    Xlsx,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Kind {
    Events,
    Attributes,
    Keyed,
    Reference,
}

/// Where a key is unique.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Scope {
    Table,
    Person,
}

fn parse_sensitivity(text: &str) -> Result<(Name, Sensitivity), String> {
    let expected = "expected COLUMN=LEVEL, with public, internal, sensitive or restricted";
    let (column, level) = text.rsplit_once('=').ok_or(expected)?;
    let level = Sensitivity::from_name(level).ok_or(expected)?;
    Ok((parse_column(column)?, level))
}

impl From<Scope> for KeyScope {
    fn from(scope: Scope) -> Self {
        match scope {
            Scope::Table => Self::Table,
            Scope::Person => Self::Person,
        }
    }
}

#[derive(Debug, Serialize)]
struct Answer {
    loads: Vec<LoadReport>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    failed: Vec<FailedFile>,
    #[serde(skip_serializing_if = "Option::is_none")]
    quarantined: Option<tagma_load::Quarantined>,
    #[serde(skip_serializing_if = "Option::is_none")]
    joined: Option<tagma_load::JoinedPeople>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<WaitingChildren>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_scope: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    replacement: Option<Replacement>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    range: Option<RangeJson>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    effect: Vec<FigureJson>,
}

/// The table that would be made.
#[derive(Debug, Serialize)]
struct Drafted {
    documents: String,
}

pub(crate) async fn run(
    args: &LoadArgs,
    connection: &Connection,
    console: &mut Console,
    stop: &CancellationToken,
) -> Result<(), Failure> {
    let mut options = args.options(args.table(connection, console).await?)?;
    if (args.create || args.print_table)
        && let Some(proposed) = proposed_options(connection, &args.files, &options).await?
    {
        options = proposed;
        console.note(&format!("the new table has {}", table_flags(&options)));
    }
    let pending = PendingLoad {
        connection,
        files: &args.files,
        options: &options,
        stop,
    };
    if args.next.dry_run {
        return pending.dry_run(console).await;
    }
    if !args.next.yes && !args.print_table {
        pending.confirm(console).await?;
    }
    if args.create && console.shows_progress() {
        let status = connection.status(Default::default()).await?;
        if status.timezone == "UTC" && status.timezone_changeable && !status.timezone_chosen {
            console.note(
                "the cluster's time zone is UTC, which decides its days and quiet hours; `tagma \
                 cluster timezone` can change it only while no table exists",
            );
        }
    }
    let bars = Bars::new(console.shows_progress());
    let session = Session {
        connection,
        progress: &bars,
        stop: stop.clone(),
    };
    let mut tell = |told: LoadEvent<'_>| match told {
        LoadEvent::Note(note) => console.note(note),
        LoadEvent::Loaded(report) => {
            console.note(&loaded_line(report, options.mode));
            detail_lines(report).for_each(|line| console.note(&line));
        }
        LoadEvent::Failed(failed) => {
            console.note(&format!("error: {}", failed.message));
        }
    };
    if args.print_table {
        let documents = draft_table(&session, &args.files, &options, &mut tell).await?;
        let drafted = Drafted { documents };
        return match console.json(&drafted)? {
            true => Ok(()),
            false => console.line(drafted.documents.trim_end()),
        };
    }
    let mut done = load_files(&session, &args.files, &options, &mut tell).await?;
    drop(bars);
    let purpose = review(connection, &options, &mut done, console).await;
    summarise(&done, console);
    for line in done.quarantined.iter().flat_map(|report| report.lines()) {
        console.note(&line);
    }
    for line in closing_lines(&done) {
        console.note(&line);
    }
    let effect = stop.run_until_cancelled(measure_effect(connection, &options.table, &done));
    let effect = effect.await.unwrap_or_default();
    if let Some(line) = effect_line(&effect) {
        console.note(&line);
    }
    if let Some(purpose) = purpose.filter(|_| !console.is_json()) {
        propose(connection, options.table.as_str(), purpose, console).await;
    }
    let outcome = outcome(&done);
    let answer = Answer {
        loads: done.loads,
        failed: done.failed,
        quarantined: done.quarantined,
        joined: done.joined,
        waiting: done.waiting,
        key_scope: done.key_scope.map(KeyScope::name),
        replacement: done.replacement,
        warnings: done.warnings,
        range: done.range.map(RangeJson::from),
        effect: effect.into_iter().map(FigureJson::from).collect(),
    };
    console.json(&answer)?;
    outcome
}

/// The flags that give a table its kind, identifiers, key and time.
fn table_flags(options: &LoadOptions) -> String {
    let mut flags = Vec::from_iter(options.kind.map(|kind| format!("--kind {}", kind.name())));
    for id in &options.ids {
        flags.push(format!("--id {}={}", id.identifier, id.column));
    }
    flags.extend(options.key.iter().map(|key| format!("--key {key}")));
    flags.extend(options.time.iter().map(|time| format!("--time {time}")));
    flags.join(" ")
}

fn parse_taken_at(text: &str) -> Result<i64, &'static str> {
    // The source's clock may be five minutes ahead.
    let latest = std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
        + 300;
    match parse_timestamp(text) {
        Ok(TimestampText::Instant(micros)) if micros / 1_000_000 > latest.cast_signed() => {
            Err("that time is in the future: check its offset from UTC")
        }
        Ok(TimestampText::Instant(micros)) => Ok(micros),
        _ => Err("expected a timestamp with Z or an offset, such as 2026-06-30T02:00:00+08:00"),
    }
}

impl LoadArgs {
    async fn table(&self, connection: &Connection, console: &mut Console) -> Result<Name, Failure> {
        if let Some(table) = &self.table {
            return Ok(table.clone());
        }
        if self.create || self.print_table || self.delete || self.replace {
            let message = "--table is required with --create, --print-table, --delete or --replace";
            return Err(Failure::Usage(message.to_owned()));
        }
        let table = matching_table(connection, &self.files, self.sheet.as_deref()).await?;
        console.note(&format!("the files have the columns of table `{table}`"));
        Ok(table)
    }

    fn options(&self, table: Name) -> Result<LoadOptions, Failure> {
        Ok(LoadOptions {
            table,
            kind: self.kind.map(|kind| match kind {
                Kind::Events => TableKind::Events,
                Kind::Attributes => TableKind::Attributes,
                Kind::Keyed => TableKind::Keyed,
                Kind::Reference => TableKind::Reference,
            }),
            key: self.key.clone(),
            version: self.version.clone(),
            key_scope: self.key_scope.map(KeyScope::from),
            parent: self.parent.clone(),
            on: self.on.clone(),
            guests_by: self.guests_by.clone(),
            mode: match (self.delete, self.replace, self.allow_deletions) {
                (true, _, _) => LoadMode::Delete,
                (_, true, allow_deletions) => LoadMode::Replace { allow_deletions },
                _ => LoadMode::Add,
            },
            next_file: self.next.declared()?,
            appends: self.next.append,
            allow_deletions: self.allow_deletions,
            rejects_deletions: false,
            taken_at_us: self.taken_at,
            finds_duplicates: !self.no_duplicate_check,
            holds_missing_columns: false,
            ids: self.ids.clone(),
            comparisons: self.comparisons.clone(),
            unique: None,
            devices: Vec::new(),
            keep_ids: self.keep_ids,
            time: self.time.clone(),
            event: self.event.clone(),
            timezone: self.timezone.clone(),
            types: self.types.clone(),
            sensitivity: self.sensitivity.clone(),
            exclude: self.exclude.clone(),
            rename: self.rename.clone(),
            add_columns: self.add_columns,
            required: Vec::new(),
            null_clears: self.null_clears,
            create: self.create,
            format: self.format.map(FileFormat::format),
            sheet: self.sheet.clone(),
            query: self.query.clone(),
            text: self.text.options(),
            stops_on_error: self.stop_on_error,
            bucket: self.bucket.options(),
        })
    }
}

impl FileFormat {
    /// What loading calls it.
    pub(crate) fn format(self) -> tagma_load::Format {
        match self {
            Self::Csv => tagma_load::Format::Text,
            Self::Ndjson => tagma_load::Format::Json,
            Self::Parquet => tagma_load::Format::Parquet,
            Self::Xlsx => tagma_load::Format::Workbook,
        }
    }
}

impl TextArgs {
    /// How text files are read.
    pub(crate) fn options(&self) -> TextOptions {
        let nulls = match self.null_values.as_slice() {
            [] => vec![String::new()],
            given => given.to_vec(),
        };
        TextOptions {
            encoding: self.encoding,
            delimiter: self.delimiter.clone(),
            quote: self.quote.0,
            escape: self.escape.0,
            has_heading: !self.no_header,
            columns: self.columns.clone(),
            skip_rows: self.skip_rows,
            skip_footer: self.skip_footer.map(usize::from),
            detects: !self.no_detect,
            nulls,
            spelling: Spelling {
                decimal_comma: self.decimal_comma,
                thousands: self.thousands,
                date_order: self.date_order.map(|begin| match begin {
                    DatesBegin::ByDay => DateOrder::DayFirst,
                    DatesBegin::ByMonth => DateOrder::MonthFirst,
                }),
                ..Spelling::PLAIN
            },
            ..TextOptions::default()
        }
    }
}
