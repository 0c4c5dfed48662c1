//! `tagma members`: who is in an expression, to a file.

use std::io::Write;

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Int64Type, SchemaRef},
    ipc::reader::StreamReader,
};
use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{
    OneId,
    outbound::DeliveryPurpose,
    time::{Zone, print_timestamp},
};
use tagma_load::export::{
    CsvMembers, CsvOptions, Existing, MemberFormat, MemberTarget, MemberWriter, members_schema,
    open_file,
};
use tagma_proto::{
    RemoteError,
    pb::segment::v1::{MembersRequest, MembersResponse},
};

use super::member_stream::MemberStream;
use crate::{
    args::{CsvArgs, OverwriteArgs, ReadAtArgs, read_of},
    commands::launch::{LaunchArgs, Subject},
    console::Console,
    output::{Bar, Instant, cluster_zone, quantity},
};

/// Write the people who match an expression to a file, once; `export` runs on a schedule
///
///     tagma members "segment('win_back')" --out win_back.csv --with monetary,recency \
///         --identifiers customer_id
///     tagma members "city = '上海'" --out - --identifiers phone | head
///
/// People are written in OneID order. In CSV, an empty field means no value, and multiple
/// identifiers of one type are joined by `;`, current first. The file appears only when it is
/// complete. An interrupted stream resumes automatically. To resume manually, use --after with the
/// --at and --as-of of the first part.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct MembersArgs {
    /// Segment expression
    #[arg(value_name = "EXPR")]
    expr: String,
    /// Output file: FILE.csv, FILE.xlsx, FILE.parquet, FILE.jsonl, or - for CSV on standard output
    #[arg(long, value_name = "FILE", value_parser = MemberTarget::parse)]
    out: MemberTarget,
    #[command(flatten)]
    overwrite: OverwriteArgs,
    #[command(flatten)]
    csv: CsvArgs,
    /// Tags to export with each person
    #[arg(long, value_name = "TAG,…", value_delimiter = ',')]
    with: Vec<String>,
    /// Identifier types to export with each person
    #[arg(long, value_name = "TYPE,…", value_delimiter = ',')]
    identifiers: Vec<String>,
    #[command(flatten)]
    usage: UseArgs,
    /// Export only people with a OneID greater than this
    #[arg(long, value_name = "ONEID")]
    after: Option<OneId>,
    #[command(flatten)]
    at: ReadAtArgs,
    #[command(flatten)]
    launch: LaunchArgs,
}

// What an export is for, which decides whom it omits.
#[derive(Debug, clap::Args)]
pub(super) struct UseArgs {
    /// What the file is for: marketing omits people who refuse it and the control group, and
    /// service those who refuse all messages; all but marketing need the send_service permission
    /// [default: marketing if it has phone numbers or addresses, and otherwise omit no one]
    #[arg(long, value_parser = DeliveryPurpose::ALL.map(DeliveryPurpose::name))]
    purpose: Option<String>,
    /// The file is for a partner: omit people who refuse sharing, whatever its columns and purpose
    #[arg(long)]
    third_party: bool,
    /// The file stays inside the business: for marketing, keep people who refuse only sharing
    #[arg(long, conflicts_with = "third_party")]
    internal: bool,
}

impl UseArgs {
    /// A request that states this use, and nothing else.
    pub(super) fn request(&self) -> MembersRequest {
        MembersRequest {
            purpose: self.purpose.clone().unwrap_or_default(),
            third_party: self.third_party,
            internal: self.internal,
            ..MembersRequest::default()
        }
    }
}

#[derive(Debug, Serialize)]
struct Answer {
    file: String,
    count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    omitted: Option<u64>,
    index: u64,
    as_of: Instant,
}

