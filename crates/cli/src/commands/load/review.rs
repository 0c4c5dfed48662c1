//! What a load means for business events and tags.

use tagma_client::Connection;
use tagma_core::ErrorKind;
use tagma_load::{LoadMode, LoadOptions, LoadOutcome};
use tagma_proto::pb::catalog::v1::ReviewLoadRequest;

/// Adds the server's warnings to `done`, and returns its proposal for a new table. It never fails,
/// because the rows are loaded.
pub(super) async fn review(
    connection: &Connection,
    options: &LoadOptions,
    done: &mut LoadOutcome,
) -> Option<String> {
    let table = &options.table;
    let new = Vec::from_iter(
        done.loads
            .iter()
            .filter(|load| !load.already_loaded && load.rows > 0),
    );
    let request = ReviewLoadRequest {
        table: table.to_string(),
        loads: new.iter().map(|load| load.producer).collect(),
        removes_values: options.null_clears || options.mode != LoadMode::Add,
        at_least: Some(new.iter().map(|load| load.index).max()?),
    };
    let review = match connection.review_load(request).await {
        Ok(review) => review,
        Err(failure) => {
            // An older server lacks the call, and a loader may write a table that it cannot see.
            use ErrorKind::{Incompatible, NotFound, PermissionDenied};
            let is_expected = matches!(failure.kind, Incompatible | NotFound | PermissionDenied);
            return (!is_expected).then(|| format!("not checked for new statuses: {failure}"));
        }
    };
    done.warnings.extend(review.warnings);
    let purpose = match review.proposed_role.as_str() {
        "orders" => "looks like orders. To define which of them are purchases",
        "refunds" => "looks like refunds. To subtract them from purchases",
        "products" => "may describe purchases. To link it with them",
        _ => return None,
    };
    let proposal = format!("`{table}` {purpose}, run `tagma event propose {table}`");
    options.create.then_some(proposal)
}
