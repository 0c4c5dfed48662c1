//! What messages become.

use arrow::{array::RecordBatch, ipc::reader::StreamReader};
use tagma_core::{
    schema::{Column, TableKind, TableSchema},
    time,
};

use super::{super::Message, *};

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn builder(ignores_unknown: bool) -> RowsBuilder {
    let column = |text: &str, column_type| Column::new(name(text), column_type);
    let table = TableSchema {
        columns: vec![
            column("paid_at", ColumnType::Timestamp),
            column(
                "order_total",
                ColumnType::Decimal {
                    precision: 12,
                    scale: 2,
                },
            ),
        ],
        time: Some(name("paid_at")),
        identifiers: vec![(name("phone"), name("mobile"))],
        ..TableSchema::new(name("t"), TableKind::Events)
    };
    let zone = time::zone("Asia/Shanghai").expect("a zone");
    RowsBuilder::new(&StreamOptions {
        ignores_unknown,
        ..StreamOptions::new("kafka/main/t".to_owned(), table, zone)
    })
}

fn entry(offset: i64, value: Option<&[u8]>) -> Entry {
    Entry::plain(Message {
        offset,
        key: None,
        value: value.map(<[u8]>::to_vec),
    })
}

fn batch(rows: &Rows) -> RecordBatch {
    let mut reader = StreamReader::try_new(rows.rows_ipc.as_slice(), None).expect("a stream");
    reader.next().expect("one batch").expect("readable")
}

#[test]
fn nested_keys_are_columns_and_times_without_offset_are_the_tables() {
    let mut rows = builder(false);
    let text = r#"{"Mobile":13800138000,"order":{"total":1.50},"paid_at":"2026-01-31 08:00:00"}"#;
    rows.push(&entry(5, Some(text.as_bytes())));
    let rows = rows.finish();
    let batch = batch(&rows);
    let options = arrow::util::display::FormatOptions::default();
    let shown = batch.columns().iter().map(|column| {
        let shown = arrow::util::display::ArrayFormatter::try_new(column, &options);
        shown.expect("shown").value(0).to_string()
    });
    let shown: Vec<String> = shown.collect();
    assert_eq!(shown, ["2026-01-31T00:00:00Z", "1.50", "13800138000"]);
    assert_eq!((rows.source_rows, rows.skipped), (vec![5], 0));
}

