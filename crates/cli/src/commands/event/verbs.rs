//! `tagma event`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{ErrorKind, catalog::Origin};
use tagma_proto::pb::catalog::v1::{
    ApplyRequest, BusinessEventPreview, ListBusinessEventsRequest, PreviewBusinessEventRequest,
    ProposalQuestion, ProposeBusinessEventRequest, ProposeBusinessEventResponse,
    ProposeConversionsRequest, SourceFile, StatusChoice,
};

use super::{
    concepts::save_concepts,
    output::{event_json, print_proposal},
    statuses::{ClassArgs, STATUSES_HEADING, check_classified},
};
use crate::{console::Console, output::Grid};

/// Define and inspect business events, such as a purchase; `events` shows their metrics
#[derive(Debug, clap::Subcommand)]
pub(crate) enum EventVerb {
    /// List the business events with their definitions
    List,
    /// Print an event's document, its statuses and its totals
    Show(NameArgs),
    Propose(Box<ProposeArgs>),
    /// Mark a saved proposal as confirmed
    Confirm(NameArgs),
    Classify(ClassifyArgs),
    /// Print the tags, segments and views over an event's tables, rewritten to read the event
    ///
    /// Nothing is changed. Pass the output to `tagma plan` and `tagma apply`.
    Convert(NameArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Event name
    name: String,
}

/// Derive a purchase, services, visits, bookings and tags such as the balance from tables
///
///     tagma event propose                      # print it, with its figures and questions
///     tagma event propose orders --answer orders.amount=paid --confirm
///     tagma event propose products --save      # link a catalogue with the saved purchase
///     tagma event propose check_ins --confirm  # add what a further table has
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ProposeArgs {
    /// Tables to add [default: all, for what the catalog lacks]
    tables: Vec<String>,
    /// Event name [default: the saved purchase's, or purchase]
    #[arg(long)]
    name: Option<String>,
    /// Answer to a question of the proposal; can be repeated
    #[arg(long = "answer", value_name = "KEY=VALUE", value_parser = parse_answer)]
    answers: Vec<(String, String)>,
    /// Save the proposal; a new event stays unconfirmed
    #[arg(long)]
    save: bool,
    /// Save the proposal as confirmed; rejected while it has open questions or unknown statuses
    #[arg(long)]
    confirm: bool,
    #[command(flatten)]
    statuses: StatusArgs,
}

/// Assign statuses of a saved event to classes
///
///     tagma event classify purchase --counted Paid --cancelled 已取消
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ClassifyArgs {
    /// Event name
    name: String,
    #[command(flatten)]
    statuses: StatusArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = STATUSES_HEADING)]
struct StatusArgs {
    #[command(flatten)]
    classes: ClassArgs,
    /// Source, or table of refunds, that has these statuses [default: all sources]
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
}

