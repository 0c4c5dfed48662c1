//! Before a restored copy of a cluster is promoted, gives it the consent refusals that the original
//! cluster has written to its mirror since the backup.

use tagma_archive::refusals::RefusalCopy;
use tagma_core::catalog::{
    Expected, ObjectChange, Provenance, Record, RecordAction, RecordChange, SAFE_DEFAULTS_LEVEL,
};
use tagma_host::Node;
use tagma_store::{ObjectKind, decode_single};

use crate::{
    error::Result,
    service::{Context, archive::configured_mirror, delivery::LeaderEngine, host::NodeHost},
};

/// Adopts the mirrored suppressions, and returns the changes that adopt the consent statements and
/// consent columns. If a later refusal cannot be adopted, marks `provenance` to block sending.
///
/// # Errors
/// Those of the mirror and of the store.
#[tagma_macros::boxed]
pub(super) async fn adopt_refusals(
    context: &Context,
    provenance: &mut Provenance,
) -> Result<Vec<RecordChange>> {
    let Some(mirror) = configured_mirror(context) else {
        return Ok(Vec::new());
    };
    let catalog = context.catalog();
    let mut changes = Vec::new();
    for copy in RefusalCopy::find(mirror.store(), None, &catalog).await? {
        for (key, record) in copy.records_since(&catalog) {
            match key.split_once('/') {
                _ if catalog.level < SAFE_DEFAULTS_LEVEL => provenance.lacks_refusals = true,
                Some(("consent-column" | "consent-unbound", _)) => {
                    let body = record.body.to_string();
                    changes.push(RecordChange::put(&key, Expected::Any, body));
                }
                // The delivery engine merges this record into its own before its next decision.
                Some(("consent-statements", name)) => {
                    let record = with_own_objects(context, &copy, record).await?;
                    let cluster = copy.catalog.cluster_id();
                    changes.push(RecordChange {
                        key: format!("consent-statements/merge-{cluster}-{name}"),
                        expected: Expected::Any,
                        action: RecordAction::Put {
                            body: Some(record.body.to_string()),
                            objects: ObjectChange::Replace(record.objects.into_iter().collect()),
                        },
                    });
                }
                Some(("suppression", channel)) => {
                    let record = with_own_objects(context, &copy, record).await?;
                    let engine = LeaderEngine::get(context).await?;
                    engine.adopt_suppressions(channel, record).await?;
                }
                _ => provenance.lacks_refusals = true,
            }
        }
        let cluster = copy.catalog.cluster_id().to_owned();
        let included = provenance.refusals.entry(cluster).or_default();
        *included = copy.catalog.applied.max(*included);
    }
    Ok(changes)
}

/// A mirrored record with copies of its objects in this cluster's store.
async fn with_own_objects(
    context: &Context,
    copy: &RefusalCopy,
    mut record: Record,
) -> Result<Record> {
    let node = NodeHost::new(context.clone());
    for object in std::mem::take(&mut record.objects) {
        let key = format!("{}{}", copy.prefix, object.key);
        let framed = copy.store.read(&key).await?;
        let (_, content) = decode_single(ObjectKind::Delivery, framed, &key)?;
        record.objects.push_back(node.put(&content).await?);
    }
    Ok(record)
}
