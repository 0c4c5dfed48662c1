//! `tagma list delete`.

use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::segment::v1::DeleteListRequest;

use crate::{commands::deleted::Deleted, console::Console};

/// Delete a list that no segment or tag refers to
#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// List name
    name: String,
}

pub(crate) async fn run(
    args: &DeleteArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = DeleteListRequest {
        name: args.name.clone(),
        request_id: request_id(),
    };
    let deleted = connection.delete_list(request).await?;
    let deleted = Deleted {
        kind: "list",
        name: args.name.to_lowercase(),
        index: deleted.log_index,
    };
    deleted.tell(connection, console).await
}
