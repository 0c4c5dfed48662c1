//! What the cache of decoded columns admits, evicts and shares.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use arrow::array::{ArrayRef, AsArray, DictionaryArray, Int64Array, StringArray};
use arrow::datatypes::Int32Type;

use super::cache::{IDLE_MAX, PARTIAL_READS, PROTECTED};
use super::dictionary::SMALL_STRINGS_MAX;
use super::{CacheAccess, CachePriority, ColumnCache, GroupKey, Need};

/// The bytes of a column of `numbers`.
const COLUMN: usize = 80_000;

fn key(group: usize) -> GroupKey {
    GroupKey {
        object: "run".to_owned(),
        run: 0,
        section: 0,
        group,
    }
}

fn insert(cache: &Arc<ColumnCache>, group: usize, array: ArrayRef, now: Instant) -> ArrayRef {
    let access = cache.access(CachePriority::High);
    access.insert((&key(group), 0), ("lines", "sku"), array, now)
}

fn cached(cache: &Arc<ColumnCache>, group: usize, now: Instant) -> Option<ArrayRef> {
    let access = cache.access(CachePriority::High);
    access.get(&key(group), &[0], now).remove(0)
}

fn scan(cache: &Arc<ColumnCache>, groups: Range<usize>, start: Instant) -> Vec<usize> {
    let step = Duration::from_millis(1);
    scan_with(&cache.access(CachePriority::High), groups, start, step)
}

/// Reads row groups as a scan does, one per `step`, and returns those that were cached.
fn scan_with(
    access: &CacheAccess,
    groups: Range<usize>,
    start: Instant,
    step: Duration,
) -> Vec<usize> {
    let mut hits = Vec::new();
    for group in groups {
        let now = start + step * group as u32;
        if access.get(&key(group), &[0], now)[0].is_some() {
            hits.push(group);
        } else if access.is_worth_caching(&key(group), Need::Most, now)
            && access.admits(COLUMN, Need::Most, now)
        {
            let numbers = Arc::new(Int64Array::from_iter_values(0..10_000));
            access.insert((&key(group), 0), ("lines", "qty"), numbers, now);
        }
    }
    hits
}

fn coded(texts: &[Option<&str>], repeats: usize) -> ArrayRef {
    let texts = texts.iter().copied().cycle().take(texts.len() * repeats);
    Arc::new(DictionaryArray::<Int32Type>::from_iter(texts))
}

fn texts(column: &ArrayRef) -> Vec<Option<&str>> {
    let coded = column.as_dictionary::<Int32Type>();
    let texts = coded.downcast_dict::<StringArray>().expect("strings");
    texts.into_iter().collect()
}

fn dictionary(column: &ArrayRef) -> &ArrayRef {
    column.as_dictionary::<Int32Type>().values()
}

#[test]
fn a_scan_that_exceeds_the_cache_keeps_a_part_until_other_columns_are_needed() {
    let (cache, start) = (
        Arc::new(ColumnCache::new(|| 7 * COLUMN / 2)),
        Instant::now(),
    );
    assert_eq!(scan(&cache, 0..10, start), [0; 0]);
    assert_eq!(scan(&cache, 0..10, start + 2 * PROTECTED), [0, 1, 2]);
    assert_eq!(scan(&cache, 20..22, start + 4 * PROTECTED), [0; 0]);
    assert_eq!(scan(&cache, 20..22, start + 4 * PROTECTED), [20, 21]);
    // Only the two oldest gave way. A miss would evict the third, so it is read first.
    assert_eq!(scan(&cache, 2..3, start + 4 * PROTECTED), [2]);
    assert_eq!(scan(&cache, 0..3, start + 4 * PROTECTED), [2]);
}

#[test]
fn slow_tag_runs_keep_their_part_and_give_way_to_audiences() {
    let limit = Arc::new(AtomicUsize::new(9 * COLUMN / 2));
    let free = Arc::clone(&limit);
    let cache = Arc::new(ColumnCache::new(move || free.load(Ordering::Relaxed)));
    let start = Instant::now();
    let at = |periods: u32| start + periods * PROTECTED;
    let tags = cache.access(CachePriority::Low);
    scan(&cache, 8..10, start);
    assert_eq!(scan_with(&tags, 0..10, at(2), PROTECTED), [8, 9]);
    assert_eq!(scan_with(&tags, 0..10, at(20), PROTECTED), [0, 1, 8, 9]);
    assert_eq!(scan_with(&tags, 0..2, at(40), PROTECTED), [0, 1]);
    // Another audience evicts a column of the tags, although they were read last.
    assert_eq!(scan(&cache, 20..21, at(41)), [0; 0]);
    // So does a query that needs memory.
    limit.store(7 * COLUMN / 2, Ordering::Relaxed);
    assert_eq!(scan_with(&tags, 0..21, at(42), PROTECTED), [8, 9, 20]);
}

