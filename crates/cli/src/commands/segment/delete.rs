//! `tagma segment delete`.

use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::catalog::v1::DeleteSegmentRequest;

use crate::{commands::deleted::Deleted, console::Console};

/// Delete a saved segment that no other segment uses
#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Segment name
    name: String,
}

pub(crate) async fn run(
    args: &DeleteArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = DeleteSegmentRequest {
        name: args.name.clone(),
        request_id: request_id(),
    };
    let deleted = connection.delete_segment(request).await?;
    let deleted = Deleted {
        kind: "segment",
        name: args.name.clone(),
        index: deleted.log_index,
    };
    deleted.tell(connection, console).await
}