#[test]
fn unknown_keys_set_the_row_aside_unless_they_are_left_out() {
    for (ignores, good, letters) in [(false, 0, 1), (true, 1, 0)] {
        let mut rows = builder(ignores);
        rows.push(&entry(0, Some(br#"{"mobile":"1","a b":1,"x":{"y":[1]}}"#)));
        let rows = rows.finish();
        assert_eq!(
            (rows.source_rows.len(), rows.rejected.len()),
            (good, letters)
        );
    }
}

#[test]
fn a_dead_letter_lacks_the_keys_that_are_ignored() {
    let mut rows = builder(true);
    let message = br#"{"mobile":"1","dx":"secret","order":{"total":"x","note":"secret"}}"#;
    rows.push(&entry(0, Some(message)));
    rows.push(&entry(1, Some(&message[..30])));
    let letters = rows.finish().rejected;
    assert_eq!(
        letters[0].original,
        r#"{"mobile":"1","order":{"total":"x"}}"#
    );
    assert!(!letters[1].original.contains("secret"));
}

#[test]
fn what_is_no_row_is_kept_as_it_came() {
    let mut rows = builder(false);
    rows.push(&entry(0, Some(b"{\"mobile\":\"\xff\"}")));
    rows.push(&entry(1, Some(br#"{"mobile":"1","mobile":"2"}"#)));
    rows.push(&entry(2, Some(br#"[{"mobile":"1"}]"#)));
    let long = format!(r#"{{"mobile":"{}"}}"#, "1".repeat(2 << 20));
    rows.push(&entry(3, Some(long.as_bytes())));
    rows.push(&entry(4, Some(br#"{"mobile":["1"]}"#)));
    rows.push(&entry(5, Some(&vec![b'x'; 9 << 20])));
    rows.push(&entry(7, None));
    let rows = rows.finish();
    let letters = rows
        .rejected
        .iter()
        .map(|l| format!("{}: {}", l.source_row, l.reason));
    assert_eq!(
        letters.collect::<Vec<_>>(),
        [
            "0: the message is not valid UTF-8: invalid utf-8 sequence of 1 bytes from index 11",
            "1: key `mobile` appears twice",
            "2: the message is not a JSON object: invalid type: sequence, expected an object at \
             character 0",
            "3: the message is 2097165 bytes long, more than 1 MiB",
            "4: key `mobile` contains an array",
            "5: the message is 9437184 bytes long, more than 8 MiB: only its start is kept",
        ]
    );
    assert_eq!(rows.rejected[0].original, "{\"mobile\":\"\u{fffd}\"}");
    assert!(rows.rejected[3].original == long);
    assert_eq!(rows.rejected[5].original.len(), 1_024);
    assert_eq!((rows.rows_ipc.len(), rows.skipped), (0, 1));
}

#[test]
fn a_request_ends_after_so_many_messages() {
    let mut rows = builder(false);
    let mut pushed = 0;
    while !rows.is_full() {
        rows.push(&entry(pushed, Some(br#"{"mobile":"1"}"#)));
        pushed += 1;
    }
    assert_eq!(rows.finish().source_rows.len(), 8_192);
    assert_eq!(pushed, 8_192);
    assert!(!rows.is_full());
    assert_eq!(rows.finish(), Rows::default());
}

#[test]
fn a_deletion_mark_is_sent_only_with_a_deletion_and_is_never_a_new_key() {
    let (kept, deleted) = (
        r#"{"mobile":"1","_deleted":false}"#,
        r#"{"mobile":"1","_deleted":true}"#,
    );
    let mut rows = builder(false);
    assert_eq!(rows.unknown_keys(deleted.as_bytes()), []);
    let send = |rows: &mut RowsBuilder| {
        rows.push(&entry(0, Some(kept.as_bytes())));
        rows.push(&entry(1, Some(deleted.as_bytes())));
        rows.finish()
    };
    let events = send(&mut rows);
    assert!(
        events.rejected[0]
            .reason
            .contains("an events table cannot delete rows")
    );
    assert_eq!(batch(&events).column_by_name(DELETED_COLUMN), None);
    rows.table.kind = TableKind::Attributes;
    let marks = batch(&send(&mut rows))[DELETED_COLUMN].as_boolean().clone();
    assert_eq!(marks, BooleanArray::from(vec![false, true]));
}

#[test]
fn an_envelope_is_named_unless_the_table_is_made_for_it() {
    let debezium = r#"{"op":"c","source":{"ts_ms":1},"after":{"mobile":"1"}}"#;
    let wrapped = format!(r#"{{"schema":null,"payload":{debezium}}}"#);
    let canal = r#"{"isDdl":false,"type":"INSERT","data":[{"mobile":"1"}]}"#;
    let of_canal = canal.replace(r#""isDdl":false,"#, "");
    for (message, envelope, kept) in [
        (debezium, "debezium", debezium),
        (&wrapped, "debezium", debezium),
        (canal, "canal", &of_canal),
    ] {
        let mut rows = builder(true);
        assert_eq!(rows.unknown_keys(message.as_bytes()), []);
        rows.push(&entry(0, Some(message.as_bytes())));
        let letter = rows.finish().rejected.remove(0);
        assert!(
            letter.reason.contains(&format!("--envelope {envelope}")),
            "{letter:?}"
        );
        assert_eq!(letter.original, format!("[{kept}]"));
    }
    let mut rows = builder(true);
    rows.table.identifiers[0].1 = name("after_mobile");
    assert_eq!(rows.unexpected_envelope(debezium.as_bytes()), None);
}
