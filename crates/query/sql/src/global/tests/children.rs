//! Orders and their lines, also while a line has not followed its order to another person.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::TryStreamExt;
use tagma_core::ShardId;
use tagma_core::schema::{KeyScope, Parent, ParentLink, TableKind, TableSchema};

use super::cluster::{cluster, oneid, texts};
use crate::global::{ChildRows, ask};
use crate::tables::TableAt;
use crate::test_world::{Row, World, batch_of, block_on, name, row, table};

/// The person and the order number of each order, and of each line.
const ORDERS: [(u32, i64); 3] = [(0, 1), (1, 2), (2, 3)];
const PLACED_LINES: [(u32, i64); 5] = [(0, 1), (0, 1), (1, 2), (1, 2), (2, 3)];

/// Person 0 had orders 2 and 3. One of the new owners is on the other shard.
const MOVING_LINES: [(u32, i64); 5] = [(0, 1), (0, 1), (0, 2), (1, 2), (0, 3)];

/// Orders `o` with the number `qty`, and their lines `l`.
fn tables() -> [TableSchema; 2] {
    let keyed = |table_name: &str, key: &str| TableSchema {
        key: vec![name(key)],
        key_scope: Some(KeyScope::Table),
        ..table(table_name, TableKind::Keyed)
    };
    let mut lines = keyed("l", "day");
    lines.parent = Some(Parent {
        table: name("o"),
        link: ParentLink::Key(vec![name("qty")]),
    });
    [keyed("o", "qty"), lines]
}

fn rows_on(shard: ShardId, rows: &[(u32, i64)]) -> Vec<Row> {
    let own = (0..).zip(rows).filter_map(|(number, (person, order))| {
        let person = oneid(*person, 2);
        (person.shard() == shard).then(|| Row {
            row: number,
            qty: Some(*order),
            day: Some(number.cast_signed()),
            ..row(person.ordinal(), 1, "")
        })
    });
    own.collect()
}

/// The rows of `sql` over two shards, and the number of rows that those have sent.
fn result(sql: &str, lines: &[(u32, i64)], children: ChildRows) -> (Vec<Vec<String>>, usize) {
    let runtime = World::new().runtime;
    let mut shards = cluster(&runtime, &[], 2, (sql, None)).with(|shard| {
        let own = tables().into_iter().zip([&ORDERS[..], lines]);
        let own = own.map(|(schema, rows)| TableAt {
            hot: vec![batch_of(shard.shard, &schema, &rows_on(shard.shard, rows))],
            schema: Arc::new(schema),
            ..shard.tables[0].clone()
        });
        shard.tables = own.collect();
    });
    shards.question.tables = tables().into();
    shards.children = children;
    let question = shards.question.clone();
    let sent = Arc::clone(&shards.sent);
    let rows = block_on(async {
        let stop = runtime.stop_after(Duration::MAX);
        let answer = ask(&runtime, &question, Arc::new(shards), stop).await?;
        answer.rows.try_collect::<Vec<_>>().await
    });
    (texts(&rows.expect(sql)), sent.load(Ordering::Relaxed))
}

#[test]
fn lines_are_found_by_their_order_wherever_they_are_stored() {
    for (sql, expected) in [
        ("SELECT count(*) FROM l JOIN o ON l.qty = o.qty", "5"),
        (
            "SELECT count(*) FROM o WHERE qty IN (SELECT qty FROM l)",
            "3",
        ),
        ("SELECT count(DISTINCT qty) FROM l", "3"),
        (
            "SELECT sum(n * n) FROM (SELECT qty, count(*) AS n FROM l GROUP BY qty) r",
            "9",
        ),
        (
            "SELECT sum(n) FROM (SELECT count(*) OVER (PARTITION BY qty) AS n FROM l) r",
            "9",
        ),
    ] {
        let (rows, _) = result(sql, &MOVING_LINES, ChildRows::Anywhere);
        assert_eq!(rows, [[expected]], "{sql}");
        let (rows, sent) = result(sql, &PLACED_LINES, ChildRows::WithParents);
        assert_eq!(rows, [[expected]], "{sql}");
        assert_eq!(sent, 2, "each shard sends one row: {sql}");
    }
}
