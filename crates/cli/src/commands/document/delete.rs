//! `tagma delete`.

use serde_json::json;
use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::catalog::v1::DeleteDocumentRequest;

use super::get::{self, Kind};
use crate::{
    commands::{deleted::report_deletion, export},
    console::Console,
};

/// Delete a segment, dashboard, campaign, channel or other document that is not in use
///
///     tagma delete segment loyal
///     tagma delete export lake --keep-files
///
/// A connector's rows and position stay, as do a slot's impressions and a dashboard's views. A
/// campaign must be a draft or have ended. An export's snapshots are deleted with it. For tags and
/// tables, see `tagma tag delete` and `tagma table delete`.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct DeleteArgs {
    /// Kind of document
    kind: Kind,
    /// Document name
    name: String,
    /// Fail if the document has changed since this revision, which `tagma get` lists
    #[arg(long, value_name = "N")]
    revision: Option<u64>,
    /// Leave an export's files in place; they then never expire, and no erasure reaches them
    #[arg(long)]
    keep_files: bool,
}

/// A request to delete any revision of a document.
pub(crate) fn deletion(kind: Kind, name: &str) -> DeleteDocumentRequest {
    DeleteDocumentRequest {
        kind: kind.document(),
        name: name.to_owned(),
        request_id: request_id(),
        ..DeleteDocumentRequest::default()
    }
}

pub(crate) async fn run(
    args: &DeleteArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let kind = args.kind.name();
    let name = &args.name;
    let request = DeleteDocumentRequest {
        revision: args.revision.unwrap_or(0),
        keep_files: args.keep_files,
        ..deletion(args.kind, name)
    };
    match args.kind {
        Kind::Tag | Kind::Table => {
            let message = format!("to delete a {kind}, run `tagma {kind} delete {name}`");
            return Err(Failure::Usage(message));
        }
        Kind::Export => return export::delete(request, connection, console).await,
        // The server would also delete a view that is not a dashboard.
        Kind::Dashboard => {
            get::find(&get::list(args.kind, connection).await?, args.kind, name)?;
        }
        _ => {}
    }
    let index = connection.delete_document(request).await?.log_index;
    if args.kind.is_definition() {
        return report_deletion(&kind, name, index, connection, console).await;
    }
    console.note(&format!("deleted {kind} {name}"));
    console.json(&json!({kind: name})).map(drop)
}
