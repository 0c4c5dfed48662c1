//! Tests of writes that replay dead letters.

use std::collections::BTreeMap;

use arrow::array::AsArray;
use tagma_core::{
    ErrorReason, ShardId,
    catalog::{Command, Outcome, ProducerId},
    id::RowSeq,
    journal::decode_section,
};

use super::desk::Desk;
use crate::{
    journal::JournalCache,
    proposal::propose,
    sequencer::{
        PreparedWrite, Preparer, RawWrite, ReplayedLetters, StoredDeadLetter, fixture::empty_write,
    },
};

const ORDERS: &str = "table: orders
kind: events
time: paid
identifiers: {phone: phone}
columns: {paid: timestamp, amount: 'decimal(9,2)', note: text}
";

/// Opens a dead-letter replay, and returns its producer and epoch.
async fn open(desk: &Desk) -> (ProducerId, u64) {
    let opened = propose(&desk.node.raft, Command::OpenLetterReplay, None, None).await;
    match opened.expect("opened").outcome {
        Outcome::Producer { id, epoch, .. } => (id, epoch),
        other => panic!("{other:?} is no producer"),
    }
}

/// A replay of dead letters of shard 2, numbered from 0 and given as (reason, original row).
fn prepare(desk: &Desk, by: (ProducerId, u64), letters: &[(&str, &str)]) -> PreparedWrite {
    let letter = |(number, (reason, original)): (i64, &(&str, &str))| {
        let letter = StoredDeadLetter {
            shard: ShardId::new(2).expect("a shard"),
            source_row: 70 + number.cast_unsigned(),
            reason: (*reason).to_owned(),
            original: (*original).to_owned(),
        };
        (RowSeq(number), letter)
    };
    let letters: BTreeMap<RowSeq, StoredDeadLetter> = (0..).zip(letters).map(letter).collect();
    let raw = RawWrite {
        letters: Some(ReplayedLetters {
            of: Some(desk.producer.0),
            source: "a.csv".to_owned(),
            letters,
        }),
        ..empty_write(by, 1, "orders")
    };
    let catalog = desk.node.raft.catalog();
    let prepared = Preparer::new(&catalog, desk.directory.key()).prepare(raw);
    prepared.expect("prepared")
}

#[tokio::test]
async fn a_letter_is_read_as_the_table_says_now() {
    let desk = Desk::open().await;
    desk.define(ORDERS).await.expect("defined");
    let letters = [
        (
            "old",
            r#"{"Phone":"1","paid":"20260102","amount":"1.50","note":""}"#,
        ),
        ("old", r#"{"phone":2,"amount":"","note":null}"#),
        ("old", r#"{"phone":"3","amount":"much"}"#),
        ("old", r#"{"phone":"4","shop":"x"}"#),
        ("old", r#"{"phone":"5","amount":[1]}"#),
        ("old", r#"{"amount":1}"#),
        ("old", r#"{"phone":"6","NOTE":{"a": [1]}}"#),
    ];
    let write = prepare(&desk, open(&desk).await, &letters);
    assert_eq!(write.source_rows, [0, 1, 6]);
    let texts = arrow::array::AsArray::as_string::<i32>(&write.columns["note"]);
    assert_eq!(texts.value(2), r#"{"a":[1]}"#);
    let notes = write.columns["note"].nulls().map(|nulls| nulls.is_null(0));
    assert_eq!(notes, Some(false), "nothing is a text, too");
    let told: Vec<(u64, &str)> = write
        .dead
        .iter()
        .map(|dead| (dead.source_row, dead.reason.text.as_str()))
        .collect();
    let expected = [
        (2, "column `amount`: `much` is not a decimal number"),
        (3, "the table has no column `shop`"),
        (4, "key `amount` contains an array"),
        (5, "no identifier: every identifier column is empty"),
    ];
    assert_eq!(told, expected);
    desk.close().await;
}

#[tokio::test]
async fn a_row_takes_away_columns_of_its_table_and_nothing_else() {
    let desk = Desk::open().await;
    let table = "table: orders\nkind: attributes\nidentifiers: {phone: phone}\n\
                 columns: {city: text, n: int, _clear: text}\n";
    desk.define(table).await.expect("defined");
    let letters = [
        ("old", r#"{"phone":"1","city":null,"_clear":"City, n"}"#),
        ("old", r#"{"phone":"2","n":{"$clear":true}}"#),
        ("old", r#"{"phone":"3","town":{"$clear":true}}"#),
        ("old", r#"{"phone":{"$clear":true},"n":1}"#),
    ];
    let write = prepare(&desk, open(&desk).await, &letters);
    assert_eq!(write.source_rows, [0, 1]);
    let cleared = write.columns["_clear"].as_string::<i32>();
    assert_eq!((cleared.value(0), cleared.value(1)), ("City, n", "n"));
    let told = write.dead.iter().map(|dead| dead.reason.text.as_str());
    let expected = [
        "the row clears `town`, but table `orders` has no such column",
        "the row clears `phone`, but identifier columns cannot be cleared",
    ];
    assert_eq!(told.collect::<Vec<_>>(), expected);
    desk.close().await;
}

#[tokio::test]
async fn a_row_and_the_end_of_its_letter_are_one_entry() {
    let desk = Desk::open().await;
    desk.define(ORDERS).await.expect("defined");
    let bad = "column `amount`: `x` is not a decimal number";
    let letters = [
        ("old", r#"{"phone":"1","amount":"1.5"}"#),
        (bad, r#"{"phone":"2","amount":"x"}"#),
        ("old", r#"{"phone":"3","amount":"x"}"#),
    ];
    let fenced = prepare(&desk, open(&desk).await, &letters);
    let by = open(&desk).await;
    let refused = desk.handle.write(fenced).await.expect_err("fenced");
    assert_eq!(refused.reason(), Some(ErrorReason::Fenced));

    let write = prepare(&desk, by, &letters);
    assert!(write.changes_something());
    let recorded = desk.handle.write(write).await.expect("taken");
    assert_eq!(
        (recorded.rows, recorded.rejected, recorded.created),
        (1, 2, 1)
    );
    let catalog = desk.node.raft.catalog();
    let store = tagma_store::Store::open_local(&Desk::objects(&desk.node)).expect("a store");
    let journal = JournalCache::new(store);
    let entry = &catalog.journal[&recorded.index];
    let (mut moved, mut reread) = (Vec::new(), Vec::new());
    for (shard, part) in &entry.sections {
        let bytes = journal.section(entry, part).await.expect("readable");
        let section = decode_section(&bytes).expect("a section");
        moved.extend(section.moved.iter().map(|(table, _)| table.to_string()));
        reread.extend(section.reread.iter().map(|range| (shard.get(), *range)));
    }
    moved.sort_unstable();
    assert_eq!(moved, ["dead_letters", "orders"]);
    assert_eq!(reread, [(2, (0, 1)), (2, (2, 3))]);

    let same = prepare(&desk, by, &[(bad, r#"{"phone":"2","amount":"x"}"#)]);
    assert!(!same.changes_something(), "for the same reason as before");
    desk.close().await;
}