pub(crate) async fn run(
    args: &MembersArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    if let MemberTarget::File { path, .. } = &args.out {
        // Before anything is asked.
        args.overwrite.existing().check(path)?;
    }
    let mut read = read_of([&args.expr], &args.with);
    read.export = true;
    let request = MembersRequest {
        expression: Some(args.expr.clone().into()),
        at: Some(args.at.after_refresh(read, connection, console).await?),
        with: args.with.clone(),
        identifiers: args.identifiers.clone(),
        after_oneid: args.after.map_or(0, OneId::get),
        ..args.usage.request()
    };
    if request.at.as_ref().is_none_or(|at| at.log_index.is_none()) {
        let subject = Subject::Audience(args.expr.clone());
        args.launch.confirm(subject, connection, console).await?;
    }
    let destination = Destination {
        target: &args.out,
        existing: args.overwrite.existing(),
        csv: args.csv.options(),
    };
    let mut received = Received::default();
    let written = write_to(destination, request, connection, console, &mut received).await;
    let MemberTarget::File { path, .. } = &args.out else {
        return written.map_err(|failure| received.broken_off(failure));
    };
    written?;
    let answer = Answer {
        file: path.display().to_string(),
        count: received.rows,
        omitted: received.omitted,
        index: received.log_index,
        as_of: Instant::new(received.as_of_unix_us),
    };
    console.json(&answer)?;
    console.note(&format!(
        "wrote {} to {}, at index {} as of {}",
        quantity(answer.count, "person", "people"),
        answer.file,
        answer.index,
        print_timestamp(received.as_of_unix_us)
    ));
    Ok(())
}

/// Where and how members are written.
pub(super) struct Destination<'a> {
    pub(super) target: &'a MemberTarget,
    pub(super) existing: Existing,
    pub(super) csv: CsvOptions,
}

/// Writes everybody who is asked for; `received` tells how far that came.
///
/// # Errors
/// As for every call; where the output cannot be written.
pub(super) async fn write_to(
    destination: Destination<'_>,
    request: MembersRequest,
    connection: &Connection,
    console: &mut Console,
    received: &mut Received,
) -> Result<(), Failure> {
    let shows_progress = console.shows_progress();
    let (existing, csv) = (destination.existing, destination.csv);
    let open: Box<Open<'_>> = match destination.target {
        MemberTarget::StandardOutput => {
            let output: &mut dyn Write = console.data();
            Box::new(|schema| Ok(Box::new(CsvMembers::new(output, schema, csv)?)))
        }
        MemberTarget::File { path, format } => {
            let zone = match format {
                MemberFormat::Excel => cluster_zone(connection).await?,
                _ => Zone::UTC,
            };
            Box::new(move |schema| open_file((path, existing), *format, csv, schema, zone))
        }
    };
    receive(connection, request, open, (shows_progress, &mut *received)).await?;
    if let Some(omitted) = received.omitted.filter(|people| *people > 0) {
        let people = quantity(omitted, "person", "people");
        console.note(&format!(
            "omitted {people} for a refusal or the control group; --purpose and --internal say \
             what the file is for"
        ));
    }
    Ok(())
}

/// Makes the writer once the columns are known.
type Open<'a> = dyn FnOnce(&SchemaRef) -> Result<Box<dyn MemberWriter + 'a>, Failure> + 'a;

/// What came in, message by message.
#[derive(Debug, Default)]
pub(super) struct Received {
    is_begun: bool,
    rows: u64,
    /// People who are asked for, whether or not they are to come.
    count: u64,
    /// Those who are to come.
    expected: u64,
    /// Those whom a purpose omits.
    omitted: Option<u64>,
    log_index: u64,
    as_of_unix_us: i64,
    last_oneid: i64,
}

