//! What a load means for business events and tags.

use std::time::Duration;

use tagma_client::Connection;
use tagma_core::ErrorKind;
use tagma_load::{LoadMode, LoadOptions, LoadOutcome};
use tagma_proto::pb::catalog::v1::{ProposeBusinessEventRequest, ReviewLoadRequest};

use crate::{commands::event::describe_preview, console::Console};

/// The time that a proposal may add to a load.
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Adds the server's warnings to `done`, and returns what a new table seems to be. It never fails,
/// because the rows are loaded.
pub(crate) async fn review(
    connection: &Connection,
    options: &LoadOptions,
    done: &mut LoadOutcome,
    console: &mut Console,
) -> Option<&'static str> {
    let table = &options.table;
    let new = Vec::from_iter(
        done.loads
            .iter()
            .filter(|load| !load.already_loaded && load.rows > 0),
    );
    let request = ReviewLoadRequest {
        table: table.to_string(),
        loads: new.iter().map(|load| load.producer).collect(),
        removes_values: options.null_clears
            || options.mode != LoadMode::Add
            || done.replacement.is_some(),
        at_least: Some(new.iter().map(|load| load.index).max()?),
    };
    let review = match connection.review_load(request).await {
        Ok(review) => review,
        Err(failure) => {
            // An older server lacks the call, and a loader may write a table that it cannot see.
            use ErrorKind::{Incompatible, NotFound, PermissionDenied};
            let is_expected = matches!(failure.kind, Incompatible | NotFound | PermissionDenied);
            if !is_expected {
                console.note(&format!("not checked for new statuses: {failure}"));
            }
            return None;
        }
    };
    done.warnings.extend(review.warnings);
    let purpose = match review.proposed_role.as_str() {
        "orders" => "looks like orders. To define which of them are purchases",
        "refunds" => "looks like refunds. To subtract them from purchases",
        "products" => "may describe purchases. To link it with them",
        _ if review.proposed_concepts.is_empty() => return None,
        _ => "has services, visits, bookings or facts about members. To define them",
    };
    options.create.then_some(purpose)
}

/// Prints the proposed purchase without saving it, and the command that confirms it.
pub(super) async fn propose(
    connection: &Connection,
    table: &str,
    purpose: &str,
    console: &mut Console,
) {
    let proposed = connection.propose_business_event(ProposeBusinessEventRequest {
        tables: vec![table.to_owned()],
        ..ProposeBusinessEventRequest::default()
    });
    let mut command = format!("tagma event propose {table}");
    if let Ok(Ok(response)) = tokio::time::timeout(PROPOSAL_TIMEOUT, proposed).await
        && let Some(preview) = &response.preview
    {
        if !preview.changed {
            return;
        }
        console.note("proposed purchase, not saved:");
        describe_preview(preview, &response.questions, console);
        for open in response.questions.iter().filter(|one| one.open) {
            command += &format!(" --answer '{}={}'", open.key, open.answer);
        }
        command += " --confirm";
    }
    console.note(&format!("`{table}` {purpose}, run `{command}`"));
}
