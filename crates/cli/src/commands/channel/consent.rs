//! `tagma consent`: opt-ins, opt-outs and suppressions of a channel's addresses.

use std::path::PathBuf;

use clap::Subcommand;
use serde::Serialize;
use tagma_client::{Connection, Failure, Progress, thousands};
use tagma_core::schema::Name;
use tagma_load::{IdColumn, IdentifierFile, parse_column};
use tagma_proto::pb::delivery::v1::{GetConsentRequest, SetConsentRequest};

use super::consent_columns::{self, BindArgs, UnbindArgs};
use crate::{
    args::{parse_person, resolve_person},
    commands::load::files::{FileFormat, TextArgs},
    console::Console,
    output::{Instant, quantity},
};

/// The most addresses that `SetConsent` accepts.
const ADDRESSES_PER_CALL: usize = 100_000;

/// Enforce consent columns, and record the opt-ins and opt-outs of a channel's addresses
#[derive(Debug, Subcommand)]
pub(crate) enum ConsentVerb {
    Set(SetArgs),
    Load(Box<LoadArgs>),
    Show(ShowArgs),
    Lift(LiftArgs),
    /// List the columns that are bound as marketing consent, or look like it
    Columns,
    Bind(BindArgs),
    Unbind(UnbindArgs),
}

/// Record an opt-in or an opt-out for addresses, or for the current addresses of people
///
///     tagma consent set sms opted_out 13800138000 13800138001
///     tagma consent set mail opted_in --person member_no:10042
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    consent: ConsentArgs,
    /// Addresses, such as phone numbers
    #[arg(value_name = "ADDRESS", required_unless_present = "people")]
    addresses: Vec<String>,
    /// Person whose address is meant: TYPE:VALUE or oneid:N; can be repeated
    #[arg(long = "person", value_name = "P", value_parser = parse_person)]
    people: Vec<String>,
}

/// Record an opt-in or an opt-out for every address in a column of a file
///
///     tagma consent load sms opted_out unsubscribed.csv --column mobile
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct LoadArgs {
    #[command(flatten)]
    consent: ConsentArgs,
    /// CSV, NDJSON, Parquet or Excel file
    file: PathBuf,
    /// Column that holds the addresses
    #[arg(long, value_name = "COLUMN", value_parser = parse_column)]
    column: Name,
    /// File format [default: detected from name and content]
    #[arg(long)]
    format: Option<FileFormat>,
    /// Excel worksheet to read [default: the first visible one]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    #[command(flatten)]
    text: TextArgs,
}

/// Lift the suppression of addresses that bounced or complained, on all channels of the account
///
/// A complaint also opts its address out. Record an opt-in to reach it again.
#[derive(Debug, clap::Args)]
pub(crate) struct LiftArgs {
    /// Channel name
    channel: String,
    /// Addresses, such as e-mail addresses
    #[arg(value_name = "ADDRESS", required_unless_present = "people")]
    addresses: Vec<String>,
    /// Person whose addresses are meant: TYPE:VALUE or oneid:N; can be repeated
    #[arg(long = "person", value_name = "P", value_parser = parse_person)]
    people: Vec<String>,
}

/// Print the consent of an address or a person (opted_in, opted_out or none), and any suppression
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Channel name
    channel: String,
    /// Address, such as a phone number
    #[arg(required_unless_present = "person", conflicts_with = "person")]
    address: Option<String>,
    /// Person whose address is meant: TYPE:VALUE or oneid:N
    #[arg(long, value_name = "P", value_parser = parse_person)]
    person: Option<String>,
}

#[derive(Debug, clap::Args)]
struct ConsentArgs {
    /// Channel name
    channel: String,
    /// Consent to record
    #[arg(value_parser = ["opted_in", "opted_out"])]
    status: String,
}

#[derive(Debug, Serialize)]
struct RecordedAnswer<'a> {
    channel: &'a str,
    status: &'a str,
    recorded: u64,
    unusable: u64,
}

/// Records or reads consent.
///
/// # Errors
/// The coordinator's error, or a file that cannot be read.
pub(crate) async fn run(
    verb: &ConsentVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        ConsentVerb::Set(args) => {
            let oneids = resolve_people(&args.people, connection).await?;
            record(&args.consent, &args.addresses, oneids, connection, console).await
        }
        ConsentVerb::Load(args) => {
            let addresses = read(args, console).await?;
            record(&args.consent, &addresses, Vec::new(), connection, console).await
        }
        ConsentVerb::Columns => consent_columns::list(connection, console).await,
        ConsentVerb::Bind(args) => consent_columns::bind(args, connection, console).await,
        ConsentVerb::Unbind(args) => consent_columns::unbind(args, connection, console).await,
        ConsentVerb::Show(args) => show(args, connection, console).await,
        ConsentVerb::Lift(args) => lift(args, connection, console).await,
    }
}

