//! `tagma get`, and the kinds of documents.

use clap::ValueEnum;
use serde_json::{Map, Value, json};
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, Message,
    catalog::{DefinitionKind, Origin},
};
use tagma_proto::pb::{
    catalog::v1::{Document, GetDocumentsRequest, ListBusinessEventsRequest},
    delivery::v1::{ListCampaignsRequest, ListChannelsRequest, ListSavedMessagesRequest},
    export::v1::ListScheduledExportsRequest,
    ingest::v1::ListConnectorsRequest,
    slot::v1::ListSlotsRequest,
};

use crate::{console::Console, output::Grid};

/// List the documents of a kind, or print one as YAML for `tagma apply`
///
///     tagma get template
///     tagma get campaign welcome > welcome.yaml
///
/// A dashboard is printed with the saved views that it shows. The list of metrics includes the
/// built-in ones, which have no document.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct GetArgs {
    /// Kind of document
    kind: Kind,
    /// Document to print [default: list all]
    name: Option<String>,
}

/// A kind of document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Kind {
    Table,
    Tag,
    Segment,
    Template,
    View,
    Dashboard,
    Event,
    Metric,
    Campaign,
    Channel,
    Connector,
    Export,
    Message,
    Slot,
}

impl Kind {
    /// Its name on the command line.
    pub(super) fn name(self) -> String {
        let value = self.to_possible_value().expect("no kind is skipped");
        value.get_name().to_owned()
    }

    /// The key that its documents begin with.
    pub(super) fn document(self) -> String {
        match self {
            Self::Dashboard => "view".to_owned(),
            Self::Event => "business_event".to_owned(),
            _ => self.name(),
        }
    }

    /// Whether queries read it at a log index.
    pub(super) fn is_definition(self) -> bool {
        DefinitionKind::of_document(&self.document()).is_some()
    }
}

pub(crate) async fn run(
    args: &GetArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    if args.kind == Kind::Metric && args.name.is_none() {
        return print_metrics(connection, console).await;
    }
    let documents = list(args.kind, connection).await?;
    match &args.name {
        Some(name) => print(&documents, args.kind, name, console),
        None => print_all(&documents, args.kind, console),
    }
}

/// Converts the listed messages of a service, which all have these fields.
macro_rules! documents {
    ($listed:expr) => {
        Vec::from_iter($listed.into_iter().map(|one| Document {
            name: one.name,
            json: one.json,
            origin: one.origin,
            revision: one.revision,
            ..Document::default()
        }))
    };
}

/// The documents that the caller may see. For dashboards, these are all views.
pub(super) async fn list(kind: Kind, connection: &Connection) -> Result<Vec<Document>, Failure> {
    Ok(match kind {
        Kind::Campaign => {
            let listed = connection.list_campaigns(ListCampaignsRequest {});
            documents!(listed.await?.campaigns)
        }
        Kind::Channel => {
            let listed = connection.list_channels(ListChannelsRequest {});
            documents!(listed.await?.channels)
        }
        Kind::Message => {
            let listed = connection.list_saved_messages(ListSavedMessagesRequest {});
            documents!(listed.await?.messages)
        }
        Kind::Slot => documents!(connection.list_slots(ListSlotsRequest {}).await?.slots),
        Kind::Connector => {
            let listed = connection.list_connectors(ListConnectorsRequest {}).await?;
            Vec::from_iter(listed.connectors.into_iter().map(|one| {
                let origin = if one.from_repository {
                    Origin::Repository
                } else {
                    Origin::Console
                };
                Document {
                    name: one.name,
                    json: one.json,
                    origin: origin.name().to_owned(),
                    revision: one.revision,
                    ..Document::default()
                }
            }))
        }
        Kind::Export => {
            let listed = connection.list_scheduled_exports(ListScheduledExportsRequest {});
            let exports = listed.await?.exports.into_iter();
            let exports = exports.filter(|one| one.state != "deleting");
            Vec::from_iter(exports.map(|one| Document {
                name: one.name,
                json: one.json,
                yaml: one.yaml,
                origin: Origin::Repository.name().to_owned(),
                ..Document::default()
            }))
        }
        _ => {
            let request = GetDocumentsRequest {
                kind: kind.document(),
                ..GetDocumentsRequest::default()
            };
            connection.get_documents(request).await?.documents
        }
    })
}

