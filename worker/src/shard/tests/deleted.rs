//! A deleted table's rows never mix with those of the next table with its name.

use tagma_core::journal::DeletionStep;

use super::*;

#[tokio::test]
async fn a_recreated_table_has_only_its_own_rows_wherever_a_flush_falls() {
    let step = |index, step| {
        let parts = SectionParts {
            deletion: Some(step),
            ..SectionParts::default()
        };
        tail_entry(index, &parts)
    };
    for flushed_at in [10, 20, 30, 40] {
        let world = World::new();
        let mut upkeep = world.open(1).await;
        let entries = [
            entry(shard_id(1), 10, (0, 1), &[order(0, 1, 5)], &[]),
            step(20, DeletionStep::Hide(name("orders"))),
            step(30, DeletionStep::Drop(name("orders"))),
            entry(shard_id(1), 40, (1, 1), &[order(1, 1, 7)], &[]),
        ];
        for entry in entries {
            let index = entry.index;
            if index.0 == 40 {
                world.home.recreate(orders(), LogIndex(30));
            }
            world.home.append(shard_id(1), entry);
            world.catch_up(&upkeep.shard, index.0).await;
            if index.0 == flushed_at {
                flush(&mut upkeep).await.expect("flushes");
            }
        }
        let check = async |shard: &Shard| {
            let (_, rows) = world.answer(shard, 40).await;
            let amounts: Vec<i64> = rows.iter().map(|(_, amount)| *amount).collect();
            assert_eq!(amounts, [7], "flushed at {flushed_at}");
        };
        check(&upkeep.shard).await;
        let replayed = world.open(1).await;
        world.catch_up(&replayed.shard, 40).await;
        check(&replayed.shard).await;
        flush(&mut upkeep).await.expect("flushes");
        check(&upkeep.shard).await;
        let reopened = world.open(1).await;
        check(&reopened.shard).await;
        let garbage = &reopened.checkpoint.manifest.garbage;
        let runs = garbage.iter().filter(|old| old.key.contains("/run-"));
        assert_eq!(runs.count(), usize::from(flushed_at < 30));
    }
}
