//! Evicts cached journal objects that the shards' holders and the identity map have all applied.

use tagma_core::{LogIndex, catalog::Catalog};

use crate::{served::Served, service::Context};

pub(super) fn evict_read_journal(context: &Context) {
    if context.journal.bytes() > 0 {
        let catalog = context.catalog();
        let read = read_by_holders(&context.served, &catalog).min(context.directory.index());
        context.journal.evict_through(&catalog, read);
    }
}

/// The index that the slowest holder has applied. A holder that is unreachable, stalled or still
/// opening its shard does not count: it catches up from the store.
fn read_by_holders(served: &Served, catalog: &Catalog) -> LogIndex {
    let reports = catalog.shards.iter().flat_map(|(shard, assignment)| {
        let holders = assignment.holders();
        holders.filter_map(move |holder| served.progress(*shard, holder))
    });
    let following = reports.filter(|progress| progress.stopped.is_none());
    let slowest = following.map(|progress| progress.applied).min();
    slowest.unwrap_or(catalog.applied)
}

#[cfg(test)]
mod tests {
    use tagma_core::{NodeId, ShardEpoch, ShardId, catalog::Assignment};

    use super::*;
    use crate::served::Progress;

    #[tokio::test]
    async fn a_slow_replica_keeps_objects_cached_and_a_stalled_or_unreachable_one_does_not() {
        let shard = ShardId::new(1).expect("a shard");
        let assignment = Assignment {
            owner: Some(NodeId(1)),
            replicas: vec![NodeId(2), NodeId(3)],
            ..Assignment::default()
        };
        let (served, mut catalog) = (Served::new(), Catalog::default());
        catalog.applied = LogIndex(30);
        catalog.shards.insert(shard, assignment);
        assert_eq!(read_by_holders(&served, &catalog), LogIndex(30));
        for (node, applied, stopped, read) in [
            (1, 20, None, 20),
            (2, 10, None, 10),
            (2, 10, Some("corrupt".to_owned()), 20),
        ] {
            let progress = Progress {
                epoch: ShardEpoch(1),
                applied: LogIndex(applied),
                hot_bytes: 0,
                hot_bytes_limit: None,
                stopped,
            };
            served.report(NodeId(node), false, [(shard, progress)], &catalog);
            assert_eq!(read_by_holders(&served, &catalog), LogIndex(read));
        }
    }
}
