//! `tagma consent`: records, lifts and shows refusals, opt-ins and suppressions.

use std::path::PathBuf;

use clap::Subcommand;
use serde::Serialize;
use serde_json::{Value, json};
use tagma_client::{Connection, Failure, Progress, thousands};
use tagma_core::schema::Name;
use tagma_load::{IdColumn, IdentifierFile, parse_column};
use tagma_proto::pb::delivery::v1::{
    ConsentStatement, GetConsentRequest, ListPersonConsentRequest, SetConsentRequest,
};

use super::consent_columns::{self, BindArgs, UnbindArgs};
use crate::{
    args::{parse_person, resolve_person},
    commands::load::files::{FileFormat, TextArgs},
    console::Console,
    output::{Grid, Instant, quantity},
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
    /// Also opt in the addresses that have opted out
    #[arg(long)]
    override_refusals: bool,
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

/// Print the consent of an address or a person (opted_in, opted_out or none), and its history
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Channel name [default: all channels and bound columns]
    #[arg(required_unless_present = "person")]
    channel: Option<String>,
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
    skipped: u64,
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
                ..SetConsentRequest::default()
            };
            record(&args.consent, &addresses, request, connection, console).await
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
    };
    let mut chunks = addresses.chunks(ADDRESSES_PER_CALL);
    // The people go with the first call, which is made even if there are no addresses.
    let first = chunks.next().unwrap_or_default();
    for chunk in std::iter::once(first).chain(chunks) {
        let request = SetConsentRequest {
            channel: consent.channel.clone(),
            status: consent.status.clone(),
            addresses: chunk.to_vec(),
            oneids: std::mem::take(&mut request.oneids),
            ..request.clone()
        };
        let response = connection.set_consent(request).await?;
        answer.recorded += response.recorded;
        answer.unusable += response.unusable;
        answer.skipped += response.skipped;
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
            "skipped {} opted out; --override-refusals opts them in too",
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
    let Some(channel) = &args.channel else {
        return show_person(oneid, connection, console).await;
    };
    let request = GetConsentRequest {
        channel: channel.clone(),
        address: args.address.clone().unwrap_or_default(),
        oneid,
    };
    let response = connection.get_consent(request).await?;
    let mut json = json!({"channel": args.channel, "status": response.status});
    if let Some(Instant(time)) = response.suppressed_unix_us.map(Instant::new) {
        console.note(&format!(
            "suppressed after a {} at {time}: `tagma consent lift` ends that",
            response.suppression
        ));
        json["suppression"] = response.suppression.into();
        json["suppressed_at"] = time.into();
    }
    if !response.history.is_empty() {
        json["history"] = response.history.iter().map(statement_json).collect();
    }
    if console.json(&json)? {
        return Ok(());
    }
    // Scripts read the one word on standard output.
    for statement in &response.history {
        let cells = statement_cells(statement);
        console.note(cells.join("  ").trim_end());
    }
    if oneid != 0 {
        // The status covers only the channel. The caller may lack the permissions for the rest.
        let request = ListPersonConsentRequest { oneid };
        let found = connection.list_person_consent(request).await;
        let columns = found.into_iter().flat_map(|one| one.marketing);
        for one in columns.filter(|one| one.status == "opted_out") {
            let medium = medium_text(&one.medium);
            console.note(&format!("refuses marketing ({medium}) in a consent column"));
        }
    }
    console.line(&response.status)
}

async fn show_person(
    oneid: i64,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ListPersonConsentRequest { oneid };
    let found = connection.list_person_consent(request).await?;
    let marketing = found.marketing.iter();
    let marketing = marketing.map(|one| json!({"medium": one.medium, "status": one.status}));
    let channels = found.channels.iter();
    let channels = channels.map(|one| json!({"channel": one.channel, "status": one.status}));
    let json = json!({
        "marketing": Vec::from_iter(marketing),
        "channels": Vec::from_iter(channels),
        "history": Vec::from_iter(found.history.iter().map(statement_json)),
    });
    if console.json(&json)? {
        return Ok(());
    }
    for one in &found.marketing {
        let medium = medium_text(&one.medium);
        console.line(&format!("marketing ({medium}): {}", one.status))?;
    }
    for one in &found.channels {
        console.line(&format!("channel {}: {}", one.channel, one.status))?;
    }
    if found.history.is_empty() {
        console.note("no refusal has ever been recorded");
        return Ok(());
    }
    let mut grid = Grid::new(&[
        "recorded", "choice", "source", "in", "covers", "account", "note",
    ]);
    for statement in &found.history {
        grid.row(statement_cells(statement));
    }
    console.grid(&grid)
}

fn medium_text(medium: &str) -> &str {
    if medium == "all" { "all media" } else { medium }
}

fn statement_cells(one: &ConsentStatement) -> [String; 7] {
    let by = format!("by {}", one.author);
    let lacks_origin = one.recorded_unix_us.is_none() && one.source == "unknown";
    let notes = [
        (one.refuses, "in effect"),
        (lacks_origin, "its time and source were not recorded"),
        (one.undone, "its load was undone"),
        (one.unordered, "not known to be later than the refusal"),
        (!one.author.is_empty(), by.as_str()),
        (!one.reason.is_empty(), one.reason.as_str()),
    ];
    let notes = notes.into_iter().filter(|note| note.0).map(|note| note.1);
    let recorded = one.recorded_unix_us.map(|time| Instant::new(time).0);
    [
        recorded.unwrap_or_else(|| "unknown".to_owned()),
        one.choice.clone(),
        one.source.clone(),
        format!("{}{}", one.channel, one.column),
        format!("{} ({})", one.purpose, medium_text(&one.medium)),
        one.account.chars().take(8).collect(),
        Vec::from_iter(notes).join("; "),
    ]
}

fn statement_json(one: &ConsentStatement) -> Value {
    let time = |micros: Option<i64>| micros.map(|micros| Instant::new(micros).0);
    json!({
        "recorded_at": time(one.recorded_unix_us),
        "stated_at": time(one.stated_unix_us),
        "choice": one.choice,
        "refuses": one.refuses,
        "source": one.source,
        "medium": one.medium,
        "purpose": one.purpose,
        "channel": one.channel,
        "column": one.column,
        "account": one.account,
        "author": one.author,
        "reason": one.reason,
        "undone": one.undone,
        "unordered": one.unordered,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_without_time_and_source_has_a_note() {
        let mut statement = ConsentStatement {
            choice: "agreed".to_owned(),
            source: "unknown".to_owned(),
            ..ConsentStatement::default()
        };
        let [.., note] = statement_cells(&statement);
        assert_eq!(note, "its time and source were not recorded");

        statement.source = "staff".to_owned();
        statement.recorded_unix_us = Some(1);
        let [.., note] = statement_cells(&statement);
        assert_eq!(note, "");
    }
}
