//! `tagma consent`: records, lifts and shows refusals, opt-ins and suppressions.

use std::path::PathBuf;

use clap::Subcommand;
use serde::Serialize;
use serde_json::json;
use tagma_client::{Connection, Failure, Progress, thousands};
use tagma_core::schema::Name;
use tagma_load::{FoundIdentifiers, IdColumn, IdentifierFile, LoadError, parse_column};
use tagma_proto::pb::delivery::v1::SetConsentRequest;

use super::{
    consent_columns::{self, BindArgs, UnbindArgs},
    consent_show::{self, ShowArgs},
    replies::{self, DecideArgs, RepliesArgs},
};
use crate::{
    args::{parse_person, resolve_person},
    commands::load::files::{FileFormat, TextArgs},
    console::Console,
    output::quantity,
};

/// The most addresses that `SetConsent` accepts.
const ADDRESSES_PER_CALL: usize = 100_000;

/// Enforce consent columns, and record opt-ins and opt-outs
#[derive(Debug, Subcommand)]
pub(crate) enum ConsentVerb {
    Set(SetArgs),
    Load(Box<LoadArgs>),
    Show(ShowArgs),
    Lift(LiftArgs),
    Replies(RepliesArgs),
    Decide(DecideArgs),
    /// List the columns that are bound as marketing consent, or look like it
    Columns,
    Bind(BindArgs),
    Unbind(UnbindArgs),
}

/// Record an opt-in or an opt-out for addresses, or for the current addresses of people
///
///     tagma consent set sms opted_out 13800138000 13800138001
///     tagma consent set mail opted_in --person member_no:10042
///
/// It covers every channel of the same medium, including those that are added later.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    consent: ConsentArgs,
    /// Addresses, such as phone numbers, or identifiers, such as member numbers
    #[arg(value_name = "ADDRESS", required_unless_present = "people")]
    addresses: Vec<String>,
    /// Person whose address is meant: TYPE:VALUE or oneid:N; can be repeated
    #[arg(long = "person", value_name = "P", value_parser = parse_person)]
    people: Vec<String>,
}

/// Record an opt-in or an opt-out for every address in a column of a file
///
///     tagma consent load sms opted_out unsubscribed.csv --column mobile
///
/// A list of opt-ins skips the addresses that have opted out, and counts them.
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
    /// Also opt in the addresses that have opted out; needs the manage_policy permission
    #[arg(long, requires = "reason")]
    override_refusals: bool,
    /// Why the refusals no longer apply, for their history
    #[arg(long, value_name = "TEXT", requires = "override_refusals")]
    reason: Option<String>,
    /// File format [default: detected from name and content]
    #[arg(long)]
    format: Option<FileFormat>,
    /// Excel worksheet to read [default: the first visible one]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    #[command(flatten)]
    text: TextArgs,
}

/// Lift a suppression or, with --reason, a refusal that was recorded by mistake
///
///     tagma consent lift mail ann@example.com
///     tagma consent lift --load 7 --reason "the export swapped yes and no"
///     tagma consent lift --person member_no:10042 --reason "the store ticked the wrong box"
///     tagma consent lift sms 13800138000 --reason "the wrong list was loaded"
///
/// Without --reason, it lifts the suppression after a bounce or a complaint on all channels of the
/// account. A complaint also opts its address out. A refusal by link, reply or complaint ends only
/// with an opt-in.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct LiftArgs {
    /// Channel name [default: the bound columns]
    channel: Option<String>,
    /// Addresses, such as e-mail addresses
    #[arg(value_name = "ADDRESS", required_unless_present_any = ["people", "load", "column"])]
    addresses: Vec<String>,
    /// Person whose addresses or accounts are meant: TYPE:VALUE or oneid:N; can be repeated
    #[arg(long = "person", value_name = "P", value_parser = parse_person)]
    people: Vec<String>,
    /// Load whose refusals in bound columns are lifted
    #[arg(long, value_name = "ID", requires = "reason", conflicts_with_all = ["channel", "people"])]
    load: Option<u64>,
    /// Column that is no longer bound, all of whose refusals are lifted
    #[arg(long, value_name = "TABLE.COLUMN", requires = "reason",
        conflicts_with_all = ["channel", "people", "load"])]
    column: Option<String>,
    /// Why the refusal is a mistake, for its history and the audit log
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

#[derive(Debug, clap::Args)]
struct ConsentArgs {
    /// Channel name
    channel: String,
    /// Consent to record
    #[arg(value_parser = ["opted_in", "opted_out"])]
    status: String,
    /// Topic that it is limited to [default: all topics]
    #[arg(long, value_name = "TEXT")]
    topic: Option<String>,
}