pub(crate) fn parse_answer(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl StatusArgs {
    fn choices(&self) -> Result<Vec<StatusChoice>, Failure> {
        self.classes
            .choices(self.source.as_deref().unwrap_or_default())
    }
}

pub(crate) async fn run(
    verb: &EventVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (name, statuses) = match verb {
        EventVerb::List => return list(connection, console).await,
        EventVerb::Propose(args) => return propose(args, connection, console).await,
        EventVerb::Convert(args) => return convert(&args.name, connection, console).await,
        EventVerb::Show(args) | EventVerb::Confirm(args) => (&args.name, Vec::new()),
        EventVerb::Classify(args) => (&args.name, args.statuses.choices()?),
    };
    if matches!(verb, EventVerb::Classify(_)) && statuses.is_empty() {
        let message = "give a status with --counted, --pending, --cancelled or --refunded";
        return Err(Failure::Usage(message.to_owned()));
    }
    let request = PreviewBusinessEventRequest {
        name: name.clone(),
        statuses,
        confirm: matches!(verb, EventVerb::Confirm(_)),
        ..PreviewBusinessEventRequest::default()
    };
    let response = connection.preview_business_event(request).await?;
    let preview = response.preview.unwrap_or_default();
    let index = save_changes(&preview, connection, console).await?;
    let shown = ProposeBusinessEventResponse {
        preview: Some(preview),
        ..ProposeBusinessEventResponse::default()
    };
    print_proposal(&shown, index, console)
}

async fn list(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = ListBusinessEventsRequest::default();
    let events = connection.list_business_events(request).await?.events;
    if console.json(&json!({"events": Value::from_iter(events.iter().map(event_json))}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["event", "kind", "confirmed", "definition"]);
    for event in events {
        let confirmed = if event.confirmed { "yes" } else { "no" };
        grid.row([event.name, event.kind, confirmed.to_owned(), event.sentence]);
    }
    console.grid(&grid)
}

async fn propose(
    args: &ProposeArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ProposeBusinessEventRequest {
        tables: args.tables.clone(),
        name: args.name.clone().unwrap_or_default(),
        answers: args.answers.iter().cloned().collect(),
        statuses: args.statuses.choices()?,
        confirm: args.confirm,
        ..ProposeBusinessEventRequest::default()
    };
    let response = connection.propose_business_event(request).await?;
    let concepts = &response.concepts;
    if response.preview.is_none() && concepts.is_empty() {
        if args.tables.is_empty() {
            let message = "no table looks like orders: name one, as in `tagma event propose TABLE`";
            return Err(Failure::local(ErrorKind::NotFound, message));
        }
        console.note(
            "these tables add nothing: their concepts are already defined, and they hold no \
             further sales (to count one as sales, add --answer TABLE.kind=purchase)",
        );
        return console.json(&json!({"index": null})).map(drop);
    }
    let mut index = None;
    if args.save || args.confirm {
        check_answered(response.preview.as_ref(), &response.questions)?;
        if args.confirm {
            let totals = response.preview.iter().flat_map(|one| &one.statuses);
            check_classified(totals, "row", "rows")?;
        }
        for concept in concepts {
            check_answered(concept.preview.as_ref(), &concept.questions)?;
        }
        if let Some(preview) = &response.preview {
            index = save_changes(preview, connection, console).await?;
        }
        index = save_concepts(concepts, connection, console)
            .await?
            .or(index);
    }
    print_proposal(&response, index, console)?;
    if concepts.is_empty() && response.preview.is_some_and(|preview| !preview.changed) {
        console.note("the proposal adds nothing to the saved event");
    } else if index.is_none() {
        console.note("nothing is saved: to accept the proposal, add --confirm");
    }
    Ok(())
}

fn check_answered(
    preview: Option<&BusinessEventPreview>,
    questions: &[ProposalQuestion],
) -> Result<(), Failure> {
    let open = questions.iter().filter(|one| one.open);
    let open = Vec::from_iter(open.map(|one| format!("--answer '{}={}'", one.key, one.answer)));
    let event = preview.and_then(|preview| preview.event.as_ref());
    if !open.is_empty() && event.is_some_and(|event| event.confirmed) {
        return Err(Failure::invalid(format!(
            "a confirmed event cannot have open questions: see them without --save and \
             --confirm, or accept the assumed answers with {}",
            open.join(" ")
        )));
    }
    Ok(())
}

/// Saves a changed event without changing its origin, and returns the index of the entry.
pub(crate) async fn save_changes(
    preview: &BusinessEventPreview,
    connection: &Connection,
    console: &mut Console,
) -> Result<Option<u64>, Failure> {
    let Some(event) = preview.event.clone().filter(|_| preview.changed) else {
        return Ok(None);
    };
    let mut request = ApplyRequest {
        request_id: request_id(),
        ..ApplyRequest::default()
    };
    let is_from_file = event.origin == Origin::Repository.name();
    if is_from_file {
        request.files.push(SourceFile {
            name: event.name,
            text: event.yaml,
        });
    } else {
        request.edits.extend(event.edit);
    }
    let applied = connection.apply(request).await?;
    connection.wait_served(applied.log_index).await?;
    for warning in applied.warnings {
        console.note(&format!("warning: {warning}"));
    }
    if is_from_file {
        console
            .note("warning: update the event's file too, or `tagma apply` will undo this change");
    }
    Ok(Some(applied.log_index))
}

async fn convert(
    name: &str,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ProposeConversionsRequest {
        name: name.to_owned(),
        at_least: None,
    };
    let found = connection.propose_conversions(request).await?.conversions;
    let listed = found
        .iter()
        .map(|one| json!({"kind": one.kind, "name": one.name, "yaml": one.yaml}));
    if console.json(&json!({"conversions": Value::from_iter(listed)}))? {
        return Ok(());
    }
    if found.is_empty() {
        console.note("no tag, segment or view can be converted");
        return Ok(());
    }
    console.line(&Vec::from_iter(found.iter().map(|one| one.yaml.trim_end())).join("\n---\n"))
}