async fn resolve_people(people: &[String], connection: &Connection) -> Result<Vec<i64>, Failure> {
    let mut oneids = Vec::new();
    for person in people {
        oneids.push(resolve_person(person, connection).await?);
    }
    Ok(oneids)
}

async fn lift(
    args: &LiftArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = SetConsentRequest {
        channel: args.channel.clone(),
        status: "lift_suppression".to_owned(),
        addresses: args.addresses.clone(),
        oneids: resolve_people(&args.people, connection).await?,
    };
    let response = connection.set_consent(request).await?;
    let (lifted, unusable) = (response.recorded, response.unusable);
    console.note(&format!(
        "lifted the suppression of {}; {} unusable",
        quantity(lifted, "address", "addresses"),
        thousands(unusable)
    ));
    let json = serde_json::json!({"channel": args.channel, "lifted": lifted, "unusable": unusable});
    console.json(&json).map(drop)
}

async fn record(
    consent: &ConsentArgs,
    addresses: &[String],
    mut oneids: Vec<i64>,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut answer = RecordedAnswer {
        channel: &consent.channel,
        status: &consent.status,
        recorded: 0,
        unusable: 0,
    };
    let mut chunks = addresses.chunks(ADDRESSES_PER_CALL);
    // The people go with the first call, which is made even if there are no addresses.
    let first = chunks.next().unwrap_or_default();
    for chunk in std::iter::once(first).chain(chunks) {
        let request = SetConsentRequest {
            channel: consent.channel.clone(),
            status: consent.status.clone(),
            addresses: chunk.to_vec(),
            oneids: std::mem::take(&mut oneids),
        };
        let response = connection.set_consent(request).await?;
        answer.recorded += response.recorded;
        answer.unusable += response.unusable;
    }
    // A script must not take a lost opt-out for a recorded one.
    if answer.recorded == 0 && answer.unusable > 0 {
        return Err(Failure::invalid(format!(
            "nothing was recorded: channel `{}` cannot use any of the given addresses",
            answer.channel
        )));
    }
    console.note(&format!(
        "{} recorded for {} of channel {}; {} unusable",
        answer.status,
        quantity(answer.recorded, "address", "addresses"),
        answer.channel,
        thousands(answer.unusable)
    ));
    console.json(&answer).map(drop)
}

async fn read(args: &LoadArgs, console: &mut Console) -> Result<Vec<String>, Failure> {
    let file = IdentifierFile {
        path: args.file.clone(),
        ids: vec![IdColumn {
            identifier: args.column.clone(),
            column: args.column.clone(),
        }],
        format: args.format.map(FileFormat::format),
        sheet: args.sheet.clone(),
        text: args.text.options(),
    };
    read_column(file, console).await
}

/// The values of the one column that `file` names, which the user chose with `--column`.
pub(crate) async fn read_column(
    file: IdentifierFile,
    console: &mut Console,
) -> Result<Vec<String>, Failure> {
    let read = tokio::task::spawn_blocking(move || file.read(&Progress::hidden())).await;
    let found = read.map_err(|error| Failure::internal("reading the file", error))?;
    // The reader's message names the flag of `tagma list create`.
    let found = found.map_err(|error| {
        let failure = Failure::from(error);
        let message = failure.to_string().replace("by --id ", "by --column ");
        Failure::local(failure.kind(), message)
    })?;
    if let Some(note) = &found.note {
        console.note(note);
    }
    let batches = found.identifiers.into_iter();
    Ok(batches.flat_map(|batch| batch.values).collect())
}

async fn show(
    args: &ShowArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let oneid = match &args.person {
        Some(person) => resolve_person(person, connection).await?,
        None => 0,
    };
    let request = GetConsentRequest {
        channel: args.channel.clone(),
        address: args.address.clone().unwrap_or_default(),
        oneid,
    };
    let response = connection.get_consent(request).await?;
    let mut json = serde_json::json!({"channel": args.channel, "status": response.status});
    if let Some(Instant(time)) = response.suppressed_unix_us.map(Instant::new) {
        console.note(&format!(
            "suppressed after a {} at {time}: `tagma consent lift` ends that",
            response.suppression
        ));
        json["suppression"] = response.suppression.into();
        json["suppressed_at"] = time.into();
    }
    if console.json(&json)? {
        return Ok(());
    }
    console.line(&response.status)
}
