//! Which requests get live values without an update, and which tags stay in memory.

use std::collections::BTreeSet;

use futures::FutureExt;

use super::*;
use crate::exec::update_live_at;
use crate::tags::{LastRead, LiveKey};

impl Case {
    /// A case with at least four people and one published run, and the slots of all its live tags.
    async fn published() -> (Self, Vec<TagSlot>) {
        let mut case = Self::new(0, |_| ()).await;
        for _ in 0..4 {
            case.history.rows().await;
        }
        case.run(1.0).await;
        let slots = some_tags(&case.catalog, &mut case.random, 1.0);
        (case, slots)
    }

    /// Appends an order that changes the person's values, and returns its index.
    async fn order(&mut self, ordinal: u32) -> u64 {
        self.orders(ordinal, 1).await
    }

    async fn orders(&mut self, ordinal: u32, count: usize) -> u64 {
        let rows = vec![(ordinal, self.history.now, "pay", 70); count];
        let order = order_stream(shard_id(1), 0, &rows);
        let parts = SectionParts {
            tables: vec![(name("orders"), order)],
            ..SectionParts::default()
        };
        self.history.append(&parts).await;
        self.record_expected().await;
        self.history.index
    }

    /// Checks the values of a request, and returns whether it had to wait for them. An update is
    /// spawned, so it never finishes in the first poll.
    async fn waits(&self, slots: &[TagSlot], index: u64, kind: ReadKind<'_>) -> bool {
        let mut reading = Box::pin(self.difference_in(slots, index, kind));
        let (difference, has_waited) = match reading.as_mut().now_or_never() {
            Some(difference) => (difference, false),
            None => (reading.await, true),
        };
        assert_eq!(difference, None);
        has_waited
    }

    /// A person's value of `days_idle` at the newest index, or the error with all its causes.
    async fn days_idle(&self, ordinal: u32, kind: ReadKind<'_>) -> Result<Value, String> {
        let (tag, index) = (name("days_idle"), self.history.index);
        let defined = self.catalog.tags.iter().find(|one| one.name == tag);
        let slots = [slot(defined.expect("defined"))];
        let keys = [self.catalog.key(&tag, index)];
        let snapshot = self.history.snapshot(index);
        let sections = snapshot.sections_for(&self.tags, &slots, &keys, Access::Loaded, kind);
        let mut sections = sections.await.map_err(|error| format!("{error:?}"))?;
        let section = sections.pop().flatten().expect("published");
        Ok(section.value(ordinal).expect("readable"))
    }

    fn loaded_tags(&self) -> usize {
        let in_use = self.tags.live().in_use(shard_id(1));
        in_use.iter().filter(|tag| tag.is_loaded()).count()
    }
}

fn person(ordinal: u32) -> [OneId; 1] {
    [OneId::new(shard_id(1), ordinal)]
}

#[tokio::test]
async fn a_lookup_updates_tags_only_if_its_person_has_changed() {
    let (mut case, slots) = Case::published().await;
    let first = case.order(0).await;
    assert!(
        case.waits(&slots, first, ReadKind::Lookup(&person(0)))
            .await
    );
    assert_eq!(case.loaded_tags(), 0);
    keep_up_live(&case.tags, &case.history.upkeep.shard).await;
    assert_eq!(case.loaded_tags(), slots.len());

    let second = case.order(1).await;
    assert!(
        !case
            .waits(&slots, second, ReadKind::Lookup(&person(0)))
            .await
    );
    assert!(
        case.waits(&slots, second, ReadKind::Lookup(&person(1)))
            .await
    );
    assert!(
        !case
            .waits(&slots, second, ReadKind::Lookup(&person(1)))
            .await
    );

    let third = case.order(2).await;
    flush(&mut case.history.upkeep).await.expect("flushes");
    assert!(
        case.waits(&slots, third, ReadKind::Lookup(&person(2)))
            .await
    );
}

#[tokio::test]
async fn a_lookup_needs_no_update_after_a_flush_without_new_rows_of_its_tables() {
    let (mut case, mut slots) = Case::published().await;
    slots.retain(|slot| slot.name.as_str() == "days_idle");
    let first = case.order(0).await;
    assert!(case.waits(&slots, first, ReadKind::Count).await);

    case.history.export().await;
    case.record_expected().await;
    flush(&mut case.history.upkeep).await.expect("flushes");
    assert!(case.history.upkeep.shard.state().flushed > LogIndex(first));
    let people = person(0);
    let lookup = ReadKind::Lookup(&people);
    assert!(!case.waits(&slots, case.history.index, lookup).await);
}

#[tokio::test]
async fn a_person_with_two_values_does_not_fail_the_lookups_of_others() {
    let one_value_per_order = |recipe: &mut LiveRecipe| {
        recipe.tag.sql = "SELECT oneid, amount AS value FROM orders WHERE amount = 70".to_owned();
    };
    let mut case = Case::new(0, one_value_per_order).await;
    for _ in 0..4 {
        case.history.rows().await;
    }
    case.run(1.0).await;
    case.order(0).await;
    assert_eq!(case.days_idle(0, ReadKind::Count).await, Ok(Value::Int(70)));
    assert_eq!(case.loaded_tags(), 1);

    for ordinal in [1, 1, 2] {
        case.order(ordinal).await;
    }
    // The error names no person and no value.
    let failure = Err(format!("Live({:?})", name("days_idle")));
    assert_eq!(case.days_idle(2, ReadKind::Count).await, failure);
    let own = case.days_idle(1, ReadKind::Lookup(&person(1))).await;
    assert_eq!(own, failure);
    let other = case.days_idle(2, ReadKind::Lookup(&person(2))).await;
    assert_eq!(other, Ok(Value::Int(70)));
}

