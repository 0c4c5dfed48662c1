//! `tagma tag delete`.

use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::tag::v1::DeleteRequest;

use crate::{commands::deleted::Deleted, console::Console};

/// Delete a tag that no other definition uses
#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Tag name
    name: String,
}

pub(crate) async fn run(
    args: &DeleteArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = DeleteRequest {
        name: args.name.clone(),
        request_id: request_id(),
    };
    let deleted = connection.delete_tag(request).await?;
    let deleted = Deleted {
        kind: "tag",
        name: args.name.clone(),
        index: deleted.log_index,
    };
    deleted.tell(connection, console).await
}