/// Writes every member.
async fn receive<'a>(
    connection: &Connection,
    request: MembersRequest,
    open: Box<Open<'a>>,
    (shows_progress, received): (bool, &mut Received),
) -> Result<(), Failure> {
    let empty = members_schema(&request);
    let mut open = Some(open);
    let mut writer: Option<Box<dyn MemberWriter + 'a>> = None;
    let mut progress = Bar::hidden();
    received.last_oneid = request.after_oneid;
    let mut stream = MemberStream::open(connection, request).await?;
    while let Some(message) = stream.next().await? {
        if !received.is_begun {
            received.begin(&message);
            progress = Bar::rows(shows_progress, received.expected, "writing members");
        }
        for batch in batches(&message)? {
            if let Some(open) = open.take() {
                let opened = open(&batch.schema())?;
                opened.check_room(received.expected)?;
                writer = Some(opened);
            }
            received.take(&batch, &message)?;
            if let Some(writer) = &mut writer {
                writer.write(&batch)?;
            }
            progress.advance(batch.num_rows() as u64);
        }
        let moment = (received.log_index, received.as_of_unix_us);
        stream.go_on_behind(received.last_oneid, moment);
    }
    progress.done();
    received.check()?;
    let writer = match (writer, open) {
        (Some(writer), _) => writer,
        (None, Some(open)) => open(&empty)?,
        (None, None) => return Err(Failure::internal("members", "no writer was opened")),
    };
    writer.finish()
}

impl Received {
    fn begin(&mut self, first: &MembersResponse) {
        self.is_begun = true;
        self.count = first.count;
        self.expected = first.remaining;
        self.omitted = first.omitted;
        self.log_index = first.log_index;
        self.as_of_unix_us = first.as_of_unix_us;
    }

    fn take(&mut self, batch: &RecordBatch, message: &MembersResponse) -> Result<(), Failure> {
        if message.log_index != self.log_index || message.count != self.count {
            return Err(Failure::internal(
                "members",
                "parts of the response have different log indexes",
            ));
        }
        let oneids = batch
            .column_by_name("oneid")
            .filter(|c| *c.data_type() == DataType::Int64);
        let Some(oneids) = oneids else {
            return Err(Failure::internal(
                "members",
                "the response has no `oneid` column",
            ));
        };
        for oneid in oneids.as_primitive::<Int64Type>().values() {
            if *oneid <= self.last_oneid {
                return Err(Failure::internal(
                    "members",
                    "OneIDs are not in ascending order",
                ));
            }
            self.last_oneid = *oneid;
        }
        self.rows += batch.num_rows() as u64;
        Ok(())
    }

    fn check(&self) -> Result<(), Failure> {
        if !self.is_begun {
            return Err(Failure::internal("members", "the response is empty"));
        }
        if self.rows == self.expected {
            return Ok(());
        }
        let message = format!("received {} people, expected {}", self.rows, self.expected);
        Err(Failure::internal("members", message))
    }

    /// The error of a stream that broke for good, with how to get the rest: what was written to
    /// standard output stays there.
    fn broken_off(&self, failure: Failure) -> Failure {
        match failure {
            Failure::Remote(error) if self.rows > 0 => {
                let message = format!(
                    "{}; to export the rest, add --after {} --at {} --as-of {}",
                    error.message,
                    self.last_oneid,
                    self.log_index,
                    print_timestamp(self.as_of_unix_us)
                );
                Failure::Remote(RemoteError { message, ..error })
            }
            other => other,
        }
    }
}

fn batches(message: &MembersResponse) -> Result<Vec<RecordBatch>, Failure> {
    if message.members_ipc.is_empty() {
        return Ok(Vec::new());
    }
    let damaged = |error| Failure::internal("cannot decode the Arrow stream of members", error);
    let reader = StreamReader::try_new(message.members_ipc.as_ref(), None).map_err(damaged)?;
    let schema = reader.schema();
    let read: Result<Vec<RecordBatch>, _> = reader.collect();
    let mut read = read.map_err(damaged)?;
    if read.is_empty() {
        // A stream without batches still tells the columns.
        read.push(RecordBatch::new_empty(schema));
    }
    Ok(read)
}

#[cfg(test)]
#[path = "members_tests.rs"]
mod tests;