#[test]
fn a_single_scan_of_a_table_without_a_key_caches_nothing() {
    let cache = Arc::new(ColumnCache::new(|| usize::MAX));
    let access = cache.access(CachePriority::HighIfRepeated);
    let read = || scan_with(&access, 0..2, Instant::now(), Duration::ZERO);
    assert_eq!(read(), [0; 0]);
    assert_eq!(cache.bytes(), 0);
    assert_eq!(read(), [0; 0]);
    assert_eq!(read(), [0, 1]);
}

#[test]
fn columns_give_way_to_queries_and_expire() {
    let limit = Arc::new(AtomicUsize::new(10 * COLUMN));
    let free = Arc::clone(&limit);
    let cache = Arc::new(ColumnCache::new(move || free.load(Ordering::Relaxed)));
    let start = Instant::now();
    scan(&cache, 0..5, start);
    limit.store(5 * COLUMN / 2, Ordering::Relaxed);
    cache.trim(start);
    assert!(cache.bytes() <= 5 * COLUMN / 2);
    assert_eq!(scan(&cache, 0..5, start), [3, 4]);
    cache.trim(start + 2 * IDLE_MAX);
    assert_eq!(cache.bytes(), 0);
}

#[test]
fn reads_of_few_rows_are_admitted_after_some_misses_and_evict_nothing() {
    let (cache, start) = (
        Arc::new(ColumnCache::new(|| 5 * COLUMN / 2)),
        Instant::now(),
    );
    let access = cache.access(CachePriority::High);
    let admits = |now| {
        access.is_worth_caching(&key(9), Need::Few, now) && access.admits(COLUMN, Need::Few, now)
    };
    assert!((1..PARTIAL_READS).all(|_| !admits(start)));
    assert!(admits(start));
    scan(&cache, 0..2, start);
    let later = start + 2 * PROTECTED;
    assert!((0..2 * PARTIAL_READS).all(|_| !admits(later)));
    assert_eq!(scan(&cache, 0..2, later), [0, 1]);
}

#[test]
fn row_groups_share_a_growing_dictionary_and_keep_their_texts() {
    let cache = Arc::new(ColumnCache::new(|| usize::MAX));
    let now = Instant::now();
    let order_numbers = Vec::from_iter((0..SMALL_STRINGS_MAX).map(|number| format!("E{number}")));
    let order_numbers = Vec::from_iter(order_numbers.iter().map(|text| Some(text.as_str())));
    let columns = [
        coded(&[Some("tea"), None, Some("rice")], 10),
        coded(&[Some("salt"), Some("rice"), Some("")], 10),
        coded(&[None], 10),
        coded(&[Some("rice"), Some("tea")], 1),
        // Neither of these repeats, but the first has few strings.
        coded(&[Some("oil"), Some("flour")], 1),
        coded(&order_numbers, 1),
    ];
    for (group, column) in columns.iter().enumerate() {
        let returned = insert(&cache, group, Arc::clone(column), now);
        assert_eq!(texts(&returned), texts(column));
    }
    let first = cached(&cache, 0, now).expect("cached");
    assert_eq!(dictionary(&first).len(), 6);
    for (group, column) in columns.iter().enumerate() {
        let found = cached(&cache, group, now).expect("cached");
        assert_eq!(texts(&found), texts(column));
        let is_shared = Arc::ptr_eq(dictionary(&found), dictionary(&first));
        assert_eq!(is_shared, group < 5, "{group}");
    }
}

#[test]
fn no_string_outlives_a_purge() {
    let cache = Arc::new(ColumnCache::new(|| usize::MAX));
    let now = Instant::now();
    insert(&cache, 0, coded(&[Some("erased"), Some("kept")], 10), now);
    let running = cache.access(CachePriority::High);
    cache.clear();
    let late = coded(&[Some("erased")], 10);
    running.insert((&key(0), 0), ("lines", "sku"), late, now);
    assert!(cached(&cache, 0, now).is_none());
    let rewritten = insert(&cache, 1, coded(&[Some("kept")], 10), now);
    assert_eq!(dictionary(&rewritten).len(), 1);
}