/// The document with this name among those that [`list`] has returned.
pub(super) fn find<'d>(
    documents: &'d [Document],
    kind: Kind,
    name: &str,
) -> Result<&'d Document, Failure> {
    let mut documents = documents.iter();
    let found = documents.find(|one| one.name == name.to_lowercase() && has_kind(one, kind));
    found.ok_or_else(|| Failure::local(ErrorKind::NotFound, Message::unknown(&kind.name(), &name)))
}

fn has_kind(document: &Document, kind: Kind) -> bool {
    kind != Kind::Dashboard || keys(document).contains_key("tiles")
}

fn keys(document: &Document) -> Map<String, Value> {
    serde_json::from_str(&document.json).unwrap_or_default()
}

fn print_all(documents: &[Document], kind: Kind, console: &mut Console) -> Result<(), Failure> {
    let name = kind.name();
    let mut grid = Grid::new(&[name.as_str(), "title", "origin", "revision"]);
    let mut listed = Vec::new();
    for one in documents.iter().filter(|one| has_kind(one, kind)) {
        let mut keys = keys(one);
        let display = keys.get("display").and_then(Value::as_object);
        let titles = display.into_iter().flat_map(Map::values);
        let titles = titles.chain(keys.get("title")).filter_map(Value::as_str);
        grid.row([
            one.name.clone(),
            Vec::from_iter(titles).join(" / "),
            one.origin.clone(),
            one.revision.to_string(),
        ]);
        keys.insert("name".to_owned(), json!(one.name));
        keys.insert("origin".to_owned(), json!(one.origin));
        keys.insert("revision".to_owned(), json!(one.revision));
        if kind == Kind::Dashboard {
            keys.insert("hidden_tiles".to_owned(), json!(one.hidden_tiles));
        }
        listed.push(keys);
    }
    if console.json(&json!({format!("{name}s"): listed}))? {
        return Ok(());
    }
    console.grid(&grid)
}

/// Prints one of `all`, after the views that its tiles show.
fn print(all: &[Document], kind: Kind, name: &str, console: &mut Console) -> Result<(), Failure> {
    let document = find(all, kind, name)?;
    let keys = keys(document);
    let tiles = keys.get("tiles").and_then(Value::as_array);
    let pinned = tiles.into_iter().flatten();
    let pinned = pinned.filter_map(|tile| all.iter().find(|one| tile["view"] == one.name));
    let mut yaml = String::from_iter(pinned.map(|view| format!("{}---\n", view.yaml)));
    if document.yaml.is_empty() {
        // The key with the name comes first, as in a file that a person writes.
        let own_key = kind.document();
        let (first, rest): (Map<_, _>, Map<_, _>) = keys
            .clone()
            .into_iter()
            .partition(|(key, _)| *key == own_key);
        for part in [first, rest] {
            let converted = serde_saphyr::to_string(&part);
            yaml += &converted.map_err(|error| Failure::internal("cannot write YAML", error))?;
        }
    } else {
        yaml += &document.yaml;
    }
    if document.hidden_tiles > 0 {
        let count = document.hidden_tiles;
        console.note(&format!("omitted the tiles that you may not see ({count})"));
    }
    if console.json(&json!({"document": keys, "revision": document.revision, "yaml": yaml}))? {
        return Ok(());
    }
    console.line(yaml.strip_suffix('\n').unwrap_or(&yaml))
}

async fn print_metrics(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = ListBusinessEventsRequest::default();
    let mut grid = Grid::new(&["metric", "format", "definition"]);
    let mut metrics = Vec::new();
    for metric in connection.list_business_events(request).await?.metrics {
        metrics.push(json!({
            "name": metric.name,
            "display": metric.display,
            "events": metric.events,
            "format": metric.format,
            "built_in": metric.built_in,
            "sentence": metric.sentence,
        }));
        grid.row([metric.name, metric.format, metric.sentence]);
    }
    if console.json(&json!({"metrics": metrics}))? {
        return Ok(());
    }
    console.grid(&grid)
}