#[tokio::test]
async fn an_index_between_two_states_is_updated_only_if_a_person_changed_on_both_sides() {
    for (later, waits) in [(2, false), (1, true)] {
        let (mut case, slots) = Case::published().await;
        let before = case.order(0).await;
        assert!(case.waits(&slots, before, ReadKind::Count).await);
        let (between, after) = (case.order(1).await, case.order(later).await);
        assert!(case.waits(&slots, after, ReadKind::Count).await);
        assert_eq!(case.waits(&slots, between, ReadKind::Count).await, waits);
    }
}

#[tokio::test]
async fn counted_tags_and_their_inputs_are_updated_ahead_of_the_next_count() {
    let (mut case, mut others) = Case::published().await;
    let first = case.order(0).await;
    assert!(case.waits(&others, first, ReadKind::Scan).await);
    let stage = Vec::from_iter(others.extract_if(.., |slot| slot.name.as_str() == "stage"));
    assert!(!case.waits(&stage, first, ReadKind::Count).await);
    let counted = case.tags.live().counted(shard_id(1));
    assert_eq!(counted.len(), 1);

    let (second, _newest) = (case.order(1).await, case.order(1).await);
    let shard = &case.history.upkeep.shard;
    update_live_at(&case.tags, shard, &counted, LogIndex(second)).await;
    assert!(!case.waits(&stage, second, ReadKind::Count).await);
    assert!(case.waits(&others, second, ReadKind::Count).await);
}

#[tokio::test]
async fn a_bulk_update_includes_the_requested_tags_of_the_same_table() {
    for is_flushed in [false, true] {
        let (mut case, slots) = Case::published().await;
        let first = case.order(0).await;
        assert!(case.waits(&slots, first, ReadKind::Count).await);
        flush(&mut case.history.upkeep).await.expect("flushes");
        let index = case.orders(1, 5_000).await;
        if is_flushed {
            flush(&mut case.history.upkeep).await.expect("flushes");
        }
        // Record a read of each tag, as a concurrent request does before it waits for its update.
        for tag in ["spend", "ticket_total"].map(name) {
            let key = LiveKey {
                version: case.catalog.key(&tag, index),
                tag,
                shard: shard_id(1),
            };
            let read = LastRead::now(LogIndex(index), ReadKind::Count);
            assert!(case.tags.live().get(&key, read).is_some());
        }
        let requests = [
            ("days_idle", true),
            ("spend", false),
            ("first_amount", true),
            ("ticket_total", true),
        ];
        for (tag, expected) in requests {
            let mut own = slots.clone();
            own.retain(|slot| slot.name.as_str() == tag);
            let waits = case.waits(&own, index, ReadKind::Count).await;
            assert_eq!(waits, expected, "{tag}, flushed: {is_flushed}");
        }
    }
}

#[tokio::test]
async fn a_lookup_does_not_update_the_tags_of_other_requests() {
    let (mut case, mut slots) = Case::published().await;
    let first = case.order(0).await;
    assert!(case.waits(&slots, first, ReadKind::Count).await);
    let index = case.orders(1, 5_000).await;
    let key = LiveKey {
        version: case.catalog.key(&name("spend"), index),
        tag: name("spend"),
        shard: shard_id(1),
    };
    let read = LastRead::now(LogIndex(index), ReadKind::Count);
    let other = case.tags.live().get(&key, read).expect("in use");

    slots.retain(|slot| slot.name.as_str() == "days_idle");
    let people = person(1);
    assert!(case.waits(&slots, index, ReadKind::Lookup(&people)).await);
    assert!(!case.waits(&slots, index, ReadKind::Count).await);
    assert!(other.at(LogIndex(index), LogIndex::ZERO).is_none());
}

#[tokio::test]
async fn a_version_is_not_updated_ahead_after_a_run_until_it_is_read_again() {
    let (mut case, mut slots) = Case::published().await;
    slots.retain(|slot| slot.name.as_str() == "days_idle");
    let first = case.order(0).await;
    assert!(case.waits(&slots, first, ReadKind::Count).await);

    let names = BTreeSet::from([name("days_idle")]);
    case.tags.live().record_run(shard_id(1), &names);
    assert!(case.tags.live().counted(shard_id(1)).is_empty());
    for expected in [true, false] {
        let index = case.order(1).await;
        keep_up_live(&case.tags, &case.history.upkeep.shard).await;
        assert_eq!(case.waits(&slots, index, ReadKind::Count).await, expected);
    }
}

#[tokio::test]
async fn requests_are_exact_when_no_tag_fits_in_memory() {
    let (mut case, slots) = Case::published().await;
    let index = case.order(0).await;
    let (store, threads) = (case.history.world.store.clone(), &case.sql.threads);
    case.tags = Tags::new(store, 1, Arc::clone(threads));
    for kind in [ReadKind::Lookup(&person(0)), ReadKind::Count] {
        assert!(case.waits(&slots, index, kind).await);
        assert_eq!(case.loaded_tags(), 0);
        keep_up_live(&case.tags, &case.history.upkeep.shard).await;
        assert_eq!(case.loaded_tags(), 0);
    }
}
