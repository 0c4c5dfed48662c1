//! Which people are computed again after an export that repeats the rows of a keyed table.

use tagma_core::catalog::CreatedPeople;

use super::*;
use crate::testing::Order;

/// The rows of six people, who are numbered from 0 to 5.
const FIRST_EXPORT: [Order; 12] = [
    (0, 0, "pay", 10),
    (0, 0, "refund", 20),
    (1, 0, "pay", 10),
    (1, 0, "refund", 20),
    (2, 0, "pay", 10),
    (2, 0, "refund", 20),
    (3, 0, "pay", 10),
    (3, 0, "gift", 20),
    (4, 0, "pay", 10),
    (4, 0, "refund", 20),
    (5, 0, "pay", 10),
    (5, 0, "refund", 20),
];

/// A shard whose tag `top_claim` adds 1,000 to each value that is computed after its run.
struct Shop {
    case: Case,
    /// The ordinal of the first of the six people.
    first: u32,
    /// The `_seq` of the rows of the last export.
    exported: Vec<i64>,
}

impl Shop {
    async fn new() -> Self {
        let mut shop = Self::before_run().await;
        shop.case.run(1.0).await;
        shop
    }

    async fn before_run() -> Self {
        let marked = |recipe: &mut LiveRecipe| {
            let sql = "SELECT oneid, max(amount) + 1000 AS value FROM claims GROUP BY oneid";
            recipe.tag.sql = sql.to_owned();
        };
        let mut case = Case::new(0, marked).await;
        case.history.rows().await;
        let first = case.history.people.len() as u32;
        case.history.people.resize(first as usize + 6, true);
        let parts = SectionParts {
            created: Some(CreatedPeople {
                shard: shard_id(1),
                first,
                count: 6,
            }),
            ..SectionParts::default()
        };
        case.history.append(&parts).await;
        let mut shop = Self {
            case,
            first,
            exported: Vec::new(),
        };
        shop.export(&FIRST_EXPORT).await;
        shop
    }

    /// Appends rows that outrank those of the last export.
    async fn export(&mut self, rows: &[Order]) {
        let mut rows = rows.to_vec();
        for row in &mut rows {
            row.0 += self.first;
        }
        let history = &mut self.case.history;
        self.exported = history.outrank_claims(&rows, &self.exported).await;
    }

    async fn flush(&mut self) {
        flush(&mut self.case.history.upkeep).await.expect("flushes");
    }

    /// The people who were computed again, by their number, with their maximum amount.
    async fn recomputed(&self) -> Vec<(u32, i128)> {
        let case = &self.case;
        let tag = name("top_claim");
        let defined = case.catalog.tags.iter().find(|one| one.name == tag);
        let slot = slot(defined.expect("defined"));
        let key = case.catalog.key(&tag, case.history.index);
        let snapshot = case.history.snapshot(case.history.index);
        let section = snapshot.section(&case.tags, &slot, &key).await;
        let section = section.expect("computes").expect("published");
        let marked = |(ordinal, value): (u32, Value)| match value {
            Value::Int(value) if value >= 1_000 => Some((ordinal - self.first, value - 1_000)),
            _ => None,
        };
        let values = case.values(&section);
        values.into_iter().filter_map(marked).collect()
    }
}

#[tokio::test]
async fn a_person_whose_rows_are_repeated_in_their_order_is_not_computed_again() {
    let mut next = FIRST_EXPORT;
    // Person 1 has another amount, person 2 another order of rows, and person 4 a row of person 3.
    next[3].3 = 30;
    next.swap(4, 5);
    next[7].0 = 4;
    for flushes in 0..3 {
        let mut shop = Shop::new().await;
        if flushes > 0 {
            shop.flush().await;
        }
        shop.export(&next).await;
        if flushes > 1 {
            shop.flush().await;
        }
        let expected = [(1, 30), (2, 20), (3, 10), (4, 20)];
        assert_eq!(shop.recomputed().await, expected, "{flushes} flushes");
    }
}

#[tokio::test]
async fn concurrent_requests_after_a_large_export_find_a_change_in_its_last_row() {
    let mut shop = Shop::before_run().await;
    // More rows than are compared at a time.
    let order = |number: u32| -> Order { (number / 2_000, 0, "pay", 10) };
    let mut next = Vec::from_iter((0..12_000).map(order));
    shop.export(&next).await;
    shop.flush().await;
    shop.case.run(1.0).await;
    next[11_999].3 = 30;
    shop.export(&next).await;
    let (first, second) = tokio::join!(shop.recomputed(), shop.recomputed());
    // Person 0 has the oldest rows, which count as changed without a comparison.
    assert_eq!(first, [(0, 10), (5, 30)]);
    assert_eq!(second, first);
}

#[tokio::test]
async fn the_removal_of_a_row_that_is_older_than_the_compared_ones_changes_its_person() {
    let mut shop = Shop::before_run().await;
    shop.flush().await;
    let old_refund = std::mem::take(&mut shop.exported)[1];
    let repeated: Vec<Order> = vec![(1, 0, "gift", 5); 200];
    shop.export(&repeated).await;
    shop.case.run(1.0).await;
    shop.exported.push(old_refund);
    shop.export(&repeated).await;
    assert_eq!(shop.recomputed().await, [(0, 10)]);
}

#[tokio::test]
async fn a_planned_tag_compares_the_columns_that_it_reads_and_the_version() {
    let mut shop = Shop::new().await;
    let mut next = FIRST_EXPORT;
    next[1].3 = 30;
    shop.export(&next).await;
    assert_eq!(shop.recomputed().await, [(0, 30)]);

    shop.export(&next).await;
    shop.export(&next).await;
    assert_eq!(shop.recomputed().await, [(0, 30)]);

    next[3].3 = 40;
    next[10].1 = DAY;
    shop.export(&next).await;
    assert_eq!(shop.recomputed().await, [(0, 30), (1, 40), (5, 20)]);
}