#[derive(Debug, Serialize)]
struct RecordedAnswer<'a> {
    channel: &'a str,
    status: &'a str,
    recorded: u64,
    unusable: u64,
    skipped: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_understood: Vec<&'a String>,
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
            let request = SetConsentRequest {
                oneids: resolve_people(&args.people, connection).await?,
                source: "staff".to_owned(),
                ..SetConsentRequest::default()
            };
            record(&args.consent, &args.addresses, request, connection, console).await
        }
        ConsentVerb::Load(args) => {
            let addresses = read(args, console).await?;
            let request = SetConsentRequest {
                source: "import".to_owned(),
                override_refusals: args.override_refusals,
                reason: args.reason.clone().unwrap_or_default(),
                ..SetConsentRequest::default()
            };
            record(&args.consent, &addresses, request, connection, console).await
        }
        ConsentVerb::Columns => consent_columns::list(connection, console).await,
        ConsentVerb::Bind(args) => consent_columns::bind(args, connection, console).await,
        ConsentVerb::Unbind(args) => consent_columns::unbind(args, connection, console).await,
        ConsentVerb::Show(args) => consent_show::show(args, connection, console).await,
        ConsentVerb::Lift(args) => lift(args, connection, console).await,
        ConsentVerb::Replies(args) => replies::list(args, connection, console).await,
        ConsentVerb::Decide(args) => replies::decide(args, connection, console).await,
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
    if args.channel.is_none() && args.reason.is_none() {
        let rule = "add --reason TEXT to lift a refusal, or name a CHANNEL to lift a suppression";
        return Err(Failure::Usage(rule.to_owned()));
    }
    let status = if args.reason.is_some() {
        "lift_refusal"
    } else {
        "lift_suppression"
    };
    let request = SetConsentRequest {
        channel: args.channel.clone().unwrap_or_default(),
        status: status.to_owned(),
        addresses: args.addresses.clone(),
        oneids: resolve_people(&args.people, connection).await?,
        reason: args.reason.clone().unwrap_or_default(),
        load: args.load.unwrap_or_default(),
        column: args.column.clone().unwrap_or_default(),
        ..SetConsentRequest::default()
    };
    let response = connection.set_consent(request).await?;
    let lifted = response.recorded;
    let unusable = response.unusable;
    let what = if args.reason.is_some() {
        "refusal"
    } else {
        "suppression"
    };
    console.note(&match args.channel {
        Some(_) => format!(
            "lifted the {what} of {}; {} unusable",
            quantity(lifted, "address", "addresses"),
            thousands(unusable)
        ),
        None => format!(
            "lifted the {what} of {}",
            quantity(lifted, "account", "accounts")
        ),
    });
    let mut json = json!({"channel": args.channel, "lifted": lifted, "unusable": unusable});
    if response.skipped > 0 {
        console.note(&format!(
            "{} opted out by a link, a reply or a complaint, which only an opt-in ends",
            quantity(response.skipped, "address has", "addresses have")
        ));
        json["skipped"] = response.skipped.into();
    }
    if response.without_consent > 0 {
        console.note(&format!(
            "{} no marketing until an agreement is loaded or recorded",
            quantity(
                response.without_consent,
                "person still gets",
                "people still get"
            )
        ));
        json["without_consent"] = response.without_consent.into();
    }
    console.json(&json).map(drop)
}

/// `request` has the people and the source.
async fn record(
    consent: &ConsentArgs,
    addresses: &[String],
    mut request: SetConsentRequest,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut answer = RecordedAnswer {
        channel: &consent.channel,
        status: &consent.status,
        recorded: 0,
        unusable: 0,
        skipped: 0,
        not_understood: Vec::new(),
    };
    let mut chunks = addresses.chunks(ADDRESSES_PER_CALL);
    // The people go with the first call, which is made even if there are no addresses.
    let first = chunks.next().unwrap_or_default();
    for chunk in std::iter::once(first).chain(chunks) {
        let request = SetConsentRequest {
            channel: consent.channel.clone(),
            status: consent.status.clone(),
            topic: consent.topic.clone().unwrap_or_default(),
            addresses: chunk.to_vec(),
            oneids: std::mem::take(&mut request.oneids),
            ..request.clone()
        };
        let response = connection.set_consent(request).await?;
        answer.recorded += response.recorded;
        answer.unusable += response.unusable;
        answer.skipped += response.skipped;
        let positions = response.unusable_positions.iter();
        let lines = positions.filter_map(|position| chunk.get(*position as usize));
        answer.not_understood.extend(lines);
    }
    for line in &answer.not_understood {
        console.note(&format!("not understood: {line:?}"));
    }
    // A script must not take a lost opt-out for a recorded one.
    if answer.recorded + answer.skipped == 0 && answer.unusable > 0 {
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
    if answer.skipped > 0 {
        console.note(&format!(
            "skipped {} opted out; --override-refusals --reason TEXT opts them in too",
            quantity(answer.skipped, "address that has", "addresses that have")
        ));
    }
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
    read_column(file, IdentifierFile::read_with_rounded, console).await
}

/// The values of the one column that `file` names, which the user chose with `--column`.
pub(crate) async fn read_column(
    file: IdentifierFile,
    reader: fn(&IdentifierFile, &Progress) -> Result<FoundIdentifiers, LoadError>,
    console: &mut Console,
) -> Result<Vec<String>, Failure> {
    let read = tokio::task::spawn_blocking(move || reader(&file, &Progress::hidden())).await;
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
