//! The demo's open change request, which moves a threshold of the tag `lifecycle`.

use tagma_client::{Connection, Failure, request_id};
use tagma_core::ErrorKind;
use tagma_proto::pb::catalog::v1::{ListChangesRequest, SaveChangeRequest, SourceFile};

use super::documents::refreshing_tag_files;

const TITLE: &str = "沉睡门槛改为 150 天 | Dormant after 150 days instead of 180";

/// Submits the demo's change request for review, unless it exists. A review needs a second user,
/// so without authentication it is saved as a draft, which a visitor can publish.
///
/// Call it after `install`: any later change of definitions makes its plan stale.
///
/// # Errors
/// Those of the cluster.
#[tagma_macros::boxed]
pub async fn propose_change(author: &Connection) -> Result<(), Failure> {
    let known = author.list_changes(ListChangesRequest { id: 0 }).await?;
    if known.changes.iter().any(|change| change.title == TITLE) {
        return Ok(());
    }
    let request = |draft| SaveChangeRequest {
        title: TITLE.to_owned(),
        files: vec![changed_lifecycle()],
        draft,
        request_id: request_id(),
        ..SaveChangeRequest::default()
    };
    let submitted = author.save_change(request(false)).await;
    match submitted.map_err(Failure::from) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            author.save_change(request(true)).await?;
            Ok(())
        }
        submitted => submitted.map(drop),
    }
}

pub(super) fn changed_lifecycle() -> SourceFile {
    let files = refreshing_tag_files();
    let mut documents = files.iter().flat_map(|file| file.text.split("\n---\n"));
    let lifecycle = documents.find(|text| text.starts_with("tag: lifecycle\n"));
    let lifecycle = lifecycle.expect("the example defines `lifecycle`");
    SourceFile {
        name: "clinic/tags/lifecycle.yaml".to_owned(),
        text: lifecycle.replace("recency <= 180", "recency <= 150"),
    }
}
